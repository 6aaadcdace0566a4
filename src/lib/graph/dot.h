#ifndef KITH_GRAPH_DOT_H
#define KITH_GRAPH_DOT_H
/*
 * Writes a graph as DOT, the language of Graphviz. An arrow points to the dependency. Edges that are held out
 * (inactive, because they would close a cycle) are red and dashed. Nodes and edges are ordered by id.
 */
#include "lib/base/buf.h"
#include "lib/graph/graph.h"

struct graph_label {
    struct ulid id;
    /* UTF-8; quotes and backslashes are escaped, and control characters become spaces. */
    struct bytes text;
};

/* Nodes without a label are shown by their id; labels of unknown nodes are ignored. */
void graph_write_dot(const struct graph *g, const struct graph_label *labels, size_t count,
                     struct buf *out);

#endif
