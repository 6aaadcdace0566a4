#ifndef KITH_MESH_HAPROXY_STAT_H
#define KITH_MESH_HAPROXY_STAT_H
/* HAProxy's `show stat` for the servers of a service: the command, and its table of comma-separated values. */
#include "core/mesh/mesh.h"

struct haproxy_stat {
    struct mesh_server *server;
    uint32_t open;   /* active and queued requests or connections */
    uint64_t failed; /* connections and responses that failed, and those that were retried */
};

/* Appends a command for each of the service's backends. Each begins with `prefix`. */
void haproxy_stat_query(struct buf *out, const struct mesh_service *s, const char *prefix);

/* Consumes `table` up to the next row about one of the service's servers. Returns false at the end. */
bool haproxy_stat_next(struct haproxy_stat *ret, const struct mesh_service *s, struct bytes *table);

/* ---- retries ---- */

/*
 * Finds the endpoints that failed before a retry was served by another. A request's log line names only the last
 * endpoint, so HAProxy's counters are queried for each service that had such requests.
 */

/* Finds the next service after `after` (NULL to start) with new retries, appends its `show stat` commands, and
 * clears its `retried` flag. Returns NULL at the end. */
struct mesh_service *retries_query_next(struct buf *out, const struct mesh *m,
                                        struct mesh_service *after);
/* Records the new failures in HAProxy's CSV response. */
void retries_apply_stats(struct mesh_service *s, struct bytes response, uint32_t now_ms);

#endif
