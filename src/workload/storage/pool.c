#include "workload/storage/pool.h"

#include "lib/os/disk_usage.h"
#include "lib/os/file.h"
#include "workload/runtime/data_disk.h"
#include "workload/runtime/storage_layout.h"
#include "workload/storage/loop_device.h"
#include "workload/storage/pool_plain.h"
#include "workload/storage/subprocess.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <linux/loop.h>
#include <linux/magic.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/statfs.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#define FIRST_BYTES         (UINT64_C(1) << 30)
#define STEP_BYTES          (UINT64_C(64) << 20)
#define SHRINK_BYTES        (UINT64_C(1) << 30) /* at a time, because the pool cannot grow meanwhile */
#define MKFS_METADATA_BYTES (UINT64_C(8) << 20)
#define BALANCE_BYTES       (UINT64_C(384) << 20) /* unallocated; a balance without space can abort */
#define NO_MARGIN_FILE      "no-copy-margin"      /* an operator creates it in the data directory */
#define CLEANER_WAIT        (3 * KITH_SEC)
#define DIRECTORY           (O_RDONLY | O_DIRECTORY | O_CLOEXEC)

static bool fail_pool(struct pool *p, const char *verb, const char *path)
{
    return backup_job_fail(p->job, "cannot %s %s: %s", verb, path, strerror(errno));
}

static bool is_btrfs(const char *path)
{
    struct statfs fs;

    return statfs(path, &fs) == 0 && (uint32_t)fs.f_type == BTRFS_SUPER_MAGIC;
}

static bool is_mounted(const struct pool *p)
{
    struct stat root, parent;

    return stat(p->root, &root) == 0 && stat(p->parent_dir, &parent) == 0 &&
           root.st_dev != parent.st_dev && is_btrfs(p->root);
}

static void init_pool_paths(struct pool *p, struct backup_job *job)
{
    *p = (struct pool){.job = job, .parent_dir = arena_printf(&job->mem, "%s/data", job->data)};
    p->root = arena_printf(&job->mem, "%s/" POOL_DIRECTORY, p->parent_dir);
    p->image = arena_printf(&job->mem, "%s/" POOL_IMAGE, p->parent_dir);
}

bool pool_exists(struct backup_job *job)
{
    struct pool p;

    init_pool_paths(&p, job);
    return access(p.image, F_OK) == 0 || is_btrfs(p.root) || pool_plain_read_reason(&p);
}

/* Serializes mounts and growth. Returns a descriptor that the caller closes, or -1. */
static int lock_image(struct pool *p)
{
    int fd = open(p->parent_dir, DIRECTORY);

    if (fd >= 0 && flock(fd, LOCK_EX) == 0)
        return fd;
    fail_pool(p, "lock", p->parent_dir);
    if (fd >= 0)
        close(fd);
    return -1;
}

/* ---- creating and mounting ---- */

static bool allocate_file(struct pool *p, const char *path, uint64_t bytes)
{
    int fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    bool ok = (fd >= 0 && fallocate(fd, 0, 0, (off_t)bytes) == 0 && fsync(fd) == 0) ||
              fail_pool(p, "allocate", path);

    if (fd >= 0)
        close(fd);
    return ok;
}

static bool create_image(struct pool *p)
{
    struct backup_job *job = p->job;
    const char *draft = arena_printf(&job->mem, "%s.new", p->image);
    struct subprocess mkfs = {.argv = (const char *[]){"mkfs.btrfs", "--quiet", "--nodiscard",
                                                       "--metadata=single", "--data=single", draft,
                                                       NULL}};

    (void)unlink(draft);
    bool ok = backup_job_check_space(job, p->parent_dir, FIRST_BYTES, "the pool") &&
              allocate_file(p, draft, FIRST_BYTES);

    if (ok && subprocess_run(&mkfs, &job->mem) != 0)
        ok =
            backup_job_fail(job, "cannot create the pool: %s", subprocess_reason(&mkfs, &job->mem));
    ok = ok && allocate_file(p, draft, FIRST_BYTES);
    if (ok && (errno = -file_replace(draft, p->image)) != 0)
        ok = fail_pool(p, "create", p->image);
    (void)unlink(draft);
    return ok;
}

static bool mount_image(struct pool *p)
{
    struct loop_device loop;
    int error = loop_device_open(&loop, p->image);

    if (error)
        return backup_job_fail(p->job, "no loop device for the pool %s: %s", p->image,
                               strerror(-error));
    bool ok = mount(loop.path, p->root, "btrfs", MS_NOATIME, "nodiscard") == 0;

    if (!ok && errno == ENODEV)
        backup_job_fail(p->job, "this host's kernel has no btrfs: try `modprobe btrfs`");
    else if (!ok)
        backup_job_fail(p->job, "cannot mount %s: %s; `dmesg` has the cause", p->image,
                        strerror(errno));
    close(loop.fd);
    return ok;
}

static bool is_absent(const char *path)
{
    struct stat st;

    return lstat(path, &st) != 0 && errno == ENOENT;
}

static bool ensure_btrfs(struct pool *p)
{
    if (geteuid() != 0)
        return backup_job_fail(p->job, "%s is a btrfs pool, which needs kithd to run as root",
                               p->root);
    bool is_new = mkdir(p->root, 0700) == 0;

    if (!is_new && errno != EEXIST)
        return fail_pool(p, "create", p->root);
    if (access(p->image, F_OK) != 0 && is_btrfs(p->root)) {
        p->image = NULL;
        return true;
    }
    if (is_mounted(p))
        return true;
    if (access(p->image, F_OK) != 0 && !create_image(p)) {
        if (is_new) /* a leftover mount point would suggest that an image existed */
            (void)rmdir(p->root);
        return false;
    }
    return mount_image(p) &&
           (chmod(p->root, POOL_TRAVERSE_MODE) == 0 || fail_pool(p, "protect", p->root));
}

static bool ensure_pool(struct pool *p, bool create)
{
    if (!create && !pool_exists(p->job))
        return backup_job_fail(p->job, "the pool %s is missing", p->image);
    if (!is_absent(p->image))
        return ensure_btrfs(p);
    if (!data_disk_check(p->parent_dir, &p->job->why))
        return false;
    const char *reason =
        is_absent(p->root) ? pool_plain_detect_reason(p, is_btrfs(p->parent_dir)) : NULL;

    if (reason && !pool_plain_create(p, reason))
        return false;
    p->no_btrfs_reason = pool_plain_read_reason(p);
    if (!p->no_btrfs_reason)
        return ensure_btrfs(p);
    p->image = NULL;
    return true;
}

bool pool_open(struct pool *p, struct backup_job *job, bool create)
{
    init_pool_paths(p, job);
    if (mkdir(p->parent_dir, 0711) ==
        0) /* services must be able to traverse it, whatever the umask */
        chmod(p->parent_dir, 0711);

    const char *path = arena_printf(&job->mem, "%s.lock", p->root);

    p->lock_fd = open(path, O_RDONLY | O_CREAT | O_CLOEXEC, 0600);
    if (p->lock_fd < 0 || flock(p->lock_fd, LOCK_SH) != 0)
        return fail_pool(p, "lock", path);
    int lock = lock_image(p);
    bool ok = lock >= 0 && ensure_pool(p, create);

    if (lock >= 0)
        close(lock);
    return ok;
}

bool pool_remove_if_empty(struct pool *p)
{
    bool is_alone = flock(p->lock_fd, LOCK_EX | LOCK_NB) == 0;

    if (backup_job_list(p->job, p->root).count > (p->no_btrfs_reason ? 1 : 0))
        return true;
    if (!is_alone)
        return backup_job_fail(p->job, "cannot delete the empty pool %s: another task uses it",
                               p->root);
    if (p->no_btrfs_reason) {
        pool_plain_remove(p);
        return true;
    }
    /* MNT_DETACH, because this process still holds the lock of the set that it has deleted. */
    if (p->image && (umount2(p->root, MNT_DETACH) != 0 || unlink(p->image) != 0))
        return fail_pool(p, "delete", p->image);
    (void)rmdir(p->root);
    return true;
}

/* ---- growing ---- */

static bool resize_filesystem(struct pool *p)
{
    struct btrfs_ioctl_dev_info_args device = {.devid = 1};
    struct btrfs_ioctl_vol_args size = {.name = "max"};
    int root = open(p->root, DIRECTORY), loop = -1;

    if (root >= 0 && ioctl(root, BTRFS_IOC_DEV_INFO, &device) == 0)
        loop = open((const char *)device.path, O_RDWR | O_CLOEXEC);
    bool ok = (loop >= 0 && ioctl(loop, LOOP_SET_CAPACITY) == 0 &&
               ioctl(root, BTRFS_IOC_RESIZE, &size) == 0) ||
              fail_pool(p, "enlarge", p->root);

    if (loop >= 0)
        close(loop);
    if (root >= 0)
        close(root);
    return ok;
}

/* Aims for twice the headroom if the disk allows, so that the pool grows less often. */
static bool grow_image(struct pool *p, const struct stat *image, uint64_t lacking,
                       uint64_t headroom)
{
    uint64_t size = (uint64_t)image->st_size, more = lacking + headroom;
    uint64_t available = disk_measure(p->parent_dir).usable;

    more = (more + STEP_BYTES - 1) / STEP_BYTES * STEP_BYTES;
    if (more > available)
        more = available / STEP_BYTES * STEP_BYTES;
    if (more && !(allocate_file(p, p->image, size + more) && resize_filesystem(p)))
        return false;
    return more >= lacking ||
           backup_job_check_space(p->job, p->parent_dir, lacking - more, "the pool");
}

/* mkfs.btrfs leaves one chunk of 8 MiB for metadata, and the kernel adds another only when that is full. Large extents
 * fit badly into the chunks of a small pool, so by then data can have taken every chunk, and writes fail in a
 * half-empty pool. A balance replaces the chunk by one of full size. If it fails, the next reservation tries again. */
static void enlarge_metadata(struct pool *p)
{
    struct btrfs_ioctl_balance_args args = {.flags = BTRFS_BALANCE_METADATA};
    struct pool_space space;

    if (!pool_layout_measure(p->root, &space) || !space.metadata ||
        space.metadata > MKFS_METADATA_BYTES || space.unallocated < BALANCE_BYTES)
        return;
    int root = open(p->root, DIRECTORY);

    if (root >= 0) {
        (void)ioctl(root, BTRFS_IOC_BALANCE_V2, &args);
        close(root);
    }
}

static bool reserve_in_image(struct pool *p, uint64_t bytes)
{
    struct pool_space space;
    struct stat image;

    if (stat(p->image, &image) != 0 || !pool_layout_measure(p->root, &space))
        return fail_pool(p, "measure", p->image);
    /* fstrim punches holes into the image, whatever the mount options are. */
    if ((uint64_t)image.st_blocks * 512 < (uint64_t)image.st_size &&
        !allocate_file(p, p->image, (uint64_t)image.st_size))
        return false;
    /* A crash may have come between the growth of the image and that of the file system. */
    if (space.size + STEP_BYTES <= (uint64_t)image.st_size &&
        !(resize_filesystem(p) && pool_layout_measure(p->root, &space)))
        return false;
    uint64_t wanted = bytes + space.headroom;

    return space.left >= wanted || grow_image(p, &image, wanted - space.left, space.headroom);
}

/* Excludes a shrink, which locks the image file. Passes that have enough space do not wait for it. */
static bool reserve_beside_shrink(struct pool *p, uint64_t bytes)
{
    struct pool_space space;
    bool has_space = pool_layout_measure(p->root, &space) && space.left >= bytes + space.headroom;
    int image = open(p->image, O_RDONLY | O_CLOEXEC);

    if (image < 0)
        return fail_pool(p, "open", p->image);
    bool ok = flock(image, has_space ? LOCK_EX | LOCK_NB : LOCK_EX) == 0
                  ? reserve_in_image(p, bytes)
                  : has_space || fail_pool(p, "lock", p->image);

    close(image);
    return ok;
}

bool pool_reserve(struct pool *p, uint64_t bytes, const char **ret_warning)
{
    struct pool_space space;

    if (!p->image)
        return !bytes || backup_job_check_space(p->job, p->root, bytes, "the pool");
    int lock = lock_image(p);
    bool ok = lock >= 0 && reserve_beside_shrink(p, bytes);

    if (lock >= 0) {
        enlarge_metadata(p);
        close(lock);
    }
    if (ok || !pool_layout_measure(p->root, &space) || space.left < bytes)
        return ok;
    *ret_warning =
        arena_printf(&p->job->mem, "the pool has %" PRIu64 " MiB free and cannot grow: %s",
                     space.left >> 20, buf_cstr(&p->job->why));
    return true;
}

void pool_grow_ahead(struct pool *p, uint64_t bytes)
{
    struct disk_space disk = disk_measure(p->parent_dir);
    uint64_t kept = disk.total / DISK_PRESSURE_DIVISOR;
    const char *warning = NULL;
    struct pool_space space;

    if (!bytes || !p->image || disk.free <= kept || !pool_layout_measure(p->root, &space))
        return;
    uint64_t possible = space.left + disk.free - kept,
             margin = 2 * space.headroom; /* grow_image() */

    if (possible > margin)
        (void)pool_reserve(p, bytes < possible - margin ? bytes : possible - margin, &warning);
}

/* Only the home of a volume has a link to it: DATA/data/_volumes/ID, or DATA/data/SERVICE/SLOT. A previous home
 * keeps the links of a set until it has received a copy. */
static bool has_volume_in_use(struct pool *p, const struct ulid *except_set)
{
    struct backup_entries parents = backup_job_list(p->job, p->parent_dir);

    for (size_t i = 0; i < parents.count; i++) {
        struct backup_entries entries = backup_job_list(p->job, parents.items[i].path);

        for (size_t k = 0; k < entries.count; k++) {
            const char *target = pool_layout_target(entries.items[k].path, &p->job->mem);

            if (target && strncmp(target, ulid_text(except_set).s, ULID_TEXT_LEN) != 0)
                return true;
        }
    }
    return false;
}

enum pool_margin pool_measure_margin(struct pool *p, const struct ulid *set, uint64_t bytes)
{
    struct pool_space space;

    if (p->no_btrfs_reason || !pool_layout_measure(p->root, &space))
        return POOL_MARGIN_INTACT;
    uint64_t margin = space.headroom / 2 < DISK_RESERVE_MAX ? space.headroom / 2 : DISK_RESERVE_MAX;

    /* A pool without an image shares its space with everything else on the disk. */
    if (space.left >= bytes + margin || (p->image && !has_volume_in_use(p, set)) ||
        access(arena_printf(&p->job->mem, "%s/" NO_MARGIN_FILE, p->job->data), F_OK) == 0)
        return POOL_MARGIN_INTACT;
    return space.left >= bytes + margin / 2 ? POOL_MARGIN_LOW : POOL_MARGIN_CRITICAL;
}

/* ---- shrinking ---- */

/* Only space outside of chunks can be given back, so this merges a few that are mostly empty. */
static void compact_chunks(int root)
{
    struct btrfs_ioctl_balance_args args = {
        .flags = BTRFS_BALANCE_DATA,
        .data = {
            .flags = BTRFS_BALANCE_ARGS_USAGE | BTRFS_BALANCE_ARGS_LIMIT, .usage = 50, .limit = 4}};

    (void)ioctl(root, BTRFS_IOC_BALANCE_V2, &args);
}

/* The image is cut only once the smaller file system is on disk. After a crash before that, reserve_in_image() restores
 * the previous size. */
static bool cut_image(struct pool *p, int root, int image, uint64_t bytes)
{
    struct btrfs_ioctl_dev_info_args device = {.devid = 1};
    struct btrfs_ioctl_vol_args size = {0};

    snprintf(size.name, sizeof(size.name), "%" PRIu64, bytes);
    if (ioctl(root, BTRFS_IOC_RESIZE, &size) != 0 || ioctl(root, BTRFS_IOC_SYNC) != 0 ||
        fsync(image) != 0 || ioctl(root, BTRFS_IOC_DEV_INFO, &device) != 0)
        return fail_pool(p, "shrink", p->root);
    if (device.total_bytes != bytes)
        return backup_job_fail(p->job, "%s has not shrunk", p->root);
    if (ftruncate(image, (off_t)bytes) != 0 || fsync(image) != 0)
        return fail_pool(p, "shrink", p->image);
    return resize_filesystem(p); /* updates the loop device */
}

/* The headroom stays outside of chunks, or the pool would soon count as full (daemon/transfer/pool_watch.c). */
static bool shrink_image(struct pool *p, int root, int image)
{
    struct pool_space space;

    if (pool_layout_measure(p->root, &space) && space.unallocated >= BALANCE_BYTES &&
        space.unallocated < SHRINK_BYTES + space.headroom)
        compact_chunks(root);
    if (!pool_layout_measure(p->root, &space))
        return fail_pool(p, "measure", p->root);
    if (space.excess < STEP_BYTES || space.unallocated < space.headroom + STEP_BYTES)
        return backup_job_fail(p->job, "%s has no space to give back", p->root);
    uint64_t less = space.excess < SHRINK_BYTES ? space.excess : SHRINK_BYTES;

    if (less > space.unallocated - space.headroom)
        less = space.unallocated - space.headroom;
    return cut_image(p, root, image, space.size - less / STEP_BYTES * STEP_BYTES);
}

bool pool_shrink(struct pool *p)
{
    if (!p->image)
        return true;
    int root = open(p->root, DIRECTORY), image = open(p->image, O_WRONLY | O_CLOEXEC);
    bool ok = root >= 0 && image >= 0 && flock(image, LOCK_EX) == 0
                  ? shrink_image(p, root, image)
                  : fail_pool(p, "lock", p->image);

    if (image >= 0)
        close(image);
    if (root >= 0)
        close(root);
    return ok;
}

/* ---- subvolumes ---- */

/* Opens the parent directory of a path, and copies the last component to `name`. Returns -1 with errno. */
static int open_parent(struct pool *p, const char *path, char *name, size_t size)
{
    const char *slash = strrchr(path, '/');

    snprintf(name, size, "%s", slash + 1);
    return open(arena_str(&p->job->mem, bytes_of(path, (size_t)(slash - path))), DIRECTORY);
}

/* Closes the descriptor. */
static bool ioctl_and_close(struct pool *p, int fd, unsigned long request, void *args,
                            const char *verb, const char *path)
{
    bool ok = (fd >= 0 && ioctl(fd, request, args) == 0) || fail_pool(p, verb, path);

    if (fd >= 0)
        close(fd);
    return ok;
}

bool pool_subvolume_create(struct pool *p, const char *path)
{
    struct btrfs_ioctl_vol_args args = {0};

    if (p->no_btrfs_reason)
        return mkdir(path, 0755) == 0 || fail_pool(p, "create", path);
    return ioctl_and_close(p, open_parent(p, path, args.name, sizeof(args.name)),
                           BTRFS_IOC_SUBVOL_CREATE, &args, "create", path);
}

bool pool_subvolume_snapshot(struct pool *p, const char *from, const char *path, bool read_only)
{
    if (p->no_btrfs_reason)
        return pool_plain_snapshot(p, from, path, read_only);
    int source = open(from, DIRECTORY);
    struct btrfs_ioctl_vol_args_v2 args = {.fd = source,
                                           .flags = read_only ? BTRFS_SUBVOL_RDONLY : 0};

    if (source < 0)
        return fail_pool(p, "open", from);
    bool ok = ioctl_and_close(p, open_parent(p, path, args.name, sizeof(args.name)),
                              BTRFS_IOC_SNAP_CREATE_V2, &args, "take a snapshot of", from);

    close(source);
    return ok;
}

bool pool_subvolume_seal(struct pool *p, const char *path)
{
    uint64_t flags = BTRFS_SUBVOL_RDONLY;

    return p->no_btrfs_reason ||
           ioctl_and_close(p, open(path, DIRECTORY), BTRFS_IOC_SUBVOL_SETFLAGS, &flags, "protect",
                           path);
}

bool pool_subvolume_delete(struct pool *p, const char *path)
{
    struct btrfs_ioctl_vol_args args = {0};

    if (access(path, F_OK) != 0)
        return true;
    int lock = open(path, DIRECTORY);
    bool ok = lock < 0 || flock(lock, LOCK_EX | LOCK_NB) == 0 ||
              backup_job_fail(p->job, "cannot delete %s: it is being read", path);

    ok = ok && (p->no_btrfs_reason
                    ? pool_plain_delete(p, path)
                    : ioctl_and_close(p, open_parent(p, path, args.name, sizeof(args.name)),
                                      BTRFS_IOC_SNAP_DESTROY, &args, "delete", path));
    if (lock >= 0)
        close(lock);
    return ok;
}

/* btrfs frees a deleted subvolume in the background. Unlike syncfs(), this ioctl starts that work. */
void pool_await_cleaner(struct pool *p)
{
    struct subprocess wait = {.argv = (const char *[]){"btrfs", "subvolume", "sync", p->root, NULL},
                              .timeout_us = CLEANER_WAIT};
    int root = open(p->root, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

    if (root < 0)
        return;
    (void)ioctl(root, BTRFS_IOC_SYNC);
    (void)subprocess_run(&wait, &p->job->mem);
    (void)ioctl(root, BTRFS_IOC_SYNC);
    close(root);
}

/* `btrfs send -p` also offers the parent as a source of clones, and that corrupts copies. A direct write into
 * preallocated space, as InnoDB makes them, can land in place while the parent is taken. Both snapshots then refer to
 * that extent, which reads as zeros in the parent, and the kernel has the receiver clone it from there. */
bool pool_subvolume_send(struct pool *p, const char *path, const char *parent, int out)
{
    struct btrfs_ioctl_get_subvol_info_args info = {0};

    if (parent && !pool_subvolume_info(parent, &info))
        return backup_job_fail(p->job, "%s is not a snapshot", parent);
    struct btrfs_ioctl_send_args args = {.send_fd = out, .parent_root = info.treeid};

    return ioctl_and_close(p, open(path, DIRECTORY), BTRFS_IOC_SEND, &args, "send", path);
}

bool pool_subvolume_pin(const char *path)
{
    int lock = open(path, DIRECTORY);

    return lock >= 0 && flock(lock, LOCK_SH) == 0 && access(path, F_OK) == 0;
}

bool pool_subvolume_has_nested(const char *path)
{
    struct btrfs_ioctl_get_subvol_rootref_args nested = {0};
    int fd = open(path, DIRECTORY);

    if (fd < 0)
        return false;
    /* It also fills the list when it fails because there are too many. */
    (void)ioctl(fd, BTRFS_IOC_GET_SUBVOL_ROOTREF, &nested);
    close(fd);
    return nested.num_items > 0;
}

bool pool_subvolume_info(const char *path, struct btrfs_ioctl_get_subvol_info_args *ret)
{
    enum { ROOT_INODE = 256 }; /* BTRFS_FIRST_FREE_OBJECTID */
    int fd = open(path, DIRECTORY | O_NOFOLLOW);
    struct stat st;
    /* Linux 6.1 returns 1 for success. */
    bool ok = fd >= 0 && fstat(fd, &st) == 0 && st.st_ino == ROOT_INODE &&
              ioctl(fd, BTRFS_IOC_GET_SUBVOL_INFO, ret) >= 0;

    if (fd >= 0)
        close(fd);
    return ok;
}
