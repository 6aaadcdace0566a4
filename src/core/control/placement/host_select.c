#include "core/control/placement/host_select.h"

#include "core/control/common/context.h"
#include "core/control/common/image_rows.h"
#include "core/control/placement/slot_data.h"
#include "core/control/stacks/release_rows.h"
#include "core/wire/image_reference.h"

bool spec_is_one_per_host(const struct service_spec *spec)
{
    if (spec->distinct_hosts)
        return true;
    for (uint32_t k = 0; k < spec->ports_n; k++) {
        if (spec->ports[k].port)
            return true;
    }
    return false;
}

/* Inputs that are the same for every host. They are computed once, since there may be thousands of hosts. */
struct filter_inputs {
    struct scheduler *scheduler;
    const struct context *context;
    const struct turn *turn;
    const struct slot_eval *vacancy;
    const struct ulid *data_host;
    const struct service_spec *spec;
    bool one_per_host;
    bool may_overcommit;
    bool slot_is_running; /* an instance of the slot is running somewhere */
    struct slot_backoffs backoffs;
    struct bytes image; /* the image reference; set only for the failover of a container */
};

/* Whether an instance of the slot runs on `node` (anywhere if NULL), even one that must leave its host. A second
 * instance there would share its data and fail with it. Instances marked `being_replaced` do not count. */
static bool is_slot_running(const struct catalog *c, const struct slot_eval *v,
                            const struct ulid *node)
{
    const struct sorted_list *all = service_instances(v->service);
    struct sorted_list_pos at = instances_seek_slot(all, &v->slot);
    const struct instance *i;

    while ((i = sorted_list_at(all, at)) != NULL && instance_is_in_slot(i, &v->slot)) {
        if ((!node || ulid_equal(instance_node(i), node)) && instance_is_running(c, i) &&
            !i->being_replaced)
            return true;
        at = sorted_list_next(all, at);
    }
    return false;
}

static struct filter_inputs make_filter_inputs(struct scheduler *scheduler, const struct context *c,
                                               const struct turn *t, const struct slot_eval *v,
                                               const struct ulid *data_host)
{
    const struct service_spec *spec = startable_spec(&c->catalog, v->service);

    return (struct filter_inputs){
        .scheduler = scheduler,
        .context = c,
        .turn = t,
        .vacancy = v,
        .data_host = data_host,
        .spec = spec,
        .one_per_host = spec_is_one_per_host(spec),
        .may_overcommit = data_host && release_hands_data_to(t->state, spec),
        .slot_is_running = is_slot_running(&c->catalog, v, /* node= */ NULL),
        .backoffs = host_backoffs_of_slot(&scheduler->host_backoffs, &v->service->id, &v->slot),
    };
}

/* Checks the one-per-host limit. The host's count may still include the slot's own previous instance, which is
 * ignored. */
static bool has_other_instance(const struct filter_inputs *r, const struct ranked_host *h)
{
    const struct placement *previous = r->vacancy->previous;
    bool own = previous && ulid_equal(&previous->row.node, &h->node);

    return r->one_per_host && h->service_count > (own ? 1 : 0);
}

/* A cheap prefilter for host_backoff_is_active(): most slots avoid few hosts or none. */
static bool may_be_in_backoff(const struct filter_inputs *r, const struct ranked_host *h)
{
    const struct slot_backoffs *a = &r->backoffs;

    for (uint32_t k = 0; k < a->count && a->count <= SLOT_BACKOFFS_MAX; k++) {
        if (ulid_equal(&a->items[k]->node, &h->node))
            return true;
    }
    return a->count > SLOT_BACKOFFS_MAX;
}

/* That is the only sign that another host is shutting down. It would refuse a new instance, and the backoff from that
 * refusal would outlast a reboot. */
static bool has_abandoned_slot(const struct filter_inputs *r, const struct ulid *node)
{
    const struct placement *previous = r->vacancy->previous;

    if (!previous || !ulid_equal(node, &previous->row.node) || placement_is_moving(previous))
        return false;
    const struct instance *i = catalog_placed_instance(&r->context->catalog, previous);

    return i && i->abandoned && !i->being_replaced;
}

static enum host_eligibility evaluate_host(const struct filter_inputs *r,
                                           const struct ranked_host *h)
{
    const struct slot_eval *v = r->vacancy;
    bool per_host_slot = v->slot.len == SLOT_NODE_LEN;

    if (per_host_slot && !bytes_equal(slot_bytes(&v->slot), ulid_bytes(&h->node)))
        return EXCLUDED_OTHERS_SLOT;
    if (r->context->leaving && ulid_equal(&h->node, &r->context->self))
        return EXCLUDED_LEAVING;
    if (!per_host_slot && !r->data_host && context_is_vacating(r->context, &h->node))
        return EXCLUDED_DRAINED;
    if (r->data_host && !ulid_equal(&h->node, r->data_host))
        return EXCLUDED_DATA_ELSEWHERE;
    if (h->fails_constraints)
        return EXCLUDED_TAGS;
    if (h->conflict.other.len)
        return EXCLUDED_AFFINITY;
    if (!ranking_host_fits(h, r->spec) && !r->may_overcommit)
        return EXCLUDED_NO_CAPACITY;
    if (has_other_instance(r, h))
        return EXCLUDED_ONE_PER_HOST;
    if (r->slot_is_running && is_slot_running(&r->context->catalog, v, &h->node))
        return EXCLUDED_ALREADY_RUNNING;
    if (stalled_nodes_has(&r->context->catalog.stalled_nodes, r->context->catalog.members,
                          &h->node))
        return EXCLUDED_STALLED;
    if (has_abandoned_slot(r, &h->node))
        return EXCLUDED_LEAVING;
    if (may_be_in_backoff(r, h) &&
        host_backoff_is_active(&r->scheduler->host_backoffs, &v->service->id, &v->slot, &h->node,
                               r->turn->now_us, &r->scheduler->recheck_us))
        return EXCLUDED_BACKOFF;
    return HOST_ELIGIBLE;
}

enum host_eligibility host_select_evaluate(struct scheduler *scheduler, const struct context *c,
                                           const struct turn *t, const struct slot_eval *v,
                                           const struct ranked_host *h,
                                           const struct ulid *data_host)
{
    struct filter_inputs rules = make_filter_inputs(scheduler, c, t, v, data_host);

    return evaluate_host(&rules, h);
}

bool slot_is_start_first(const struct catalog *c, const struct slot_eval *v)
{
    const struct instance *i = v->previous ? catalog_placed_instance(c, v->previous) : NULL;

    return i && i->being_replaced && instance_is_running(c, i);
}

/* Like ranking_compare_hosts(), but quarantined hosts always come last. In a failover, having the image outweighs
 * load. */
static int compare_hosts(const struct filter_inputs *r, const struct ranked_host *a,
                         const struct ranked_host *b)
{
    const struct quarantines *quarantine = &r->context->quarantines;
    int64_t now_ms = r->turn->wall_us / KITH_MS;
    bool a_quarantined = quarantine->count && quarantines_has(quarantine, &a->node, now_ms);
    bool b_quarantined = quarantine->count && quarantines_has(quarantine, &b->node, now_ms);

    if (a_quarantined != b_quarantined)
        return a_quarantined ? 1 : -1;
    if (r->image.len && a->service_count == b->service_count &&
        a->domain_count == b->domain_count && a->preferences == b->preferences &&
        ranking_overcommits(a, r->spec) == ranking_overcommits(b, r->spec)) {
        bool a_has = image_rows_has(r->turn->state, &a->node, r->image);

        if (a_has != image_rows_has(r->turn->state, &b->node, r->image))
            return a_has ? -1 : 1;
    }
    return ranking_compare_hosts(r->spec, a, b);
}

/* An explicit move overrides the backoff. If an instance of the slot is still stopping on the target, the new one
 * waits for it. */
static bool is_valid_move_target(enum host_eligibility verdict)
{
    return verdict == HOST_ELIGIBLE || verdict == EXCLUDED_BACKOFF ||
           verdict == EXCLUDED_ALREADY_RUNNING;
}

const struct ranked_host *host_select_best(struct scheduler *scheduler, const struct context *c,
                                           const struct turn *t, const struct slot_eval *v,
                                           const struct ranking *ranking, uint32_t *ret_fitting)
{
    const struct ranked_host *best = NULL;
    struct ulid data_host, to = v->previous ? v->previous->row.move_to : (struct ulid){0};
    bool bound = slot_data_find_bound_host(&c->catalog, &scheduler->lost_hosts, t, v->service,
                                           v->previous, &data_host, &scheduler->recheck_us);

    struct filter_inputs rules = make_filter_inputs(scheduler, c, t, v, bound ? &data_host : NULL);
    bool starts_first = slot_is_start_first(&c->catalog, v);
    uint64_t best_score = 0; /* 0 until computed */

    if (rules.spec->container.image.len && v->previous && !ulid_is_zero(&v->previous->row.node) &&
        !node_is_alive(&c->catalog, &v->previous->row.node))
        rules.image = image_reference_of(&rules.spec->container, &t->out->mem);
    *ret_fitting = 0;
    for (size_t k = 0; k < ranking->count; k++) {
        const struct ranked_host *h = &ranking->hosts[k];
        enum host_eligibility verdict = evaluate_host(&rules, h);

        *ret_fitting += verdict == HOST_ELIGIBLE;
        if (ulid_equal(&h->node, &to) && is_valid_move_target(verdict))
            return h;
        if (verdict != HOST_ELIGIBLE)
            continue;
        if (starts_first && ulid_equal(&h->node, &v->previous->row.node))
            return h; /* a replacement stays on its host */
        int order = best ? compare_hosts(&rules, h, best) : -1;
        /* The score only breaks ties, so it is computed on demand. */
        uint64_t score = order ? 0 : ranking_tie_breaker(v->service, &v->slot, h);

        if (!order && !best_score)
            best_score = ranking_tie_breaker(v->service, &v->slot, best);
        if (order > 0 || (!order && score <= best_score))
            continue;
        best = h;
        best_score = score;
    }
    return best;
}
