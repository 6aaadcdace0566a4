#ifndef KITH_BACKUP_PAUSING_H
#define KITH_BACKUP_PAUSING_H
/*
 * Stops all processes of the job's instances with SIGSTOP, which also works without root and without cgroups. Their
 * files then are as a crash would have left them.
 *
 * A second process continues them, at the end of the copy, when the job's time is over, or when this process dies.
 */
#include "workload/storage/backup_job.h"

#include <sys/types.h>

struct pausing {
    pid_t guard;
    int to_guard;
    kith_time began_us;
    struct buf told; /* of struct procfs_process: those that the guard is to stop */
};

/* pausing_end() has to follow, also after a failure. */
bool pausing_begin(struct pausing *ret, struct backup_job *job);
/* False: they were continued earlier. Sets the result's paused_ms. */
bool pausing_end(struct pausing *p, struct backup_job *job);

#endif
