#include "core/control/placement/impact.h"

#include "core/control/catalog/service_status.h"
#include "core/control/services/edges.h"

#include <stdlib.h>

struct reverse_edge { /* a reverse edge, from a dependency to its dependent */
    struct reverse_edge *next;
    struct impact_node *dependent;
    enum on_loss on_loss;
    bool optional, start_only;
    const char *verb;
};

struct impact_node { /* a service and its result in the current query */
    const struct service *service;
    struct reverse_edge *dependents;
    enum impact_effect effect;
    enum impact_effect baseline;     /* only more severe effects are reported */
    const struct impact_node *cause; /* the dependency that causes the effect; NULL if direct */
    const struct reverse_edge *via_edge;
    uint32_t lost_slots, moving_slots; /* slots on lost hosts that cannot move, and that can */
    uint32_t running_slots;            /* slots on lost hosts whose instance is running */
    bool needs_cold_start;             /* no running instance survives */
    bool queued;
    struct impact_node *next; /* in the queue */
};

struct impact {
    const struct catalog *catalog;
    struct impact_node *nodes; /* sorted by id */
    uint32_t count;
    struct impact_node *first, *last; /* queue of services whose effect must be propagated */
};

static int compare_service_id(const void *key, const void *element)
{
    const struct impact_node *node = element;

    return ulid_compare(key, &node->service->id);
}

static struct impact_node *find_impact_node(const struct impact *graph, const struct service *s)
{
    return bsearch(&s->id, graph->nodes, graph->count, sizeof(*graph->nodes), compare_service_id);
}

static void add_reverse_edges(struct impact *graph, struct impact_node *dependent,
                              struct arena *mem)
{
    const struct service_spec *spec = target_spec(graph->catalog, dependent->service);

    for (uint32_t k = 0; k < edges_count(spec); k++) {
        struct edge_view e = edges_at(graph->catalog, dependent->service, spec, k);
        enum edge_reliance reliance = edges_reliance(graph->catalog, &e);

        if (!e.to || e.ignored || reliance == EDGE_RELIANCE_NONE ||
            !service_must_keep_serving(graph->catalog, e.to))
            continue;
        struct impact_node *to = find_impact_node(graph, e.to);
        struct reverse_edge *edge = arena_alloc(mem, sizeof(*edge));

        *edge = (struct reverse_edge){to->dependents,  dependent,
                                      e.on_loss,       reliance == EDGE_RELIANCE_WEAK,
                                      e.start != NULL, edges_verb(&e)};
        to->dependents = edge;
    }
}

struct impact *impact_new(const struct catalog *c, struct arena *mem)
{
    struct impact *graph = arena_alloc(mem, sizeof(*graph));
    const struct service *s;

    graph->catalog = c;
    graph->nodes = arena_array(mem, c->services.count + 1, sizeof(*graph->nodes));
    SERVICES_FOREACH(s, c)
    graph->nodes[graph->count++].service = s;
    for (uint32_t k = 0; k < graph->count; k++) {
        if (service_is_active(c, graph->nodes[k].service))
            add_reverse_edges(graph, &graph->nodes[k], mem);
    }
    return graph;
}

/* ---- propagation ---- */

static void reset_effects(struct impact *graph)
{
    for (uint32_t k = 0; k < graph->count; k++)
        graph->nodes[k] = (struct impact_node){.service = graph->nodes[k].service,
                                               .dependents = graph->nodes[k].dependents};
}

/* Effects only increase, so each service is queued a bounded number of times, even if `wants` edges form a cycle. */
static void raise_effect(struct impact *graph, struct impact_node *node, enum impact_effect effect,
                         const struct impact_node *cause, const struct reverse_edge *via_edge)
{
    if (effect <= node->effect)
        return;
    node->effect = effect;
    node->cause = cause;
    node->via_edge = via_edge;
    if (node->queued)
        return;
    node->queued = true;
    node->next = NULL;
    *(graph->first ? &graph->last->next : &graph->first) = node;
    graph->last = node;
}

static bool is_unavailable(const struct impact_node *node)
{
    return node->effect >= IMPACT_EFFECT_UNREADY;
}

static enum impact_effect effect_of(const struct impact_node *dependency,
                                    const struct reverse_edge *edge)
{
    static const enum impact_effect effects[] = {[ON_LOSS_IGNORE] = IMPACT_EFFECT_DEGRADES,
                                                 [ON_LOSS_WAIT] = IMPACT_EFFECT_UNREADY,
                                                 [ON_LOSS_RESTART] = IMPACT_EFFECT_RESTARTS,
                                                 [ON_LOSS_STOP] = IMPACT_EFFECT_STOPS};

    if (edge->start_only && !is_unavailable(dependency))
        return IMPACT_EFFECT_NONE;
    if (edge->optional || !is_unavailable(dependency))
        return IMPACT_EFFECT_DEGRADES;
    return edge->dependent->needs_cold_start || edge->dependent->service->is_job
               ? IMPACT_EFFECT_DOWN
               : effects[edge->on_loss];
}

static void propagate_effects(struct impact *graph)
{
    while (graph->first) {
        struct impact_node *node = graph->first;

        graph->first = node->next;
        node->queued = false;
        for (const struct reverse_edge *edge = node->dependents; edge; edge = edge->next)
            raise_effect(graph, edge->dependent, effect_of(node, edge), node, edge);
    }
}

/* ---- results ---- */

static const char *explain_direct(const struct impact *graph, const struct impact_node *node,
                                  struct arena *mem)
{
    if (node->effect == IMPACT_EFFECT_DOWN)
        return "no instance is serving";
    return arena_printf(mem, "it lacks %u of its %u instances", node->lost_slots,
                        service_desired_count(graph->catalog, node->service));
}

static const char *explain_indirect(const struct impact_node *node, struct arena *mem)
{
    static const char *const consequences[] = {
        [IMPACT_EFFECT_DEGRADES] = "keeps running without it, but no instance can start",
        [IMPACT_EFFECT_RESTARTS] = "is restarted when that is back",
        [IMPACT_EFFECT_UNREADY] = "is excluded from lookups until that is back",
        [IMPACT_EFFECT_STOPS] = "starts again when that is back",
        [IMPACT_EFFECT_DOWN] = "cannot start without it"};
    const char *verb = node->via_edge->verb;
    struct bytes name = node->cause->service->row.name;

    if (!is_unavailable(node->cause))
        return arena_printf(mem, "it %s " BYTES_FMT ", which degrades", verb, BYTES_ARG(name));
    return arena_printf(mem, "it %s " BYTES_FMT ", and %s", verb, BYTES_ARG(name),
                        node->via_edge->optional ? "keeps running without it"
                                                 : consequences[node->effect]);
}

static int compare_severity(const void *a, const void *b)
{
    const struct impact_info *x = a, *y = b;

    if (x->effect != y->effect)
        return x->effect > y->effect ? -1 : 1;
    if (!x->through.len != !y->through.len)
        return x->through.len ? 1 : -1;
    return bytes_compare(x->service, y->service);
}

static struct impact_list build_impact_list(struct impact *graph, struct arena *mem)
{
    struct impact_info *items = arena_array(mem, graph->count + 1, sizeof(*items));
    uint32_t n = 0;

    propagate_effects(graph);
    for (uint32_t k = 0; k < graph->count; k++) {
        const struct impact_node *node = &graph->nodes[k];

        if (node->effect > node->baseline)
            items[n++] = (struct impact_info){
                .service = node->service->row.name,
                .effect = node->effect,
                .through = node->cause ? node->cause->service->row.name : (struct bytes){0},
                .why = bytes_str(node->cause ? explain_indirect(node, mem)
                                             : explain_direct(graph, node, mem)),
            };
    }
    qsort(items, n, sizeof(*items), compare_severity);
    return (struct impact_list){
        .services = items,
        .services_n = n < IMPACT_LIST_SERVICES_MAX_ITEMS ? n : IMPACT_LIST_SERVICES_MAX_ITEMS};
}

struct impact_list impact_of_service(struct impact *graph, const struct service *lost,
                                     struct arena *mem)
{
    reset_effects(graph);
    raise_effect(graph, find_impact_node(graph, lost), IMPACT_EFFECT_DOWN, NULL, NULL);
    return build_impact_list(graph, mem);
}

/* Without a quorum no leases are renewed, so a `partition: quorum` service also stops on the surviving hosts. */
static bool loses_quorum(const struct catalog *c, const struct service *s,
                         const struct what_if *loss)
{
    const struct service_spec *spec =
        quorum_has_majority(loss->votes) ? NULL : startable_spec(c, s);

    return spec && spec->partition == PARTITION_QUORUM && service_desired_count(c, s);
}

static bool is_slot_running(const struct catalog *c, const struct placement *p)
{
    const struct instance *i = p ? catalog_placed_instance(c, p) : NULL;

    return i && instance_is_running(c, i);
}

/* Counts the wanted slots on currently live hosts, including the hosts assumed lost. With `running`, counts only
 * slots whose instance runs. */
static uint32_t count_placed(const struct catalog *c, const struct service *s, bool running)
{
    struct placement *p;
    uint32_t count = 0;

    TREE_FOREACH_FROM(p, placement_tree, service_first_placement(s))
    count += node_is_alive(c, &p->row.node) && service_wants_slot(c, s, &p->slot) &&
             (!running || is_slot_running(c, p));
    return count;
}

/* A service without a host is already down, and its dependents cannot start. These effects are not caused by the
 * loss, so they are not reported. */
static void compute_baseline(struct impact *graph)
{
    for (struct impact_node *node = graph->nodes; node < graph->nodes + graph->count; node++) {
        node->needs_cold_start = !count_placed(graph->catalog, node->service, /* running= */ true);
        if (node->dependents && !node->lost_slots && !node->moving_slots &&
            !service_count_serving(graph->catalog, node->service) &&
            !count_placed(graph->catalog, node->service, /* running= */ false))
            raise_effect(graph, node, IMPACT_EFFECT_DOWN, NULL, NULL);
    }
    propagate_effects(graph);
    for (struct impact_node *node = graph->nodes; node < graph->nodes + graph->count; node++)
        node->baseline = node->effect;
}

/* Revisits all affected services: a dependent that now needs a cold start may be affected more severely. */
static void repropagate_effects(struct impact *graph)
{
    for (struct impact_node *node = graph->nodes; node < graph->nodes + graph->count; node++) {
        for (const struct reverse_edge *edge = node->effect ? node->dependents : NULL; edge;
             edge = edge->next)
            raise_effect(graph, edge->dependent, effect_of(node, edge), node, edge);
    }
    propagate_effects(graph);
}

struct impact_list impact_of_hosts(struct impact *graph, const struct what_if *loss, bool transient,
                                   struct arena *mem)
{
    reset_effects(graph);
    for (uint32_t k = 0; k < loss->count; k++) {
        struct impact_node *node = find_impact_node(graph, loss->slots[k].service);

        node->lost_slots += loss->slots[k].outcome != WHAT_IF_MOVES;
        node->moving_slots += loss->slots[k].outcome == WHAT_IF_MOVES;
        node->running_slots +=
            is_slot_running(graph->catalog, catalog_placement(node->service, &loss->slots[k].slot));
    }
    compute_baseline(graph);
    for (struct impact_node *node = graph->nodes; node < graph->nodes + graph->count; node++) {
        uint32_t gone = node->lost_slots + node->moving_slots;
        bool all_gone =
            gone && gone >= count_placed(graph->catalog, node->service, /* running= */ false);

        node->needs_cold_start =
            node->running_slots >= count_placed(graph->catalog, node->service, /* running= */ true);
        if ((all_gone && !node->moving_slots) || loses_quorum(graph->catalog, node->service, loss))
            raise_effect(graph, node, IMPACT_EFFECT_DOWN, NULL, NULL);
        else if (node->lost_slots && !service_is_per_host(node->service))
            raise_effect(graph, node, IMPACT_EFFECT_DEGRADES, NULL, NULL);
    }
    repropagate_effects(graph);
    for (struct impact_node *node = graph->nodes; transient && node < graph->nodes + graph->count;
         node++) {
        node->baseline = node->effect;
        if (node->needs_cold_start && node->lost_slots + node->moving_slots)
            raise_effect(graph, node, IMPACT_EFFECT_DOWN, NULL, NULL);
    }
    return build_impact_list(graph, mem);
}
