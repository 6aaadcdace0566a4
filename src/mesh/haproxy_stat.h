#ifndef KITH_MESH_HAPROXY_STAT_H
#define KITH_MESH_HAPROXY_STAT_H
/* HAProxy's `show stat` for the servers of a service: the command, and its table of comma-separated values. */
#include "mesh/mesh.h"

struct haproxy_stat {
    struct mesh_server *server;
    uint32_t open;   /* requests or connections that it has, or that wait for it */
    uint64_t failed; /* connections and responses that failed, and those that were retried */
};

/* Appends a command for each of the service's backends. Each begins with `prefix`. */
void haproxy_stat_ask(struct buf *out, const struct mesh_service *s, const char *prefix);

/* Takes the next row about one of the service's servers from the front of `table`. False: there is none left. */
bool haproxy_stat_next(struct haproxy_stat *ret, const struct mesh_service *s, struct bytes *table);

#endif
