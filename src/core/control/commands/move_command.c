#include "core/control/commands/move_command.h"

#include "core/control/alerts/alert_rows.h"
#include "core/control/catalog/inventory_rows.h"
#include "core/control/catalog/service_data.h"
#include "core/control/commands/relocation.h"
#include "core/control/control_internal.h"
#include "core/control/host/slot_handover.h"
#include "core/control/placement/drain_obstacle.h"
#include "core/control/placement/slot_data.h"
#include "core/state/cordon_rows.h"
#include "core/wire/gen/heal.h"
#include "lib/base/ascii.h"

static bool refuse_move(struct cmd_txn *cmd, struct bytes service, const char *why)
{
    buf_str(&cmd->text, why);
    cmd_txn_reject(cmd, service);
    return false;
}

/* Finds a member by name or id. If there is none, fails the request and returns false. */
static bool find_node(struct cmd_txn *cmd, struct bytes name, struct ulid *ret)
{
    const struct member *m = members_find(cmd->control->context.catalog.members, name);

    if (m)
        *ret = m->id;
    else
        turn_fail(cmd->turn, cmd->in, FAIL_CODE_NOT_FOUND,
                  "there is no host \"" BYTES_FMT "\", or the name is ambiguous: give its id",
                  BYTES_ARG(name));
    return m != NULL;
}

/* ---- moving one slot ---- */

struct slot_move {
    struct service *service;
    struct slot slot;
    const struct placement *placement;
    struct data_location data;
    bool has_data;
    struct ulid to;   /* The requested host; zero for any host. */
    struct bytes why; /* Empty if a user requested the move. */
};

/* Fills in the requested slot, its placement and its data. If the slot cannot be moved, rejects the command and
 * returns false. */
static bool resolve_movable_slot(struct cmd_txn *cmd, const struct change *request,
                                 struct slot_move *m)
{
    uint32_t slot_count =
        m->service->is_job ? 1 : service_desired_count(&cmd->control->context.catalog, m->service);
    uint64_t number = 0;

    const struct catalog *c = &cmd->control->context.catalog;
    const struct volume *volume = slot_data_find_pinning_volume(c, m->service);

    if (volume && request->empty && volume_is_directory(volume->name))
        return refuse_move(
            cmd, request->service,
            arena_printf(&cmd->mem,
                         "its data directory is a volume: `kith volume promote " BYTES_FMT
                         "` continues with a copy. If there is none, `kith volume move " BYTES_FMT
                         " --empty` continues without data",
                         BYTES_ARG(volume->name), BYTES_ARG(volume->name)));
    if (volume && !request->empty)
        return refuse_move(
            cmd, request->service,
            arena_printf(&cmd->mem,
                         "it runs where its volumes are: `kith volume move " BYTES_FMT
                         "` moves it with them",
                         BYTES_ARG(volume->name)));
    if (service_is_per_host(m->service))
        return refuse_move(cmd, request->service,
                           "it runs once on every host: there is nowhere to move");
    if (!request->slot.len && slot_count != 1) {
        buf_printf(&cmd->text, "it has %u slots: specify one, such as " BYTES_FMT "/0", slot_count,
                   BYTES_ARG(request->service));
        cmd_txn_reject(cmd, request->service);
        return false;
    }
    if (request->slot.len && !ascii_read_number(request->slot, UINT32_MAX, &number))
        number = slot_count;
    m->slot = slot_ordinal((uint32_t)number);
    m->placement = number < slot_count ? catalog_placement(m->service, &m->slot) : NULL;
    if (number >= slot_count)
        return refuse_move(cmd, request->service,
                           arena_printf(&cmd->mem,
                                        "there is no such slot: it has %u, numbered from 0",
                                        slot_count));
    if (!m->placement)
        return refuse_move(cmd, request->service,
                           "that slot has no host yet: `kith why` shows the reason");
    m->data = slot_data_locate(&cmd->control->context.catalog, m->placement);
    m->has_data = slot_data_has_directory(&cmd->control->context.catalog, m->service, m->placement);
    return true;
}

static void warn_of_omitted_data(struct cmd_txn *cmd, const struct slot_move *m)
{
    const struct catalog *c = &cmd->control->context.catalog;
    const struct service_spec *spec = startable_spec(c, m->service);
    bool moves_files = m->has_data || slot_data_may_pin(c, spec);

    service_data_warn(&cmd->text, spec, DATA_OPERATION_MOVE, moves_files ? 0 : DATA_SET(FILE));
}

static void print_destination(struct cmd_txn *cmd, const struct slot_move *m, const struct ulid *to)
{
    struct buf slot = {0};

    slot_print(&slot, &m->slot);
    buf_printf(&cmd->text, BYTES_FMT "/%s", BYTES_ARG(m->service->row.name), buf_cstr(&slot));
    if (ulid_equal(to, &m->placement->row.node))
        buf_str(&cmd->text, " stays");
    else
        buf_str(&cmd->text, " moves");
    if (!ulid_is_zero(to))
        buf_printf(&cmd->text, " %s " BYTES_FMT,
                   ulid_equal(to, &m->placement->row.node) ? "on" : "to",
                   BYTES_ARG(node_name(&cmd->control->context.catalog, to)));
    buf_deinit(&slot);
}

static void write_placement(struct cmd_txn *cmd, const struct slot_move *m,
                            struct placement_row *row)
{
    struct bytes reason = m->why.len ? m->why : bytes_str("a user requested the move");

    row->reasons = &reason;
    row->reasons_n = 1;
    row->cause = cmd->id;
    if (scheduler_write_placement(&cmd->control->context, cmd->turn, m->service, &m->slot, row))
        cmd_txn_accept(cmd);
    else
        (void)refuse_move(cmd, m->service->row.name, "its placement could not be written");
}

/* Moves the slot without its data, which is on a dead host or has a fault. */
static void move_without_data(struct cmd_txn *cmd, struct slot_move *m)
{
    const struct catalog *c = &cmd->control->context.catalog;
    const struct ulid *data =
        ulid_is_zero(&m->data.lineage) ? &m->placement->row.instance : &m->data.lineage;
    struct placement_row row = {.lineage = cmd->id,
                                .previous_lineage = *data,
                                .move_to = m->to,
                                .scheduled_ms = m->placement->row.scheduled_ms};

    if (!m->has_data || ulid_is_zero(&m->data.node)) {
        (void)refuse_move(cmd, m->service->row.name,
                          "it has no data to leave behind: move it without --empty");
        return;
    }
    if (node_is_alive(c, &m->data.node) &&
        inventory_find_fault(c->state, &m->data.node, data) == DATA_FAULT_NONE) {
        (void)refuse_move(cmd, m->service->row.name,
                          "its data is on a live host and moves with it: omit --empty");
        return;
    }
    if (inventory_lacks_disk(c, ulid_is_zero(&m->to) ? &m->data.node : &m->to)) {
        (void)refuse_move(cmd, m->service->row.name, INVENTORY_NO_DISK);
        return;
    }
    print_destination(cmd, m, &m->to);
    buf_printf(&cmd->text, ", and starts without the data on " BYTES_FMT,
               BYTES_ARG(node_display_name(c, &m->data.node)));
    write_placement(cmd, m, &row);
}

static void move_with_data(struct cmd_txn *cmd, struct slot_move *m)
{
    struct control *c = cmd->control;
    struct placement_row row = {.node = m->placement->row.node,
                                .instance = m->placement->row.instance};
    const struct ulid *requested = ulid_is_zero(&m->to) ? NULL : &m->to;

    if (m->has_data && !node_is_alive(&c->context.catalog, &m->data.node)) {
        buf_printf(
            &cmd->text,
            "its data is on " BYTES_FMT
            ", which is down: wait for that host, or use --empty to start the slot without the data",
            BYTES_ARG(node_display_name(&c->context.catalog, &m->data.node)));
        cmd_txn_reject(cmd, m->service->row.name);
        return;
    }
    if (m->has_data && ulid_is_zero(&row.node)) {
        (void)refuse_move(
            cmd, m->service->row.name,
            "data can move only while its slot is placed, and this slot is waiting for its host: see `kith why`");
        return;
    }
    if (startable_spec(&c->context.catalog, m->service)->partition == PARTITION_OWNER &&
        !ulid_is_zero(&row.node) && !node_is_alive(&c->context.catalog, &row.node)) {
        (void)refuse_move(
            cmd, m->service->row.name,
            "its owner is unreachable, and may still run it: wait for that host, or `kith host rm` it");
        return;
    }
    if (requested && ulid_equal(requested, &row.node)) {
        row.move_to = row.node;
    } else if (!scheduler_pick_target(&c->scheduler, &c->context, cmd->turn, m->service, &m->slot,
                                      requested, &row.move_to)) {
        (void)refuse_move(
            cmd, m->service->row.name,
            requested ? "that host is down, or cannot run it: `kith debug why-not` shows the reason"
                      : "no other host can run it: `kith debug why-not` shows the reason");
        return;
    }
    print_destination(cmd, m, &row.move_to);
    if (m->has_data && !ulid_equal(&row.move_to, &row.node))
        buf_str(&cmd->text, " with its data");
    if (!ulid_equal(&row.move_to, &row.node))
        warn_of_omitted_data(cmd, m);
    write_placement(cmd, m, &row);
}

static void move_job(struct cmd_txn *cmd, struct slot_move *m)
{
    struct control *c = cmd->control;
    const struct ulid *requested = ulid_is_zero(&m->to) ? NULL : &m->to;
    struct ulid to = m->to;
    const char *why = NULL;

    if (!m->has_data || ulid_is_zero(&m->data.node))
        why = "it is a job without data: each run is placed separately";
    else if (members_feature_level(c->context.catalog.members) < FEATURE_STORAGE)
        why = "some hosts run a version that cannot move the data of a job: upgrade them first";
    else if (!node_is_alive(&c->context.catalog, &m->data.node))
        why =
            "its data is on a host that is down: wait for that host, or use --empty to run without the data";
    else if (!ulid_equal(&to, &m->data.node) &&
             !scheduler_pick_target(&c->scheduler, &c->context, cmd->turn, m->service, &m->slot,
                                    requested, &to))
        why = "no matching host can run it: `kith debug why-not` shows the reason";
    else if (!slot_handover_move_job(&c->context, cmd->turn, m->service, &to, &cmd->id))
        why = "its placement could not be written";
    if (why) {
        (void)refuse_move(cmd, m->service->row.name, why);
        return;
    }
    buf_printf(&cmd->text, "the data of " BYTES_FMT " %s " BYTES_FMT,
               BYTES_ARG(m->service->row.name),
               ulid_equal(&to, &m->data.node) ? "stays on" : "moves between two runs to",
               BYTES_ARG(node_name(&c->context.catalog, &to)));
    if (!ulid_equal(&to, &m->data.node))
        warn_of_omitted_data(cmd, m);
    cmd_txn_accept(cmd);
}

/* An instance that is moved to a drained host would be stopped twice, and end up on another host. */
static bool is_target_drained(const struct context *c, const struct slot_move *m)
{
    return drains_has(&c->drains, &m->to) && !ulid_equal(&m->to, &m->placement->row.node) &&
           !ulid_equal(&m->to, &m->data.node);
}

void move_command_execute(struct cmd_txn *cmd, const struct change *request)
{
    struct slot_move m = {.service = catalog_find(&cmd->control->context.catalog, request->service),
                          .why = request->why};

    if (!m.service) {
        turn_fail(cmd->turn, cmd->in, FAIL_CODE_NOT_FOUND, "there is no service " BYTES_FMT,
                  BYTES_ARG(request->service));
        return;
    }
    cmd_txn_add_service(cmd, &m.service->id);
    if (members_feature_level(cmd->control->context.catalog.members) < MOVES_FEATURE_LEVEL) {
        (void)refuse_move(cmd, request->service,
                          "some hosts run an earlier version: upgrade them first");
        return;
    }
    if ((request->node.len && !find_node(cmd, request->node, &m.to)) ||
        !resolve_movable_slot(cmd, request, &m))
        return;
    if (is_target_drained(&cmd->control->context, &m))
        (void)refuse_move(cmd, request->service,
                          arena_printf(&cmd->mem,
                                       BYTES_FMT " is drained: run `kith host undrain " BYTES_FMT
                                                 "` first",
                                       BYTES_ARG(request->node), BYTES_ARG(request->node)));
    else if (request->empty)
        move_without_data(cmd, &m);
    else if (m.service->is_job)
        move_job(cmd, &m);
    else
        move_with_data(cmd, &m);
}

/* ---- draining a host ---- */

/* Counts the slots that can leave the host, and adds the services of all that should to the command. Slots of
 * SLOT_NODE_LEN belong to services that run on every host, and never move. */
static uint32_t count_slots(struct cmd_txn *cmd, const struct ulid *node)
{
    const struct context *c = &cmd->control->context;
    struct ranking ranking = {.mem = &cmd->mem};
    struct service *s;
    struct placement *p;
    uint32_t count = 0;

    SERVICES_FOREACH(s, &c->catalog)
    {
        bool is_affected = false;

        TREE_FOREACH_FROM(p, placement_tree, service_first_placement(s))
        {
            if (!ulid_equal(&p->row.node, node) || p->slot.len == SLOT_NODE_LEN)
                continue;
            is_affected = true;
            count += !drain_obstacle_find(c, s, p, &ranking);
        }
        if (is_affected && cmd->services_n < COMMAND_ROW_SERVICES_MAX_ITEMS)
            cmd_txn_add_service(cmd, &s->id);
    }
    return count;
}

static bool has_data_on(const struct catalog *c, const struct service *s, const struct ulid *node)
{
    struct placement *p;

    TREE_FOREACH_FROM(p, placement_tree, service_first_placement(s))
    {
        if (ulid_equal(&p->row.node, node) &&
            (spec_is_stateful(startable_spec(c, s)) || slot_data_is_pinned(c, p)))
            return true;
    }
    return false;
}

static void report_obstacles(struct cmd_txn *cmd, const struct ulid *node)
{
    const struct context *c = &cmd->control->context;
    struct ranking ranking = {.mem = &cmd->mem};
    const struct service *s;
    struct placement *p;

    SERVICES_FOREACH(s, &c->catalog)
    {
        const char *why = NULL;

        TREE_FOREACH_FROM(p, placement_tree, service_first_placement(s))
        {
            if (!why && ulid_equal(&p->row.node, node))
                why = drain_obstacle_find(c, s, p, &ranking);
        }
        if (!why || service_data_find_pinning_path(startable_spec(&c->catalog, s)).len)
            continue;
        if (drain_obstacle_is_harmless(c, s, node))
            buf_printf(
                &cmd->text,
                "; warning: a server of " BYTES_FMT
                " stays, because no other host can take it: the bus works without it while its other servers run",
                BYTES_ARG(s->row.name));
        else
            buf_printf(&cmd->text,
                       "; warning: the drain cannot finish until " BYTES_FMT " can move: %s",
                       BYTES_ARG(s->row.name), why);
    }
}

static void report_drain(struct cmd_txn *cmd, const struct ulid *node, struct bytes name)
{
    const struct catalog *c = &cmd->control->context.catalog;
    uint32_t slots = count_slots(cmd, node);
    const struct service *s;

    buf_printf(&cmd->text, BYTES_FMT " is drained: %u slot%s elsewhere", BYTES_ARG(name), slots,
               slots == 1 ? " moves" : "s move");
    struct bytes stranded = slot_data_find_stranded(c, node, &cmd->mem);

    if (stranded.len)
        buf_printf(
            &cmd->text,
            "; warning: the anonymous volumes of a removed service stay, so the drain cannot finish: deploy it again, or run `kith service rm --purge " BYTES_FMT
            "`",
            BYTES_ARG(stranded));
    SERVICES_FOREACH(s, c)
    {
        struct data_location data =
            s->is_job ? slot_data_locate(c, service_first_placement(s)) : (struct data_location){0};

        if (s->is_job && startable_spec(c, s)->data == DATA_KIND_PERSISTENT &&
            ulid_equal(&data.node, node) && members_feature_level(c->members) < FEATURE_STORAGE)
            buf_printf(&cmd->text, "; warning: the job " BYTES_FMT " stays, with its data",
                       BYTES_ARG(s->row.name));
        struct bytes path = service_data_find_pinning_path(
            service_is_placed_on(s, node) ? startable_spec(c, s) : NULL);

        if (path.len)
            buf_printf(&cmd->text,
                       "; warning: " BYTES_FMT " stays, because it writes to " BYTES_FMT,
                       BYTES_ARG(s->row.name), BYTES_ARG(path));
        else if (!node_is_alive(c, node) && has_data_on(c, s, node))
            buf_printf(&cmd->text,
                       "; warning: the host is down, and has the data of " BYTES_FMT
                       ": see `kith why " BYTES_FMT "`",
                       BYTES_ARG(s->row.name), BYTES_ARG(s->row.name));
    }
}

/* An undrain overrides the quarantine that auto-remediation imposed. Earlier failures on the host no longer count. */
static void end_quarantine(struct cmd_txn *cmd, const struct ulid *node)
{
    const struct heal_quarantine_row row = {.until_ms = cmd->turn->wall_us / KITH_MS};
    struct bytes key =
        bytes_str(arena_printf(&cmd->mem, QUARANTINE_PREFIX "%s", ulid_text(node).s));

    if (!alert_row_put(cmd->turn, key, &heal_quarantine_row_struct, &row, QUARANTINE_LIFT_TTL))
        quarantines_on_row(&cmd->control->context.quarantines, cmd->turn->state, key);
}

void move_command_drain(struct cmd_txn *cmd, const struct change *request, bool on)
{
    struct control *c = cmd->control;
    struct ulid node;

    if (!find_node(cmd, request->node, &node))
        return;
    struct bytes name = node_name(&c->context.catalog, &node);

    if (on && members_feature_level(c->context.catalog.members) < MOVES_FEATURE_LEVEL) {
        (void)refuse_move(cmd, (struct bytes){0},
                          "some hosts run an earlier version: upgrade them first");
        return;
    }
    bool quarantined =
        !on && quarantines_has(&c->context.quarantines, &node, cmd->turn->wall_us / KITH_MS);

    if (quarantined)
        end_quarantine(cmd, &node);
    if (drains_has(&c->context.drains, &node) == on && !quarantined)
        buf_printf(&cmd->text, BYTES_FMT " is already %s", BYTES_ARG(name),
                   on ? "drained" : "schedulable");
    else if (on)
        report_drain(cmd, &node, name);
    else
        buf_printf(&cmd->text, BYTES_FMT " is schedulable again", BYTES_ARG(name));
    if (on)
        report_obstacles(cmd, &node);
    relocation_set_drain(cmd, &node, on);
    cmd_txn_accept(cmd);
}

bool move_command_is_done(const struct context *c, const struct ulid *service)
{
    const struct service *s = catalog_get(&c->catalog, service);
    struct placement *p;
    struct instance *i;

    if (!s)
        return true;
    INSTANCES_FOREACH (i, service_instances(s)) {
        if (instance_is_running(&c->catalog, i) && !instance_is_placed(&c->catalog, i))
            return false; /* The old instance has not stopped yet. */
    }

    TREE_FOREACH_FROM(p, placement_tree, service_first_placement(s))
    {
        if (p->slot.len != SLOT_NODE_LEN && service_wants_slot(&c->catalog, s, &p->slot) &&
            (placement_is_moving(p) || drains_has(&c->drains, &p->row.node)))
            return false;
    }
    return true;
}
