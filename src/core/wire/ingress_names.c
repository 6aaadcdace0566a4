#include "core/wire/ingress_names.h"

#include "lib/base/ascii.h"
#include "lib/base/name_syntax.h"

#include <string.h>

/* ---- the names of a service ---- */

uint32_t ingress_names_count(const struct mesh_spec *mesh)
{
    uint32_t count = mesh->host.len && !mesh->routes_n ? 1 + mesh->extra_names_n : 0;

    for (uint32_t i = 0; i < mesh->routes_n; i++)
        count += mesh->routes[i].names_n;
    return count;
}

/* Returns the index of the route, and makes *index relative to it. */
static uint32_t locate_name(const struct mesh_spec *mesh, uint32_t *index)
{
    uint32_t route = 0;

    while (route < mesh->routes_n && *index >= mesh->routes[route].names_n)
        *index -= mesh->routes[route++].names_n;
    return route;
}

uint32_t ingress_names_route(const struct mesh_spec *mesh, uint32_t index)
{
    return locate_name(mesh, &index);
}

struct ingress_name ingress_names_get(const struct mesh_spec *mesh, uint32_t index)
{
    uint32_t route = locate_name(mesh, &index);

    if (mesh->routes_n)
        return mesh->routes[route].names[index];
    if (index)
        return mesh->extra_names[index - 1];
    return (struct ingress_name){.host = mesh->host,
                                 .name_claim = mesh->name_claim,
                                 .path_claim = mesh->path_claim,
                                 .author = mesh->author};
}

bool ingress_names_have_any(const struct mesh_spec *mesh)
{
    for (uint32_t i = 0, n = ingress_names_count(mesh); i < n; i++) {
        if (ingress_name_is_any(ingress_names_get(mesh, i).host))
            return true;
    }
    return false;
}

static void set_plain_names(struct mesh_spec *mesh, const struct ingress_name *names,
                            uint32_t count)
{
    struct ingress_name first = count ? names[0] : (struct ingress_name){0};

    mesh->host = first.host;
    mesh->name_claim = first.name_claim;
    mesh->path_claim = first.path_claim;
    mesh->author = first.author;
    mesh->extra_names = count > 1 ? names + 1 : NULL;
    mesh->extra_names_n = count > 1 ? count - 1 : 0;
}

static void copy_names(struct route_spec *r, const struct ingress_name *names, uint32_t count,
                       struct arena *mem)
{
    struct ingress_name *kept = arena_array(mem, count, sizeof(*kept));

    r->names = kept;
    r->names_n = 0;
    for (uint32_t i = 0; i < count; i++) {
        if (names[i].host.len)
            kept[r->names_n++] = names[i];
    }
}

void ingress_names_replace(struct mesh_spec *mesh, const struct ingress_name *names,
                           struct arena *mem)
{
    struct route_spec plain;
    uint32_t kept = 0;

    if (!mesh->routes_n) {
        copy_names(&plain, names, ingress_names_count(mesh), mem);
        set_plain_names(mesh, plain.names, plain.names_n);
        return;
    }
    struct route_spec *routes = arena_array(mem, mesh->routes_n, sizeof(*routes));

    for (uint32_t i = 0; i < mesh->routes_n; i++) {
        routes[kept] = mesh->routes[i];
        copy_names(&routes[kept], names, mesh->routes[i].names_n, mem);
        names += mesh->routes[i].names_n;
        kept += routes[kept].names_n > 0;
    }
    mesh->routes = routes;
    mesh->routes_n = kept;
}

/* ---- its routes ---- */

uint32_t ingress_routes_count(const struct mesh_spec *mesh)
{
    return mesh->routes_n ? mesh->routes_n : mesh->host.len > 0;
}

struct route_spec ingress_routes_get(const struct mesh_spec *mesh, uint32_t index)
{
    if (!mesh->routes_n)
        return (struct route_spec){
            .path = mesh->path, .certificate = mesh->certificate, .no_redirect = mesh->no_redirect};
    struct route_spec r = mesh->routes[index];

    r.names = NULL;
    r.names_n = 0;
    return r;
}

void ingress_routes_simplify(struct mesh_spec *mesh)
{
    if (mesh->routes_n != 1)
        return;
    struct route_spec r = ingress_routes_get(mesh, 0);
    struct mesh_spec plain = *mesh;

    plain.routes = NULL;
    plain.routes_n = 0;
    plain.path = r.path;
    plain.certificate = r.certificate;
    plain.no_redirect = r.no_redirect;
    set_plain_names(&plain, mesh->routes->names, mesh->routes->names_n);
    struct route_spec expressed = ingress_routes_get(&plain, 0);

    if (wire_equal(&route_spec_struct, &r, &expressed))
        *mesh = plain;
}

void ingress_routes_clear(struct mesh_spec *mesh)
{
    set_plain_names(mesh, /* names= */ NULL, 0);
    mesh->path = mesh->certificate = (struct bytes){0};
    mesh->no_redirect = mesh->access_log = false;
    mesh->routes = NULL;
    mesh->routes_n = 0;
    mesh->route_secrets = (struct sealed_bundle){0};
}

enum path_match route_match(const struct route_spec *r)
{
    return r->match == PATH_MATCH_PREFIX && r->path.len <= 1 ? PATH_MATCH_SUBTREE : r->match;
}

struct bytes route_path(const struct route_spec *r)
{
    struct bytes path = r->path.len ? r->path : bytes_str("/");

    while (route_match(r) == PATH_MATCH_SUBTREE && path.len && path.data[path.len - 1] == '/')
        path.len--;
    return path;
}

bool route_path_matches(struct bytes path, enum path_match match, struct bytes requested)
{
    return bytes_starts(requested, path) &&
           (requested.len == path.len || match == PATH_MATCH_PREFIX ||
            (match == PATH_MATCH_SUBTREE && requested.data[path.len] == '/'));
}

uint16_t route_port_number(const struct port_spec *port)
{
    return port->container_port ? port->container_port : port->port;
}

const struct port_spec *route_find_port(const struct service_spec *spec, struct bytes text)
{
    const struct port_spec *named = NULL;
    uint64_t number;
    bool is_number = ascii_read_number(text, UINT16_MAX, &number) && number;

    for (uint32_t i = 0; i < spec->ports_n; i++) {
        if (is_number && route_port_number(&spec->ports[i]) == number)
            return &spec->ports[i];
        if (bytes_equal(spec->ports[i].name, text))
            named = &spec->ports[i];
    }
    return named;
}

/* ---- one name ---- */

static uint8_t to_lower(uint8_t c)
{
    return c >= 'A' && c <= 'Z' ? (uint8_t)(c - 'A' + 'a') : c;
}

static struct bytes strip_trailing_dots(struct bytes host)
{
    while (host.len && host.data[host.len - 1] == '.')
        host.len--;
    return host;
}

struct bytes ingress_name_normalize(struct bytes host, struct arena *mem)
{
    host = strip_trailing_dots(host);
    uint8_t *name = arena_alloc(mem, host.len + 1);

    for (size_t k = 0; k < host.len; k++)
        name[k] = to_lower(host.data[k]);
    return bytes_of(name, host.len);
}

bool ingress_name_equal(struct bytes a, struct bytes b)
{
    size_t k = 0;

    a = strip_trailing_dots(a);
    b = strip_trailing_dots(b);
    while (a.len == b.len && k < a.len && to_lower(a.data[k]) == to_lower(b.data[k]))
        k++;
    return a.len == b.len && k == a.len;
}

bool ingress_name_is_wildcard(struct bytes host)
{
    return bytes_starts(host, bytes_str("*."));
}

bool ingress_name_is_any(struct bytes host)
{
    return bytes_equal_str(host, INGRESS_ANY_NAME);
}

struct bytes ingress_name_parent(struct bytes host)
{
    const uint8_t *dot = host.len ? memchr(host.data, '.', host.len) : NULL;

    return dot ? bytes_of(dot + 1, host.len - (size_t)(dot + 1 - host.data)) : (struct bytes){0};
}

bool ingress_name_is_in(struct bytes name, struct bytes domain)
{
    while (name.len > domain.len)
        name = ingress_name_parent(name);
    return name.len && bytes_equal(name, domain);
}

struct pair ingress_selector_tag(struct bytes selector)
{
    const uint8_t *equals = selector.len ? memchr(selector.data, '=', selector.len) : NULL;

    if (!equals)
        return (struct pair){bytes_str(HOST_NAME_TAG), selector};
    size_t len = (size_t)(equals - selector.data);

    return (struct pair){bytes_of(selector.data, len),
                         bytes_of(equals + 1, selector.len - len - 1)};
}
