#include "core/control/federation/bridge_rows.h"

#include "core/control/common/context.h"
#include "core/control/federation/imports.h"
#include "lib/base/ascii.h"

bool bridge_name_ok(struct bytes name)
{
    if (name.len == 0 || name.len > BRIDGE_NAME_MAX)
        return false;
    for (size_t i = 0; i < name.len; i++) {
        bool inner = i > 0 && i + 1 < name.len;

        if (!ascii_is_lower_alnum(name.data[i]) && !(inner && name.data[i] == '-'))
            return false;
    }
    return true;
}

static bool read_row(const struct row *row, struct bridge *ret, struct arena *mem)
{
    struct wire_error err;

    ret->name = arena_bytes(mem, row->key);
    return bridge_row_decode(&ret->row, arena_bytes(mem, row->value), mem, &err) == 0;
}

bool bridge_rows_next(const struct turn *t, struct row *row, struct bridge *ret, struct arena *mem)
{
    while (state_walk(t->state, TABLE_ID_BRIDGE, row)) {
        if (read_row(row, ret, mem))
            return true;
    }
    return false;
}

bool bridge_rows_find(const struct turn *t, struct bytes name, struct bridge *ret,
                      struct arena *mem)
{
    const struct row *row =
        name.len && name.len <= STATE_KEY_MAX ? state_get(t->state, TABLE_ID_BRIDGE, name) : NULL;

    return row && read_row(row, ret, mem) && !ret->row.removed_ms;
}

bool bridge_rows_find_cluster(const struct turn *t, const struct ulid *cluster, struct bridge *ret,
                              struct arena *mem)
{
    struct row row = {0};

    while (bridge_rows_next(t, &row, ret, mem)) {
        if (!ret->row.removed_ms && ulid_equal(&ret->row.cluster, cluster))
            return true;
    }
    return false;
}

bool bridge_rows_find_invite(const struct turn *t, const struct key32 *invite, struct bridge *ret,
                             struct arena *mem)
{
    struct row row = {0};

    while (bridge_rows_next(t, &row, ret, mem)) {
        if (!ret->row.removed_ms && !ret->row.dials && key32_compare(&ret->row.invite, invite) == 0)
            return true;
    }
    return false;
}

bool bridge_rows_is_refused(const struct turn *t, const struct bridge *b)
{
    return b->row.why.len &&
           (key32_is_zero(&b->row.secret) || b->row.expires_ms < t->wall_us / KITH_MS);
}

bool bridge_rows_is_removed(const struct turn *t, const struct ulid *cluster)
{
    struct arena mem = {0};
    struct row row = {0};
    struct bridge b;
    bool ended = false;

    while (bridge_rows_next(t, &row, &b, &mem))
        ended = ended || (b.row.removed_ms && ulid_equal(&b.row.cluster, cluster));
    arena_deinit(&mem);
    return ended;
}

int bridge_rows_put(struct context *c, struct turn *t, const struct bridge *b)
{
    struct buf value = {0};

    bridge_row_encode(&value, &b->row);
    int result = context_put(c, t, TABLE_ID_BRIDGE, b->name, buf_bytes(&value),
                             state_major(t->state, TABLE_ID_BRIDGE, b->name) + 1);

    buf_deinit(&value);
    return result;
}

int bridge_rows_remove(struct context *c, struct turn *t, const struct bridge *b)
{
    struct bridge ended = {.name = b->name,
                           .row = {.cluster = b->row.cluster, .removed_ms = t->wall_us / KITH_MS}};
    int result = bridge_rows_put(c, t, &ended);

    if (result == 0)
        imports_drop(c, t, b->name);
    return result;
}
