#include "core/control/host/host.h"

#include "core/control/host/admission.h"
#include "core/control/host/attaching.h"
#include "core/control/host/data_dirs.h"
#include "core/control/host/disk_limit.h"
#include "core/control/host/exits.h"
#include "core/control/host/fencing.h"
#include "core/control/host/handing.h"
#include "core/control/host/host_needs.h"
#include "core/control/host/host_order.h"
#include "core/control/host/lease.h"
#include "core/control/host/lifecycle.h"
#include "core/control/host/log_source.h"
#include "core/control/host/mesh_use.h"
#include "core/control/host/mounting.h"
#include "core/control/host/preempting.h"
#include "core/control/host/preflight.h"
#include "core/control/host/rendering.h"
#include "core/control/host/rolling.h"
#include "core/control/host/run_here.h"
#include "core/control/host/singleton.h"
#include "core/control/host/unsealing.h"
#include "core/control/host/yield.h"
#include "core/control/placement/hold.h"
#include "core/control/placement/place.h"
#include "core/control/services/claims.h"
#include "lib/base/plant.h"

/* What the host must do with an instance. */
enum fate {
    FATE_RUN,
    FATE_YIELD,         /* to another instance of its slot that is healthy and older (yield.h) */
    FATE_STOP,          /* immediately: it is no longer wanted here */
    FATE_STOP_IN_ORDER, /* after its dependents */
};

/* Whether the slot has no host and is not wanted. The count is checked too, since it may have been raised after the
 * placement was cleared. */
static bool is_surplus(const struct context *c, const struct service *s, const struct local *i)
{
    const struct placement *p = local_placement(c, i);

    return (!p || ulid_is_zero(&p->row.node)) && !service_wants_slot(&c->catalog, s, &i->slot);
}

/* On a leaving host: whether another host can take the slot over before the instance stops. That is impossible for a
 * slot with local data or a per-host slot. */
static bool hands_over(const struct context *c, const struct service *s, const struct local *i,
                       kith_time now_us)
{
    return i->phase == PHASE_UP && i->state == INSTANCE_STATE_RUNNING && s &&
           service_active(&c->catalog, s) && service_wants_slot(&c->catalog, s, &i->slot) &&
           i->slot.len == SLOT_ORDINAL_LEN && !hold_ties(i->spec) &&
           members_alive(c->catalog.members) > 1 && now_us < c->leaving_us + HOST_HANDOVER;
}

static enum fate fate(const struct context *c, const struct turn *t, const struct local *i,
                      const char **ret_why)
{
    const struct service *s = catalog_get(&c->catalog, &i->service);

    if (c->halting) {
        *ret_why = "the cluster is stopping";
        return FATE_STOP_IN_ORDER;
    }
    if (c->leaving) {
        *ret_why = "its host is leaving";
        if (!hands_over(c, s, i, t->now_us))
            return FATE_STOP_IN_ORDER;
        return local_named(c, i) ? FATE_RUN : FATE_YIELD;
    }
    if (s && s->unread)
        return FATE_RUN;
    if (!s || !s->known) { /* the service was known at admission, so it has been deleted */
        *ret_why = "its service is removed";
        return FATE_STOP;
    }
    if (service_is_alias(&c->catalog, s)) {
        *ret_why = "its service was created twice; the other one is in effect";
        return FATE_STOP;
    }
    if (s->row.desired != DESIRED_RUNNING) {
        *ret_why =
            s->row.desired == DESIRED_STOPPED ? "its service is stopped" : "its service is removed";
        return FATE_STOP_IN_ORDER;
    }
    if (i->run_ms) {
        *ret_why = "the run is assigned to another host";
        return run_here_is_over(c, t, i) ? FATE_STOP : FATE_RUN;
    }
    if (is_surplus(c, s, i)) {
        *ret_why = "exceeds the service's count";
        return FATE_STOP;
    }
    *ret_why = "another instance serves its slot";
    return local_named(c, i) ? FATE_RUN : FATE_YIELD;
}

/* Another instance of this slot that has a process here: they would share a data directory. NULL: none. */
static const struct local *neighbour(const struct locals *locals, const struct local *i)
{
    struct local *other;

    TREE_FOREACH_FROM(other, local_tree, locals_first(locals))
    {
        if (other != i && !other->renews && other->phase != PHASE_IDLE &&
            data_dirs_are_shared(other, i) && slot_compare(&other->slot, &i->slot) == 0)
            return other;
    }
    return NULL;
}

/* Refuses the instance if another one of its slot is up here: the placement should name that one. An instance that
 * is stopping is waited for instead. */
static bool refuse_beside(struct locals *locals, struct context *c, struct turn *t, struct local *i)
{
    const struct local *other = neighbour(locals, i);

    if (!other || other->phase != PHASE_UP)
        return false;
    local_say(i, "another instance of its slot runs here: %s", ulid_text(&other->id).s);
    lifecycle_rest(locals, c, t, i, INSTANCE_STATE_REFUSED);
    return true;
}

static void take_up(struct locals *locals, struct context *c, struct turn *t,
                    const struct service *s, const struct placement *p)
{
    struct local *i = local_find(locals, &p->row.instance);

    if (i) {
        if (slot_compare(&i->slot, &p->slot) != 0 && !local_named(c, i)) {
            i->slot = p->slot; /* the instance is reassigned to this slot (spare.h) */
            local_write(c, t, i);
        }
        if (i->run_ms && !i->started_ms && i->state == INSTANCE_STATE_REFUSED &&
            p->epoch != i->epoch) {
            i->state = INSTANCE_STATE_STOPPED; /* placed here again, so it gets another attempt */
            i->run_attempt += i->run_attempt != 0;
        }
        i->epoch = p->epoch;
        return;
    }
    if (!service_has_spec(s) || s->row.desired == DESIRED_REMOVED || c->halting)
        return;
    i = local_new(locals, &p->row.instance);
    i->service = s->id;
    i->slot = p->slot;
    i->epoch = p->epoch;
    i->run_ms = p->row.run_ms;
    i->run_attempt = i->run_ms ? claims_new_series(t->rng) : 0;
    (void)local_take_spec(c, t, i);
    if (c->leaving)
        local_say(i, "this host is leaving");
    if (c->leaving || !admission_neighbours(locals, c, i) ||
        (!admission_admit(locals, c, i) && !preempting_begin(locals, c, t, i))) {
        i->given_up = c->leaving;
        lifecycle_rest(locals, c, t, i, INSTANCE_STATE_REFUSED);
        return;
    }
    if (refuse_beside(locals, c, t, i))
        return;
    i->state = INSTANCE_STATE_PENDING;
    local_say(i, "admitted");
    local_write(c, t, i);
}

static void take_up_all(struct locals *locals, struct context *c, struct turn *t)
{
    struct placement *p;

    TREE_FOREACH (p, here_tree, &c->catalog.here) {
        const struct service *s = catalog_get(&c->catalog, &p->service);

        if (s->known && ulid_equal(&p->row.node, &c->self))
            take_up(locals, c, t, s, p);
    }
}

/* Cancels the restart backoff after a new specification or a manual restart. */
static void forget_wait(const struct context *c, const struct turn *t, struct local *i)
{
    const struct service *s = catalog_get(&c->catalog, &i->service);

    if (t->now_us >= i->retry_us || !service_has_spec(s) || !rolling_has_news(c, s, i))
        return;
    restart_forget(&i->history);
    i->retry_us = t->now_us;
}

static bool awaits_cluster_state(struct context *c, struct turn *t, struct local *i,
                                 kith_time *at_us)
{
    const struct members *members = c->catalog.members;
    kith_time until_us = c->started_us + HOST_CATCH_UP;

    if (c->caught_up || t->now_us >= until_us || !i->known_at_start || !hold_ties(i->spec) ||
        members_alive(members) + members_dead(members) <= 1)
        return false;
    *at_us = kith_time_min(*at_us, until_us);
    local_say(i, "waits until another host confirms that its data is still current");
    local_write(c, t, i);
    return true;
}

static void try_start(struct place *place, struct locals *locals, struct context *c, struct turn *t,
                      struct local *i, kith_time *at_us)
{
    kith_time from_us = i->retry_us;

    if (i->known_at_start && c->started_us + HOST_HOLD > from_us)
        from_us = c->started_us + HOST_HOLD;
    if (handing_holds(c, i, t->now_us, &from_us) || t->now_us < from_us) {
        *at_us = kith_time_min(*at_us, from_us);
        return;
    }
    struct ulid before;

    if (!local_take_spec(c, t, i))
        return;
    if (rolling_proven(c, t, i, &before)) {
        local_take_version(t, i, &before);
        i->proven = true;
    }
    if (!i->spec || mounting_awaits(locals, c, t, i) || !host_needs_are_there(c, t, i, at_us) ||
        mesh_use_awaits(c, t, i, at_us))
        return;
    if (awaits_cluster_state(c, t, i, at_us))
        return;
    if (unsealing_awaits(c, t, i) || refuse_beside(locals, c, t, i))
        return;
    if (attaching_awaits(locals, c, t, i))
        return;
    if (neighbour(locals, i)) {
        local_say(i, "waits until the previous instance of its slot has exited");
        local_write(c, t, i);
        return;
    }
    if (i->run_ms) {
        if (run_here_may_start(locals, c, t, i) && sole_may_start(locals, c, t, i, at_us))
            lifecycle_begin(locals, c, t, i);
        return;
    }
    if (preempting_awaits(locals, c, t, i))
        return;
    if (yield_awaits(&place->lost, c, t, i, at_us)) {
        local_say(
            i, "waits while the previous instance of its slot still responds without its daemon");
        local_write(c, t, i);
        return;
    }
    if (sole_may_start(locals, c, t, i, at_us))
        lifecycle_begin(locals, c, t, i);
}

/* A stopped or failed instance is started again after a start of its service, a new specification or a manual
 * restart. */
static bool has_new_chance(const struct context *c, const struct turn *t, const struct local *i)
{
    const struct service *s = catalog_get(&c->catalog, &i->service);

    if (i->state == INSTANCE_STATE_PENDING)
        return true;
    if (i->given_up || i->state == INSTANCE_STATE_REFUSED || !service_has_spec(s))
        return false;
    if (i->run_ms)
        return run_here_has_chance(c, t, i);
    return (i->state == INSTANCE_STATE_STOPPED && !i->done) || rolling_has_news(c, s, i);
}

static void run_idle(struct place *place, struct locals *locals, struct context *c, struct turn *t,
                     struct local *i, kith_time *at_us)
{
    if (!has_new_chance(c, t, i))
        return;
    if (i->state != INSTANCE_STATE_PENDING) {
        if (!local_take_spec(c, t, i))
            return;
        i->done = false; /* or the last exit would count as the result of the next process */
        restart_forget(&i->history);
        i->retry_us = t->now_us;
        if (!admission_neighbours(locals, c, i) || !admission_admit(locals, c, i)) {
            lifecycle_rest(locals, c, t, i, INSTANCE_STATE_REFUSED);
            return;
        }
        i->state = INSTANCE_STATE_PENDING;
        local_say(i, "will be restarted");
        local_write(c, t, i);
    }
    forget_wait(c, t, i);
    try_start(place, locals, c, t, i, at_us);
}

static void renew(struct context *c, struct turn *t, struct local *i, bool renews)
{
    if (i->renews == renews)
        return;
    i->renews = renews;
    i->renews_us = t->now_us;
    local_say(i, renews ? "keeps running until its replacement is healthy" : "keeps running");
    local_write(c, t, i);
}

static bool is_successor_ready(struct context *c, struct turn *t, struct local *i, kith_time *at_us)
{
    const struct service *s = catalog_get(&c->catalog, &i->service);

    return i->state != INSTANCE_STATE_RUNNING ||
           (preflight_allows(c, t, i, s, at_us) &&
            mounting_is_ready(c, t, service_spec(&c->catalog, s)));
}

static void run_up(struct context *c, struct turn *t, struct local *i, kith_time *at_us)
{
    const char *why = "";

    if (!host_needs_follow(c, t, i, at_us))
        return;
    switch (rolling_turn(c, t, i, &why, at_us)) {
    case ROLLING_RENEW:
        renew(c, t, i, true);
        break;
    case ROLLING_RESTART:
        if (!is_successor_ready(c, t, i, at_us))
            break;
        i->renews = false;
        restart_forget(&i->history);
        lifecycle_stop(c, t, i, /* again= */ true, why);
        break;
    case ROLLING_SIGNAL:
        i->values_hash = values_hash(&c->catalog, i->spec);
        local_say(i, "notified of new endpoints");
        local_write(c, t, i);
        lifecycle_signal(t, &i->id, /* SIGHUP */ 1);
        break;
    case ROLLING_CURRENT:
        renew(c, t, i, false);
        break;
    case ROLLING_WAITS:
        break;
    }
    if (i->phase != PHASE_UP)
        return;
    rendering_settle(c, t, i, at_us);
    log_source_settle(c, t, i);
}

static void stop(struct locals *locals, struct context *c, struct turn *t, struct local *i,
                 bool in_order, const char *why)
{
    const struct service *s = catalog_get(&c->catalog, &i->service);

    switch (i->phase) {
    case PHASE_IDLE:
        if (i->state == INSTANCE_STATE_PENDING) {
            local_say(i, "%s", why);
            lifecycle_rest(locals, c, t, i, INSTANCE_STATE_STOPPED);
        } else if (i->done && s && s->row.desired == DESIRED_STOPPED) {
            i->done = false; /* it runs again when the service is started */
            local_write(c, t, i);
        }
        break;
    case PHASE_UP:
        if (!in_order || !s || host_order_may_stop(c, s))
            lifecycle_leave(c, t, i, why);
        break;
    case PHASE_ENDING:
        i->again = false;
        break;
    case PHASE_STARTING:
        fetching_end(t, i);
        break;
    case PHASE_CLAIMING:
        break; /* the port check ends soon, and the phase changes */
    }
}

/* For an instance that its slot's placement does not name. */
static void yield(struct locals *locals, struct context *c, struct turn *t, struct local *i,
                  const char *why, kith_time *at_us)
{
    const struct placement *p = local_placement(c, i);
    bool placed = p && !ulid_is_zero(&p->row.node);

    if (i->phase == PHASE_UP && i->renews && rolling_is_current(c, t, i))
        /* The replacement never became healthy, and this version is wanted again. */
        renew(c, t, i, false);
    if (i->phase != PHASE_UP)
        stop(locals, c, t, i, /* in_order= */ false, why);
    else if (!placed)
        yield_stay(c, t, i);
    else if (sole_gives_way(c, i, p))
        lifecycle_stop(c, t, i, /* again= */ false, "its slot moves to another host");
    else if ((ulid_equal(&p->row.node, &c->self) ? yield_beside(locals, c, t, i, p, at_us)
                                                 : yield_settle(c, t, i, p, at_us)) ||
             PLANTED(PLANT_ROWS_DECIDE))
        lifecycle_stop(c, t, i, /* again= */ false, why);
}

/* Whether the instance left data here when its slot moved. The data is removed or retained once the successor is
 * healthy (data_dirs.h). */
static bool has_copy(const struct context *c, const struct local *i)
{
    const struct placement *p = local_placement(c, i);

    return !ulid_is_zero(&i->data) && hold_counts(i->spec) && p && !ulid_is_zero(&p->row.node);
}

/* Deletes a finished instance whose record is no longer needed. Returns true if `i` was freed. */
static bool retire(struct locals *locals, struct context *c, struct turn *t, struct local *i,
                   kith_time *at_us)
{
    const struct service *s = catalog_get(&c->catalog, &i->service);
    kith_time until_us = i->ended_us + HOST_RETAIN;

    if (i->phase != PHASE_IDLE || i->state == INSTANCE_STATE_PENDING || local_named(c, i) ||
        i->lease.ends || c->leaving ||
        (s && s->known &&
         (run_here_is_kept(locals, i) || run_here_is_witness(locals, c, t, i) || has_copy(c, i))))
        return false;
    if (s && s->known && i->state != INSTANCE_STATE_REFUSED && t->now_us < until_us) {
        *at_us = kith_time_min(*at_us, until_us);
        return false;
    }
    data_dirs_retire(locals, c, t, i);
    if (i->spec && i->spec->stack.name.len)
        effects_add(t->out, &(struct effect){.kind = EFFECT_DISCARD, .clean = i->id});
    local_delete_row(c, t, i);
    local_free(locals, i);
    return true;
}

/* `given_up` asks the coordinator to place a replacement before this instance stops. */
static void give_up(struct context *c, struct turn *t, struct local *i)
{
    bool goes = (c->leaving && !c->halting) || handing_leaves(c, i);

    if (i->given_up == goes || i->run_ms)
        return;
    i->given_up = goes;
    local_write(c, t, i);
}

static enum fate look_at(struct place *place, struct locals *locals, struct context *c,
                         struct turn *t, struct local *i, kith_time *at_us)
{
    const char *why = "";

    give_up(c, t, i);
    if (!i->run_ms)
        handing_offer(place, c, t, i, at_us);
    enum fate is = fate(c, t, i, &why);

    const char *forbidden = i->phase != PHASE_IDLE ? mounting_forbids(locals, c, t, i) : NULL;

    if (forbidden && i->phase == PHASE_UP)
        lifecycle_stop(c, t, i, /* again= */ false, forbidden);
    else if (forbidden && i->phase == PHASE_STARTING)
        fetching_end(t, i);
    else if (!forbidden && (is == FATE_RUN || is == FATE_YIELD))
        lifecycle_keep(c, t, i);
    switch (is) {
    case FATE_RUN:
        yield_stay(c, t, i);
        if (i->phase == PHASE_UP && (why = attaching_is_lost(locals, c, i)) != NULL)
            lifecycle_restart_now(c, t, i, why);
        if (i->phase == PHASE_IDLE)
            run_idle(place, locals, c, t, i, at_us);
        else if (i->phase == PHASE_UP && !i->run_ms)
            run_up(c, t, i, at_us);
        else if (i->phase == PHASE_STARTING)
            fetching_review(c, t, i);
        break;
    case FATE_YIELD:
        yield(locals, c, t, i, why, at_us);
        break;
    case FATE_STOP:
        stop(locals, c, t, i, /* in_order= */ false, why);
        break;
    case FATE_STOP_IN_ORDER:
        stop(locals, c, t, i, /* in_order= */ true, why);
        break;
    }
    lease_settle(locals, c, t, i, at_us);
    fencing_settle(c, t, i, at_us);
    return is;
}

/* Returns false if `i` was freed. */
static bool settle_one(struct place *place, struct locals *locals, struct context *c,
                       struct turn *t, struct local *i)
{
    kith_time at_us = KITH_NEVER;
    enum fate is = look_at(place, locals, c, t, i, &at_us);

    run_here_review(locals, c, t, i);
    if (retire(locals, c, t, i, &at_us))
        return false;
    data_dirs_time(locals, c, t, i, &at_us);
    at_us = kith_time_min(at_us, exits_time(c, t, i));
    at_us = kith_time_min(at_us, disk_limit_time(t, i));
    lifecycle_time(c, t, i);
    i->at_us = kith_time_min(at_us, lifecycle_deadline(i));
    i->rests = local_rests(c, i, is == FATE_RUN);
    return true;
}

void host_settle(struct place *place, struct locals *locals, struct context *c, struct turn *t,
                 bool all)
{
    kith_time handed_us = c->leaving_us + HOST_HANDOVER;
    kith_time at_us = c->leaving && t->now_us < handed_us ? handed_us : KITH_NEVER;
    bool goes = c->leaving || c->halting;
    bool all_rest = !goes && !drains_has(&c->drains, &c->self);
    struct local *i, *next;

    c->rests = false;
    if (all) {
        take_up_all(locals, c, t);
        handing_offer_jobs(place, c, t);
    }
    for (i = locals_first(locals); i; i = next) {
        next = TREE_NEXT(local_tree, &locals->tree, i);
        if ((all || goes || t->now_us >= i->at_us) && !settle_one(place, locals, c, t, i))
            continue;
        at_us = kith_time_min(at_us, i->at_us);
        all_rest = all_rest && i->rests;
    }
    c->rests = all_rest;
    locals->at_us = at_us;
}

bool host_idle(const struct locals *locals)
{
    struct local *i;

    TREE_FOREACH_FROM(i, local_tree, locals_first(locals))
    {
        if (i->phase != PHASE_IDLE || i->lease.ends)
            return false;
    }
    return true;
}

kith_time host_grace_end(const struct locals *locals)
{
    kith_time end_us = 0;
    struct local *i;

    TREE_FOREACH_FROM(i, local_tree, locals_first(locals))
    {
        if (i->phase == PHASE_ENDING && !i->killed && i->kill_us > end_us)
            end_us = i->kill_us;
    }
    return end_us;
}
