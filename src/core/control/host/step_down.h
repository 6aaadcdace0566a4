#ifndef KITH_CONTROL_STEP_DOWN_H
#define KITH_CONTROL_STEP_DOWN_H
/*
 * Decides when a local instance steps down: stops in favour of another instance of the same slot (replica position).
 * After a partition, a slot may have several instances, and its placement (the row that assigns it) may have been
 * written by an isolated host. So a placement alone never stops a running instance.
 *
 * The local instance steps down only if it is unhealthy, needs a replacement, or is younger than the placed instance.
 * In addition, the placed instance's host must confirm that its instance is healthy, under the same placement, and not
 * about to stop. The local instance is then removed from service discovery, and stops after a second confirmation
 * STEP_DOWN_DRAIN_TIME later. Without a response it keeps running. So the oldest healthy instance of a slot stays, and
 * a healthy instance steps down only for another healthy instance.
 */
#include "core/control/host/local_instance.h"

struct context;
struct lost_hosts;

/* Time out of service discovery before the instance is stopped. */
#define STEP_DOWN_DRAIN_TIME (1 * KITH_SEC)
#define STEP_DOWN_RETRY      (1 * KITH_SEC) /* interval for repeating the request to the other host */
/* STEP_DOWN_RETRY doubles whenever the second confirmation times out. A slow host would otherwise never confirm in
 * time, and the instance would leave and enter service discovery forever, which adds to the load of all hosts. */
#define STEP_DOWN_DOUBLINGS_MAX 5

/* For an instance whose process is up, when `p` names another instance on another host. Returns true if it must stop
 * now. Lowers *at_us to when to call again. */
bool step_down_reconcile(struct context *c, struct turn *t, struct local_instance *i,
                         const struct placement *p, kith_time *at_us);
/* Like step_down_reconcile(), when `p` names a replacement on this host. */
bool step_down_reconcile_local(struct local_instances *locals, struct context *c, struct turn *t,
                               struct local_instance *i, const struct placement *p,
                               kith_time *at_us);
/* Call when the placement names this instance or none. */
void step_down_cancel(struct context *c, struct turn *t, struct local_instance *i);

/* Whether a start must wait because the slot's previous instance still responds or is being probed. This applies to
 * placements by an earlier release, which assumes that instances stop with their daemon. */
bool step_down_must_delay_start(struct lost_hosts *lost_hosts, const struct context *c,
                                struct turn *t, const struct local_instance *i, kith_time *at_us);

/* Handle the confirmation request (slot_health_request) and its response (slot_health_response) from other hosts. */
void step_down_on_request(struct local_instances *locals, struct context *c, struct turn *t,
                          const struct incoming *in);
void step_down_on_response(struct local_instances *locals, struct context *c,
                           const struct incoming *in);

#endif
