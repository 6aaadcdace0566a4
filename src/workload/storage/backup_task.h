#ifndef KITH_BACKUP_TASK_H
#define KITH_BACKUP_TASK_H
/* Runs the task that a backup_order from kithd requests, in the order's workspace. */
#include "workload/storage/backup_job.h"

/* The caller fills in the order, `data` and `kith_run`. The encoded result is appended to *out. */
bool backup_task_run(struct backup_job *job, struct buf *out);

#endif
