#include "workload/runner/isolation.h"

#include "lib/base/own_user.h"
#include "workload/runner/child.h"
#include "workload/runtime/rundir.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

bool isolation_unshare(void)
{
    return unshare(CLONE_NEWNS) == 0 && mount("none", "/", NULL, MS_REC | MS_SLAVE, NULL) == 0;
}

/* ---- the user's name ---- */

static bool is_same_file(const char *a, const char *b)
{
    struct stat one, two;

    return stat(a, &one) == 0 && stat(b, &two) == 0 && one.st_dev == two.st_dev &&
           one.st_ino == two.st_ino;
}

/* Bind-mounts a copy of /etc/FILE with one more line. Errors are ignored: a program that needs the line reports its
 * own. */
static void add_line(const struct isolation *iso, const char *file, const char *line,
                     struct arena *mem)
{
    const char *path = arena_printf(mem, "/etc/%s", file);
    const char *copy = arena_printf(mem, "%s/%s", iso->dir, file);

    if (is_same_file(path, copy))
        return;
    struct bytes host = rundir_read("/etc", file, mem);
    const char *text = arena_printf(mem, BYTES_FMT "%s%s\n", BYTES_ARG(host),
                                    host.len && host.data[host.len - 1] != '\n' ? "\n" : "", line);

    if (host.len && rundir_write(iso->dir, file, bytes_str(text), /* sync= */ false) == 0 &&
        chmod(copy, 0644) == 0)
        (void)mount(copy, path, NULL, MS_BIND, NULL);
}

void isolation_remount(struct isolation *iso)
{
    struct arena mem = {0};

    add_line(iso, "passwd",
             arena_printf(&mem, "%s:x:%" PRIu32 ":%" PRIu32 "::%s:/bin/sh", iso->name, iso->id,
                          iso->id, strpbrk(iso->home, ":\n") ? "/" : iso->home),
             &mem);
    add_line(iso, "group", arena_printf(&mem, "%s:x:%" PRIu32 ":", iso->name, iso->id), &mem);
    arena_deinit(&mem);
}

/* ---- begin and end ---- */

/* mount_setattr() also covers the disks that are mounted below; Linux before 5.12 lacks it. */
static bool disable_devices(const char *data)
{
    struct mount_attr attr = {.attr_set = MOUNT_ATTR_NODEV | MOUNT_ATTR_NOSUID};

    return mount(data, data, NULL, MS_BIND | MS_REC, NULL) == 0 &&
           (mount_setattr(AT_FDCWD, data, AT_RECURSIVE, &attr, sizeof(attr)) == 0 ||
            mount(NULL, data, NULL, MS_BIND | MS_REMOUNT | MS_NODEV | MS_NOSUID, NULL) == 0);
}

int isolation_begin(struct isolation *ret, const struct run_intent *intent, const char *dir,
                    char *why, size_t why_size)
{
    *ret = (struct isolation){.dir = dir, .id = own_user_parse(intent->user), .fd = -1};
    if (!ret->id || intent->container.image.len > 0 || geteuid() != 0 || !isolation_unshare())
        return 0;
    if (!disable_devices(arena_printf(&ret->mem, "%s/../..", dir))) { /* DATA/run/INSTANCE */
        snprintf(why, why_size, "cannot mount the daemon's directory without devices: %s",
                 strerror(errno));
        return CHILD_HOST_ERROR;
    }
    /* A host that is itself a container may refuse a new /proc. */
    (void)mount("proc", "/proc", "proc", MS_NOSUID | MS_NODEV | MS_NOEXEC, "hidepid=invisible");
    snprintf(ret->name, sizeof(ret->name), "svc-%.28s", arena_str(&ret->mem, intent->service));
    ret->home = arena_str(&ret->mem, intent->data_dir);
    isolation_remount(ret);
    ret->fd = open("/proc/self/mounts", O_RDONLY | O_CLOEXEC);
    return 0;
}

void isolation_end(struct isolation *iso)
{
    if (iso->fd >= 0)
        close(iso->fd);
    arena_deinit(&iso->mem);
}

/* ---- checks and commands ---- */

/* setns() leads to the root of the namespace, which is not the runner's where that was started in a chroot. */
static bool enter_mount_ns(const char *mounts, const char *runner_root)
{
    int ns = open(mounts, O_RDONLY | O_CLOEXEC);
    int root = ns >= 0 ? open(runner_root, O_PATH | O_DIRECTORY | O_CLOEXEC) : -1;
    bool entered =
        root >= 0 && setns(ns, CLONE_NEWNS) == 0 && fchdir(root) == 0 && chroot(".") == 0;
    int error = errno;

    if (ns >= 0)
        close(ns);
    if (root >= 0)
        close(root);
    errno = error;
    return entered;
}

bool isolation_join(void)
{
    char mounts[64], root[64];
    const char *runner = getenv(RUNDIR_MOUNTS);

    if (runner == NULL)
        return true;
    snprintf(mounts, sizeof(mounts), "/proc/%.20s/ns/mnt", runner);
    snprintf(root, sizeof(root), "/proc/%.20s/root", runner);
    unsetenv(RUNDIR_MOUNTS);
    return is_same_file(mounts, "/proc/self/ns/mnt") || enter_mount_ns(mounts, root);
}
