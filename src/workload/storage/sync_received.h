#ifndef KITH_BACKUP_SYNC_RECEIVED_H
#define KITH_BACKUP_SYNC_RECEIVED_H
/*
 * The WAL that a standby has received in one session (core/control/storage/sync_standby.h):
 *
 *     DATA/data/_wal/SET.received.SESSION/
 *         offer     struct sync_offer, without the password
 *         boot      the host's boot id. After a reboot, acknowledged WAL may be missing
 *         lock      held by the receiver's processes (sync_receiver.h)
 *         process   the pid and the start time of their group's leader
 *         errors    their standard error
 *         wal/      the segments that the newest snapshots lack, or have only a part of
 *
 * A program of the user's image writes the segments. A function that returns false has set job->why.
 */
#include "workload/storage/pool_set.h"

#define RECEIVED_WAL    "wal"
#define RECEIVED_ERRORS "errors"

struct received {
    struct backup_job *job;
    const char *set; /* the directory of the set in the pool */
    const char *directory;
    struct sync_offer offer;
};

/* Runs the order's step, which is one of a standby. */
bool sync_received_run(struct pool_set *s);
/* Adds the sealed WAL of the order's session to `copy`, a writable copy of the order's snapshot. */
bool sync_received_merge(struct pool_set *s, const char *copy);
/* Ends the receivers of the set, and deletes their WAL. `except` may be NULL. */
bool sync_received_discard(struct pool_set *s, const struct ulid *except);
/* The reason why a receiver has ended, in one line, from its standard error. */
const char *sync_received_describe_exit(const char *errors, struct arena *mem);

/* For the receiver's leader. `view` is the directory through which the segments are written. */
bool sync_received_record_process(const struct received *r);
void sync_received_trim(const struct received *r, const char *view);

#endif
