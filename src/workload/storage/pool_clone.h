#ifndef KITH_BACKUP_POOL_CLONE_H
#define KITH_BACKUP_POOL_CLONE_H
/* Creates a volume from a snapshot, for a snapshot_order with `clone` (core/control/storage/volume_clone.h). The
 * volume gets its name only when it is complete. */
#include "workload/storage/backup_job.h"

bool pool_clone_run(struct backup_job *job);

#endif
