#ifndef KITH_BACKUP_POOL_PROBE_H
#define KITH_BACKUP_POOL_PROBE_H
/* Tests whether the disk below a copy set accepts writes (core/control/storage/copy_health.h). One write serves a
 * whole batch. Without a set it tests DATA/data. */
#include "workload/storage/pool_set.h"

/* A problem of the disk is the result's `fault`, and no failure of the task. While the pool is mounted this takes no
 * lock, so that another task cannot make the disk appear hung. */
bool pool_probe_run(struct pool_set *s);
/* Writes a block to the disk of the directory. Returns 0 or an errno. */
int pool_probe_write(const char *directory);

#endif
