#ifndef KITH_RUNTIME_PATH_LIMIT_H
#define KITH_RUNTIME_PATH_LIMIT_H
/*
 * Keeps a process and its children from writing outside some directories, and from reading some others.
 *
 * A process that may mount gets a mount namespace (Linux 5.14). There everything else is read-only, the hidden
 * directories are empty, and the only devices are /dev/null, /dev/zero and those for random numbers. The writes of
 * every process are also restricted by Landlock (Linux 5.19), which does not cover modes, owners and times. A mechanism
 * that the kernel lacks is skipped.
 *
 * Neither mechanism restricts connections to Unix sockets outside the hidden directories.
 */

#define PATH_LIMIT_MAX 8

/* NULL entries are ignored. So are paths that do not exist, except for writable ones. */
struct path_limit {
    const char *writable[PATH_LIMIT_MAX]; /* directories, which may be below hidden ones */
    const char *hidden[PATH_LIMIT_MAX];   /* directories */
    const char
        *readable[PATH_LIMIT_MAX]; /* files and directories that stay visible below hidden ones */
    bool follows_links; /* otherwise no symbolic link in a writable directory is followed */
};

/* For a child between fork() and exec(). False with errno. */
bool path_limit_apply(const struct path_limit *limit);

/* Whether the kernel has each mechanism. That for mounts is also false if this process may not mount. */
bool path_limit_has_mounts(void);
bool path_limit_has_landlock(void);

#endif
