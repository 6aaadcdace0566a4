#include "core/control/operations/operation_rows.h"

#include "core/state/cluster_time.h"
#include "core/state/state.h"
#include "core/wire/text.h"

#include <string.h>

#define KEEP_MS     (INT64_C(30) * 24 * 3600 * 1000)
#define STATE_SHIFT 32 /* the major version has the state above the epoch */

struct cancel_key {
    uint8_t b[sizeof(struct ulid) + 1];
};

static struct bytes make_cancel_key(struct cancel_key *key, const struct ulid *id)
{
    memcpy(key->b, id->b, sizeof(id->b));
    key->b[sizeof(id->b)] = 'c';
    return bytes_of(key->b, sizeof(key->b));
}

static const struct operation_row *read_row(const struct state *state, struct bytes key,
                                            struct arena *mem)
{
    struct wire_error err;
    struct row row;

    if (!state_get_into(state, TABLE_ID_OPERATION, key, &row))
        return NULL;
    struct operation_row *ret = arena_alloc(mem, sizeof(*ret));

    return operation_row_decode(ret, row.value, mem, &err) ? NULL : ret;
}

const struct operation_row *operation_rows_find(const struct state *state, const struct ulid *id,
                                                struct arena *mem)
{
    return read_row(state, ulid_bytes(id), mem);
}

const struct operation_row *operation_rows_find_cancel(const struct state *state,
                                                       const struct ulid *id, struct arena *mem)
{
    struct cancel_key key;

    return read_row(state, make_cancel_key(&key, id), mem);
}

static bool is_selected(const struct row *row, bool open_only)
{
    return row->key.len == sizeof(struct ulid) &&
           (!open_only || row->version.major >> STATE_SHIFT <= OPERATION_STATE_CLEANING);
}

struct operation_rows operation_rows_list(const struct state *state, bool open_only,
                                          struct arena *mem)
{
    struct wire_error err;
    uint32_t capacity = 0, count = 0;

    for (struct row row = {0}; state_walk(state, TABLE_ID_OPERATION, &row);)
        capacity += is_selected(&row, open_only);
    struct operation_row *items = arena_array(mem, capacity + 1, sizeof(*items));

    for (struct row row = {0}; state_walk(state, TABLE_ID_OPERATION, &row);) {
        if (is_selected(&row, open_only) &&
            !operation_row_decode(&items[count], row.value, mem, &err))
            count += !open_only || operation_is_open(items[count].state);
    }
    return (struct operation_rows){items, count};
}

static int write_row(struct turn *t, struct bytes key, const struct operation_row *row)
{
    struct buf value = {0};

    operation_row_encode(&value, row);
    int r = state_put(t->state, TABLE_ID_OPERATION, key, buf_bytes(&value),
                      (uint64_t)row->state << STATE_SHIFT | row->epoch,
                      cluster_time_now(t->state) / KITH_MS + KEEP_MS);

    buf_deinit(&value);
    return r;
}

int operation_rows_put(struct turn *t, const struct operation_row *row)
{
    return write_row(t, ulid_bytes(&row->id), row);
}

int operation_rows_cancel(struct turn *t, const struct ulid *id, struct bytes author)
{
    uint64_t state = state_major(t->state, TABLE_ID_OPERATION, ulid_bytes(id)) >> STATE_SHIFT;
    struct operation_row request = {.id = *id,
                                    .state = state < OPERATION_STATE_SUCCEEDED
                                                 ? (enum operation_state)state
                                                 : OPERATION_STATE_SUCCEEDED,
                                    .author = wire_text_clip(author, OPERATION_ROW_AUTHOR_MAX)};
    struct cancel_key key;

    return write_row(t, make_cancel_key(&key, id), &request);
}

void operation_rows_delete(struct turn *t, const struct ulid *id)
{
    const uint64_t major = (uint64_t)(OPERATION_STATE_SUCCEEDED + 1) << STATE_SHIFT;
    struct cancel_key key;

    (void)state_delete(t->state, TABLE_ID_OPERATION, ulid_bytes(id), major);
    (void)state_delete(t->state, TABLE_ID_OPERATION, make_cancel_key(&key, id), major);
}
