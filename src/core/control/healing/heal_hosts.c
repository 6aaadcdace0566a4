#include "core/control/healing/heal_look.h"
#include "core/wire/text.h"

static const struct ulid cluster;

/* Whether the row is of a slot that a move to another host fixed within HEALING_SPAN. */
static bool left_badly(const struct heal_look *l, const struct heal_row *row)
{
    const struct heal_try *last = row->tries_n ? &row->tries[row->tries_n - 1] : NULL;

    return !ulid_is_zero(&row->service) && row->state == HEAL_STATE_MENDED && last &&
           last->action == HEAL_ACTION_MOVE && !last->refused &&
           l->now_ms - row->over_ms < HEALING_SPAN / KITH_MS;
}

static void look_at_host(struct heal_look *l, const struct member *m)
{
    const struct rests *rests = &l->c->context.resting;
    struct buf names = {0};
    uint32_t count = 0;

    for (uint32_t k = 0; k < l->rows_n; k++) {
        const struct heal_row *row = &l->rows[k].row;

        if (!ulid_equal(&row->node, &m->id) || !left_badly(l, row) ||
            row->over_ms <= rests_ended(rests, &m->id))
            continue;
        buf_printf(&names, "%s" BYTES_FMT, count++ ? ", " : "", BYTES_ARG(row->subject));
    }
    bool is_bad = count >= HEALING_BAD;
    struct patient p = {
        .flow = is_bad ? flows_for(&l->c->healing.flows, HEAL_TROUBLE_BAD_HOST) : NULL,
        .sight = {.how = rests_has(rests, &m->id, l->now_ms) ? HEAL_HEALTHY : HEAL_UNHEALTHY}};

    p.names = (struct heal_row){
        .subject = wire_text_clip(arena_bytes(&l->mem, m->row->name), HEAL_ROW_SUBJECT_MAX),
        .node = m->id,
        .text =
            wire_text_clip(bytes_str(arena_printf(&l->mem, "%u became healthy after leaving it: %s",
                                                  count, buf_cstr(&names))),
                           HEAL_ROW_TEXT_MAX)};
    p.id = heal_id(p.names.subject);
    buf_deinit(&names);
    heal_look_at(l, &p);
}

void heal_hosts(struct heal_look *l)
{
    const struct catalog *c = &l->c->context.catalog;

    if (!l->rows_n || !place_coordinates(c, &cluster))
        return;
    for (const struct member *m = members_first(c->members); m; m = members_next(c->members, m)) {
        if (m->row && m->state == MEMBER_STATE_ALIVE)
            look_at_host(l, m);
    }
}
