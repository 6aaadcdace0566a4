#ifndef KITH_GRAPH_CYCLES_H
#define KITH_GRAPH_CYCLES_H
/*
 * Finds cycles, for reporting them to users. An edge that would close a cycle is "held out": it is recorded, but
 * inactive (graph.h). So the active graph has no cycles, while the declared graph, which includes such edges, may have
 * some.
 */
#include "lib/graph/graph.h"

struct graph_component {
    struct graph_ids members; /* sorted by id; a single node, or all nodes of overlapping cycles */
    uint32_t level; /* as in graph_query.h, in the condensed graph whose nodes are the components */
};

struct graph_components {
    const struct graph_component *components; /* by level, then by first member */
    size_t count;
};

/* The strongly connected components of all edges, active and held. Robert Tarjan, "Depth-First
 * Search and Linear Graph Algorithms", SIAM Journal on Computing 1 (1972). */
struct graph_components graph_components(const struct graph *g, struct arena *mem);

/*
 * Returns the cycle that an edge closes, or would close, with the active edges: from, to, ..., from. Picks the shortest
 * cycle, and breaks ties by id. Empty if there is none.
 */
struct graph_ids graph_cycle_path(const struct graph *g, const struct ulid *from,
                                  const struct ulid *to, struct arena *mem);

#endif
