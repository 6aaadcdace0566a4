#ifndef KITH_CONTROL_HOST_NEEDS_H
#define KITH_CONTROL_HOST_NEEDS_H
/*
 * How a local instance reacts to the services that it needs: it starts when they are available, and when one is lost it
 * does what `on_loss` specifies for that edge. Each host decides for its own instances, from its own view.
 *
 * A service is lost when none of its instances serves. If the host of a healthy instance is only considered dead, that
 * must first last for SERVICE_SETTLE. The service is back when a dependent instance could start (service_ready());
 * between these two states nothing changes. One-time work, and a service that sleeps until it is called, are never
 * lost.
 *
 * An instance's row records what it waits for, so a restarted daemon continues from there.
 */
#include "core/control/common/context.h"

struct local;

/* PHASE_IDLE. True: everything it needs is there. Else the row says what it waits for. In both functions *at_us is
 * lowered to when time alone will change the answer. */
bool host_needs_are_there(struct context *c, struct turn *t, struct local *i, kith_time *at_us);
/* PHASE_UP. False: it was told to end. */
bool host_needs_follow(struct context *c, struct turn *t, struct local *i, kith_time *at_us);

#endif
