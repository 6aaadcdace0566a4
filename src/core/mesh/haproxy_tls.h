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

#define HAPROXY_ENTRY ".in"   /* the frontend there; */
#define HAPROXY_SHUT  ".shut" /* its name while another program has the port */

/* The port of an instance stays known for so long after its certificate has gone. */
#define HAPROXY_TLS_LINGER_S 10

/* What connects to this server: its address, and options. */
void haproxy_tls_server(struct buf *out, const struct mesh *m, const struct mesh_service *s,
                        const struct mesh_server *server);
/* HAProxy reads with the file what it needs to know of this server's host. */
void haproxy_tls_loaded(const struct mesh *m, const struct mesh_server *server);
/* Appends the commands by which it gets to know it, unless it does. */
void haproxy_tls_load(struct buf *out, const struct mesh *m, const struct mesh_server *server);

/* Where other hosts come in, as the first part of the file that has anything of this. */
void haproxy_tls_listener(struct buf *out, const struct mesh *m);

/* The files that the configuration names. From then on HAProxy is taken to have them. */
uint32_t haproxy_tls_files(const struct haproxy_file **ret, struct mesh *m, int64_t now_s,
                           struct arena *mem);

/* Appends the commands that put new certificates into the place of those that end, and those of instances that came or
 * went. Returns when there is more to do, by the wall clock; INT64_MAX: never. */
int64_t haproxy_tls_steps(struct buf *out, struct mesh *m, int64_t now_s);

#endif
