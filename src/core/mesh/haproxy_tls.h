#ifndef KITH_MESH_HAPROXY_TLS_H
#define KITH_MESH_HAPROXY_TLS_H
/*
 * Between hosts the mesh uses mutual TLS 1.3. HAProxy connects to the HAProxy of the endpoint's host at
 * PORT_MESH_TLS, which forwards to the instance. The server name identifies the caller and the target:
 * CALLER.INSTANCE.SERVICE.NODE.mesh.kith. Connections to endpoints on this host, and on hosts that have published no
 * certificate, are not encrypted.
 *
 * A server certificate must come from the CA of that very host. A client certificate may come from any member's CA.
 *
 * Hosts learn of an instance's health at different times. So an instance has its certificate from its start until
 * `stop.after` has passed. Otherwise a caller that two instances refuse at the same time would use up its retries.
 */
#include "core/mesh/mesh.h"

#define HAPROXY_INBOUND        ".in"   /* the frontend for connections from other hosts */
#define HAPROXY_INBOUND_CLOSED ".shut" /* its name while another program has the port */

/* An instance stays in the port map for this long after its certificate was removed. */
#define HAPROXY_TLS_LINGER_S 10

/* Writes the address and TLS options for connecting to this server. */
void haproxy_tls_write_server(struct buf *out, const struct mesh *m, const struct mesh_service *s,
                              const struct mesh_server *server);
/* Records that the configuration file loads the CA certificate of this server's host. */
void haproxy_tls_mark_ca_loaded(const struct mesh *m, const struct mesh_server *server);
/* Appends the runtime commands that load that CA certificate, unless it is loaded. */
void haproxy_tls_load_ca(struct buf *out, const struct mesh *m, const struct mesh_server *server);

/* Writes the frontend for other hosts. Call it before writing any server, because it resets the `loaded` flags. */
void haproxy_tls_write_listener(struct buf *out, const struct mesh *m);

/* Returns the files that the configuration refers to, allocated in `mem`, and marks them as applied. */
uint32_t haproxy_tls_build_files(const struct haproxy_file **ret, struct mesh *m, int64_t now_s,
                                 struct arena *mem);

/* Appends the runtime commands that renew certificates, and that add or remove those of local instances. Returns the
 * wall-clock time at which to call it again, or INT64_MAX. */
int64_t haproxy_tls_write_commands(struct buf *out, struct mesh *m, int64_t now_s);

#endif
