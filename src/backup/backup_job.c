#include "backup/backup_job.h"

#include "backup/subprocess.h"
#include "base/volume_names.h"
#include "daemon/transfer/move.h"
#include "runtime/procenv.h"
#include "runtime/storage_layout.h"

#include <errno.h>
#include <inttypes.h>
#include <stdarg.h>
#include <string.h>
#include <sys/statvfs.h>
#include <unistd.h>

bool backup_job_fail(struct backup_job *job, const char *format, ...)
{
    struct buf why = {0}; /* the arguments may point into the former reason */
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
    if (part->directory.len)
        return procenv_data_dir(&job->mem, job->data, part->directory, job->order.slot);
    return arena_printf(&job->mem, "%s/data/" VOLUMES_SERVICE "/%s/" STORAGE_VOLUME_FILES,
                        job->data, ulid_text(&part->id).s);
}

bool backup_job_remove(struct backup_job *job, const char *path)
{
    struct subprocess rm = {
        .argv = (const char *[]){"rm", "-rf", "--one-file-system", "--", path, NULL}};

    return access(path, F_OK) != 0 || subprocess_run(&rm, &job->mem) == 0 ||
           backup_job_fail(job, "%s", subprocess_reason(&rm, &job->mem));
}

/* The reserve is that of a move: the registry and the services need a disk that takes writes. */
bool backup_job_has_room(struct backup_job *job, uint64_t bytes, const char *what)
{
    struct statvfs disk;

    if (statvfs(job->root, &disk) != 0)
        return backup_job_fail(job, "cannot measure %s: %s", job->root, strerror(errno));
    uint64_t left = (uint64_t)disk.f_bavail * disk.f_frsize;
    uint64_t reserve = (uint64_t)disk.f_blocks * disk.f_frsize / MOVE_RESERVE_SHARE;

    reserve = reserve < MOVE_RESERVE_MAX ? reserve : MOVE_RESERVE_MAX;
    if (left >= reserve && left - reserve >= bytes)
        return true;
    return backup_job_fail(job,
                           "not enough disk space: %s needs %" PRIu64
                           " MiB in %s, which has %" PRIu64 " MiB free and keeps %" PRIu64
                           " MiB in reserve",
                           what, (bytes >> 20) + 1, job->root, left >> 20, reserve >> 20);
}
