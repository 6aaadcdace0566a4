#include "core/control/placement/rebalancer.h"

#include "core/control/common/context.h"
#include "core/control/placement/host_select.h"
#include "core/control/placement/ranking.h"
#include "core/control/placement/scheduler.h"
#include "core/control/placement/slot_data.h"

#define MIN_IMBALANCE       2     /* smallest difference in instance counts worth a move */
#define SAME_SERVICE_WEIGHT 1000u /* a service's own imbalance outweighs total load */

struct candidate_move {
    struct service *service;
    struct slot slot;
    const struct placement *placement;
    struct ulid to;
    uint32_t gain;
};

void rebalancer_request_now(struct rebalancer *b, int64_t requested_ms)
{
    if (requested_ms > b->requested_ms)
        b->requested_ms = requested_ms;
    b->next_poll_us = b->next_move_us = 0;
}

void rebalancer_on_member(struct rebalancer *b)
{
    b->next_poll_us = 0;
}

static bool is_service_stable(const struct catalog *c, const struct service *s)
{
    struct placement *p;
    uint32_t wanted = service_desired_count(c, s);

    if (!service_is_active(c, s) || s->is_job)
        return true;
    wanted -= service_count_done(s, /* succeeded= */ false);
    if (service_count_serving(c, s) < wanted || service_count_running(c, s) != wanted)
        return false;
    TREE_FOREACH_FROM(p, placement_tree, service_first_placement(s))
    {
        if (placement_is_moving(p))
            return false;
    }
    return true;
}

static bool is_cluster_stable(const struct scheduler *scheduler, const struct context *c)
{
    struct service *s;

    if (scheduler->lost_hosts.hosts_n > 0 ||
        members_feature_level(c->catalog.members) < MOVES_FEATURE_LEVEL)
        return false;
    SERVICES_FOREACH(s, &c->catalog)
    {
        if (!is_service_stable(&c->catalog, s))
            return false;
    }
    return true;
}

/* is_cluster_stable() is sampled, so it misses a deploy or a restart between two samples. */
static bool any_started_recently(const struct catalog *c, int64_t now_ms)
{
    const int64_t quiet_ms = REBALANCE_QUIET_PERIOD / KITH_MS;
    struct instance *i;

    INSTANCES_FOREACH (i, &c->instances) {
        if (i->service->is_job || !instance_is_running(c, i))
            continue;
        int64_t started_ms = instance_started_ms(i);

        /* The upper bound keeps a host whose clock is far ahead from delaying every move. */
        if (started_ms > now_ms - quiet_ms && started_ms < now_ms + quiet_ms)
            return true;
    }
    return false;
}

static bool may_move(const struct catalog *c, const struct service *s)
{
    const struct service_spec *spec = service_is_active(c, s) ? service_spec(c, s) : NULL;

    return spec && !s->is_job && !service_is_per_host(s) && spec->strategy == STRATEGY_SPREAD &&
           !spec_is_stateful(spec);
}

/* The benefit of moving an instance between two hosts; 0 if there is none. */
static uint32_t move_gain(const struct ranked_host *from, const struct ranked_host *to)
{
    if (from->service_count >= to->service_count + MIN_IMBALANCE)
        return (from->service_count - to->service_count) * SAME_SERVICE_WEIGHT;
    if (from->service_count > to->service_count &&
        from->placements >= to->placements + MIN_IMBALANCE)
        return from->placements - to->placements;
    return 0;
}

/* Updates *best if this service has a move with a higher gain. */
static void find_best_move(struct context *c, struct ranking *ranking, struct service *s,
                           int64_t now_ms, struct candidate_move *best)
{
    const struct service_spec *spec = service_spec(&c->catalog, s);
    bool one_per_host = spec_is_one_per_host(spec);
    struct placement *p;

    ranking_select_service(ranking, &c->catalog, s);
    TREE_FOREACH_FROM(p, placement_tree, service_first_placement(s))
    {
        const struct ranked_host *from = NULL;

        if (slot_data_is_pinned(&c->catalog, p))
            continue;
        for (size_t k = 0; k < ranking->count && !from; k++)
            from = ulid_equal(&ranking->hosts[k].node, &p->row.node) ? &ranking->hosts[k] : NULL;
        for (size_t k = 0; k < ranking->count && from; k++) {
            const struct ranked_host *to = &ranking->hosts[k];
            uint32_t gain = move_gain(from, to);

            if (gain <= best->gain || !ranking_host_fits(to, spec) ||
                ranking_overcommits(to, spec) || to->preferences < from->preferences ||
                (one_per_host && to->service_count > 0) || drains_has(&c->drains, &to->node) ||
                quarantines_has(&c->quarantines, &to->node, now_ms))
                continue;
            *best = (struct candidate_move){
                .service = s, .slot = p->slot, .placement = p, .to = to->node, .gain = gain};
        }
    }
}

/* Returns false if no move would improve the balance. */
static bool move_one(struct context *c, struct turn *t)
{
    struct arena mem = {0};
    struct ranking ranking = {.mem = &mem};
    struct candidate_move best = {0};
    struct service *s;

    SERVICES_FOREACH(s, &c->catalog)
    {
        if (may_move(&c->catalog, s))
            find_best_move(c, &ranking, s, t->wall_us / KITH_MS, &best);
    }
    if (best.gain) {
        struct bytes reason = bytes_str("other hosts have less load");
        struct placement_row row = {.node = best.placement->row.node,
                                    .instance = best.placement->row.instance,
                                    .move_to = best.to,
                                    .reasons = &reason,
                                    .reasons_n = 1};

        (void)scheduler_write_placement(c, t, best.service, &best.slot, &row);
    }
    arena_deinit(&mem);
    return best.gain > 0;
}

/* Deletes the request row. Otherwise the next rebalancer, or this one after a restart, would treat it as a new
 * request. */
static void complete_request(struct rebalancer *b, struct context *c, struct turn *t)
{
    if (b->done_ms == b->requested_ms)
        return;
    b->done_ms = b->requested_ms;
    (void)context_delete(c, t, TABLE_ID_CLUSTER, bytes_str(REBALANCE_REQUEST_KEY), /* major= */ 0);
}

kith_time rebalancer_reconcile(struct scheduler *scheduler, struct rebalancer *b, struct context *c,
                               struct turn *t)
{
    bool requested = b->requested_ms > b->done_ms;

    if (c->halting || c->leaving)
        return KITH_NEVER;
    if (t->now_us < b->next_poll_us)
        return b->next_poll_us;
    if (!coordinator_is_self(&c->catalog, &(struct ulid){0})) {
        b->next_poll_us = KITH_NEVER;
        return KITH_NEVER;
    }
    b->next_poll_us = t->now_us + (requested ? KITH_SEC : REBALANCE_POLL);
    if (!is_cluster_stable(scheduler, c)) {
        b->healthy_since_us = 0;
        return b->next_poll_us;
    }
    if (!b->healthy_since_us)
        b->healthy_since_us = t->now_us;
    if (!requested &&
        (t->now_us < b->healthy_since_us + REBALANCE_QUIET_PERIOD || t->now_us < b->next_move_us ||
         any_started_recently(&c->catalog, t->wall_us / KITH_MS)))
        return b->next_poll_us;
    b->next_move_us = t->now_us + REBALANCE_INTERVAL;
    if (!move_one(c, t))
        complete_request(b, c, t);
    return b->next_poll_us;
}
