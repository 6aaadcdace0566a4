#ifndef KITH_CONTROL_HOST_H
#define KITH_CONTROL_HOST_H
/*
 * The instances on this host. The host has the final decision: it admits the placements that fit into its actual free
 * capacity and refuses the others. Its own instance rows are authoritative.
 *
 * An instance runs as long as its slot's placement names it and its service should run. When the placement changes, it
 * yields (yield.h). When its service is stopped or removed, or the cluster halts, it stops in dependency order
 * (host_order.h). When the host leaves, other hosts take over first where they can. At start the host adopts the
 * instances that still run (adopt.h). It restarts the missing ones after HOST_RESTART_DELAY, which gives other hosts
 * time to report that they have moved. One with persistent data may have been replaced, and would accept writes that
 * nobody reads again. It also waits until the host has caught up, but at most HOST_CATCH_UP, since the host may be
 * isolated.
 */
#include "core/control/common/context.h"

struct locals;
struct place;

#define HOST_RESTART_DELAY (1500 * KITH_MS)
#define HOST_CATCH_UP      (10 * KITH_SEC)
#define HOST_HANDOVER                                                                              \
    (30 * KITH_SEC) /* a leaving host waits this long for other hosts to take over its instances */
#define HOST_RETAIN                                                                                \
    (60 * KITH_SEC) /* how long a stopped instance that is no longer wanted stays visible */

/* Admits new placements, and starts, stops and restarts instances. Sets locals->deadline_us to when to call again,
 * and records in the context whether all instances are stable (local_is_stable()). `all`: something has changed, so
 * visit all instances, and not only those that are due. */
void host_reconcile(struct place *place, struct locals *locals, struct context *c, struct turn *t,
                    bool all);
/* Whether no process is left on this host, and no lease release is pending. */
bool host_is_idle(const struct locals *locals);
/* Returns when the last grace period of the stopping instances ends; 0 if there is none. */
kith_time host_grace_end(const struct locals *locals);

#endif
