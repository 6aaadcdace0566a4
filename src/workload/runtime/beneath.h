#ifndef KITH_RUNTIME_BENEATH_H
#define KITH_RUNTIME_BENEATH_H
/*
 * Lets root safely open files below a directory whose contents a service or an image controls. To avoid TOCTOU races, a
 * path is resolved once, and all further operations use the descriptor. All functions return a close-on-exec
 * descriptor, or -1 with errno.
 */
#include <sys/types.h>

enum beneath_links {
    BENEATH_NO_LINKS, /* a symbolic link is ELOOP */
    BENEATH_INSIDE,   /* a link that leaves the directory is EXDEV */
    BENEATH_IN_ROOT,  /* links are resolved as in a container whose root is the directory */
};

/* `flags` is O_PATH or O_RDONLY, with or without O_DIRECTORY. O_RDONLY refuses devices, pipes and sockets with EINVAL,
 * before they are opened. A slash at the start of `path` is ignored. */
int beneath_open(int dir, const char *path, int flags, enum beneath_links links);

/* The same for a directory that is given by a trusted path. */
int beneath_open_in(const char *dir, const char *path, int flags, enum beneath_links links);

struct beneath_owner {
    uid_t uid;
    gid_t gid;
    mode_t mode;
};

/* Opens the directory that holds `path`, and creates the missing directories above it. *ret_name points to the last
 * component, within `path`. */
int beneath_make_parent(int dir, const char *path, const struct beneath_owner *owner,
                        enum beneath_links links, const char **ret_name);

/*
 * For programs that work on paths, such as cp and rsync, while a container changes the directory: a view of it in which
 * the kernel follows no symbolic link and opens no device. The program gets it as /proc/self/fd/N. A process that may
 * not mount, and so runs no containers, gets the directory itself; so does one on Linux before 5.14.
 */
int beneath_open_view(int dir);

#endif
