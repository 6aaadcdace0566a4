#ifndef KITH_CONTROL_COPY_STANDBY_H
#define KITH_CONTROL_COPY_STANDBY_H
/*
 * The replica's side of asynchronous volume replication. A copy set is a group of volumes that is snapshotted as a
 * unit, and is represented by its first volume (`first`). Its home is the host with the writable data. A standby, or
 * the target of a move, fetches each snapshot that the home publishes, and the images of the services. A host without a
 * role in a set deletes its snapshots. copy_failover.h promotes a copy.
 */
#include "core/control/storage/volume_ctx.h"

#define COPY_PREFLIGHT_RETRY (1 * KITH_MIN)
#define COPY_FIT_INTERVAL    (4 * KITH_SEC)
/* Interval for checking whether an operator has deleted the data that this host retains from before a failover. */
#define COPY_RETAINED_POLL (10 * KITH_MIN)

void copy_standby_reconcile(struct volume_ctx *w);

/* The task that fetches the snapshots of v's set. It starts again with each move. */
struct task *copy_standby_fetch_task(struct volume_ctx *w, const struct volume *v);

#endif
