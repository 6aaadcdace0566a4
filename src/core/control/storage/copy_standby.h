#ifndef KITH_CONTROL_COPY_STANDBY_H
#define KITH_CONTROL_COPY_STANDBY_H
/*
 * The duties of a standby of a copy set (volumes that are snapshotted as a unit), or of the target of its move. Such a
 * host fetches the images of the services, and each snapshot that the home (the host with the writable data) publishes.
 * A host without a role in a set deletes its snapshots.
 *
 * When the home is down, the live standby with the newest copy takes over, after it has revoked the home's lease
 * (write_lease.h). It does so automatically only if that copy has every volume of the group, is at most `max_loss` old,
 * is no older than the last failover, and is the final one if the home has shut down.
 */
#include "core/control/storage/volume_work.h"

#define COPY_PROBE_RETRY (1 * KITH_MIN)
/* Interval for checking whether an operator has deleted retained data. */
#define COPY_RETAINED_POLL (10 * KITH_MIN)

void copy_standby_reconcile(struct volume_work *w);

/* The task that fetches the snapshots of v's set. It starts again with each move. */
struct task *copy_standby_fetch_task(struct volume_work *w, const struct volume *v);

#endif
