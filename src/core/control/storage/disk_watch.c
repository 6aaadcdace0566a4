#include "core/control/storage/disk_watch.h"

#include "core/control/storage/backup_orders.h"
#include "core/control/storage/copy_health.h"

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
    *w = (struct disk_watch){.changed_us = t->now_us};
    w->has_failed = e->result.len && pool_result_decode(&result, e->result, &mem, &err) == 0 &&
                    result.fault.len;
    arena_deinit(&mem);
    return true;
}
