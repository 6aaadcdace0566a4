#include "daemon/transfer/pool_watch.h"

#include "core/wire/gen/backup.h"
#include "core/wire/gen/copy.h"
#include "lib/os/clock.h"
#include "workload/runtime/storage_layout.h"

#include <unistd.h>

#define POLL_MIN_US   (250 * KITH_MS)
#define POLL_MAX_US   (10 * KITH_SEC)
#define GROW_RETRY_US (10 * KITH_SEC)
#define IMAGE_WAIT_US (1 * KITH_MIN)
#define BYTES_PER_US  1000 /* measure again before a writer at 1 GB/s could fill the pool */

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

static void grow_pool(struct pool_watch *w)
{
    struct helper_plan plan = *w->plan;
    struct buf order = {0};

    backup_order_encode(
        &order, &(struct backup_order){.task = BACKUP_TASK_POOL, .pool.task = POOL_TASK_GROW});
    plan.order = buf_bytes(&order);
    plan.done = on_grown;
    plan.arg = w;
    w->growing = true;
    helper_tasks_start(w->helpers, &plan);
    buf_deinit(&order);
}

void pool_watch_tick(struct pool_watch *w, kith_time now_us)
{
    struct arena mem = {0};
    struct pool_space pool;

    if (now_us < pool_watch_deadline(w))
        return;
    if (access(arena_printf(&mem, "%s/data/" POOL_IMAGE, w->data), F_OK) != 0 ||
        !pool_layout_measure(arena_printf(&mem, "%s/data/" POOL_DIRECTORY, w->data), &pool)) {
        w->next_check_us = now_us < w->image_deadline_us ? now_us + POLL_MIN_US : 0;
    } else {
        kith_time pause_us = kith_time_min((kith_time)(pool.left / BYTES_PER_US / 2), POLL_MAX_US);

        w->next_check_us = now_us + (pause_us > POLL_MIN_US ? pause_us : POLL_MIN_US);
        if (pool.left < pool.headroom && !w->growing && now_us >= w->retry_us)
            grow_pool(w);
    }
    arena_deinit(&mem);
}

kith_time pool_watch_deadline(const struct pool_watch *w)
{
    return w->next_check_us ? w->next_check_us : KITH_NEVER;
}
