#include "core/control/endpoints/discovery.h"

#include "core/control/catalog/flag_rows.h"
#include "core/control/catalog/service_status.h"
#include "core/control/common/context.h"
#include "core/control/endpoints/checklist.h"
#include "core/control/endpoints/discovery_mesh.h"
#include "core/control/endpoints/endpoint_set.h"
#include "core/control/endpoints/queries.h"
#include "core/control/endpoints/remote_lookup.h"
#include "core/wire/frame.h"
#include "lib/base/ascii.h"

#include <stdlib.h>

void discovery_deinit(struct discovery *d)
{
    lookup_changes_deinit(&d->changes);
}

uint64_t discovery_barrier(struct discovery *d, const struct incoming *in)
{
    if (!d->changes.enabled || !(in->envelope->flags & FRAME_READS_LOOKUPS))
        return 0;
    d->barrier_pending = true;
    return d->barrier + 1;
}

void discovery_schedule_full(struct endpoint_set *ep, struct context *c, const struct turn *t,
                             kith_time at_us)
{
    struct discovery *d = &ep->discovery;
    const struct member *m;
    const struct content *n;

    d->start_full_sync = true;
    d->full_sync_done = false;
    d->next_publish_us = at_us;
    NAMES_FOREACH(n, &c->catalog)
    lookup_changes_add_name(&d->changes, content_key(n));
    queries_republish_all(&d->changes, t);
    flag_rows_mark_all_changed(&d->changes, t->state);
    remote_lookup_invalidate(&d->changes, t);
    registrations_republish_all(ep);
    for (m = members_first(c->catalog.members); m; m = members_next(c->catalog.members, m))
        lookup_changes_add_member(&d->changes, &m->id);
}

/* Local endpoints sort first. The others stay in slot order, which is the same on every host. */
static uint32_t distance_us(const struct context *c, const struct ulid *node)
{
    return ulid_equal(node, &c->self) ? 0 : LOOKUP_FAR;
}

static struct lookup_endpoint make_endpoint(const struct context *c, const struct ulid *node)
{
    return (struct lookup_endpoint){
        .node = *node,
        .node_name = node_name(&c->catalog, node),
        .weight = LOOKUP_WEIGHT,
        .rtt_us = distance_us(c, node),
    };
}

/* An endpoint is no healthier than its host. */
static void apply_host_health(const struct endpoint_set *ep, struct lookup_endpoint *e)
{
    enum endpoint_health host = registrations_host_health(ep, &e->node);

    if (host <= e->health)
        return;
    e->health_from_host = true;
    e->own_health = e->health;
    e->health = host;
}

/* Adds one endpoint for each port, or a single one if there are no ports. Returns their number. */
static uint32_t add_ports(const struct lookup_endpoint *endpoint, const struct bound_port *ports,
                          uint32_t ports_n, struct lookup_endpoint *list)
{
    list[0] = *endpoint;
    for (uint32_t k = 0; k < ports_n; k++) {
        list[k] = *endpoint;
        list[k].port_name = ports[k].name;
        list[k].port = ports[k].port;
    }
    return ports_n ? ports_n : 1;
}

/* Every local user can read what is published, and labels often hold credentials. */
static uint32_t count_public_meta(const struct service_spec *spec)
{
    return spec->stack.private_meta ? 0 : spec->meta_n;
}

/* Publishes the fencing token, so that clients can distinguish this instance from one that lost its lease. */
static void add_fencing_token(struct lookup_endpoint *endpoint, const struct service_spec *spec,
                              uint64_t fence, struct arena *mem)
{
    struct pair *meta = arena_array(mem, count_public_meta(spec) + 1, sizeof(*meta));

    for (uint32_t k = 0; k < count_public_meta(spec); k++)
        meta[k] = spec->meta[k];
    meta[count_public_meta(spec)] =
        (struct pair){.key = bytes_str(LOOKUP_META_FENCE),
                      .value = bytes_str(arena_printf(mem, "%llu", (unsigned long long)fence))};
    endpoint->own_tags = true;
    endpoint->tags = spec->tags;
    endpoint->tags_n = spec->tags_n;
    endpoint->meta = meta;
    endpoint->meta_n = count_public_meta(spec) + 1;
}

/* Whether a local instance is changing health, which other hosts and this host's HAProxy learn at different times. */
static bool is_in_transition(const struct context *c, const struct instance *i)
{
    return ulid_equal(instance_node(i), &c->self) &&
           (i->state == INSTANCE_STATE_STARTING || i->draining ||
            (i->state == INSTANCE_STATE_RUNNING && i->superseded));
}

static uint32_t add_instance(const struct endpoint_set *ep, const struct context *c,
                             const struct instance *i, struct lookup_endpoint *list,
                             struct arena *mem)
{
    struct lookup_endpoint endpoint = make_endpoint(c, instance_node(i));
    const struct instance_row *row = instance_decode(i, mem);

    endpoint.instance = *instance_id(i);
    endpoint.version = *instance_spec(i);
    endpoint.tunneled = row->network.address != 0;
    endpoint.in_transition = is_in_transition(c, i);
    endpoint.addr = row->addr;
    if (row->fence && serving_spec(&c->catalog, i->service))
        add_fencing_token(&endpoint, serving_spec(&c->catalog, i->service), row->fence, mem);
    if (!instance_is_healthy(&c->catalog, i) && !instance_is_being_probed(&c->catalog, i)) {
        endpoint.health = ENDPOINT_HEALTH_CRITICAL;
        endpoint.output = row->reason;
    }
    apply_host_health(ep, &endpoint);
    maintenance_apply(ep, &endpoint, mem);
    return add_ports(&endpoint, row->ports, row->ports_n, list);
}

/* The meta value has two numbers: the weight while passing, and the weight while in the warning state. */
static uint32_t weight_of(const struct registration_row *row)
{
    struct bytes text = registration_meta(row, LOOKUP_META_WEIGHTS);
    uint32_t numbers[2] = {0};
    unsigned at = 0;

    for (size_t i = 0; i < text.len; i++) {
        if (text.data[i] == ' ' && at == 0)
            at++;
        else if (ascii_is_digit(text.data[i]) && numbers[at] <= UINT16_MAX)
            numbers[at] = 10 * numbers[at] + (uint32_t)(text.data[i] - '0');
    }
    return !text.len ? LOOKUP_WEIGHT : numbers[row->health == ENDPOINT_HEALTH_WARNING];
}

/* Publishes only the kind of each check plan, because its headers may contain secrets. */
static void redact_check_plans(struct checklist *checks, struct arena *mem)
{
    for (uint32_t i = 0; i < checks->n; i++) {
        if (!checks->items[i].plan)
            continue;
        struct check_plan *kind = arena_alloc(mem, sizeof(*kind));

        kind->kind = checks->items[i].plan->kind;
        checks->items[i].plan = kind;
    }
}

static uint32_t add_registration(const struct endpoint_set *ep, const struct context *c,
                                 const struct registration *r, struct lookup_endpoint *list,
                                 struct arena *mem)
{
    struct lookup_endpoint endpoint = make_endpoint(c, registration_node(r));
    const struct registration_row *row = registration_read(r, mem);

    endpoint.instance = *registration_id(r);
    endpoint.addr = row->addr;
    endpoint.own_tags = true;
    endpoint.tags = row->tags;
    endpoint.tags_n = row->tags_n;
    endpoint.meta = row->meta;
    endpoint.meta_n = row->meta_n;
    endpoint.health = row->health;
    endpoint.weight = weight_of(row);
    endpoint.registration = row->name;
    endpoint.ttl_ms = row->ttl_ms;
    endpoint.output = row->output;
    if (!checklist_is_plain(row) ||
        maintenance_find_reason(ep, &endpoint.node, &endpoint.instance)) {
        struct checklist checks = checklist_of(row, mem);

        redact_check_plans(&checks, mem);
        endpoint.checks = checks.items;
        endpoint.checks_n = checks.n;
    }
    if (!registration_is_external(row))
        apply_host_health(ep, &endpoint);
    maintenance_apply(ep, &endpoint, mem);
    return add_ports(&endpoint, row->ports, row->ports_n, list);
}

struct sort_key { /* `index` is the original position, which makes the sort stable. */
    uint32_t distance_us, index;
};

static int compare_distance(const void *a, const void *b)
{
    const struct sort_key *x = a, *y = b;

    if (x->distance_us != y->distance_us)
        return x->distance_us < y->distance_us ? -1 : 1;
    return x->index < y->index ? -1 : x->index > y->index;
}

static const struct lookup_endpoint *sort_by_distance(const struct lookup_endpoint *list,
                                                      uint32_t count, struct arena *mem)
{
    uint32_t in_order = 1;

    while (in_order < count && list[in_order - 1].rtt_us <= list[in_order].rtt_us)
        in_order++;
    if (in_order >= count)
        return list;
    struct sort_key *order = arena_array(mem, count, sizeof(*order));
    struct lookup_endpoint *sorted = arena_array(mem, count, sizeof(*sorted));

    for (uint32_t k = 0; k < count; k++)
        order[k] = (struct sort_key){.distance_us = list[k].rtt_us, .index = k};
    qsort(order, count, sizeof(*order), compare_distance);
    for (uint32_t k = 0; k < count; k++)
        sorted[k] = list[order[k].index];
    return sorted;
}

static uint32_t endpoints_for_ports(uint32_t ports_n)
{
    return ports_n ? ports_n : 1;
}

/* Returns an upper bound for the number of endpoints. */
static size_t endpoints_max(const struct service *s, struct registrations_walk registered)
{
    const struct registration *r;
    struct instance *i;
    size_t max = 0;

    registered.just_lost = true;
    while ((r = registrations_next(&registered)) != NULL)
        max += endpoints_for_ports(r->ports_n);
    if (!s)
        return max;
    INSTANCES_FOREACH (i, service_instances(s))
        max += endpoints_for_ports(i->ports_n);
    return max;
}

static bool is_failing(const struct lookup_endpoint *e)
{
    return e->health == ENDPOINT_HEALTH_CRITICAL;
}

/* Separates failing from usable endpoints, preserving their order. The usable ones, usually all, stay in `list`. */
static void split_by_health(struct lookup_service *ret, struct lookup_endpoint *list,
                            uint32_t count, struct arena *mem)
{
    struct lookup_endpoint *failing = NULL;

    for (uint32_t k = 0; k < count; k++) {
        if (!is_failing(&list[k])) {
            list[ret->endpoints_n++] = list[k];
            continue;
        }
        if (!failing)
            failing = arena_array(mem, count - k, sizeof(*failing));
        failing[ret->failing_n++] = list[k];
    }
    ret->endpoints = sort_by_distance(list, ret->endpoints_n, mem);
    ret->failing = failing;
}

/* Lists the instances of `s` (may be NULL) and the registrations under its name. `just_lost` includes those on hosts
 * that were lost a moment ago. Returns their number. */
static uint32_t list_endpoints(const struct endpoint_set *ep, const struct context *c,
                               const struct service *s, struct registrations_walk registered,
                               bool just_lost, struct lookup_endpoint *list, struct arena *mem)
{
    const struct registration *r;
    struct instance *i;
    uint32_t count = 0;

    registered.just_lost = just_lost;
    INSTANCES_FOREACH (i, service_instances(s)) {
        if (instance_is_healthy(&c->catalog, i) || instance_is_running(&c->catalog, i) ||
            (just_lost && instance_is_being_probed(&c->catalog, i)))
            count += add_instance(ep, c, i, list + count, mem);
    }
    while ((r = registrations_next(&registered)) != NULL)
        count += add_registration(ep, c, r, list + count, mem);
    return count;
}

static bool has_usable(const struct lookup_endpoint *list, uint32_t count)
{
    uint32_t k = 0;

    while (k < count && is_failing(&list[k]))
        k++;
    return k < count;
}

/* Adds the service's mesh address to its meta, where DNS finds it. */
static void add_mesh_address(struct lookup_service *ret, struct bytes address, struct arena *mem)
{
    struct pair *meta = arena_array(mem, ret->meta_n + 1, sizeof(*meta));

    for (uint32_t k = 0; k < ret->meta_n; k++)
        meta[k] = ret->meta[k];
    meta[ret->meta_n++] = (struct pair){bytes_str(LOOKUP_META_MESH), address};
    ret->meta = meta;
}

static void fill_service(const struct endpoint_set *ep, const struct context *c,
                         const struct service *s, struct lookup_service *ret, struct arena *mem)
{
    struct registrations_walk registered = registrations_of_service(ep, c, ret->name);
    struct lookup_endpoint *list = arena_array(mem, endpoints_max(s, registered), sizeof(*list));
    const struct service_spec *spec = s ? serving_spec(&c->catalog, s) : NULL;
    uint32_t count = list_endpoints(ep, c, s, registered, /* just_lost= */ false, list, mem);

    /* A lost host may have lost only its daemon. Until that is known, its endpoints are better than none. */
    if (!has_usable(list, count))
        count = list_endpoints(ep, c, s, registered, /* just_lost= */ true, list, mem);
    if (spec) {
        ret->tags = spec->tags;
        ret->tags_n = spec->tags_n;
        ret->meta = spec->meta;
        ret->meta_n = count_public_meta(spec);
    }
    if (spec && spec->mesh.kind != MESH_KIND_NONE)
        add_mesh_address(ret, mesh_address_of(c->mesh_addrs, ret->name, mem), mem);
    ret->gone = !s && count == 0;
    split_by_health(ret, list, count, mem);
}

bool discovery_find_service(const struct endpoint_set *ep, const struct context *c,
                            struct bytes name, struct lookup_service *ret, struct arena *mem)
{
    *ret = (struct lookup_service){.name_space = bytes_str(DISCOVERY_NAMESPACE), .name = name};
    fill_service(ep, c, catalog_find(&c->catalog, name), ret, mem);
    return !ret->gone;
}

/* Describes an external host. For an unknown host, returns only the id. */
static struct lookup_member describe_external_host(const struct endpoint_set *ep,
                                                   const struct context *c, const struct ulid *id,
                                                   struct arena *mem)
{
    const struct registration_row *row = registrations_external_host(ep, c, id, mem);

    if (!row || ulid_is_zero(id))
        return (struct lookup_member){.id = *id};
    struct pair *tags = arena_array(mem, row->meta_n, sizeof(*tags));
    uint32_t tags_n = 0;

    for (uint32_t i = 0; i < row->meta_n; i++) {
        if (!bytes_equal_str(row->meta[i].key, LOOKUP_META_HOST) &&
            !bytes_equal_str(row->meta[i].key, LOOKUP_META_ADDRESS))
            tags[tags_n++] = row->meta[i];
    }
    return (struct lookup_member){.id = *id,
                                  .tags = tags,
                                  .tags_n = tags_n,
                                  .external = true,
                                  .state = MEMBER_STATE_ALIVE,
                                  .name = registration_meta(row, LOOKUP_META_HOST),
                                  .host = registration_meta(row, LOOKUP_META_ADDRESS)};
}

static struct lookup_member describe_member(const struct endpoint_set *ep, const struct context *c,
                                            const struct ulid *id, struct arena *mem)
{
    const struct registration_row *host = registrations_host_checks(ep, id, mem);
    const struct member *m = members_get(c->catalog.members, id);
    struct lookup_member info = {.id = *id};

    if (!m)
        return describe_external_host(ep, c, id, mem);
    if (m->forgotten || !m->row)
        return info;
    info.state = m->state;
    info.restarting = node_is_restarting(&c->catalog, id);
    info.incarnation = m->incarnation;
    info.name = m->row->name;
    info.host = m->row->host;
    info.version = m->row->version;
    info.tags = m->row->tags;
    info.tags_n = m->row->tags_n;
    if (host) {
        struct checklist checks = checklist_of(host, mem);

        redact_check_plans(&checks, mem);
        info.checks = checks.items;
        info.checks_n = checks.n;
    }
    maintenance_apply_member(ep, &info, mem);
    return info;
}

/* Fills in the first DISCOVERY_BATCH changed services. Their names stay queued until the effect is emitted. Returns
 * true if more remain. */
static bool collect_services(struct endpoint_set *ep, struct context *c, const struct turn *t,
                             struct effect_lookup *e, struct arena *mem)
{
    struct lookup_service *list = arena_array(mem, DISCOVERY_BATCH, sizeof(*list));
    struct changed_name *n;

    e->services = list;
    TREE_FOREACH (n, changed_names, &ep->discovery.changes.names) {
        const struct service *s = catalog_find(&c->catalog, n->name);

        if (e->services_n == DISCOVERY_BATCH)
            return true;
        list[e->services_n] =
            (struct lookup_service){.name_space = bytes_str(DISCOVERY_NAMESPACE), .name = n->name};
        if (queries_is_query_name(n->name))
            queries_fill_lookup(t, &list[e->services_n], mem);
        else if (flag_rows_is_flag(n->name))
            flag_rows_fill_lookup(t->state, node_name(&c->catalog, &c->self), &list[e->services_n],
                                  mem);
        else if (!remote_lookup_fill(t, &list[e->services_n], mem)) {
            fill_service(ep, c, s, &list[e->services_n], mem);
            failover_fill_lookup(ep, c, t, &list[e->services_n], mem);
        }
        e->services_n++;
    }
    return false;
}

static void collect_members(struct endpoint_set *ep, struct context *c, struct effect_lookup *e,
                            struct arena *mem)
{
    struct changed_member *m, *next;

    if (TREE_EMPTY(&ep->discovery.changes.members))
        return;
    struct lookup_member *list = arena_array(mem, DISCOVERY_BATCH, sizeof(*list));

    e->members = list;
    TREE_FOREACH_SAFE(m, changed_members, &ep->discovery.changes.members, next)
    {
        if (e->members_n == DISCOVERY_BATCH)
            break;
        list[e->members_n++] = describe_member(ep, c, &m->id, mem);
        lookup_changes_drop_member(&ep->discovery.changes, m);
    }
}

void discovery_publish(struct endpoint_set *ep, struct context *c, struct turn *t)
{
    struct discovery *d = &ep->discovery;
    struct effect effect = {.kind = EFFECT_LOOKUP};
    struct arena mem = {0};

    if (!d->changes.enabled || t->now_us < discovery_deadline(d))
        return;
    bool more = collect_services(ep, c, t, &effect.lookup, &mem);

    collect_members(ep, c, &effect.lookup, &mem);
    effect.lookup.mesh_used = d->mesh_used;
    if (d->mesh_used)
        discovery_mesh_fill(ep, c, t, &effect.lookup, &mem);
    effect.lookup.full_begin = d->start_full_sync;
    bool is_last_batch = !more && TREE_EMPTY(&d->changes.members);
    effect.lookup.full_end = !d->full_sync_done && is_last_batch;
    if (is_last_batch && d->barrier_pending) {
        d->barrier++;
        d->barrier_pending = false;
    }
    effect.lookup.number = d->barrier;
    effects_add(t->out, &effect);
    d->changes.round++;
    for (uint32_t k = 0; k < effect.lookup.services_n; k++)
        lookup_changes_drop_name(&d->changes, TREE_FIRST(changed_names, &d->changes.names));
    d->start_full_sync = false;
    d->in_burst = d->full_sync_done && (d->in_burst || more);
    d->full_sync_done = d->full_sync_done || is_last_batch;
    if (is_last_batch) {
        d->next_publish_us = t->now_us + (d->in_burst ? DISCOVERY_BURST_DELAY : DISCOVERY_DELAY);
        d->in_burst = false;
    }
    arena_deinit(&mem);
}

kith_time discovery_deadline(const struct discovery *d)
{
    if (d->changes.enabled && d->full_sync_done && d->barrier_pending)
        return 0;
    return d->changes.enabled && (!d->full_sync_done || !lookup_changes_is_empty(&d->changes))
               ? d->next_publish_us
               : KITH_NEVER;
}
