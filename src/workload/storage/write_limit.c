#include "workload/storage/write_limit.h"

#include "workload/runtime/beneath.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/landlock.h>
#include <sched.h>
#include <stdint.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>

#define ACCESS_TRUNCATE (1ULL << 14) /* of Landlock 3, which is newer than Debian 12's headers */
#define ACCESS_READ                                                                                \
    (LANDLOCK_ACCESS_FS_EXECUTE | LANDLOCK_ACCESS_FS_READ_FILE | LANDLOCK_ACCESS_FS_READ_DIR)

/* Landlock 1 would forbid all links and renames between directories. */
static bool limit_by_landlock(const char *directory)
{
    long version = syscall(SYS_landlock_create_ruleset, NULL, 0, LANDLOCK_CREATE_RULESET_VERSION);
    uint64_t writes =
        ((ACCESS_TRUNCATE - 1) & ~(uint64_t)ACCESS_READ) | (version >= 3 ? ACCESS_TRUNCATE : 0);
    struct landlock_ruleset_attr handled = {.handled_access_fs = writes};

    if (version < 2)
        return true;
    long rules = syscall(SYS_landlock_create_ruleset, &handled, sizeof(handled), 0);
    struct landlock_path_beneath_attr allowed = {.allowed_access = writes,
                                                 .parent_fd = open(directory, O_PATH | O_CLOEXEC)};

    return rules >= 0 &&
           syscall(SYS_landlock_add_rule, rules, LANDLOCK_RULE_PATH_BENEATH, &allowed, 0) == 0 &&
           prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) == 0 &&
           syscall(SYS_landlock_restrict_self, rules, 0) == 0;
}

static bool limit_by_mounts(const char *directory)
{
    struct mount_attr read_only = {.attr_set = MOUNT_ATTR_RDONLY};

    if (unshare(CLONE_NEWNS) != 0 || mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) != 0)
        return errno == EPERM || errno == EACCES || errno == EINVAL;
    int dir = open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    int view = dir < 0 ? -1 : beneath_open_view(dir);

    if (view < 0)
        return false;
    if (move_mount(view, "", dir, "", MOVE_MOUNT_F_EMPTY_PATH | MOVE_MOUNT_T_EMPTY_PATH) != 0)
        /* beneath_open_view() fell back to the plain directory. */
        return errno == ENOSYS || errno == EINVAL || errno == EPERM;
    return mount_setattr(AT_FDCWD, "/", AT_RECURSIVE, &read_only, sizeof(read_only)) == 0 &&
           mount_setattr(view, "", AT_EMPTY_PATH | AT_RECURSIVE,
                         &(struct mount_attr){.attr_clr = MOUNT_ATTR_RDONLY},
                         sizeof(read_only)) == 0;
}

bool write_limit_apply(const char *directory)
{
    return limit_by_mounts(directory) && limit_by_landlock(directory);
}
