#ifndef KITH_CONTROL_REBIND_H
#define KITH_CONTROL_REBIND_H
/*
 * Instances that kept running while their host's address changed.
 *
 * An instance that was never given its host's address (no ${addr} in its specification) follows the host. Any other may
 * be listening only on the previous address, so the host tests whether its ports are free on the current one. If none
 * is free, the instance listens on all addresses: it keeps running, and is published with the current address.
 * Otherwise it is published with the address that it has, and `on_change: restart` restarts it in its turn. If the host
 * no longer has that address, the instance is unreachable: it is unhealthy, and restarts immediately.
 */
#include "core/control/common/context.h"

struct local_instance;

/* Call for a process that was found running at daemon start. `row` is its stored row. */
void rebind_adopt(struct context *c, struct turn *t, struct local_instance *i,
                  const struct instance_row *row);
/* Handles the result of the port test that rebind_adopt() started. Returns false if no such test is pending. */
bool rebind_on_ports_checked(struct context *c, struct turn *t, struct local_instance *i,
                             const struct event_ports_probed *e);
/* Switches the instance to the host's current address, as for a new start. */
void rebind_use_current_addr(struct local_instance *i);

/* The address that the process was given as ${addr}. */
struct bytes rebind_bound_addr(const struct context *c, const struct local_instance *i);
/* The address at which this host reaches the instance, for checks. */
struct bytes rebind_local_addr(const struct context *c, const struct local_instance *i);
/* The address at which other hosts reach the instance. */
struct bytes rebind_advertised_addr(const struct context *c, const struct local_instance *i);

/* Whether the instance is unreachable, and must be restarted immediately. */
bool rebind_is_lost(const struct local_instance *i);
/* Whether the instance needs a rolling restart. False until HOST_RESTART_DELAY after the daemon's start, so that
 * other hosts can report their affected instances; *at_us is lowered to that time. */
bool rebind_is_stale(const struct context *c, const struct turn *t, const struct local_instance *i,
                     kith_time *at_us);

#endif
