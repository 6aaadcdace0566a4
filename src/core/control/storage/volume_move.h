#ifndef KITH_CONTROL_VOLUME_MOVE_H
#define KITH_CONTROL_VOLUME_MOVE_H
/*
 * Live migration of a group of volumes (those tied together by the services that mount them) from their home, the host
 * that stores them, to a target host. A majority decides each state transition (volume_draft.h):
 *
 * - ready -> copying: an operator requests the move, or the home is drained.
 * - copying -> stopping: the target could start every service, and has copied all but the latest changes.
 * - stopping -> stopped: the home no longer uses the volumes, and has the `stopping` state on disk.
 * - stopped -> starting: the target's copy is complete and on disk. The target becomes the home.
 * - starting -> ready: all services that were healthy are healthy again, and the snapshots have arrived
 *   (snapshot_fetch.h). The previous home deletes its copy.
 * - starting -> stopping: a service does not become healthy, so the group moves back, at most once.
 *
 * Replicated volumes (a copy set, catalog/copy_rows.h) are transferred as snapshots, and their previous home becomes a
 * standby.
 *
 * Before `starting`, the move is cancelled if a step fails or the target is lost, and the services continue on the old
 * home. A cancellation and the change of home are proposed with the same table number, so only one of them takes
 * effect.
 */
#include "core/control/storage/volume_ctx.h"

#define VOLUME_START_TIMEOUT (5 * KITH_MIN) /* plus the start periods of the services' checks */
#define VOLUME_DRAIN_POLL    (5 * KITH_SEC)
#define VOLUME_DRAIN_RETRY   (30 * KITH_SEC) /* after a move has failed */

struct volume_move_plan {
    struct ulid id;
    struct ulid to; /* zero: the best host */
    bool urgent;    /* these two as in struct volume */
    uint32_t attempts_left;
};

/* Drafts the move of a ready volume, and of the volumes in its group that have the same home. On failure, returns
 * false and writes the reason to `why`. */
bool volume_move_begin(struct volume_ctx *w, const struct volume *v,
                       const struct volume_move_plan *plan, struct buf *why);
/* Drafts the cancellation of a move that has not reached `starting`. */
void volume_move_cancel(struct volume_ctx *w, const struct volume *v, const char *why);

void volume_move_reconcile(struct volume_ctx *w);

#endif
