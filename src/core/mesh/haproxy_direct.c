#include "core/mesh/haproxy_direct.h"

#include "core/mesh/haproxy_config.h"
#include "core/mesh/haproxy_route.h"
#include "core/wire/ingress_names.h"

#define DIRECT_MAP "direct.map" /* the backend of a route, and that of its service */
#define LINES      ".lines"     /* counts each service's log lines, so that lost ones are noticed */

/* `http-request allow` skips the remaining rules of the frontend. After version 2.6, the first request of a connection
 * needs the route's backend: see HTTP1_REUSE in haproxy_route.c. */
#define SELECT                                                                                     \
    "  .if version_atleast(2.7)\n  http-request allow if { http_first_req }\n  .endif\n"           \
    "  http-request allow if { stopping } || { var(txn.secure) -m found }\n"                       \
    "  http-request set-var(txn.service) var(txn.route),map_str(" DIRECT_MAP ")\n"                 \
    "  http-request allow unless { var(txn.service),nbsrv -m int gt 0 }\n"                         \
    "  http-request set-var(txn.direct) var(txn.service)\n"                                        \
    "  http-request set-var(txn.route) var(txn.service)\n"                                         \
    "  http-request track-sc2 var(txn.service) table " LINES "\n"                                  \
    "  http-request set-log-level info\n"

/* Lists the fields that are harmless, so that a rule which is added later is not skipped. */
static bool has_rules(const struct route_spec *r)
{
    struct route_spec plain = {.path = r->path,
                               .match = r->match,
                               .protocol = r->protocol,
                               .certificate = r->certificate,
                               .no_redirect = r->no_redirect,
                               .https_status = r->https_status};

    return !wire_equal(&route_spec_struct, r, &plain);
}

/* Its other routes must then remove the headers that name the user. */
static bool authenticates(const struct mesh_spec *spec)
{
    for (uint32_t i = 0; i < spec->routes_n; i++) {
        if (spec->routes[i].basic_auth.secret.len || spec->routes[i].forward_auth.service.len)
            return true;
    }
    return false;
}

static bool allows_direct(const struct mesh_service *s)
{
    const struct mesh_spec *spec = &s->spec;

    return !spec->traffic_n && !spec->fallback_response.stale_ms && !spec->access_log &&
           spec->balance != BALANCING_HASH && !authenticates(spec) && haproxy_route_is_served(s);
}

void haproxy_direct_write_rules(struct buf *out, struct mesh *m)
{
    struct mesh_service *s;
    bool has_protected = false;

    TREE_FOREACH (s, mesh_services, &m->services)
        has_protected = has_protected || (haproxy_route_has_protected(s) && allows_direct(s));
    buf_str(out, SELECT);
    buf_str(out, has_protected ? HAPROXY_SINGLE_HOST : "");
    haproxy_write_request_rules(out, m);
}

void haproxy_direct_write_table(struct buf *out)
{
    buf_str(out, "backend " LINES "\n  stick-table type string len 64 size 100k store gpc0\n");
}

void haproxy_direct_add_files(struct haproxy_files *f, struct mesh *m)
{
    struct mesh_service *s;
    struct arena mem = {0};
    struct buf map = {0};

    TREE_FOREACH (s, mesh_services, &m->services) {
        for (uint32_t i = 0, n = allows_direct(s) ? ingress_routes_count(&s->spec) : 0; i < n;
             i++) {
            struct route_spec r = ingress_routes_get(&s->spec, i);

            if (!has_rules(&r))
                buf_printf(&map, "%s " BYTES_FMT "\n", haproxy_route_backend(s, i, &mem),
                           BYTES_ARG(s->name));
        }
    }
    haproxy_files_add(f, DIRECT_MAP, &map);
    buf_deinit(&map);
    arena_deinit(&mem);
}
