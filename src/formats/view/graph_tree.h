#ifndef KITH_VIEW_GRAPH_TREE_H
#define KITH_VIEW_GRAPH_TREE_H
/*
 * Draws the dependency graph for a terminal, as trees with each service's dependencies below it. A shared dependency is
 * expanded once, so a drawing has one line per edge and at most one more per service. A tree that gets too deep
 * continues as a separate tree.
 *
 *     web  2/2
 *     ├── api  3/3  on loss: wait
 *     │   └── db  1/1
 *     └╌╌ cache  0/1  optional
 */
#include "core/wire/gen/client.h"
#include "lib/base/buf.h"

struct graph_tree_style {
    bool unicode; /* else ASCII */
    bool colours;
};

/* Draws the whole graph, starting with the services that have no dependents. */
void graph_tree_draw(struct buf *out, const struct service_graph *g, struct graph_tree_style style);

/* Extracts the subgraph of one service: its transitive dependencies and dependents, allocated in `mem`. Returns
 * false if there is no such service. */
bool graph_tree_subgraph(struct service_graph *ret, const struct service_graph *g,
                         struct bytes name, struct arena *mem);

#endif
