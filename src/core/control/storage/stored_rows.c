#include "core/control/storage/stored_rows.h"

bool stored_rows_read(const struct turn *t, const struct ulid *node, struct bytes object_id,
                      struct stored_row *ret)
{
    struct arena mem = {0};
    struct wire_error err;
    const struct row *row =
        state_get(t->state, TABLE_ID_STORED, stored_row_make_key(node, object_id, &mem));
    bool found = row && stored_row_decode(ret, row->value, &mem, &err) == 0;

    arena_deinit(&mem);
    return found;
}

void stored_rows_write(struct context *c, struct turn *t, struct bytes object_id,
                       const struct stored_row *row)
{
    struct arena mem = {0};
    struct buf value = {0};
    struct bytes key = stored_row_make_key(&c->self, object_id, &mem);

    if (row) {
        stored_row_encode(&value, row);
        (void)context_put(c, t, TABLE_ID_STORED, key, buf_bytes(&value), /* major= */ 0);
    } else {
        (void)context_delete(c, t, TABLE_ID_STORED, key, /* major= */ 0);
    }
    buf_deinit(&value);
    arena_deinit(&mem);
}

/* The size goes too, or the next measurement could set the mark again. */
void stored_rows_accept_emptied(struct context *c, struct turn *t, struct bytes object_id)
{
    struct stored_row row;

    if (!stored_rows_read(t, &c->self, object_id, &row))
        return;
    row.bytes = row.emptied_from_bytes = 0;
    stored_rows_write(c, t, object_id, &row);
}

uint64_t stored_rows_transfer(struct context *c, struct turn *t, const char *service,
                              struct effect_move_data pass)
{
    const struct member *from = members_get(c->catalog.members, &pass.from);

    pass.number = ++c->last_transfer_id;
    pass.service = bytes_str(service);
    pass.user = bytes_str("root");
    pass.uri = from ? member_uri(from, ADDR_ROLE_BULK) : pass.uri;
    pass.cluster = t->post->cluster;
    pass.numeric_ids = true;
    effects_add(t->out, &(struct effect){.kind = EFFECT_MOVE_DATA,
                                         .wait = state_unstored_token(t->state),
                                         .move_data = pass});
    return pass.number;
}
