#ifndef KITH_BACKUP_POOL_OLDER_H
#define KITH_BACKUP_POOL_OLDER_H
/*
 * The older snapshots that a standby keeps, because a mistake reaches its copy within seconds. Each is a read-only
 * subvolume SET/older-SNAPSHOT, with a directory per volume.
 *
 * Time is divided into periods of five minutes, an hour and a day. For each length, the first snapshot of the last two
 * periods that have one is kept, which makes up to six. One that is pinned (pool_subvolume_pin()) is not deleted.
 */
#include "workload/storage/pool_set.h"

#define POOL_OLDER "older-"

/* These three need the lock of the set. */

/* On a standby: keeps the order's snapshot if it begins a period, and deletes those that are redundant. */
void pool_older_rotate(struct pool_set *s);
/* On the home: deletes those from its time as a standby after two days. */
void pool_older_expire(struct pool_set *s);
bool pool_older_drop(struct pool_set *s);

/* Deletes those of all sets that contain the volume. */
bool pool_older_remove_volume(struct pool *p, const struct ulid *volume);
/* Deletes the oldest ones of all sets for as long as adding `bytes` would leave the host short of space. */
void pool_older_release(struct pool *p, uint64_t bytes);

#endif
