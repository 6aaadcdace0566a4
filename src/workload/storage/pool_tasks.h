#ifndef KITH_BACKUP_POOL_TASKS_H
#define KITH_BACKUP_POOL_TASKS_H
/*
 * Runs the task that kithd requests in a pool_order (proto/copy.toml). Each task may be killed at any point, and
 * repeated.
 *
 * The pool is the host's storage with snapshots. A set is a group of volumes that share one subvolume, a generation
 * is one writable version of that subvolume, and the home is the host that has the current one.
 */
#include "workload/storage/backup_job.h"

/* Appends a pool_result. */
bool pool_tasks_run(struct backup_job *job, struct buf *out);

#endif
