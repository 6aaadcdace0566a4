#ifndef KITH_BACKUP_RESTORING_H
#define KITH_BACKUP_RESTORING_H
/* The tasks that read a repository, and the replacement of the data. proto/backup.toml describes them. */
#include "workload/storage/backup_job.h"

/* The snapshot has to have exactly the service's parts, so that no restore is partial. */
bool restoring_fetch(struct backup_job *job);
/* On failure, tries to move the previous data back. */
bool restoring_replace(struct backup_job *job);

/* Appends a snapshot_list. */
bool restoring_list(struct backup_job *job, struct buf *out);
bool restoring_secrets(struct backup_job *job);

#endif
