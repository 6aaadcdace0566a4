#include "core/control/storage/copy_failover.h"

#include "core/control/catalog/copy_status.h"
#include "core/control/catalog/incidents.h"
#include "core/control/catalog/lost_hosts.h"
#include "core/control/catalog/service_status.h"
#include "core/control/catalog/sync_status.h"
#include "core/control/placement/coordinator.h"
#include "core/control/storage/copy_handover.h"
#include "core/control/storage/copy_health.h"
#include "core/control/storage/pool_ops.h"
#include "core/control/storage/sync_standby.h"
#include "core/control/storage/write_lease.h"
#include "core/wire/fault_text.h"
#include "lib/base/plant.h"

/* A version of the home's lease that arrives so soon after the majority has formed may be an old one. */
#define LEASE_CATCH_UP (2 * KITH_SEC)
#define SWEEP_INTERVAL (1 * KITH_HOUR)

/* The new home starts unprotected. */
static void continue_from_session(struct volume_pool *pool, const struct volume_ctx *w,
                                  const struct volume *first, const struct copy_snapshot *copy)
{
    const struct context *c = w->context;

    pool->sync = (struct sync_record){.volume = first->pool.sync.volume};
    pool->base_session = pool->replaced = (struct ulid){0};
    if (sync_status_has_commits(&c->catalog, first, &c->self) && !copy->at_rest &&
        !PLANTED(PLANT_SYNC_SNAPSHOT_ONLY))
        pool->base_session = first->pool.sync.id;
    if (sync_status_is_lossless(&c->catalog, first, &c->self))
        pool->replaced = first->pool.generation;
}

static const char *qualify_age(const struct copy_snapshot *copy, const struct lost_writes *loss)
{
    if (loss->until_ms <= loss->from_ms)
        return "taken after its services had stopped";
    return copy->final ? "taken when the host shut down; it may have run again since"
                       : "counting the time since the host failed";
}

static void promote_standby(struct volume_ctx *w, const struct volume *first)
{
    const struct context *c = w->context;
    struct copy_snapshot copy =
        copy_row_clamped(w->turn->state, &c->self, first, &w->draft.mem).snapshot;
    struct lost_writes *loss = arena_alloc(&w->draft.mem, sizeof(*loss));
    struct lost_writes *no_loss = arena_alloc(&w->draft.mem, sizeof(*no_loss));
    bool has_commits = sync_status_has_commits(&c->catalog, first, &c->self);
    unsigned long long age_s = copy_age_ms(&copy, w->turn->wall_us / KITH_MS) / 1000;
    struct bytes old_home = node_display_name(&c->catalog, &first->home);
    struct volume_pool pool = first->pool;
    const struct volume *v;

    *loss = copy_status_find_loss(&c->catalog, w->turn, first, &c->self);
    *no_loss = *loss;
    no_loss->from_ms = no_loss->until_ms;
    continue_from_session(&pool, w, first, &copy);
    pool.generation = turn_ulid(w->turn);
    pool.base = copy.id;
    pool.superseded = pool.promote = (struct ulid){0};
    pool.term = copy_fence_of(&c->catalog, &c->self);
    pool_ops_swap_standby(w, &pool, &first->home, &c->self);
    COPY_SET_FOREACH(v, w, first)
    {
        struct volume *next = volume_draft_edit(&w->draft, v);

        next->state = VOLUME_STATE_READY;
        next->home = c->self;
        next->pool = pool;
        next->loss = loss;
        next->move = pool.generation;
        next->target = next->previous = next->next_set = next->next_generation = (struct ulid){0};
        next->healthy_before_n = 0;
        next->moved_back = next->urgent = false;
        next->attempts_left = COPY_HANDOVER_ATTEMPTS;
        if (has_commits &&
            (!ulid_is_zero(&pool.replaced) || ulid_equal(&v->id, &pool.sync.volume))) {
            next->loss = no_loss;
            volume_ctx_set_note(w, v, "failed over from " BYTES_FMT " with every commit",
                                BYTES_ARG(old_home));
            continue;
        }
        volume_ctx_set_note(w, v,
                            "failed over from " BYTES_FMT " with a copy that was %llu s old, %s",
                            BYTES_ARG(old_home), age_s, qualify_age(&copy, loss));
    }
    volume_draft_close(&w->draft);
}

/* ---- the wait ---- */

static void update_clock(struct majority_clock *clock, const struct volume_ctx *w)
{
    if (clock->is_running)
        clock->elapsed_us += w->turn->now_us - clock->updated_us;
    else
        clock->formed_us = w->turn->now_us;
    clock->is_running = quorum_has_majority(quorum_of(&w->context->catalog));
    clock->updated_us = w->turn->now_us;
}

/* For how long the home's writers are known to have stopped, when that is first seen. Negative: they have not. */
static kith_time find_outage_age_us(struct volume_ctx *w, const struct volume *first)
{
    const struct catalog *c = &w->context->catalog;
    const struct observed_lease *lease = copy_lease_of(c, &first->home);
    const char *fault = copy_status_find_home_fault(c, first, &w->draft.mem);

    if (lease && lease->row.ended)
        return w->turn->now_us - lease->first_seen_us;
    if (lease && w->turn->now_us >= lease_expiry_us(lease))
        return w->turn->now_us - lease_expiry_us(lease);
    if (fault)
        return bytes_equal_str(bytes_str(fault), FAULT_TEXT_DISK_HANGS) ? COPY_PROBE_TIMEOUT : 0;
    if (!node_is_alive(c, &first->home))
        (void)volume_ctx_check_deadline(w, lease_expiry_us(lease));
    return lease ? -1 : 0;
}

/* The same by the majority's clock. The timer lasts while the daemon is back, but has no lease yet. */
static kith_time measure_outage_us(const struct majority_clock *clock, struct volume_ctx *w,
                                   const struct volume *first)
{
    kith_time age_us = find_outage_age_us(w, first);

    if (age_us < 0 && node_is_alive(&w->context->catalog, &first->home))
        return -1;
    struct task *timer = tasks_get(w->tasks, w->turn, TASK_FAILOVER_TIMER, &first->pool.set,
                                   &first->pool.generation);

    if (timer->state == TASK_NEW && age_us >= 0) {
        timer->state = TASK_DONE;
        timer->updated_us =
            clock->elapsed_us - kith_time_min(age_us, w->turn->now_us - clock->formed_us);
    }
    return timer->state == TASK_NEW ? -1 : clock->elapsed_us - timer->updated_us;
}

static kith_time choose_wait_us(const struct majority_clock *clock, struct volume_ctx *w,
                                const struct volume *first)
{
    const struct catalog *c = &w->context->catalog;
    const struct observed_lease *lease = copy_lease_of(c, &first->home);
    kith_time wait_us = copy_status_failover_wait_us(first);

    if (node_is_alive(c, &first->home) ||
        (lease && lease->renewed_us > clock->formed_us + LEASE_CATCH_UP))
        return copy_status_may_home_return(c, w->turn, first) ? wait_us : 0;
    struct copy_snapshot copy = pool_ops_read_row(w, &c->self, &first->pool.set).snapshot;
    int64_t formed_ms = (w->turn->wall_us - (w->turn->now_us - clock->formed_us)) / KITH_MS;

    if (copy_age_ms(&copy, formed_ms) > first->pool.policy.max_loss_ms)
        return kith_time_max(wait_us, COPY_OUTAGE_WAIT);
    return copy.final ? 0 : wait_us;
}

static bool has_waited_for_home(const struct majority_clock *clock, struct volume_ctx *w,
                                const struct volume *first)
{
    if (first->pool.fencing != VOLUME_FENCING_ON)
        return false;
    kith_time outage_us = measure_outage_us(clock, w, first);

    return outage_us >= 0 && clock->is_running &&
           copy_status_has_home_failed(&w->context->catalog, first) &&
           volume_ctx_check_deadline(w,
                                     w->turn->now_us + choose_wait_us(clock, w, first) - outage_us);
}

/* ---- the decision ---- */

/* Promotes this host if an operator has chosen it, or if it qualifies for automatic failover. */
static void fail_over_if_home_failed(const struct majority_clock *clock, struct volume_ctx *w,
                                     const struct volume *first)
{
    const struct context *c = w->context;
    struct ulid new_home = first->pool.promote;
    bool is_due = ulid_is_zero(&new_home)
                      ? has_waited_for_home(clock, w, first) &&
                            !copy_status_why_no_failover(&c->catalog, w->turn, first, &new_home,
                                                         &w->draft.mem)
                      : copy_status_has_home_failed(&c->catalog, first);

    if (!is_due || c->leaving || !ulid_equal(&new_home, &c->self) ||
        !copy_health_has_probed(w, first) ||
        !copy_status_can_serve(&c->catalog, w->turn, first, &new_home))
        return;
    bool is_fenced = first->pool.fencing == VOLUME_FENCING_OFF || write_lease_revoke(w, first);

    if (is_fenced && sync_standby_seal(w, first) && !w->draft.new_items)
        promote_standby(w, first);
}

/* It schedules no step of its own, so a cluster without copies never wakes for it. */
static void sweep_incidents(struct volume_ctx *w)
{
    static const struct ulid none;
    struct task *timer = tasks_get(w->tasks, w->turn, TASK_INCIDENT_TIMER, &none, &none);

    if (w->turn->now_us < timer->updated_us + SWEEP_INTERVAL)
        return;
    timer->updated_us = w->turn->now_us;
    if (coordinator_is_self(&w->context->catalog, &none))
        incidents_sweep(&w->context->catalog, w->turn);
}

void copy_failover_reconcile(struct majority_clock *clock, struct volume_ctx *w)
{
    const struct ulid *self = &w->context->self;
    const struct volume *v;

    update_clock(clock, w);
    VOLUMES_FOREACH (v, w) {
        if (!volume_is_pooled(v))
            continue;
        /* The next failover replaces the field, and a host of version 0.4.0 drops it. */
        if (v->loss && (ulid_equal(&v->home, self) || copy_is_standby(v, self)))
            incidents_record(w->turn, &v->id, v->loss);
        if (copy_is_standby(v, self) && pool_ops_first_volume(w, v) == v)
            fail_over_if_home_failed(clock, w, v);
    }
    if (clock->is_running && w->draft.base->sequence)
        sweep_incidents(w);
}
