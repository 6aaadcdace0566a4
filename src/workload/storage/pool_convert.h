#ifndef KITH_BACKUP_POOL_CONVERT_H
#define KITH_BACKUP_POOL_CONVERT_H
/*
 * Moves a volume into the pool (the host's storage with snapshots), out of it, or into another copy set. A copy set is
 * a group of volumes that share one subvolume; each writable version of that subvolume is a generation.
 *
 * DATA/data/_volumes/ID defines where the volume is, and one atomic exchange of that name switches to the finished
 * copy.
 */
#include "workload/storage/pool_set.h"

/* Copies the data while the services still run. */
bool pool_convert_prepare(struct pool_set *s);
/* Copies the remaining changes, and switches to the copy. The services must be stopped. */
bool pool_convert_switch(struct pool_set *s);

#endif
