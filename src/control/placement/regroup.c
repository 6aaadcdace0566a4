#include "control/placement/regroup.h"

#include "control/catalog/affinity.h"
#include "control/catalog/mentions.h"
#include "control/common/context.h"
#include "control/placement/colocation.h"
#include "control/placement/hold.h"
#include "control/placement/place.h"

struct look {
    struct place *place;
    struct context *context;
    struct turn *turn;
    struct tally tally;
    bool broken;
};

bool regroup_moves(const struct service_spec *spec)
{
    return spec->job.kind == JOB_KIND_NONE && !spec->every_host && !hold_counts(spec) &&
           spec->partition != PARTITION_OWNER;
}

/* No slot of it is on its way, and each host has answered: it may still refuse one that it has not spoken of. */
static bool is_at_rest(const struct catalog *c, const struct service *s)
{
    struct placement *p;

    TREE_FOREACH_FROM(p, placement_tree, service_placements(s))
    {
        if (node_lives(c, &p->row.node) && (placement_moves(p) || !catalog_placed(c, p)))
            return false;
    }
    return service_running(c, s) <= service_wanted(c, s);
}

/* Unless there is something to wait for, or no host to go to. */
static void move(struct look *l, struct service *s, const struct placement *p,
                 const struct objection *o)
{
    const struct catalog *c = &l->context->catalog;
    const struct service *other = catalog_find(c, o->other);
    struct placement_row row = {.node = p->row.node, .instance = p->row.instance, .reasons_n = 1};
    struct buf why = {0};

    if (!other || !is_at_rest(c, s) || !is_at_rest(c, other) ||
        !place_target(l->place, l->context, l->turn, s, &p->slot, /* wanted= */ NULL, &row.to))
        return;
    buf_printf(&why, BYTES_FMT " ", BYTES_ARG(node_name(c, &p->row.node)));
    colocation_print(&why, o);
    struct bytes reason = buf_bytes(&why);

    row.reasons = &reason;
    (void)place_write(l->context, l->turn, s, &p->slot, &row);
    buf_deinit(&why);
}

static void look_at(struct look *l, struct service *s)
{
    const struct catalog *c = &l->context->catalog;
    struct placement *p;

    if (!s || !service_active(c, s) || !regroup_moves(service_spec(c, s)))
        return;
    tally_service(&l->tally, c, s);
    TREE_FOREACH_FROM(p, placement_tree, service_placements(s))
    {
        const struct tally_host *h = tally_find(&l->tally, &p->row.node);

        if (!h || !h->objection.other.len || !service_wants_slot(c, s, &p->slot))
            continue;
        l->broken = true;
        move(l, s, p, &h->objection);
        return; /* no other host would take its other slots either, or this one is on its way */
    }
}

/* Whoever has the rule gives way first; those that it names only if it does not. */
static bool look_at_all(struct place *place, struct context *c, struct turn *t)
{
    struct arena mem = {0};
    struct look l = {.place = place, .context = c, .turn = t, .tally.mem = &mem};
    const struct mention *m;

    for (m = mentions_all_rules(&c->catalog); m; m = mentions_after(m))
        look_at(&l, m->service);
    for (m = mentions_all_rules(&c->catalog); m; m = mentions_after(m)) {
        if (!mentions_next(m)) /* once for each name */
            look_at(&l, catalog_find(&c->catalog, m->name));
    }
    arena_deinit(&mem);
    return l.broken;
}

kith_time regroup_settle(struct place *place, struct regroup *r, struct context *c, struct turn *t)
{
    if (!affinity_is_used(&c->catalog) || c->halting || c->leaving ||
        (r->given == c->catalog.given && !r->broken))
        return KITH_NEVER;
    if (t->now_us < r->look_us)
        return r->look_us;
    r->look_us = t->now_us + REGROUP_LOOK;
    r->given = c->catalog.given;
    r->broken = place_coordinates(&c->catalog, &(struct ulid){0}) && look_at_all(place, c, t);
    return r->broken ? r->look_us : KITH_NEVER;
}
