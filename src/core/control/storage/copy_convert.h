#ifndef KITH_CONTROL_COPY_CONVERT_H
#define KITH_CONTROL_COPY_CONVERT_H
/*
 * Converts the volumes of a group into one copy set when a service requests copies, and back into plain directories
 * when no service does. A group is the volumes that are tied together by the services that mount them. A copy set is
 * snapshotted and replicated as a unit, in the host's storage pool. Volumes that no service mounts are unchanged, so
 * `kith down` keeps their copies.
 *
 * The volumes' home (the host with their data) makes all state transitions:
 * - ready -> converting: the data is copied while the services run.
 * - converting -> switching: all but the latest changes have been copied.
 * - switching -> ready: the services have stopped, and each volume is in its new location or, after a failure, still in
 *   its old one.
 *
 * After a failure the services continue, the volume's note has the reason, and the home retries.
 */
#include "core/control/storage/volume_ctx.h"

#define CONVERT_RETRY (1 * KITH_MIN)
/* Long, because each switch attempt stops the services. */
#define CONVERT_RETRY_SWITCH (1 * KITH_HOUR)
/* Delay before volumes leave the pool, because `kith down` removes one service at a time. */
#define CONVERT_LEAVE_DELAY (10 * KITH_SEC)

void copy_convert_reconcile(struct volume_ctx *w);

#endif
