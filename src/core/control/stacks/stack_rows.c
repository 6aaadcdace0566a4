#include "core/control/stacks/stack_rows.h"

#include "core/state/hash.h"

#include <assert.h>
#include <string.h>

#define ID_TAIL_LEN 10u /* characters taken from the random part of the stack's id: 50 bits */

static struct bytes key_of(enum stack_row_kind kind, struct bytes name, struct arena *mem)
{
    return bytes_str(arena_printf(mem, "%c" BYTES_FMT, (char)kind, BYTES_ARG(name)));
}

bool stack_row_get(const struct state *state, enum stack_row_kind kind, struct bytes name,
                   struct stack_row *ret, struct arena *mem)
{
    struct wire_error err;
    struct row row;

    *ret = (struct stack_row){0};
    return state_get_into(state, TABLE_ID_STACK, key_of(kind, name, mem), &row) &&
           stack_row_decode(ret, arena_bytes(mem, row.value), mem, &err) == 0;
}

bool stack_row_is_deleted(const struct state *state, enum stack_row_kind kind, struct bytes name)
{
    uint8_t key[1 + STATE_KEY_MAX] = {(uint8_t)kind};

    assert(name.len < sizeof(key));
    memcpy(key + 1, name.data, name.len);
    return state_is_deleted(state, TABLE_ID_STACK, bytes_of(key, 1 + name.len));
}

struct bytes stack_owner(const struct state *state, enum stack_row_kind kind, struct bytes name,
                         struct arena *mem)
{
    struct stack_row row;

    (void)stack_row_get(state, kind, name, &row, mem);
    return row.name;
}

struct bytes stack_volume_owner(const struct catalog *c, const struct state *state,
                                struct bytes name, struct arena *mem)
{
    const struct volume *v = volumes_find(&c->volumes, name);

    return v && v->stack.len ? v->stack : stack_owner(state, STACK_VOLUME, name, mem);
}

void stack_row_put(struct context *c, struct turn *t, enum stack_row_kind kind, struct bytes name,
                   const struct stack_row *row)
{
    struct arena mem = {0};
    struct bytes key = key_of(kind, name, &mem);
    struct buf value = {0};
    struct row existing;

    stack_row_encode(&value, row);
    if (!state_get_into(t->state, TABLE_ID_STACK, key, &existing) ||
        !bytes_equal(existing.value, buf_bytes(&value)))
        (void)context_put(c, t, TABLE_ID_STACK, key, buf_bytes(&value), /* major= */ 0);
    buf_deinit(&value);
    arena_deinit(&mem);
}

void stack_row_delete(struct context *c, struct turn *t, enum stack_row_kind kind,
                      struct bytes name)
{
    struct arena mem = {0};
    struct bytes key = key_of(kind, name, &mem);
    struct row existing;

    if (state_get_into(t->state, TABLE_ID_STACK, key, &existing))
        (void)context_delete(c, t, TABLE_ID_STACK, key, /* major= */ 0);
    arena_deinit(&mem);
}

struct stack_names stack_list_owned(const struct state *state, enum stack_row_kind kind,
                                    struct bytes stack, struct arena *mem)
{
    struct bytes prefix = key_of(kind, bytes_str(""), mem);
    struct stack_names ret = {0};
    struct buf found = {0};

    for (const struct row *row = state_first(state, TABLE_ID_STACK, prefix); row;
         row = state_next(state, row, prefix)) {
        struct wire_error err;
        struct stack_row owner;

        if (stack.len &&
            (stack_row_decode(&owner, row->value, mem, &err) || !bytes_equal(owner.name, stack)))
            continue;
        struct bytes name = arena_bytes(mem, bytes_of(row->key.data + 1, row->key.len - 1));

        buf_append(&found, &name, sizeof(name));
        ret.count++;
    }
    ret.items = arena_array(mem, ret.count, sizeof(*ret.items));
    if (ret.count)
        memcpy(ret.items, found.data, found.len);
    buf_deinit(&found);
    return ret;
}

struct bytes stack_data_name(struct bytes service, const struct ulid *stack_id, struct arena *mem)
{
    struct ulid_text id = ulid_text(stack_id);
    size_t max_len = SERVICE_SPEC_DIR_NAME_MAX - ID_TAIL_LEN - 2;

    if (service.len > max_len) /* add a hash: long names may differ only in their suffix */
        service = bytes_str(arena_printf(mem, "%.*s-%016llx", (int)max_len - 17,
                                         (const char *)service.data,
                                         (unsigned long long)hash64(service)));
    return bytes_str(
        arena_printf(mem, BYTES_FMT "_%s", BYTES_ARG(service), id.s + ULID_TEXT_LEN - ID_TAIL_LEN));
}

bool stack_has_data_name(const struct ulid *stack_id, struct bytes name)
{
    struct ulid_text id = ulid_text(stack_id);

    return name.len > ID_TAIL_LEN && name.data[name.len - ID_TAIL_LEN - 1] == '_' &&
           memcmp(name.data + name.len - ID_TAIL_LEN, id.s + ULID_TEXT_LEN - ID_TAIL_LEN,
                  ID_TAIL_LEN) == 0;
}
