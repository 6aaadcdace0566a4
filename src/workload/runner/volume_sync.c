#include "workload/runner/volume_sync.h"

#include "workload/runner/tool.h"
#include "workload/runtime/beneath.h"
#include "workload/runtime/storage_layout.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define STAGING "syncing"

struct merge {
    struct arena mem;
    bool dry_run;
};

static int report_write_error(const char *path)
{
    fprintf(stderr, "cannot write %s: %s\n", path, strerror(errno));
    return 1;
}

static int open_directory(int parent, const char *name)
{
    return beneath_open(parent, name, O_RDONLY | O_DIRECTORY, BENEATH_NO_LINKS);
}

static int merge_directory(struct merge *m, int from, int to, const char *path);

static int merge_entry(struct merge *m, int from, int to, const char *name, const char *path)
{
    struct stat source, target;

    if (fstatat(from, name, &source, AT_SYMLINK_NOFOLLOW) != 0)
        return report_write_error(path);
    bool exists = fstatat(to, name, &target, AT_SYMLINK_NOFOLLOW) == 0;

    if (exists && S_ISDIR(source.st_mode) != S_ISDIR(target.st_mode)) {
        fprintf(stderr, "%s is a directory on one side only: remove it from the volume\n", path);
        return 1;
    }
    if (exists && S_ISDIR(source.st_mode))
        return merge_directory(m, open_directory(from, name), open_directory(to, name), path);
    return m->dry_run || renameat(from, name, to, name) == 0 ? 0 : report_write_error(path);
}

/* Closes both descriptors, which may be -1. */
static int merge_directory(struct merge *m, int from, int to, const char *path)
{
    DIR *entries = from >= 0 && to >= 0 ? fdopendir(from) : NULL;
    int rc = entries ? 0 : report_write_error(path);

    while (entries && rc == 0) {
        errno = 0;
        const struct dirent *e = readdir(entries);

        if (!e) {
            rc = errno ? report_write_error(path) : 0;
            break;
        }
        if (strcmp(e->d_name, ".") != 0 && strcmp(e->d_name, "..") != 0)
            rc = merge_entry(m, from, to, e->d_name,
                             arena_printf(&m->mem, "%s/%s", path, e->d_name));
    }
    if (entries)
        closedir(entries);
    else if (from >= 0)
        close(from);
    if (to >= 0)
        close(to);
    return rc;
}

static int merge_all(struct merge *m, int volume, bool dry_run)
{
    m->dry_run = dry_run;
    return merge_directory(m, open_directory(volume, STAGING),
                           open_directory(volume, STORAGE_VOLUME_FILES), ".");
}

/* The first syncfs() keeps a power loss from replacing files with empty ones. */
int volume_sync_run(char *archive, const char *volume)
{
    struct merge m = {0};
    char *staging = arena_printf(&m.mem, "%s/" STAGING, volume);
    char *argv[] = {"tar",    "--extract", "--touch",     "--numeric-owner", "--force-local",
                    "--file", archive,     "--directory", staging,           NULL};
    int dir = open(volume, O_RDONLY | O_DIRECTORY | O_CLOEXEC), rc;

    tool_remove_tree(staging);
    if (dir < 0 || mkdir(staging, 0700) != 0)
        rc = report_write_error(staging);
    else if (tool_run_and_wait(argv, NULL, 0) != 0)
        rc = 1;
    else if (syncfs(dir) != 0)
        rc = report_write_error(volume);
    else
        rc = merge_all(&m, dir, /* dry_run= */ true) || merge_all(&m, dir, /* dry_run= */ false);
    tool_remove_tree(staging);
    if (rc == 0 && syncfs(dir) != 0)
        rc = report_write_error(volume);
    if (dir >= 0)
        close(dir);
    arena_deinit(&m.mem);
    return rc;
}
