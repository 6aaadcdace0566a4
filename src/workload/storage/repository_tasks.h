#ifndef KITH_BACKUP_REPOSITORY_TASKS_H
#define KITH_BACKUP_REPOSITORY_TASKS_H
/* The tasks that maintain a repository, and do not touch the service's data. proto/backup.toml describes them. */
#include "workload/storage/backup_job.h"

/* Writes nothing to the repository. */
bool repository_tasks_verify(struct backup_job *job);
/* At every instant one of the two passwords opens the repository. After a success, only the next one does. */
bool repository_tasks_rekey(struct backup_job *job);

#endif
