#ifndef KITH_CONTROL_DRAINING_H
#define KITH_CONTROL_DRAINING_H
/*
 * Delays the stop signal of an instance while another one serves. The instance is first removed from lookups for
 * `stop.after`, so that a client that has just looked it up is still served; an instance that yields has already had
 * that time (yield.h). Then the host waits for its in-flight requests, up to its grace period.
 */
#include "core/control/host/local.h"

struct context;

#define DRAINING_POLL (200 * KITH_MS)

/* It is to stop. Returns when it gets its signal at the earliest, and sets i->drain_us to the latest. */
kith_time draining_begin(const struct context *c, const struct turn *t, struct local *i);

/* Its signal is due. True: its requests are being counted, and i->tell_us says when to ask again. */
bool draining_waits(struct turn *t, struct local *i);

/* False: the result is another check's. */
bool draining_counted(struct context *c, struct turn *t, struct local *i,
                      const struct event_checked *e);

#endif
