#include "workload/runtime/beneath.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/openat2.h>
#include <stdio.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#define RACE_TRIES 32

/* Closes `fd`, which may be -1, and keeps errno. */
static int close_and_return(int fd, int result)
{
    int error = errno;

    if (fd >= 0)
        close(fd);
    errno = error;
    return result;
}

static int resolve_beneath(int dir, const char *path, int flags, enum beneath_links links)
{
    static const __u64 rules[] = {[BENEATH_NO_LINKS] = RESOLVE_BENEATH | RESOLVE_NO_SYMLINKS,
                                  [BENEATH_INSIDE] = RESOLVE_BENEATH | RESOLVE_NO_MAGICLINKS,
                                  [BENEATH_IN_ROOT] = RESOLVE_IN_ROOT | RESOLVE_NO_MAGICLINKS};
    struct open_how how = {.flags = (unsigned)(flags | O_CLOEXEC), .resolve = rules[links]};
    long fd = -1;

    path += strspn(path, "/");
    /* Resolving ".." fails with EAGAIN if anything on the host is renamed or mounted meanwhile. */
    for (int tries = 0; tries < RACE_TRIES; tries++) {
        fd = syscall(SYS_openat2, dir, *path ? path : ".", &how, sizeof(how));
        if (fd >= 0 || errno != EAGAIN)
            break;
    }
    return (int)fd;
}

int beneath_open(int dir, const char *path, int flags, enum beneath_links links)
{
    char name[32];
    struct stat st;

    if (flags & (O_PATH | O_DIRECTORY))
        return resolve_beneath(dir, path, flags, links);
    int found = resolve_beneath(dir, path, O_PATH, links);

    if (found < 0 || fstat(found, &st) != 0)
        return close_and_return(found, -1);
    errno = EINVAL;
    if (!S_ISREG(st.st_mode) && !S_ISDIR(st.st_mode))
        return close_and_return(found, -1);
    snprintf(name, sizeof(name), "/proc/self/fd/%d", found);
    return close_and_return(found, open(name, flags | O_CLOEXEC));
}

int beneath_open_in(const char *dir, const char *path, int flags, enum beneath_links links)
{
    int base = open(dir, O_PATH | O_DIRECTORY | O_CLOEXEC);

    return base < 0 ? -1 : close_and_return(base, beneath_open(base, path, flags, links));
}

/* The owner is set through a descriptor, because the name could be replaced meanwhile. */
static int make_directory(int parent, const char *name, const struct beneath_owner *owner)
{
    if (mkdirat(parent, name, owner->mode) != 0)
        return errno == EEXIST ? 0 : -1;
    int fd = resolve_beneath(parent, name, O_RDONLY | O_DIRECTORY, BENEATH_NO_LINKS);

    return fd < 0 ? -1 : close_and_return(fd, fchown(fd, owner->uid, owner->gid));
}

int beneath_make_parent(int dir, const char *path, const struct beneath_owner *owner,
                        enum beneath_links links, const char **ret_name)
{
    char prefix[PATH_MAX];
    int parent = resolve_beneath(dir, ".", O_RDONLY | O_DIRECTORY, links);
    const char *name = path + strspn(path, "/");

    /* Each prefix is resolved from `dir` again, because a link may lead back to it. */
    for (const char *slash; parent >= 0 && (slash = strchr(name, '/'));
         name = slash + strspn(slash, "/")) {
        errno = ENAMETOOLONG;
        if (snprintf(prefix, sizeof(prefix), "%.*s", (int)(slash - path), path) >= PATH_MAX)
            return close_and_return(parent, -1);
        int next = resolve_beneath(dir, prefix, O_RDONLY | O_DIRECTORY, links);

        if (next < 0 && errno == ENOENT &&
            make_directory(parent, prefix + (name - path), owner) == 0)
            next = resolve_beneath(dir, prefix, O_RDONLY | O_DIRECTORY, links);
        parent = close_and_return(parent, next);
    }
    *ret_name = name;
    return parent;
}

int beneath_open_view(int dir)
{
    struct mount_attr attr = {.attr_set =
                                  MOUNT_ATTR_NOSYMFOLLOW | MOUNT_ATTR_NODEV | MOUNT_ATTR_NOSUID};
    int view =
        open_tree(dir, "", OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC | AT_EMPTY_PATH | AT_RECURSIVE);

    if (view >= 0 &&
        mount_setattr(view, "", AT_EMPTY_PATH | AT_RECURSIVE, &attr, sizeof(attr)) == 0)
        return view;
    bool unsupported = errno == EPERM || errno == ENOSYS || errno == EINVAL;

    return close_and_return(view, unsupported ? fcntl(dir, F_DUPFD_CLOEXEC, 0) : -1);
}
