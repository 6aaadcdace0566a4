#ifndef KITH_CONTROL_NETWORK_PLANNING_H
#define KITH_CONTROL_NETWORK_PLANNING_H
/*
 * From rows to the plan of this host: peers, who may reach whom, backends, published ports and names.
 *
 * A service address leads to the best class of instances that exists: those that serve, other healthy ones, running
 * ones (members of a group need each other to become healthy), stopping ones, and last those whose kithd is down while
 * their host still answers. A published port prefers the backends of this host, which see the client's address.
 *
 * A container counts only while its address is in the block that its host holds.
 */
#include "core/control/catalog/lost.h"
#include "core/control/endpoints/endpoint_set.h"
#include "core/control/network/host_blocks.h"
#include "core/control/network/service_addresses.h"

/* For so long after a host is declared dead, this host probes whether only its kithd is gone. */
#define PLANNING_PROBE_US (60 * KITH_SEC)

struct planning {
    struct context *context;
    struct turn *turn;
    struct lost *lost;
    const struct endpoint_set *endpoints;
    const struct host_claims *hosts;
    const struct private_services *services;
    struct arena *mem;
    kith_time at_us; /* lowered to when the plan may differ although no row has changed */
    bool
        uses_mesh; /* result: a container of this host shares a network with a service in the mesh */
};

/* Fills the lists of *plan, whose range and block are set. They borrow from mem and the catalog. */
void planning_fill(struct planning *p, struct network_plan *plan);

#endif
