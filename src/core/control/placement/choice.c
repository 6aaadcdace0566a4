#include "core/control/placement/choice.h"

#include "core/control/common/context.h"
#include "core/control/common/image_rows.h"
#include "core/control/placement/hold.h"
#include "core/wire/image_reference.h"

bool choice_is_alone(const struct service_spec *spec)
{
    if (spec->apart)
        return true;
    for (uint32_t k = 0; k < spec->ports_n; k++) {
        if (spec->ports[k].port)
            return true;
    }
    return false;
}

/* Inputs that are the same for every host. They are computed once, since there may be thousands of hosts. */
struct rules {
    struct place *place;
    const struct context *context;
    const struct turn *turn;
    const struct vacancy *vacancy;
    const struct ulid *holder;
    const struct service_spec *spec;
    bool alone;
    bool runs; /* an instance of the slot is running somewhere */
    struct avoided avoided;
    struct bytes image; /* the image reference; set only for the failover of a container */
};

/* Whether an instance of the slot runs on `node` (anywhere if NULL), even one that was given up. A second instance
 * there would share its data and fail with it. */
static bool has_one(const struct catalog *c, const struct vacancy *v, const struct ulid *node)
{
    const struct sorted_list *all = service_instances(v->service);
    struct sorted_list_place at = instances_of_slot(all, &v->slot);
    const struct instance *i;

    while ((i = sorted_list_at(all, at)) != NULL && instance_is_of(i, &v->slot)) {
        if ((!node || ulid_equal(instance_node(i), node)) && instance_runs(c, i) && !i->renews)
            return true;
        at = sorted_list_next(all, at);
    }
    return false;
}

static struct rules rules_of(struct place *place, const struct context *c, const struct turn *t,
                             const struct vacancy *v, const struct ulid *holder)
{
    const struct service_spec *spec = service_spec(&c->catalog, v->service);

    return (struct rules){
        .place = place,
        .context = c,
        .turn = t,
        .vacancy = v,
        .holder = holder,
        .spec = spec,
        .alone = choice_is_alone(spec),
        .runs = has_one(&c->catalog, v, /* node= */ NULL),
        .avoided = avoids_of_slot(&place->avoids, &v->service->id, &v->slot),
    };
}

/* Checks the one-per-host limit. The slot's own previous instance may still be in the tally, and does not count. */
static bool has_another(const struct rules *r, const struct tally_host *h)
{
    const struct placement *former = r->vacancy->former;
    bool own = former && ulid_equal(&former->row.node, &h->node);

    return r->alone && h->of_service > (own ? 1 : 0);
}

/* A cheap prefilter for is_avoided(): most slots avoid few hosts or none. */
static bool may_be_avoided(const struct rules *r, const struct tally_host *h)
{
    const struct avoided *a = &r->avoided;

    for (uint32_t k = 0; k < a->count && a->count <= AVOIDED_MAX; k++) {
        if (ulid_equal(&a->items[k]->node, &h->node))
            return true;
    }
    return a->count > AVOIDED_MAX;
}

static enum choice judge(const struct rules *r, const struct tally_host *h)
{
    const struct vacancy *v = r->vacancy;
    bool every = v->slot.len == SLOT_NODE_LEN;

    if (every && !bytes_equal(slot_bytes(&v->slot), ulid_bytes(&h->node)))
        return CHOICE_OTHERS_SLOT;
    if (r->context->leaving && ulid_equal(&h->node, &r->context->self))
        return CHOICE_LEAVING;
    if (!every && !r->holder && drains_has(&r->context->drains, &h->node))
        return CHOICE_DRAINED;
    if (r->holder && !ulid_equal(&h->node, r->holder))
        return CHOICE_DATA;
    if (h->barred)
        return CHOICE_TAGS;
    if (h->objection.other.len)
        return CHOICE_NEIGHBOURS;
    if (!tally_fits(h, r->spec))
        return CHOICE_ROOM;
    if (has_another(r, h))
        return CHOICE_PORT;
    if (r->runs && has_one(&r->context->catalog, v, &h->node))
        return CHOICE_HAS_ONE;
    if (stills_have(&r->context->catalog.stills, r->context->catalog.members, &h->node))
        return CHOICE_STILL;
    if (may_be_avoided(r, h) && is_avoided(&r->place->avoids, &v->service->id, &v->slot, &h->node,
                                           r->turn->now_us, &r->place->at_us))
        return CHOICE_AVOIDED;
    return CHOICE_FITS;
}

enum choice choice_of(struct place *place, const struct context *c, const struct turn *t,
                      const struct vacancy *v, const struct tally_host *h,
                      const struct ulid *holder)
{
    struct rules rules = rules_of(place, c, t, v, holder);

    return judge(&rules, h);
}

bool choice_renews(const struct catalog *c, const struct vacancy *v)
{
    const struct instance *i = v->former ? catalog_placed(c, v->former) : NULL;

    return i && i->renews && instance_runs(c, i);
}

/* Like tally_order(), but quarantined hosts always come last. In a failover, having the image outweighs load. */
static int compare(const struct rules *r, const struct tally_host *a, const struct tally_host *b)
{
    const struct rests *rests = &r->context->resting;
    int64_t now_ms = r->turn->wall_us / KITH_MS;
    bool a_rests = rests->count && rests_has(rests, &a->node, now_ms);
    bool b_rests = rests->count && rests_has(rests, &b->node, now_ms);

    if (a_rests != b_rests)
        return a_rests ? 1 : -1;
    if (r->image.len && a->of_service == b->of_service && a->of_place == b->of_place &&
        a->liked == b->liked && tally_crowds(a, r->spec) == tally_crowds(b, r->spec)) {
        bool a_has = image_rows_has(r->turn->state, &a->node, r->image);

        if (a_has != image_rows_has(r->turn->state, &b->node, r->image))
            return a_has ? -1 : 1;
    }
    return tally_order(r->spec, a, b);
}

/* An explicit move overrides the backoff. If an instance of the slot is still stopping on the target, the new one
 * waits for it. */
static bool may_be_sent(enum choice there)
{
    return there == CHOICE_FITS || there == CHOICE_AVOIDED || there == CHOICE_HAS_ONE;
}

const struct tally_host *choice_best(struct place *place, const struct context *c,
                                     const struct turn *t, const struct vacancy *v,
                                     const struct tally *tally, uint32_t *ret_fitting)
{
    const struct tally_host *best = NULL;
    struct ulid holder, to = v->former ? v->former->row.to : (struct ulid){0};
    bool bound =
        hold_binds(&c->catalog, &place->lost, t, v->service, v->former, &holder, &place->at_us);

    struct rules rules = rules_of(place, c, t, v, bound ? &holder : NULL);
    bool renews = choice_renews(&c->catalog, v);
    uint64_t best_score = 0; /* 0 until computed */

    if (rules.spec->container.image.len && v->former && !ulid_is_zero(&v->former->row.node) &&
        !node_lives(&c->catalog, &v->former->row.node))
        rules.image = image_reference_of(&rules.spec->container, &t->out->mem);
    *ret_fitting = 0;
    for (size_t k = 0; k < tally->count; k++) {
        const struct tally_host *h = &tally->hosts[k];
        enum choice is = judge(&rules, h);

        *ret_fitting += is == CHOICE_FITS;
        if (ulid_equal(&h->node, &to) && may_be_sent(is))
            return h;
        if (is != CHOICE_FITS)
            continue;
        if (renews && ulid_equal(&h->node, &v->former->row.node))
            return h; /* a replacement stays on its host */
        int order = best ? compare(&rules, h, best) : -1;
        uint64_t score = order ? 0 : tally_score(v->service, &v->slot, h);

        if (!order && !best_score)
            best_score = tally_score(v->service, &v->slot, best);
        if (order > 0 || (!order && score <= best_score))
            continue;
        best = h;
        best_score = score;
    }
    return best;
}
