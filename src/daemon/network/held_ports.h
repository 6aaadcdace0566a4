#ifndef KITH_DAEMON_HELD_PORTS_H
#define KITH_DAEMON_HELD_PORTS_H
/*
 * Binds the published ports of this host. nftables redirects a port whether or not a program listens on it. Binding
 * finds the ports that another program has, which are left alone, and keeps other programs from taking the rest.
 */
#include "core/wire/gen/network.h"
#include "lib/base/arena.h"
#include "lib/base/time.h"

struct held_port;

struct held_ports {          /* valid and empty when zeroed */
    struct held_port *items; /* in the order of network_plan.ports */
    uint32_t count;
    kith_time ssh_reserved_until_us; /* another program recently had port 22 */
};

/* Binds the ports of the plan and releases all others. Those that it cannot bind are removed from plan->ports, and
 * listed in status->taken as far as they fit. Both lists are in mem. */
void held_ports_update(struct held_ports *h, struct network_plan *plan,
                       struct network_status *status, struct arena *mem);
void held_ports_deinit(struct held_ports *h);

#endif
