#include "lib/graph/graph_query.h"

#include "lib/graph/nodes.h"

#include <stdlib.h>

/* ---- levels ---- */

static int compare_position(const void *a, const void *b)
{
    const struct node *const *x = a, *const *y = b;

    return ((*x)->position > (*y)->position) - ((*x)->position < (*y)->position);
}

static int compare_level(const void *a, const void *b)
{
    const struct node *const *x = a, *const *y = b;

    if ((*x)->level != (*y)->level)
        return (*x)->level < (*y)->level ? -1 : 1;
    return node_compare_id(*x, *y);
}

static uint32_t level_of(struct node *node)
{
    struct edge *edge;
    uint32_t level = 0;

    TREE_FOREACH (edge, out_tree, &node->out) {
        if (!edge->held && edge->to->level >= level)
            level = edge->to->level + 1;
    }
    return level;
}

/* Returns all nodes sorted by level, then id, and sets node->level. In topological order each node follows its
 * dependencies, so one pass computes the levels. */
static struct node **nodes_by_level(const struct graph *g, struct arena *mem)
{
    struct node **nodes = arena_array(mem, g->node_count, sizeof(*nodes));
    struct node_tree tree = g->nodes;
    struct node *node;
    size_t count = 0;

    TREE_FOREACH (node, node_tree, &tree)
        nodes[count++] = node;
    qsort(nodes, count, sizeof(*nodes), compare_position);
    for (size_t i = 0; i < count; i++)
        nodes[i]->level = level_of(nodes[i]);
    qsort(nodes, count, sizeof(*nodes), compare_level);
    return nodes;
}

struct graph_layers graph_layers(const struct graph *g, struct arena *mem)
{
    struct node **nodes = nodes_by_level(g, mem);
    size_t node_count = g->node_count;
    size_t count = node_count ? nodes[node_count - 1]->level + 1 : 0;
    struct graph_ids *layers = arena_array(mem, count, sizeof(*layers));
    struct ulid *ids = arena_array(mem, node_count, sizeof(*ids));

    for (size_t i = 0; i < node_count; i++) {
        struct graph_ids *layer = &layers[nodes[i]->level];

        ids[i] = nodes[i]->id;
        if (!layer->count++)
            layer->ids = &ids[i];
    }
    return (struct graph_layers){.layers = layers, .count = count};
}

/* ---- reachability ---- */

enum direction { DEPENDENCIES, DEPENDANTS };

/* Writes the direct neighbours to `list`, sorted by id. `list` must be large enough. */
static size_t collect_neighbours(struct node *node, enum direction direction, struct node **list)
{
    struct edge *edge;
    size_t count = 0;

    if (direction == DEPENDENCIES) {
        TREE_FOREACH (edge, out_tree, &node->out) {
            if (!edge->held)
                list[count++] = edge->to;
        }
    } else {
        TREE_FOREACH (edge, in_tree, &node->in) {
            if (!edge->held)
                list[count++] = edge->from;
        }
    }
    return count;
}

static struct graph_ids list_neighbours(const struct graph *g, const struct ulid *id,
                                        enum direction direction, struct arena *mem)
{
    struct node *node = graph_find(g, id);

    if (!node)
        return (struct graph_ids){0};
    struct node **list = arena_array(mem, g->node_count, sizeof(struct node *));
    size_t count = collect_neighbours(node, direction, list);
    struct ulid *ids = arena_array(mem, count, sizeof(*ids));

    for (size_t i = 0; i < count; i++)
        ids[i] = list[i]->id;
    return (struct graph_ids){.ids = ids, .count = count};
}

/* Sets node->index to 1 for the nodes reachable from `start`, and to 0 for the others. `nodes` lists all nodes. */
static void mark_reached(struct node **nodes, size_t count, struct node *start,
                         enum direction direction, struct arena *mem)
{
    struct node **queue = arena_array(mem, count, sizeof(struct node *));
    struct node **neighbours = arena_array(mem, count, sizeof(struct node *));
    size_t queued = 0;

    for (size_t i = 0; i < count; i++)
        nodes[i]->index = 0;
    start->index = 1;
    queue[queued++] = start;
    for (size_t i = 0; i < queued; i++) {
        size_t found = collect_neighbours(queue[i], direction, neighbours);

        for (size_t k = 0; k < found; k++) {
            if (neighbours[k]->index)
                continue;
            neighbours[k]->index = 1;
            queue[queued++] = neighbours[k];
        }
    }
}

static struct graph_ids list_reachable(const struct graph *g, const struct ulid *id,
                                       enum direction direction, struct arena *mem)
{
    struct node *start = graph_find(g, id);

    if (!start)
        return (struct graph_ids){0};
    struct node **nodes = nodes_by_level(g, mem);
    struct ulid *ids = arena_array(mem, g->node_count, sizeof(*ids));
    size_t count = 0;

    mark_reached(nodes, g->node_count, start, direction, mem);
    for (size_t i = 0; i < g->node_count; i++) {
        if (nodes[i]->index && nodes[i] != start)
            ids[count++] = nodes[i]->id;
    }
    return (struct graph_ids){.ids = ids, .count = count};
}

struct graph_ids graph_all_dependants(const struct graph *g, const struct ulid *id,
                                      struct arena *mem)
{
    return list_reachable(g, id, DEPENDANTS, mem);
}

struct graph_ids graph_all_dependencies(const struct graph *g, const struct ulid *id,
                                        struct arena *mem)
{
    return list_reachable(g, id, DEPENDENCIES, mem);
}

struct graph_ids graph_dependencies(const struct graph *g, const struct ulid *id, struct arena *mem)
{
    return list_neighbours(g, id, DEPENDENCIES, mem);
}

struct graph_ids graph_dependants(const struct graph *g, const struct ulid *id, struct arena *mem)
{
    return list_neighbours(g, id, DEPENDANTS, mem);
}
