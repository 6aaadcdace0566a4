#ifndef KITH_BACKUP_POOL_H
#define KITH_BACKUP_POOL_H
/*
 * The pool is the btrfs file system, usually in an image file, where a host stores volumes that have snapshots or
 * standby copies (workload/runtime/storage_layout.h). This module creates, mounts, resizes and removes it, and manages
 * its subvolumes. A set is a group of volumes that share one subvolume.
 *
 * The image is preallocated, because a full disk below a sparse one makes the whole pool read-only. An image that
 * exists is never formatted again. The pool stays mounted when kithd exits, since services go on using it.
 *
 * A host that cannot use btrfs gets a plain pool (pool_plain.h), whose subvolumes are directories. That is decided when
 * the pool is created, and never where an image or its mount point exists.
 *
 * A function that returns false has set the error in job->why.
 */
#include "workload/storage/backup_job.h"

#include <linux/btrfs.h>

struct pool {
    struct backup_job *job;
    const char *parent_dir; /* DATA/data */
    const char *root;
    const char *image;           /* NULL: the pool is a directory of the host's own file system */
    const char *no_btrfs_reason; /* why it is a plain pool; NULL: it is btrfs */
    int lock_fd;                 /* a shared lock, which keeps the pool from being removed */
    /* For read-only snapshots in a plain pool (pool_mirror.h): */
    bool writers_stopped; /* input: no service is writing */
    bool needs_pause;     /* result: the snapshot was not taken, and needs the services paused */
};

bool pool_exists(struct backup_job *job);
/* Mounts the pool if needed, and protects it from removal until this process exits. */
bool pool_open(struct pool *p, struct backup_job *job, bool create);
/* Grows the pool so that `bytes` fit in addition to the headroom. A lack of headroom alone is only a warning. */
bool pool_reserve(struct pool *p, uint64_t bytes, const char **ret_warning);
/* Like pool_reserve() for writes that are only expected: it takes no space that the disk cannot spare. */
void pool_grow_ahead(struct pool *p, uint64_t bytes);

/* The free space that standby copies leave for the volumes in use on this host. */
enum pool_margin {
    POOL_MARGIN_INTACT,   /* or there are no such volumes */
    POOL_MARGIN_LOW,      /* a copy may change, but not grow */
    POOL_MARGIN_CRITICAL, /* less than half is left: nothing is received */
};

/* The margin after a copy of `set` has taken `bytes` more. In a plain pool, pool_reserve() keeps the disk's reserve. */
enum pool_margin pool_measure_margin(struct pool *p, const struct ulid *set, uint64_t bytes);

/* Returns some of the image's excess space to the disk. One call does a limited amount of work. */
bool pool_shrink(struct pool *p);
/* Does nothing unless the pool is empty. Fails if it is empty and another task has it open. */
bool pool_remove_if_empty(struct pool *p);

/* These take absolute paths. Each is atomic. Snapshots and deletions need the lock of the set. */
bool pool_subvolume_create(struct pool *p, const char *path);
bool pool_subvolume_snapshot(struct pool *p, const char *from, const char *path, bool read_only);
bool pool_subvolume_seal(struct pool *p, const char *path);   /* makes it a read-only snapshot */
bool pool_subvolume_delete(struct pool *p, const char *path); /* if it exists */
/* Waits, for a limited time, until btrfs has freed the space of deleted subvolumes. */
void pool_await_cleaner(struct pool *p);
/* Writes a stream for `btrfs receive` to `out`: incremental from `parent`, or full if that is NULL. */
bool pool_subvolume_send(struct pool *p, const char *path, const char *parent, int out);
/* Protects a subvolume from deletion until this process exits. Returns false, without setting a reason, if it does
 * not exist. */
bool pool_subvolume_pin(const char *path);
/* Whether it contains another subvolume, which a snapshot omits. */
bool pool_subvolume_has_nested(const char *path);
/* Returns false, without setting a reason, if the path is not a subvolume. */
bool pool_subvolume_info(const char *path, struct btrfs_ioctl_get_subvol_info_args *ret);

#endif
