#ifndef KITH_CONTROL_REMOTE_MESH_H
#define KITH_CONTROL_REMOTE_MESH_H
/*
 * The cross-cluster configuration of this host's service mesh. Calls to ${mesh.SERVICE@CLUSTER} leave through gateways,
 * the hosts of this cluster that relay traffic to other clusters. This module holds the gateways for each remote
 * cluster, and the services of this cluster that other clusters call through this host.
 * core/control/federation/relays.h sets both.
 */
#include "core/wire/effect.h"
#include "lib/base/arena.h"

struct context;
struct endpoint_set;
struct turn;

#define REMOTE_MESH_GATEWAYS_MAX 4u

struct remote_mesh_gateway {
    struct ulid node;
    struct bytes host;
};

/* How to reach one remote cluster. `bridge` is this cluster's name for the link to it. */
struct remote_mesh_route {
    struct bytes bridge;
    struct ulid cluster;
    struct remote_mesh_gateway gateways[REMOTE_MESH_GATEWAYS_MAX];
    uint32_t gateways_n;
};

struct remote_mesh { /* A zeroed struct is valid and empty. */
    bool is_relay;   /* This host relays calls, so HAProxy must run. */
    struct arena mem;
    struct remote_mesh_route *routes;
    uint32_t routes_n;
    /* Services that other clusters call through this host, sorted by name. */
    struct bytes *exported;
    uint32_t exported_n;
};

void remote_mesh_deinit(struct remote_mesh *r);

/* Builds the mesh entry for a cross-cluster service. Returns false if the service is called neither from nor through
 * this host. */
bool remote_mesh_fill_entry(const struct endpoint_set *ep, const struct context *c,
                            const struct turn *t, const struct lookup_service *entry,
                            struct lookup_mesh *ret, struct arena *mem);
/* For a local service with `failover:` and no fallback, makes the first available remote cluster its mesh fallback. */
void remote_mesh_set_fallback(const struct endpoint_set *ep, const struct context *c,
                              const struct turn *t, const struct service_spec *spec,
                              struct lookup_mesh *ret, struct arena *mem);
/* Schedules all cross-cluster services for publication. */
void remote_mesh_republish_all(struct endpoint_set *ep, const struct context *c);
/* After new mesh addresses were assigned, schedules the remote services for publication. Returns true if there are
 * any. */
bool remote_mesh_republish_new(struct endpoint_set *ep, const struct context *c);

#endif
