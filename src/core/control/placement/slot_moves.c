#include "core/control/placement/slot_moves.h"

#include "core/control/catalog/versions.h"
#include "core/wire/text.h"
#include "lib/base/hlc.h"

static struct placement_move move_of(const struct placement_row *row, int64_t at_ms)
{
    struct placement_move ret = {.node = row->node, .at_ms = at_ms, .cause = row->cause};

    if (row->reasons_n)
        ret.why = wire_text_clip(row->reasons[0], PLACEMENT_MOVE_WHY_MAX);
    return ret;
}

struct placement_move slot_moves_make_first(const struct placement *p)
{
    struct row stored;

    content_read(p->content, &stored);
    return move_of(&p->row, hlc_wall_us(stored.version.minor) / KITH_MS);
}

/* Returns the id of the command that caused the placement, or zero for another cause, such as the loss of a host. */
static struct ulid cause_of(const struct context *c, const struct turn *t, const struct service *s,
                            const struct placement *previous, const struct placement_row *row)
{
    if (previous && placement_is_moving(previous))
        return previous->row.cause;
    if (!previous || ulid_is_zero(&previous->row.node) || ulid_is_zero(&row->node))
        return version_last_change(t->state, &s->id).command;
    if (drains_has(&c->drains, &previous->row.node))
        return drains_read_row(t->state, &previous->row.node).command;
    if (ulid_equal(&previous->row.instance, &row->instance))
        return previous->row.cause;
    const struct instance *i = catalog_placed_instance(&c->catalog, previous);
    struct arena mem = {0};
    bool renews = i && instance_decode(i, &mem)->being_replaced;

    arena_deinit(&mem);
    return renews ? s->row.command : (struct ulid){0};
}

void slot_moves_update(const struct context *c, const struct turn *t, const struct service *s,
                       const struct placement *previous, struct placement_row *row,
                       struct placement_move storage[PLACEMENT_ROW_MOVES_MAX_ITEMS])
{
    if (ulid_is_zero(&row->cause))
        row->cause = s->is_job ? s->row.command : cause_of(c, t, s, previous, row);
    if (!previous || s->is_job)
        return;
    const struct placement_row *old = &previous->row;
    bool stays = ulid_equal(&old->node, &row->node);
    uint32_t n = 0;

    if (!old->moves_n) /* preserve the first placement, whose row is being overwritten */
        storage[n++] = slot_moves_make_first(previous);
    /* Skip the oldest entry if the list is full and a move is about to be added. */
    for (uint32_t k = !stays && old->moves_n == PLACEMENT_ROW_MOVES_MAX_ITEMS; k < old->moves_n;
         k++)
        storage[n++] = old->moves[k];
    if (!stays)
        storage[n++] = move_of(row, t->wall_us / KITH_MS);
    row->moves = storage;
    row->moves_n = n;
}
