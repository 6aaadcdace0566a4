#include "core/mesh/haproxy_auth.h"

#include "core/mesh/haproxy_config.h"
#include "core/wire/htpasswd.h"
#include "core/wire/ingress_names.h"
#include "lib/base/ascii.h"

#define USERS_MAP "users.map" /* HEX_OF_USER@LIST, and COST_MS:HASH */

#define UNAVAILABLE                                                                                \
    "  http-request return status 503 content-type text/plain string \"authentication is unavailable\\n\""

extern const char haproxy_auth_script[];

bool haproxy_auth_is_used(const struct mesh *m)
{
    struct mesh_service *s;

    TREE_FOREACH (s, mesh_services, (struct mesh_services *)(uintptr_t)&m->services) {
        for (uint32_t i = 0; i < s->spec.routes_n; i++) {
            if (s->spec.routes[i].basic_auth.secret.len ||
                s->spec.routes[i].forward_auth.service.len)
                return true;
        }
    }
    return false;
}

bool haproxy_auth_is_asked(const struct mesh *m, const struct mesh_service *target)
{
    struct mesh_service *s;

    TREE_FOREACH (s, mesh_services, (struct mesh_services *)(uintptr_t)&m->services) {
        for (uint32_t i = 0; i < s->spec.routes_n; i++) {
            if (bytes_equal(s->spec.routes[i].forward_auth.service, target->name))
                return true;
        }
    }
    return false;
}

/* ---- basic authentication ---- */

/* Routes with the same users share the list of the first. A list is named SERVICE.NUMBER. */
static unsigned list_number(const struct mesh_service *s, uint32_t route)
{
    unsigned first = 0;

    while (!bytes_equal(s->passwords[first], s->passwords[route]))
        first++;
    return first;
}

void haproxy_auth_write_users(struct buf *out, const struct mesh_service *s)
{
    for (unsigned i = 0; i < s->spec.routes_n; i++) {
        struct htpasswd_reader r = {.rest = s->passwords[i]};
        struct htpasswd_user user;

        if (!r.rest.len || list_number(s, i) != i)
            continue;
        buf_printf(out, "userlist " BYTES_FMT ".%u\n", BYTES_ARG(s->name), i);
        while (htpasswd_next(&r, &user)) {
            if (!user.uses_crypt)
                continue;
            buf_str(out, "  user ");
            haproxy_quote(out, user.name);
            buf_str(out, " password ");
            haproxy_quote(out, user.hash);
            buf_byte(out, '\n');
        }
    }
}

static void write_user_map(struct buf *out, const struct mesh_service *s, unsigned list)
{
    struct htpasswd_reader r = {.rest = s->passwords[list]};
    struct htpasswd_user user;

    while (htpasswd_next(&r, &user)) {
        ascii_print_hex(out, user.name);
        buf_printf(out, "@" BYTES_FMT ".%u %u:" BYTES_FMT "\n", BYTES_ARG(s->name), list,
                   (unsigned)user.cost_ms, BYTES_ARG(user.hash));
    }
}

/* Unused files are emptied, so that no hashes stay behind. */
void haproxy_auth_add_files(struct haproxy_files *f, struct mesh *m)
{
    struct mesh_service *s;
    struct buf text = {0};

    buf_str(&text, haproxy_auth_is_used(m) ? haproxy_auth_script : "");
    haproxy_files_add(f, HAPROXY_AUTH_SCRIPT, &text);
    TREE_FOREACH (s, mesh_services, &m->services) {
        for (unsigned i = 0; m->ingress.configured && i < s->spec.routes_n; i++) {
            if (list_number(s, i) == i)
                write_user_map(&text, s, i);
        }
    }
    haproxy_files_add(f, USERS_MAP, &text);
    buf_deinit(&text);
}

/* An unknown user gets the cost of the first one, and no hash. */
static void write_basic_auth(struct buf *out, const struct mesh_service *s, uint32_t route)
{
    const struct route_basic_auth *auth = &s->spec.routes[route].basic_auth;
    struct htpasswd_reader r = {.rest = s->passwords[route]};
    struct htpasswd_user first;

    if (!htpasswd_next(&r, &first)) {
        buf_str(out, UNAVAILABLE " if TRUE\n");
        return;
    }
    buf_printf(
        out,
        "  http-request set-var(txn.account) http_auth_user,hex,lower,concat(@" BYTES_FMT
        ".%u),map_str(" USERS_MAP ",%u:) if { req.fhdr_cnt(authorization) eq 1 }\n"
        "  http-request set-var(txn.network) var(txn.client),ipmask(32,64)\n"
        "  .if feature(LUA)\n"
        "  http-request lua.kith_basic_auth " BYTES_FMT ".%u if { var(txn.account) -m found }\n"
        "  .endif\n"
        "  http-request return status 401 content-type text/plain string \"Unauthorized\\n\" hdr www-authenticate 'Basic realm=\"'",
        BYTES_ARG(s->name), list_number(s, route), (unsigned)first.cost_ms, BYTES_ARG(s->name),
        list_number(s, route));
    haproxy_quote_format(out, auth->realm.len ? auth->realm : bytes_str("Restricted"));
    buf_str(out, "'\"' unless { var(txn.user) -m found }\n");
    if (auth->remove_header)
        buf_str(out, "  http-request del-header authorization\n");
    if (auth->user_header.len)
        buf_printf(out, "  http-request set-header " BYTES_FMT " %%[var(txn.user)]\n",
                   BYTES_ARG(auth->user_header));
}

/* ---- forward authentication ---- */

/* Returns where `s` reaches the service; empty if that is gone, or now has another port in the mesh. */
static struct bytes find_auth_address(const struct mesh *m, const struct mesh_service *s,
                                      const struct route_forward_auth *auth)
{
    const struct mesh_service *target = mesh_find(m, auth->service);
    uint64_t number;

    if (!target || target->spec.kind != MESH_KIND_HTTP)
        return (struct bytes){0};
    if (auth->port.len && !bytes_equal(auth->port, target->spec.port) &&
        !(ascii_read_number(auth->port, UINT16_MAX, &number) && number == target->port_number))
        return (struct bytes){0};
    for (uint32_t i = 0; i < target->callers_n; i++) {
        if (bytes_equal(target->callers[i].key, s->name))
            return target->callers[i].value;
    }
    return target->address;
}

static void write_forward_auth(struct buf *out, const struct route_forward_auth *auth,
                               struct bytes address)
{
    if (address.len) {
        buf_printf(out,
                   "  .if feature(LUA)\n  http-request lua.kith_forward_auth " BYTES_FMT
                   " " BYTES_FMT " ",
                   BYTES_ARG(address), BYTES_ARG(auth->service));
        haproxy_quote(out, auth->path.len ? auth->path : bytes_str("/"));
        buf_str(out, " ,");
        for (uint32_t i = 0; i < auth->copy_headers_n; i++)
            buf_printf(out, BYTES_FMT ",", BYTES_ARG(auth->copy_headers[i]));
        buf_str(out, " ,");
        for (uint32_t i = 0; i < auth->copy_cookies_n; i++)
            buf_printf(out, BYTES_FMT ",", BYTES_ARG(auth->copy_cookies[i]));
        buf_str(out,
                auth->copy_cookies_n
                    ? "\n  http-response lua.kith_return_cookies if { var(txn.cookies) -m found }"
                    : "");
        buf_str(out, "\n  .endif\n");
    }
    buf_str(out, UNAVAILABLE " unless { var(txn.admitted) -m found }\n");
}

/* ---- headers that tell the service who the client is ---- */

/* CGI and WSGI servers read Remote_User as Remote-User. Credentials stay, because their receiver verifies them. */
static void add_header_pattern(struct buf *pattern, struct bytes name)
{
    if (!name.len || ingress_name_equal(name, bytes_str("authorization")) ||
        ingress_name_equal(name, bytes_str("proxy-authorization")) ||
        ingress_name_equal(name, bytes_str("cookie")))
        return;
    buf_str(pattern, pattern->len ? "|" : "");
    for (size_t i = 0; i < name.len; i++)
        buf_byte(pattern, ascii_is_alnum(name.data[i]) ? name.data[i] : '.');
}

/* The service trusts these headers on its open routes too. */
static void write_identity_removal(struct buf *out, const struct mesh_spec *spec)
{
    struct buf pattern = {0};

    for (const struct route_spec *r = spec->routes; r < spec->routes + spec->routes_n; r++) {
        add_header_pattern(&pattern, r->basic_auth.user_header);
        for (uint32_t i = 0; i < r->forward_auth.copy_headers_n; i++)
            add_header_pattern(&pattern, r->forward_auth.copy_headers[i]);
        if (pattern.len)
            buf_printf(out, "  http-request del-header '(?i)^(?:%s)$' -m reg\n",
                       buf_cstr(&pattern));
        buf_reset(&pattern);
    }
    buf_deinit(&pattern);
}

void haproxy_auth_write_rules(struct buf *out, const struct mesh *m, const struct mesh_service *s,
                              uint32_t route)
{
    const struct route_spec *r = &s->spec.routes[route];

    write_identity_removal(out, &s->spec);
    if (r->basic_auth.secret.len)
        write_basic_auth(out, s, route);
    if (r->forward_auth.service.len)
        write_forward_auth(out, &r->forward_auth, find_auth_address(m, s, &r->forward_auth));
}

/* ---- problems ---- */

static const char *find_route_problem(const struct mesh *m, const struct mesh_service *s,
                                      uint32_t route)
{
    const struct route_spec *r = &s->spec.routes[route];
    struct htpasswd_reader reader = {.rest = s->passwords[route]};
    struct htpasswd_user user;

    if (r->basic_auth.secret.len && !htpasswd_next(&reader, &user))
        return "the secret of basic_auth is unavailable, or has no usable line";
    if (r->forward_auth.service.len && !find_auth_address(m, s, &r->forward_auth).len)
        return "the service of forward_auth is not in the mesh with that port";
    return NULL;
}

struct bytes haproxy_auth_find_problem(const struct mesh *m, struct arena *mem)
{
    struct mesh_service *s;

    TREE_FOREACH (s, mesh_services, (struct mesh_services *)(uintptr_t)&m->services) {
        for (uint32_t i = 0; m->ingress.configured && i < s->spec.routes_n; i++) {
            const char *problem = find_route_problem(m, s, i);

            if (problem && s->spec.routes[i].names_n)
                return bytes_str(arena_printf(mem, "a route of " BYTES_FMT " admits nobody: %s",
                                              BYTES_ARG(s->spec.routes[i].names->host), problem));
        }
    }
    return (struct bytes){0};
}
