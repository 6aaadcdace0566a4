#include "workload/runtime/writable_files.h"

#include "core/wire/mount_traits.h"
#include "lib/base/fnv.h"
#include "lib/base/volume_names.h"
#include "workload/runtime/beneath.h"
#include "workload/runtime/container.h"
#include "workload/runtime/file_copy.h"
#include "workload/runtime/rundir.h"
#include "workload/runtime/storage_layout.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define PREFIX        "@@"
#define KEPT_MARKER   ".kept" /* next to an unpacked directory whose file the slot has */
#define DIGEST_OFFSET (sizeof(PREFIX "0123456789abcdef.") - 1)

static const char *copy_name(const struct mount_spec *mount, struct arena *mem)
{
    return arena_printf(mem, PREFIX "%016" PRIx64 "." BYTES_FMT,
                        fnv_add(FNV_INITIAL, mount->target), BYTES_ARG(mount->content));
}

static const char *stamp_name(const char *copy, struct arena *mem)
{
    return arena_printf(mem, "%s.shipped", copy);
}

static bool is_later(struct timespec a, struct timespec b)
{
    return a.tv_sec != b.tv_sec ? a.tv_sec > b.tv_sec : a.tv_nsec > b.tv_nsec;
}

/* ---- creating a copy ---- */

static bool write_stamp(int slot, const char *name, struct bytes target, struct timespec shipped)
{
    (void)unlinkat(slot, name, 0);
    int fd = openat(slot, name, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);

    if (fd < 0)
        return false;
    bool written = write(fd, target.data, target.len) == (ssize_t)target.len &&
                   futimens(fd, (struct timespec[]){shipped, shipped}) == 0 && fsync(fd) == 0;

    close(fd);
    return written;
}

/* Returns 0, or an errno. */
static int link_copy(int slot, const struct mount_spec *mount, const char *unpacked,
                     struct arena *mem)
{
    const char *name = copy_name(mount, mem);
    const char *source = arena_printf(mem, "%s/" BLOB_SINGLE_FILE, unpacked);
    struct stat dir, file;

    if (faccessat(slot, name, F_OK, AT_SYMLINK_NOFOLLOW) == 0)
        return 0;
    if (stat(unpacked, &dir) != 0 || lstat(source, &file) != 0)
        return errno;
    if (!S_ISREG(file.st_mode))
        return EINVAL;
    /* The directory has not changed since it was unpacked, so a later time is that of a container's write. */
    struct timespec shipped = is_later(file.st_mtim, dir.st_ctim) ? dir.st_ctim : file.st_mtim;

    if (!write_stamp(slot, stamp_name(name, mem), mount->target, shipped) ||
        linkat(AT_FDCWD, source, slot, name, 0) != 0)
        return errno;
    return 0;
}

static void mark_as_kept(const char *unpacked, struct arena *mem)
{
    (void)mknod(arena_printf(mem, "%s" KEPT_MARKER, unpacked), S_IFREG | 0600, 0);
}

int writable_files_open(int slot, const struct mount_spec *mount, const char *unpacked,
                        struct arena *mem)
{
    const char *name = copy_name(mount, mem);
    int error = link_copy(slot, mount, unpacked, mem);

    if (error == EXDEV) /* the slot is in the pool */
        error = file_copy_create(
            beneath_open_in(unpacked, BLOB_SINGLE_FILE, O_RDONLY, BENEATH_NO_LINKS), slot, name);
    if (!error)
        mark_as_kept(unpacked, mem);
    errno = error;
    return error ? -1 : beneath_open(slot, name, O_RDONLY, BENEATH_NO_LINKS);
}

int writable_files_adopt(const char *data, const struct run_intent *intent)
{
    struct arena mem = {0};
    int rc = 0;

    for (uint32_t i = 0; i < intent->container.mounts_n; i++) {
        if (!mount_is_writable_file(&intent->container.mounts[i]) || intent->container.attached)
            continue;
        const char *dir = arena_str(&mem, intent->data_dir);
        const char *unpacked =
            arena_printf(&mem, "%s/%s/%s/content/%" PRIu32, data,
                         ulid_is_zero(&intent->version) ? "boxes" : CONTAINER_WRITABLE,
                         ulid_text(&intent->instance).s, i);

        /* A slot that has moved away must not get its directory back. */
        if (access(unpacked, F_OK) != 0 ||
            access(arena_printf(&mem, "%s" KEPT_MARKER, unpacked), F_OK) == 0)
            continue;
        int slot = rundir_make(dir, 0700) ? open(dir, O_PATH | O_DIRECTORY | O_CLOEXEC) : -1;

        if (slot < 0 || link_copy(slot, &intent->container.mounts[i], unpacked, &mem) != 0)
            rc = 1;
        else
            mark_as_kept(unpacked, &mem);
        if (slot >= 0)
            close(slot);
    }
    arena_deinit(&mem);
    return rc;
}

/* ---- existing copies ---- */

/* Returns NULL at the end. */
static const char *next_copy(DIR *slot)
{
    for (const struct dirent *e; (e = readdir(slot)) != NULL;) {
        if (strncmp(e->d_name, PREFIX, strlen(PREFIX)) == 0 && strlen(e->d_name) > DIGEST_OFFSET &&
            blob_digest_is_valid(bytes_str(e->d_name + DIGEST_OFFSET)))
            return e->d_name;
    }
    return NULL;
}

static bool is_modified(int slot, const char *name, struct arena *mem)
{
    struct stat file, stamp;

    return fstatat(slot, name, &file, AT_SYMLINK_NOFOLLOW) != 0 ||
           fstatat(slot, stamp_name(name, mem), &stamp, AT_SYMLINK_NOFOLLOW) != 0 ||
           is_later(file.st_mtim, stamp.st_mtim) || is_later(stamp.st_mtim, file.st_mtim);
}

void writable_files_prune(int slot, const char *data, struct arena *mem)
{
    DIR *entries = opendir(arena_printf(mem, "/proc/self/fd/%d", slot));

    if (!entries)
        return;
    for (const char *name; (name = next_copy(entries)) != NULL;) {
        if (!is_modified(slot, name, mem) &&
            access(storage_blob_path(mem, data, bytes_str(name + DIGEST_OFFSET)), F_OK) != 0 &&
            unlinkat(slot, name, 0) == 0)
            (void)unlinkat(slot, stamp_name(name, mem), 0);
    }
    closedir(entries);
}

static struct bytes read_target(int slot, const char *name, struct arena *mem)
{
    char *target = arena_alloc(mem, MODIFIED_FILE_TARGET_MAX);
    int fd = beneath_open(slot, stamp_name(name, mem), O_RDONLY, BENEATH_NO_LINKS);

    if (fd < 0)
        return (struct bytes){0};
    ssize_t len = read(fd, target, MODIFIED_FILE_TARGET_MAX);

    close(fd);
    return bytes_of(target, len > 0 ? (size_t)len : 0);
}

static uint32_t list_slot(const char *dir, struct modified_file *ret, uint32_t max,
                          struct arena *mem)
{
    DIR *entries = opendir(dir);
    uint32_t count = 0;

    if (!entries)
        return 0;
    for (const char *name; count < max && (name = next_copy(entries)) != NULL;) {
        if (is_modified(dirfd(entries), name, mem))
            ret[count++] =
                (struct modified_file){.target = read_target(dirfd(entries), name, mem),
                                       .content = arena_bytes(mem, bytes_str(name + DIGEST_OFFSET)),
                                       .path = bytes_str(arena_printf(mem, "%s/%s", dir, name))};
    }
    closedir(entries);
    return count;
}

uint32_t writable_files_list_modified(const char *service, struct modified_file *ret, uint32_t max,
                                      struct arena *mem)
{
    DIR *slots = opendir(service);
    uint32_t count = 0;

    if (!slots)
        return 0;
    for (const struct dirent *e; (e = readdir(slots)) != NULL;) {
        if (!strchr(e->d_name, '.')) /* neither retained nor incoming data */
            count += list_slot(arena_printf(mem, "%s/%s", service, e->d_name), ret + count,
                               max - count, mem);
    }
    closedir(slots);
    return count;
}
