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
    struct key32 identity, key; /* the host's identity key, and its CA's public key */
    struct buf certificate;     /* the host's CA certificate, PEM */
    bool seen;                  /* present in the latest update */
    bool loaded;                /* HAProxy has loaded the certificate */
    bool inbound_closed;        /* the host makes calls, but accepts none */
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

struct mesh_tls { /* valid when zeroed: no certificates, and no encryption */
    bool on;
    /* Another program uses PORT_MESH_TLS, so HAProxy must not bind it, and other hosts cannot connect. */
    bool port_in_use;
    struct mesh_authority authority;
    bool cas_pending;     /* new CAs can be sent with a runtime command */
    bool cas_need_reload; /* new CAs need a rate-limited reload (reloads.h) */
    /* the listen address for other hosts; the address of local instances */
    struct buf bind, local_addr;
    struct mesh_nodes nodes;
    int64_t host_renew_s;           /* when this host's own certificate is to be renewed */
    struct mesh_departed *departed; /* instances whose ports HAProxy still has, oldest first */
    uint32_t departed_n;
};

void mesh_tls_deinit(struct mesh_tls *t);

/* The largest CA bundle for a runtime command, since HAProxy's buffers may have only 16 KiB. A larger one needs a
 * reload. */
#define MESH_TLS_COMMAND_MAX 15000

/* Applies the list of trusted hosts. Returns true if HAProxy must reload immediately. Mere additions only set
 * `cas_pending` or `cas_need_reload`. */
bool mesh_tls_update(struct mesh_tls *t, const struct effect_mesh_trust *e);

/* NULL if the host is not trusted. */
struct mesh_node *mesh_tls_find_node(const struct mesh_tls *t, const struct ulid *id);

#endif
