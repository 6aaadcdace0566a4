#ifndef KITH_TEST_GRAPH_LISTS_H
#define KITH_TEST_GRAPH_LISTS_H
/* Lists of nodes, derived from the public queries. */
#include "lib/graph/graph_query.h"

static inline struct graph_ids list_start_order(const struct graph *g, struct arena *mem)
{
    struct graph_layers all = graph_layers(g, mem);
    struct ulid *ids = arena_array(mem, graph_node_count(g), sizeof(*ids));
    size_t count = 0;

    for (size_t i = 0; i < all.count; i++) {
        for (size_t k = 0; k < all.layers[i].count; k++)
            ids[count++] = all.layers[i].ids[k];
    }
    return (struct graph_ids){.ids = ids, .count = count};
}

typedef struct graph_ids neighbour_query(const struct graph *g, const struct ulid *id,
                                         struct arena *mem);

/* Returns the nodes that have no such neighbours, in start order. */
static inline struct graph_ids list_without(neighbour_query *neighbours, const struct graph *g,
                                            struct arena *mem)
{
    struct graph_ids all = list_start_order(g, mem);
    struct ulid *ids = arena_array(mem, all.count, sizeof(*ids));
    size_t count = 0;

    for (size_t i = 0; i < all.count; i++) {
        struct arena scratch = {0};

        if (!neighbours(g, &all.ids[i], &scratch).count)
            ids[count++] = all.ids[i];
        arena_deinit(&scratch);
    }
    return (struct graph_ids){.ids = ids, .count = count};
}

#endif
