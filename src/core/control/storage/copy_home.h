#ifndef KITH_CONTROL_COPY_HOME_H
#define KITH_CONTROL_COPY_HOME_H
/*
 * The home of a copy set: it opens the set, takes its snapshots, chooses its standbys, and switches automatic failover
 * on and off. When the host shuts down, it takes a final snapshot after the writers have stopped.
 */
#include "core/control/storage/volume_work.h"

#define COPY_MOVE_EVERY (1 * KITH_SEC)  /* between snapshots while the set is about to move */
#define COPY_IDLE       (1 * KITH_SEC)  /* without a writer, so that a restart causes no pass */
#define COPY_TIDY_EVERY (1 * KITH_HOUR) /* without standbys a pass only deletes what is left over */
#define COPY_RETURN_WAIT                                                                           \
    (3 * KITH_SEC) /* after a reboot without a lease, for news of a promotion */
#define COPY_FINAL_WAIT (30 * KITH_SEC) /* until the standbys have the final snapshot */
#define COPY_KEEP_ABSENT                                                                           \
    (24 * KITH_HOUR) /* a standby that is down needs only the changes for so long */
/* After so many failing standbys beyond the wanted number no further host is tried: the cause is not theirs. */
#define COPY_POOR_SPARE 1

/* Whether this host has returned from a clean shutdown, and cannot tell yet whether the set has failed over. Nothing
 * may touch the set then: even a snapshot makes it look newer than the promoted copy, and it would be kept aside. */
bool copy_home_may_be_replaced(struct volume_work *w, const struct volume *first);

/* Returns whether a shutdown has to wait. */
bool copy_home_settle(struct volume_work *w);

/* The task that takes the snapshot from which a stopped volume starts on its next home. */
struct task *copy_home_last_snapshot(struct volume_work *w, const struct volume *v);

#endif
