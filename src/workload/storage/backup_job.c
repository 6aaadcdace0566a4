#include "workload/storage/backup_job.h"

#include "lib/base/volume_names.h"
#include "lib/os/disk_usage.h"
#include "workload/runtime/procenv.h"
#include "workload/runtime/storage_layout.h"
#include "workload/storage/subprocess.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

bool backup_job_fail(struct backup_job *job, const char *format, ...)
{
    struct buf why = {0}; /* the arguments may point into job->why */
    va_list args;

    va_start(args, format);
    buf_vprintf(&why, format, args);
    va_end(args);
    buf_deinit(&job->why);
    job->why = why;
    return false;
}

char *backup_job_path(struct backup_job *job, const char *name)
{
    return arena_printf(&job->mem, "%s/%s", job->workspace, name);
}

char *backup_job_source(struct backup_job *job, const struct backup_part *part)
{
    if (part->directory.len) {
        const char *path = procenv_data_dir(&job->mem, job->data, part->directory, job->order.slot);

        return path ? arena_printf(&job->mem, "%s", pool_layout_follow(path, &job->mem)) : NULL;
    }
    return arena_printf(&job->mem, "%s/data/" VOLUMES_SERVICE "/%s/" STORAGE_VOLUME_FILES,
                        job->data, ulid_text(&part->id).s);
}

/* Returns the data directory, or the volume's directory above its files. Either may be a link into the pool. */
static char *backup_job_home(struct backup_job *job, const struct backup_part *part)
{
    return part->directory.len
               ? procenv_data_dir(&job->mem, job->data, part->directory, job->order.slot)
               : storage_volume_path(&job->mem, job->data, &part->id, (struct bytes){0});
}

const char *backup_job_subvolume(struct backup_job *job, const struct backup_part *part)
{
    const char *target = pool_layout_target(backup_job_home(job, part), &job->mem);

    return target ? arena_printf(&job->mem, "%s/data/" POOL_DIRECTORY "/%.*s", job->data,
                                 (int)(strrchr(target, '/') - target), target)
                  : NULL;
}

struct backup_entries backup_job_list(struct backup_job *job, const char *directory)
{
    struct dirent **found = NULL;
    int n = scandir(directory, &found, /* filter= */ NULL, alphasort);
    struct backup_entry *items = arena_array(&job->mem, n > 0 ? (size_t)n : 1, sizeof(*items));
    struct backup_entries all = {.items = items, .failed = n < 0};

    for (int i = 0; i < n; i++) {
        const char *path = arena_printf(&job->mem, "%s/%s", directory, found[i]->d_name);
        const char *name = path + strlen(directory) + 1;

        if (strcmp(name, ".") != 0 && strcmp(name, "..") != 0)
            items[all.count++] = (struct backup_entry){name, path};
        free(found[i]);
    }
    free(found);
    return all;
}

bool backup_job_mkdir(struct backup_job *job, const char *path)
{
    return mkdir(path, 0700) == 0 || errno == EEXIST ||
           backup_job_fail(job, "cannot create %s: %s", path, strerror(errno));
}

bool backup_job_lock(struct backup_job *job, const char *directory)
{
    int fd = open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

    return (fd >= 0 && flock(fd, LOCK_EX) == 0) ||
           backup_job_fail(job, "cannot lock %s: %s", directory, strerror(errno));
}

bool backup_job_rename(struct backup_job *job, const char *from, const char *to)
{
    return rename(from, to) == 0 ||
           backup_job_fail(job, "cannot move %s to %s: %s", from, to, strerror(errno));
}

bool backup_job_sync(struct backup_job *job, const char *directory)
{
    int fd = open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    bool ok = (fd >= 0 && syncfs(fd) == 0) ||
              backup_job_fail(job, "cannot sync %s: %s", directory, strerror(errno));

    if (fd >= 0)
        close(fd);
    return ok;
}

bool backup_job_remove(struct backup_job *job, const char *path)
{
    struct subprocess rm = {
        .argv = (const char *[]){"rm", "-rf", "--one-file-system", "--", path, NULL}};
    /* Only root can empty a read-only directory. Files keep their modes, since they may have other links. */
    struct subprocess unprotect = {.argv = (const char *[]){"find", path, "-xdev", "-type", "d",
                                                            "!", "-perm", "-700", "-exec", "chmod",
                                                            "u+rwx", "{}", ";", NULL}};

    if (access(path, F_OK) != 0 || subprocess_run(&rm, &job->mem) == 0)
        return true;
    return (geteuid() != 0 && subprocess_run(&unprotect, &job->mem) == 0 &&
            subprocess_run(&rm, &job->mem) == 0) ||
           backup_job_fail(job, "%s", subprocess_reason(&rm, &job->mem));
}

bool backup_job_check_space(struct backup_job *job, const char *directory, uint64_t bytes,
                            const char *what)
{
    struct disk_space disk = disk_measure(directory);

    if (disk.error)
        return backup_job_fail(job, "cannot measure %s: %s", directory, strerror(disk.error));
    if (disk_has_space(disk, bytes))
        return true;
    return backup_job_fail(job,
                           "not enough disk space: %s needs %" PRIu64
                           " MiB in %s, which has %" PRIu64 " MiB free and keeps %" PRIu64
                           " MiB in reserve",
                           what, (bytes >> 20) + 1, directory, disk.free >> 20, disk.reserve >> 20);
}
