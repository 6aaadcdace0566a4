#ifndef KITH_NETWORK_NETWORK_NAMES_H
#define KITH_NETWORK_NETWORK_NAMES_H
/* Name resolution for this host's containers, according to the network plan (the desired state of this host's
 * container network). The DNS server and /etc/hosts both use it. Each name has a scope: one container's address, for
 * that container's links (aliases), or a group of containers. Results borrow from the plan. */
#include "core/wire/gen/network.h"
#include "lib/base/buf.h"

/* The first search domain of a container. Without it, a wildcard in a search domain of the host would capture `db`. */
#define NAMES_DOMAIN "stack.kith"
/* Where a container reaches the HTTP API of its host. It has the address of the resolver. */
#define NAMES_HOST_API "api.kith.internal"
/* The same for the gateway of the message bus. Only DNS has this name. */
#define NAMES_BUS_GATEWAY "bus.kith.internal"

struct name_span {
    const struct plan_name *names;
    uint32_t n;
};

/* For qsort(): the order of network_plan.names. */
int network_names_compare(const void *a, const void *b);

/* NULL: this host has no container with this address. */
const struct plan_container *network_names_find_container(const struct network_plan *p,
                                                          uint32_t address);

/* The entries for a name in lower case. Links of the container hide other names. */
struct name_span network_names_find(const struct network_plan *p,
                                    const struct plan_container *client, struct bytes name);

/* A program cannot bind a service address, so a container gets its own address for its own service. */
uint32_t network_names_address(const struct plan_container *client, const struct plan_name *name);

/* The host name of the container at this address, if `client` may reach it; otherwise empty. */
struct bytes network_names_reverse(const struct network_plan *p,
                                   const struct plan_container *client, uint32_t address);

/* Appends NAMES_HOST_API and the service names to /etc/hosts, until `out` has max_bytes. DNS answers the rest. */
void network_names_write_hosts(struct buf *out, const struct network_plan *p,
                               const struct plan_container *client, size_t max_bytes);

/* ---- additional hosts ---- */

/* The lines of /etc/hosts for `run.hosts` of a container. */

/* Appends a line for each address of "ADDR[:PORT],ADDR[:PORT]", as long as *out stays within max_bytes. */
void hosts_text_add(struct buf *out, size_t max_bytes, struct bytes name, struct bytes addresses);

#endif
