#include "core/control/stacks/sources.h"

#include "core/control/stacks/stack_rows.h"
#include "core/state/hash.h"

/* With the stack, because a client chooses the id. */
static struct bytes row_name(struct bytes stack, const struct ulid *release, struct arena *mem)
{
    return bytes_str(arena_printf(mem, BYTES_FMT "/%s", BYTES_ARG(stack), ulid_text(release).s));
}

bool sources_get(struct stack_row *ret, const struct state *state, struct bytes stack,
                 const struct ulid *release, struct arena *mem)
{
    if (stack_row_get(state, STACK_SOURCE, row_name(stack, release, mem), ret, mem))
        return true;
    *ret = (struct stack_row){0};
    return false;
}

void sources_put(struct context *c, struct turn *t, const struct ulid *release,
                 const struct stack_row *source)
{
    struct stack_row row = *source;
    struct buf encoded = {0};
    struct arena mem = {0};

    stack_row_encode(&encoded, &row);
    if (encoded.len > STATE_VALUE_MAX)
        row.source = (struct sealed_bundle){0};
    stack_row_put(c, t, STACK_SOURCE, row_name(row.name, release, &mem), &row);
    buf_deinit(&encoded);
    arena_deinit(&mem);
}

void sources_delete(struct context *c, struct turn *t, const struct release_row *r)
{
    struct arena mem = {0};

    stack_row_delete(c, t, STACK_SOURCE, row_name(r->stack, &r->id, &mem));
    arena_deinit(&mem);
}

struct bytes sources_revision(const struct state *state, struct bytes stack, struct arena *mem)
{
    const struct release_row *newest = release_read_newest(state, stack, mem);
    const struct release_row *target = release_read_target(state, stack, mem);
    struct stack_row row;

    if (!newest || !target)
        return (struct bytes){0};
    (void)sources_get(&row, state, stack, &target->id, mem);
    struct ulid parts[] = {newest->id, target->id, row.source.nonce};

    return bytes_str(
        arena_printf(mem, "%016llx", (unsigned long long)hash64(bytes_of(parts, sizeof(parts)))));
}

bool sources_has_variable(const struct stack_row *source, uint64_t stamp)
{
    for (uint32_t k = 0; k < source->variables_n; k++) {
        if (source->variables[k] == stamp)
            return true;
    }
    return false;
}
