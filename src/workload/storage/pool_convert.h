#ifndef KITH_BACKUP_POOL_CONVERT_H
#define KITH_BACKUP_POOL_CONVERT_H
/*
 * Moves a volume into the pool, out of it, or into another copy set. DATA/data/_volumes/ID defines where the volume is,
 * and one atomic exchange of that name switches to the finished copy.
 */
#include "workload/storage/pool_set.h"

bool pool_convert_prepare(struct pool_set *s);
bool pool_convert_switch(struct pool_set *s);

#endif
