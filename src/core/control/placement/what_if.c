#include "core/control/placement/what_if.h"

#include "core/control/common/context.h"
#include "core/control/placement/colocation.h"
#include "core/control/placement/data_risks.h"
#include "core/control/placement/preempt.h"
#include "core/control/placement/ranking_internal.h"
#include "core/control/placement/scheduler.h"
#include "core/control/placement/slot_data.h"
#include "core/control/services/affinity.h"

#include <stdlib.h>

/* A service and its coordinator after the loss. */
struct service_entry {
    struct ulid coordinator;
    struct service *service;
    uint64_t rank; /* affinity_rank(); 0 if no affinity rule involves the service */
};

struct loss_simulation {
    struct scheduler *scheduler;
    struct context *context;
    const struct turn *turn;
    const struct ulid *lost;
    uint32_t lost_n;
    struct ranking ranking;
    uint32_t first_to_undo; /* index of the current coordinator's first entry in ret->slots */
    struct what_if *ret;
};

static bool is_listed(const struct ulid *nodes, uint32_t nodes_n, const struct ulid *node)
{
    for (uint32_t k = 0; k < nodes_n; k++) {
        if (ulid_equal(&nodes[k], node))
            return true;
    }
    return false;
}

static bool is_lost(const struct loss_simulation *sim, const struct ulid *node)
{
    return is_listed(sim->lost, sim->lost_n, node);
}

static void exclude_lost_hosts(struct loss_simulation *sim)
{
    for (uint32_t k = 0; k < sim->lost_n; k++)
        ranking_exclude_host(&sim->ranking, &sim->lost[k]);
}

/* Whether the service is bound only by volumes, and those would fail over automatically. */
static bool would_fail_over(const struct loss_simulation *sim, const struct service *s,
                            struct ulid *ret_to)
{
    const struct catalog *c = &sim->context->catalog;
    const struct service_spec *spec = startable_spec(c, s);
    const struct volume *volume = c->volumes.pooled_n ? slot_data_find_pinning_volume(c, s) : NULL;

    if (!volume || (!volume_is_directory(volume->name) &&
                    (spec->data == DATA_KIND_PERSISTENT || spec->partition == PARTITION_OWNER)))
        return false;
    struct failover_prediction prediction =
        data_risks_predict_failover(c, sim->turn, volume, sim->lost, sim->lost_n, sim->ranking.mem);

    *ret_to = prediction.standby;
    return !prediction.obstacle;
}

static enum what_if_outcome move_to(struct loss_simulation *sim, const struct service *s,
                                    const struct ulid *node)
{
    const struct service_spec *spec = startable_spec(&sim->context->catalog, s);

    ranking_reserve(&sim->ranking, node, spec);
    colocation_assume(&sim->ranking, spec, node);
    return WHAT_IF_MOVES;
}

static enum what_if_outcome predict_outcome(struct loss_simulation *sim, struct service *s,
                                            const struct placement *p, struct ulid *ret_to)
{
    const struct catalog *c = &sim->context->catalog;
    struct slot_eval v = {.service = s, .slot = p->slot, .previous = p};
    struct ulid data_host;
    uint32_t fitting, victims;

    if (p->slot.len == SLOT_NODE_LEN)
        return WHAT_IF_DROPPED;
    if (!quorum_has_majority(sim->ret->votes) && startable_spec(c, s) &&
        startable_spec(c, s)->partition == PARTITION_QUORUM)
        return WHAT_IF_NO_QUORUM;
    if (slot_data_find_bound_host(c, &sim->scheduler->lost_hosts, sim->turn, s, p, &data_host,
                                  &sim->scheduler->recheck_us) &&
        is_lost(sim, &data_host))
        return would_fail_over(sim, s, ret_to) ? move_to(sim, s, ret_to) : WHAT_IF_WAITS;
    if (startable_spec(c, s) && startable_spec(c, s)->partition == PARTITION_OWNER)
        return WHAT_IF_WAITS;
    const struct ranked_host *h =
        host_select_best(sim->scheduler, sim->context, sim->turn, &v, &sim->ranking, &fitting);

    if (!h)
        h = preempt_find_host(sim->scheduler, sim->context, sim->turn, &v, &sim->ranking, &victims);
    if (!h)
        return WHAT_IF_NO_HOST;
    *ret_to = h->node;
    return move_to(sim, s, ret_to);
}

/* Returns the host with a job's persistent data, which matters even between runs. Zero for stateless jobs and other
 * services. */
static struct ulid find_job_data_host(const struct catalog *c, const struct service *s,
                                      const struct placement *p)
{
    bool stateful =
        s->is_job && service_is_active(c, s) && startable_spec(c, s)->data == DATA_KIND_PERSISTENT;

    return stateful ? slot_data_locate(c, p).node : (struct ulid){0};
}

static uint32_t count_slots(const struct loss_simulation *sim)
{
    const struct catalog *c = &sim->context->catalog;
    struct service *s;
    struct placement *p;
    uint32_t count = 0;

    SERVICES_FOREACH(s, c)
    {
        TREE_FOREACH_FROM(p, placement_tree, service_first_placement(s))
        count += s->is_job || is_lost(sim, &p->row.node);
    }
    return count;
}

/* Removes the current coordinator's placements from the ranking, since the next coordinator would not know them yet. */
static void undo_placements(struct loss_simulation *sim)
{
    for (; sim->first_to_undo < sim->ret->count; sim->first_to_undo++) {
        const struct what_if_slot *slot = &sim->ret->slots[sim->first_to_undo];

        if (slot->outcome == WHAT_IF_MOVES)
            ranking_release(&sim->ranking, &slot->to,
                            startable_spec(&sim->context->catalog, slot->service));
    }
}

static int compare_services(const void *a, const void *b)
{
    const struct service_entry *x = a, *y = b;
    int order = x->rank ? 0 : ulid_compare(&x->coordinator, &y->coordinator);

    if (x->rank != y->rank)
        return x->rank < y->rank ? -1 : 1;
    return order ? order : ulid_compare(&x->service->id, &y->service->id);
}

static uint64_t rank_of(const struct catalog *c, const struct service *s)
{
    if (!affinity_concerns(c, s))
        return 0;
    return affinity_rank(&(struct affinity_view){.catalog = c}, startable_spec(c, s),
                         service_desired_count(c, s));
}

/* Lists the active services, grouped by coordinator. Services with affinity rules wait for each other, so they come
 * last, in rank order. */
static struct service_entry *list_services(const struct loss_simulation *sim, uint32_t *ret_n,
                                           struct arena *mem)
{
    const struct catalog *c = &sim->context->catalog;
    struct service_entry *all;
    struct service *s;
    uint32_t n = 0;

    SERVICES_FOREACH(s, c)
    n += service_is_active(c, s);
    all = arena_array(mem, n, sizeof(*all));
    *ret_n = 0;
    SERVICES_FOREACH(s, c)
    {
        struct service_entry *d = &all[*ret_n];

        if (service_is_active(c, s) &&
            coordinator_find_next(c, &s->id, sim->lost, sim->lost_n, &d->coordinator)) {
            d->service = s;
            d->rank = rank_of(c, s);
            ++*ret_n;
        }
    }
    if (*ret_n)
        qsort(all, *ret_n, sizeof(*all), compare_services);
    return all;
}

static void simulate_service(struct loss_simulation *sim, struct service *s)
{
    const struct catalog *c = &sim->context->catalog;
    bool is_selected = false;
    struct placement *p;

    TREE_FOREACH_FROM(p, placement_tree, service_first_placement(s))
    {
        const struct instance *i = catalog_placed_instance(c, p);
        struct ulid data_host = find_job_data_host(c, s, p);

        if (is_lost(sim, &data_host)) {
            sim->ret->slots[sim->ret->count++] = (struct what_if_slot){
                .service = s, .slot = p->slot, .from = data_host, .outcome = WHAT_IF_WAITS};
            sim->ret->outcomes[WHAT_IF_WAITS]++;
            continue;
        }
        if (!is_lost(sim, &p->row.node) || !service_wants_slot(c, s, &p->slot) ||
            (i && instance_is_done(i)))
            continue;
        if (!is_selected) {
            ranking_select_service(&sim->ranking, c, s);
            exclude_lost_hosts(sim);
            is_selected = true;
        }
        struct what_if_slot *slot = &sim->ret->slots[sim->ret->count++];

        *slot = (struct what_if_slot){.service = s, .slot = p->slot, .from = p->row.node};
        slot->outcome = predict_outcome(sim, s, p, &slot->to);
        sim->ret->outcomes[slot->outcome]++;
    }
}

void what_if_simulate_loss(struct scheduler *scheduler, struct context *c, const struct turn *t,
                           const struct ulid *lost, uint32_t lost_n, struct what_if *ret,
                           struct arena *mem)
{
    struct loss_simulation sim = {.scheduler = scheduler,
                                  .context = c,
                                  .turn = t,
                                  .lost = lost,
                                  .lost_n = lost_n,
                                  .ranking.mem = mem,
                                  .ret = ret};
    /* a simulation must not change the scheduler's deadline */
    kith_time at_us = scheduler->recheck_us;
    uint32_t n;

    *ret = (struct what_if){.votes = quorum_of(&c->catalog)};
    for (uint32_t k = 0; k < lost_n; k++)
        ret->votes.alive -= !is_listed(lost, k, &lost[k]) &&
                            voters_can_vote(&c->catalog, &lost[k]) &&
                            node_is_alive(&c->catalog, &lost[k]);
    ret->slots = arena_array(mem, count_slots(&sim), sizeof(*ret->slots));
    const struct service_entry *all = list_services(&sim, &n, mem);

    for (uint32_t k = 0; k < n; k++) {
        if (k && !all[k - 1].rank && !ulid_equal(&all[k].coordinator, &all[k - 1].coordinator))
            undo_placements(&sim);
        simulate_service(&sim, all[k].service);
    }
    scheduler->recheck_us = at_us;
}
