#ifndef KITH_BACKUP_SAVING_H
#define KITH_BACKUP_SAVING_H
/* The tasks of a backup, in their order. proto/backup.toml describes them. */
#include "workload/storage/backup_job.h"

/*
 * A repository is created only if no backup is known to be in it: an unmounted disk must not get a new one. And a
 * backup follows only one of the same data: a service that has started empty must not push good backups out.
 */
bool saving_prepare(struct backup_job *job);
bool saving_capture(struct backup_job *job);
bool saving_upload(struct backup_job *job);

#endif
