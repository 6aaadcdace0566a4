#ifndef KITH_BACKUP_PAUSING_H
#define KITH_BACKUP_PAUSING_H
/*
 * Stops all processes of the job's instances with SIGSTOP, which also works without root and without cgroups. Their
 * files are then crash-consistent.
 *
 * A guard process resumes them at the end of the copy, after the job's pause timeout, or when this process dies.
 */
#include "workload/storage/backup_job.h"

#include <sys/types.h>

struct pausing {
    pid_t guard;
    int to_guard;
    kith_time began_us;
    struct buf targets; /* array of struct procfs_process, as sent to the guard */
};

/* Always call pausing_end() afterwards, even on failure. */
bool pausing_begin(struct pausing *ret, struct backup_job *job);
/* Resumes the processes, and sets the result's paused_ms. Returns false if the timeout had already resumed them. */
bool pausing_end(struct pausing *p, struct backup_job *job);

#endif
