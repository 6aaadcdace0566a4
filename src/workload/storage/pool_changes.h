#ifndef KITH_BACKUP_POOL_CHANGES_H
#define KITH_BACKUP_POOL_CHANGES_H
/*
 * Tests whether a generation (pool_set.h) has changed since a snapshot of it, without taking another one.
 *
 * On btrfs, every change of a subvolume copies the root of its tree, and the commit records that transaction as the
 * subvolume's `generation`. A snapshot is made at the end of the transaction `otransid`, and has all its changes. Data
 * in the page cache have not touched the tree yet, so the pool is synced first. That also covers pages that were
 * dirtied through mmap, however long ago they were mapped. The end of any write to the disk updates its inode in the
 * tree, also with O_DIRECT or without copy-on-write. File times play no part.
 *
 * A plain pool asks its mirror (pool_mirror.h), which decides the contents of a snapshot in the same way.
 */
#include "workload/storage/pool_set.h"

/* Makes all writes so far visible to the next two functions. Returns false with the error in job->why. */
bool pool_changes_sync(struct pool *p);
/* Only for btrfs. An error counts as a change. */
bool pool_changes_in_subvolume(const char *live, const char *snapshot);
/* Compares the order's generation with its snapshot. An error counts as a change. */
bool pool_changes_in_set(struct pool_set *s);

/* After the order's snapshot has been taken: sets `unchanged` and `since_ms` of the result. */
void pool_changes_describe_snapshot(struct pool_set *s);

#endif
