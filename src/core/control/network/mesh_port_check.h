#ifndef KITH_CONTROL_NETWORK_MESH_PORT_CHECK_H
#define KITH_CONTROL_NETWORK_MESH_PORT_CHECK_H
/*
 * Checks that this host can connect to PORT_MESH_TLS of the hosts where its mesh needs that port: those that run a mesh
 * service without private networks. Each round tries the hosts that failed last time, and the next few in turn.
 */
#include "core/control/common/context.h"

#define MESH_PORT_INTERVAL (4 * KITH_SEC)
#define MESH_PORT_TIMEOUT  (2500 * KITH_MS)
#define MESH_PORT_FAILURES 4u /* consecutive failures, after which the port counts as closed */
#define MESH_PORT_TARGETS  4u

struct mesh_port_target {
    struct ulid node;
    uint64_t check_number;
    uint32_t failures;
};

struct mesh_port_check { /* valid and empty when zeroed */
    struct mesh_port_target targets[MESH_PORT_TARGETS];
    uint32_t count, cursor;
    uint64_t checks;
    kith_time next_us;
};

/* Call about once a second. `used`: this host runs the mesh. */
void mesh_port_check_tick(struct mesh_port_check *m, const struct context *c, struct turn *t,
                          bool used);
/* Returns false if the result belongs to another module. */
bool mesh_port_check_on_result(struct mesh_port_check *m, const struct event_checked *e);

#endif
