#ifndef KITH_MESH_HAPROXY_INGRESS_H
#define KITH_MESH_HAPROXY_INGRESS_H
/*
 * The ingress in HAProxy's configuration. Requests from outside go by host name and path to the service's own mesh
 * address, so balancing, retries and fallbacks apply to them too. haproxy_direct.h has a shorter way for most of
 * them, and haproxy_forwarded.h sets their headers.
 *
 * The health URL succeeds until a time that the peer keeps advancing. So it also fails if kithd stops or hangs.
 */
#include "core/mesh/haproxy_auth.h"
#include "core/mesh/haproxy_direct.h"
#include "core/mesh/haproxy_route_table.h"
#include "core/mesh/mesh.h"

#define HAPROXY_HEALTH_PATH "/.well-known/kith/health"
#define HAPROXY_HEALTH_S    30 /* outlasts a restart of kithd */
/* A route's backend is this prefix and SERVICE, or SERVICE.N after the first. No service name starts with a dot. */
#define HAPROXY_INGRESS_BACKEND ".to."

struct haproxy_listeners {
    const char *const *addresses; /* ADDR:PORT, or https://ADDR:PORT */
    uint32_t addresses_n;
    /* A PEM file that includes the key, or a directory of such files. NULL if there is no usable one. */
    const char *certificates;
    bool managed; /* the cluster manages certificates (haproxy_https.h) */
    bool v6only;  /* an IPv6 address does not accept IPv4 */
};

/* Returns the ADDR:PORT part of a listen address. */
const char *haproxy_ingress_socket(const char *address);
bool haproxy_ingress_is_https(const char *address);

/* Applies the settings from the state machine. Returns true if HAProxy needs a reload. */
bool haproxy_ingress_update(struct mesh_ingress *in, const struct effect_ingress *e, int64_t now_s);

/* These write the ingress's parts of the configuration. Without certificates the https addresses are omitted. */
void haproxy_ingress_write_global(struct buf *out, const struct haproxy_listeners *listeners);
void haproxy_ingress_write_config(struct buf *out, struct mesh *m,
                                  const struct haproxy_listeners *listeners);

/* haproxy_ingress_add_files() adds at most this many files. */
#define HAPROXY_INGRESS_FILES                                                                      \
    (3 + HAPROXY_AUTH_FILES + HAPROXY_ROUTE_TABLE_FILES + HAPROXY_DIRECT_FILES)
void haproxy_ingress_add_files(struct haproxy_files *f, struct mesh *m);
/* Appends the command that updates the health URL, if one is needed. */
void haproxy_ingress_write_commands(struct buf *out, struct mesh_ingress *in);

/* The first function extracts the ingress's `bind` lines from a configuration. The second searches them for
 * ADDR:PORT. */
struct bytes haproxy_ingress_find_binds(struct bytes config);
bool haproxy_ingress_has_bind(struct bytes binds, const char *socket);

#endif
