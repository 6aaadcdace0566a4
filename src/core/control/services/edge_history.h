#ifndef KITH_CONTROL_EDGE_HISTORY_H
#define KITH_CONTROL_EDGE_HISTORY_H
/*
 * The history of the service dependency graph, whose edges are the `needs` and `wants` of services. The graph gets a
 * version for each command that changed an edge, and for each automatic rollback that did.
 *
 * Nothing is written when an edge changes. The history is derived from the versions of the services (versions.h), so
 * hosts with the same rows report the same history, also after a partition. Those rows are deleted with their service:
 * if the service ever had an edge, its part of the history is kept in table past_edges for EDGE_HISTORY_KEEP.
 */
#include "core/control/catalog/catalog.h"
#include "core/state/turn.h"
#include "core/wire/gen/graph.h"

#define EDGE_HISTORY_KEEP (90 * 24 * KITH_HOUR)

struct edge_history {
    struct edge_change *changes; /* oldest first */
    uint32_t *versions;          /* the graph version of each change, from 1 */
    uint32_t count, capacity;
    struct arena mem; /* owns the names and `versions` */
};

/* Expensive: decodes every version of every service. Use it only for interactive queries. */
void edge_history_read(struct edge_history *ret, const struct catalog *c,
                       const struct state *state);
void edge_history_deinit(struct edge_history *h);
uint32_t edge_history_newest(const struct edge_history *h); /* 0 if the history is empty */

/* The net changes from version `from` to version `to`, which may be the older of the two. Sorted by source and
 * target, and allocated in `mem`. */
const struct edge_change *edge_history_diff(const struct edge_history *h, uint32_t from,
                                            uint32_t to, struct arena *mem, uint32_t *ret_n);

/* Saves the service's history in table past_edges. Call it before deleting the service's rows. */
void edge_history_archive(const struct catalog *c, struct turn *t, const struct service *s);

#endif
