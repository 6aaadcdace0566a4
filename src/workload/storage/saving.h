#ifndef KITH_BACKUP_SAVING_H
#define KITH_BACKUP_SAVING_H
/* The tasks of a backup, in the order in which they run. proto/backup.toml describes them. */
#include "workload/storage/backup_job.h"

/*
 * Opens the repository, checks its history (backup_history.h), and runs the `before` hook. It then takes a snapshot of
 * the pool, or else updates the local copy of the data while the service runs.
 *
 * Unless forced, it creates a repository only if no earlier backup is known, so that an unmounted disk gets no new one.
 */
bool saving_prepare(struct backup_job *job);
/* Pauses the service, and copies the last changes into the local copy. */
bool saving_capture(struct backup_job *job);
/* Stores the secrets and the captured data in the repository, and removes expired backups. */
bool saving_upload(struct backup_job *job);

#endif
