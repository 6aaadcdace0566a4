#include "daemon/logs/log_retention.h"

#include "daemon/logs/log_inventory.h"
#include "workload/runtime/outlog.h"
#include "workload/runtime/rundir.h"

#include <stdlib.h>
#include <sys/stat.h>

struct exited_log {
    struct stored_log log;
    int64_t exited_ms;
    bool last_of_slot, removed;
};

struct allowance {
    uint32_t count;
    uint64_t bytes;
};

static int compare_by_recency(const void *a, const void *b)
{
    const struct exited_log *x = a, *y = b;

    if (x->exited_ms != y->exited_ms)
        return x->exited_ms < y->exited_ms ? 1 : -1;
    return ulid_compare(&y->log.instance, &x->log.instance);
}

static int compare_by_service(const void *a, const void *b)
{
    const struct exited_log *x = a, *y = b;
    int order = bytes_compare(x->log.source.service, y->log.source.service);

    return order ? order : compare_by_recency(a, b);
}

static int compare_by_slot(const void *a, const void *b)
{
    const struct exited_log *x = a, *y = b;
    int order = bytes_compare(x->log.source.slot, y->log.source.slot);

    return order ? order : compare_by_service(a, b);
}

static void remove_log(struct exited_log *e)
{
    rundir_remove(e->log.dir);
    e->removed = true;
}

static void trim_log(struct exited_log *e, uint64_t max_bytes, int64_t oldest_ms)
{
    (void)outlog_trim(e->log.dir, max_bytes, oldest_ms);
    e->log.bytes = e->log.disk_bytes = 0;
    (void)log_inventory_measure(&e->log);
}

/* Removes the expired output, and returns the time of the log's next expiry. */
static int64_t expire_log(struct exited_log *e, int64_t wall_ms)
{
    int64_t age_ms = e->log.source.logs.age_us / 1000;
    int64_t expiry_ms = age_ms ? e->log.last_ms + age_ms : e->exited_ms + LOG_EXITED_AGE_MS;

    if (!e->log.source.service.len)
        return INT64_MAX;
    if (wall_ms > expiry_ms) {
        remove_log(e);
        return INT64_MAX;
    }
    if (age_ms && wall_ms > e->log.oldest_end_ms + age_ms)
        trim_log(e, UINT64_MAX, wall_ms - age_ms);
    return (age_ms ? e->log.oldest_end_ms + age_ms : expiry_ms) + 1;
}

/* A log that does not fit uses up the whole allowance, so that no older log is kept in its place. */
static void charge_allowance(struct allowance *left, struct exited_log *e, bool by_size)
{
    if (e->removed)
        return;
    bool exceeds = by_size && e->log.disk_bytes > left->bytes;

    if (exceeds && left->bytes > 0)
        trim_log(e, left->bytes, INT64_MIN);
    if (left->count == 0 || (by_size && e->log.disk_bytes > left->bytes))
        remove_log(e);
    else
        left->count--;
    if (by_size && (exceeds || !e->removed))
        left->bytes = exceeds ? 0 : left->bytes - e->log.disk_bytes;
}

static bool is_same_service(const struct exited_log *a, const struct exited_log *b)
{
    return bytes_equal(a->log.source.service, b->log.source.service);
}

static void limit_services(struct exited_log *all, size_t count)
{
    struct allowance left = {0};

    qsort(all, count, sizeof(*all), compare_by_slot);
    for (size_t i = 0; i < count; i++)
        all[i].last_of_slot = i == 0 || !is_same_service(&all[i - 1], &all[i]) ||
                              !bytes_equal(all[i - 1].log.source.slot, all[i].log.source.slot);
    qsort(all, count, sizeof(*all), compare_by_service);
    for (size_t i = 0; i < count; i++) {
        const struct run_source *source = &all[i].log.source;
        bool named = source->service.len > 0;

        if (i == 0 || !is_same_service(&all[i - 1], &all[i]))
            left = (struct allowance){named ? LOG_EXITED_PER_SERVICE : LOG_EXITED_UNNAMED,
                                      source->logs.size_bytes ? source->logs.size_bytes
                                                              : OUTLOG_SIZE_DEFAULT};
        if (!named || !all[i].last_of_slot)
            charge_allowance(&left, &all[i], /* by_size= */ named);
    }
}

static void limit_host(struct exited_log *all, size_t count)
{
    struct allowance left = {LOG_EXITED_PER_HOST, LOG_EXITED_BYTES};

    qsort(all, count, sizeof(*all), compare_by_recency);
    for (size_t i = 0; i < count; i++)
        charge_allowance(&left, &all[i], /* by_size= */ all[i].log.source.logs.size_bytes == 0);
}

/* Returns the later of the last output and the lock file's mtime, since a silent instance may have run long after
 * its last output. */
static int64_t exit_time_ms(const struct stored_log *log)
{
    char path[RUNDIR_PATH_MAX];
    struct stat st;

    if (!rundir_path(path, log->dir, "lock", NULL) || stat(path, &st) != 0)
        return log->last_ms;
    int64_t touched_ms = st.st_mtim.tv_sec * 1000 + st.st_mtim.tv_nsec / 1000000;

    return touched_ms > log->last_ms ? touched_ms : log->last_ms;
}

int64_t log_retention_sweep(const char *run, int64_t wall_ms)
{
    struct arena mem = {0};
    struct stored_logs stored = log_inventory_list(run, &mem);
    struct exited_log *all = arena_array(&mem, stored.count + 1, sizeof(*all));
    int64_t next_ms = INT64_MAX;
    size_t count = 0;

    for (size_t i = 0; i < stored.count; i++) {
        struct exited_log e = {.log = stored.items[i]};

        if (e.log.running)
            continue;
        (void)log_inventory_measure(&e.log);
        e.exited_ms = exit_time_ms(&e.log);
        int64_t due_ms = expire_log(&e, wall_ms);

        next_ms = due_ms < next_ms ? due_ms : next_ms;
        if (!e.removed)
            all[count++] = e;
    }
    limit_services(all, count);
    limit_host(all, count);
    arena_deinit(&mem);
    return next_ms;
}
