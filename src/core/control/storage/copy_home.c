#include "core/control/storage/copy_home.h"

#include "core/control/catalog/copy_status.h"
#include "core/control/catalog/replicas.h"
#include "core/control/catalog/service_status.h"
#include "core/control/catalog/stack_holds.h"
#include "core/control/catalog/standbys.h"
#include "core/control/host/fencing.h"
#include "core/control/host/preflight.h"
#include "core/control/host/volume_mounts.h"
#include "core/control/storage/copy_health.h"
#include "core/control/storage/copy_idle.h"
#include "core/control/storage/copy_pause.h"
#include "core/control/storage/copy_verify.h"
#include "core/control/storage/copy_withdrawal.h"
#include "core/control/storage/pool_ops.h"
#include "core/control/storage/sync_home.h"
#include "core/control/storage/write_lease.h"
#include "core/state/cluster_time.h"

/* Time for a lease renewal to reach the files that kith-run reads. */
#define LEASE_PROPAGATION (1 * KITH_SEC)

/* Context for processing one copy set. */
struct set_ctx {
    struct volume_ctx *w;
    const struct volume *first;
    struct ulid *volumes; /* excludes switching volumes, whose location is unknown */
    uint32_t volumes_n;
    bool mounted, switching;
    bool filling; /* something other than its services is writing its contents */
    /* A data directory that has been replaced, and so has a different path. */
    const struct volume *renamed_dir;
    int64_t now_ms;
    struct realm_row realm; /* zeroed unless the set is copied to a standby cluster */
};

static struct set_ctx make_set_ctx(struct volume_ctx *w, const struct volume *first)
{
    struct set_ctx ctx = {
        .w = w,
        .first = first,
        .volumes = arena_array(&w->draft.mem, COPY_SNAPSHOT_VOLUMES_MAX_ITEMS, sizeof(struct ulid)),
        .now_ms = w->turn->wall_us / KITH_MS};
    const struct volume *v;
    struct realm realm;

    if (realm_rows_find(w->turn->state, first->pool.realm, &realm, &w->draft.mem))
        ctx.realm = realm.row;
    COPY_SET_FOREACH(v, w, first)
    {
        ctx.mounted |= volume_mounts_in_use(w->instances, v->name);
        if (volume_is_directory(v->name) && !volume_directory_is_current(v->name))
            ctx.renamed_dir = v;
        ctx.filling |= v->incoming.len || v->state == VOLUME_STATE_CREATING;
        ctx.switching |= v->state == VOLUME_STATE_SWITCHING;
        if (v->state != VOLUME_STATE_SWITCHING && ctx.volumes_n < COPY_SNAPSHOT_VOLUMES_MAX_ITEMS)
            ctx.volumes[ctx.volumes_n++] = v->id;
    }
    ctx.filling |= !ctx.mounted && stack_holds_is_importing(&w->context->catalog, first->name);
    return ctx;
}

static struct copy_row read_row(const struct set_ctx *ctx, const struct ulid *node)
{
    return pool_ops_read_row(ctx->w, node, &ctx->first->pool.set);
}

static struct task *get_task(const struct set_ctx *ctx, enum task_kind kind, const struct ulid *key)
{
    return tasks_get(ctx->w->tasks, ctx->w->turn, kind, &ctx->first->pool.set, key);
}

static void publish_outcome(const struct set_ctx *ctx, const struct task *task)
{
    struct copy_row row = pool_ops_row_after_task(ctx->w, &ctx->first->pool.set, task);

    row.fetching = (struct ulid){0};
    row.unfit = false;
    row.final_failed =
        task->failures && (task->kind == TASK_SNAPSHOT_FINAL ||
                           (task->kind == TASK_SNAPSHOT_MOVE && ctx->w->context->leaving));
    pool_ops_write_row(ctx->w, &ctx->first->pool.set, &row);
}

static enum task_state open_set(const struct set_ctx *ctx)
{
    const struct volume_pool *pool = &ctx->first->pool;
    struct task *task =
        get_task(ctx, ctx->renamed_dir ? TASK_OPEN_RENAMED : TASK_OPEN, &pool->generation);

    copy_health_report(ctx->w, ctx->first, task);
    if (task->state == TASK_DONE && fencing_is_pool_open(ctx->w->context, ctx->first))
        return TASK_DONE;
    publish_outcome(ctx, task);
    if (pool_ops_is_task_due(ctx->w, task))
        pool_ops_start_task(ctx->w, task,
                            &(struct pool_order){.task = POOL_TASK_OPEN,
                                                 .set = pool->set,
                                                 .generation = pool->generation,
                                                 .snapshot.id = pool->base,
                                                 .volumes = ctx->volumes,
                                                 .volumes_n = ctx->volumes_n,
                                                 .sync.offer.session = pool->base_session},
                            /* from= */ NULL);
    return task->state;
}

/* ---- snapshots ---- */

/* Adds the snapshots that `node` needs to `keep`. A host without a snapshot of this generation may share only the
 * generation's base with this host. */
static void keep_snapshots_for(const struct set_ctx *ctx, const struct ulid *node,
                               struct ulid *keep, uint32_t *n)
{
    struct copy_row row = read_row(ctx, node);

    keep[(*n)++] = row.snapshot.id;
    keep[(*n)++] = row.fetching;
    if (!ulid_equal(&row.snapshot.generation, &ctx->first->pool.generation))
        keep[(*n)++] = ctx->first->pool.base;
}

static_assert(
    POOL_ORDER_KEEP_MAX_ITEMS >= 3 * (VOLUME_POOL_STANDBYS_MAX_ITEMS + 2) + REPLICA_PARENTS_MAX,
    "an order keeps the snapshots of the home, its standbys, the target of a move and a standby cluster");

/* Marks every snapshot so far as outdated. Otherwise a failover would silently undo a restore or an import. */
static void outdate_snapshots(const struct set_ctx *ctx)
{
    struct copy_row row = read_row(ctx, &ctx->first->home);

    row.restored = turn_ulid(ctx->w->turn);
    pool_ops_write_row(ctx->w, &ctx->first->pool.set, &row);
}

static bool is_between(const struct ulid *id, const struct ulid *low, const struct ulid *high)
{
    return ulid_compare(low, id) < 0 && ulid_compare(id, high) < 0;
}

/* A mark from a clock that was ahead would outdate every snapshot to come. It moves to the present once no copy is
 * left that only its date excludes. */
static void redate_future_restore(const struct set_ctx *ctx, const struct copy_row *own)
{
    const struct catalog *c = &ctx->w->context->catalog;
    const struct ulid *last = &ctx->w->turn->ulids->last;

    if (ulid_ms(&own->restored) <= ctx->now_ms || ulid_compare(&own->restored, last) <= 0 ||
        is_between(&own->snapshot.id, last, &own->restored))
        return;
    STANDBYS_FOREACH (id, c, ctx->first) {
        struct copy_row row = standbys_read_row(c, ctx->first, id, &ctx->w->draft.mem);

        if (is_between(&row.snapshot.id, last, &own->restored))
            return;
    }
    outdate_snapshots(ctx);
}

static void take_snapshot(const struct set_ctx *ctx, struct task *task)
{
    const struct volume *v = ctx->first;
    struct ulid *keep = arena_array(&ctx->w->draft.mem, POOL_ORDER_KEEP_MAX_ITEMS, sizeof(*keep));
    struct pool_order order = {.task = POOL_TASK_SNAPSHOT,
                               .set = v->pool.set,
                               .generation = v->pool.generation,
                               .snapshot = {.id = turn_ulid(ctx->w->turn),
                                            .time_ms = ctx->now_ms,
                                            .taken_by = v->home,
                                            .generation = v->pool.generation,
                                            .volumes = ctx->volumes,
                                            .volumes_n = ctx->volumes_n,
                                            .final = task->kind == TASK_SNAPSHOT_FINAL},
                               .since_ms = pool_ops_task_result(ctx->w, task).since_ms,
                               .now_ms = cluster_time_now(ctx->w->turn->state) / KITH_MS,
                               .keep = keep,
                               .for_realm = v->pool.realm.len > 0};

    if (task->kind == TASK_SNAPSHOT_MOVE) {
        order.snapshot.move = v->move;
        order.snapshot.final = ctx->w->context->leaving;
    }
    if (task->kind == TASK_SNAPSHOT_HANDOVER)
        order.snapshot.handover = task->key;
    sync_home_tag_snapshot(ctx->w, v, &order.snapshot);
    order.keep_n = replicas_list_parents(keep, ctx->w->turn->state, v);
    keep_snapshots_for(ctx, &v->home, keep, &order.keep_n);
    for (uint32_t k = 0; k < v->pool.standbys_n; k++)
        keep_snapshots_for(ctx, &v->pool.standbys[k], keep, &order.keep_n);
    if (!ulid_is_zero(&v->target))
        keep_snapshots_for(ctx, &v->target, keep, &order.keep_n);
    pool_ops_start_task(ctx->w, task, &order, /* from= */ NULL);
    if (ctx->filling) /* such a pass only shortens the first one with complete data */
        outdate_snapshots(ctx);
}

static bool is_being_restored(const struct set_ctx *ctx)
{
    const struct data_lock *lock = &ctx->w->context->data_lock;
    bool found = ulid_equal(&lock->copy_set, &ctx->first->pool.set);

    for (uint32_t k = 0; k < lock->volumes_n; k++) {
        const struct volume *v = volumes_get(ctx->w->draft.base, &lock->volumes[k]);

        found |= v && copy_set_has(ctx->first, v);
    }
    return found && lock->mode == DATA_LOCK_REPLACE && !lock->labelled;
}

static void outdate_copies_once(const struct set_ctx *ctx)
{
    struct task *marker = get_task(ctx, TASK_RESTORE_MARKER, &ctx->first->pool.generation);

    if (marker->state != TASK_DONE)
        outdate_snapshots(ctx);
    marker->state = TASK_DONE;
}

/* The last writes of a service that has stopped need not wait for the interval. */
static bool has_become_idle(const struct set_ctx *ctx, const struct task *snapshot)
{
    const struct task *idle =
        ctx->mounted ? NULL : get_task(ctx, TASK_IDLE_TIMER, &ctx->first->pool.generation);

    return idle && snapshot->began_us < idle->updated_us &&
           volume_ctx_check_deadline(ctx->w, idle->updated_us + COPY_IDLE_DELAY);
}

bool copy_home_may_be_replaced(struct volume_ctx *w, const struct volume *first)
{
    const struct volume_pool *pool = &first->pool;
    const struct context *c = w->context;
    struct copy_row own = pool_ops_read_row(w, &c->self, &pool->set);

    if (own.thaw || !ulid_equal(&own.snapshot.generation, &pool->generation))
        return false;
    if (pool->fencing == VOLUME_FENCING_ON)
        return !c->pool_access.lease_until_us || c->pool_access.fencing_token > pool->term;
    if (!own.snapshot.final)
        return false;
    const struct task *opened =
        tasks_get(w->tasks, w->turn, TASK_OPEN, &pool->set, &pool->generation);

    return !volume_ctx_check_deadline(w, opened->updated_us + COPY_REBOOT_WAIT);
}

static void snapshot_regularly(const struct set_ctx *ctx)
{
    struct task *task = get_task(ctx, TASK_SNAPSHOT, &ctx->first->pool.generation);
    const struct copies_spec *policy = &ctx->first->pool.policy;
    kith_time interval_us = policy->interval_ms ? policy->interval_ms * KITH_MS
                            : policy->snapshots ? COPY_CLEANUP_INTERVAL
                                                : 0;
    struct copy_row own = pool_ops_row_after_task(ctx->w, &ctx->first->pool.set, task);
    kith_time cooldown_us = task->paused_us * COPY_PAUSE_FACTOR;

    /* Use the short interval if a move is under way, the writers have just stopped, a copy is damaged, or the last
     * snapshot predates a freeze, a restore, a session or the request for a takeover, or lacks a volume. */
    bool is_awaited = ctx->first->state == VOLUME_STATE_COPYING ||
                      (!ctx->filling && copy_is_before_restore(&own, &own.snapshot)) ||
                      (policy->interval_ms && has_become_idle(ctx, task)) ||
                      own.snapshot.time_ms < own.frozen_ms ||
                      ulid_compare(&own.snapshot.id, &ctx->realm.handover) < 0 ||
                      sync_home_awaits_snapshot(ctx->w, ctx->first, &own.snapshot) ||
                      copy_verify_awaits_snapshot(ctx->w, ctx->first, &own.snapshot.id) ||
                      !copy_is_complete(ctx->w->draft.base, ctx->first, &own.snapshot);

    if (ctx->filling)
        interval_us = kith_time_min(interval_us, COPY_FILL_INTERVAL);
    if (is_awaited)
        interval_us = kith_time_min(interval_us, COPY_MOVE_INTERVAL);
    if (ctx->first->state == VOLUME_STATE_COPYING)
        cooldown_us = task->paused_us * COPY_PAUSE_FACTOR_MOVING;
    publish_outcome(ctx, task);
    redate_future_restore(ctx, &own);
    if (interval_us && !copy_home_may_be_replaced(ctx->w, ctx->first) &&
        volume_ctx_check_deadline(ctx->w, task->updated_us + cooldown_us) &&
        (pool_ops_is_task_due(ctx->w, task) ||
         (task->state == TASK_DONE &&
          (is_awaited ? volume_ctx_check_deadline(ctx->w, task->began_us + interval_us)
                      : copy_idle_is_snapshot_due(ctx->w, ctx->first, task, interval_us)))))
        take_snapshot(ctx, task);
}

struct task *copy_home_move_task(struct volume_ctx *w, const struct volume *v)
{
    return tasks_get(w->tasks, w->turn, TASK_SNAPSHOT_MOVE, &v->pool.set, &v->move);
}

static void snapshot_once(const struct set_ctx *ctx, struct task *task)
{
    publish_outcome(ctx, task);
    if (task->state == TASK_NEW)
        take_snapshot(ctx, task);
}

/* Returns whether the shutdown must keep waiting. */
static bool send_final_snapshot(const struct set_ctx *ctx)
{
    const struct volume_pool *pool = &ctx->first->pool;
    struct task *task = get_task(ctx, TASK_SNAPSHOT_FINAL, &pool->generation);
    bool must_wait = task->state != TASK_DONE && task->state != TASK_FAILED;

    snapshot_once(ctx, task);
    for (uint32_t k = 0; task->state == TASK_DONE && k < pool->standbys_n; k++) {
        struct copy_snapshot final = pool_ops_task_result(ctx->w, task).snapshot;
        struct copy_row row = read_row(ctx, &pool->standbys[k]);

        must_wait |= node_is_alive(&ctx->w->context->catalog, &pool->standbys[k]) &&
                     !ulid_equal(&row.snapshot.id, &final.id);
    }
    return must_wait && !volume_ctx_check_deadline(ctx->w, task->updated_us + COPY_FINAL_TIMEOUT);
}

/* Returns whether a shutdown has to wait. No snapshot is taken while directories are being replaced. */
static bool take_snapshots(const struct set_ctx *ctx)
{
    const struct context *c = ctx->w->context;
    bool stopping = (c->leaving && c->pool_access.handover_ended) || c->halting;
    bool stopped = ctx->first->state == VOLUME_STATE_STOPPED;

    if (ctx->filling || is_being_restored(ctx))
        outdate_copies_once(ctx);
    if (stopped)
        snapshot_once(ctx, copy_home_move_task(ctx->w, ctx->first));
    if (stopped || ctx->switching || c->data_lock.mode == DATA_LOCK_REPLACE)
        return stopping &&
               !volume_ctx_check_deadline(
                   ctx->w, get_task(ctx, TASK_WAIT_TIMER, &ctx->first->move)->updated_us +
                               COPY_FINAL_TIMEOUT);
    if (stopping && !ctx->mounted)
        return send_final_snapshot(ctx);
    if (ctx->realm.handing_over && !ctx->mounted)
        snapshot_once(ctx, get_task(ctx, TASK_SNAPSHOT_HANDOVER, &ctx->realm.handover));
    else if (!replicas_is_superseded(ctx->w->turn->state, ctx->first))
        snapshot_regularly(ctx);
    return stopping;
}

/* ---- standbys ---- */

enum standby_health {
    /* Removed from the cluster, or down with a copy too old to keep. */
    STANDBY_GONE,
    /* Down, without a recent copy. */
    STANDBY_ABSENT,
    /* Drained, unable to run the services, or in error without a recent copy. */
    STANDBY_FAILING,
    /* Up and catching up, or down with a recent copy. */
    STANDBY_USABLE,
    /* Up, with a verified and recent copy: of this generation, and within the policy's maximum data loss. */
    STANDBY_CURRENT
};

/* A standby that reboots, or fails once, is not replaced while its copy could still be promoted. The copy of an
 * unchanged volume stays current, so there the duration of the absence counts. */
static enum standby_health classify_standby(const struct set_ctx *ctx,
                                            const struct volume_pool *pool, const struct ulid *node)
{
    const struct context *c = ctx->w->context;
    const struct member *m = members_get(c->catalog.members, node);
    struct copy_row row = read_row(ctx, node);
    uint64_t age_ms = copy_age_ms(&row.snapshot, ctx->now_ms);

    if (!m || m->forgotten)
        return STANDBY_GONE;
    bool is_down = !node_is_alive(&c->catalog, node);
    int64_t down_ms = is_down ? ctx->now_ms - m->changed_wall_us / KITH_MS : 0;

    if (down_ms > 0 && (uint64_t)down_ms > age_ms)
        age_ms = (uint64_t)down_ms;
    bool recent = ulid_equal(&row.snapshot.generation, &pool->generation) &&
                  age_ms <= pool->policy.max_loss_ms;

    if (is_down)
        return recent                                   ? STANDBY_USABLE
               : age_ms < COPY_ABSENT_MAX_AGE / KITH_MS ? STANDBY_ABSENT
                                                        : STANDBY_GONE;
    if (drains_has(&c->drains, node) || row.unfit || row.check.persistent ||
        copy_status_find_disk_fault(&c->catalog, ctx->first, node, &ctx->w->draft.mem) ||
        (row.error.len && !recent))
        return STANDBY_FAILING;
    return recent && copy_verify_is_trusted(ctx->w, &row) ? STANDBY_CURRENT : STANDBY_USABLE;
}

static uint32_t count_copies(const struct volume_ctx *w, const struct ulid *node)
{
    const struct volume *v;
    uint32_t count = 0;

    VOLUMES_FOREACH (v, w)
        count += copy_is_standby(v, node) || ulid_equal(&v->home, node);
    return count;
}

/* Whether the host's pool lacks btrfs. This is known only for hosts that take part in some set. */
static bool has_plain_pool(struct volume_ctx *w, const struct ulid *node)
{
    const struct state *state = w->turn->state;
    struct copy_row found;
    struct wire_error err;

    for (const struct row *row = state_first(state, TABLE_ID_COPY, ulid_bytes(node)); row;
         row = state_next(state, row, ulid_bytes(node))) {
        if (copy_row_decode(&found, row->value, &w->draft.mem, &err) == 0 && !found.unchanged_n)
            return found.fallback.len > 0;
    }
    return false;
}

/* Picks the eligible host that stores the fewest volumes. Returns false if there is none. */
static bool find_standby(const struct set_ctx *ctx, const struct volume_group *group,
                         struct ulid *ret)
{
    const struct members *all = ctx->w->context->catalog.members;
    uint32_t fewest = UINT32_MAX;

    for (const struct member *m = members_first(all); m; m = members_next(all, m)) {
        uint32_t count = count_copies(ctx->w, &m->id);

        if (has_plain_pool(ctx->w, &m->id)) /* rank it after all hosts with btrfs */
            count += ctx->w->draft.base->count + 1;

        if (count < fewest && !copy_is_standby(ctx->first, &m->id) &&
            volume_ctx_is_candidate(ctx->w, group, &ctx->first->home, &m->id)) {
            fewest = count;
            *ret = m->id;
        }
    }
    return fewest != UINT32_MAX;
}

/* A live standby is dropped only when enough others have a recent copy. */
static void choose_standbys(const struct set_ctx *ctx, const struct volume_group *group,
                            struct volume_pool *pool)
{
    struct ulid *standbys =
        arena_array(&ctx->w->draft.mem, VOLUME_POOL_STANDBYS_MAX_ITEMS, sizeof(*standbys));
    enum standby_health health[VOLUME_POOL_STANDBYS_MAX_ITEMS];
    uint32_t n = 0, failing = 0, usable = 0, current = 0, current_kept = 0;
    struct ulid synchronous = read_row(ctx, &ctx->first->home).sync.offer.standby;

    if (ulid_is_zero(&synchronous))
        synchronous = pool->sync.standby;
    if (copy_is_standby(ctx->first, &synchronous)) /* the first ones are kept */
        pool_ops_swap_standby(ctx->w, pool, &synchronous, &synchronous);
    for (uint32_t k = 0; k < pool->standbys_n; k++) {
        health[k] = classify_standby(ctx, pool, &pool->standbys[k]);
        current += health[k] == STANDBY_CURRENT;
    }
    for (uint32_t k = 0; k < pool->standbys_n; k++) {
        bool needed = health[k] >= STANDBY_USABLE && current_kept < pool->policy.count;

        if (health[k] == STANDBY_GONE ||
            (!needed && health[k] != STANDBY_ABSENT && current_kept >= pool->policy.count) ||
            (health[k] == STANDBY_FAILING && current >= pool->policy.count))
            continue;
        current_kept += health[k] == STANDBY_CURRENT;
        usable += health[k] >= STANDBY_USABLE;
        failing += health[k] == STANDBY_FAILING;
        standbys[n++] = pool->standbys[k];
    }
    if (usable < pool->policy.count && failing <= pool->policy.count + COPY_FAILING_MARGIN &&
        n < VOLUME_POOL_STANDBYS_MAX_ITEMS)
        n += find_standby(ctx, group, &standbys[n]);
    pool->standbys = standbys;
    pool->standbys_n = n;
}

/* ---- automatic failover ---- */

/* Whether the lease is enforced on every writer, even if this daemon crashes. */
static bool is_lease_enforced(const struct set_ctx *ctx)
{
    struct volume_ctx *w = ctx->w;
    struct task *task = get_task(ctx, TASK_FLUSH_ROWS, &ctx->first->pool.generation);

    if (task->state == TASK_NEW)
        task_set_running(task, preflight_start(w->context, w->turn, /* spec= */ NULL));
    return task->state == TASK_DONE &&
           w->context->pool_access.fencing_token <= ctx->first->pool.term &&
           w->lease->granted_us > task->updated_us &&
           volume_ctx_check_deadline(
               w, get_task(ctx, TASK_ARMING_TIMER, &ctx->first->pool.generation)->updated_us +
                      LEASE_PROPAGATION);
}

/* Automatic failover requires fencing, which goes from OFF to ARMING once this host holds the write lease, and to ON
 * once the lease is enforced (write_lease.h). */
static void reconcile_fencing(const struct set_ctx *ctx, struct volume_pool *pool)
{
    const struct context *c = ctx->w->context;
    /* A host that was downgraded would promote a copy without its WAL. */
    bool wants_failover =
        pool->policy.count && !pool->policy.manual && c->catalog.voters.n >= COPY_VOTERS_MIN &&
        (!pool->policy.sync || members_feature_level(c->catalog.members) >= FEATURE_RESILIENCE);
    bool has_lease =
        (wants_failover || pool->fencing != VOLUME_FENCING_OFF) && write_lease_renew(ctx->w);
    bool lease_enforced = pool->fencing == VOLUME_FENCING_ARMING && is_lease_enforced(ctx);

    if (has_lease && c->pool_access.fencing_token > pool->term &&
        !copy_withdrawal_applies(ctx->w, ctx->first))
        pool->term = c->pool_access.fencing_token;
    if (!wants_failover)
        pool->fencing = VOLUME_FENCING_OFF;
    else if (has_lease && pool->fencing == VOLUME_FENCING_OFF)
        pool->fencing = VOLUME_FENCING_ARMING;
    else if (has_lease && lease_enforced)
        pool->fencing = VOLUME_FENCING_ON;
}

static bool is_same_pool(const struct volume_pool *a, const struct volume_pool *b)
{
    struct buf x = {0}, y = {0};

    volume_pool_encode(&x, a);
    volume_pool_encode(&y, b);
    bool same = bytes_equal(buf_bytes(&x), buf_bytes(&y));

    buf_deinit(&x);
    buf_deinit(&y);
    return same;
}

/* A set stays in its realm while no service mounts it, so that `kith down` keeps its replica. A host may learn of a
 * takeover later than of its volumes, so only the row of an active realm takes a set out. */
static void reconcile_realm(const struct set_ctx *ctx, const struct volume_group *group,
                            struct volume_pool *pool)
{
    const struct catalog *c = &ctx->w->context->catalog;
    struct realm realm;

    if (ctx->realm.interval_ms && (!realm_is_active_here(&ctx->realm) || !group->services_n))
        return;
    if (!replicas_find_group_realm(c, group, &realm, &ctx->w->draft.mem))
        realm = (struct realm){0};
    if (bytes_equal(pool->realm, realm.name) && pool->realm_epoch >= realm.row.role_epoch)
        return;
    pool->realm = realm.name;
    pool->realm_epoch = realm.row.epoch;
}

static void reconcile_pool(const struct set_ctx *ctx)
{
    struct volume_ctx *w = ctx->w;
    const struct catalog *c = &w->context->catalog;
    struct volume_group group = volumes_group(c, ctx->first->name, &w->draft.mem);
    struct copies_spec policy = copy_policy_of(c, &group);
    struct volume_pool pool = ctx->first->pool;
    bool has_fault = copy_status_find_home_fault(c, ctx->first, &w->draft.mem) != NULL;

    if (copy_policy_needs_pool(&policy))
        pool.policy = policy;
    else if (ctx->realm.interval_ms &&
             (!pool.policy.count || ctx->realm.interval_ms < pool.policy.interval_ms))
        pool.policy.interval_ms = ctx->realm.interval_ms; /* no service mounts the set */
    if (!has_fault || (!ulid_equal(&pool.promote, &c->self) &&
                       !copy_status_can_serve(c, w->turn, ctx->first, &pool.promote)))
        pool.promote = (struct ulid){0};
    reconcile_realm(ctx, &group, &pool);
    reconcile_fencing(ctx, &pool);
    if (!volume_is_moving(ctx->first) && !w->context->leaving &&
        !copy_status_find_ahead(c, ctx->first))
        choose_standbys(ctx, &group, &pool);
    /* A step of a move in the same draft has changed the pool already. */
    if (!is_same_pool(&pool, &ctx->first->pool) && !volume_draft_is_edited(&w->draft, ctx->first))
        pool_ops_update_set(w, ctx->first, &pool);
}

bool copy_home_reconcile(struct volume_ctx *w)
{
    struct context *c = w->context;
    struct buf open_generations = {0};
    const struct volume *v;
    bool must_wait = false;

    w->lease->delays_restart = false;
    w->lease->deadline_us = 0;
    HOME_SETS_FOREACH (v, w) {
        struct set_ctx ctx = make_set_ctx(w, v);
        enum task_state opening = open_set(&ctx);

        reconcile_pool(&ctx);
        must_wait |= c->leaving && opening == TASK_RUNNING;
        if (opening != TASK_DONE || copy_status_find_ahead(&c->catalog, v))
            continue;
        buf_append(&open_generations, v->pool.generation.b, sizeof(v->pool.generation.b));
        must_wait |= take_snapshots(&ctx);
    }
    c->dirty |=
        !bytes_equal(buf_bytes(&open_generations), buf_bytes(&c->pool_access.open_generations));
    buf_deinit(&c->pool_access.open_generations);
    c->pool_access.open_generations = open_generations;
    return must_wait;
}
