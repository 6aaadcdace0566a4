#ifndef KITH_BACKUP_RETAINED_TASKS_H
#define KITH_BACKUP_RETAINED_TASKS_H
/*
 * Runs an inventory_order for core/control/storage/inventory.h. Retained data are named by id and looked up in a fresh
 * scan (retained_scan.h), so an outdated request cannot reach data that are in use.
 *
 * A restore copies, and leaves its source alone. The copy takes the place of the present data in one exchange. The
 * `volumes` of the pool_order are restored too, from the same directory. No exchange begins before all copies are made.
 */
#include "workload/storage/backup_job.h"

bool retained_tasks_run(struct backup_job *job, struct buf *out);

/* Whether restored files at the path of `target` would be in the right place. */
bool retained_check_target(struct backup_job *job, const struct data_ref *target);

/* Checks that, and creates the directories above the files of `target`, which a new disk lacks. */
bool retained_prepare_target(struct backup_job *job, const struct data_ref *target);

#endif
