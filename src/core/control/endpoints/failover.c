#include "core/control/endpoints/failover.h"

#include "core/control/catalog/service_status.h"
#include "core/control/common/context.h"
#include "core/control/endpoints/endpoint_set.h"
#include "core/control/endpoints/remote_lookup.h"
#include "core/state/loads.h"

#include <stdlib.h>
#include <string.h>

#define FULL_LOAD 250u /* The value for 100 % CPU in loads.h. */

struct failover_service {
    struct bytes name;
    bool down, busy;
    /* Since when the condition for a state change has held; 0 if it does not. */
    kith_time pending_since_us;
};

void failover_deinit(struct failover *f)
{
    arena_deinit(&f->mem);
    arena_deinit(&f->clusters_mem);
    *f = (struct failover){0};
}

static int compare_rtt(const void *a, const void *b)
{
    const struct failover_cluster *x = a, *y = b;

    if (x->rtt_us != y->rtt_us)
        return x->rtt_us < y->rtt_us ? -1 : 1;
    return bytes_compare(x->name, y->name);
}

static bool is_cluster_unchanged(const struct failover *f, const struct failover_cluster *cluster)
{
    for (uint32_t i = 0; i < f->clusters_n; i++) {
        if (bytes_equal(f->clusters[i].name, cluster->name))
            return f->clusters[i].rtt_us == cluster->rtt_us &&
                   f->clusters[i].free_pct_plus_1 == cluster->free_pct_plus_1;
    }
    return false;
}

void failover_set_clusters(struct failover *f, const struct failover_cluster *list, uint32_t n)
{
    uint32_t unchanged_n = 0;

    while (unchanged_n < n && is_cluster_unchanged(f, &list[unchanged_n]))
        unchanged_n++;
    if (unchanged_n == n && n == f->clusters_n)
        return;
    f->clusters_changed = true;
    arena_reset(&f->clusters_mem);
    f->clusters = arena_array(&f->clusters_mem, n, sizeof(*f->clusters));
    f->clusters_n = n;
    for (uint32_t i = 0; i < n; i++) {
        f->clusters[i] = list[i];
        f->clusters[i].name = arena_bytes(&f->clusters_mem, list[i].name);
    }
    if (n > 1)
        qsort(f->clusters, n, sizeof(*f->clusters), compare_rtt);
}

/* ---- services with failover ---- */

static struct failover_service *find_service(const struct failover *f, struct bytes name)
{
    for (uint32_t i = 0; i < f->count; i++) {
        if (bytes_equal(f->items[i].name, name))
            return &f->items[i];
    }
    return NULL;
}

static const struct service_spec *spec_of(const struct context *c, struct bytes name)
{
    const struct service *s = catalog_find(&c->catalog, name);

    return s ? serving_spec(&c->catalog, s) : NULL;
}

/* Rebuilds the list of services with `failover:`, keeping their states. */
static void load_services(struct failover *f, const struct context *c)
{
    struct failover next = {0};
    struct service *s;
    uint32_t capacity = 0;

    SERVICES_FOREACH(s, &c->catalog)
    capacity++;
    next.items = arena_array(&next.mem, capacity, sizeof(*next.items));
    SERVICES_FOREACH(s, &c->catalog)
    {
        const struct service_spec *spec = serving_spec(&c->catalog, s);
        const struct failover_service *previous = spec ? find_service(f, spec->name) : NULL;

        if (!spec || !spec->remote.failover_n || !service_exists(&c->catalog, s))
            continue;
        struct failover_service *item = &next.items[next.count++];

        if (previous)
            *item = *previous;
        item->name = arena_bytes(&next.mem, spec->name);
    }
    arena_deinit(&f->mem);
    f->mem = next.mem;
    f->items = next.items;
    f->count = next.count;
    f->items_valid = true;
}

/* ---- health and load ---- */

static bool has_healthy_endpoint(const struct endpoint_set *ep, const struct context *c,
                                 struct bytes name)
{
    const struct service *s = catalog_find(&c->catalog, name);
    struct registrations_walk registered = registrations_of_service(ep, c, name);
    const struct registration *r;
    struct arena mem = {0};
    bool healthy = s && service_count_healthy(&c->catalog, s) > 0;

    while (!healthy && (r = registrations_next(&registered)) != NULL)
        healthy = registration_read(r, &mem)->health != ENDPOINT_HEALTH_CRITICAL;
    arena_deinit(&mem);
    return healthy;
}

/* Returns the mean free CPU, in percent, of the hosts of the healthy instances. */
static uint32_t free_cpu_percent(const struct context *c, const struct turn *t, struct bytes name)
{
    const struct service *s = catalog_find(&c->catalog, name);
    uint32_t hosts = 0, load_sum = 0;
    struct load_value load;
    struct instance *i;

    if (!s)
        return 100;
    INSTANCES_FOREACH (i, service_instances(s)) {
        if (!instance_is_healthy(&c->catalog, i) ||
            !loads_get_host(t->loads, instance_node(i), t->now_us, &load))
            continue;
        hosts++;
        load_sum += load.value >> 8;
    }
    uint32_t mean_load = hosts ? load_sum / hosts : 0;

    return mean_load < FULL_LOAD ? 100 - 100 * mean_load / FULL_LOAD : 0;
}

/* Hysteresis: returns true once `condition` has held continuously for for_us. */
static bool has_held_for(struct failover_service *item, bool condition, kith_time now_us,
                         kith_time for_us)
{
    if (!condition)
        item->pending_since_us = 0;
    else if (!item->pending_since_us)
        item->pending_since_us = now_us;
    if (!condition || now_us < item->pending_since_us + for_us)
        return false;
    item->pending_since_us = 0;
    return true;
}

/* Returns the time of the next evaluation. */
static kith_time update_state(const struct endpoint_set *ep, const struct context *c,
                              const struct turn *t, struct failover_service *item)
{
    const struct service_spec *spec = spec_of(c, item->name);
    bool healthy = has_healthy_endpoint(ep, c, item->name);

    if (!healthy) {
        item->down = true;
        item->busy = false;
        item->pending_since_us = 0;
        return KITH_NEVER;
    }
    if (item->down) {
        if (!has_held_for(item, /* condition= */ true, t->now_us, FAILOVER_FAILBACK_TIME))
            return item->pending_since_us + FAILOVER_FAILBACK_TIME;
        item->down = false;
    }
    if (!spec || !spec->remote.on_overload) {
        item->busy = false;
        return KITH_NEVER;
    }
    uint32_t free_pct = free_cpu_percent(c, t, item->name);

    if (!item->busy &&
        has_held_for(item, free_pct < FAILOVER_BUSY_PCT, t->now_us, FAILOVER_BUSY_TIME))
        item->busy = true;
    else if (item->busy &&
             has_held_for(item, free_pct >= FAILOVER_RECOVER_PCT, t->now_us, FAILOVER_RECOVER_TIME))
        item->busy = false;
    return t->now_us + FAILOVER_INTERVAL;
}

kith_time failover_reconcile(struct endpoint_set *ep, struct context *c, const struct turn *t)
{
    struct failover *f = &ep->failover;
    kith_time at_us = KITH_NEVER;

    if (!f->clusters_n)
        return KITH_NEVER;
    if (!f->items_valid)
        load_services(f, c);
    for (uint32_t i = 0; i < f->count; i++) {
        struct failover_service previous = f->items[i];

        at_us = kith_time_min(at_us, update_state(ep, c, t, &f->items[i]));
        if (previous.down != f->items[i].down || previous.busy != f->items[i].busy ||
            f->clusters_changed)
            lookup_changes_add_name(&ep->discovery.changes, previous.name);
    }
    f->clusters_changed = false;
    return at_us;
}

/* ---- choosing a cluster ---- */

static struct bytes remote_name(struct bytes service, struct bytes bridge, struct arena *mem)
{
    return bytes_str(
        arena_printf(mem, BYTES_FMT "@" BYTES_FMT, BYTES_ARG(service), BYTES_ARG(bridge)));
}

/* Whether the cluster has endpoints of the service, and at least min_free percent of its CPU free. */
static bool can_serve(const struct turn *t, const struct failover_cluster *cluster,
                      uint32_t min_free, struct bytes name, struct arena *mem)
{
    struct endpoints s = {0};

    return (!min_free || cluster->free_pct_plus_1 > min_free) &&
           remote_lookup_list(t, name, &s, mem) && s.endpoints_n > 0;
}

static const struct failover_cluster *choose_cluster(const struct failover *f, const struct turn *t,
                                                     const struct service_spec *spec,
                                                     uint32_t min_free, struct arena *mem)
{
    for (uint32_t i = 0; i < spec->remote.failover_n; i++) {
        struct bytes wanted = spec->remote.failover[i];
        bool near = bytes_equal_str(wanted, FAILOVER_NEAR);

        for (uint32_t k = 0; k < f->clusters_n; k++) {
            const struct failover_cluster *cluster = &f->clusters[k];

            if ((near || bytes_equal(cluster->name, wanted)) &&
                can_serve(t, cluster, min_free, remote_name(spec->name, cluster->name, mem), mem))
                return cluster;
        }
    }
    return NULL;
}

struct bytes failover_first_target(const struct endpoint_set *ep, const struct turn *t,
                                   const struct service_spec *spec, struct arena *mem)
{
    const struct failover_cluster *cluster =
        choose_cluster(&ep->failover, t, spec, /* min_free= */ 0, mem);

    return cluster ? remote_name(spec->name, cluster->name, mem) : (struct bytes){0};
}

struct bytes failover_replacement(const struct endpoint_set *ep, const struct context *c,
                                  const struct turn *t, struct bytes service, struct arena *mem)
{
    const struct failover_service *item = find_service(&ep->failover, service);
    const struct service_spec *spec = item && item->down ? spec_of(c, service) : NULL;

    return spec ? failover_first_target(ep, t, spec, mem) : (struct bytes){0};
}

struct bytes failover_overflow(const struct endpoint_set *ep, const struct context *c,
                               const struct turn *t, struct bytes service, struct arena *mem)
{
    const struct failover_service *item = find_service(&ep->failover, service);
    const struct service_spec *spec = item && item->busy ? spec_of(c, service) : NULL;
    const struct failover_cluster *cluster =
        spec ? choose_cluster(&ep->failover, t, spec, FAILOVER_REMOTE_FREE_PCT, mem) : NULL;

    return cluster ? remote_name(service, cluster->name, mem) : (struct bytes){0};
}

/* Appends the remote endpoints, each weighted by half of the remote cluster's free CPU percentage. */
static void append_remote(struct lookup_service *ret, const struct lookup_service *remote,
                          uint32_t free_pct, struct arena *mem)
{
    uint32_t n = ret->endpoints_n;
    struct lookup_endpoint *list = arena_array(mem, n + remote->endpoints_n, sizeof(*list));

    if (n)
        memcpy(list, ret->endpoints, n * sizeof(*list));
    for (uint32_t i = 0; i < remote->endpoints_n; i++) {
        list[n] = remote->endpoints[i];
        list[n++].weight = LOOKUP_WEIGHT * free_pct / 200;
    }
    ret->endpoints = list;
    ret->endpoints_n = n;
}

void failover_fill_lookup(const struct endpoint_set *ep, const struct context *c,
                          const struct turn *t, struct lookup_service *ret, struct arena *mem)
{
    const struct failover_service *item = find_service(&ep->failover, ret->name);
    const struct service_spec *spec =
        item && (item->down || item->busy) ? spec_of(c, ret->name) : NULL;
    uint32_t min_free = item && item->busy ? FAILOVER_REMOTE_FREE_PCT : 0;
    const struct failover_cluster *cluster =
        spec ? choose_cluster(&ep->failover, t, spec, min_free, mem) : NULL;

    if (!cluster)
        return;
    struct lookup_service remote = {.name = remote_name(ret->name, cluster->name, mem)};

    (void)remote_lookup_fill(t, &remote, mem);
    if (!remote.endpoints_n) /* only the mesh reaches them */
        return;
    if (min_free) {
        append_remote(ret, &remote, cluster->free_pct_plus_1 - 1, mem);
        return;
    }
    ret->endpoints = remote.endpoints;
    ret->endpoints_n = remote.endpoints_n;
    ret->tags = remote.tags;
    ret->tags_n = remote.tags_n;
    ret->meta = remote.meta; /* The meta names the remote cluster. */
    ret->meta_n = remote.meta_n;
}
