#ifndef KITH_DAEMON_POOL_WATCH_H
#define KITH_DAEMON_POOL_WATCH_H
/*
 * Enlarges the pool, the file system image that holds volumes with standby copies, before its writers fill it, also
 * between replication passes. The less free space the pool has, the more often it is measured. A host without a pool
 * image measures nothing. A pool that has had excess space for a while is shrunk.
 *
 * A pool that has run out of space is reported to helpers->done(), with TASK_FLAG(POOL_FULL).
 *
 * Measuring a mounted pool reads only the kernel's counters. All disk I/O is left to kith-backup.
 */
#include "daemon/transfer/helper_tasks.h"

struct pool_watch { /* The caller sets the first three fields, which are borrowed. */
    struct helper_tasks *helpers;
    const struct helper_plan *plan; /* runs kith-backup */
    const char *data;
    kith_time next_check_us;     /* time of the next measurement; 0: not watching */
    kith_time image_deadline_us; /* stop watching if no pool image exists by then */
    kith_time retry_us;          /* earliest time for the next attempt to grow */
    kith_time ahead_us;          /* the same while the pool still has its headroom */
    kith_time needed_us;         /* when the pool last had no excess space, or failed to shrink */
    kith_time measured_us;       /* time of the last measurement; 0: none */
    uint64_t used_bytes;         /* at that time */
    uint64_t full_bytes; /* the size at which the pool was reported as full; 0: it is not full */
    bool growing, shrinking;
    bool shrink_failed; /* the last attempt failed, and the log says so */
};

/* Starts watching. Call it whenever a pool task starts. */
void pool_watch_begin(struct pool_watch *w, kith_time now_us);
void pool_watch_tick(struct pool_watch *w, kith_time now_us);
kith_time pool_watch_deadline(const struct pool_watch *w);

#endif
