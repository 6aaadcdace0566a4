#ifndef KITH_BACKUP_POOL_SNAPSHOTS_H
#define KITH_BACKUP_POOL_SNAPSHOTS_H
/*
 * Creates, restores and deletes named snapshots of a set (a group of volumes in one subvolume), as a snapshot_order
 * from kithd requests (core/control/storage/snapshot_home.h). The task may be killed at any point, and repeated.
 *
 * The snapshots are read-only subvolumes SET/saved/ID. A restore prepares a writable one next to them, and atomically
 * exchanges it with the generation, the set's live subvolume. The label is a metadata file (struct data_label) in the
 * generation, so every snapshot and every copy has it.
 */
#include "workload/storage/backup_job.h"

/* Appends a snapshot_result. After a failure it is not known whether the data were replaced. */
bool pool_snapshots_run(struct backup_job *job, struct buf *out);

#endif
