#ifndef KITH_CONTROL_VOLUME_REQUESTS_H
#define KITH_CONTROL_VOLUME_REQUESTS_H
/*
 * Handles the request change_volume. A request is re-evaluated against each new volume table until the table shows its
 * effect, or it times out. Its id becomes the id of the volume or the move, which makes the request idempotent.
 */
#include "core/control/storage/volume_ctx.h"

#define VOLUME_REQUESTS_MAX    64u
#define VOLUME_REQUEST_TIMEOUT (8 * KITH_SEC)

struct volume_request;

struct volume_requests { /* valid and empty when zeroed */
    struct volume_request *first;
    uint32_t count;
};

void volume_requests_deinit(struct volume_requests *requests);
void volume_requests_receive(struct volume_requests *requests, const struct context *c,
                             struct turn *t, const struct incoming *in);
/* Must be called first, while the draft is empty. */
void volume_requests_reconcile(struct volume_requests *requests, struct volume_ctx *w);

#endif
