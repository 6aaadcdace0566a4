#ifndef KITH_MESH_HAPROXY_STAT_H
#define KITH_MESH_HAPROXY_STAT_H
/* HAProxy's `show stat` for the servers of a service: the command, and its table of comma-separated values. */
#include "core/mesh/mesh.h"

struct haproxy_stat {
    struct mesh_server *server;
    uint32_t open;   /* requests or connections that it has, or that wait for it */
    uint64_t failed; /* connections and responses that failed, and those that were retried */
};

/* Appends a command for each of the service's backends. Each begins with `prefix`. */
void haproxy_stat_ask(struct buf *out, const struct mesh_service *s, const char *prefix);

/* Takes the next row about one of the service's servers from the front of `table`. False: there is none left. */
bool haproxy_stat_next(struct haproxy_stat *ret, const struct mesh_service *s, struct bytes *table);

/* ---- retries ---- */

/*
 * Finds the endpoints that failed before a retry was served by another. A request's log line names only the last
 * endpoint, so HAProxy's counters are queried for each service that had such requests.
 */

/* The command for the next service after `after` (NULL: of all) that is to be asked about, and which it is; NULL: none.
 * It is not asked about again before it has further retries. */
struct mesh_service *retries_next(struct buf *out, const struct mesh *m,
                                  struct mesh_service *after);
/* HAProxy's answer, a table of comma-separated values. */
void retries_take(struct mesh_service *s, struct bytes answer, uint32_t now_ms);

#endif
