#ifndef KITH_CONTROL_EDGE_HISTORY_H
#define KITH_CONTROL_EDGE_HISTORY_H
/*
 * How the edges of the graph changed, as they were stated, and the versions of the graph that this makes: one for each
 * command that changed an edge, and one for each time that a service went back by itself.
 *
 * Nothing is written when an edge changes. The history is read off the versions of the services (versions.h), so peers
 * that hold the same rows tell the same one, also after a cut. These rows go with a service that is removed: if it ever
 * had an edge, its part of the history is kept in table past_edges for EDGE_HISTORY_KEEP.
 */
#include "control/catalog/catalog.h"
#include "state/turn.h"
#include "wire/gen/graph.h"

#define EDGE_HISTORY_KEEP (90 * 24 * KITH_HOUR)

struct edge_history {
    struct edge_change *changes; /* in order of time */
    uint32_t *versions;          /* of each change, from 1 */
    uint32_t count, room;
    struct arena mem; /* of the names */
};

/* Decodes every version of every service: for questions of people only. */
void edge_history_read(struct edge_history *ret, const struct catalog *c,
                       const struct state *state);
void edge_history_deinit(struct edge_history *h);
uint32_t edge_history_newest(const struct edge_history *h); /* 0: there never was an edge */

/* What is to be done to version `from` to get `to`, which may be the older one; by the edges' ends, in `mem`. */
const struct edge_change *edge_history_diff(const struct edge_history *h, uint32_t from,
                                            uint32_t to, struct arena *mem, uint32_t *ret_n);

/* The rows of this service are about to be deleted. */
void edge_history_keep(const struct catalog *c, struct turn *t, const struct service *s);

#endif
