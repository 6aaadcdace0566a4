#include "core/control/storage/copy_home.h"

#include "core/control/catalog/service_status.h"
#include "core/control/host/mounting.h"
#include "core/control/host/preflight.h"
#include "core/control/storage/copy_pause.h"
#include "core/control/storage/copy_work.h"
#include "core/control/storage/write_lease.h"

/* Time for a lease renewal to reach the files that kith-run reads. */
#define LEASE_PROPAGATION (1 * KITH_SEC)

/* Context for processing one copy set. */
struct visit {
    struct volume_work *w;
    const struct volume *first;
    struct ulid *volumes; /* excludes switching volumes, whose location is unknown */
    uint32_t volumes_n;
    bool mounted, switching;
    /* A data directory that has been replaced, and so has a different path. */
    const struct volume *renamed;
    int64_t now_ms;
};

static struct visit make_visit(struct volume_work *w, const struct volume *first)
{
    struct visit visit = {
        .w = w,
        .first = first,
        .volumes = arena_array(&w->draft.mem, COPY_SNAPSHOT_VOLUMES_MAX_ITEMS, sizeof(struct ulid)),
        .now_ms = w->turn->wall_us / KITH_MS};
    const struct volume *v;

    SET_FOREACH(v, w, first)
    {
        visit.mounted |= mounting_is_used(w->locals, v->name);
        if (volume_is_directory(v->name) && !volume_directory_is_current(v->name))
            visit.renamed = v;
        visit.switching |= v->state == VOLUME_STATE_SWITCHING;
        if (v->state != VOLUME_STATE_SWITCHING && visit.volumes_n < COPY_SNAPSHOT_VOLUMES_MAX_ITEMS)
            visit.volumes[visit.volumes_n++] = v->id;
    }
    return visit;
}

static struct copy_row read_row(const struct visit *visit, const struct ulid *node)
{
    return copy_work_read(visit->w, node, &visit->first->pool.set);
}

static struct task *get_task(const struct visit *visit, enum task_kind kind, const struct ulid *key)
{
    return tasks_get(visit->w->tasks, visit->w->turn, kind, &visit->first->pool.set, key);
}

static void publish_outcome(const struct visit *visit, const struct task *task)
{
    struct copy_row row = copy_work_updated_row(visit->w, &visit->first->pool.set, task);

    row.fetching = (struct ulid){0};
    row.unfit = false;
    row.final_failed = task->kind == TASK_SNAPSHOT_FINAL && task->failures;
    copy_work_write(visit->w, &visit->first->pool.set, &row);
}

static enum task_state open_set(const struct visit *visit)
{
    const struct volume_pool *pool = &visit->first->pool;
    struct task *task =
        get_task(visit, visit->renamed ? TASK_OPEN_RENAMED : TASK_OPEN, &pool->generation);

    if (task->state == TASK_DONE)
        return TASK_DONE;
    publish_outcome(visit, task);
    if (copy_work_may_try(visit->w, task))
        copy_work_run(visit->w, task,
                      &(struct pool_order){.task = POOL_TASK_OPEN,
                                           .set = pool->set,
                                           .generation = pool->generation,
                                           .snapshot.id = pool->base,
                                           .volumes = visit->volumes,
                                           .volumes_n = visit->volumes_n},
                      /* from= */ NULL);
    return task->state;
}

/* ---- snapshots ---- */

/* Adds the snapshots that `node` needs to `keep`. A host without a snapshot of this generation may share only the
 * generation's base with this host. */
static void keep_snapshots_for(const struct visit *visit, const struct ulid *node,
                               struct ulid *keep, uint32_t *n)
{
    struct copy_row row = read_row(visit, node);

    keep[(*n)++] = row.snapshot.id;
    keep[(*n)++] = row.fetching;
    if (!ulid_equal(&row.snapshot.generation, &visit->first->pool.generation))
        keep[(*n)++] = visit->first->pool.base;
}

_Static_assert(POOL_ORDER_KEEP_MAX_ITEMS >= 3 * (VOLUME_POOL_STANDBYS_MAX_ITEMS + 2),
               "an order keeps the snapshots of the home, its standbys and the target of a move");

static void take_snapshot(const struct visit *visit, struct task *task)
{
    const struct volume *v = visit->first;
    struct ulid *keep = arena_array(&visit->w->draft.mem, POOL_ORDER_KEEP_MAX_ITEMS, sizeof(*keep));
    struct pool_order order = {.task = POOL_TASK_SNAPSHOT,
                               .set = v->pool.set,
                               .generation = v->pool.generation,
                               .snapshot = {.id = turn_ulid(visit->w->turn),
                                            .time_ms = visit->now_ms,
                                            .generation = v->pool.generation,
                                            .volumes = visit->volumes,
                                            .volumes_n = visit->volumes_n,
                                            .final = task->kind == TASK_SNAPSHOT_FINAL},
                               .keep = keep};

    if (task->kind == TASK_SNAPSHOT_MOVE)
        order.snapshot.move = v->move;
    keep_snapshots_for(visit, &v->home, keep, &order.keep_n);
    for (uint32_t k = 0; k < v->pool.standbys_n; k++)
        keep_snapshots_for(visit, &v->pool.standbys[k], keep, &order.keep_n);
    if (!ulid_is_zero(&v->target))
        keep_snapshots_for(visit, &v->target, keep, &order.keep_n);
    copy_work_run(visit->w, task, &order, /* from= */ NULL);
}

static bool is_being_restored(const struct visit *visit)
{
    const struct data_lock *lock = &visit->w->context->data_lock;
    bool found = ulid_equal(&lock->copy_set, &visit->first->pool.set);

    for (uint32_t k = 0; k < lock->volumes_n; k++) {
        const struct volume *v = volumes_get(visit->w->draft.base, &lock->volumes[k]);

        found |= v && copy_set_has(visit->first, v);
    }
    return found && lock->mode == DATA_LOCK_REPLACE && !lock->labelled;
}

/* Marks the existing copies as outdated. Otherwise a failover would silently undo the restore. */
static void outdate_copies(const struct visit *visit)
{
    struct task *once = get_task(visit, TASK_RESTORING, &visit->first->pool.generation);
    struct copy_row row = read_row(visit, &visit->first->home);

    if (once->state == TASK_DONE)
        return;
    once->state = TASK_DONE;
    row.restored = turn_ulid(visit->w->turn);
    copy_work_write(visit->w, &visit->first->pool.set, &row);
}

/* The last writes of a service that has stopped need not wait for the interval. */
static bool has_become_idle(const struct visit *visit, const struct task *snapshot)
{
    const struct task *idle =
        visit->mounted ? NULL : get_task(visit, TASK_IDLE, &visit->first->pool.generation);

    return idle && snapshot->began_us < idle->updated_us &&
           volume_work_is_due(visit->w, idle->updated_us + COPY_IDLE);
}

bool copy_home_may_be_replaced(struct volume_work *w, const struct volume *first)
{
    const struct volume_pool *pool = &first->pool;
    const struct context *c = w->context;
    struct copy_snapshot last = copy_work_read(w, &c->self, &pool->set).snapshot;

    if (!last.final || !ulid_equal(&last.generation, &pool->generation))
        return false;
    if (pool->fencing == VOLUME_FENCING_ON)
        return !c->pool.lease_until_us || c->pool.fence > pool->term;
    const struct task *opened =
        tasks_get(w->tasks, w->turn, TASK_OPEN, &pool->set, &pool->generation);

    return !volume_work_is_due(w, opened->updated_us + COPY_RETURN_WAIT);
}

static void snapshot_regularly(const struct visit *visit)
{
    struct task *task = get_task(visit, TASK_SNAPSHOT, &visit->first->pool.generation);
    const struct copies_spec *policy = &visit->first->pool.policy;
    kith_time every_us = policy->count       ? policy->every_ms * KITH_MS
                         : policy->snapshots ? COPY_CLEANUP_EVERY
                                             : 0;
    struct copy_row own = copy_work_updated_row(visit->w, &visit->first->pool.set, task);
    kith_time cooldown_us = task->paused_us * COPY_PAUSE_FACTOR;

    /* Use the short interval if a move is under way, the writers have just stopped, or the last snapshot predates a
     * restore or lacks a volume. */
    if (visit->first->state == VOLUME_STATE_COPYING ||
        copy_is_before_restore(&own, &own.snapshot) ||
        (policy->count && has_become_idle(visit, task)) ||
        !copy_is_complete(visit->w->draft.base, visit->first, &own.snapshot))
        every_us = kith_time_min(every_us, COPY_MOVE_EVERY);
    if (visit->first->state == VOLUME_STATE_COPYING)
        cooldown_us = task->paused_us * COPY_PAUSE_FACTOR_MOVING;
    publish_outcome(visit, task);
    if (every_us && !copy_home_may_be_replaced(visit->w, visit->first) &&
        volume_work_is_due(visit->w, task->updated_us + cooldown_us) &&
        (copy_work_may_try(visit->w, task) ||
         (task->state == TASK_DONE && volume_work_is_due(visit->w, task->began_us + every_us))))
        take_snapshot(visit, task);
}

struct task *copy_home_move_task(struct volume_work *w, const struct volume *v)
{
    return tasks_get(w->tasks, w->turn, TASK_SNAPSHOT_MOVE, &v->pool.set, &v->move);
}

static void snapshot_once(const struct visit *visit, struct task *task)
{
    publish_outcome(visit, task);
    if (task->state == TASK_NEW)
        take_snapshot(visit, task);
}

/* Returns whether the shutdown must keep waiting. */
static bool send_final_snapshot(const struct visit *visit)
{
    const struct volume_pool *pool = &visit->first->pool;
    struct task *task = get_task(visit, TASK_SNAPSHOT_FINAL, &pool->generation);
    bool waits = task->state != TASK_DONE && task->state != TASK_FAILED;

    snapshot_once(visit, task);
    for (uint32_t k = 0; task->state == TASK_DONE && k < pool->standbys_n; k++) {
        struct copy_snapshot final = copy_work_result(visit->w, task).snapshot;
        struct copy_row row = read_row(visit, &pool->standbys[k]);

        waits |= node_is_alive(&visit->w->context->catalog, &pool->standbys[k]) &&
                 !ulid_equal(&row.snapshot.id, &final.id);
    }
    return waits && !volume_work_is_due(visit->w, task->updated_us + COPY_FINAL_WAIT);
}

/* Returns whether a shutdown has to wait. No snapshot is taken while directories are being replaced. */
static bool take_snapshots(const struct visit *visit)
{
    const struct context *c = visit->w->context;
    bool stopping = c->leaving || c->halting;
    bool stopped = visit->first->state == VOLUME_STATE_STOPPED;

    if (is_being_restored(visit))
        outdate_copies(visit);
    if (stopped)
        snapshot_once(visit, copy_home_move_task(visit->w, visit->first));
    if (stopped || visit->switching || c->data_lock.mode == DATA_LOCK_REPLACE)
        return stopping &&
               !volume_work_is_due(visit->w,
                                   get_task(visit, TASK_WAIT, &visit->first->move)->updated_us +
                                       COPY_FINAL_WAIT);
    if (stopping && !visit->mounted)
        return send_final_snapshot(visit);
    snapshot_regularly(visit);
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
    /* Up, with a recent copy: of this generation, and within the policy's maximum data loss. */
    STANDBY_CURRENT
};

/* A standby that reboots, or fails once, is not replaced while its copy could still be promoted. */
static enum standby_health classify_standby(const struct visit *visit,
                                            const struct volume_pool *pool, const struct ulid *node)
{
    const struct context *c = visit->w->context;
    const struct member *m = members_get(c->catalog.members, node);
    struct copy_row row = read_row(visit, node);
    uint64_t age_ms = copy_age_ms(&row.snapshot, visit->now_ms);
    bool recent = ulid_equal(&row.snapshot.generation, &pool->generation) &&
                  age_ms <= pool->policy.max_loss_ms;

    if (!m || m->forgotten)
        return STANDBY_GONE;
    if (!node_is_alive(&c->catalog, node))
        return recent                                ? STANDBY_USABLE
               : age_ms < COPY_KEEP_ABSENT / KITH_MS ? STANDBY_ABSENT
                                                     : STANDBY_GONE;
    if (drains_has(&c->drains, node) || row.unfit || (row.error.len && !recent))
        return STANDBY_FAILING;
    return recent ? STANDBY_CURRENT : STANDBY_USABLE;
}

static uint32_t count_copies(const struct volume_work *w, const struct ulid *node)
{
    const struct volume *v;
    uint32_t count = 0;

    VOLUMES_FOREACH (v, w)
        count += copy_is_standby(v, node) || ulid_equal(&v->home, node);
    return count;
}

/* Whether the host's pool lacks btrfs. This is known only for hosts that take part in some set. */
static bool has_plain_pool(struct volume_work *w, const struct ulid *node)
{
    const struct row *row = state_first(w->turn->state, TABLE_ID_COPY, ulid_bytes(node));
    struct copy_row found;
    struct wire_error err;

    return row && copy_row_decode(&found, row->value, &w->draft.mem, &err) == 0 &&
           found.fallback.len;
}

/* Picks the eligible host that stores the fewest volumes. Returns false if there is none. */
static bool find_standby(const struct visit *visit, const struct volume_group *group,
                         struct ulid *ret)
{
    const struct members *all = visit->w->context->catalog.members;
    uint32_t fewest = UINT32_MAX;

    for (const struct member *m = members_first(all); m; m = members_next(all, m)) {
        uint32_t count = count_copies(visit->w, &m->id);

        if (has_plain_pool(visit->w, &m->id)) /* rank it after all hosts with btrfs */
            count += visit->w->draft.base->count + 1;

        if (count < fewest && !copy_is_standby(visit->first, &m->id) &&
            volume_work_is_candidate(visit->w, group, &visit->first->home, &m->id)) {
            fewest = count;
            *ret = m->id;
        }
    }
    return fewest != UINT32_MAX;
}

/* A live standby is dropped only when enough others have a recent copy. */
static void choose_standbys(const struct visit *visit, const struct volume_group *group,
                            struct volume_pool *pool)
{
    struct ulid *all =
        arena_array(&visit->w->draft.mem, VOLUME_POOL_STANDBYS_MAX_ITEMS, sizeof(*all));
    enum standby_health health[VOLUME_POOL_STANDBYS_MAX_ITEMS];
    uint32_t n = 0, failing = 0, usable = 0, current = 0, chosen = 0;

    for (uint32_t k = 0; k < pool->standbys_n; k++) {
        health[k] = classify_standby(visit, pool, &pool->standbys[k]);
        current += health[k] == STANDBY_CURRENT;
    }
    for (uint32_t k = 0; k < pool->standbys_n; k++) {
        bool needed = health[k] >= STANDBY_USABLE && chosen < pool->policy.count;

        if (health[k] == STANDBY_GONE ||
            (!needed && health[k] != STANDBY_ABSENT && chosen >= pool->policy.count) ||
            (health[k] == STANDBY_FAILING && current >= pool->policy.count))
            continue;
        chosen += health[k] == STANDBY_CURRENT;
        usable += health[k] >= STANDBY_USABLE;
        failing += health[k] == STANDBY_FAILING;
        all[n++] = pool->standbys[k];
    }
    if (usable < pool->policy.count && failing <= pool->policy.count + COPY_FAILING_MARGIN &&
        n < VOLUME_POOL_STANDBYS_MAX_ITEMS)
        n += find_standby(visit, group, &all[n]);
    pool->standbys = all;
    pool->standbys_n = n;
}

/* ---- automatic failover ---- */

/* Whether the lease is enforced on every writer, even if this daemon crashes. */
static bool is_armed(const struct visit *visit)
{
    struct volume_work *w = visit->w;
    struct task *task = get_task(visit, TASK_FLUSH, &visit->first->pool.generation);

    if (task->state == TASK_NEW)
        task_set_running(task, preflight_start(w->context, w->turn, /* spec= */ NULL));
    return task->state == TASK_DONE && w->context->pool.fence <= visit->first->pool.term &&
           w->lease->granted_us > task->updated_us &&
           volume_work_is_due(w, w->lease->granted_us + LEASE_PROPAGATION);
}

/* Automatic failover requires fencing, which goes from OFF to ARMING once this host holds the write lease, and to ON
 * once the lease is enforced (write_lease.h). */
static void reconcile_fencing(const struct visit *visit, struct volume_pool *pool)
{
    const struct context *c = visit->w->context;
    bool wanted =
        pool->policy.count && !pool->policy.manual && c->catalog.voters.n >= COPY_VOTERS_MIN;
    bool has_lease = (wanted || pool->fencing != VOLUME_FENCING_OFF) && write_lease_renew(visit->w);
    bool armed = pool->fencing == VOLUME_FENCING_ARMING && is_armed(visit);

    if (has_lease && c->pool.fence > pool->term)
        pool->term = c->pool.fence;
    if (!wanted)
        pool->fencing = VOLUME_FENCING_OFF;
    else if (has_lease && pool->fencing == VOLUME_FENCING_OFF)
        pool->fencing = VOLUME_FENCING_ARMING;
    else if (has_lease && armed)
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

static void reconcile_pool(const struct visit *visit)
{
    struct volume_work *w = visit->w;
    const struct catalog *c = &w->context->catalog;
    struct volume_group group = volumes_group(c, visit->first->name, &w->draft.mem);
    struct copies_spec policy = copy_policy_of(c, &group);
    struct volume_pool pool = visit->first->pool;

    if (copy_policy_needs_pool(&policy))
        pool.policy = policy;
    pool.promote = (struct ulid){0};
    reconcile_fencing(visit, &pool);
    if (!volume_is_moving(visit->first) && !w->context->leaving)
        choose_standbys(visit, &group, &pool);
    /* A step of a move in the same draft has changed the pool already. */
    if (!is_same_pool(&pool, &visit->first->pool) &&
        !volume_draft_is_edited(&w->draft, visit->first))
        copy_work_set_pool(w, visit->first, &pool);
}

bool copy_home_reconcile(struct volume_work *w)
{
    struct context *c = w->context;
    struct buf open = {0};
    const struct volume *v;
    bool waits = false;

    VOLUMES_FOREACH (v, w) {
        if (!volume_is_pooled(v) || !ulid_equal(&v->home, &c->self) || copy_work_first(w, v) != v)
            continue;
        struct visit visit = make_visit(w, v);

        reconcile_pool(&visit);
        enum task_state opening = open_set(&visit);

        waits |= c->leaving && opening == TASK_RUNNING;
        if (opening != TASK_DONE)
            continue;
        buf_append(&open, v->pool.generation.b, sizeof(v->pool.generation.b));
        waits |= take_snapshots(&visit);
    }
    c->dirty |= !bytes_equal(buf_bytes(&open), buf_bytes(&c->pool.open_generations));
    buf_deinit(&c->pool.open_generations);
    c->pool.open_generations = open;
    return waits;
}
