#ifndef KITH_OS_DISK_USAGE_H
#define KITH_OS_DISK_USAGE_H
/*
 * Measures file systems and directories. Pulls, uploads, moves and backups leave a reserve free, because the cluster
 * state and the running services need a writable disk.
 */
#include <stdint.h>

#define DISK_RESERVE_DIVISOR  20 /* 5 % of the disk */
#define DISK_RESERVE_MAX      (UINT64_C(1) << 30)
#define DISK_PRESSURE_DIVISOR 5 /* 20 % of the disk */
#define DISK_TIGHT_RESERVES   2 /* usable space that dispensable work leaves, in reserves */

/* In bytes. All sizes are 0 on an error. */
struct disk_space {
    int error; /* 0 or an errno */
    uint64_t total;
    uint64_t free; /* for users other than root */
    uint64_t reserve;
    uint64_t usable; /* free beyond the reserve */
};

/* Measures the file system that contains `path`. */
struct disk_space disk_measure(const char *path);

/* Whether the reserve stays free if `bytes` are added. True after an error, which the write then reports. */
bool disk_has_space(struct disk_space disk, uint64_t bytes);

/* Whether so little is free that dispensable data should be removed. False after an error. */
bool disk_is_under_pressure(struct disk_space disk);

struct tree_size {
    uint64_t allocated; /* as du(1) counts. It can miss data that is being written back */
    uint64_t apparent;  /* the lengths of the regular files */
    uint64_t recent;    /* the part of `allocated` that has changed since a given time */
};

/* Stays on one file system, follows no symbolic link, and skips what it cannot read. Each hard link counts for an
 * equal part of its file. */
struct tree_size disk_measure_tree(const char *dir);
struct tree_size disk_measure_tree_since(const char *dir, int64_t since_s);

#endif
