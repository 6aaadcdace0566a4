#ifndef KITH_GRAPH_QUERY_H
#define KITH_GRAPH_QUERY_H
/*
 * Queries on the active edges of a graph. Edges that are `cyclic` (inactive, because they would close a cycle) are not
 * followed.
 *
 * The level of a node is 0 when it depends on nothing, else one more than the highest level it depends on. Levels do
 * not depend on the order of arrival, so the start order, by level and then by id, is equal on every replica.
 *
 * Each call costs a walk over the whole graph and O(n log n) for the sorting, except those for direct neighbours.
 * An id that is not in the graph gives an empty list.
 */
#include "lib/graph/graph.h"

struct graph_layers {
    const struct graph_ids *layers; /* layer 0 depends on nothing; each layer is sorted by id */
    size_t count;
};

struct graph_layers graph_layers(const struct graph *g, struct arena *mem);

/* Returns the node's transitive dependants, in start order, excluding the node. */
struct graph_ids graph_all_dependants(const struct graph *g, const struct ulid *id,
                                      struct arena *mem);

/* Returns the node's transitive dependencies, in start order, excluding the node. */
struct graph_ids graph_all_dependencies(const struct graph *g, const struct ulid *id,
                                        struct arena *mem);

/* The direct neighbours, by id. */
struct graph_ids graph_dependencies(const struct graph *g, const struct ulid *id,
                                    struct arena *mem);
struct graph_ids graph_dependants(const struct graph *g, const struct ulid *id, struct arena *mem);

#endif
