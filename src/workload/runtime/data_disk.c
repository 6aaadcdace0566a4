#include "workload/runtime/data_disk.h"

#include "lib/base/arena.h"
#include "lib/base/volume_names.h"
#include "workload/runtime/rundir.h"

#include <dirent.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define MOUNTED ".mounted"
#define LOCAL   ".local"

static bool is_mount_point(const char *path)
{
    struct statx st;

    return statx(AT_FDCWD, path, 0, 0, &st) == 0 && (st.stx_attributes & STATX_ATTR_MOUNT_ROOT);
}

static bool has_marker(const char *root, const char *suffix)
{
    char path[PATH_MAX];

    snprintf(path, sizeof(path), "%s%s", root, suffix);
    return access(path, F_OK) == 0;
}

static void write_marker(const char *root, const char *suffix, struct arena *mem)
{
    const char *slash = strrchr(root, '/');

    if (!has_marker(root, suffix))
        (void)rundir_write(arena_printf(mem, "%.*s", (int)(slash - root), root),
                           arena_printf(mem, "%s%s", slash + 1, suffix), bytes_str(""),
                           /* sync= */ true);
}

static bool has_stamp(const char *path)
{
    DIR *slots = opendir(path);
    bool found = false;

    for (const struct dirent *e; slots && !found && (e = readdir(slots));)
        found = fnmatch(".*.lineage", e->d_name, 0) == 0;
    if (slots)
        closedir(slots);
    return found;
}

/* Blobs can be fetched again. */
static bool has_data(const char *root, struct arena *mem)
{
    DIR *services = opendir(root);
    bool found = false;

    for (const struct dirent *e; services && !found && (e = readdir(services));)
        found = e->d_name[0] != '.' && strcmp(e->d_name, BLOBS_SERVICE) != 0 &&
                has_stamp(arena_printf(mem, "%s/%s", root, e->d_name));
    if (services)
        closedir(services);
    return found;
}

void data_disk_record(const char *root)
{
    struct arena mem = {0};

    if (has_marker(root, MOUNTED) || data_disk_hides_data(root, /* why= */ NULL))
        return;
    if (is_mount_point(root))
        write_marker(root, MOUNTED, &mem);
    else if (has_data(root, &mem))
        write_marker(root, LOCAL, &mem);
    else
        (void)unlink(arena_printf(&mem, "%s" LOCAL, root));
    arena_deinit(&mem);
}

bool data_disk_hides_data(const char *root, struct buf *why)
{
    bool hides = has_marker(root, LOCAL) && is_mount_point(root);

    if (hides && why)
        buf_printf(why,
                   "a mount hides the data in %s: unmount it, or delete %s" LOCAL
                   " if they were copied to it with their services stopped",
                   root, root);
    return hides;
}

bool data_disk_check(const char *root, struct buf *why)
{
    if (!has_marker(root, MOUNTED) || is_mount_point(root))
        return !data_disk_hides_data(root, why);
    if (why)
        buf_printf(
            why, "the data disk is not mounted: mount it, or delete %s" MOUNTED " to do without it",
            root);
    return false;
}
