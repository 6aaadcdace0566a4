#include "core/control/placement/balance.h"

#include "core/control/common/context.h"
#include "core/control/placement/choice.h"
#include "core/control/placement/hold.h"
#include "core/control/placement/place.h"
#include "core/control/placement/rank.h"

#define MUCH    2     /* smallest difference in instance counts worth a move */
#define GAIN_OF 1000u /* a service's own imbalance outweighs total load */

struct step {
    struct service *service;
    struct slot slot;
    const struct placement *is;
    struct ulid to;
    uint32_t gain;
};

void balance_ask(struct balance *b, int64_t asked_ms)
{
    if (asked_ms > b->asked_ms)
        b->asked_ms = asked_ms;
    b->look_us = b->move_us = 0;
}

void balance_member(struct balance *b)
{
    b->look_us = 0;
}

static bool service_is_well(const struct catalog *c, const struct service *s)
{
    struct placement *p;
    uint32_t wanted = service_wanted(c, s);

    if (!service_active(c, s) || s->job)
        return true;
    wanted -= service_finished(s, /* well= */ false);
    if (service_serving(c, s) < wanted || service_running(c, s) != wanted)
        return false;
    TREE_FOREACH_FROM(p, placement_tree, service_placements(s))
    {
        if (placement_moves(p))
            return false;
    }
    return true;
}

static bool all_is_well(const struct place *place, const struct context *c)
{
    struct service *s;

    if (place->lost.hosts_n > 0 || members_feature(c->catalog.members) < MOVING_LEVEL)
        return false;
    SERVICES_FOREACH(s, &c->catalog)
    {
        if (!service_is_well(&c->catalog, s))
            return false;
    }
    return true;
}

/* is_cluster_stable() is sampled, so it misses a deploy or a restart between two samples. */
static bool any_started_recently(const struct catalog *c, int64_t now_ms)
{
    const int64_t quiet_ms = BALANCE_QUIET / KITH_MS;
    struct instance *i;

    INSTANCES_FOREACH (i, &c->instances) {
        if (i->service->job || !instance_runs(c, i))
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
    const struct service_spec *spec = service_active(c, s) ? service_spec(c, s) : NULL;

    return spec && !s->job && !service_every_host(s) && spec->strategy == STRATEGY_SPREAD &&
           !hold_ties(spec);
}

/* The benefit of moving an instance between two hosts; 0 if there is none. */
static uint32_t gain(const struct tally_host *from, const struct tally_host *to)
{
    if (from->of_service >= to->of_service + MUCH)
        return (from->of_service - to->of_service) * GAIN_OF;
    if (from->of_service > to->of_service && from->placements >= to->placements + MUCH)
        return from->placements - to->placements;
    return 0;
}

/* Updates *best if this service has a move with a higher gain. */
static void look_at(struct context *c, struct tally *tally, struct service *s, int64_t now_ms,
                    struct step *best)
{
    const struct service_spec *spec = service_spec(&c->catalog, s);
    bool alone = choice_is_alone(spec);
    struct placement *p;

    tally_service(tally, &c->catalog, s);
    TREE_FOREACH_FROM(p, placement_tree, service_placements(s))
    {
        const struct tally_host *from = NULL;

        for (size_t k = 0; k < tally->count && !from; k++)
            from = ulid_equal(&tally->hosts[k].node, &p->row.node) ? &tally->hosts[k] : NULL;
        for (size_t k = 0; k < tally->count && from; k++) {
            const struct tally_host *to = &tally->hosts[k];
            uint32_t worth = gain(from, to);

            if (worth <= best->gain || !tally_fits(to, spec) || tally_crowds(to, spec) ||
                to->liked < from->liked || (alone && to->of_service > 0) ||
                drains_has(&c->drains, &to->node) || rests_has(&c->resting, &to->node, now_ms))
                continue;
            *best = (struct step){
                .service = s, .slot = p->slot, .is = p, .to = to->node, .gain = worth};
        }
    }
}

/* Returns false if no move would improve the balance. */
static bool move_one(struct context *c, struct turn *t)
{
    struct arena mem = {0};
    struct tally tally = {.mem = &mem};
    struct step best = {0};
    struct service *s;

    SERVICES_FOREACH(s, &c->catalog)
    {
        if (may_move(&c->catalog, s))
            look_at(c, &tally, s, t->wall_us / KITH_MS, &best);
    }
    if (best.gain) {
        struct bytes reason = bytes_str("other hosts have less load");
        struct placement_row row = {.node = best.is->row.node,
                                    .instance = best.is->row.instance,
                                    .to = best.to,
                                    .reasons = &reason,
                                    .reasons_n = 1};

        (void)place_write(c, t, best.service, &best.slot, &row);
    }
    arena_deinit(&mem);
    return best.gain > 0;
}

/* Deletes the request row. Otherwise the next rebalancer, or this one after a restart, would treat it as a new
 * request. */
static void finish(struct balance *b, struct context *c, struct turn *t)
{
    if (b->done_ms == b->asked_ms)
        return;
    b->done_ms = b->asked_ms;
    (void)context_delete(c, t, TABLE_ID_CLUSTER, bytes_str(BALANCE_ROW), /* major= */ 0);
}

kith_time balance_settle(struct place *place, struct balance *b, struct context *c, struct turn *t)
{
    bool asked = b->asked_ms > b->done_ms;

    if (c->halting || c->leaving)
        return KITH_NEVER;
    if (t->now_us < b->look_us)
        return b->look_us;
    if (!place_coordinates(&c->catalog, &(struct ulid){0})) {
        b->look_us = KITH_NEVER;
        return KITH_NEVER;
    }
    b->look_us = t->now_us + (asked ? KITH_SEC : BALANCE_LOOK);
    if (!all_is_well(place, c)) {
        b->well_from_us = 0;
        return b->look_us;
    }
    if (!b->well_from_us)
        b->well_from_us = t->now_us;
    if (!asked && (t->now_us < b->well_from_us + BALANCE_QUIET || t->now_us < b->move_us ||
                   any_started_recently(&c->catalog, t->wall_us / KITH_MS)))
        return b->look_us;
    b->move_us = t->now_us + BALANCE_EVERY;
    if (!move_one(c, t))
        finish(b, c, t);
    return b->look_us;
}
