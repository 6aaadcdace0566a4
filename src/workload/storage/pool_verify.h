#ifndef KITH_BACKUP_POOL_VERIFY_H
#define KITH_BACKUP_POOL_VERIFY_H
/*
 * Reads every file of a snapshot from the disk. It does not take the lock of the set, so transfers continue.
 *
 * btrfs compares what is read with its checksums. A plain pool has none, but it never overwrites a file. So each
 * verification records a checksum per inode for the next one. That needs a file system with creation times, and misses
 * silent damage from before a file's first verification.
 */
#include "workload/storage/pool_set.h"

/* In a set. It is only a cache, and may be missing. */
#define POOL_CHECKSUMS "checksums"

/* Finding damage is a success, with result.damage set. */
bool pool_verify_snapshot(struct pool_set *s);

#endif
