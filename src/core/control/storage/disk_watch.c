#include "core/control/storage/disk_watch.h"

#include "core/control/storage/backup_orders.h"
#include "core/control/storage/copy_health.h"
#include "core/wire/fault_text.h"
#include "core/wire/mount_traits.h"

static bool uses_host_paths(const struct container_spec *spec)
{
    bool found = false;

    for (uint32_t k = 0; k < spec->mounts_n; k++)
        found |= mount_is_host_data(&spec->mounts[k]);
    for (uint32_t k = 0; k < spec->volumes_n; k++)
        found |= spec->volumes[k].host.len &&
                 mount_is_host_data(
                     &(struct mount_spec){.kind = MOUNT_KIND_HOST, .host = spec->volumes[k].host});
    return found;
}

static bool has_host_paths(struct local_instances *locals)
{
    struct local_instance *i;

    TREE_FOREACH_FROM(i, local_tree, local_instances_first(locals))
    {
        if (i->phase != PHASE_IDLE && i->spec && uses_host_paths(&i->spec->container))
            return true;
    }
    return false;
}

bool disk_watch_tick(struct disk_watch *w, struct local_instances *locals, struct context *c,
                     struct turn *t, bool has_data)
{
    if (!has_data && !has_host_paths(locals)) {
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
    return has_data && w->has_failed;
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
        bool hides_path = bytes_starts(result.fault, bytes_str(FAULT_TEXT_PATH_HIDDEN));

        if (hides_path && !w->hides_data)
            effect_log(t->out, LOG_WARN_, BYTES_FMT, BYTES_ARG(result.fault));
        w->hides_data = hides_path || bytes_equal_str(result.fault, FAULT_TEXT_HIDDEN);
        w->has_failed = result.fault.len && !w->hides_data;
    }
    arena_deinit(&mem);
    return true;
}
