#include "runtime/storage_layout.h"

#include "base/volume_names.h"
#include "runtime/images.h"

#include <dirent.h>
#include <limits.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

char *storage_volume_path(struct arena *mem, const char *data, const struct ulid *id,
                          struct bytes directory)
{
    if (!directory.len)
        return arena_printf(mem, "%s/data/" VOLUMES_SERVICE "/%s", data, ulid_text(id).s);
    return volume_is_directory(directory) && volume_reference_ok(directory)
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

static void for_each(const char *dir, void (*visit)(const char *path, const char *name))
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

/* That release created a container's slot with this mode. A service that runs as root may have chosen another. */
static void restrict_slot(const char *path, const char *name)
{
    struct stat st;

    if (lstat(path, &st) == 0 && (st.st_mode & 0777) == 0711)
        restrict_directory(path, name);
}

static void restrict_slots(const char *path, const char *name)
{
    (void)name;
    for_each(path, restrict_slot);
}

void storage_restrict(const char *data)
{
    struct arena mem = {0};

    restrict_directory(arena_printf(&mem, "%s/boxes", data), "boxes");
    for_each(arena_printf(&mem, "%s/images", data), restrict_image);
    for_each(arena_printf(&mem, "%s/data", data), restrict_slots);
    arena_deinit(&mem);
}

/* ---- the pool ---- */

#define HEADROOM_MIN   (UINT64_C(512) << 20) /* btrfs allocates metadata in chunks of up to 256 MiB */
#define HEADROOM_MAX   (UINT64_C(16) << 30)
#define HEADROOM_SHARE 4

uint64_t pool_layout_headroom(const struct statvfs *pool)
{
    uint64_t share = (uint64_t)pool->f_blocks * pool->f_frsize / HEADROOM_SHARE;

    return share < HEADROOM_MIN ? HEADROOM_MIN : share > HEADROOM_MAX ? HEADROOM_MAX : share;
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
