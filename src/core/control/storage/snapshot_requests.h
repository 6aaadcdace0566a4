#ifndef KITH_CONTROL_SNAPSHOT_REQUESTS_H
#define KITH_CONTROL_SNAPSHOT_REQUESTS_H
/*
 * Handles the messages of proto/snapshot.toml. The receiving host validates a change, and resends it to the host with
 * the data until it appears in that host's row. The client gets its response when the row shows the result.
 */
#include "core/control/storage/volume_ctx.h"

#define SNAPSHOT_REQUESTS_MAX   64u
#define SNAPSHOT_REQUEST_RETRY  (250 * KITH_MS)
#define SNAPSHOT_BEGIN_TIMEOUT  (30 * KITH_SEC) /* timeout for the change to appear in the row */
#define SNAPSHOT_FINISH_TIMEOUT (10 * KITH_MIN) /* timeout for the change to finish */

struct pending_snapshot;

struct snapshot_requests { /* valid and empty when zeroed */
    struct pending_snapshot *first;
    uint32_t count;
};

void snapshot_requests_deinit(struct snapshot_requests *all);
void snapshot_requests_receive(struct snapshot_requests *all, struct tasks *tasks,
                               struct context *c, struct turn *t, const struct incoming *in);
void snapshot_requests_reconcile(struct snapshot_requests *all, struct volume_ctx *w);

#endif
