#include "core/control/commands/restart_instance.h"

#include "core/control/catalog/service_status.h"
#include "core/control/catalog/transition.h"
#include "core/control/control_internal.h"
#include "core/control/placement/scheduler.h"
#include "core/control/placement/slot_data.h"
#include "core/control/services/bus.h"

/* Finds a placed slot by its number or, for a service on every host, by the host's name or id. */
static const struct placement *find_placement(const struct cmd_txn *cmd, const struct service *s,
                                              struct bytes name)
{
    const struct catalog *c = &cmd->control->context.catalog;
    const struct member *m = service_is_per_host(s) ? members_find(c->members, name) : NULL;
    struct placement *p;

    TREE_FOREACH_FROM(p, placement_tree, service_first_placement(s))
    {
        struct buf text = {0};

        slot_print(&text, &p->slot);
        bool matches = m ? ulid_equal(&p->row.node, &m->id) : bytes_equal(buf_bytes(&text), name);

        buf_deinit(&text);
        if (matches && !ulid_is_zero(&p->row.node))
            return p;
    }
    return NULL;
}

/* Only a cache may restart empty. Its old directory is retained, so nothing is lost. */
static bool may_restart_empty(struct cmd_txn *cmd, const struct service *s)
{
    const struct service_spec *spec = startable_spec(&cmd->control->context.catalog, s);

    if (spec && spec->data == DATA_KIND_CACHE && slot_data_is_tracked(spec))
        return true;
    buf_str(&cmd->text,
            "it has no cache directory (data: cache, and ${data}): restart it without --empty");
    return false;
}

void restart_instance_warn(struct cmd_txn *cmd, const struct service *s)
{
    if (bytes_equal_str(s->row.name, BUS_SERVICE) &&
        service_count_healthy(&cmd->control->context.catalog, s) == s->count.count / 2 + 1)
        buf_str(
            &cmd->text,
            "; warning: the message bus stops meanwhile, because it has no healthy server to spare");
    if (service_is_held(s))
        buf_str(&cmd->text,
                "; warning: that waits for the migration, or for `kith release cancel`");
}

bool restart_instance_in_slot(struct cmd_txn *cmd, const struct service *s,
                              const struct change *request)
{
    const struct catalog *c = &cmd->control->context.catalog;
    const struct placement *p = find_placement(cmd, s, request->slot);
    const struct instance *i = p ? catalog_placed_instance(c, p) : NULL;
    int64_t started_ms = i ? instance_decode(i, &cmd->mem)->started_ms : 0;

    if (s->row.desired != DESIRED_RUNNING)
        buf_str(&cmd->text, "it is stopped: start it");
    else if (!p)
        buf_str(&cmd->text, "there is no such slot, or it has no host yet");
    else if (!started_ms || !node_is_alive(c, &p->row.node))
        buf_printf(&cmd->text, "it has not started on " BYTES_FMT " yet, or that host is down",
                   BYTES_ARG(node_display_name(c, &p->row.node)));
    if (!p || cmd->text.len || (request->empty && !may_restart_empty(cmd, s)))
        return false;
    struct slot slot = p->slot; /* Copied, because writing the row invalidates `p`. */
    struct bytes reason =
        request->why.len ? request->why : bytes_str("a user requested the restart");
    struct placement_row row = {.node = p->row.node,
                                .instance = p->row.instance,
                                .reasons = &reason,
                                .reasons_n = 1,
                                .cause = cmd->id,
                                .restart_started_ms = started_ms,
                                .recreate = request->recreate};

    if (request->empty) {
        row.lineage = cmd->id;
        row.previous_lineage = slot_data_locate(c, p).lineage;
    }

    buf_printf(&cmd->text, BYTES_FMT "/" BYTES_FMT " restarts on " BYTES_FMT "%s",
               BYTES_ARG(s->row.name), BYTES_ARG(request->slot), BYTES_ARG(node_name(c, &row.node)),
               request->empty      ? ", with an empty directory"
               : request->recreate ? ", in a new container"
                                   : "");
    if (instance_is_healthy(c, i))
        restart_instance_warn(cmd, s);
    return scheduler_write_placement(&cmd->control->context, cmd->turn, s, &slot, &row);
}
