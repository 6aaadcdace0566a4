#include "workload/storage/pool_plain.h"

#include "core/wire/gen/copy.h"
#include "core/wire/text.h"
#include "lib/os/file.h"
#include "workload/runtime/rundir.h"
#include "workload/storage/pool_mirror.h"
#include "workload/storage/pool_older.h"
#include "workload/storage/subprocess.h"
#include "workload/storage/tree_scan.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/loop.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <unistd.h>

/* ---- detection of btrfs support ---- */

static bool lacks_program(struct pool *p, const char *name)
{
    struct subprocess version = {.argv = (const char *[]){name, "--version", NULL}};

    return subprocess_run(&version, &p->job->mem) == SUBPROCESS_ABSENT;
}

/* Returns errno if `fd` is -1. Otherwise closes it and returns 0. */
static int close_or_get_errno(int fd)
{
    if (fd < 0)
        return errno;
    close(fd);
    return 0;
}

static bool lacks_loop_device(struct pool *p)
{
    int control = open("/dev/loop-control", O_RDWR | O_CLOEXEC);
    int number = control < 0 ? -1 : ioctl(control, LOOP_CTL_GET_FREE);
    int error = close_or_get_errno(
        number < 0 ? -1
                   : open(arena_printf(&p->job->mem, "/dev/loop%d", number), O_RDONLY | O_CLOEXEC));

    if (control >= 0)
        close(control);
    return error == ENOENT || error == ENODEV || error == ENOTTY || error == EPERM ||
           error == EACCES;
}

const char *pool_plain_detect_reason(struct pool *p, bool is_on_btrfs)
{
    if (p->job->plain_pool)
        return "kithd runs with --plain-pool";
    if (geteuid() != 0)
        return "kithd does not run as root";
    if (lacks_program(p, "btrfs") || (!is_on_btrfs && lacks_program(p, "mkfs.btrfs")))
        return "btrfs-progs is not installed";
    if (is_on_btrfs)
        return NULL;
    int error = close_or_get_errno(fsopen("btrfs", FSOPEN_CLOEXEC)); /* this loads the module */

    if (error == ENODEV)
        return "the kernel has no btrfs";
    if (error == EPERM)
        return "kithd may not mount file systems";
    return lacks_loop_device(p) ? "there is no loop device" : NULL;
}

/* ---- the pool ---- */

static const char *temp_pool_path(struct pool *p)
{
    return arena_printf(&p->job->mem, "%s.new", p->root);
}

bool pool_plain_create(struct pool *p, const char *reason)
{
    const char *draft = temp_pool_path(p);

    if (!backup_job_mkdir(p->job, draft))
        return false;
    errno = -file_write(arena_printf(&p->job->mem, "%s/" POOL_PLAIN_MARKER, draft),
                        bytes_str(reason), 0600);
    if (errno == 0)
        errno = -file_replace(draft, p->root);
    return errno == 0 || backup_job_fail(p->job, "cannot create %s: %s", p->root, strerror(errno));
}

void pool_plain_remove(struct pool *p)
{
    if (backup_job_remove(p->job, temp_pool_path(p)) && rename(p->root, temp_pool_path(p)) == 0)
        (void)backup_job_remove(p->job, temp_pool_path(p));
}

const char *pool_plain_read_reason(struct pool *p)
{
    struct arena *mem = &p->job->mem;
    struct bytes reason = rundir_read(p->root, POOL_PLAIN_MARKER, mem);

    return reason.len ? arena_str(mem, wire_text_sanitize(mem, reason, POOL_RESULT_FALLBACK_MAX))
                      : NULL;
}

/* ---- trees ---- */

/* Returns the path of `name` in the set that contains `path`. */
static const char *path_in_set(struct pool *p, const char *path, const char *name)
{
    return arena_printf(&p->job->mem, "%.*s/%s", (int)(strlen(p->root) + 1 + ULID_TEXT_LEN), path,
                        name);
}

static bool discard_draft(struct pool *p, const char *path)
{
    return backup_job_remove(p->job, path_in_set(p, path, POOL_PLAIN_DRAFT));
}

/* Returns an unused path in a directory that the services' users cannot enter, or NULL on failure. */
static const char *open_draft(struct pool *p, const char *path)
{
    return discard_draft(p, path) &&
                   backup_job_mkdir(p->job, path_in_set(p, path, POOL_PLAIN_DRAFT))
               ? path_in_set(p, path, POOL_PLAIN_DRAFT "/d")
               : NULL;
}

/* `option` is passed to cp. A failed copy is removed, because the services need the space more. */
static bool copy_tree(struct pool *p, const char *option, const char *from, const char *path)
{
    struct backup_job *job = p->job;
    const char *draft = open_draft(p, path);
    struct subprocess cp = {
        .argv = (const char *[]){"cp", "--archive", option, "-T", "--", from, draft, NULL}};

    if (!draft)
        return false;
    if (subprocess_run(&cp, &job->mem) != 0) {
        (void)discard_draft(p, path);
        return backup_job_fail(job, "cannot take a snapshot of %s: %s", from,
                               subprocess_reason(&cp, &job->mem));
    }
    if (!backup_job_sync(job, draft))
        return false;
    if ((errno = -file_replace(draft, path)) != 0)
        return backup_job_fail(job, "cannot create %s: %s", path, strerror(errno));
    (void)rmdir(path_in_set(p, path, POOL_PLAIN_DRAFT));
    return true;
}

bool pool_plain_link(struct pool *p, const char *from, const char *path)
{
    return copy_tree(p, "--link", from, path);
}

bool pool_plain_snapshot(struct pool *p, const char *from, const char *path, bool read_only)
{
    struct backup_job *job = p->job;
    const char *mirror = path_in_set(p, path, POOL_PLAIN_MIRROR);

    if (read_only)
        return pool_mirror_update(p, from, mirror) &&
               pool_plain_link(p, arena_printf(&job->mem, "%s/d", mirror), path);
    uint64_t bytes = tree_scan_compare(job, from, /* old= */ NULL, /* settled_s= */ 0).bytes;

    pool_older_release(p, bytes);
    return discard_draft(p, path) && backup_job_check_space(job, p->root, bytes, "the volume") &&
           copy_tree(p, "--reflink=auto", from, path);
}

/* The rename reaches the disk first, so that a power loss leaves no part of the tree under its name. */
bool pool_plain_delete(struct pool *p, const char *path)
{
    const char *draft = open_draft(p, path);

    return draft && backup_job_rename(p->job, path, draft) &&
           ((errno = -file_sync_directory_of(path)) == 0 ||
            backup_job_fail(p->job, "cannot delete %s: %s", path, strerror(errno))) &&
           discard_draft(p, path);
}
