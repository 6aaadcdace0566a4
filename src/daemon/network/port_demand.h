#ifndef KITH_DAEMON_PORT_DEMAND_H
#define KITH_DAEMON_PORT_DEMAND_H
/*
 * Measures the use of the published ports of autoscaled services, and holds the clients of those that are asleep.
 *
 * The nftables table drops the packets to a sleeping port, and passes a copy here. Once the port has a backend, they
 * are sent again. So the first datagram is not lost, and a TCP client need not wait for its retransmission.
 *
 * Without such ports there is no socket and no timer.
 */
#include "core/wire/gen/network.h"
#include "daemon/pollset.h"
#include "lib/base/arena.h"
#include "workload/runtime/netlink.h"

#define PORT_DEMAND_INTERVAL (3 * KITH_SEC)
#define PORT_DEMAND_HOLD_US  (30 * KITH_SEC)
#define PORT_DEMAND_HOLD_MAX 256u /* packets for each service */

struct scaled_ports;

struct port_demand {
    struct pollset *set;
    struct scaled_ports *services;
    uint32_t count, capacity;
    struct netlink log; /* open while a port is asleep */
    struct pollset_item log_item;
    int log_error;
    kith_time measure_at_us;
};

void port_demand_init(struct port_demand *d, struct pollset *set);
void port_demand_deinit(struct port_demand *d);

/* Call when the table has the plan. Sends the packets for the ports that are no longer asleep. */
void port_demand_update(struct port_demand *d, const struct network_plan *plan);
/* Call with the same plan after each pollset_wait(), and by `measure_at_us`. Returns true if it has set *ret. */
bool port_demand_poll(struct port_demand *d, const struct network_plan *plan,
                      struct port_loads *ret, struct arena *mem);

#endif
