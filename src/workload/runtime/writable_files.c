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
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define PREFIX        "@@"
#define KEPT_MARKER   ".kept" /* next to an unpacked directory whose file the slot has */
#define DIGEST_OFFSET (sizeof(PREFIX "0123456789abcdef.") - 1)

#define TAR_BLOCK_BYTES    512
#define TAR_SIZE_OFFSET    124
#define COMPARED_BYTES_MAX (1 << 20) /* limits the cost of a periodic check */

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

static bool was_touched(int slot, const char *name, struct arena *mem)
{
    struct stat file, stamp;

    return fstatat(slot, name, &file, AT_SYMLINK_NOFOLLOW) != 0 ||
           fstatat(slot, stamp_name(name, mem), &stamp, AT_SYMLINK_NOFOLLOW) != 0 ||
           is_later(file.st_mtim, stamp.st_mtim) || is_later(stamp.st_mtim, file.st_mtim);
}

/* Reads the header of a tar archive with a single file. Returns the size of that file, or -1. */
static off_t read_shipped_size(int archive)
{
    char header[TAR_BLOCK_BYTES + 1] = {0};

    if (read(archive, header, TAR_BLOCK_BYTES) != TAR_BLOCK_BYTES ||
        strcmp(header, BLOB_SINGLE_FILE) != 0)
        return -1;
    return strtoll(header + TAR_SIZE_OFFSET, NULL, 8);
}

static bool has_shipped_contents(int slot, const char *name, int archive, off_t size)
{
    char live[8192], shipped[sizeof(live)];
    int fd = beneath_open(slot, name, O_RDONLY, BENEATH_NO_LINKS);
    ssize_t len;

    if (fd < 0)
        return false;
    while ((len = read(fd, live, sizeof(live))) > 0 && read(archive, shipped, (size_t)len) == len &&
           memcmp(live, shipped, (size_t)len) == 0)
        size -= len;
    close(fd);
    return len == 0 && size == 0;
}

/* Entrypoints often write a file again without changing it, so the time decides only if the contents cannot. */
static bool is_modified(int slot, const char *name, const char *data, struct arena *mem)
{
    int archive =
        open(storage_blob_path(mem, data, bytes_str(name + DIGEST_OFFSET)), O_RDONLY | O_CLOEXEC);

    if (archive < 0)
        return was_touched(slot, name, mem);
    struct stat file;
    off_t size =
        fstatat(slot, name, &file, AT_SYMLINK_NOFOLLOW) == 0 ? read_shipped_size(archive) : -1;
    bool modified = size >= 0 && size <= COMPARED_BYTES_MAX
                        ? !has_shipped_contents(slot, name, archive, size)
                        : was_touched(slot, name, mem);

    /* The stamp keeps this result for the time after the blob has been collected. */
    if (!modified && size >= 0 && was_touched(slot, name, mem))
        (void)utimensat(slot, stamp_name(name, mem),
                        (struct timespec[]){file.st_mtim, file.st_mtim}, AT_SYMLINK_NOFOLLOW);
    close(archive);
    return modified;
}

void writable_files_prune(const char *dir, const char *data, enum writable_files_scope scope,
                          struct arena *mem)
{
    DIR *entries = opendir(dir);

    if (!entries)
        return;
    for (const char *name; (name = next_copy(entries)) != NULL;) {
        if (scope == WRITABLE_FILES_OBSOLETE &&
            access(storage_blob_path(mem, data, bytes_str(name + DIGEST_OFFSET)), F_OK) == 0)
            continue;
        if (!is_modified(dirfd(entries), name, data, mem) && unlinkat(dirfd(entries), name, 0) == 0)
            (void)unlinkat(dirfd(entries), stamp_name(name, mem), 0);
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

uint32_t writable_files_list_slot(const char *dir, const char *data, struct modified_file *ret,
                                  uint32_t max, struct arena *mem)
{
    DIR *entries = opendir(dir);
    uint32_t count = 0;

    if (!entries)
        return 0;
    for (const char *name; count < max && (name = next_copy(entries)) != NULL;) {
        if (is_modified(dirfd(entries), name, data, mem))
            ret[count++] =
                (struct modified_file){.target = read_target(dirfd(entries), name, mem),
                                       .content = arena_bytes(mem, bytes_str(name + DIGEST_OFFSET)),
                                       .path = bytes_str(arena_printf(mem, "%s/%s", dir, name))};
    }
    closedir(entries);
    return count;
}

uint32_t writable_files_list_service(const char *service, const char *data,
                                     struct modified_file *ret, uint32_t max, struct arena *mem)
{
    DIR *slots = opendir(service);
    uint32_t count = 0;

    if (!slots)
        return 0;
    for (const struct dirent *e; (e = readdir(slots)) != NULL;) {
        if (!strchr(e->d_name, '.')) /* neither retained nor incoming data */
            count += writable_files_list_slot(arena_printf(mem, "%s/%s", service, e->d_name), data,
                                              ret + count, max - count, mem);
    }
    closedir(slots);
    return count;
}
