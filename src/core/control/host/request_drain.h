#ifndef KITH_CONTROL_REQUEST_DRAIN_H
#define KITH_CONTROL_REQUEST_DRAIN_H
/*
 * Connection draining: delays an instance's stop signal, provided that another instance of the service is serving.
 * First the instance is removed from service discovery for `stop.after`, so that clients that have just resolved it are
 * still served. An instance that has already left discovery for a successor skips this delay. Then the host waits for
 * the in-flight requests, up to the grace period.
 */
#include "core/control/host/local_instance.h"

struct context;

#define REQUEST_DRAIN_INTERVAL (200 * KITH_MS)

/* Call when the instance must stop. Returns the earliest time for its stop signal. Sets i->drain_until_us to the
 * latest, or to 0 if its requests are not awaited. */
kith_time request_drain_begin(const struct context *c, const struct turn *t,
                              struct local_instance *i);

/* Call when the stop signal is due. Returns true if the in-flight requests are being counted instead; i->signal_us
 * is then the time to call again. */
bool request_drain_poll(struct turn *t, struct local_instance *i);

/* Handles the count of in-flight requests. Returns false if the result belongs to another check. */
bool request_drain_on_count(struct context *c, struct turn *t, struct local_instance *i,
                            const struct event_checked *e);

#endif
