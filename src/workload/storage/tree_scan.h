#ifndef KITH_BACKUP_TREE_SCAN_H
#define KITH_BACKUP_TREE_SCAN_H
/* Detects changes in a directory tree. No symbolic link is followed. An unreadable entry counts as changed. */
#include "workload/storage/backup_job.h"

/* Whether a top-level name matches one of these patterns of fnmatch(3). The list ends with NULL, or is NULL. */
bool tree_scan_is_excluded(const char *const *patterns, const char *name);

/* Whether the status change time of any inode is in this range of the wall clock. The tree may be in use. */
bool tree_scan_has_changes(const char *path, const char *const *excluded, kith_time from_us,
                           kith_time until_us);

struct tree_difference {
    uint64_t bytes;       /* on disk, of the files that are new or have changed */
    bool needs_checksums; /* a file has changed, but has the same size and modification time */
    bool other_owner;     /* something has another owner or group than this process */
    bool same; /* nothing differs, including owners, modes, times and extended attributes */
};

/*
 * Compares two trees that are not in use. `old` may be NULL, and then every file is new.
 *
 * Files with the same size and time are read, unless they are one inode, or btrfs snapshots of one inode that has not
 * changed since `settled_s`.
 */
struct tree_difference tree_scan_compare(struct backup_job *job, const char *path, const char *old,
                                         int64_t settled_s);

#endif
