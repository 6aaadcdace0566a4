#include "core/control/storage/copy_home.h"

#include "core/control/catalog/service_status.h"
#include "core/control/host/mounting.h"
#include "core/control/host/preflight.h"
#include "core/control/storage/copy_pause.h"
#include "core/control/storage/copy_work.h"
#include "core/control/storage/write_lease.h"

/* Time for a lease renewal to reach the files that kith-run reads. */
#define LEASE_HEARD (1 * KITH_SEC)

/* Context for processing one copy set. */
struct visit {
    struct volume_work *w;
    const struct volume *first;
    struct ulid *volumes; /* excludes switching volumes, whose location is unknown */
    uint32_t volumes_n;
    bool used, switching;
    /* A data directory that has been replaced, and so has a different path. */
    const struct volume *renamed;
    int64_t now_ms;
};

static struct visit visit_of(struct volume_work *w, const struct volume *first)
{
    struct visit at = {
        .w = w,
        .first = first,
        .volumes = arena_array(&w->draft.mem, COPY_SNAPSHOT_VOLUMES_MAX_ITEMS, sizeof(struct ulid)),
        .now_ms = w->turn->wall_us / KITH_MS};
    const struct volume *v;

    SET_FOREACH(v, w, first)
    {
        at.used |= mounting_is_used(w->locals, v->name);
        if (volume_is_directory(v->name) && !volume_directory_is_current(v->name))
            at.renamed = v;
        at.switching |= v->state == VOLUME_STATE_SWITCHING;
        if (v->state != VOLUME_STATE_SWITCHING && at.volumes_n < COPY_SNAPSHOT_VOLUMES_MAX_ITEMS)
            at.volumes[at.volumes_n++] = v->id;
    }
    return at;
}

static struct copy_row row_of(const struct visit *at, const struct ulid *node)
{
    return copy_work_row(at->w, node, &at->first->pool.set);
}

static struct task *task_of(const struct visit *at, enum task_kind kind, const struct ulid *key)
{
    return tasks_get(at->w->tasks, at->w->turn, kind, &at->first->pool.set, key);
}

static void publish(const struct visit *at, const struct task *task)
{
    struct copy_row row = copy_work_outcome(at->w, &at->first->pool.set, task);

    row.fetching = (struct ulid){0};
    row.unfit = false;
    row.final_failed = task->kind == TASK_SNAPSHOT_FINAL && task->failures;
    copy_work_write(at->w, &at->first->pool.set, &row);
}

static enum task_state open_set(const struct visit *at)
{
    const struct volume_pool *pool = &at->first->pool;
    struct task *task = task_of(at, at->renamed ? TASK_OPEN_RENAMED : TASK_OPEN, &pool->generation);

    if (task->state == TASK_DONE)
        return TASK_DONE;
    publish(at, task);
    if (copy_work_may_try(at->w, task))
        copy_work_run(at->w, task,
                      &(struct pool_order){.task = POOL_TASK_OPEN,
                                           .set = pool->set,
                                           .generation = pool->generation,
                                           .snapshot.id = pool->base,
                                           .volumes = at->volumes,
                                           .volumes_n = at->volumes_n},
                      /* from= */ NULL);
    return task->state;
}

/* ---- snapshots ---- */

/* Adds the snapshots that `node` needs to `keep`. A host without a snapshot of this generation may share only the
 * generation's base with this host. */
static void keep_for(const struct visit *at, const struct ulid *node, struct ulid *keep,
                     uint32_t *n)
{
    struct copy_row row = row_of(at, node);

    keep[(*n)++] = row.snapshot.id;
    keep[(*n)++] = row.fetching;
    if (!ulid_equal(&row.snapshot.generation, &at->first->pool.generation))
        keep[(*n)++] = at->first->pool.base;
}

_Static_assert(POOL_ORDER_KEEP_MAX_ITEMS >= 3 * (VOLUME_POOL_STANDBYS_MAX_ITEMS + 2),
               "an order keeps the snapshots of the home, its standbys and the target of a move");

static void take_snapshot(const struct visit *at, struct task *task)
{
    const struct volume *v = at->first;
    struct ulid *keep = arena_array(&at->w->draft.mem, POOL_ORDER_KEEP_MAX_ITEMS, sizeof(*keep));
    struct pool_order order = {.task = POOL_TASK_SNAPSHOT,
                               .set = v->pool.set,
                               .generation = v->pool.generation,
                               .snapshot = {.id = turn_ulid(at->w->turn),
                                            .time_ms = at->now_ms,
                                            .generation = v->pool.generation,
                                            .volumes = at->volumes,
                                            .volumes_n = at->volumes_n,
                                            .final = task->kind == TASK_SNAPSHOT_FINAL},
                               .keep = keep};

    if (task->kind == TASK_SNAPSHOT_LAST)
        order.snapshot.move = v->move;
    keep_for(at, &v->home, keep, &order.keep_n);
    for (uint32_t k = 0; k < v->pool.standbys_n; k++)
        keep_for(at, &v->pool.standbys[k], keep, &order.keep_n);
    if (!ulid_is_zero(&v->target))
        keep_for(at, &v->target, keep, &order.keep_n);
    copy_work_run(at->w, task, &order, /* from= */ NULL);
}

static bool is_restored(const struct visit *at)
{
    const struct data_lock *lock = &at->w->context->data_lock;
    bool found = ulid_equal(&lock->set, &at->first->pool.set);

    for (uint32_t k = 0; k < lock->volumes_n; k++) {
        const struct volume *v = volumes_get(at->w->draft.base, &lock->volumes[k]);

        found |= v && copy_set_has(at->first, v);
    }
    return found && lock->mode == DATA_LOCK_REPLACE && !lock->labelled;
}

/* Marks the existing copies as outdated. Otherwise a failover would silently undo the restore. */
static void outdate_copies(const struct visit *at)
{
    struct task *once = task_of(at, TASK_RESTORING, &at->first->pool.generation);
    struct copy_row row = row_of(at, &at->first->home);

    if (once->state == TASK_DONE)
        return;
    once->state = TASK_DONE;
    row.restored = turn_ulid(at->w->turn);
    copy_work_write(at->w, &at->first->pool.set, &row);
}

/* The last writes of a service that has stopped need not wait for the interval. */
static bool has_become_idle(const struct visit *at, const struct task *snapshot)
{
    const struct task *idle = at->used ? NULL : task_of(at, TASK_IDLE, &at->first->pool.generation);

    return idle && snapshot->began_us < idle->at_us &&
           volume_work_is_due(at->w, idle->at_us + COPY_IDLE);
}

bool copy_home_may_be_replaced(struct volume_work *w, const struct volume *first)
{
    const struct volume_pool *pool = &first->pool;
    const struct context *c = w->context;
    struct copy_snapshot last = copy_work_row(w, &c->self, &pool->set).snapshot;

    if (!last.final || !ulid_equal(&last.generation, &pool->generation))
        return false;
    if (pool->fencing == VOLUME_FENCING_ON)
        return !c->pool.until_us || c->pool.fence > pool->term;
    const struct task *opened =
        tasks_get(w->tasks, w->turn, TASK_OPEN, &pool->set, &pool->generation);

    return !volume_work_is_due(w, opened->at_us + COPY_RETURN_WAIT);
}

static void snapshot_regularly(const struct visit *at)
{
    struct task *task = task_of(at, TASK_SNAPSHOT, &at->first->pool.generation);
    const struct copies_spec *policy = &at->first->pool.policy;
    kith_time every_us = policy->count       ? policy->every_ms * KITH_MS
                         : policy->snapshots ? COPY_TIDY_EVERY
                                             : 0;
    struct copy_row own = copy_work_outcome(at->w, &at->first->pool.set, task);
    kith_time rest_us = task->paused_us * COPY_PAUSE_INTERVAL;

    if (at->first->state == VOLUME_STATE_COPYING || copy_is_before_restore(&own, &own.snapshot) ||
        (policy->count && has_become_idle(at, task)) ||
        !copy_is_complete(at->w->draft.base, at->first, &own.snapshot))
        every_us = kith_time_min(every_us, COPY_MOVE_EVERY);
    if (at->first->state == VOLUME_STATE_COPYING)
        rest_us = task->paused_us * COPY_PAUSE_INTERVAL_MOVING;
    publish(at, task);
    if (every_us && !copy_home_may_be_replaced(at->w, at->first) &&
        volume_work_is_due(at->w, task->at_us + rest_us) &&
        (copy_work_may_try(at->w, task) ||
         (task->state == TASK_DONE && volume_work_is_due(at->w, task->began_us + every_us))))
        take_snapshot(at, task);
}

struct task *copy_home_last_snapshot(struct volume_work *w, const struct volume *v)
{
    return tasks_get(w->tasks, w->turn, TASK_SNAPSHOT_LAST, &v->pool.set, &v->move);
}

static void snapshot_once(const struct visit *at, struct task *task)
{
    publish(at, task);
    if (task->state == TASK_NEW)
        take_snapshot(at, task);
}

/* Returns whether the shutdown must keep waiting. */
static bool send_final(const struct visit *at)
{
    const struct volume_pool *pool = &at->first->pool;
    struct task *task = task_of(at, TASK_SNAPSHOT_FINAL, &pool->generation);
    bool waits = task->state != TASK_DONE && task->state != TASK_FAILED;

    snapshot_once(at, task);
    for (uint32_t k = 0; task->state == TASK_DONE && k < pool->standbys_n; k++) {
        struct copy_snapshot final = copy_work_result(at->w, task).snapshot;
        struct copy_row row = row_of(at, &pool->standbys[k]);

        waits |= node_lives(&at->w->context->catalog, &pool->standbys[k]) &&
                 !ulid_equal(&row.snapshot.id, &final.id);
    }
    return waits && !volume_work_is_due(at->w, task->at_us + COPY_FINAL_WAIT);
}

/* Returns whether a shutdown has to wait. No snapshot is taken while directories are being replaced. */
static bool take_snapshots(const struct visit *at)
{
    const struct context *c = at->w->context;
    bool ends = c->leaving || c->halting;
    bool stopped = at->first->state == VOLUME_STATE_STOPPED;

    if (is_restored(at))
        outdate_copies(at);
    if (stopped)
        snapshot_once(at, copy_home_last_snapshot(at->w, at->first));
    if (stopped || at->switching || c->data_lock.mode == DATA_LOCK_REPLACE)
        return ends && !volume_work_is_due(at->w, task_of(at, TASK_WAIT, &at->first->move)->at_us +
                                                      COPY_FINAL_WAIT);
    if (ends && !at->used)
        return send_final(at);
    snapshot_regularly(at);
    return ends;
}

/* ---- standbys ---- */

enum standing { STANDING_GONE, STANDING_ABSENT, STANDING_POOR, STANDING_FIT, STANDING_CURRENT };

/* A standby that reboots, or fails once, is not replaced while its copy could still be promoted. */
static enum standing standing_of(const struct visit *at, const struct volume_pool *pool,
                                 const struct ulid *node)
{
    const struct context *c = at->w->context;
    const struct member *m = members_get(c->catalog.members, node);
    struct copy_row row = row_of(at, node);
    uint64_t age_ms = copy_age_ms(&row.snapshot, at->now_ms);
    bool recent = ulid_equal(&row.snapshot.generation, &pool->generation) &&
                  age_ms <= pool->policy.max_loss_ms;

    if (!m || m->forgotten)
        return STANDING_GONE;
    if (!node_lives(&c->catalog, node))
        return recent                                ? STANDING_FIT
               : age_ms < COPY_KEEP_ABSENT / KITH_MS ? STANDING_ABSENT
                                                     : STANDING_GONE;
    if (drains_has(&c->drains, node) || row.unfit || (row.error.len && !recent))
        return STANDING_POOR;
    return recent ? STANDING_CURRENT : STANDING_FIT;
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

static bool find_standby(const struct visit *at, const struct volume_group *group, struct ulid *ret)
{
    const struct members *all = at->w->context->catalog.members;
    uint32_t fewest = UINT32_MAX;

    for (const struct member *m = members_first(all); m; m = members_next(all, m)) {
        uint32_t count = count_copies(at->w, &m->id);

        if (has_plain_pool(at->w, &m->id)) /* rank it after all hosts with btrfs */
            count += at->w->draft.base->count + 1;

        if (count < fewest && !copy_is_standby(at->first, &m->id) &&
            volume_work_is_candidate(at->w, group, &at->first->home, &m->id)) {
            fewest = count;
            *ret = m->id;
        }
    }
    return fewest != UINT32_MAX;
}

/* A live standby is dropped only when enough others have a recent copy. */
static void choose_standbys(const struct visit *at, const struct volume_group *group,
                            struct volume_pool *pool)
{
    struct ulid *all = arena_array(&at->w->draft.mem, VOLUME_POOL_STANDBYS_MAX_ITEMS, sizeof(*all));
    enum standing standings[VOLUME_POOL_STANDBYS_MAX_ITEMS];
    uint32_t n = 0, poor = 0, fit = 0, current = 0, chosen = 0;

    for (uint32_t k = 0; k < pool->standbys_n; k++) {
        standings[k] = standing_of(at, pool, &pool->standbys[k]);
        current += standings[k] == STANDING_CURRENT;
    }
    for (uint32_t k = 0; k < pool->standbys_n; k++) {
        bool needed = standings[k] >= STANDING_FIT && chosen < pool->policy.count;

        if (standings[k] == STANDING_GONE ||
            (!needed && standings[k] != STANDING_ABSENT && chosen >= pool->policy.count) ||
            (standings[k] == STANDING_POOR && current >= pool->policy.count))
            continue;
        chosen += standings[k] == STANDING_CURRENT;
        fit += standings[k] >= STANDING_FIT;
        poor += standings[k] == STANDING_POOR;
        all[n++] = pool->standbys[k];
    }
    if (fit < pool->policy.count && poor <= pool->policy.count + COPY_POOR_SPARE &&
        n < VOLUME_POOL_STANDBYS_MAX_ITEMS)
        n += find_standby(at, group, &all[n]);
    pool->standbys = all;
    pool->standbys_n = n;
}

/* ---- automatic failover ---- */

/* Whether the lease is enforced on every writer, even if this daemon crashes. */
static bool is_armed(const struct visit *at)
{
    struct volume_work *w = at->w;
    struct task *task = task_of(at, TASK_FLUSH, &at->first->pool.generation);

    if (task->state == TASK_NEW)
        task_run(task, preflight_ask(w->context, w->turn, /* spec= */ NULL));
    return task->state == TASK_DONE && w->context->pool.fence <= at->first->pool.term &&
           w->lease->granted_us > task->at_us &&
           volume_work_is_due(w, w->lease->granted_us + LEASE_HEARD);
}

static void settle_fencing(const struct visit *at, struct volume_pool *pool)
{
    const struct context *c = at->w->context;
    bool wanted = pool->policy.count && !pool->policy.manual && c->catalog.voters.n >= COPY_VOTERS;
    bool held = (wanted || pool->fencing != VOLUME_FENCING_OFF) && write_lease_keep(at->w);
    bool armed = pool->fencing == VOLUME_FENCING_ARMING && is_armed(at);

    if (held && c->pool.fence > pool->term)
        pool->term = c->pool.fence;
    if (!wanted)
        pool->fencing = VOLUME_FENCING_OFF;
    else if (held && pool->fencing == VOLUME_FENCING_OFF)
        pool->fencing = VOLUME_FENCING_ARMING;
    else if (held && armed)
        pool->fencing = VOLUME_FENCING_ON;
}

static bool is_same(const struct volume_pool *a, const struct volume_pool *b)
{
    struct buf x = {0}, y = {0};

    volume_pool_encode(&x, a);
    volume_pool_encode(&y, b);
    bool same = bytes_equal(buf_bytes(&x), buf_bytes(&y));

    buf_deinit(&x);
    buf_deinit(&y);
    return same;
}

static void settle_pool(const struct visit *at)
{
    struct volume_work *w = at->w;
    const struct catalog *c = &w->context->catalog;
    struct volume_group group = volumes_group(c, at->first->name, &w->draft.mem);
    struct copies_spec policy = copy_policy_of(c, &group);
    struct volume_pool pool = at->first->pool;

    if (copy_policy_needs_pool(&policy))
        pool.policy = policy;
    pool.promote = (struct ulid){0};
    settle_fencing(at, &pool);
    if (!volume_is_moving(at->first) && !w->context->leaving)
        choose_standbys(at, &group, &pool);
    /* A step of a move in the same draft has changed the pool already. */
    if (!is_same(&pool, &at->first->pool) && !volume_draft_is_edited(&w->draft, at->first))
        copy_work_edit(w, at->first, &pool);
}

bool copy_home_settle(struct volume_work *w)
{
    struct context *c = w->context;
    struct buf open = {0};
    const struct volume *v;
    bool waits = false;

    VOLUMES_FOREACH (v, w) {
        if (!volume_is_pooled(v) || !ulid_equal(&v->home, &c->self) || copy_work_first(w, v) != v)
            continue;
        struct visit at = visit_of(w, v);

        settle_pool(&at);
        enum task_state opening = open_set(&at);

        waits |= c->leaving && opening == TASK_RUNNING;
        if (opening != TASK_DONE)
            continue;
        buf_append(&open, v->pool.generation.b, sizeof(v->pool.generation.b));
        waits |= take_snapshots(&at);
    }
    c->dirty |= !bytes_equal(buf_bytes(&open), buf_bytes(&c->pool.open));
    buf_deinit(&c->pool.open);
    c->pool.open = open;
    return waits;
}
