/* A turn's list of effects, as a whole. */
#include "base/mem.h"
#include "wire/effect.h"

void effects_deinit(struct effects *e)
{
    mem_free(e->items);
    arena_deinit(&e->mem);
    *e = (struct effects){0};
}

void effects_reset(struct effects *e)
{
    e->count = 0;
    e->wait = 0;
    arena_reset(&e->mem);
}

void effects_swap(struct effects *a, struct effects *b)
{
    struct effects former = *a;

    *a = *b;
    *b = former;
}

void effects_move(struct effects *e, struct effects *from)
{
    if (e->count + from->count > e->cap) {
        e->cap = 2 * (e->count + from->count);
        e->items = mem_grow(e->items, e->cap, sizeof(*e->items));
    }
    for (size_t i = 0; i < from->count; i++)
        e->items[e->count++] = from->items[i];
    arena_adopt(&e->mem, &from->mem);
    from->count = 0;
}

uint64_t effects_wait(struct effects *e, uint64_t token)
{
    uint64_t former = e->wait;

    e->wait = token;
    return former;
}
