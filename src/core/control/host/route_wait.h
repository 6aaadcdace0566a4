#ifndef KITH_CONTROL_ROUTE_WAIT_H
#define KITH_CONTROL_ROUTE_WAIT_H
/*
 * During an update, a new instance is not ready before it accepts a connection on its main port behind the ingress, and
 * on each port that the update newly routes to. The health check may well test a different port, so a mistyped port
 * would otherwise replace every working instance. Such a version is rolled back like one that never becomes healthy.
 *
 * A service that a release adds waits for its main port behind the ingress in the same way. So do both for
 * the ports of their handlers, and then until the bus's gateway on this host can call them.
 */
#include "core/wire/event.h"
#include "lib/base/time.h"

struct context;
struct local_instance;
struct turn;

struct route_wait {              /* zeroed: not waiting */
    kith_time next_us;           /* the next attempt to connect */
    uint32_t port;               /* index in the instance's ports */
    const char *gateway_problem; /* static; the port is open, but its handlers cannot be called */
    bool reported;               /* the instance's row names the port */
    bool on_loopback;            /* the port is open, but not on the instance's address */
};

static inline bool route_wait_is_active(const struct route_wait *w)
{
    return w->next_us != 0;
}

/* Call before the health probes begin, for a process that has not been ready yet. */
void route_wait_begin(const struct turn *t, struct local_instance *i);

/* For PHASE_UP. Tries to connect when due. */
void route_wait_tick(const struct context *c, struct turn *t, struct local_instance *i);

/* Names the awaited port in the instance's reason. */
void route_wait_set_reason(struct local_instance *i);

/* Ignores the results of other checks. */
void route_wait_on_check_result(struct context *c, struct turn *t, struct local_instance *i,
                                const struct event_checked *e);

#endif
