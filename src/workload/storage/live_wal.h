#ifndef KITH_BACKUP_LIVE_WAL_H
#define KITH_BACKUP_LIVE_WAL_H
/*
 * The WAL that a PostgreSQL on this host has written since its last backup. It is in the volume's mirror
 * (workload/runtime/postgres_wal.h) or, while the server is stopped, in its pg_wal.
 */
#include "workload/storage/backup_job.h"
#include "workload/storage/wal_marks.h"

/*
 * The task `watch`, for core/control/storage/wal_watch.h. It deletes the segments that the last backup has made
 * unnecessary, and copies each new one into the mirror before the server recycles it. While the server writes nothing,
 * it reads one header a second.
 */
bool live_wal_watch(struct backup_job *job);

/* Whether the present data can have all commits since the last backup in the order's repository. */
static inline bool live_wal_may_continue(const struct backup_job *job)
{
    const struct postgres_backup *order = job->order.postgres;

    return order && order->is_own && !order->restored && !order->status.replaced_ms;
}

/* Returns the data directory of the running server as a path in a snapshot, or nothing. */
struct bytes live_wal_find_pgdata(struct backup_job *job);
/* Returns the control file of the present data at this path, or zeros. */
struct postgres_control live_wal_read_control(struct backup_job *job, struct bytes pgdata);
/* Copies the WAL from `parent` up to now into the empty directory `target`, as whole segments, and sets *ret to its
 * end. Fails if the WAL does not continue that mark. */
bool live_wal_copy(struct backup_job *job, struct wal_mark *ret, const struct wal_mark *parent,
                   const char *target);

#endif
