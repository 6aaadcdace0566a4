#include "core/control/placement/choice.h"

#include "core/control/common/context.h"
#include "core/control/common/image_rows.h"
#include "core/control/placement/hold.h"
#include "core/wire/image_reference.h"

bool choice_is_one_per_host(const struct service_spec *spec)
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
    bool one_per_host;
    bool running; /* an instance of the slot is running somewhere */
    struct slot_avoids avoided;
    struct bytes image; /* the image reference; set only for the failover of a container */
};

/* Whether an instance of the slot runs on `node` (anywhere if NULL), even one that must leave its host. A second
 * instance there would share its data and fail with it. */
static bool is_slot_running(const struct catalog *c, const struct vacancy *v,
                            const struct ulid *node)
{
    const struct sorted_list *all = service_instances(v->service);
    struct sorted_list_pos at = instances_seek_slot(all, &v->slot);
    const struct instance *i;

    while ((i = sorted_list_at(all, at)) != NULL && instance_is_in_slot(i, &v->slot)) {
        if ((!node || ulid_equal(instance_node(i), node)) && instance_is_running(c, i) &&
            !i->renews)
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
        .one_per_host = choice_is_one_per_host(spec),
        .running = is_slot_running(&c->catalog, v, /* node= */ NULL),
        .avoided = avoids_of_slot(&place->avoids, &v->service->id, &v->slot),
    };
}

/* Checks the one-per-host limit. The host's count may still include the slot's own previous instance, which is
 * ignored. */
static bool has_other_instance(const struct rules *r, const struct tally_host *h)
{
    const struct placement *previous = r->vacancy->previous;
    bool own = previous && ulid_equal(&previous->row.node, &h->node);

    return r->one_per_host && h->service_count > (own ? 1 : 0);
}

/* A cheap prefilter for is_avoided(): most slots avoid few hosts or none. */
static bool may_be_avoided(const struct rules *r, const struct tally_host *h)
{
    const struct slot_avoids *a = &r->avoided;

    for (uint32_t k = 0; k < a->count && a->count <= AVOIDED_MAX; k++) {
        if (ulid_equal(&a->items[k]->node, &h->node))
            return true;
    }
    return a->count > AVOIDED_MAX;
}

static enum choice evaluate_host(const struct rules *r, const struct tally_host *h)
{
    const struct vacancy *v = r->vacancy;
    bool per_host_slot = v->slot.len == SLOT_NODE_LEN;

    if (per_host_slot && !bytes_equal(slot_bytes(&v->slot), ulid_bytes(&h->node)))
        return CHOICE_OTHERS_SLOT;
    if (r->context->leaving && ulid_equal(&h->node, &r->context->self))
        return CHOICE_LEAVING;
    if (!per_host_slot && !r->holder && drains_has(&r->context->drains, &h->node))
        return CHOICE_DRAINED;
    if (r->holder && !ulid_equal(&h->node, r->holder))
        return CHOICE_DATA;
    if (h->barred)
        return CHOICE_TAGS;
    if (h->conflict.other.len)
        return CHOICE_AFFINITY;
    if (!tally_fits(h, r->spec))
        return CHOICE_NO_CAPACITY;
    if (has_other_instance(r, h))
        return CHOICE_ONE_PER_HOST;
    if (r->running && is_slot_running(&r->context->catalog, v, &h->node))
        return CHOICE_ALREADY_RUNNING;
    if (stalled_nodes_has(&r->context->catalog.stalled, r->context->catalog.members, &h->node))
        return CHOICE_STALLED;
    if (may_be_avoided(r, h) && is_avoided(&r->place->avoids, &v->service->id, &v->slot, &h->node,
                                           r->turn->now_us, &r->place->recheck_us))
        return CHOICE_AVOIDED;
    return CHOICE_FITS;
}

enum choice choice_evaluate(struct place *place, const struct context *c, const struct turn *t,
                            const struct vacancy *v, const struct tally_host *h,
                            const struct ulid *holder)
{
    struct rules rules = rules_of(place, c, t, v, holder);

    return evaluate_host(&rules, h);
}

bool choice_is_start_first(const struct catalog *c, const struct vacancy *v)
{
    const struct instance *i = v->previous ? catalog_placed_instance(c, v->previous) : NULL;

    return i && i->renews && instance_is_running(c, i);
}

/* Like tally_compare_hosts(), but quarantined hosts always come last. In a failover, having the image outweighs
 * load. */
static int compare_hosts(const struct rules *r, const struct tally_host *a,
                         const struct tally_host *b)
{
    const struct quarantines *quarantine = &r->context->quarantines;
    int64_t now_ms = r->turn->wall_us / KITH_MS;
    bool a_quarantined = quarantine->count && quarantines_has(quarantine, &a->node, now_ms);
    bool b_quarantined = quarantine->count && quarantines_has(quarantine, &b->node, now_ms);

    if (a_quarantined != b_quarantined)
        return a_quarantined ? 1 : -1;
    if (r->image.len && a->service_count == b->service_count &&
        a->domain_count == b->domain_count && a->preferences == b->preferences &&
        tally_overcommits(a, r->spec) == tally_overcommits(b, r->spec)) {
        bool a_has = image_rows_has(r->turn->state, &a->node, r->image);

        if (a_has != image_rows_has(r->turn->state, &b->node, r->image))
            return a_has ? -1 : 1;
    }
    return tally_compare_hosts(r->spec, a, b);
}

/* An explicit move overrides the backoff. If an instance of the slot is still stopping on the target, the new one
 * waits for it. */
static bool is_valid_move_target(enum choice verdict)
{
    return verdict == CHOICE_FITS || verdict == CHOICE_AVOIDED || verdict == CHOICE_ALREADY_RUNNING;
}

const struct tally_host *choice_find_best(struct place *place, const struct context *c,
                                          const struct turn *t, const struct vacancy *v,
                                          const struct tally *tally, uint32_t *ret_fitting)
{
    const struct tally_host *best = NULL;
    struct ulid holder, to = v->previous ? v->previous->row.to : (struct ulid){0};
    bool bound = hold_find_bound_host(&c->catalog, &place->lost, t, v->service, v->previous,
                                      &holder, &place->recheck_us);

    struct rules rules = rules_of(place, c, t, v, bound ? &holder : NULL);
    bool renews = choice_is_start_first(&c->catalog, v);
    uint64_t best_score = 0; /* 0 until computed */

    if (rules.spec->container.image.len && v->previous && !ulid_is_zero(&v->previous->row.node) &&
        !node_is_alive(&c->catalog, &v->previous->row.node))
        rules.image = image_reference_of(&rules.spec->container, &t->out->mem);
    *ret_fitting = 0;
    for (size_t k = 0; k < tally->count; k++) {
        const struct tally_host *h = &tally->hosts[k];
        enum choice verdict = evaluate_host(&rules, h);

        *ret_fitting += verdict == CHOICE_FITS;
        if (ulid_equal(&h->node, &to) && is_valid_move_target(verdict))
            return h;
        if (verdict != CHOICE_FITS)
            continue;
        if (renews && ulid_equal(&h->node, &v->previous->row.node))
            return h; /* a replacement stays on its host */
        int order = best ? compare_hosts(&rules, h, best) : -1;
        /* The score only breaks ties, so it is computed on demand. */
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
