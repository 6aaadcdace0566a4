#include "core/control/commands/write_conflicts.h"

#include "core/control/catalog/flag_rows.h"
#include "core/control/catalog/patterns.h"
#include "core/control/catalog/realm_rows.h"
#include "core/control/catalog/service_status.h"
#include "core/control/catalog/versions.h"
#include "core/control/common/reply.h"
#include "core/control/control_internal.h"
#include "core/control/stacks/release_rows.h"
#include "core/control/stacks/stack_rows.h"
#include "core/state/hash.h"
#include "core/state/table_schema.h"
#include "core/wire/gen/flag.h"
#include "core/wire/gen/secret.h"
#include "core/wire/text.h"

#include <string.h>

struct bytes write_conflicts_format_id(struct arena *mem, uint64_t conflict)
{
    return bytes_str(arena_printf(mem, "%016llx", (unsigned long long)conflict));
}

static bool is_deleted(const struct row *row)
{
    return (row->flags & ROW_TOMBSTONE) != 0;
}

static int64_t written_ms(const struct row *row)
{
    return hlc_wall_us(row->version.minor) / KITH_MS;
}

static struct bytes writer_name(const struct context *c, const struct row *row, struct arena *mem)
{
    const struct member *m = members_get(c->catalog.members, &row->origin);

    return m && m->row ? m->row->name
                       : bytes_str(arena_printf(mem, "%s", ulid_text(&row->origin).s));
}

/* ---- describing values ---- */

static struct bytes describe_count(const struct row *row, struct arena *mem)
{
    struct count_row v;
    struct wire_error err;

    if (count_row_decode(&v, row->value, mem, &err))
        return (struct bytes){0};
    return bytes_str(v.every_host ? "one on every host" : arena_printf(mem, "count %u", v.count));
}

static struct bytes describe_service(const struct state *state, const struct row *row,
                                     struct arena *mem)
{
    struct service_row v;
    struct wire_error err;
    struct buf out = {0};
    struct ulid id = {{0}};

    if (service_row_decode(&v, row->value, mem, &err))
        return (struct bytes){0};
    memcpy(id.b, row->key.data, row->key.len < sizeof(id.b) ? row->key.len : sizeof(id.b));
    buf_printf(&out, "desired state %s as " BYTES_FMT ", at ", desired_name(v.desired),
               BYTES_ARG(v.name));
    version_describe(&out, state, &id, &v.spec);
    struct bytes ret = arena_bytes(mem, buf_bytes(&out));

    buf_deinit(&out);
    return ret;
}

static struct bytes describe_name(const struct row *row, struct arena *mem)
{
    struct name_row v;
    struct wire_error err;

    if (name_row_decode(&v, row->value, mem, &err))
        return (struct bytes){0};
    return bytes_str(arena_printf(mem, "service %s", ulid_text(&v.service).s));
}

static struct bytes describe_key(const struct row *row, struct arena *mem)
{
    struct key_row v;
    struct wire_error err;

    return key_row_decode(&v, row->value, mem, &err)
               ? (struct bytes){0}
               : wire_text_sanitize(mem, v.value, CONFLICT_INFO_LOST_MAX);
}

static struct bytes describe_secret(const struct row *row, struct arena *mem)
{
    struct secret_row v;
    struct wire_error err;

    if (secret_row_decode(&v, row->value, mem, &err) || !v.set_by.len)
        return bytes_str("a value");
    return bytes_str(arena_printf(mem, "a value set by " BYTES_FMT, BYTES_ARG(v.set_by)));
}

static struct bytes describe_flag(const struct row *row, struct arena *mem)
{
    struct flag_row v;
    struct wire_error err;

    if (flag_row_decode(&v, row->value, mem, &err))
        return (struct bytes){0};
    const char *text = arena_printf(
        mem, BYTES_FMT " with %u rule%s%s", BYTES_ARG(v.spec.value.text), (unsigned)v.spec.rules_n,
        v.spec.rules_n == 1 ? "" : "s", v.spec.rollout.values_n ? " and a canary" : "");

    return wire_text_sanitize(mem, bytes_str(text), CONFLICT_INFO_LOST_MAX);
}

static struct bytes describe_value(const struct state *state, const struct row *row,
                                   struct arena *mem)
{
    if (!row)
        return bytes_str("nothing");
    if (is_deleted(row))
        return bytes_str("deleted");
    switch (row->table) {
    case TABLE_ID_COUNT:
        return describe_count(row, mem);
    case TABLE_ID_SERVICE:
        return describe_service(state, row, mem);
    case TABLE_ID_NAME:
        return describe_name(row, mem);
    case TABLE_ID_KEY:
        return describe_key(row, mem);
    case TABLE_ID_SECRET:
        return describe_secret(row, mem);
    case TABLE_ID_FLAG:
        return describe_flag(row, mem);
    default:
        return bytes_str(arena_printf(mem, "%zu bytes, hash %016llx", row->value.len,
                                      (unsigned long long)row->hash));
    }
}

/* Returns the service that a row belongs to; NULL if there is none or it is unknown here. */
static struct service *service_of(const struct context *c, const struct row *row)
{
    struct ulid id;

    if (row->key.len < sizeof(id.b) ||
        (row->table != TABLE_ID_COUNT && row->table != TABLE_ID_SERVICE &&
         row->table != TABLE_ID_SPEC))
        return NULL;
    memcpy(id.b, row->key.data, sizeof(id.b));
    struct service *s = catalog_get(&c->catalog, &id);
    return s && s->has_row ? s : NULL;
}

static struct bytes subject_name(const struct context *c, const struct row *row, struct arena *mem)
{
    const struct service *s = service_of(c, row);
    struct ulid id = {{0}};

    if (s)
        return s->row.name;
    if (row->table == TABLE_ID_NAME || row->table == TABLE_ID_CLUSTER ||
        row->table == TABLE_ID_KEY || row->table == TABLE_ID_SECRET)
        return wire_text_sanitize(mem, row->key, CONFLICT_INFO_SUBJECT_MAX);
    if (row->table == TABLE_ID_FLAG)
        return wire_text_sanitize(mem, flag_rows_name(row->key), CONFLICT_INFO_SUBJECT_MAX);
    memcpy(id.b, row->key.data, row->key.len < sizeof(id.b) ? row->key.len : sizeof(id.b));
    return bytes_str(arena_printf(mem, "%s", ulid_text(&id).s));
}

/* ---- listing conflicts ---- */

/* Names the writer of the winning value. A realm's value that came from the other cluster is attributed to that
 * cluster, because the local host only copied it. */
static struct bytes winner_name(const struct context *c, const struct turn *t,
                                const struct row *loser, const struct row *winner,
                                struct arena *mem)
{
    const struct service *s = service_of(c, loser);
    struct bytes name = s ? s->row.name : loser->key;
    struct row row = {0};
    struct realm realm;
    bool is_local = loser->table == TABLE_ID_SECRET || loser->table == TABLE_ID_FLAG;

    while (!is_local && realm_rows_next(t->state, &row, &realm, mem)) {
        bool in_realm = loser->table == TABLE_ID_KEY
                            ? prefixes_match(realm.row.keys, realm.row.keys_n, loser->key)
                            : realm_has_service(&realm.row, name);

        if (in_realm &&
            (!realm_is_active_here(&realm.row) || (winner && winner->flags & ROW_UNSEEN)))
            return bytes_str(arena_printf(mem, "cluster " BYTES_FMT, BYTES_ARG(realm.row.bridge)));
    }
    return winner ? writer_name(c, winner, mem) : (struct bytes){0};
}

static bool can_undo(const struct context *c, const struct row *loser)
{
    return !is_deleted(loser) && service_of(c, loser) &&
           table_schema(loser->table)->conflicts == CONFLICTS_UNDOABLE;
}

static void describe_conflict(const struct context *c, const struct turn *t,
                              const struct conflict *from, struct conflict_info *ret,
                              struct arena *mem)
{
    const struct row *loser = from->row, *winner = state_get(t->state, loser->table, loser->key);

    *ret = (struct conflict_info){
        .id = loser->hash,
        .table = loser->table,
        .subject = subject_name(c, loser, mem),
        .lost = describe_value(t->state, loser, mem),
        .lost_by = writer_name(c, loser, mem),
        .lost_ms = written_ms(loser),
        .current = describe_value(t->state, winner, mem),
        .current_by = winner_name(c, t, loser, winner, mem),
        .current_ms = winner ? written_ms(winner) : 0,
        .detected_ms = from->kept_ms,
        .can_undo = can_undo(c, loser),
    };
}

struct listing {
    struct conflict_info items[CONFLICT_LIST_CONFLICTS_MAX_ITEMS + 1]; /* the newest first */
    uint32_t count;
};

/* A full list loses its oldest item, as the stored conflicts do. */
static void insert_conflict(struct listing *list, const struct conflict_info *info)
{
    uint32_t at = list->count;

    for (; at && list->items[at - 1].detected_ms < info->detected_ms; at--)
        list->items[at] = list->items[at - 1];
    list->items[at] = *info;
    list->count += list->count < CONFLICT_LIST_CONFLICTS_MAX_ITEMS;
}

/* A release has a higher number than all that its host knew. Returns the later one that did not know `r`, or NULL. */
static const struct release_row *find_concurrent_release(const struct releases *all,
                                                         const struct release_row *r)
{
    for (size_t k = (size_t)(r - all->items); k-- > 0;) {
        if (all->items[k].number <= r->number && !release_is_withdrawn(&all->items[k]))
            return &all->items[k];
    }
    return NULL;
}

/* Concurrent deploys may write different rows, so that no merge sees a conflict. */
static void list_lost_releases(struct listing *list, const struct turn *t, struct bytes stack,
                               struct arena *mem)
{
    struct releases all = releases_read(t->state, stack, mem);

    for (uint32_t k = 1; k < all.count; k++) {
        const struct release_row *lost = &all.items[k], *won = find_concurrent_release(&all, lost);

        if (!won || release_is_withdrawn(lost) ||
            hlc_wall_us(won->hlc) + state_conflicts_keep_us(t->state) < t->wall_us)
            continue;
        struct conflict_info info = {
            .id = hash64(ulid_bytes(&lost->id)),
            .table = TABLE_ID_STACK,
            .subject = stack,
            .lost = bytes_str(arena_printf(mem, "release %s", releases_name(&all, lost, mem))),
            .lost_by = lost->author,
            .lost_ms = hlc_wall_us(lost->hlc) / KITH_MS,
            .current = bytes_str(arena_printf(mem, "release %s", releases_name(&all, won, mem))),
            .current_by = won->author,
            .current_ms = hlc_wall_us(won->hlc) / KITH_MS,
            .detected_ms = hlc_wall_us(won->hlc) / KITH_MS,
        };

        insert_conflict(list, &info);
    }
}

void handle_get_conflicts(struct context *c, struct turn *t, const struct incoming *in)
{
    const struct conflict *conflicts;
    size_t n = state_conflicts(t->state, &conflicts);
    struct arena mem = {0};
    struct buf out = {0};
    struct listing *list = arena_alloc(&mem, sizeof(*list));
    struct stack_names stacks = stack_list_owned(t->state, STACK_ITSELF, (struct bytes){0}, &mem);

    for (; list->count < n; list->count++)
        describe_conflict(c, t, &conflicts[list->count], &list->items[list->count], &mem);
    for (uint32_t k = 0; k < stacks.count; k++)
        list_lost_releases(list, t, stacks.items[k], &mem);
    conflict_list_encode(
        &out, &(struct conflict_list){.conflicts = list->items, .conflicts_n = list->count});
    reply_send(t, in, WIRE_CONFLICT_LIST, &out);
    buf_deinit(&out);
    arena_deinit(&mem);
}

/* ---- restoring ---- */

static const struct row *find_conflict(const struct state *state, uint64_t conflict)
{
    const struct conflict *conflicts;
    size_t n = state_conflicts(state, &conflicts);

    for (size_t i = 0; i < n; i++) {
        if (conflicts[i].row->hash == conflict)
            return conflicts[i].row;
    }
    return NULL;
}

static void restore_count(struct cmd_txn *cmd, const struct service *s, const struct row *loser)
{
    struct count_row row;
    struct wire_error err;
    struct ulid id = s->id;

    if (count_row_decode(&row, loser->value, &cmd->mem, &err) == 0)
        cmd_txn_put_count(cmd, &id, row.count, row.every_host);
}

static void restore_service(struct cmd_txn *cmd, const struct service *s, const struct row *loser)
{
    struct service_row row;
    struct wire_error err;
    struct ulid id = s->id;

    if (service_row_decode(&row, loser->value, &cmd->mem, &err) == 0)
        cmd_txn_put_service(cmd, &id, &row);
}

void write_conflicts_restore(struct cmd_txn *cmd, uint64_t conflict)
{
    struct control *c = cmd->control;
    const struct row *loser = find_conflict(cmd->turn->state, conflict);

    if (!loser) {
        turn_fail(cmd->turn, cmd->in, FAIL_CODE_NOT_FOUND,
                  "this host has no conflict " BYTES_FMT
                  " to undo: `kith change conflicts` lists them",
                  BYTES_ARG(write_conflicts_format_id(&cmd->mem, conflict)));
        return;
    }
    const struct service *s = service_of(&c->context, loser);
    struct bytes name = arena_bytes(&cmd->mem, subject_name(&c->context, loser, &cmd->mem));

    if (!can_undo(&c->context, loser)) {
        buf_printf(&cmd->text, "an overwritten %s cannot be restored: only counts and services can",
                   table_id_name(loser->table));
        cmd_txn_reject(cmd, name);
        return;
    }
    cmd_txn_add_service(cmd, &s->id);
    if (cmd_txn_is_standby_service(cmd, name)) {
        cmd_txn_reject(cmd, name);
        return;
    }
    buf_printf(&cmd->text, "restored " BYTES_FMT ": " BYTES_FMT, BYTES_ARG(name),
               BYTES_ARG(describe_value(cmd->turn->state, loser, &cmd->mem)));
    if (loser->table == TABLE_ID_COUNT)
        restore_count(cmd, s, loser);
    else
        restore_service(cmd, s, loser);
    cmd_txn_accept(cmd);
}
