#ifndef KITH_CONTROL_HOST_NEEDS_H
#define KITH_CONTROL_HOST_NEEDS_H
/*
 * How a local instance reacts to the services that it needs: it starts when they are available, and when one is lost it
 * does what `on_loss` specifies for that edge. Each host decides for its own instances, from its own view.
 *
 * A service is lost when none of its instances serves. If the host of a healthy instance is only considered dead, that
 * must first last for SERVICE_STABLE_TIME. The service is back when a dependent instance could start
 * (service_is_ready()); between these two states nothing changes. One-time work, and a service that sleeps until it is
 * called, are never lost.
 *
 * An instance's row records what it waits for, so a restarted daemon continues from there.
 */
#include "core/control/common/context.h"

struct local;

/* For PHASE_IDLE. Returns true if all dependencies are available; otherwise the row shows which are missing. Both
 * functions lower *at_us to when the result may change without an event. */
bool host_needs_are_met(struct context *c, struct turn *t, struct local *i, kith_time *at_us);
/* For PHASE_UP. Applies `on_loss`. Returns false if it has begun to stop the instance. */
bool host_needs_enforce(struct context *c, struct turn *t, struct local *i, kith_time *at_us);

#endif
