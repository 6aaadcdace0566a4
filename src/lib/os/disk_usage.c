#include "lib/os/disk_usage.h"

#include <errno.h>
#include <ftw.h>
#include <sys/statvfs.h>

#define BLOCK_BYTES   512 /* the unit of st_blocks */
#define OPEN_DIRS_MAX 32

struct disk_space disk_measure(const char *path)
{
    struct statvfs fs;

    if (statvfs(path, &fs) != 0)
        return (struct disk_space){.error = errno};
    struct disk_space disk = {.total = (uint64_t)fs.f_blocks * fs.f_frsize,
                              .free = (uint64_t)fs.f_bavail * fs.f_frsize};
    uint64_t share = disk.total / DISK_RESERVE_DIVISOR;

    disk.reserve = share < DISK_RESERVE_MAX ? share : DISK_RESERVE_MAX;
    disk.usable = disk.free > disk.reserve ? disk.free - disk.reserve : 0;
    return disk;
}

bool disk_has_space(struct disk_space disk, uint64_t bytes)
{
    return disk.error || (disk.free >= disk.reserve && disk.usable >= bytes);
}

bool disk_is_under_pressure(struct disk_space disk)
{
    return disk.free < disk.total / DISK_PRESSURE_DIVISOR;
}

static thread_local struct tree_size measured; /* nftw() has no context argument */
static thread_local int64_t recent_since_s;

static int add_file_size(const char *path, const struct stat *st, int type, struct FTW *at)
{
    (void)path;
    (void)at;
    if (type == FTW_NS || st->st_nlink == 0)
        return 0;
    uint64_t links = S_ISDIR(st->st_mode) ? 1 : st->st_nlink;
    uint64_t bytes = (uint64_t)st->st_blocks * BLOCK_BYTES / links;

    measured.allocated += bytes;
    if (st->st_ctime >= recent_since_s)
        measured.recent += bytes;
    if (S_ISREG(st->st_mode))
        measured.apparent += (uint64_t)st->st_size / links;
    return 0;
}

struct tree_size disk_measure_tree(const char *dir)
{
    return disk_measure_tree_since(dir, INT64_MAX);
}

struct tree_size disk_measure_tree_since(const char *dir, int64_t since_s)
{
    recent_since_s = since_s;
    measured = (struct tree_size){0};
    nftw(dir, add_file_size, OPEN_DIRS_MAX, FTW_PHYS | FTW_MOUNT);
    return measured;
}
