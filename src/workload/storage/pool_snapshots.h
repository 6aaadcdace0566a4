#ifndef KITH_BACKUP_POOL_SNAPSHOTS_H
#define KITH_BACKUP_POOL_SNAPSHOTS_H
/*
 * Carries out a snapshot_order (core/control/storage/snapshot_home.h). It may be killed at any point, and repeated.
 *
 * The snapshots are read-only subvolumes SET/saved/ID. A restore prepares a writable one next to them, and exchanges it
 * with the generation atomically. The label is a file in the generation, so every snapshot and every copy has it.
 */
#include "workload/storage/backup_job.h"

/* Appends a snapshot_result. After a failure it is not known whether the data were replaced. */
bool pool_snapshots_run(struct backup_job *job, struct buf *out);

#endif
