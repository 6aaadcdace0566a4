#ifndef KITH_BACKUP_POOL_RSYNC_H
#define KITH_BACKUP_POOL_RSYNC_H
/*
 * A pass (pool_transfer.h) in which one of the pools is a plain one. The sender writes a line about the snapshot, and
 * then serves rsync's protocol, unless the snapshot is the same as its parent.
 *
 * rsync skips files whose size and time are unchanged, which writes through mmap can defeat. So the sender compares
 * the snapshot with the parent first, and asks for checksums if there is such a file, or no parent.
 *
 * The receiving rsync can write only in the set's directory (write_limit.h).
 * Without root it cannot keep owners, so it takes snapshots only from another kithd without root that owns all
 * their files. These become its own. With root it takes them only from another one with root.
 */
#include "workload/storage/pool_set.h"

/* `parent` is a snapshot that the receiver has too, or zero. The caller holds both (pool_subvolume_hold()). */
bool pool_rsync_send(struct pool_set *s, const struct ulid *parent);
/* `header` is the sender's line. On success SET/incoming/d is complete, but not synced. */
bool pool_rsync_receive(struct pool_set *s, const char *header);

#endif
