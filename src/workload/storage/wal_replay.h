#ifndef KITH_BACKUP_WAL_REPLAY_H
#define KITH_BACKUP_WAL_REPLAY_H
/*
 * Brings a downloaded backup of PostgreSQL forward to the order's `at_ms`, while the service still runs. The WAL comes
 * from the next snapshot of the chain (wal_chain.h) or, after the last backup, from the present data.
 *
 * The service's image replays it in a container without a network, and without the user's settings. The result is an
 * ordinary data directory after a clean shutdown, on a timeline that neither a backup nor the present data have.
 */
#include "workload/storage/restic.h"
#include "workload/storage/wal_marks.h"

struct wal_replay {
    const struct restic_snapshot *base; /* the backup to download */
    struct wal_mark mark;               /* of that backup */
    struct wal_stop stop;               /* the last record to replay */
    uint32_t highest_timeline;
};

static inline bool wal_replay_is_ordered(const struct backup_job *job)
{
    return job->order.postgres && job->order.postgres->replay.len;
}

/* Fails if the snapshot is known to have data that the running server's image cannot open. */
bool wal_replay_check_version(struct backup_job *job, const struct restic_snapshots *all,
                              const struct restic_snapshot *snapshot);
/* Chooses the backup, and puts its WAL into the workspace. Fails if the time is in no window, or the WAL has a gap. */
bool wal_replay_prepare(struct wal_replay *ret, struct restic *r,
                        const struct restic_snapshots *all);
/* An estimate of how much the download grows. */
uint64_t wal_replay_estimate_bytes(const struct wal_replay *replay);
/* `download` has the parts of the backup. After a failure they are unusable. */
bool wal_replay_run(const struct wal_replay *replay, struct backup_job *job, const char *download);

#endif
