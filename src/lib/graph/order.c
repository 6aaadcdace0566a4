/*
 * Every node has a position, and depends only on nodes at lower positions. A new edge that respects this order costs
 * nothing. Otherwise `from` is below `to`, and only nodes between the two are visited.
 *
 * The set `later` is `from` and its dependants, up to the position of `to`. If the search reaches `to`, the edge closes
 * a cycle. The set `earlier` is `to` and its dependencies, down to the position of `from`.
 *
 * The positions of both sets are then reassigned among them: first to `earlier`, then to `later`, each in its old
 * order.
 */
#include "lib/graph/order.h"

#include "lib/base/mem.h"

#include <stdlib.h>

static void push_node(struct node_list *list, struct node *node)
{
    MEM_RESERVE_ONE(list->items, list->count, list->cap);
    list->items[list->count++] = node;
}

static void visit_node(struct graph *g, struct node_list *list, struct node *node)
{
    if (node->search_id == g->search_id)
        return;
    node->search_id = g->search_id;
    push_node(list, node);
}

/* Breadth-first search. The result list doubles as the queue. */
static int find_later(struct graph *g, struct node *from, const struct node *to)
{
    struct node_list *list = &g->later;
    struct edge *edge;

    g->search_id++;
    list->count = 0;
    visit_node(g, list, from);
    for (size_t i = 0; i < list->count; i++) {
        TREE_FOREACH (edge, in_tree, &list->items[i]->in) {
            if (edge->held)
                continue;
            if (edge->from == to)
                return ORDER_CYCLE;
            if (edge->from->position < to->position)
                visit_node(g, list, edge->from);
        }
    }
    return 0;
}

static void find_earlier(struct graph *g, const struct node *from, struct node *to)
{
    struct node_list *list = &g->earlier;
    struct edge *edge;

    g->search_id++;
    list->count = 0;
    visit_node(g, list, to);
    for (size_t i = 0; i < list->count; i++) {
        TREE_FOREACH (edge, out_tree, &list->items[i]->out) {
            if (!edge->held && edge->to->position > from->position)
                visit_node(g, list, edge->to);
        }
    }
}

static int compare_position(const void *a, const void *b)
{
    const struct node *const *x = a, *const *y = b;

    return ((*x)->position > (*y)->position) - ((*x)->position < (*y)->position);
}

static void sort_by_position(struct node_list *list)
{
    qsort(list->items, list->count, sizeof(*list->items), compare_position);
}

/* Merges the positions of both sorted lists, lowest first, into g->positions. */
static void collect_positions(struct graph *g)
{
    size_t count = g->later.count + g->earlier.count;
    size_t a = 0, b = 0;

    if (count > g->positions_cap) {
        g->positions = mem_grow(g->positions, count, sizeof(*g->positions));
        g->positions_cap = count;
    }
    for (size_t i = 0; i < count; i++) {
        bool from_later =
            b == g->earlier.count ||
            (a < g->later.count && g->later.items[a]->position < g->earlier.items[b]->position);

        g->positions[i] =
            from_later ? g->later.items[a++]->position : g->earlier.items[b++]->position;
    }
}

static void reassign_positions(struct graph *g)
{
    const uint64_t *position;

    sort_by_position(&g->later);
    sort_by_position(&g->earlier);
    collect_positions(g);
    position = g->positions;
    for (size_t i = 0; i < g->earlier.count; i++)
        g->earlier.items[i]->position = *position++;
    for (size_t i = 0; i < g->later.count; i++)
        g->later.items[i]->position = *position++;
}

void order_add_node(struct graph *g, struct node *node)
{
    node->position = ++g->last_position;
}

int order_insert_edge(struct graph *g, struct node *from, struct node *to)
{
    if (from == to)
        return ORDER_CYCLE;
    if (to->position < from->position)
        return 0;
    if (find_later(g, from, to))
        return ORDER_CYCLE;
    find_earlier(g, from, to);
    reassign_positions(g);
    return 0;
}

void order_deinit(struct graph *g)
{
    mem_free(g->later.items);
    mem_free(g->earlier.items);
    mem_free(g->positions);
}
