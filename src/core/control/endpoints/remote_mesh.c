#include "core/control/endpoints/remote_mesh.h"

#include "core/control/common/context.h"
#include "core/control/endpoints/endpoint_set.h"
#include "core/control/endpoints/remote_calls.h"
#include "core/control/endpoints/remote_lookup.h"
#include "core/pki/mesh_identity.h"
#include "lib/base/default_ports.h"

#include <stdlib.h>
#include <string.h>

void remote_mesh_deinit(struct remote_mesh *r)
{
    arena_deinit(&r->mem);
    *r = (struct remote_mesh){0};
}

static int compare_names(const void *a, const void *b)
{
    const struct bytes *x = a, *y = b;

    return bytes_compare(*x, *y);
}

static bool is_exported(const struct remote_mesh *r, struct bytes name)
{
    return r->exported_n && bsearch(&name, r->exported, r->exported_n, sizeof(name), compare_names);
}

static const struct remote_mesh_route *find_route(const struct remote_mesh *r, struct bytes bridge)
{
    uint32_t i = 0;

    while (i < r->routes_n && !bytes_equal(r->routes[i].bridge, bridge))
        i++;
    return i < r->routes_n ? &r->routes[i] : NULL;
}

/* Returns SERVICE.TO.gate.TO.mesh.kith, as defined in src/core/mesh/mesh_relay.h. */
static struct bytes relay_server_name(struct bytes service, const struct ulid *to,
                                      struct arena *mem)
{
    struct buf text = {0};

    buf_append(&text, service.data, service.len);
    buf_byte(&text, '.');
    mesh_identity_write_name(&text, &(struct mesh_identity){bytes_str("gate"), *to, 0}, to);
    struct bytes ret = arena_bytes(mem, buf_bytes(&text));

    buf_deinit(&text);
    return ret;
}

static const struct lookup_endpoint *list_gateways(const struct remote_mesh_route *route,
                                                   struct arena *mem)
{
    struct lookup_endpoint *list = arena_array(mem, route->gateways_n, sizeof(*list));

    for (uint32_t i = 0; i < route->gateways_n; i++)
        list[i] = (struct lookup_endpoint){.instance = route->gateways[i].node,
                                           .addr = route->gateways[i].host,
                                           .port = PORT_RELAY,
                                           .weight = LOOKUP_WEIGHT,
                                           .registration = route->bridge};
    return list;
}

/* The service is not in the mesh on its own hosts, so its endpoints are treated like registrations. */
static const struct lookup_endpoint *
list_unmeshed(const struct catalog *c, const struct lookup_service *entry, struct arena *mem)
{
    const struct service *s = catalog_find(c, entry->name);
    const struct service_spec *spec = s ? serving_spec(c, s) : NULL;
    struct lookup_endpoint *list = arena_array(mem, entry->endpoints_n, sizeof(*list));

    for (uint32_t i = 0; i < entry->endpoints_n; i++) {
        list[i] = entry->endpoints[i];
        if (!remote_calls_exports_endpoint(spec, &list[i]))
            list[i].port = 0; /* yields no server */
        list[i].registration = entry->name;
    }
    return list;
}

/* ret->gateways lists the endpoints that the mesh uses instead of those of the lookup entry. */
bool remote_mesh_fill_entry(const struct endpoint_set *ep, const struct context *c,
                            const struct turn *t, const struct lookup_service *entry,
                            struct lookup_mesh *ret, struct arena *mem)
{
    const struct remote_mesh *r = &ep->remote_mesh;
    struct bytes name = entry->name;
    const uint8_t *at = name.len ? memchr(name.data, '@', name.len) : NULL;

    *ret = (struct lookup_mesh){.service = name, .spec = {.kind = MESH_KIND_TCP}};
    if (!at) {
        if (!is_exported(r, name))
            return false;
        ret->address = mesh_address_of(c->mesh_addrs, name, mem);
        ret->gateways = list_unmeshed(&c->catalog, entry, mem);
        ret->gateways_n = entry->endpoints_n;
        return true;
    }
    struct bytes service = bytes_of(name.data, (size_t)(at - name.data));
    const struct remote_mesh_route *route =
        find_route(r, bytes_of(at + 1, name.len - service.len - 1));

    if (!route || !mesh_has_number(c->mesh_addrs, name))
        return false;
    ret->address = mesh_address_of(c->mesh_addrs, name, mem);
    ret->relay = relay_server_name(service, &route->cluster, mem);
    ret->gateways = list_gateways(route, mem);
    ret->gateways_n = route->gateways_n;
    if (remote_lookup_mesh_kind(t, name) == MESH_KIND_HTTP)
        ret->spec.kind = MESH_KIND_HTTP;
    return true;
}

/* Lists only this cluster's endpoints. Lookups may contain remote ones instead, but the mesh reaches those through
 * gateways. */
static void list_local_endpoints(const struct endpoint_set *ep, const struct context *c,
                                 struct lookup_mesh *ret, struct arena *mem)
{
    /* A placeholder: without a port, it yields no server. */
    static const struct lookup_endpoint placeholder;
    struct lookup_service service;

    (void)discovery_find_service(ep, c, ret->service, &service, mem);
    ret->gateways = service.endpoints_n ? service.endpoints : &placeholder;
    ret->gateways_n = service.endpoints_n ? service.endpoints_n : 1;
}

void remote_mesh_set_fallback(const struct endpoint_set *ep, const struct context *c,
                              const struct turn *t, const struct service_spec *spec,
                              struct lookup_mesh *ret, struct arena *mem)
{
    struct bytes first = {0};

    if (!spec->remote.failover_n)
        return;
    list_local_endpoints(ep, c, ret, mem);
    if (!ret->spec.fallback.len && !ret->spec.fallback_response.status)
        first = failover_first_target(ep, t, spec, mem);
    /* This assigns the remote service an address. */
    if (!first.len || !mesh_ensure_number(c->mesh_addrs, first))
        return;
    char *name = arena_str(mem, first);

    name[spec->name.len] = ':'; /* The form that HAProxy uses: see src/core/mesh/mesh_relay.h. */
    ret->spec.fallback = bytes_str(name);
}

void remote_mesh_republish_all(struct endpoint_set *ep, const struct context *c)
{
    struct bytes name = {0};

    while ((name = mesh_addresses_next(c->mesh_addrs, name)).len) {
        if (memchr(name.data, '@', name.len))
            lookup_changes_add_name(&ep->discovery.changes, name);
    }
    for (uint32_t i = 0; i < ep->remote_mesh.exported_n; i++)
        lookup_changes_add_name(&ep->discovery.changes, ep->remote_mesh.exported[i]);
}

bool remote_mesh_republish_new(struct endpoint_set *ep, const struct context *c)
{
    struct bytes name = {0};
    bool any = false;

    if (!mesh_addresses_has_unsaved(c->mesh_addrs))
        return false;
    while ((name = mesh_addresses_next(c->mesh_addrs, name)).len) {
        if (!memchr(name.data, '@', name.len))
            continue;
        lookup_changes_add_name(&ep->discovery.changes, name);
        any = true;
    }
    return any;
}
