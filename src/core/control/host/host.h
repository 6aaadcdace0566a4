#ifndef KITH_CONTROL_HOST_H
#define KITH_CONTROL_HOST_H
/*
 * The instances on this host. The host has the final decision: it admits the placements that fit into its actual free
 * capacity and refuses the others. Its own instance rows are authoritative.
 *
 * An instance runs as long as its slot's placement names it and its service should run. When the placement changes, it
 * yields (yield.h). When its service is stopped or removed, or the cluster halts, it stops in dependency order
 * (host_order.h). When the host leaves, other hosts take over first where they can. At start the host adopts the
 * instances that still run (adopt.h). It restarts the missing ones after HOST_HOLD, which gives other hosts time to
 * report that they have moved. One with persistent data may have been replaced, and would accept writes that nobody
 * reads again. It also waits until the host has caught up, but at most HOST_CATCH_UP, since the host may be isolated.
 */
#include "core/control/common/context.h"

struct locals;
struct place;

#define HOST_HOLD     (1500 * KITH_MS)
#define HOST_CATCH_UP (10 * KITH_SEC)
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
