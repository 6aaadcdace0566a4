#ifndef KITH_MESH_HAPROXY_CONFIG_H
#define KITH_MESH_HAPROXY_CONFIG_H
/*
 * Generates HAProxy's configuration (version 2.6 or later), and the names in it that runtime commands use. HAProxy runs
 * in the directory that holds the sockets.
 *
 * Each service has a frontend at its address and a backend, plus a backend for each canary (`traffic:`). HAProxy logs
 * one line for each completed request (requests.h). Connections to other hosts need the files of haproxy_tls.h.
 */
#include "core/mesh/haproxy_ingress.h"
#include "core/mesh/mesh.h"
#include "lib/base/buf.h"

/* How long an answer of HTTP may take to begin, and be silent: longer than any long poll, and than the pauses in which
 * streams of events show that they live. */
#define HAPROXY_ANSWER_MS (15u * 60 * 1000)

#define HAPROXY_FILE "haproxy.cfg"

/* Each worker takes commands at a socket of its own: while one replaces another both listen. */
#define HAPROXY_SOCKET     "admin-%u.sock"
#define HAPROXY_SOCKET_MAX 24 /* bytes of its name, with the zero */

struct haproxy_setup {
    unsigned socket;  /* its number */
    const char *user; /* what its worker becomes; NULL: it stays what it is */
    const char *log;  /* the datagram socket at which requests are told; NULL: they are not */
    struct haproxy_entry entry;
};

/* All of it, as it is now; from then on HAProxy is taken to have it. */
void haproxy_config(struct buf *out, struct mesh *m, const struct haproxy_setup *setup);

/* A file that was written by a former daemon has nothing that is not known here: no service, and no way in from other
 * hosts or clusters. */
bool haproxy_config_covers(const struct mesh *m, struct bytes former);

/* BACKEND/SERVER, where the backend is SERVICE, or SERVICE.2 for its second trial. */
void haproxy_server(struct buf *out, const struct mesh_service *s,
                    const struct mesh_server *server);
/* What stands behind a server's name, but for its weight and limit. */
void haproxy_server_options(struct buf *out, const struct mesh *m, const struct mesh_service *s,
                            const struct mesh_server *server);

/* Appends one word that HAProxy reads as exactly this text (configuration.txt, 2.2). Not for log formats, in which %
 * has a meaning. */
void haproxy_quote(struct buf *out, struct bytes text);

#endif
