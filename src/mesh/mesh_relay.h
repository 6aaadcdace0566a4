#ifndef KITH_MESH_MESH_RELAY_H
#define KITH_MESH_MESH_RELAY_H
/*
 * Calls between clusters, through a gateway of each: application, HAProxy of its host, of its cluster's gateway, of the
 * other cluster's, endpoint. Every host of a cluster shows certificates of one authority, which is made of the ring's
 * secret; the other cluster knows its public half from the bridge (control/federation/relays.h).
 *
 * The caller's host and the other cluster's gateway show each other theirs; the one between them hands on what it
 * cannot read, since encrypting all once more would take longer than the rest of the way. For whom it is stands in the
 * name that is asked for, SERVICE.TO.gate.TO.mesh.kith, where TO is the cluster that has it. A gateway hands on only
 * what comes with a word that the hosts of its cluster know, and so for nobody else; the other cluster ignores it.
 * What comes to itself goes to the service's own endpoints if the caller's cluster may find it, and never to whoever
 * answers in the service's place, so no call goes in circles.
 */
#include "base/buf.h"
#include "mesh/haproxy_files.h"
#include "pki/mesh_identity.h"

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
