#ifndef KITH_DAEMON_POOL_WATCH_H
#define KITH_DAEMON_POOL_WATCH_H
/*
 * Enlarges the pool, the file system image that holds volumes with standby copies, before its writers fill it, also
 * between replication passes. The less free space the pool has, the more often it is measured. A host without a pool
 * image measures nothing.
 */
#include "daemon/transfer/helper_tasks.h"

struct pool_watch { /* The caller sets the first three fields, which are borrowed. */
    struct helper_tasks *helpers;
    const struct helper_plan *plan; /* runs kith-backup */
    const char *data;
    kith_time next_check_us;     /* time of the next measurement; 0: not watching */
    kith_time image_deadline_us; /* stop watching if no pool image exists by then */
    kith_time retry_us;          /* earliest time for the next attempt to grow */
    bool growing;
};

/* Starts watching. Call it whenever a pool task starts. */
void pool_watch_begin(struct pool_watch *w, kith_time now_us);
void pool_watch_tick(struct pool_watch *w, kith_time now_us);
kith_time pool_watch_deadline(const struct pool_watch *w);

#endif
