#ifndef KITH_CONTROL_SNAPSHOT_REQUESTS_H
#define KITH_CONTROL_SNAPSHOT_REQUESTS_H
/*
 * The messages of proto/snapshot.toml. A change is checked on the host that is asked, and sent to the one that has the
 * data until that one's row shows it. The client is answered when the row shows the result.
 */
#include "core/control/storage/volume_work.h"

#define SNAPSHOT_REQUESTS_MAX  64u
#define SNAPSHOT_REQUEST_RETRY (250 * KITH_MS)
#define SNAPSHOT_REQUEST_BEGIN (30 * KITH_SEC) /* until the row has to show it */
#define SNAPSHOT_REQUEST_END   (10 * KITH_MIN) /* until it has to be finished */

struct snapshot_wait;

struct snapshot_requests { /* a zeroed one is valid and empty */
    struct snapshot_wait *first;
    uint32_t count;
};

void snapshot_requests_deinit(struct snapshot_requests *all);
void snapshot_requests_receive(struct snapshot_requests *all, struct tasks *tasks,
                               struct context *c, struct turn *t, const struct incoming *in);
void snapshot_requests_settle(struct snapshot_requests *all, struct volume_work *w);

#endif
