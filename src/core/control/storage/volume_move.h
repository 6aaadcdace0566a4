#ifndef KITH_CONTROL_VOLUME_MOVE_H
#define KITH_CONTROL_VOLUME_MOVE_H
/*
 * Moves a group of volumes to another host. Each arrow is a decision of a majority (volume_draft.h).
 *
 *   ready    -> copying    an operator asks for it, or the home is drained
 *   copying  -> stopping   by the target: it could start every service, and has copied all but the latest changes
 *   stopping -> stopped    by the home: nothing uses the volumes, and it will not forget that in a crash
 *   stopped  -> starting   by the target: its copy is complete and on disk. It is the home now
 *   starting -> ready      by the new home: what was healthy before is so again. The previous home deletes its copy
 *   starting -> stopping   by the new home: something does not come up, so the group moves back, once
 *
 * The volumes of a copy set (catalog/copy_rows.h) travel as snapshots, and their previous home becomes a standby.
 *
 * Before `starting` either host cancels the move if a step fails or the other host is lost, and the services go on
 * where they were. A cancellation and the change of home are proposed for the same number, so only one of them takes
 * effect.
 */
#include "core/control/storage/volume_work.h"

#define VOLUME_START_TIMEOUT (5 * KITH_MIN) /* and the start periods of the services' checks */
#define VOLUME_DRAIN_LOOK    (5 * KITH_SEC)
#define VOLUME_DRAIN_RETRY   (30 * KITH_SEC) /* after a move has failed */

/* Drafts the move `id` of a volume that is ready, with those of its group that have the same home. `to` zero: to the
 * best host. False: *why says why not. */
bool volume_move_begin(struct volume_work *w, const struct volume *v, const struct ulid *to,
                       const struct ulid *id, struct buf *why);
/* Drafts the end of a move that has not reached `starting`. */
void volume_move_cancel(struct volume_work *w, const struct volume *v, const char *why);

void volume_move_settle(struct volume_work *w);

#endif
