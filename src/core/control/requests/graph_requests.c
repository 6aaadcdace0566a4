#include "core/control/requests/graph_requests.h"

#include "core/control/catalog/service_status.h"
#include "core/control/common/reply.h"
#include "core/control/placement/impact.h"
#include "core/control/placement/traffic_graph.h"
#include "core/control/placement/traffic_moves.h"
#include "core/control/services/edge_history.h"
#include "core/control/services/edges.h"
#include "core/wire/text.h"
#include "lib/base/ascii.h"
#include "lib/graph/graph_query.h"

#include <stdlib.h>

/* ---- the current graph ---- */

struct node_layer {
    struct ulid id; /* must be first, for compare_ids() */
    uint32_t layer;
};

static int compare_ids(const void *a, const void *b)
{
    return ulid_compare(a, b);
}

/* Returns the layers of all graph_node_count() nodes, sorted by id. */
static const struct node_layer *list_layers(const struct graph *g, struct arena *mem)
{
    struct graph_layers layers = graph_layers(g, mem);
    struct node_layer *all = arena_array(mem, graph_node_count(g) + 1, sizeof(*all));
    size_t n = 0;

    for (size_t k = 0; k < layers.count; k++) {
        for (size_t j = 0; j < layers.layers[k].count; j++)
            all[n++] = (struct node_layer){layers.layers[k].ids[j], (uint32_t)k};
    }
    qsort(all, n, sizeof(*all), compare_ids);
    return all;
}

static struct graph *copy_active_edges(const struct graph *original, struct arena *mem)
{
    struct graph_edges all = graph_edges(original, mem);
    struct graph *g = graph_new();

    for (size_t k = 0; k < all.count; k++) {
        if (!all.edges[k].held)
            (void)graph_set_edge(g, &all.edges[k].from, &all.edges[k].to,
                                 (struct graph_rank){.minor = k});
    }
    return g;
}

/* Returns a new graph of `needs` and depends_on, or NULL if that would equal the catalog's graph. */
static struct graph *build_start_graph(const struct catalog *c, struct arena *mem)
{
    struct graph *g = NULL;
    struct graph_rank rank = {.major = 1};
    const struct service *s;

    SERVICES_FOREACH(s, c)
    {
        const struct service_spec *spec = service_has_spec(s) ? target_spec(c, s) : NULL;

        for (uint32_t k = 0; spec && k < spec->depends_on_n; k++, rank.minor++) {
            const struct service *to = catalog_find(c, spec->depends_on[k].service);

            if (!g)
                g = copy_active_edges(c->graph, mem);
            if (to && to != s && graph_edge_state(g, &s->id, &to->id) == GRAPH_ABSENT)
                (void)graph_set_edge(g, &s->id, &to->id, rank);
        }
    }
    return g;
}

static struct node_info describe_node(const struct catalog *c, const struct service *s,
                                      const struct node_layer *layers, size_t layers_n)
{
    const struct node_layer *at = bsearch(&s->id, layers, layers_n, sizeof(*layers), compare_ids);

    return (struct node_info){.name = s->row.name,
                              .layer = at ? at->layer : 0,
                              .healthy = service_count_healthy(c, s),
                              .count = service_desired_count(c, s)};
}

/* Describes the service's k-th dependency. */
static struct edge_info describe_edge(const struct catalog *c, const struct service *s, uint32_t k,
                                      struct arena *mem)
{
    struct edge_view e = edges_at(c, s, target_spec(c, s), k);
    struct edge_info info = {.from = s->row.name,
                             .to = e.to ? e.to->row.name : e.name,
                             .optional = e.optional,
                             .start_only = e.start != NULL,
                             .cyclic = e.ignored,
                             .missing = !e.to,
                             .on_loss = e.on_loss};
    struct buf why = {0};

    if (e.ignored) {
        edges_explain_ignored(&why, c, s, e.to);
        info.why = wire_text_sanitize(mem, buf_bytes(&why), EDGE_INFO_WHY_MAX);
    }
    buf_deinit(&why);
    return info;
}

static void list_graph(const struct catalog *c, struct service_graph *ret, struct arena *mem)
{
    struct graph *start_graph = build_start_graph(c, mem);
    const struct graph *g = start_graph ? start_graph : c->graph;
    const struct node_layer *layers = list_layers(g, mem);
    struct node_info *nodes = arena_array(mem, ret->nodes_n, sizeof(*nodes));
    struct edge_info *edges = arena_array(mem, ret->edges_n, sizeof(*edges));
    const struct content *n;

    *ret = (struct service_graph){.nodes = nodes, .edges = edges};
    NAMES_FOREACH(n, c)
    {
        const struct service *s = catalog_find(c, content_key(n));

        if (!s || !service_has_spec(s) || !bytes_equal(s->row.name, content_key(n)))
            continue;
        nodes[ret->nodes_n++] = describe_node(c, s, layers, graph_node_count(g));
        for (uint32_t k = 0; k < edges_count(target_spec(c, s)); k++)
            edges[ret->edges_n++] = describe_edge(c, s, k, mem);
    }
    graph_free(start_graph);
}

static void list_traffic(const struct catalog *c, const struct state *state,
                         struct service_graph *ret, struct arena *mem)
{
    struct traffic_graph g = traffic_graph_read(c, state, mem);
    uint32_t n =
        g.count < SERVICE_GRAPH_TRAFFIC_MAX_ITEMS ? g.count : SERVICE_GRAPH_TRAFFIC_MAX_ITEMS;
    struct traffic_info *traffic = arena_array(mem, n, sizeof(*traffic));

    for (uint32_t k = 0; k < n; k++) {
        const struct traffic_link *l = &g.links[k];

        traffic[k] =
            (struct traffic_info){.from = l->from->row.name,
                                  .to = l->to->row.name,
                                  .bytes = l->bytes,
                                  .bytes_per_second = traffic_link_rate(l),
                                  .cross_host_percent = (uint32_t)traffic_link_cross_share(l, 100),
                                  .estimated = l->estimated};
    }
    ret->traffic = traffic;
    ret->traffic_n = n;
}

static void handle_get_graph(struct context *c, struct turn *t, const struct incoming *in)
{
    struct service_graph response = {0};
    struct arena mem = {0};
    struct buf out = {0};
    const struct content *n;

    NAMES_FOREACH(n, &c->catalog)
    {
        const struct service *s = catalog_find(&c->catalog, content_key(n));

        response.nodes_n++;
        response.edges_n += s ? edges_count(target_spec(&c->catalog, s)) : 0;
    }
    if (response.nodes_n > SERVICE_GRAPH_NODES_MAX_ITEMS ||
        response.edges_n > SERVICE_GRAPH_EDGES_MAX_ITEMS) {
        turn_fail(
            t, in, FAIL_CODE_BAD_REQUEST,
            "a graph of %u services and %u edges is too large to show: use `kith why NAME` or `kith debug impact NAME` for one service",
            response.nodes_n, response.edges_n);
        return;
    }
    list_graph(&c->catalog, &response, &mem);
    list_traffic(&c->catalog, t->state, &response, &mem);
    service_graph_encode(&out, &response);
    reply_send(t, in, WIRE_SERVICE_GRAPH, &out);
    buf_deinit(&out);
    arena_deinit(&mem);
}

static void handle_get_advice(struct scheduler *scheduler, const struct context *c, struct turn *t,
                              const struct incoming *in)
{
    struct arena mem = {0};
    struct placement_advice response = traffic_moves_advise(scheduler, c, t, &mem);
    struct buf out = {0};

    placement_advice_encode(&out, &response);
    reply_send(t, in, WIRE_PLACEMENT_ADVICE, &out);
    buf_deinit(&out);
    arena_deinit(&mem);
}

/* ---- history ---- */

static void count_change(struct graph_version *v, const struct edge_change *e, struct arena *mem)
{
    struct bytes *names = (struct bytes *)(uintptr_t)v->services;

    if (!names)
        v->services = names = arena_array(mem, GRAPH_VERSION_SERVICES_MAX_ITEMS, sizeof(*names));
    v->at_ms = hlc_wall_us(e->stamp) / KITH_MS;
    v->command = e->command;
    v->added += e->before == EDGE_KIND_NONE;
    v->removed += e->after == EDGE_KIND_NONE;
    v->changed += e->before != EDGE_KIND_NONE && e->after != EDGE_KIND_NONE;
    if (v->services_n < GRAPH_VERSION_SERVICES_MAX_ITEMS &&
        !(v->services_n && bytes_equal(names[v->services_n - 1], e->from)))
        names[v->services_n++] = e->from;
}

/* Sets the edge count of each version. versions[0] is the newest. */
static void count_edges(const struct edge_history *h, struct graph_version *versions, uint32_t n)
{
    int64_t edges = 0;

    for (uint32_t k = 0; k < h->count; k++)
        edges += (h->changes[k].before == EDGE_KIND_NONE) - (h->changes[k].after == EDGE_KIND_NONE);
    for (uint32_t k = 0; k < n; k++) {
        versions[k].edges = edges > 0 ? (uint32_t)edges : 0;
        edges += (int64_t)versions[k].removed - versions[k].added;
    }
}

static void handle_get_versions(struct context *c, struct turn *t, const struct incoming *in)
{
    struct edge_history h;
    struct buf out = {0};

    edge_history_read(&h, &c->catalog, t->state);
    uint32_t newest = edge_history_newest(&h);
    uint32_t n =
        newest < GRAPH_VERSIONS_VERSIONS_MAX_ITEMS ? newest : GRAPH_VERSIONS_VERSIONS_MAX_ITEMS;
    struct graph_version *versions = arena_array(&h.mem, n, sizeof(*versions));

    for (uint32_t k = 0; k < h.count; k++) {
        uint32_t back = newest - h.versions[k];

        if (back >= n)
            continue;
        versions[back].number = h.versions[k];
        count_change(&versions[back], &h.changes[k], &h.mem);
    }
    count_edges(&h, versions, n);
    graph_versions_encode(&out, &(struct graph_versions){.versions = versions, .versions_n = n});
    reply_send(t, in, WIRE_GRAPH_VERSIONS, &out);
    buf_deinit(&out);
    edge_history_deinit(&h);
}

/* Resolves a version number or command id. An empty string leaves *ret unchanged. Returns false if there is no such
 * version. */
static bool find_version(const struct edge_history *h, struct bytes text, uint32_t *ret)
{
    struct ulid command;
    uint64_t number = 0;

    if (!text.len)
        return true;
    if (ulid_parse(&command, text) == 0 && !ulid_is_zero(&command)) {
        for (uint32_t k = 0; k < h->count; k++)
            number = ulid_equal(&h->changes[k].command, &command) ? h->versions[k] : number;
        *ret = (uint32_t)number;
        return number != 0;
    }
    if (!ascii_read_number(text, edge_history_newest(h), &number))
        return false;
    *ret = (uint32_t)number;
    return true;
}

static void fail_unknown_version(struct turn *t, const struct incoming *in,
                                 const struct edge_history *h, struct bytes text)
{
    turn_fail(t, in, FAIL_CODE_NOT_FOUND,
              "the graph has no version \"" BYTES_FMT
              "\": give a number from 0 to %u, or a command "
              "that `kith debug graph versions` lists",
              BYTES_ARG(text), edge_history_newest(h));
}

static void send_diff(struct turn *t, const struct incoming *in, struct edge_history *h,
                      const struct get_graph_diff *request)
{
    struct graph_diff response = {.to = edge_history_newest(h)};
    struct buf out = {0};

    if (!find_version(h, request->to, &response.to)) {
        fail_unknown_version(t, in, h, request->to);
        return;
    }
    response.from = response.to ? response.to - 1 : 0;
    if (!find_version(h, request->from, &response.from)) {
        fail_unknown_version(t, in, h, request->from);
        return;
    }
    response.changes =
        edge_history_diff(h, response.from, response.to, &h->mem, &response.changes_n);
    if (response.changes_n > GRAPH_DIFF_CHANGES_MAX_ITEMS) {
        turn_fail(t, in, FAIL_CODE_BAD_REQUEST,
                  "these versions differ in %u edges, too many to show", response.changes_n);
        return;
    }
    graph_diff_encode(&out, &response);
    reply_send(t, in, WIRE_GRAPH_DIFF, &out);
    buf_deinit(&out);
}

static void handle_get_diff(struct context *c, struct turn *t, const struct incoming *in)
{
    struct get_graph_diff request;
    struct edge_history h;
    struct wire_error err;

    if (get_graph_diff_decode(&request, in->payload, &t->out->mem, &err)) {
        reply_malformed(t, in, &err);
        return;
    }
    edge_history_read(&h, &c->catalog, t->state);
    send_diff(t, in, &h, &request);
    edge_history_deinit(&h);
}

/* ---- impact analysis ---- */

static void handle_get_impact(struct scheduler *scheduler, struct context *c, struct turn *t,
                              const struct incoming *in)
{
    struct get_impact request;
    struct wire_error err;

    if (get_impact_decode(&request, in->payload, &t->out->mem, &err)) {
        reply_malformed(t, in, &err);
        return;
    }
    const struct service *s = catalog_find(&c->catalog, request.name);
    const struct member *m = members_find(c->catalog.members, request.name);

    if (!s && !m) {
        turn_fail(t, in, FAIL_CODE_NOT_FOUND, "there is no service or host " BYTES_FMT,
                  BYTES_ARG(request.name));
        return;
    }
    struct arena mem = {0};
    struct buf out = {0};
    struct impact *analysis = impact_new(&c->catalog, &mem);
    struct what_if loss;

    if (!s)
        what_if_simulate_loss(scheduler, c, t, &m->id, 1, &loss, &mem);
    struct impact_list response =
        s ? impact_of_service(analysis, s, &mem)
          : impact_of_hosts(analysis, &loss, /* transient= */ false, &mem);

    impact_list_encode(&out, &response);
    reply_send(t, in, WIRE_IMPACT_LIST, &out);
    buf_deinit(&out);
    arena_deinit(&mem);
}

void handle_graph_request(struct scheduler *scheduler, struct context *c, struct turn *t,
                          const struct incoming *in)
{
    if (in->envelope->kind == WIRE_GET_GRAPH)
        handle_get_graph(c, t, in);
    else if (in->envelope->kind == WIRE_GET_GRAPH_VERSIONS)
        handle_get_versions(c, t, in);
    else if (in->envelope->kind == WIRE_GET_GRAPH_DIFF)
        handle_get_diff(c, t, in);
    else if (in->envelope->kind == WIRE_GET_PLACEMENT_ADVICE)
        handle_get_advice(scheduler, c, t, in);
    else
        handle_get_impact(scheduler, c, t, in);
}
