#ifndef KITH_CONTROL_RELAYED_H
#define KITH_CONTROL_RELAYED_H
/*
 * The cross-cluster configuration of this host's mesh, as core/control/federation/relays.h sets it: which clusters are
 * called from here as ${mesh.SERVICE@CLUSTER}, through which gateways of this cluster, and which services of this
 * cluster other clusters call through this host.
 */
#include "core/wire/effect.h"
#include "lib/base/arena.h"

struct context;
struct endpoint_set;
struct turn;

#define RELAYED_VIA 4u

struct relayed_gate {
    struct ulid node;
    struct bytes host;
};

struct relayed_way {
    struct bytes bridge;
    struct ulid cluster;
    struct relayed_gate gates[RELAYED_VIA];
    uint32_t gates_n;
};

struct relayed {  /* a zeroed one is valid and empty */
    bool carries; /* any calls: HAProxy has to run here */
    struct arena mem;
    struct relayed_way *ways;
    uint32_t ways_n;
    struct bytes *served; /* in order of name */
    uint32_t served_n;
};

void relayed_deinit(struct relayed *r);

/* It is to be used by the mesh of this host. False: it is called neither from here nor through here. */
bool relayed_mesh(const struct endpoint_set *ep, const struct context *c, const struct turn *t,
                  const struct lookup_service *about, struct lookup_mesh *ret, struct arena *mem);
/* A service of this cluster that names others for `failover:`, and no fallback: in the mesh, too, the first of them
 * answers while it has nobody who can. */
void relayed_fallback(const struct endpoint_set *ep, const struct context *c, const struct turn *t,
                      const struct service_spec *spec, struct lookup_mesh *ret, struct arena *mem);
/* All that it is about is to be told again. */
void relayed_touch(struct endpoint_set *ep, const struct context *c);
/* True: some service of another cluster got an address a moment ago. It is to be told. */
bool relayed_begin(struct endpoint_set *ep, const struct context *c);

#endif
