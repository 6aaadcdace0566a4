#ifndef KITH_MESH_HAPROXY_INGRESS_H
#define KITH_MESH_HAPROXY_INGRESS_H
/*
 * The ingress in HAProxy's configuration. Requests from outside go by host name and path to the service's own mesh
 * address, so balancing, retries and fallbacks apply to them too. haproxy_forwarded.h sets their headers.
 *
 * The health URL succeeds until a time that the peer keeps advancing. So it also fails if kithd stops or hangs.
 */
#include "core/mesh/mesh.h"

#define HAPROXY_HEALTH_PATH "/.well-known/kith/health"
#define HAPROXY_HEALTH_S    30 /* outlasts a restart of kithd */
/* A service's ingress backend is this prefix and its name. No service name starts with a dot. */
#define HAPROXY_INGRESS_BACKEND ".to."

struct haproxy_entry {
    const char *const *addresses; /* ADDR:PORT, or https://ADDR:PORT */
    uint32_t addresses_n;
    const char *
        certificates; /* PEM with the key in it, or a directory of such; NULL: none that are usable */
    bool managed;     /* the cluster has certificates for it (haproxy_https.h) */
    bool v6only;      /* an IPv6 address does not accept IPv4 */
};

/* ADDR:PORT of one of its addresses. */
const char *haproxy_entry_socket(const char *address);
bool haproxy_entry_is_https(const char *address);

/* Takes the peer's settings. True: the configuration has to be written again. */
bool haproxy_ingress_take(struct mesh_ingress *in, const struct effect_ingress *e, int64_t now_s);

/* Its parts of the configuration. Without certificates the https addresses are left out. */
void haproxy_ingress_global(struct buf *out, const struct haproxy_entry *entry);
void haproxy_entry(struct buf *out, struct mesh *m, const struct haproxy_entry *entry);

/* Adds the files that these name, at most HAPROXY_INGRESS_FILES. */
#define HAPROXY_INGRESS_FILES 2
void haproxy_ingress_files(struct haproxy_files *f, struct mesh_ingress *in);
/* Appends the command that updates the health URL, if one is needed. */
void haproxy_ingress_steps(struct buf *out, struct mesh_ingress *in);

/* The `bind` lines of the ingress in a configuration, and whether these have ADDR:PORT. */
struct bytes haproxy_ingress_binds(struct bytes config);
bool haproxy_ingress_has(struct bytes binds, const char *socket);

#endif
