#ifndef KITH_BACKUP_WAL_SAVING_H
#define KITH_BACKUP_WAL_SAVING_H
/*
 * Adds the backups of a PostgreSQL to its chain (wal_chain.h). The functions do nothing unless the order has
 * `postgres`. None fails a backup or a restore: one without a place in the chain only shortens the window.
 */
#include "workload/storage/restic.h"

/* Completes job->result.plan. Call it just before the data are copied. */
void wal_saving_plan(struct backup_job *job, const struct restic_snapshots *all);
/* Reads the WAL in the backup's `directory`, and sets job->result.wal. Returns its labels, or NULL. It moves the
 * order's `at_ms` back to the mark, so that the times of snapshots are the bounds of windows. */
const char *wal_saving_describe(struct backup_job *job, const char *directory);
/* Call after the expiry. Finds the windows that are left, and forgets the tails whose parents have expired. */
void wal_saving_finish(struct restic *r);

/* Saves the WAL since the last backup, before a restore abandons it. On success it sets the windows of
 * job->result.wal. It sets job->result.text if the repository refuses. */
void wal_saving_save_tail(struct restic *r, const struct restic_snapshots *all);

#endif
