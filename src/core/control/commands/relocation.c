#include "core/control/commands/relocation.h"

#include "core/control/catalog/inventory_rows.h"
#include "core/control/commands/move_command.h"
#include "core/control/control_internal.h"
#include "core/control/host/data_dirs.h"
#include "core/control/placement/slot_data.h"
#include "core/control/services/references.h"
#include "core/state/cordon_rows.h"
#include "core/state/journal.h"
#include "lib/base/mem.h"

#include <string.h>

#define DROP_KEY_PREFIX      SLOT_DATA_DROP_PREFIX
#define DRAIN_KEY_PREFIX     DRAINED_PREFIX
#define REBALANCE_KEY_PREFIX "rebalance/" /* Followed by the zero id. */

/* Parses the id that follows `prefix` in a key. */
static bool parse_key_id(struct bytes key, const char *prefix, struct ulid *ret)
{
    size_t len = bytes_str(prefix).len;

    return key.len > len && memcmp(key.data, prefix, len) == 0 &&
           ulid_parse(ret, bytes_of(key.data + len, key.len - len)) == 0;
}

static struct bytes make_key(struct arena *mem, const char *prefix, const struct ulid *id)
{
    return bytes_str(arena_printf(mem, "%s%s", prefix, ulid_text(id).s));
}

static void put_request_row(struct cmd_txn *cmd, const char *prefix, const struct ulid *id,
                            kith_time ttl_us)
{
    struct relocation_row row = {.command = cmd->id, .at_ms = cmd->turn->wall_us / KITH_MS};
    struct bytes key = make_key(&cmd->mem, prefix, id);
    struct buf value = {0};

    relocation_row_encode(&value, &row);
    if (state_put(cmd->turn->state, TABLE_ID_CLUSTER, key, buf_bytes(&value), /* major= */ 0,
                  ttl_us ? row.at_ms + ttl_us / KITH_MS : 0) == 0)
        relocation_on_row(cmd->control, cmd->turn,
                          state_get(cmd->turn->state, TABLE_ID_CLUSTER, key));
    buf_deinit(&value);
}

/* ---- data ---- */

/* Finds the row of a data directory, or returns NULL. Its key is a node id and a lineage, 16 bytes each. */
static const struct row *find_data(const struct catalog *c, const struct turn *t,
                                   struct bytes service, const struct ulid *lineage,
                                   struct data_row *decoded, struct ulid *ret_node,
                                   struct arena *mem)
{
    static const struct bytes all;
    struct wire_error err;

    for (const struct row *row = state_first(t->state, TABLE_ID_DATA, all); row;
         row = state_next(t->state, row, all)) {
        if (row->key.len != 32 || memcmp(row->key.data + 16, lineage->b, 16) != 0 ||
            data_row_decode(decoded, arena_bytes(mem, row->value), mem, &err) != 0 ||
            !references_is_data_of(c, decoded->service, service))
            continue;
        memcpy(ret_node->b, row->key.data, 16);
        return row;
    }
    return NULL;
}

static void drop_data(struct cmd_txn *cmd, const struct change *request)
{
    const struct catalog *c = &cmd->control->context.catalog;
    struct data_row decoded;
    struct ulid node;

    if (!find_data(c, cmd->turn, request->service, &request->lineage, &decoded, &node, &cmd->mem)) {
        turn_fail(cmd->turn, cmd->in, FAIL_CODE_NOT_FOUND,
                  "no host has data %s of " BYTES_FMT ": `kith instance data " BYTES_FMT
                  "` lists its data",
                  ulid_text(&request->lineage).s, BYTES_ARG(request->service),
                  BYTES_ARG(request->service));
        return;
    }
    struct bytes host = node_name(c, &node);

    const struct volume *volume = volumes_get(&c->volumes, &request->lineage);

    if (slot_data_is_current(c, &decoded, volume ? &volume->home : &node, &request->lineage)) {
        buf_printf(&cmd->text,
                   "slot " BYTES_FMT " is using this data: `kith service rm` the service first",
                   BYTES_ARG(decoded.slot));
        cmd_txn_reject(cmd, request->service);
        return;
    }
    buf_printf(&cmd->text, BYTES_FMT " removes data %s of slot " BYTES_FMT, BYTES_ARG(host),
               ulid_text(&request->lineage).s, BYTES_ARG(decoded.slot));
    if (!node_is_alive(c, &node))
        buf_str(&cmd->text, " when it comes back");
    put_request_row(cmd, DROP_KEY_PREFIX, &request->lineage, DROP_DATA_TTL);
    cmd->undo_log.why_irreversible = "it removed data";
    cmd_txn_accept(cmd);
}

uint32_t relocation_drop_all_data(struct cmd_txn *cmd, struct bytes service)
{
    struct ulid *all = NULL;
    struct row row = {0};
    uint32_t n = 0;

    /* Collect the lineages first: dropping one deletes this host's row from the table being walked. */
    while (state_walk(cmd->turn->state, TABLE_ID_DATA, &row)) {
        struct data_row decoded;
        struct wire_error err;

        if (data_row_decode(&decoded, row.value, &cmd->mem, &err) ||
            !references_is_data_of(&cmd->control->context.catalog, decoded.service, service))
            continue;
        all = mem_grow(all, n + 1, sizeof(*all));
        memcpy(all[n++].b, row.key.data + sizeof(all->b), sizeof(all->b));
    }
    const struct catalog *c = &cmd->control->context.catalog;
    const struct retained_item *items;

    /* Retained data go with their lineage, unless no host has a row for that any more. */
    for (uint32_t k = 0, count = inventory_list_retained(&items, c, &cmd->mem); k < count; k++) {
        const struct data_ref *origin = &items[k].data.origin;
        struct data_row decoded;
        struct ulid node;

        if (!origin->directory.len ||
            !references_is_data_of(c, volume_directory_service(origin->directory), service) ||
            find_data(c, cmd->turn, service, &origin->id, &decoded, &node, &cmd->mem))
            continue;
        all = mem_grow(all, n + 1, sizeof(*all));
        all[n++] = items[k].data.id;
    }
    for (uint32_t k = 0; k < n; k++)
        put_request_row(cmd, DROP_KEY_PREFIX, &all[k], DROP_DATA_TTL);
    mem_free(all);
    return n;
}

void relocation_set_drain(struct cmd_txn *cmd, const struct ulid *node, bool on)
{
    struct bytes key = make_key(&cmd->mem, DRAIN_KEY_PREFIX, node);
    struct row tombstone = {.table = TABLE_ID_CLUSTER, .key = key, .flags = ROW_TOMBSTONE};

    if (drains_has(&cmd->control->context.drains, node) != on)
        undo_log_add(&cmd->undo_log, &(struct property_change){.subject = *node,
                                                               .property = PROPERTY_KIND_DRAINED,
                                                               .from = {.number = !on},
                                                               .to = {.number = on}});
    if (on)
        put_request_row(cmd, DRAIN_KEY_PREFIX, node, /* ttl_us= */ 0);
    else if (!context_delete(&cmd->control->context, cmd->turn, TABLE_ID_CLUSTER, key,
                             /* major= */ 0))
        relocation_on_row(cmd->control, cmd->turn, &tombstone);
}

static void request_rebalance(struct cmd_txn *cmd)
{
    if (members_feature_level(cmd->control->context.catalog.members) < MOVES_FEATURE_LEVEL) {
        buf_str(&cmd->text, "some hosts run an earlier version: upgrade them first");
        cmd_txn_reject(cmd, (struct bytes){0});
        return;
    }
    buf_str(&cmd->text,
            "instances move off busy hosts, one at a time, while their services are healthy");
    rebalancer_describe_blockers(&cmd->text, &cmd->control->scheduler, &cmd->control->context);
    put_request_row(cmd, REBALANCE_KEY_PREFIX, &(struct ulid){0}, REBALANCE_TTL);
    cmd_txn_accept(cmd);
}

bool relocation_execute(struct cmd_txn *cmd, const struct change *request)
{
    switch (request->kind) {
    case COMMAND_KIND_MOVE:
        move_command_execute(cmd, request);
        return true;
    case COMMAND_KIND_DRAIN:
    case COMMAND_KIND_UNDRAIN:
        move_command_drain(cmd, request, request->kind == COMMAND_KIND_DRAIN);
        return true;
    case COMMAND_KIND_DROP_DATA:
        drop_data(cmd, request);
        return true;
    case COMMAND_KIND_REBALANCE:
        request_rebalance(cmd);
        return true;
    default:
        return false;
    }
}

/* ---- on every host ---- */

/* Ignores requests older than REBALANCE_TTL. */
static void on_rebalance_row(struct rebalancer *balance, struct context *c, const struct turn *t,
                             const struct row *row)
{
    struct relocation_row decoded;
    struct arena mem = {0};
    struct wire_error err;

    if (relocation_row_decode(&decoded, row->value, &mem, &err) == 0 &&
        decoded.at_ms + REBALANCE_TTL / KITH_MS > t->wall_us / KITH_MS) {
        rebalancer_request_now(balance, decoded.at_ms);
        c->dirty = true;
    }
    arena_deinit(&mem);
}

static void on_drain_row(struct context *c, struct turn *t, const struct ulid *node, bool on)
{
    struct bytes name = node_name(&c->catalog, node);

    if (!drains_set(&c->drains, node, on))
        return;
    journal_add(t->journal, t->wall_us / KITH_MS, on ? "member-drained" : "member-undrained", name,
                "%s",
                on ? "instances that can run elsewhere are moved" : "it is schedulable again");
    effect_log(t->out, LOG_INFO_, BYTES_FMT " %s", BYTES_ARG(name),
               on ? "is drained" : "is schedulable again");
}

void relocation_on_row(struct control *c, struct turn *t, const struct row *row)
{
    struct ulid id;

    if (!(row->flags & ROW_TOMBSTONE) && parse_key_id(row->key, REBALANCE_KEY_PREFIX, &id))
        on_rebalance_row(&c->rebalancer, &c->context, t, row);

    if (!(row->flags & ROW_TOMBSTONE) && parse_key_id(row->key, DROP_KEY_PREFIX, &id))
        data_dirs_drop(&c->local_instances, &c->context, t, &id);
    if (parse_key_id(row->key, DRAIN_KEY_PREFIX, &id))
        on_drain_row(&c->context, t, &id, !(row->flags & ROW_TOMBSTONE));
}
