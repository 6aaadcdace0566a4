#include "core/control/placement/regroup.h"

#include "core/control/catalog/mentions.h"
#include "core/control/common/context.h"
#include "core/control/placement/choice.h"
#include "core/control/placement/colocation.h"
#include "core/control/placement/hold.h"
#include "core/control/placement/place.h"
#include "core/control/services/affinity.h"
#include "core/wire/text.h"

struct look {
    struct place *place;
    struct context *context;
    struct turn *turn;
    struct tally tally;
    bool broken;
};

bool regroup_moves(const struct service_spec *spec)
{
    return spec->job.kind == JOB_KIND_NONE && !spec->every_host && !hold_ties(spec) &&
           spec->partition != PARTITION_OWNER;
}

/* No slot is moving, and every live host has reported its instance. An unreported instance may still be refused. */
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

/* Moves the slot, if another host can run it. In the recorded reason, `why` follows the name of the old host. */
static void move(struct look *l, struct service *s, const struct placement *p, struct buf *why)
{
    const struct catalog *c = &l->context->catalog;
    struct placement_row row = {.node = p->row.node, .instance = p->row.instance, .reasons_n = 1};

    if (!place_target(l->place, l->context, l->turn, s, &p->slot, /* wanted= */ NULL, &row.to))
        return;
    const char *text = arena_printf(
        l->tally.mem, "it moves to " BYTES_FMT ", since " BYTES_FMT " %s",
        BYTES_ARG(node_name(c, &row.to)), BYTES_ARG(node_name(c, &p->row.node)), buf_cstr(why));
    struct bytes reason = wire_text_clip(bytes_str(text), PLACEMENT_ROW_REASONS_MAX);

    row.reasons = &reason;
    (void)place_write(l->context, l->turn, s, &p->slot, &row);
}

/* Moves the first slot that violates a rule. If no other host accepts that slot, none would accept the others. */
static void mend(struct look *l, struct service *s)
{
    const struct catalog *c = &l->context->catalog;
    struct placement *p;
    struct buf why = {0};

    TREE_FOREACH_FROM(p, placement_tree, service_placements(s))
    {
        const struct tally_host *h = tally_find(&l->tally, &p->row.node);

        if (!h || !h->objection.other.len || !service_wants_slot(c, s, &p->slot))
            continue;
        const struct service *other = catalog_find(c, h->objection.other);

        l->broken = true;
        colocation_print(&why, &h->objection);
        if (other && is_at_rest(c, s) && is_at_rest(c, other))
            move(l, s, p, &why);
        break;
    }
    buf_deinit(&why);
}

/* Among the hosts that only place.not_with excludes, returns the one with the fewest conflicting instances. Returns
 * NULL if there is none, or if some host is already eligible. */
static const struct tally_host *easiest(struct look *l, struct service *s)
{
    const struct catalog *c = &l->context->catalog;
    struct vacancy v = {.service = s, .slot = slot_ordinal(0)};
    const struct tally_host *best = NULL;

    for (size_t k = 0; k < l->tally.count; k++) {
        const struct tally_host *h = &l->tally.hosts[k];
        struct tally_host without = *h;
        const struct service *other = catalog_find(c, h->objection.other);

        if (h->objection.kind == AFFINITY_KIND_NOT_WITH && other &&
            regroup_moves(service_spec(c, other)))
            without.objection = (struct objection){0};
        if (choice_of(l->place, l->context, l->turn, &v, &without, /* holder= */ NULL) !=
            CHOICE_FITS)
            continue;
        if (!h->objection.other.len)
            return NULL;
        best = best && best->shunned <= h->shunned ? best : h;
    }
    return best;
}

/* Whether the service runs nowhere and has no data that binds it to a host. If it has, fix_violation() moves the
 * conflicting instances off that host. */
static bool is_homeless(const struct catalog *c, const struct service *s)
{
    struct placement *p;

    TREE_FOREACH_FROM(p, placement_tree, service_placements(s))
    {
        const struct instance *i = catalog_placed(c, p);
        struct holding data = hold_of(c, p);

        if ((i && (instance_done(i) || instance_healthy(c, i))) || node_restarts(c, &p->row.node) ||
            (hold_counts(service_spec(c, s)) && !ulid_is_zero(&data.node)))
            return false;
    }
    return !s->job && !service_every_host(s) && service_wanted(c, s) && !service_running(c, s);
}

static void make_way(struct look *l, struct service *s)
{
    const struct catalog *c = &l->context->catalog;
    const struct tally_host *h = easiest(l, s);
    struct service *other = h ? catalog_find(c, h->objection.other) : NULL;
    struct placement *p;
    struct buf why = {0};

    if (!other || !is_at_rest(c, other))
        return;
    buf_printf(&why, "must be freed for " BYTES_FMT ", which has no other host",
               BYTES_ARG(s->row.name));
    TREE_FOREACH_FROM(p, placement_tree, service_placements(other))
    {
        if (ulid_equal(&p->row.node, &h->node)) {
            move(l, other, p, &why);
            break;
        }
    }
    buf_deinit(&why);
}

static void look_at(struct look *l, struct service *s)
{
    const struct catalog *c = &l->context->catalog;

    if (!s || !service_active(c, s))
        return;
    tally_service(&l->tally, c, s);
    l->broken = l->broken || (service_wanted(c, s) && !service_running(c, s));
    if (is_homeless(c, s))
        make_way(l, s);
    else if (regroup_moves(service_spec(c, s)))
        mend(l, s);
}

/* Services that declare a rule move first. The services that it names move only if the declaring one does not. */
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
