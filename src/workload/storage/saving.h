#ifndef KITH_BACKUP_SAVING_H
#define KITH_BACKUP_SAVING_H
/* The tasks of a backup, in the order in which they run. proto/backup.toml describes them. */
#include "workload/storage/backup_job.h"

/*
 * Opens the repository, runs the `before` hook, and updates the local copy of the data while the service runs.
 *
 * Creates a repository only if no earlier backup is known, so that an unmounted disk does not get a new one. Refuses if
 * the last backup is of different data, so that a service that started empty cannot make good backups expire. A forced
 * backup skips both checks.
 */
bool saving_prepare(struct backup_job *job);
/* Pauses the service, and copies the last changes into the local copy. */
bool saving_capture(struct backup_job *job);
/* Stores the secrets and the local copy in the repository, and removes expired backups. */
bool saving_upload(struct backup_job *job);

#endif
