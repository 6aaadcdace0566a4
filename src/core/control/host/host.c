#include "core/control/host/host.h"

#include "core/control/host/admission.h"
#include "core/control/host/attaching.h"
#include "core/control/host/data_dirs.h"
#include "core/control/host/disk_limit.h"
#include "core/control/host/exits.h"
#include "core/control/host/fencing.h"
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
#include "core/control/host/slot_handover.h"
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
static bool can_hand_over(const struct context *c, const struct service *s, const struct local *i,
                          kith_time now_us)
{
    return i->phase == PHASE_UP && i->state == INSTANCE_STATE_RUNNING && s &&
           service_is_active(&c->catalog, s) && service_wants_slot(&c->catalog, s, &i->slot) &&
           i->slot.len == SLOT_ORDINAL_LEN && !hold_is_stateful(i->spec) &&
           members_alive_count(c->catalog.members) > 1 && now_us < c->leaving_us + HOST_HANDOVER;
}

static enum fate decide_fate(const struct context *c, const struct turn *t, const struct local *i,
                             const char **ret_why)
{
    const struct service *s = catalog_get(&c->catalog, &i->service);

    if (c->halting) {
        *ret_why = "the cluster is stopping";
        return FATE_STOP_IN_ORDER;
    }
    if (c->leaving) {
        *ret_why = "its host is leaving";
        if (!can_hand_over(c, s, i, t->now_us))
            return FATE_STOP_IN_ORDER;
        return local_own_placement(c, i) ? FATE_RUN : FATE_YIELD;
    }
    if (s && s->undecodable)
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
        return run_here_is_withdrawn(c, t, i) ? FATE_STOP : FATE_RUN;
    }
    if (is_surplus(c, s, i)) {
        *ret_why = "exceeds the service's count";
        return FATE_STOP;
    }
    *ret_why = "another instance serves its slot";
    return local_own_placement(c, i) ? FATE_RUN : FATE_YIELD;
}

/* Another instance of this slot that has a process here: they would share a data directory. NULL: none. */
static const struct local *find_slot_sibling(const struct locals *locals, const struct local *i)
{
    struct local *other;

    TREE_FOREACH_FROM(other, local_tree, locals_first(locals))
    {
        if (other != i && !other->being_replaced && other->phase != PHASE_IDLE &&
            data_dirs_are_shared(other, i) && slot_compare(&other->slot, &i->slot) == 0)
            return other;
    }
    return NULL;
}

/* Refuses the instance if its slot already has a running instance here, which the placement should name instead. A
 * stopping instance causes a wait, not a refusal. */
static bool refuse_duplicate(struct locals *locals, struct context *c, struct turn *t,
                             struct local *i)
{
    const struct local *other = find_slot_sibling(locals, i);

    if (!other || other->phase != PHASE_UP)
        return false;
    local_set_reason(i, "another instance of its slot runs here: %s", ulid_text(&other->id).s);
    lifecycle_set_idle(locals, c, t, i, INSTANCE_STATE_REFUSED);
    return true;
}

/* Creates the local instance for a placement, as pending or refused, or updates the existing instance. */
static void admit_placement(struct locals *locals, struct context *c, struct turn *t,
                            const struct service *s, const struct placement *p)
{
    struct local *i = local_find(locals, &p->row.instance);

    if (i) {
        if (slot_compare(&i->slot, &p->slot) != 0 && !local_own_placement(c, i)) {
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
    (void)local_load_spec(c, t, i);
    if (c->leaving)
        local_set_reason(i, "this host is leaving");
    if (c->leaving || !admission_affinity_ok(locals, c, i) ||
        (!admission_admit(locals, c, i) && !preempting_begin(locals, c, t, i))) {
        i->given_up = c->leaving;
        lifecycle_set_idle(locals, c, t, i, INSTANCE_STATE_REFUSED);
        return;
    }
    if (refuse_duplicate(locals, c, t, i))
        return;
    i->state = INSTANCE_STATE_PENDING;
    local_set_reason(i, "admitted");
    local_write(c, t, i);
}

static void admit_placements(struct locals *locals, struct context *c, struct turn *t)
{
    struct placement *p;

    TREE_FOREACH (p, here_tree, &c->catalog.here) {
        const struct service *s = catalog_get(&c->catalog, &p->service);

        if (s->known && ulid_equal(&p->row.node, &c->self))
            admit_placement(locals, c, t, s, p);
    }
}

/* Cancels the restart backoff after a new specification or a manual restart. */
static void reset_backoff(const struct context *c, const struct turn *t, struct local *i)
{
    const struct service *s = catalog_get(&c->catalog, &i->service);

    if (t->now_us >= i->retry_us || !service_has_spec(s) || !rolling_has_update(c, s, i))
        return;
    restart_reset_history(&i->exit_history);
    i->retry_us = t->now_us;
}

/* Whether a stateful instance must wait for state synchronization after a daemon restart (see host.h). */
static bool awaits_cluster_state(struct context *c, struct turn *t, struct local *i,
                                 kith_time *at_us)
{
    const struct members *members = c->catalog.members;
    kith_time until_us = c->started_us + HOST_CATCH_UP;

    if (c->caught_up || t->now_us >= until_us || !i->known_at_start || !hold_is_stateful(i->spec) ||
        members_alive_count(members) + members_dead_count(members) <= 1)
        return false;
    *at_us = kith_time_min(*at_us, until_us);
    local_set_reason(i, "waits until another host confirms that its data is still current");
    local_write(c, t, i);
    return true;
}

/* Starts a pending instance if all preconditions hold. Lowers *at_us to when to try again. */
static void try_start(struct place *place, struct locals *locals, struct context *c, struct turn *t,
                      struct local *i, kith_time *at_us)
{
    kith_time earliest_us = i->retry_us;

    if (i->known_at_start && c->started_us + HOST_RESTART_DELAY > earliest_us)
        earliest_us = c->started_us + HOST_RESTART_DELAY;
    if (slot_handover_blocks_start(c, i, t->now_us, &earliest_us) || t->now_us < earliest_us) {
        *at_us = kith_time_min(*at_us, earliest_us);
        return;
    }
    struct ulid previous_version;

    if (!local_load_spec(c, t, i))
        return;
    if (rolling_fallback_version(c, t, i, &previous_version)) {
        local_load_version(t, i, &previous_version);
        i->on_fallback = true;
    }
    if (!i->spec || mounting_must_wait(locals, c, t, i) || !host_needs_are_met(c, t, i, at_us) ||
        mesh_use_must_wait(c, t, i, at_us))
        return;
    if (awaits_cluster_state(c, t, i, at_us))
        return;
    if (unsealing_must_wait(c, t, i) || refuse_duplicate(locals, c, t, i))
        return;
    if (attaching_must_wait(locals, c, t, i))
        return;
    if (find_slot_sibling(locals, i)) {
        local_set_reason(i, "waits until the previous instance of its slot has exited");
        local_write(c, t, i);
        return;
    }
    if (i->run_ms) {
        if (run_here_may_start(locals, c, t, i) && singleton_may_start(locals, c, t, i, at_us))
            lifecycle_begin(locals, c, t, i);
        return;
    }
    if (preempting_must_wait(locals, c, t, i))
        return;
    if (yield_must_delay_start(&place->lost, c, t, i, at_us)) {
        local_set_reason(
            i, "waits while the previous instance of its slot still responds without its daemon");
        local_write(c, t, i);
        return;
    }
    if (singleton_may_start(locals, c, t, i, at_us))
        lifecycle_begin(locals, c, t, i);
}

/* A stopped or failed instance is started again after a start of its service, a new specification or a manual
 * restart. */
static bool may_start_again(const struct context *c, const struct turn *t, const struct local *i)
{
    const struct service *s = catalog_get(&c->catalog, &i->service);

    if (i->state == INSTANCE_STATE_PENDING)
        return true;
    if (i->given_up || i->state == INSTANCE_STATE_REFUSED || !service_has_spec(s))
        return false;
    if (i->run_ms)
        return run_here_may_retry(c, t, i);
    return (i->state == INSTANCE_STATE_STOPPED && !i->done) || rolling_has_update(c, s, i);
}

static void reconcile_idle(struct place *place, struct locals *locals, struct context *c,
                           struct turn *t, struct local *i, kith_time *at_us)
{
    if (!may_start_again(c, t, i))
        return;
    if (i->state != INSTANCE_STATE_PENDING) {
        if (!local_load_spec(c, t, i))
            return;
        i->done = false; /* or the last exit would count as the result of the next process */
        restart_reset_history(&i->exit_history);
        i->retry_us = t->now_us;
        if (!admission_affinity_ok(locals, c, i) || !admission_admit(locals, c, i)) {
            lifecycle_set_idle(locals, c, t, i, INSTANCE_STATE_REFUSED);
            return;
        }
        i->state = INSTANCE_STATE_PENDING;
        local_set_reason(i, "will be restarted");
        local_write(c, t, i);
    }
    reset_backoff(c, t, i);
    try_start(place, locals, c, t, i, at_us);
}

static void set_being_replaced(struct context *c, struct turn *t, struct local *i, bool replaced)
{
    if (i->being_replaced == replaced)
        return;
    i->being_replaced = replaced;
    i->being_replaced_us = t->now_us;
    local_set_reason(i,
                     replaced ? "keeps running until its replacement is healthy" : "keeps running");
    local_write(c, t, i);
}

/* A healthy instance is restarted only once the preflight check has passed and the new version's volumes are ready. */
static bool is_successor_ready(struct context *c, struct turn *t, struct local *i, kith_time *at_us)
{
    const struct service *s = catalog_get(&c->catalog, &i->service);

    return i->state != INSTANCE_STATE_RUNNING ||
           (preflight_allows(c, t, i, s, at_us) &&
            mounting_is_ready(c, t, service_spec(&c->catalog, s)));
}

static void reconcile_running(struct context *c, struct turn *t, struct local *i, kith_time *at_us)
{
    const char *why = "";

    if (!host_needs_enforce(c, t, i, at_us))
        return;
    switch (rolling_decide(c, t, i, &why, at_us)) {
    case ROLLING_REPLACE:
        set_being_replaced(c, t, i, true);
        break;
    case ROLLING_RESTART:
        if (!is_successor_ready(c, t, i, at_us))
            break;
        i->being_replaced = false;
        restart_reset_history(&i->exit_history);
        lifecycle_stop(c, t, i, /* restart= */ true, why);
        break;
    case ROLLING_SIGNAL:
        i->values_hash = values_hash(&c->catalog, i->spec);
        local_set_reason(i, "notified of new endpoints");
        local_write(c, t, i);
        lifecycle_signal(t, &i->id, /* SIGHUP */ 1);
        break;
    case ROLLING_CURRENT:
        set_being_replaced(c, t, i, false);
        break;
    case ROLLING_WAITS:
        break;
    }
    if (i->phase != PHASE_UP)
        return;
    rendering_reconcile(c, t, i, at_us);
    log_source_reconcile(c, t, i);
}

static void stop_instance(struct locals *locals, struct context *c, struct turn *t, struct local *i,
                          bool in_order, const char *why)
{
    const struct service *s = catalog_get(&c->catalog, &i->service);

    switch (i->phase) {
    case PHASE_IDLE:
        if (i->state == INSTANCE_STATE_PENDING) {
            local_set_reason(i, "%s", why);
            lifecycle_set_idle(locals, c, t, i, INSTANCE_STATE_STOPPED);
        } else if (i->done && s && s->row.desired == DESIRED_STOPPED) {
            i->done = false; /* it runs again when the service is started */
            local_write(c, t, i);
        }
        break;
    case PHASE_UP:
        if (!in_order || !s || host_order_may_stop(c, s))
            lifecycle_stop_unwanted(c, t, i, why);
        break;
    case PHASE_ENDING:
        i->will_restart = false;
        break;
    case PHASE_STARTING:
        fetching_cancel(t, i);
        break;
    case PHASE_CLAIMING:
        break; /* the port check ends soon, and the phase changes */
    }
}

/* For an instance that its slot's placement does not name. */
static void yield_slot(struct locals *locals, struct context *c, struct turn *t, struct local *i,
                       const char *why, kith_time *at_us)
{
    const struct placement *p = local_placement(c, i);
    bool placed = p && !ulid_is_zero(&p->row.node);

    if (i->phase == PHASE_UP && i->being_replaced && rolling_is_current(c, t, i))
        /* The replacement never became healthy, and this version is wanted again. */
        set_being_replaced(c, t, i, false);
    if (i->phase != PHASE_UP)
        stop_instance(locals, c, t, i, /* in_order= */ false, why);
    else if (!placed)
        yield_cancel(c, t, i);
    else if (singleton_must_yield(c, i, p))
        lifecycle_stop(c, t, i, /* restart= */ false, "its slot moves to another host");
    else if ((ulid_equal(&p->row.node, &c->self) ? yield_reconcile_local(locals, c, t, i, p, at_us)
                                                 : yield_reconcile(c, t, i, p, at_us)) ||
             PLANTED(PLANT_ROWS_DECIDE))
        lifecycle_stop(c, t, i, /* restart= */ false, why);
}

/* Whether the instance left data here when its slot moved. The data is removed or retained once the successor is
 * healthy (data_dirs.h). */
static bool has_leftover_data(const struct context *c, const struct local *i)
{
    const struct placement *p = local_placement(c, i);

    return !ulid_is_zero(&i->data) && hold_tracks_data(i->spec) && p && !ulid_is_zero(&p->row.node);
}

/* Deletes a finished instance whose record is no longer needed. Returns true if `i` was freed. */
static bool retire_instance(struct locals *locals, struct context *c, struct turn *t,
                            struct local *i, kith_time *at_us)
{
    const struct service *s = catalog_get(&c->catalog, &i->service);
    kith_time until_us = i->ended_us + HOST_RETAIN;

    if (i->phase != PHASE_IDLE || i->state == INSTANCE_STATE_PENDING || local_own_placement(c, i) ||
        i->lease.releasing || c->leaving ||
        (s && s->known &&
         (run_here_is_in_history(locals, i) || run_here_has_unused_grant(locals, c, t, i) ||
          has_leftover_data(c, i))))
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
static void update_given_up(struct context *c, struct turn *t, struct local *i)
{
    bool leaving = (c->leaving && !c->halting) || slot_handover_is_leaving(c, i);

    if (i->given_up == leaving || i->run_ms)
        return;
    i->given_up = leaving;
    local_write(c, t, i);
}

static enum fate reconcile_instance(struct place *place, struct locals *locals, struct context *c,
                                    struct turn *t, struct local *i, kith_time *at_us)
{
    const char *why = "";

    update_given_up(c, t, i);
    if (!i->run_ms)
        slot_handover_plan_move(place, c, t, i, at_us);
    enum fate outcome = decide_fate(c, t, i, &why);

    const char *forbidden = i->phase != PHASE_IDLE ? mounting_stop_reason(locals, c, t, i) : NULL;

    if (forbidden && i->phase == PHASE_UP)
        lifecycle_stop(c, t, i, /* restart= */ false, forbidden);
    else if (forbidden && i->phase == PHASE_STARTING)
        fetching_cancel(t, i);
    else if (!forbidden && (outcome == FATE_RUN || outcome == FATE_YIELD))
        lifecycle_cancel_stop(c, t, i);
    switch (outcome) {
    case FATE_RUN:
        yield_cancel(c, t, i);
        if (i->phase == PHASE_UP && (why = attaching_lost_reason(locals, c, i)) != NULL)
            lifecycle_restart_now(c, t, i, why);
        if (i->phase == PHASE_IDLE)
            reconcile_idle(place, locals, c, t, i, at_us);
        else if (i->phase == PHASE_UP && !i->run_ms)
            reconcile_running(c, t, i, at_us);
        else if (i->phase == PHASE_STARTING)
            fetching_cancel_if_stale(c, t, i);
        break;
    case FATE_YIELD:
        yield_slot(locals, c, t, i, why, at_us);
        break;
    case FATE_STOP:
        stop_instance(locals, c, t, i, /* in_order= */ false, why);
        break;
    case FATE_STOP_IN_ORDER:
        stop_instance(locals, c, t, i, /* in_order= */ true, why);
        break;
    }
    lease_reconcile(locals, c, t, i, at_us);
    fencing_reconcile(c, t, i, at_us);
    return outcome;
}

/* Returns false if `i` was freed. */
static bool process_instance(struct place *place, struct locals *locals, struct context *c,
                             struct turn *t, struct local *i)
{
    kith_time at_us = KITH_NEVER;
    enum fate outcome = reconcile_instance(place, locals, c, t, i, &at_us);

    run_here_report_skipped(locals, c, t, i);
    if (retire_instance(locals, c, t, i, &at_us))
        return false;
    data_dirs_tick(locals, c, t, i, &at_us);
    at_us = kith_time_min(at_us, exits_tick(c, t, i));
    at_us = kith_time_min(at_us, disk_limit_tick(t, i));
    lifecycle_tick(c, t, i);
    i->deadline_us = kith_time_min(at_us, lifecycle_deadline(i));
    i->stable = local_is_stable(c, i, outcome == FATE_RUN);
    return true;
}

void host_reconcile(struct place *place, struct locals *locals, struct context *c, struct turn *t,
                    bool all)
{
    kith_time handover_end_us = c->leaving_us + HOST_HANDOVER;
    kith_time at_us = c->leaving && t->now_us < handover_end_us ? handover_end_us : KITH_NEVER;
    bool leaving = c->leaving || c->halting;
    bool all_stable = !leaving && !drains_has(&c->drains, &c->self);
    struct local *i, *next;

    c->locals_steady = false;
    if (all) {
        admit_placements(locals, c, t);
        slot_handover_plan_jobs(place, c, t);
    }
    for (i = locals_first(locals); i; i = next) {
        next = TREE_NEXT(local_tree, &locals->tree, i);
        if ((all || leaving || t->now_us >= i->deadline_us) &&
            !process_instance(place, locals, c, t, i))
            continue;
        at_us = kith_time_min(at_us, i->deadline_us);
        all_stable = all_stable && i->stable;
    }
    c->locals_steady = all_stable;
    locals->deadline_us = at_us;
}

bool host_is_idle(const struct locals *locals)
{
    struct local *i;

    TREE_FOREACH_FROM(i, local_tree, locals_first(locals))
    {
        if (i->phase != PHASE_IDLE || i->lease.releasing)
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
