#ifndef KITH_BACKUP_POOL_CONVERT_H
#define KITH_BACKUP_POOL_CONVERT_H
/*
 * Brings a volume into the pool, out of it, or into another copy set. The volume is whatever DATA/data/_volumes/ID
 * leads to, and one atomic exchange of that name switches it to the finished copy.
 */
#include "workload/storage/pool_set.h"

bool pool_convert_prepare(struct pool_set *s);
bool pool_convert_switch(struct pool_set *s);

#endif
