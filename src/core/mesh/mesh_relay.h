#ifndef KITH_MESH_MESH_RELAY_H
#define KITH_MESH_MESH_RELAY_H
/*
 * Calls between clusters, through a gateway in each. The path is: application, its host's HAProxy, its cluster's
 * gateway, the other cluster's gateway, endpoint. All hosts of a cluster present certificates of one CA, which is
 * derived from the ring's secret. The other cluster gets its public key from the bridge
 * (core/control/federation/relays.h).
 *
 * The caller's host and the other cluster's gateway authenticate each other. The gateway between them forwards the
 * traffic without being able to read it, since a second encryption would take longer than the rest of the path. The
 * requested server name, SERVICE.TO.gate.TO.mesh.kith, gives the destination, where TO is the cluster that has the
 * service. A gateway forwards only connections that carry a secret word known to the hosts of its cluster, so it relays
 * for no one else. The other cluster ignores that word. A call that is addressed to the gateway's own cluster goes to
 * the service's own endpoints, if the caller's cluster may discover the service. It never goes to a substitute for the
 * service, so calls cannot loop.
 */
#include "core/mesh/haproxy_files.h"
#include "core/pki/mesh_identity.h"
#include "lib/base/buf.h"

struct mesh;

#define MESH_RELAY_ENTRY ".relay"    /* the frontend where others come in */
#define MESH_RELAY_OWN   "relay.pem" /* shown by who calls, and to who does */

struct
    mesh_relay { /* a zeroed one is valid: nothing is relayed, and nobody called through others */
    struct arena mem; /* of `says` */
    struct buf text;  /* what that was told as */
    struct effect_mesh_relay says;
    struct mesh_authority authority;
    int64_t until_s; /* when its certificates are to be renewed */
    bool on;
};

void mesh_relay_deinit(struct mesh_relay *r);
/* True: it is another one than before. */
bool mesh_relay_take(struct mesh_relay *r, const struct effect_mesh_relay *says);

/* What HAProxy calls a service: its names have no @, and those of this cluster no colon. In mem, or `name` itself. */
struct bytes mesh_relay_service(struct bytes name, struct arena *mem);

/* Its certificates are to be renewed: the file is to be read again. */
bool mesh_relay_is_due(const struct mesh_relay *r, int64_t now_s);

/* For a server that is a gateway of this cluster: its options, behind its address. `name` is what is asked for. */
void mesh_relay_server(struct buf *out, const struct mesh_relay *r, struct bytes name);
/* The parts of HAProxy's file where others come in, and from where it goes on. */
void mesh_relay_config(struct buf *out, const struct mesh *m);
/* The files that these name. Returns how many; `list` has room for mesh_relay_files_most(). */
uint32_t mesh_relay_files_most(const struct mesh_relay *r);
uint32_t mesh_relay_files(struct haproxy_file *list, struct mesh_relay *r, int64_t now_s,
                          struct arena *mem);

#endif
