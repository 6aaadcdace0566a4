#ifndef KITH_CONTROL_VOLUME_REQUESTS_H
#define KITH_CONTROL_VOLUME_REQUESTS_H
/*
 * Message change_volume. A request is checked against each new table of volumes until the table shows its effect, or
 * the time is over. Its id becomes that of the volume or of the move, so a request that is sent twice has one effect.
 */
#include "core/control/storage/volume_work.h"

#define VOLUME_REQUESTS_MAX 64u
#define VOLUME_REQUEST_TIME (8 * KITH_SEC)

struct volume_request;

struct volume_requests { /* a zeroed one is valid and empty */
    struct volume_request *first;
    uint32_t count;
};

void volume_requests_deinit(struct volume_requests *all);
void volume_requests_take(struct volume_requests *all, const struct context *c, struct turn *t,
                          const struct incoming *in);
/* To be called first, with an empty draft. */
void volume_requests_settle(struct volume_requests *all, struct volume_work *w);

#endif
