#include "workload/runtime/storage_layout.h"

#include "lib/base/volume_names.h"
#include "lib/os/file.h"
#include "workload/runtime/images.h"

#include <dirent.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/btrfs.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

char *storage_volume_path(struct arena *mem, const char *data, const struct ulid *id,
                          struct bytes directory)
{
    if (!directory.len)
        return arena_printf(mem, "%s/data/" VOLUMES_SERVICE "/%s", data, ulid_text(id).s);
    return volume_is_directory(directory) && volume_ref_is_valid(directory)
               ? arena_printf(mem, "%s/data/" BYTES_FMT, data, BYTES_ARG(directory))
               : NULL;
}

char *storage_blob_path(struct arena *mem, const char *data, struct bytes digest)
{
    return arena_printf(mem, "%s/data/" BLOBS_SERVICE "/" BYTES_FMT "/" STORAGE_BLOB_FILE, data,
                        BYTES_ARG(digest));
}

static void restrict_directory(const char *path, const char *name)
{
    struct stat st;

    (void)name;
    if (lstat(path, &st) == 0 && S_ISDIR(st.st_mode) && st.st_uid == 0 && (st.st_mode & 0077))
        (void)chmod(path, 0700);
}

static void for_each_entry(const char *dir, void (*visit)(const char *path, const char *name))
{
    struct arena mem = {0};
    DIR *entries = opendir(dir);

    for (const struct dirent *e; entries && (e = readdir(entries));) {
        if (strcmp(e->d_name, ".") != 0 && strcmp(e->d_name, "..") != 0)
            visit(arena_printf(&mem, "%s/%s", dir, e->d_name), e->d_name);
    }
    if (entries)
        closedir(entries);
    arena_deinit(&mem);
}

static void restrict_image(const char *path, const char *name)
{
    if (!images_is_artifact_directory(name))
        restrict_directory(path, name);
}

/* Release 436b2a3 created a container's slot with this mode. A service that runs as root may have chosen another. */
static void restrict_slot(const char *path, const char *name)
{
    struct stat st;

    if (lstat(path, &st) == 0 && (st.st_mode & 0777) == 0711)
        restrict_directory(path, name);
}

static void restrict_slots(const char *path, const char *name)
{
    (void)name;
    for_each_entry(path, restrict_slot);
}

void storage_restrict_modes(const char *data)
{
    struct arena mem = {0};

    restrict_directory(arena_printf(&mem, "%s/boxes", data), "boxes");
    for_each_entry(arena_printf(&mem, "%s/images", data), restrict_image);
    for_each_entry(arena_printf(&mem, "%s/data", data), restrict_slots);
    arena_deinit(&mem);
}

/* ---- the pool ---- */

#define HEADROOM_MIN      (UINT64_C(512) << 20) /* btrfs allocates metadata in chunks of up to 256 MiB */
#define HEADROOM_MAX      (UINT64_C(16) << 30)
#define HEADROOM_DIVISOR  4
#define METADATA_LEFT_MIN (UINT64_C(32) << 20)
#define NUMBER_MAX        32

static uint64_t headroom_of(uint64_t size)
{
    uint64_t share = size / HEADROOM_DIVISOR;

    return share < HEADROOM_MIN ? HEADROOM_MIN : share > HEADROOM_MAX ? HEADROOM_MAX : share;
}

/* Opens /sys/fs/btrfs/FSID/allocation. Returns -1 without sysfs. */
static int open_counters(const struct btrfs_ioctl_fs_info_args *info)
{
    const uint8_t *b = info->fsid;
    char path[PATH_MAX];

    snprintf(path, sizeof(path),
             "/sys/fs/btrfs/%02x%02x%02x%02x-%02x%02x-%02x%02x-%02x%02x-%02x%02x%02x%02x%02x%02x"
             "/allocation",
             b[0], b[1], b[2], b[3], b[4], b[5], b[6], b[7], b[8], b[9], b[10], b[11], b[12], b[13],
             b[14], b[15]);
    return open(path, O_PATH | O_DIRECTORY | O_CLOEXEC);
}

/* Returns 0 on errors. sysfs returns a whole attribute in one read. */
static uint64_t read_counter(int counters, const char *name)
{
    char text[NUMBER_MAX] = "";
    int fd = openat(counters, name, O_RDONLY | O_CLOEXEC);

    if (fd < 0)
        return 0;
    ssize_t len = read(fd, text, sizeof(text) - 1);

    close(fd);
    return len > 0 ? strtoull(text, NULL, 10) : 0;
}

static uint64_t sub_or_zero(uint64_t a, uint64_t b)
{
    return a > b ? a - b : 0;
}

static bool measure_space(int fd, int counters, struct pool_space *ret)
{
    struct statvfs fs;

    /* The space of a write is in bytes_may_use until writeback, then in bytes_reserved, and in statvfs as late as the
     * next commit. Read in this order, it may count twice but is never missed. */
    uint64_t uncommitted = read_counter(counters, "data/bytes_may_use");

    uncommitted += read_counter(counters, "data/bytes_reserved");
    if (fstatvfs(fd, &fs) != 0)
        return false;
    ret->size = (uint64_t)fs.f_blocks * fs.f_frsize;
    ret->headroom = headroom_of(ret->size);
    ret->metadata = read_counter(counters, "metadata/total_bytes");
    ret->unallocated =
        sub_or_zero(ret->size, ret->metadata + read_counter(counters, "data/total_bytes") +
                                   read_counter(counters, "system/total_bytes"));
    uint64_t metadata_left = sub_or_zero(ret->metadata + ret->unallocated,
                                         read_counter(counters, "metadata/bytes_used") +
                                             read_counter(counters, "global_rsv_size"));

    /* Every write needs metadata space, which free space in data chunks cannot provide. */
    ret->left = metadata_left < METADATA_LEFT_MIN
                    ? 0
                    : sub_or_zero((uint64_t)fs.f_bavail * fs.f_frsize, uncommitted);
    ret->excess = sub_or_zero(ret->left, 2 * headroom_of(sub_or_zero(ret->size, ret->left)));
    return true;
}

bool pool_layout_measure(const char *root, struct pool_space *ret)
{
    struct btrfs_ioctl_fs_info_args info = {0};
    int fd = open(root, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

    if (fd < 0)
        return false;
    bool is_btrfs = ioctl(fd, BTRFS_IOC_FS_INFO, &info) == 0;
    int counters = is_btrfs ? open_counters(&info) : -1;
    bool ok = is_btrfs && measure_space(fd, counters, ret);

    if (counters >= 0)
        close(counters);
    close(fd);
    return ok;
}

const char *pool_layout_target(const char *path, struct arena *mem)
{
    char target[PATH_MAX];
    ssize_t len = readlink(path, target, sizeof(target));
    struct bytes text = bytes_of(target, len > 0 ? (size_t)len : 0);

    if (!bytes_starts(text, bytes_str(POOL_LINK_PREFIX)))
        return NULL;
    return arena_str(mem, text) + strlen(POOL_LINK_PREFIX);
}

const char *pool_layout_follow(const char *path, struct arena *mem)
{
    const char *target = pool_layout_target(path, mem), *slash = strrchr(path, '/');

    return target && slash
               ? arena_printf(mem, "%.*s/" POOL_LINK_PREFIX "%s", (int)(slash - path), path, target)
               : path;
}

void pool_layout_unlink(const char *path)
{
    struct arena mem = {0};

    if (pool_layout_target(path, &mem))
        (void)unlink(path);
    arena_deinit(&mem);
}
