#ifndef KITH_CONTROL_HOST_NEEDS_H
#define KITH_CONTROL_HOST_NEEDS_H
/*
 * What an instance here does about the services that it needs: it starts when they are there, and when one is lost it
 * does what `on_loss` says of that edge. Each host decides for its own instances, by what it sees.
 *
 * A service is lost when none of its instances serves. Where the host of a healthy one is only considered dead, that
 * has to last for SERVICE_SETTLE first. It is back when an instance could start for it (service_ready()); in between
 * nothing changes. Work that was to be done once, and a service that sleeps until it is called, are never lost.
 *
 * What it waits for stands in its row, so a restarted daemon goes on from there.
 */
#include "control/common/context.h"

struct local;

/* PHASE_IDLE. True: everything it needs is there. Else the row says what it waits for. In both functions *at_us is
 * lowered to when time alone will change the answer. */
bool host_needs_are_there(struct context *c, struct turn *t, struct local *i, kith_time *at_us);
/* PHASE_UP. False: it was told to end. */
bool host_needs_follow(struct context *c, struct turn *t, struct local *i, kith_time *at_us);

#endif
