#include "core/control/network/flow_owners.h"

#include "core/control/catalog/service_status.h"
#include "core/control/network/network_planner.h"
#include "core/control/services/edges.h"
#include "core/network/network_range.h"

#include <stdlib.h>
#include <string.h>

struct owner {
    uint32_t address;
    const struct service *service;
    const struct service *caller; /* of a mesh address that is reserved for it */
};

static int compare_addresses(const void *a, const void *b)
{
    const struct owner *x = a, *y = b;

    return (x->address > y->address) - (x->address < y->address);
}

static void add_containers(struct buf *owners, const struct catalog *c)
{
    struct arena mem = {0};
    const struct service *s;
    const struct instance *i;

    SERVICES_FOREACH(s, c)
    {
        INSTANCES_FOREACH (i, service_instances(s->uses_network ? s : NULL)) {
            const struct network_attachment *a = &instance_decode(i, &mem)->network;
            struct owner one = {.address = a->address, .service = s};

            /* A host that is only believed dead still receives traffic. */
            if (a->group && instance_state_has_process((enum instance_state)i->state))
                buf_append(owners, &one, sizeof(one));
            arena_reset(&mem);
        }
    }
    arena_deinit(&mem);
}

static void add_mesh_addresses(struct buf *owners, const struct context *c)
{
    for (struct bytes name = {0}; (name = mesh_addresses_next(c->mesh_addrs, name)).len;) {
        const uint8_t *end = memchr(name.data, MESH_CALLER_SEPARATOR, name.len);
        size_t len = end ? (size_t)(end - name.data) : name.len;
        struct owner one = {
            .address = MESH_BASE + mesh_ensure_number(c->mesh_addrs, name),
            .service = catalog_find(&c->catalog, bytes_of(name.data, len)),
            .caller =
                end ? catalog_find(&c->catalog, bytes_of(end + 1, name.len - len - 1)) : NULL};

        if (one.service && (one.caller || !end))
            buf_append(owners, &one, sizeof(one));
    }
}

static const struct owner *find_owner(const struct buf *owners, uint32_t address)
{
    struct owner key = {.address = address};

    return bsearch(&key, owners->data, owners->len / sizeof(key), sizeof(key), compare_addresses);
}

static void add_edge(struct buf *edges, const struct service *from, const struct service *to,
                     uint64_t bytes)
{
    struct traffic_edge edge = {.from = from->id, .to = to->id, .bytes = bytes};

    if (from != to)
        buf_append(edges, &edge, sizeof(edge));
}

static bool calls_from_loopback(const struct catalog *c, const struct service *s,
                                const struct service *to)
{
    const struct service_spec *spec = service_is_active(c, s) ? serving_spec(c, s) : NULL;

    if (!spec || spec->network.mode != NETWORK_MODE_HOST)
        return false;
    for (uint32_t k = 0; k < edges_count(spec); k++) {
        if (edges_at(c, s, spec, k).to == to)
            return true;
    }
    return spec_uses_with_arg(spec, "mesh", to->row.name);
}

static void share_among_callers(struct buf *edges, const struct catalog *c,
                                const struct service *to, uint64_t bytes)
{
    size_t first = edges->len / sizeof(struct traffic_edge);
    const struct service *previous = NULL;
    struct placement *p;

    TREE_FOREACH (p, own_placement_tree,
                  (struct own_placement_tree *)(uintptr_t)&c->local_placements) {
        const struct service *s = catalog_get(c, &p->service);

        if (s != previous && calls_from_loopback(c, s, to))
            add_edge(edges, s, to, bytes);
        previous = s;
    }
    struct traffic_edge *all = (void *)edges->data;
    size_t n = edges->len / sizeof(*all) - first;

    for (size_t k = 0; k < n; k++) {
        all[first + k].bytes /= n;
        all[first + k].estimated = n > 1;
    }
}

static void resolve_flow(struct buf *edges, const struct catalog *c, const struct buf *owners,
                         const struct traffic_flow *flow)
{
    const struct owner *from = find_owner(owners, flow->from), *to = find_owner(owners, flow->to);

    if (!to)
        return;
    if (to->caller)
        add_edge(edges, to->caller, to->service, flow->bytes);
    else if (ipv4_is_loopback(flow->from))
        share_among_callers(edges, c, to->service, flow->bytes);
    else if (from)
        add_edge(edges, from->service, to->service, flow->bytes);
}

void flow_owners_resolve(struct buf *edges, const struct context *c,
                         const struct traffic_sample *sample)
{
    struct buf owners = {0};

    if (c->catalog.uses_networks)
        add_containers(&owners, &c->catalog);
    add_mesh_addresses(&owners, c);
    if (!owners.len)
        return;
    qsort(owners.data, owners.len / sizeof(struct owner), sizeof(struct owner), compare_addresses);
    for (uint32_t k = 0; k < sample->flows_n; k++)
        resolve_flow(edges, &c->catalog, &owners, &sample->flows[k]);
    buf_deinit(&owners);
}
