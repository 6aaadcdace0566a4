#ifndef KITH_BACKUP_SNAPSHOT_H
#define KITH_BACKUP_SNAPSHOT_H
/*
 * The btrfs snapshot that a backup reads in place of a local copy: DATA/data/_pool/backup-WORKSPACE. It is writable, so
 * that the parts can get the names that they have in the repository. It exists only during the backup.
 */
#include "workload/storage/backup_job.h"

/* Whether all parts are in one btrfs subvolume. */
bool backup_snapshot_is_possible(struct backup_job *job);
bool backup_snapshot_take(struct backup_job *job);
/* The directory that has the parts. */
const char *backup_snapshot_parts_path(struct backup_job *job);
/* Deletes the snapshot of this workspace, if it has one. */
bool backup_snapshot_delete(struct backup_job *job, struct bytes workspace);

#endif
