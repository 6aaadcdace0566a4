#include "workload/runner/volume.h"

#include "workload/runner/tool.h"
#include "workload/runtime/beneath.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#define DIRECTORY (O_RDONLY | O_DIRECTORY)

static void close_keep_errno(int fd)
{
    int error = errno;
    if (fd >= 0)
        close(fd);
    errno = error;
}

/* Also gives `to` the owner and mode of the source directory. 0, or 1 with errno. */
static int copy_tree(int from, int to)
{
    char *argv[] = {"cp", "-a", "--reflink=auto", "/proc/self/fd/0/.", "/proc/self/fd/1/.", NULL};
    int view = beneath_open_view(to);
    if (view < 0)
        return 1;
    int status = tool_run_and_wait(argv, (int[]){from, view}, 2);
    close(view);
    errno = EIO;
    return status != 0;
}

bool volume_is_empty(int dir)
{
    int fd = beneath_open(dir, ".", DIRECTORY, BENEATH_NO_LINKS);
    DIR *d = fd >= 0 ? fdopendir(fd) : NULL;
    bool empty = d != NULL;
    for (const struct dirent *e; empty && (e = readdir(d)) != NULL;)
        empty = strcmp(e->d_name, ".") == 0 || strcmp(e->d_name, "..") == 0;
    if (d != NULL)
        closedir(d);
    else
        close_keep_errno(fd);
    return empty;
}

/* Fills in place, because another container may have mounted the empty directory. The file `filling` marks an
 * unfinished copy. No container has started on such a copy, so it is repeated. */
static int fill_locked(int dir, int files, int from)
{
    if (faccessat(dir, "filling", F_OK, AT_SYMLINK_NOFOLLOW) != 0 && !volume_is_empty(files))
        return 0;
    if ((mknodat(dir, "filling", S_IFREG | 0600, 0) != 0 && errno != EEXIST) || fsync(dir) != 0)
        return 1;
    return copy_tree(from, files) != 0 || syncfs(dir) != 0 || unlinkat(dir, "filling", 0) != 0 ||
           fsync(dir) != 0;
}

int volume_fill(int volume, int files, const char *root, const char *at)
{
    int from = beneath_open_in(root, at, DIRECTORY, BENEATH_IN_ROOT);
    if (from < 0)
        return 0; /* the image has no directory there */
    int rc = flock(volume, LOCK_EX) != 0 || fill_locked(volume, files, from) != 0;
    close_keep_errno(from);
    return rc;
}

/* Fills a new volume under a temporary name, and renames it when complete. Returns 0, or 1 with errno. */
static int create_volume(int parent, const char *name, int from, const struct container_user *who,
                         struct arena *mem)
{
    const char *temp = arena_printf(mem, "%s.new", name);
    if (mkdirat(parent, temp, 0755) != 0 && errno != EEXIST)
        return 1;
    int fd = beneath_open(parent, temp, DIRECTORY, BENEATH_NO_LINKS);
    int rc = fd < 0 || fchown(fd, who->uid, who->gid) != 0 ||
             (from >= 0 && copy_tree(from, fd) != 0) || renameat(parent, temp, parent, name) != 0;
    close_keep_errno(fd);
    return rc;
}

int volume_open_data(int slot, const char *root, const char *at, const struct container_user *who,
                     struct arena *mem)
{
    const char *name = NULL;
    size_t len = strlen(at);
    while (len > 0 && at[len - 1] == '/')
        len--;
    at = arena_printf(mem, "%.*s", (int)len, at);
    int fd = beneath_open(slot, at, O_RDONLY, BENEATH_NO_LINKS);
    if (fd >= 0 || errno != ENOENT)
        return fd;
    int from = beneath_open_in(root, at, DIRECTORY, BENEATH_IN_ROOT);
    int parent = beneath_make_parent(slot, at, &(struct beneath_owner){.mode = 0711},
                                     BENEATH_NO_LINKS, &name);
    if (parent >= 0 && create_volume(parent, name, from, who, mem) == 0)
        fd = beneath_open(parent, name, DIRECTORY, BENEATH_NO_LINKS);
    close_keep_errno(parent);
    close_keep_errno(from);
    return fd;
}
