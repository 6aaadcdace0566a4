#include "daemon/transfer/pool_watch.h"

#include "core/wire/gen/backup.h"
#include "core/wire/gen/copy.h"
#include "core/wire/task_flags.h"
#include "lib/base/copy_limits.h"
#include "lib/os/clock.h"
#include "lib/os/disk_usage.h"
#include "lib/os/log.h"
#include "workload/runtime/storage_layout.h"

#include <unistd.h>

#define POLL_MIN_US   (250 * KITH_MS)
#define POLL_MAX_US   (10 * KITH_SEC)
#define GROW_RETRY_US (10 * KITH_SEC)
#define IMAGE_WAIT_US (1 * KITH_MIN)
#define BYTES_PER_US  1000 /* measure again before a writer at 1 GB/s could fill the pool */

#define AHEAD_MS        10000 /* keep space for writing this long at the present rate */
#define AHEAD_MAX       (UINT64_C(16) << 30)
#define AHEAD_RETRY_US  (2 * KITH_SEC)
#define FULL_BYTES      (UINT64_C(4) << 20)
#define SHRINK_DELAY_US (10 * KITH_MIN)
#define SHRINK_HURRY_US (30 * KITH_SEC) /* the delay while the disk is nearly full */

void pool_watch_begin(struct pool_watch *w, kith_time now_us)
{
    w->image_deadline_us = now_us + IMAGE_WAIT_US;
    if (!w->next_check_us)
        w->next_check_us = now_us + POLL_MIN_US;
}

/* A failure only delays the next attempt. The next replication pass reports why the pool cannot grow. */
static void on_grown(void *arg, const struct event_data_moved *e)
{
    struct pool_watch *w = arg;
    struct pool_result result;
    struct wire_error err;
    struct arena mem = {0};

    w->growing = false;
    if (e && (e->why.len || pool_result_decode(&result, e->result, &mem, &err) != 0 ||
              result.warning.len))
        w->retry_us = clock_now_us() + GROW_RETRY_US;
    arena_deinit(&mem);
}

static void on_shrunk(void *arg, const struct event_data_moved *e)
{
    struct pool_watch *w = arg;

    w->shrinking = false;
    if (!e)
        return;
    if (e->why.len && !w->shrink_failed)
        log_line(LOG_WARN_, "the pool has not shrunk: " BYTES_FMT "; retrying", BYTES_ARG(e->why));
    w->shrink_failed = e->why.len > 0;
    if (w->shrink_failed)
        w->needed_us = clock_now_us();
}

static void start_task(struct pool_watch *w, enum pool_task task, uint64_t bytes)
{
    struct helper_plan plan = *w->plan;
    struct buf order = {0};

    backup_order_encode(&order, &(struct backup_order){.task = BACKUP_TASK_POOL,
                                                       .pool = {.task = task, .bytes = bytes}});
    plan.order = buf_bytes(&order);
    plan.done = task == POOL_TASK_GROW ? on_grown : on_shrunk;
    plan.arg = w;
    helper_tasks_start(w->helpers, &plan);
    buf_deinit(&order);
}

/* A pool at most doubles for writes that are only expected. */
static uint64_t limit_ahead(const struct pool_space *pool, uint64_t bytes)
{
    uint64_t most = pool->size < AHEAD_MAX ? pool->size : AHEAD_MAX;

    return bytes < most ? bytes : most;
}

static uint64_t predict_writes(struct pool_watch *w, const struct pool_space *pool,
                               kith_time now_us)
{
    uint64_t used = pool->size - pool->left;
    uint64_t added =
        w->measured_us && !w->shrinking && used > w->used_bytes ? used - w->used_bytes : 0;
    uint64_t elapsed_ms = (uint64_t)((now_us - w->measured_us) / KITH_MS) + 1;

    w->used_bytes = used;
    w->measured_us = now_us;
    return limit_ahead(pool, added / elapsed_ms * AHEAD_MS);
}

/* btrfs does not count refused writes. But it puts all its space into chunks before it refuses one, which also reveals
 * a single large fallocate() that has left the pool empty. */
static bool has_become_full(struct pool_watch *w, const struct pool_space *pool)
{
    uint64_t before = w->full_bytes;
    bool is_full = !w->shrinking && (pool->left < FULL_BYTES || pool->unallocated < FULL_BYTES);

    w->full_bytes = is_full ? pool->size : 0;
    return is_full && before != pool->size;
}

static void grow_if_needed(struct pool_watch *w, const struct pool_space *pool, bool disk_pressure,
                           kith_time now_us)
{
    uint64_t ahead = predict_writes(w, pool, now_us);

    if (has_become_full(w, pool))
        w->helpers->done(w->helpers->arg,
                         &(struct event_data_moved){.number = TASK_FLAG(POOL_FULL)});
    if (disk_pressure)
        ahead = 0;
    else if (w->full_bytes)
        ahead = pool->left + limit_ahead(pool, AHEAD_MAX);
    if (pool->left >= pool->headroom + ahead)
        return;
    w->needed_us = now_us;
    if (w->growing || now_us < (pool->left < pool->headroom ? w->retry_us : w->ahead_us))
        return;
    w->growing = true;
    w->ahead_us = now_us + AHEAD_RETRY_US;
    start_task(w, POOL_TASK_GROW, ahead);
}

static void shrink_if_idle(struct pool_watch *w, const struct pool_space *pool, bool disk_pressure,
                           kith_time now_us)
{
    if (!w->needed_us || pool->excess < pool->headroom)
        w->needed_us = now_us;
    kith_time idle_us = now_us - w->needed_us;

    if (w->growing || w->shrinking || idle_us < SHRINK_HURRY_US ||
        (idle_us < SHRINK_DELAY_US && !disk_pressure))
        return;
    w->shrinking = true;
    start_task(w, POOL_TASK_SHRINK, /* bytes= */ 0);
}

void pool_watch_tick(struct pool_watch *w, kith_time now_us)
{
    struct arena mem = {0};
    struct pool_space pool;

    if (now_us < pool_watch_deadline(w))
        return;
    const char *image = arena_printf(&mem, "%s/data/" POOL_IMAGE, w->data);

    if (access(image, F_OK) != 0 ||
        !pool_layout_measure(arena_printf(&mem, "%s/data/" POOL_DIRECTORY, w->data), &pool)) {
        w->next_check_us = now_us < w->image_deadline_us ? now_us + POLL_MIN_US : 0;
    } else {
        kith_time pause_us = kith_time_min((kith_time)(pool.left / BYTES_PER_US / 2), POLL_MAX_US);
        bool disk_pressure = disk_is_under_pressure(disk_measure(image));

        w->next_check_us = now_us + (pause_us > POLL_MIN_US ? pause_us : POLL_MIN_US);
        grow_if_needed(w, &pool, disk_pressure, now_us);
        shrink_if_idle(w, &pool, disk_pressure, now_us);
    }
    arena_deinit(&mem);
}

kith_time pool_watch_deadline(const struct pool_watch *w)
{
    return w->next_check_us ? w->next_check_us : KITH_NEVER;
}
