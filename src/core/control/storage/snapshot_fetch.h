#ifndef KITH_CONTROL_SNAPSHOT_FETCH_H
#define KITH_CONTROL_SNAPSHOT_FETCH_H
/*
 * Makes the snapshots of a copy set (catalog/snapshot_rows.h) follow it after a move or a failover, so that a rollback
 * with data keeps working. The home fetches them from live hosts while its services run, one at a time and the newest
 * first. The other host deletes a snapshot once the home's row lists it.
 */
#include "core/control/storage/snapshot_editor.h"
#include "core/control/storage/volume_ctx.h"

/* Each attempt starts over, so the delay doubles up to this. */
#define SNAPSHOT_FETCH_RETRY_MAX (1 * KITH_HOUR)

/* On the home, once the set is open. `may_edit`: no task is comparing the pool with the row. */
void snapshot_fetch_run(struct volume_ctx *w, struct snapshot_editor *editor, bool may_edit);
/* On any other host: removes the snapshots that the home has. */
void snapshot_fetch_release(struct snapshot_editor *editor);
/* On the home: whether snapshots of v's set are still to come, and nothing has failed. */
bool snapshot_fetch_is_pending(struct volume_ctx *w, const struct volume *v);

#endif
