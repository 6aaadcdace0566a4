#include "core/control/storage/write_lease.h"

#include "core/control/catalog/copy_rows.h"
#include "core/control/host/fencing.h"
#include "core/control/host/lease.h"
#include "core/control/kv/grant_request.h"
#include "core/control/storage/pool_ops.h"
#include "lib/base/copy_limits.h"

#define RENEWALS_PER_TERM 5
#define SHORT_KILL_MARGIN (500 * KITH_MS)
#define START_MARGIN      (1 * KITH_SEC) /* of the term, left for an instance that starts */

static void propose_lease(struct volume_ctx *w, const struct lease_row *row)
{
    struct ulid id = copy_lease_id(&row->node);
    struct slot slot = slot_ordinal(0);
    struct buf key = {0};

    placement_key_put(&key, &id, &slot);
    grant_request_lease(w->store, w->context, w->turn, buf_bytes(&key), row);
    buf_deinit(&key);
}

static struct lease_timing choose_timing(const struct volume_ctx *w)
{
    const struct context *c = w->context;
    bool is_supported = members_feature_level(c->catalog.members) >= FEATURE_DURABILITY;
    struct lease_timing timing = {COPIES_LEASE_MIN_MS * KITH_MS, !is_supported,
                                  w->lease->downtime_us > 0};
    const struct volume *v;
    struct local_instance *i;

    VOLUMES_FOREACH (v, w) {
        const struct copies_spec *policy = &v->pool.policy;

        if (ulid_equal(&v->home, &c->self) && policy->count && !policy->manual)
            timing.term_us = kith_time_max(
                timing.term_us,
                (policy->lease_ms ? policy->lease_ms : COPIES_LEASE_DEFAULT_MS) * KITH_MS);
    }
    TREE_FOREACH_FROM(i, local_tree, local_instances_first(w->instances))
    timing.has_grace |= fencing_needs_grace(c, i);
    /* If all hosts shut down together, the last lease is all the time that the services get to exit. */
    if (timing.has_grace || c->leaving || c->halting)
        timing.term_us = kith_time_max(timing.term_us, LEASE_TERM);
    if (is_supported)
        timing.term_us = kith_time_max(
            timing.term_us, kith_time_min(w->lease->downtime_us, WRITE_LEASE_RESTART_MAX));
    return timing;
}

/* How long a writer may still run under that lease. None runs after a reboot, whose clock has started again. */
static kith_time remainder_us(const struct volume_ctx *w, const struct lease_row *row)
{
    kith_time ttl_us = row->ended ? 0 : row->ttl_ms * KITH_MS;
    struct local_instance *i;

    TREE_FOREACH_FROM(i, local_tree, local_instances_first(w->instances))
    {
        if (i->phase != PHASE_IDLE && fencing_applies(w->context, i))
            return kith_time_min(ttl_us, row->requested_us + ttl_us - w->turn->boot_us);
    }
    return 0;
}

static bool has_withdrawn_all(const struct volume_ctx *w)
{
    const struct volume *v;

    HOME_SETS_FOREACH (v, w) {
        if (v->pool.fencing != VOLUME_FENCING_OFF && !fencing_is_withdrawn(w->context, v))
            return false;
    }
    return true;
}

static bool check_deadline(struct volume_ctx *w, kith_time at_us)
{
    w->lease->deadline_us = at_us;
    return w->turn->now_us >= at_us;
}

/* A repeated request keeps its timing, because the grant does not tell which copy has succeeded. */
static void request_renewal(struct volume_ctx *w, const struct lease_row *last)
{
    struct pool_access *access = &w->context->pool_access;
    struct write_lease *lease = w->lease;
    const struct turn *t = w->turn;

    if (lease->request_seq != last->number + 1)
        lease->requested = choose_timing(w);
    else if (!check_deadline(w, lease->retry_us))
        return;
    kith_time term_us = lease->requested.term_us, covered_us = remainder_us(w, last);
    kith_time ttl_us =
        term_us + (lease->requested.has_grace ? FENCING_GRACE + LEASE_KILL_MARGIN
                                              : FENCING_SHORT_GRACE + SHORT_KILL_MARGIN);
    int64_t written_ms =
        lease->writable_ms > last->expires_ms ? lease->writable_ms : last->expires_ms;

    /* Nothing may start under a lease that this request cuts short. */
    if (!covered_us && t->boot_us + ttl_us < lease->fenced_us)
        access->fresh_until_us = 0;
    access->has_grace &= lease->requested.has_grace;
    lease->request_seq = last->number + 1;
    lease->retry_us = t->now_us + LEASE_RETRY;
    lease->deadline_us = lease->retry_us;
    propose_lease(
        w, &(struct lease_row){
               .node = w->context->self,
               .instance = lease->run_id,
               .run = lease->run_id,
               .number = lease->request_seq,
               .fence = access->fencing_token > last->fence ? access->fencing_token : last->fence,
               .requested_us = t->boot_us,
               .ttl_ms = (uint32_t)((kith_time_max(ttl_us, covered_us) + KITH_MS - 1) / KITH_MS),
               .covers_restart = lease->requested.covers_restart,
               .expires_ms = has_withdrawn_all(w) ? written_ms : (t->wall_us + term_us) / KITH_MS});
}

static void apply_grant(struct volume_ctx *w, const struct lease_row *row)
{
    struct pool_access *access = &w->context->pool_access;
    struct write_lease *lease = w->lease;

    lease->granted = lease->requested;
    lease->granted_seq = row->number;
    lease->granted_us = w->turn->now_us;
    lease->fenced_us = row->requested_us + row->ttl_ms * KITH_MS;
    access->lease_until_us = row->requested_us + lease->granted.term_us;
    access->fresh_until_us = kith_time_min(row->requested_us + LEASE_REQUEST_MAX_AGE,
                                           access->lease_until_us - START_MARGIN);
    access->has_grace = lease->granted.has_grace;
    if (row->fence > access->fencing_token)
        access->fencing_token = row->fence;
}

/* It must sort after the snapshots of the last shutdown, even if the clock has been set back since. */
static struct ulid make_run_id(struct volume_ctx *w)
{
    struct ulid id = turn_ulid(w->turn);
    const struct volume *v;

    HOME_SETS_FOREACH (v, w) {
        struct copy_snapshot last = pool_ops_read_row(w, &v->home, &v->pool.set).snapshot;

        if (last.final && ulid_compare(&last.id, &id) > 0)
            (void)ulid_next(&(struct ulid_source){0}, &id, (ulid_ms(&last.id) + 1) * KITH_MS,
                            w->turn->rng);
    }
    return id;
}

static bool renew_lease(struct volume_ctx *w)
{
    struct context *c = w->context;
    struct write_lease *lease = w->lease;
    const struct turn *t = w->turn;
    const struct observed_lease *observed = copy_lease_of(&c->catalog, &c->self);
    struct lease_row row = observed ? observed->row : (struct lease_row){0};

    if (ulid_is_zero(&lease->run_id))
        lease->run_id = make_run_id(w);
    bool is_held = !row.ended && ulid_equal(&row.instance, &lease->run_id);

    if (is_held && row.number == lease->request_seq && row.number != lease->granted_seq)
        apply_grant(w, &row);
    /* A withdrawal can end and begin again between two renewals. */
    if (!has_withdrawn_all(w) && t->boot_us < c->pool_access.lease_until_us)
        lease->writable_ms = (t->wall_us + c->pool_access.lease_until_us - t->boot_us) / KITH_MS;
    kith_time interval_us =
        kith_time_min(lease->granted.term_us / RENEWALS_PER_TERM, LEASE_RENEW_INTERVAL);

    lease->delays_restart = lease->downtime_us && !lease->granted.covers_restart;
    if (!is_held || lease->delays_restart ||
        check_deadline(w, t->now_us + row.requested_us + interval_us - t->boot_us))
        request_renewal(w, &row);
    return is_held && t->boot_us < c->pool_access.fresh_until_us;
}

bool write_lease_renew(struct volume_ctx *w)
{
    uint64_t granted_seq = w->lease->granted_seq;
    bool is_fresh = renew_lease(w);

    w->context->dirty |= w->lease->granted_seq != granted_seq;
    return is_fresh;
}

bool write_lease_is_routine(const struct volume_ctx *w)
{
    const struct context *c = w->context;
    const struct pool_access *access = &c->pool_access;
    const struct volume *v;

    if (!w->lease->deadline_us || w->turn->boot_us >= access->fresh_until_us ||
        w->lease->downtime_us || c->leaving || c->halting || access->withdrawn_generations.len ||
        access->thawed_generations.len)
        return false;
    VOLUMES_FOREACH (v, w) {
        if (v->state != VOLUME_STATE_READY || v->pool.fencing == VOLUME_FENCING_ARMING)
            return false;
    }
    return true;
}

bool write_lease_extend(struct volume_ctx *w)
{
    const struct pool_access *access = &w->context->pool_access, before = *access;

    if (!renew_lease(w) || access->fencing_token != before.fencing_token ||
        access->has_grace != before.has_grace)
        w->context->dirty = true;
    return access->lease_until_us != before.lease_until_us;
}

bool write_lease_revoke(struct volume_ctx *w, const struct volume *v)
{
    const struct observed_lease *observed = copy_lease_of(&w->context->catalog, &v->home);
    struct lease_row row = observed ? observed->row : (struct lease_row){0};

    if (row.fence > v->pool.term)
        return true;
    if (!volume_ctx_check_deadline(w, lease_expiry_us(observed)))
        return false;
    /* A voter may just have marked the row as ended, which calls for a new request at once. */
    struct task *retry = tasks_get(w->tasks, w->turn, TASK_REVOKE_TIMER, &v->home,
                                   row.ended ? &v->home : &row.instance);

    if (retry->run_count && !volume_ctx_check_deadline(w, retry->updated_us + LEASE_RETRY))
        return false;
    task_end(retry, w->turn, /* bytes= */ 0, (struct bytes){0});
    (void)volume_ctx_check_deadline(w, retry->updated_us + LEASE_RETRY);
    row.node = row.instance = v->home;
    row.number++;
    row.fence = v->pool.term + 1;
    row.ended = true;
    propose_lease(w, &row);
    return false;
}
