#ifndef KITH_GATEWAY_PORTS_H
#define KITH_GATEWAY_PORTS_H
/*
 * The gateway's listening sockets: PORT_BUS_GATEWAY on the host's private address and on loopback, and the port of its
 * health check, which is open only while the gateway can serve. During an update, two gateways share the first two.
 */
#include "addons/bus/gateway/daemon/gateway_timer.h"

struct gateway_listener {
    uint32_t address; /* 0: closed */
    int fd;
    bool has_warned;
};

struct gateway_ports {          /* zeroed but for `health_address` */
    const char *health_address; /* ADDR:PORT */
    struct gateway_listener containers, loopback;
    bool is_healthy;
    int health_fd;
    struct gateway_timer retry;
};

/* Changes to the gateway's own user. It keeps only the capability to bind a system port. Returns an exit status. */
int gateway_ports_drop_root(void);

/* Opens and closes the sockets, as the directory, the bus and a shutdown require. */
void gateway_ports_reconcile(struct gateway *g, struct gateway_ports *p);
void gateway_ports_on_health_check(const struct gateway_ports *p);

#endif
