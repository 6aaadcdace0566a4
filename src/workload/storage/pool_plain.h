#ifndef KITH_BACKUP_POOL_PLAIN_H
#define KITH_BACKUP_POOL_PLAIN_H
/*
 * The pool (the storage for volumes with snapshots) of a host that cannot use btrfs: the same layout
 * (workload/runtime/storage_layout.h) in plain directories. Only pool.c decides whether it is used. A set is a group of
 * volumes that are snapshotted together, and a generation is a writable tree of them.
 *
 * Read-only snapshots share unchanged files by hard links. A writable one is a full copy. Trees are created and deleted
 * by a rename from or to SET/draft/d, so the caller must hold the lock of the set.
 */
#include "workload/storage/pool.h"

#define POOL_PLAIN_MARKER ".plain" /* a file in the pool, with the reason */
#define POOL_PLAIN_MIRROR "mirror" /* in a set: pool_mirror.h */
#define POOL_PLAIN_DRAFT  "draft"

/* Returns why this host cannot have a btrfs pool, if the cause is permanent. Otherwise NULL. */
const char *pool_plain_detect_reason(struct pool *p, bool is_on_btrfs);
/* These two are atomic. */
bool pool_plain_create(struct pool *p, const char *reason);
void pool_plain_remove(struct pool *p);
/* Returns the reason recorded at creation, or NULL if there is no plain pool. */
const char *pool_plain_read_reason(struct pool *p);

/* Like pool_subvolume_snapshot(). `from` is a generation for a read-only snapshot, and a snapshot for a writable
 * one. */
bool pool_plain_snapshot(struct pool *p, const char *from, const char *path, bool read_only);
/* A second read-only snapshot with the contents of `from`. */
bool pool_plain_link(struct pool *p, const char *from, const char *path);
bool pool_plain_delete(struct pool *p, const char *path);

#endif
