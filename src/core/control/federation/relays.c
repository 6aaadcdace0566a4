#include "core/control/federation/relays.h"

#include "core/control/catalog/service_status.h"
#include "core/control/common/context.h"
#include "core/control/endpoints/endpoint_set.h"
#include "core/control/endpoints/remote_calls.h"
#include "core/control/federation/bridge_permissions.h"
#include "core/control/federation/bridge_state.h"
#include "core/control/federation/bridges.h"
#include "core/control/federation/gateways.h"
#include "core/state/hash.h"
#include "lib/base/default_ports.h"

#include <stdlib.h>
#include <string.h>

void relays_deinit(struct relays *r)
{
    arena_deinit(&r->mem);
}

/* ---- calls in specifications ---- */

static bool has_name(const struct bytes *list, uint32_t n, struct bytes name)
{
    uint32_t i = 0;

    while (i < n && !bytes_equal(list[i], name))
        i++;
    return i < n;
}

static void add_called_bridge(struct relays *r, struct bytes bridge)
{
    if (!has_name(r->called_bridges, r->called_bridges_n, bridge) &&
        r->called_bridges_n < BRIDGES_MAX)
        r->called_bridges[r->called_bridges_n++] = arena_bytes(&r->mem, bridge);
}

static void add_called_bridges(struct relays *r, const struct turn *t,
                               const struct service_spec *spec)
{
    struct arena mem = {0};
    struct remote_calls calls = remote_calls_list(t, spec, &mem);

    for (uint32_t i = 0; i < calls.count; i++)
        add_called_bridge(r, calls.items[i].bridge);
    r->depends_on_imports |= calls.depends_on_imports;
    arena_deinit(&mem);
}

/* Also applies to a stopped service, whose callers still fail over. */
static void add_failover_bridges(struct relays *r, const struct service_spec *spec)
{
    for (uint32_t i = 0; i < spec->remote.failover_n && spec->mesh.kind != MESH_KIND_NONE; i++)
        add_called_bridge(r, spec->remote.failover[i]);
}

bool relays_has_callers(struct relays *r, const struct context *c, const struct turn *t,
                        struct bytes bridge)
{
    struct service *s;

    if (!r->loaded) {
        arena_reset(&r->mem);
        r->called_bridges = arena_array(&r->mem, BRIDGES_MAX, sizeof(*r->called_bridges));
        r->called_bridges_n = 0;
        r->depends_on_imports = false;
        SERVICES_FOREACH(s, &c->catalog)
        {
            const struct service_spec *spec = startable_spec(&c->catalog, s);

            if (spec && service_is_active(&c->catalog, s))
                add_called_bridges(r, t, spec);
            if (spec && service_exists(&c->catalog, s))
                add_failover_bridges(r, spec);
        }
        r->loaded = true;
    }
    return has_name(r->called_bridges, r->called_bridges_n, bridge) ||
           has_name(r->called_bridges, r->called_bridges_n, bytes_str(FAILOVER_NEAR));
}

/* ---- the relay CA ---- */

static void derive_ca(struct mesh_authority *ret, struct bridges *b, const struct turn *t)
{
    struct curve_pair keys;

    (void)bridges_get_gateway_keys(b, t, &keys); /* Refreshes b->ring_secret. */
    mesh_authority_derive(ret, &t->post->cluster, &b->ring_secret);
    keys_wipe(&keys, sizeof(keys));
}

const struct mesh_ca_row *relays_make_ca(struct bridges *b, const struct turn *t, struct arena *mem)
{
    struct mesh_ca_row *row = arena_alloc(mem, sizeof(*row));
    struct mesh_authority ca;

    derive_ca(&ca, b, t);
    mesh_authority_make_row(row, &ca, &t->post->cluster, &ca.pair, mem);
    keys_wipe(&ca, sizeof(ca));
    return row;
}

/* ---- this host's relay configuration ---- */

static bool is_called_here(const struct context *c, struct bytes bridge)
{
    struct bytes name = {0};

    while ((name = mesh_addresses_next(c->mesh_addrs, name)).len) {
        const uint8_t *at = memchr(name.data, '@', name.len);

        if (at && bytes_equal(bytes_of(at + 1, (size_t)(name.data + name.len - at - 1)), bridge))
            return true;
    }
    return false;
}

/* Lists this cluster's connected gateways that support relaying. */
static void find_local_gateways(struct remote_mesh_route *route, const struct context *c,
                                const struct turn *t, struct arena *mem)
{
    struct bridge_state_row status;

    for (const struct member *m = members_first(c->catalog.members);
         m && route->gateways_n < REMOTE_MESH_GATEWAYS_MAX;
         m = members_next(c->catalog.members, m)) {
        if (m->row && m->row->feature_level >= FEATURE_RELAYS &&
            bridge_state_read(t, m, route->bridge, &status, mem) && status.up)
            route->gateways[route->gateways_n++] =
                (struct remote_mesh_gateway){.node = m->id, .host = arena_bytes(mem, m->row->host)};
    }
}

static void add_remote_gateways(struct relay_route *route, const struct bridge *bridge,
                                struct arena *mem)
{
    struct bytes *list = arena_array(mem, bridge->row.gateways_n, sizeof(*list));

    route->gateways = list;
    for (uint32_t i = 0; i < bridge->row.gateways_n; i++) {
        list[route->gateways_n] = gateways_relay_address(bridge->row.gateways[i], mem);
        route->gateways_n += list[route->gateways_n].len > 0;
    }
}

static int compare_names(const void *a, const void *b)
{
    const struct bytes *x = a, *y = b;

    return bytes_compare(*x, *y);
}

/* Adds the exports that the cluster may call. r->exported is the union over all clusters. */
static void add_callable_exports(struct remote_mesh *r, struct relay_route *route,
                                 const struct context *c, struct bytes bridge,
                                 const struct exports *e)
{
    struct bytes *list = arena_array(&r->mem, e->items_n, sizeof(*list));
    struct bytes *all = arena_array(&r->mem, r->exported_n + e->items_n, sizeof(*all));

    if (r->exported_n)
        memcpy(all, r->exported, r->exported_n * sizeof(*all));
    r->exported = all;
    route->services = list;
    for (uint32_t i = 0; i < e->items_n; i++) {
        struct bytes name = arena_bytes(&r->mem, e->items[i].name);

        if (!bridge_role_allows(&c->rolebook, bridge, ACCESS_PERMISSION_WRITE, OBJECT_KIND_SERVICE,
                                name))
            continue;
        list[route->services_n++] = name;
        if (!has_name(all, r->exported_n, name))
            all[r->exported_n++] = name;
    }
    if (r->exported_n > 1)
        qsort(all, r->exported_n, sizeof(*all), compare_names);
}

/* Builds the relay configuration of one bridge. Returns true if this host's mesh needs it. */
static bool configure_bridge(struct bridges *b, struct remote_mesh *r, struct relay_route *route,
                             struct context *c, const struct turn *t, const struct bridge *bridge)
{
    bool is_gateway =
        gateways_rank(c->catalog.members, bridge->name, &c->self) < GATEWAYS_PER_BRIDGE;
    bool has_local_caller = is_called_here(c, bridge->name);
    struct bridge_state_row status = {0};
    const struct member *self = members_get(c->catalog.members, &c->self);

    if (!bridge->row.relay_ca || ulid_is_zero(&bridge->row.cluster))
        return false;
    *route = (struct relay_route){.cluster = bridge->row.cluster, .ca = *bridge->row.relay_ca};
    if (is_gateway && relays_has_callers(&b->relays, c, t, bridge->name))
        add_remote_gateways(route, bridge, &r->mem);
    if (self && bridge_state_read(t, self, bridge->name, &status, &r->mem) && status.relays)
        add_callable_exports(r, route, c, bridge->name, bridges_exports(b, bridge->name));
    if (has_local_caller) {
        struct remote_mesh_route *to = &r->routes[r->routes_n++];

        *to = (struct remote_mesh_route){.bridge = arena_bytes(&r->mem, bridge->name),
                                         .cluster = bridge->row.cluster};
        find_local_gateways(to, c, t, &r->mem);
    }
    return has_local_caller || route->gateways_n || status.relays;
}

static void publish_config(struct bridges *b, struct endpoint_set *ep, struct context *c,
                           struct turn *t, struct remote_mesh *updated,
                           const struct effect_mesh_relay *config)
{
    struct effect effect = {.kind = EFFECT_MESH_RELAY, .mesh_relay = *config};
    struct buf text = {0};

    effect_mesh_relay_encode(&text, config);
    for (uint32_t i = 0; i < updated->routes_n; i++) {
        for (uint32_t k = 0; k < updated->routes[i].gateways_n; k++)
            buf_append(&text, updated->routes[i].gateways[k].host.data,
                       updated->routes[i].gateways[k].host.len);
    }
    uint64_t hash = hash64(buf_bytes(&text));

    keys_wipe(text.data, text.len);
    buf_deinit(&text);
    if (hash == b->relays.sent_hash) {
        remote_mesh_deinit(updated);
        return;
    }
    b->relays.sent_hash = hash;
    /* Emit the effect without waiting for pending disk writes, like the service lookups that depend on it. */
    uint64_t saved_wait = effects_wait(t->out, 0);

    effects_add(t->out, &effect);
    effects_wait(t->out, saved_wait);
    remote_mesh_republish_all(ep, c); /* The old services. */
    remote_mesh_deinit(&ep->remote_mesh);
    ep->remote_mesh = *updated;
    remote_mesh_republish_all(ep, c); /* The new services. */
}

void relays_reconcile(struct bridges *b, struct endpoint_set *ep, struct context *c, struct turn *t,
                      const struct bridge *list, uint32_t n)
{
    struct remote_mesh updated = {0};
    struct relay_route *routes = arena_array(&updated.mem, n, sizeof(*routes));
    struct effect_mesh_relay config = {.routes = routes};
    struct mesh_authority ca;
    bool is_gateway = false;

    updated.routes = arena_array(&updated.mem, n, sizeof(*updated.routes));
    for (uint32_t i = 0; i < n; i++) {
        struct relay_route *route = &routes[config.routes_n];

        if (!configure_bridge(b, &updated, route, c, t, &list[i]))
            continue;
        config.routes_n++;
        is_gateway = is_gateway || route->gateways_n || route->services_n;
    }
    updated.is_relay = config.routes_n > 0;
    if (!updated.is_relay && !ep->remote_mesh.is_relay) {
        remote_mesh_deinit(&updated);
        return;
    }
    derive_ca(&ca, b, t);
    config.cluster = t->post->cluster;
    config.secret = ca.seed;
    config.port = PORT_RELAY;
    if (is_gateway)
        config.bind = bytes_str(c->host.bind);
    publish_config(b, ep, c, t, &updated, &config);
    keys_wipe(&ca, sizeof(ca));
    keys_wipe(&config, sizeof(config));
}
