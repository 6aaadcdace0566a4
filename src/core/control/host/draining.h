#ifndef KITH_CONTROL_DRAINING_H
#define KITH_CONTROL_DRAINING_H
/*
 * Delays the stop signal of an instance while another instance serves. The instance is first removed from lookups for
 * `stop.after`, so that a client that has just looked it up is still served; an instance that yields its slot to a
 * successor has already had that time (yield.h). Then the host waits for the in-flight requests, up to the grace
 * period.
 */
#include "core/control/host/local.h"

struct context;

#define DRAINING_POLL (200 * KITH_MS)

/* Call when the instance must stop. Returns the earliest time for its stop signal. Sets i->drain_until_us to the
 * latest, or to 0 if its requests are not awaited. */
kith_time draining_begin(const struct context *c, const struct turn *t, struct local *i);

/* Call when the stop signal is due. Returns true if the in-flight requests are being counted instead; i->signal_us
 * is then the time to call again. */
bool draining_poll_requests(struct turn *t, struct local *i);

/* Handles the count of in-flight requests. Returns false if the result belongs to another check. */
bool draining_on_request_count(struct context *c, struct turn *t, struct local *i,
                               const struct event_checked *e);

#endif
