#ifndef KITH_BACKUP_POOL_TASKS_H
#define KITH_BACKUP_POOL_TASKS_H
/* The tasks of a pool_order, as proto/copy.toml describes them. Each may be killed at any point, and repeated. */
#include "workload/storage/backup_job.h"

/* Appends a pool_result. */
bool pool_tasks_run(struct backup_job *job, struct buf *out);

#endif
