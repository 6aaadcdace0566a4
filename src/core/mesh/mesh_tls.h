#ifndef KITH_MESH_MESH_TLS_H
#define KITH_MESH_MESH_TLS_H
/*
 * Identities between the HAProxies of hosts: the members whose certificates are trusted here, each verified once
 * (core/pki/mesh_authority.h), and this host's own CA, which issues certificates for its instances.
 */
#include "core/pki/mesh_identity.h"
#include "core/wire/effect.h"
#include "lib/base/tree.h"

struct mesh_node {
    TREE_ENTRY(mesh_node) by_id;
    struct ulid id;
    struct key32 identity, key; /* what its certificate was made of */
    struct buf certificate;     /* of its authority, PEM */
    bool seen;                  /* since they are told again */
    bool loaded;                /* HAProxy has read it */
    bool shut;                  /* it calls others, and nobody comes in */
};

static inline int mesh_node_compare(const struct mesh_node *a, const struct mesh_node *b)
{
    return ulid_compare(&a->id, &b->id);
}

TREE_HEAD(mesh_nodes, mesh_node);
TREE_FUNCTIONS(mesh_nodes, mesh_node, by_id, mesh_node_compare)

struct mesh_departed {
    struct ulid instance;
    int64_t until_s; /* wall clock */
};

struct mesh_tls { /* a zeroed one is valid: there are no certificates, and nothing is encrypted */
    bool on;
    bool
        taken; /* another program has PORT_MESH_TLS here: nobody comes in, and HAProxy is not to try */
    struct mesh_authority authority;
    bool more;   /* nodes came, of which HAProxy can be told; */
    bool behind; /* or too many for that, so that it has to read them: in batches (reloads.h) */
    struct buf bind, here; /* where others come in, and where the instances of this host are */
    struct mesh_nodes nodes;
    int64_t host_until_s;           /* when this host's own certificate is to be renewed */
    struct mesh_departed *departed; /* instances whose ports HAProxy still has, oldest first */
    uint32_t departed_n;
};

void mesh_tls_deinit(struct mesh_tls *t);

/* HAProxy takes the certificates of so many at once (its buffers may have only 16 KiB); of more it reads a file. */
#define MESH_TLS_TOLD_BYTES 15000

/* True: others count now than before, and HAProxy has to read its file at once. Where some came and nothing else
 * changed it need not: see `more` and `behind`. */
bool mesh_tls_take(struct mesh_tls *t, const struct effect_mesh_trust *e);

/* NULL: its certificates do not count. */
struct mesh_node *mesh_tls_node(const struct mesh_tls *t, const struct ulid *id);

#endif
