#include "core/control/storage/disk_watch.h"

#include "core/control/storage/backup_orders.h"
#include "core/control/storage/copy_health.h"
#include "core/wire/fault_text.h"

bool disk_watch_tick(struct disk_watch *w, struct context *c, struct turn *t, bool has_data)
{
    if (!has_data) {
        *w = (struct disk_watch){.changed_us = t->now_us};
    } else if (w->probe_id) {
        w->has_failed |= t->now_us >= w->changed_us + COPY_PROBE_TIMEOUT;
    } else if (t->now_us >= w->changed_us + DISK_WATCH_INTERVAL) {
        w->probe_id = ++c->last_transfer_id;
        w->changed_us = t->now_us;
        backup_order_send(t,
                          &(struct backup_order){.task = BACKUP_TASK_POOL,
                                                 .workspace = bytes_str("probe"),
                                                 .pool.task = POOL_TASK_PROBE},
                          w->probe_id);
    }
    return w->has_failed;
}

bool disk_watch_on_result(struct disk_watch *w, const struct turn *t,
                          const struct event_data_moved *e)
{
    struct arena mem = {0};
    struct pool_result result;
    struct wire_error err;

    if (!w->probe_id || e->number != w->probe_id)
        return false;
    w->probe_id = 0;
    w->changed_us = t->now_us;
    /* A probe that could not run says nothing about the disk. */
    if (!e->why.len && pool_result_decode(&result, e->result, &mem, &err) == 0) {
        w->hides_data = bytes_equal_str(result.fault, FAULT_TEXT_HIDDEN);
        w->has_failed = result.fault.len && !w->hides_data;
    }
    arena_deinit(&mem);
    return true;
}
