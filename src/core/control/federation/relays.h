#ifndef KITH_CONTROL_RELAYS_H
#define KITH_CONTROL_RELAYS_H
/*
 * Calls through gateways (src/core/mesh/mesh_relay.h), which a service file requests by using ${mesh.SERVICE@CLUSTER}.
 * The gateways that carry that bridge then accept calls from their own cluster's hosts and forward them. They also
 * notify the other side, whose gateways then accept the calls. So HAProxy runs for this purpose only where there are
 * callers.
 *
 * Every host of a cluster derives the CA of its certificates from the ring's secret.
 */
#include "core/control/federation/bridge_rows.h"
#include "core/pki/mesh_authority.h"

struct bridges;
struct context;
struct endpoint_set;

/* Whoever called is taken to call again for so long after the bridge fell silent. */
#define RELAYS_SILENT (60 * KITH_SEC)

struct relays { /* a zeroed one is valid and empty */
    struct arena mem;
    struct bytes *calls; /* bridges that service files call through */
    uint32_t calls_n;
    bool read;     /* the files were */
    uint64_t told; /* hash of what the shell knows */
};

void relays_deinit(struct relays *r);

/* A service file of this cluster calls services there. */
bool relays_calls(struct relays *r, const struct context *c, struct bytes bridge);

/* By what the gateways of this cluster are known in the mesh; `b` has the ring's secret. In mem. */
const struct mesh_authority_row *relays_authority(struct bridges *b, const struct turn *t,
                                                  struct arena *mem);

/* Tells lookups and the shell what the mesh of this host has to do with these bridges. */
void relays_settle(struct bridges *b, struct endpoint_set *ep, struct context *c, struct turn *t,
                   const struct bridge *list, uint32_t n);

#endif
