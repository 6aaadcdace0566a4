#ifndef KITH_CMD_KITHD_NETWORK_H
#define KITH_CMD_KITHD_NETWORK_H
/* Wires the actor of the private networks to a DNS server for the containers of this host. */
#include "api/dns/dns.h"
#include "daemon/network/network_actor.h"

struct kithd_network {
    struct network_actor_config actor;
    struct dns_config dns_config;
    const char *addresses[1];
    char address[sizeof "255.255.255.255:65535"];
    uint32_t block;  /* that `dns` listens in */
    struct dns *dns; /* NULL: none */
};

/* Fills n->actor. `dns` has the settings of the daemon's own DNS server. */
void kithd_network_init(struct kithd_network *n, const struct dns_config *dns, const char *data,
                        const struct ulid *node, uint32_t mtu);

#endif
