#ifndef KITH_CONTROL_YIELD_H
#define KITH_CONTROL_YIELD_H
/*
 * Decides when a local instance stops in favour of another instance of its slot. After a partition, a slot may have
 * several instances, and its placement may have been written by an isolated host. So a placement alone never stops a
 * running instance. A local instance X keeps running until the host of the named instance W, asked directly, confirms
 * that
 *
 *   W is healthy there, under this very placement, and is not about to stop;
 *
 * and X is unhealthy, is given up, or started after W. Then X is removed from lookups, and stops when W's host confirms
 * again YIELD_AFTER later. Without a response, X keeps running. So the oldest healthy instance of a slot never yields,
 * and a healthy instance yields only to a healthy one.
 */
#include "core/control/host/local.h"

struct context;
struct lost;

#define YIELD_AFTER (1 * KITH_SEC) /* time out of lookups before the instance is stopped */
#define YIELD_RETRY (1 * KITH_SEC) /* interval for repeating the request to the other host */
/* YIELD_RETRY doubles whenever the second confirmation times out. A slow host would otherwise never confirm in time,
 * and the instance would leave and enter the lookups forever, which adds to the load of all hosts. */
#define YIELD_DOUBLINGS_MAX 5

/* For an instance whose process is up, when `p` names another instance on another host. Returns true if it must stop
 * now. Lowers *at_us to when to call again. */
bool yield_reconcile(struct context *c, struct turn *t, struct local *i, const struct placement *p,
                     kith_time *at_us);
/* Like yield_reconcile(), when `p` names a replacement on this host. */
bool yield_reconcile_local(struct locals *locals, struct context *c, struct turn *t,
                           struct local *i, const struct placement *p, kith_time *at_us);
/* Cancels any yield. Call when the placement names this instance or none. */
void yield_cancel(struct context *c, struct turn *t, struct local *i);

/* Whether a start must wait because the slot's previous instance still responds or is being probed. This applies to
 * placements by an earlier release, which assumes that instances stop with their daemon. */
bool yield_must_delay_start(struct lost *lost, const struct context *c, struct turn *t,
                            const struct local *i, kith_time *at_us);

/* Handle the confirmation request (slot_ask) and its response (slot_told) from other hosts. */
void yield_on_request(struct locals *locals, struct context *c, struct turn *t,
                      const struct incoming *in);
void yield_on_response(struct locals *locals, struct context *c, const struct incoming *in);

#endif
