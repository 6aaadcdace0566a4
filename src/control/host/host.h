#ifndef KITH_CONTROL_HOST_H
#define KITH_CONTROL_HOST_H
/*
 * What runs on this host. It has the last word: of the placements that name it, it admits those that fit
 * into what it really has left and refuses the others; its own instance rows say what is so.
 *
 * An instance runs as long as its slot's placement names it and its service is to run. When the placement moves on it
 * yields (yield.h); when its service is stopped or removed or the cluster halts, it stops when its turn has come
 * (host_order.h). When the host leaves, others take over first where they can. At start (adopt.h) the host takes up
 * what it left running; what it last ran and finds no more it starts again after HOST_HOLD, which gives the others the
 * time to say that it has moved.
 */
#include "control/common/context.h"

struct locals;
struct place;

#define HOST_HOLD (1500 * KITH_MS)
#define HOST_HANDOVER                                                                              \
    (30 * KITH_SEC) /* whoever leaves waits so long for others to take over what runs here */
#define HOST_RETAIN                                                                                \
    (60 * KITH_SEC) /* how long an ended instance that is not wanted any more is shown */

/* Takes up placements, starts, stops, restarts. Says in locals->at_us when to come again, and in context->rests whether
 * it need not come for rows of other hosts. `all`: something has changed; else it looks only at what is due. */
void host_settle(struct place *place, struct locals *locals, struct context *c, struct turn *t,
                 bool all);
/* No process of this host is left, and whoever waits for that knows. */
bool host_idle(const struct locals *locals);
/* See control_grace_end(). */
kith_time host_grace_end(const struct locals *locals);

#endif
