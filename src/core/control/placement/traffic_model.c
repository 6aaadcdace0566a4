#include "core/control/placement/traffic_model.h"

#include "core/control/catalog/tags.h"
#include "core/control/common/context.h"
#include "core/control/placement/host_select.h"
#include "core/control/services/affinity.h"
#include "core/control/services/references.h"

#define LINKS_MAX 512u
#define REPLICAS_MAX                                                                               \
    16u /* of a service that moves: with more, hardly any traffic stays on one host */
#define DATA_PAYBACK_S 3600 /* a move must save the size of its data within this time */
#define STOP_FACTOR    4    /* a move with downtime costs as much as so many without */
#define UNLIMITED      (INT64_MAX / 4)

struct modelled_service {
    struct search_service search;
    struct service *service;
    uint32_t placed; /* on all hosts */
    bool has_instances;
    /* Its share of a mesh address depends on its neighbours, so moves could change the measurement, and never end. */
    bool is_estimated;
    struct modelled_service *next;
};

struct builder {
    struct traffic_model *model;
    struct scheduler *scheduler;
    const struct context *context;
    const struct catalog *catalog;
    const struct turn *turn;
    struct ranking ranking;
    const struct ranked_host *hosts[TRAFFIC_MODEL_HOSTS];
    struct modelled_service *services;
    struct arena *mem;
};

/* ---- hosts ---- */

/* Returns TRAFFIC_MODEL_HOSTS if the model lacks it. */
static uint32_t find_host(const struct builder *b, const struct ulid *node)
{
    for (uint32_t k = 0; k < b->model->search.hosts_n; k++) {
        if (ulid_equal(&b->model->nodes[k], node))
            return k;
    }
    return TRAFFIC_MODEL_HOSTS;
}

/* A limit of 0 is unknown. */
static int64_t compute_room(uint64_t capacity, uint64_t allocatable, uint64_t used)
{
    uint64_t limit = UNLIMITED;

    if (capacity && capacity < limit)
        limit = capacity;
    if (allocatable && allocatable < limit)
        limit = allocatable;
    return (int64_t)limit - (used < UNLIMITED ? (int64_t)used : UNLIMITED);
}

static void add_host(struct builder *b, const struct ranked_host *h)
{
    struct search_model *m = &b->model->search;

    if (!h || m->hosts_n == TRAFFIC_MODEL_HOSTS || find_host(b, &h->node) < m->hosts_n)
        return;
    b->hosts[m->hosts_n] = h;
    b->model->nodes[m->hosts_n] = h->node;
    m->hosts[m->hosts_n++] = (struct search_host){
        compute_room(h->capacity.cpu_millis, h->allocatable.cpu_millis, h->used.cpu_millis),
        compute_room(h->capacity.memory_bytes, h->allocatable.memory_bytes, h->used.memory_bytes),
        compute_room(/* capacity= */ 0, h->allocatable.disk_bytes, h->used.disk_bytes)};
}

static void add_hosts_of(struct builder *b, const struct service *s)
{
    struct placement *p;

    if (service_desired_count(b->catalog, s) > REPLICAS_MAX)
        return;
    TREE_FOREACH_FROM(p, placement_tree, service_first_placement(s))
    {
        add_host(b, ranking_find_host(&b->ranking, &p->row.node));
    }
}

/* ---- services ---- */

static struct modelled_service *find_or_add_service(struct builder *b, const struct service *s)
{
    struct modelled_service *m;
    struct placement *p;

    for (m = b->services; m; m = m->next) {
        if (m->service == s)
            return m;
    }
    m = arena_alloc(b->mem, sizeof(*m));
    *m = (struct modelled_service){.service = catalog_get(b->catalog, &s->id), .next = b->services};
    b->services = m;
    /* The last element counts the hosts outside the model. */
    m->search.on_host = arena_array(b->mem, TRAFFIC_MODEL_HOSTS + 1, sizeof(uint32_t));
    TREE_FOREACH_FROM(p, placement_tree, service_first_placement(s))
    {
        m->placed += !ulid_is_zero(&p->row.node);
        m->search.on_host[find_host(b, &p->row.node)]++;
    }
    return m;
}

static void add_link(struct builder *b, const struct traffic_link *l)
{
    struct modelled_service *from = find_or_add_service(b, l->from),
                            *to = find_or_add_service(b, l->to);

    if (!from->placed || !to->placed)
        return;
    struct search_traffic *traffic = arena_alloc(b->mem, sizeof(*traffic));
    struct search_link *ends = arena_array(b->mem, 2, sizeof(*ends));

    traffic->pair_rate = (int64_t)(traffic_link_rate(l) / from->placed / to->placed);
    ends[0] = (struct search_link){&to->search, traffic, from->search.links};
    ends[1] = (struct search_link){&from->search, traffic, to->search.links};
    from->search.links = &ends[0];
    to->search.links = &ends[1];
    if (l->estimated && traffic_link_rate(l) >= TRAFFIC_MIN_BYTES_PER_S)
        from->is_estimated = true;
}

static void add_rule(struct builder *b, struct modelled_service *m, const struct service *other,
                     enum affinity_kind kind, enum search_rule_kind if_attracting)
{
    struct search_rule *rule = arena_alloc(b->mem, sizeof(*rule));
    bool attracts = kind == AFFINITY_KIND_WITH || kind == AFFINITY_KIND_NEAR;

    *rule = (struct search_rule){attracts ? if_attracting : SEARCH_AVOIDS,
                                 &find_or_add_service(b, other)->search, m->search.rules};
    m->search.rules = rule;
}

static void add_rules(struct builder *b, struct modelled_service *m,
                      const struct service_spec *spec)
{
    struct affinity_referrers referrers = {.name = m->service->row.name};
    const struct service *other;

    for (uint32_t k = 0; k < spec->affinity_n; k++) {
        other = catalog_find(b->catalog, spec->affinity[k].service);
        if (other)
            add_rule(b, m, other, spec->affinity[k].kind, SEARCH_REQUIRES);
    }
    while ((other = affinity_next_referrer(b->catalog, &referrers)) != NULL) {
        const struct service_spec *theirs = startable_spec(b->catalog, other);

        for (uint32_t k = 0; theirs && k < theirs->affinity_n; k++) {
            if (references_same_service(b->catalog, theirs->affinity[k].service,
                                        m->service->row.name))
                add_rule(b, m, other, theirs->affinity[k].kind, SEARCH_ANCHORS);
        }
    }
}

/* A domain has the number of its first host. */
static void add_domains(struct builder *b, struct search_service *s)
{
    uint32_t *domains = arena_array(b->mem, TRAFFIC_MODEL_HOSTS, sizeof(*domains));

    s->domains = domains;
    s->in_domain = arena_array(b->mem, TRAFFIC_MODEL_HOSTS, sizeof(*s->in_domain));
    for (uint32_t k = 0; k < b->model->search.hosts_n; k++) {
        while (!bytes_equal(b->hosts[domains[k]]->domain, b->hosts[k]->domain))
            domains[k]++;
        s->in_domain[domains[k]] = b->hosts[k]->domain_count;
    }
}

/* ---- instances ---- */

static bool is_worse_host(const struct builder *b, const struct service_spec *spec,
                          const struct ranked_host *h, const struct ranked_host *than)
{
    const struct members *members = b->catalog->members;

    return h->price > than->price || h->bad_quarters > than->bad_quarters ||
           tags_count_preferred(members_get(members, &h->node), spec) <
               tags_count_preferred(members_get(members, &than->node), spec);
}

/* Asks the scheduler about the host without its instances, since the search accounts for those. */
static bool is_eligible(const struct builder *b, const struct modelled_slot *slot,
                        const struct ranked_host *h)
{
    struct slot_eval vacancy = {.service = slot->service, .slot = slot->placement->slot};
    const struct service *other =
        h->conflict.other.len ? catalog_find(b->catalog, h->conflict.other) : NULL;
    struct ranked_host emptied = *h;

    emptied.used = (struct resources){0};
    emptied.service_count = 0;
    if (other && (h->conflict.kind == AFFINITY_KIND_WITH || service_is_placed_on(other, &h->node)))
        emptied.conflict = (struct affinity_exclusion){0};
    return host_select_evaluate(b->scheduler, b->context, b->turn, &vacancy, &emptied,
                                /* data_host= */ NULL) == HOST_ELIGIBLE &&
           !quarantines_has(&b->context->quarantines, &h->node, b->turn->wall_us / KITH_MS);
}

static int64_t cost_as_rate(const struct move_cost *cost)
{
    return (int64_t)TRAFFIC_MIN_BYTES_PER_S * (cost->stops_first ? STOP_FACTOR : 1) +
           (int64_t)(cost->data_bytes / DATA_PAYBACK_S);
}

static void add_instance(struct builder *b, struct modelled_service *m, const struct placement *p)
{
    const struct service_spec *spec = startable_spec(b->catalog, m->service);
    const struct instance *i = catalog_placed_instance(b->catalog, p);
    struct modelled_slot slot = {.service = m->service, .placement = p};
    struct search_model *search = &b->model->search;
    uint32_t host = find_host(b, &p->row.node);

    if (search->instances_n == TRAFFIC_MODEL_INSTANCES || host == TRAFFIC_MODEL_HOSTS || !i ||
        !instance_is_running(b->catalog, i) || placement_is_moving(p) ||
        !service_wants_slot(b->catalog, m->service, &p->slot) ||
        !move_cost_estimate(&slot.cost, b->catalog, m->service, p))
        return;
    bool *eligible = arena_array(b->mem, search->hosts_n, sizeof(*eligible));

    for (uint32_t k = 0; k < search->hosts_n; k++)
        eligible[k] = !is_worse_host(b, spec, b->hosts[k], b->hosts[host]) &&
                      is_eligible(b, &slot, b->hosts[k]);
    slot.automatic = spec->follow_traffic && !slot.cost.stops_first && !m->is_estimated;
    b->model->slots[search->instances_n] = slot;
    search->instances[search->instances_n++] =
        (struct search_instance){.service = &m->search,
                                 .host = host,
                                 .eligible = eligible,
                                 .cost = cost_as_rate(&slot.cost),
                                 .fixed = !slot.automatic};
}

static void add_instances(struct builder *b, const struct service *s)
{
    const struct service_spec *spec = startable_spec(b->catalog, s);
    struct modelled_service *m = find_or_add_service(b, s);
    struct placement *p;

    if (m->has_instances || m->placed > REPLICAS_MAX ||
        b->model->search.instances_n == TRAFFIC_MODEL_INSTANCES)
        return;
    m->has_instances = true;
    m->search.needs = spec->resources;
    m->search.one_per_host = spec_is_one_per_host(spec);
    ranking_select_service(&b->ranking, b->catalog, s);
    if (spec->spread_tag.len)
        add_domains(b, &m->search);
    add_rules(b, m, spec);
    TREE_FOREACH_FROM(p, placement_tree, service_first_placement(s))
    {
        add_instance(b, m, p);
    }
}

/* ---- the model ---- */

static bool has_follower(const struct catalog *c, const struct traffic_link *l)
{
    return startable_spec(c, l->from)->follow_traffic || startable_spec(c, l->to)->follow_traffic;
}

/* Jobs are left out, because each of their runs is placed separately. */
static struct traffic_graph select_links(const struct catalog *c, const struct traffic_graph *all,
                                         struct arena *mem)
{
    struct traffic_graph ret = {.links = arena_array(mem, LINKS_MAX, sizeof(*ret.links))};

    for (unsigned pass = 0; pass < 2; pass++) {
        for (uint32_t k = 0; k < all->count && ret.count < LINKS_MAX; k++) {
            const struct traffic_link *l = &all->links[k];

            if (service_desired_count(c, l->from) && service_desired_count(c, l->to) &&
                has_follower(c, l) == (pass == 0))
                ret.links[ret.count++] = *l;
        }
    }
    return ret;
}

struct traffic_model *traffic_model_build(struct scheduler *scheduler, const struct context *c,
                                          const struct turn *t, const struct traffic_graph *graph,
                                          struct arena *mem)
{
    struct traffic_model *model = arena_alloc(mem, sizeof(*model));
    struct builder b = {.model = model,
                        .scheduler = scheduler,
                        .context = c,
                        .catalog = &c->catalog,
                        .turn = t,
                        .ranking.mem = mem,
                        .mem = mem};
    struct traffic_graph g = select_links(b.catalog, graph, mem);

    if (!g.count)
        return model;
    model->search.hosts = arena_array(mem, TRAFFIC_MODEL_HOSTS, sizeof(struct search_host));
    model->search.instances =
        arena_array(mem, TRAFFIC_MODEL_INSTANCES, sizeof(struct search_instance));
    ranking_select_service(&b.ranking, b.catalog, g.links[0].from); /* lists the hosts */
    for (uint32_t k = 0; k < g.count; k++) {
        add_hosts_of(&b, g.links[k].from);
        add_hosts_of(&b, g.links[k].to);
    }
    for (size_t k = 0; k < b.ranking.count; k++)
        add_host(&b, &b.ranking.hosts[k]);
    for (uint32_t k = 0; k < g.count; k++)
        add_link(&b, &g.links[k]);
    for (uint32_t k = 0; k < g.count; k++) {
        add_instances(&b, g.links[k].from);
        add_instances(&b, g.links[k].to);
    }
    return model;
}
