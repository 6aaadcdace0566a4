#ifndef KITH_GRAPH_GRAPH_H
#define KITH_GRAPH_GRAPH_H
/*
 * A dependency graph that is always acyclic. Nodes are ULIDs (services, commands), and an edge means that `from`
 * depends on `to`. The same engine orders services and commands.
 *
 * Settlement. Two peers on different sides of a partition may each add an edge that is valid alone, but closes a cycle
 * together with the other. So edges are inserted in the order of their rank, which is replicated with them. An edge
 * that would close a cycle with earlier ones is held out: it stays recorded and marked, and is tried again whenever the
 * graph changes. The active edges are therefore a function of the set of edges alone. Replicas that hold the same edges
 * act on the same graph, in whatever order the edges arrived.
 *
 * The cycle check is incremental, and visits only the nodes between the two ends of a new edge in a topological order
 * (order.h). An edge costs more only if it closes a cycle, or is removed while a later one is held out. Then the edges
 * ranked after it are settled again.
 *
 * This header has nodes, edges and settlement. Queries are in graph_query.h (layers, orders, impact) and cycles.h
 * (components, the path of a cycle).
 *
 * Results are copies in the caller's arena, so they stay valid when the graph changes. Each list is in the order that
 * its function specifies, never in the order of arrival.
 */
#include "lib/base/arena.h"
#include "lib/base/ulid.h"

/* Far above what a cluster needs. They stop a runaway caller before memory runs out. */
#define GRAPH_MAX_NODES (UINT32_C(1) << 18)
#define GRAPH_MAX_EDGES (UINT32_C(1) << 20)

struct graph;

/* An edge's position in the settlement order: by major, minor and id, then by `from` and `to`. The version and the
 * id are those of the row that declares the edge. */
struct graph_rank {
    uint64_t major;
    uint64_t minor;
    struct ulid id;
};

struct graph_edge {
    struct ulid from; /* depends on `to` */
    struct ulid to;
    struct graph_rank rank;
    bool held; /* held out of the active graph, because it would close a cycle */
};

struct graph_ids {
    const struct ulid *ids;
    size_t count;
};

struct graph_edges {
    const struct graph_edge *edges;
    size_t count;
};

enum { GRAPH_HELD = 1, GRAPH_FULL = 2, GRAPH_ABSENT = 3 };

struct graph *graph_new(void);
void graph_free(struct graph *g); /* NULL is allowed */

/* Returns 0, even if the node already exists, or GRAPH_FULL. */
int graph_add_node(struct graph *g, const struct ulid *id);

/* Also removes the node's edges. Does nothing for an unknown id. */
void graph_remove_node(struct graph *g, const struct ulid *id);

bool graph_has_node(const struct graph *g, const struct ulid *id);
size_t graph_node_count(const struct graph *g);

/*
 * Declares that `from` depends on `to`, adding missing nodes. An existing edge with a different rank is replaced.
 * Returns 0 if the edge is active, GRAPH_HELD if it is held out for now, or GRAPH_FULL if nothing was changed.
 */
int graph_set_edge(struct graph *g, const struct ulid *from, const struct ulid *to,
                   struct graph_rank rank);

void graph_remove_edge(struct graph *g, const struct ulid *from, const struct ulid *to);

/*
 * Replaces all outgoing edges of a node with edges of one rank, as declared by one version of a service. Adds the node
 * if it is missing. Returns 0 if all edges are active, GRAPH_HELD if any is held out, or GRAPH_FULL if some were not
 * added.
 */
int graph_set_edges(struct graph *g, const struct ulid *from, const struct ulid *to, size_t count,
                    struct graph_rank rank);

/* Returns 0 for an active edge, GRAPH_HELD or GRAPH_ABSENT. */
int graph_edge_state(const struct graph *g, const struct ulid *from, const struct ulid *to);

size_t graph_edge_count(const struct graph *g); /* active and held */
size_t graph_held_count(const struct graph *g);
struct graph_edges graph_edges(const struct graph *g, struct arena *mem); /* by rank */

/* Returns a counter that increases whenever a query result may have changed. */
uint64_t graph_changes(const struct graph *g);

#endif
