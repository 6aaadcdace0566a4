#include "workload/storage/repository_tasks.h"

#include "workload/storage/backup_history.h"

#define CHECK_TRIES  2
#define OLD_KEYS_MAX 20 /* restic tries no more keys than that */

/* restic's exclusive lock would fail the backups of other replicas. Without it, their expiry can fail a check. */
bool repository_tasks_verify(struct backup_job *job)
{
    const char *argv[] = {"check", "--no-lock", "--quiet",
                          job->order.subset ? arena_printf(&job->mem, "--read-data-subset=%u/%u",
                                                           job->order.subset, BACKUP_VERIFY_SUBSETS)
                                            : "--read-data",
                          NULL};
    struct restic r;

    if (!restic_open(&r, job))
        return false;
    for (int tries = 0; tries < CHECK_TRIES; tries++) {
        if (restic_run(&r, &(struct subprocess){.argv = argv}))
            return true;
    }
    (void)restic_check_snapshot_files(&r); /* its message has the remedy */
    return false;
}

/* `restic key passwd` adds the new key before it removes the old one. An interruption can leave several keys with the
 * same password, so this repeats until the old password opens none. */
bool repository_tasks_rekey(struct backup_job *job)
{
    struct restic_snapshots all;
    struct restic r;

    if (!job->order.next_password.len)
        return backup_job_fail(job, "this host lacks the secret with the new password");
    if (!restic_open(&r, job))
        return false;
    const char *argv[] = {"key", "passwd", "--new-password-file", r.next_password_file, NULL};

    for (int changed = 0; changed < OLD_KEYS_MAX; changed++) {
        if (!restic_list(&r, &all))
            return all.absent && !job->order.has_written;
        if (r.password_file == r.next_password_file ||
            bytes_equal(job->order.password, job->order.next_password))
            return true;
        if (!backup_history_check_owner(job, &all) ||
            !restic_run(&r, &(struct subprocess){.argv = argv, .timeout_us = RESTIC_QUICK_US}))
            return false;
    }
    return backup_job_fail(job, "the old password still opens %s: see `restic key list`",
                           r.repository);
}
