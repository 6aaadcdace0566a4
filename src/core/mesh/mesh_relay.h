#ifndef KITH_MESH_MESH_RELAY_H
#define KITH_MESH_MESH_RELAY_H
/*
 * Calls between clusters, through a gateway in each. The path is: application, its host's HAProxy, its cluster's
 * gateway, the other cluster's gateway, endpoint. All hosts of a cluster present certificates of one CA, which is
 * derived from the ring's secret. The other cluster gets its public key from the bridge
 * (core/control/federation/relays.h). A `struct relay_route` is the route to one such cluster.
 *
 * The caller's host and the other cluster's gateway authenticate each other. The gateway between them forwards the
 * traffic without being able to read it, since a second encryption would take longer than the rest of the path. The SNI
 * name, SERVICE.TO.gate.TO.mesh.kith, gives the destination, where TO is the cluster that has the service. A gateway
 * forwards only connections whose ALPN value is a token known to the hosts of its cluster, so it is not an open relay.
 * The other cluster ignores that token. A call that is addressed to the gateway's own cluster goes to the service's own
 * endpoints, if the caller's cluster may discover the service. It never goes to a substitute for the service, so calls
 * cannot loop.
 */
#include "core/mesh/haproxy_files.h"
#include "core/pki/mesh_identity.h"
#include "lib/base/buf.h"

struct mesh;

#define MESH_RELAY_FRONTEND ".relay"    /* the gateway's frontend */
#define MESH_RELAY_CERT     "relay.pem" /* both the client and the server certificate */

struct mesh_relay {     /* Valid when zeroed: calls between clusters are disabled. */
    struct arena mem;   /* backs `settings` */
    struct buf encoded; /* `settings` in encoded form */
    struct effect_mesh_relay settings;
    struct mesh_authority authority;
    int64_t renew_at_s; /* when its certificates are to be renewed */
    bool on;
};

void mesh_relay_deinit(struct mesh_relay *r);
/* Returns true if the settings have changed. */
bool mesh_relay_update(struct mesh_relay *r, const struct effect_mesh_relay *settings);

/* The service's name in HAProxy, which does not allow '@'. It is replaced with ':', which local names never contain.
 * Returns `name` itself, or a copy in `mem`. */
struct bytes mesh_relay_escape_name(struct bytes name, struct arena *mem);

/* Whether the certificate is due for renewal, which needs a reload. */
bool mesh_relay_needs_renewal(const struct mesh_relay *r, int64_t now_s);

/* Writes the TLS options of a server that is a gateway of this cluster. `name` is the SNI name. */
void mesh_relay_write_server(struct buf *out, const struct mesh_relay *r, struct bytes name);
/* Writes the gateway's frontends and backends, if this host is a gateway. */
void mesh_relay_write_config(struct buf *out, const struct mesh *m);
/* mesh_relay_build_files() lists the files that the configuration refers to, and returns their number. `list` needs
 * mesh_relay_max_files() entries. */
uint32_t mesh_relay_max_files(const struct mesh_relay *r);
uint32_t mesh_relay_build_files(struct haproxy_file *list, struct mesh_relay *r, int64_t now_s,
                                struct arena *mem);

#endif
