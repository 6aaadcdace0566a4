#ifndef KITH_GRAPH_ORDER_H
#define KITH_GRAPH_ORDER_H
/*
 * The topological order of the active edges, kept while edges are added: David J. Pearce and Paul
 * H. J. Kelly, "A Dynamic Topological Sort Algorithm for Directed Acyclic Graphs", ACM Journal of
 * Experimental Algorithmics 11 (2006). Only for graph.c.
 *
 * Positions depend on the order of insertion and may differ between replicas, so nothing observable may depend on them.
 */
#include "lib/graph/nodes.h"

enum { ORDER_CYCLE = 1 };

/* Appends a new node, which has no edges yet, to the order. */
void order_add_node(struct graph *g, struct node *node);

/* Reorders nodes so that `from` can depend on `to`, and returns 0. Returns ORDER_CYCLE, changing nothing, if the
 * edge would close a cycle. */
int order_insert_edge(struct graph *g, struct node *from, struct node *to);

void order_deinit(struct graph *g);

#endif
