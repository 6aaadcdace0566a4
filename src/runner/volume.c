#include "runner/volume.h"

#include "runner/child.h"
#include "runner/tool.h"
#include "runtime/container.h"
#include "runtime/storage_layout.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/openat2.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

/* All folders of a path but the last. */
static void make_parents(char *path)
{
    for (char *slash = strchr(path + 1, '/'); slash != NULL; slash = strchr(slash + 1, '/')) {
        *slash = '\0';
        mkdir(path, 0711);
        *slash = '/';
    }
}

/* What the image has at that place, or -1. */
static int open_in(const char *root, const char *at)
{
    struct open_how how = {.flags = O_RDONLY | O_DIRECTORY | O_CLOEXEC, .resolve = RESOLVE_IN_ROOT};
    int dir = open(root, O_PATH | O_DIRECTORY | O_CLOEXEC);
    long fd = dir >= 0 ? syscall(SYS_openat2, dir, at, &how, sizeof how) : -1;
    if (dir >= 0)
        close(dir);
    return (int)fd;
}

/* Also gives `to` the owner and mode of the source directory. */
static int copy(int from, char *to)
{
    return tool_wait((char *[]){"cp", "-a", "--reflink=auto", "/proc/self/fd/0/.", to, NULL}, &from,
                     1);
}

static bool is_empty(const char *path)
{
    DIR *d = opendir(path);
    bool empty = d != NULL;
    for (const struct dirent *e; empty && (e = readdir(d)) != NULL;)
        empty = strcmp(e->d_name, ".") == 0 || strcmp(e->d_name, "..") == 0;
    if (d != NULL)
        closedir(d);
    return empty;
}

/* In place, because another container may have mounted the empty directory. The file `filling` marks a copy that did
 * not finish: no container has started on that, and it is repeated. */
static int fill_locked(int dir, char *files, int from)
{
    if (faccessat(dir, "filling", F_OK, 0) != 0 && !is_empty(files))
        return 0;
    if ((mknodat(dir, "filling", S_IFREG | 0600, 0) != 0 && errno != EEXIST) || fsync(dir) != 0)
        return 1;
    if (copy(from, files) != 0) {
        errno = EIO;
        return 1;
    }
    return syncfs(dir) != 0 || unlinkat(dir, "filling", 0) != 0 || fsync(dir) != 0;
}

int volume_fill(const char *volume, const char *root, const char *at, struct arena *mem)
{
    int from = open_in(root, at);
    if (from < 0)
        return 0; /* the image has no directory there */
    int dir = open(volume, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    int rc = dir < 0 || flock(dir, LOCK_EX) != 0 ||
             fill_locked(dir, arena_printf(mem, "%s/" STORAGE_VOLUME_FILES, volume), from) != 0;
    int error = errno;
    if (dir >= 0)
        close(dir);
    close(from);
    errno = error;
    return rc;
}

/* A new one is filled aside, and has its name once it is complete. 0, or 1 with errno. */
static int begin(char *path, const char *root, const char *at, const struct container_user *who,
                 struct arena *mem)
{
    char *aside = arena_printf(mem, "%s.new", path);
    make_parents(path);
    if ((mkdir(aside, 0755) != 0 && errno != EEXIST) || chown(aside, who->uid, who->gid) != 0)
        return 1;
    int from = open_in(root, at);
    if (from >= 0) {
        int status = copy(from, aside);
        close(from);
        errno = EIO;
        if (status != 0)
            return 1;
    }
    return rename(aside, path) != 0;
}

int volume_folders(const char *const **ret, const struct run_intent *intent, const char *root,
                   const struct container_user *who, struct arena *mem, char *why, size_t why_size)
{
    const struct container_spec *spec = &intent->container;
    const char **folders = arena_array(mem, spec->volumes_n + 1, sizeof *folders);
    uint32_t order[CONTAINER_SPEC_VOLUMES_MAX_ITEMS];
    container_volume_order(spec, order);
    for (uint32_t i = 0; i < spec->volumes_n; i++) {
        const struct volume_spec *v = &spec->volumes[order[i]];
        char *path = v->host.len > 0 ? arena_str(mem, v->host)
                                     : arena_printf(mem, BYTES_FMT BYTES_FMT,
                                                    BYTES_ARG(intent->data_dir), BYTES_ARG(v->at));
        folders[order[i]] = path;
        if (access(path, F_OK) == 0)
            continue;
        if (v->host.len > 0) {
            snprintf(why, why_size, "this host has no %s", path);
            return CHILD_HOST;
        }
        if (begin(path, root, arena_str(mem, v->at), who, mem) != 0) {
            snprintf(why, why_size, "cannot make the data folder %s: %s", path, strerror(errno));
            return CHILD_HOST;
        }
    }
    *ret = folders;
    return 0;
}
