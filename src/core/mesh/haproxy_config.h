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

/* The default timeout for the start of an HTTP response, and for pauses within it. It is longer than any long poll,
 * and than the keep-alive interval of event streams. */
#define HAPROXY_SERVER_TIMEOUT_MS (15u * 60 * 1000)

/* HTTP/1 servers close an idle connection without notice, many after 5 s. A POST that is sent at that moment fails, and
 * must not be retried. So the proxy closes first. It halves its spare connections at this interval, which ends a single
 * one within 1.5 s, and 16 within 3 s. All servers need it, because one timer serves them, and is never advanced. */
#define HAPROXY_PURGE_DELAY "pool-purge-delay 500ms"

#define HAPROXY_FILE "haproxy.cfg"

/* Each worker has its own admin socket, because the old and the new worker both listen during a reload. */
#define HAPROXY_SOCKET     "admin-%u.sock"
#define HAPROXY_SOCKET_MAX 24 /* size of that name, including the NUL */

struct haproxy_setup {
    unsigned socket_number; /* the number in HAPROXY_SOCKET */
    uint32_t worker_id;     /* see haproxy_write_worker_id() */
    const char *log;        /* datagram socket for the request log; NULL: no log */
    const char *dir;        /* the absolute path of the directory with the files */
    struct haproxy_listeners ingress;
};

/* Writes the whole configuration, and marks the state in `m` as applied to HAProxy. */
void haproxy_write_config(struct buf *out, struct mesh *m, const struct haproxy_setup *setup);

/* Writes the lines of the section `global` that make the worker switch to this user and group id after it has read its
 * files. 0: no switch. */
void haproxy_write_worker_id(struct buf *out, uint32_t id);

/* True if `m` has everything in a previous daemon's configuration file: all its services, and its frontends for
 * other hosts and clusters. */
bool haproxy_config_covers(const struct mesh *m, struct bytes previous);

/* Writes BACKEND/SERVER. The backend is SERVICE, or SERVICE.N (mesh_backend_count()). */
void haproxy_write_server_name(struct buf *out, const struct mesh_service *s,
                               const struct mesh_server *server);
/* Writes a server's address and options, except for its weight and maxconn. */
void haproxy_write_server_options(struct buf *out, const struct mesh *m,
                                  const struct mesh_service *s, const struct mesh_server *server);

/* Writes what a backend of the ingress does when a client of this service closes its connection. */
void haproxy_write_client_close(struct buf *out, const struct mesh_spec *spec);

/* These write the parts of a frontend that time, trace and log its HTTP requests. The arguments are parts of the log
 * format: see requests.h. */
void haproxy_write_log_format(struct buf *out, const struct mesh *m, struct bytes service,
                              const char *sequence, const char *end);
void haproxy_write_request_rules(struct buf *out, const struct mesh *m);

/* Appends one word that HAProxy reads as exactly this text (configuration.txt, 2.2). Not for log formats, in which %
 * has a meaning. */
void haproxy_quote(struct buf *out, struct bytes text);
/* The same for a log format. */
void haproxy_quote_format(struct buf *out, struct bytes text);

#endif
