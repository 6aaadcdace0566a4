#include "formats/spec/keys/route_keys.h"

#include "core/wire/config_rules.h"
#include "core/wire/ingress_names.h"
#include "core/wire/route_loops.h"
#include "lib/base/ascii.h"

#define FIELD(type, member) .offset = offsetof(struct type, member)
#define LIST(type, member)  FIELD(type, member), .offset_n = offsetof(struct type, member##_n)
#define SUBSCHEMA(name, keys)                                                                      \
    {                                                                                              \
        name, "ingress." name ".", keys, SCHEMA_COUNT(keys)                                        \
    }

/* What the keys of a route are read into. The offsets of route_spec apply to it. */
struct route_entry {
    struct route_spec route;
    bool access_log;
};

/* A name, or a list of names. */
static void read_names(struct schema_context *c, const struct schema_key *key,
                       const struct yaml_node *node, void *field)
{
    struct route_spec *r = field;
    bool list = node->kind == YAML_LIST;
    uint32_t count = list ? node->count : 1;

    if (!count || count > ROUTE_SPEC_NAMES_MAX_ITEMS) {
        schema_refuse(c, key, node->at, "must list 1 to %u names",
                      (unsigned)ROUTE_SPEC_NAMES_MAX_ITEMS);
        return;
    }
    struct ingress_name *names = arena_array(c->mem, count, sizeof(*names));
    const struct yaml_node *item = list ? node->items : node;

    for (uint32_t i = 0; i < count; i++, item = item->next) {
        if (item->kind != YAML_TEXT || !config_rules_is_route_host(item->text)) {
            schema_refuse(c, key, item->at,
                          "must be a host name without scheme, port or path, a wildcard such as "
                          "\"*.shop.example\", \"*\", or a list of these");
            return;
        }
        names[i].host = item->text;
    }
    r->names = names;
    r->names_n = count;
}

static void read_https_redirect(struct schema_context *c, const struct schema_key *key,
                                const struct yaml_node *node, void *field)
{
    struct schema_key plain = {key->name, key->example, .type = SCHEMA_BOOL};
    struct route_spec *r = field;
    bool redirects = true;
    uint64_t status;

    if (node->kind == YAML_TEXT && ascii_read_number(node->text, UINT16_MAX, &status) && status)
        r->https_status = (uint32_t)status;
    else
        schema_read_value(c, &plain, node, &redirects);
    r->no_redirect = !redirects;
}

static void read_port(struct schema_context *c, const struct schema_key *key,
                      const struct yaml_node *node, void *field)
{
    if (node->kind != YAML_TEXT || !node->text.len)
        schema_refuse(c, key, node->at, "must be the name or number of one of the service's ports");
    else
        ((struct route_spec *)field)->port = node->text;
}

/* A map of the schema key->sub, or only the value of its first key. */
static void read_short_or_map(struct schema_context *c, const struct schema_key *key,
                              const struct yaml_node *node, void *field)
{
    struct schema_key first = key->sub->keys[0];

    first.name = key->name;
    first.example = key->example;
    if (node->kind != YAML_MAP)
        schema_read_value(c, &first, node, field);
    else if (!node->count)
        schema_refuse(c, key, node->at, "is empty");
    else
        schema_read(c, key->sub, node, field);
}

static void read_prefixes(struct schema_context *c, const struct schema_key *key,
                          const struct yaml_node *node, void *field)
{
    struct schema_key texts = {key->name,
                               key->example,
                               SCHEMA_TEXTS,
                               LIST(route_spec, rewrite.strip_prefix),
                               .max = ROUTE_REWRITE_STRIP_PREFIX_MAX,
                               .max_items = ROUTE_REWRITE_STRIP_PREFIX_MAX_ITEMS};
    struct yaml_node only = *node,
                     list = {.kind = YAML_LIST, .at = node->at, .items = &only, .count = 1};

    only.next = NULL;
    schema_read_value(c, &texts, node->kind == YAML_TEXT ? &list : node, field);
}

static void read_redirect(struct schema_context *c, const struct schema_key *key,
                          const struct yaml_node *node, struct route_redirect *r)
{
    bool map = node->kind == YAML_MAP;

    read_short_or_map(c, key, node, r);
    if (map && (!r->url.len || yaml_get(node, r->regex.len ? "url" : "replacement")))
        schema_refuse(c, key, node->at, "needs either url, or regex and replacement");
    if (!map || !yaml_get(node, "keep_path"))
        r->keep_path = !r->regex.len && !route_url_split(r->url).path.len;
}

/* A redirect, or a list of them. */
static void read_redirect_to(struct schema_context *c, const struct schema_key *key,
                             const struct yaml_node *node, void *field)
{
    struct route_spec *r = field;

    if (node->kind == YAML_LIST &&
        (!node->count || node->count > 1 + ROUTE_SPEC_EARLIER_REDIRECTS_MAX_ITEMS)) {
        schema_refuse(c, key, node->at, "must list 1 to %u redirects",
                      1u + ROUTE_SPEC_EARLIER_REDIRECTS_MAX_ITEMS);
        return;
    }
    if (node->kind == YAML_LIST) {
        struct route_redirect *earlier = arena_array(c->mem, node->count, sizeof(*earlier));

        for (node = node->items; node->next; node = node->next)
            read_redirect(c, key, node, &earlier[r->earlier_redirects_n++]);
        r->earlier_redirects = earlier;
    }
    read_redirect(c, key, node, &r->redirect_to);
}

/* The translation of a Compose file has replaced the key by now. */
static void refuse_users(struct schema_context *c, const struct schema_key *key,
                         const struct yaml_node *node, void *field)
{
    (void)key;
    (void)field;
    spec_error(
        c->errors, node->at,
        "ingress.basic_auth.users: a service file is stored unencrypted; put the users into a secret");
}

static const struct schema_key redirect_keys[] = {
    {"url", "url: shop.example", SCHEMA_TEXT, FIELD(route_redirect, url), .min = 1,
     .max = ROUTE_REDIRECT_URL_MAX},
    {"keep_path", "keep_path: false", SCHEMA_BOOL, FIELD(route_redirect, keep_path)},
    {"regex", "regex: \"//old-(.+)\"", SCHEMA_TEXT, FIELD(route_redirect, regex), .min = 1,
     .max = ROUTE_REDIRECT_REGEX_MAX},
    {"replacement", "replacement: \"//$1\"", SCHEMA_TEXT, FIELD(route_redirect, url), .min = 1,
     .max = ROUTE_REDIRECT_URL_MAX},
    {"status", "status: 301", SCHEMA_U32, FIELD(route_redirect, status), .min = 301, .max = 308},
};
static const struct schema redirect_schema = SUBSCHEMA("redirect_to", redirect_keys);

static const struct schema_key replace_keys[] = {
    {"replacement", "replacement: /new/$1", SCHEMA_TEXT, FIELD(route_rewrite, replacement),
     .min = 1, .max = ROUTE_REWRITE_REPLACEMENT_MAX, .required = true},
    {"regex", "regex: \"^/old/(.*)\"", SCHEMA_TEXT, FIELD(route_rewrite, regex), .min = 1,
     .max = ROUTE_REWRITE_REGEX_MAX},
};
static const struct schema replace_schema = SUBSCHEMA("replace_path", replace_keys);

static const struct schema_key basic_keys[] = {
    {"secret", "secret: staff", SCHEMA_TEXT, FIELD(route_basic_auth, secret), .min = 1,
     .max = ROUTE_BASIC_AUTH_SECRET_MAX, .required = true},
    {"users", "users: [\"ann:HASH\"]", SCHEMA_CUSTOM, .read = refuse_users},
    {"realm", "realm: Staging", SCHEMA_TEXT, FIELD(route_basic_auth, realm),
     .max = ROUTE_BASIC_AUTH_REALM_MAX},
    {"remove_header", "remove_header: true", SCHEMA_BOOL, FIELD(route_basic_auth, remove_header)},
    {"user_header", "user_header: X-User", SCHEMA_TEXT, FIELD(route_basic_auth, user_header),
     .max = ROUTE_BASIC_AUTH_USER_HEADER_MAX},
};
static const struct schema basic_schema = SUBSCHEMA("basic_auth", basic_keys);

static const struct schema_key forward_keys[] = {
    {"service", "service: authelia", SCHEMA_NAME, FIELD(route_forward_auth, service),
     .required = true},
    {"port", "port: 9091", SCHEMA_NAME, FIELD(route_forward_auth, port)},
    {"path", "path: /api/authz/forward-auth", SCHEMA_TEXT, FIELD(route_forward_auth, path),
     .max = ROUTE_FORWARD_AUTH_PATH_MAX},
    {"copy_headers", "copy_headers: [Remote-User]", SCHEMA_TEXTS,
     LIST(route_forward_auth, copy_headers), .max = ROUTE_FORWARD_AUTH_COPY_HEADERS_MAX,
     .max_items = ROUTE_FORWARD_AUTH_COPY_HEADERS_MAX_ITEMS},
    {"copy_cookies", "copy_cookies: [_oauth2_proxy]", SCHEMA_TEXTS,
     LIST(route_forward_auth, copy_cookies), .max = ROUTE_FORWARD_AUTH_COPY_COOKIES_MAX,
     .max_items = ROUTE_FORWARD_AUTH_COPY_COOKIES_MAX_ITEMS},
};
static const struct schema forward_schema = SUBSCHEMA("forward_auth", forward_keys);

static const struct schema_key cors_keys[] = {
    {"origins", "origins: [\"https://shop.example\"]", SCHEMA_TEXTS, LIST(route_cors, origins),
     .max = ROUTE_CORS_ORIGINS_MAX, .max_items = ROUTE_CORS_ORIGINS_MAX_ITEMS},
    {"origin_regex", "origin_regex: \"^https://[a-z]+[.]shop[.]example$\"", SCHEMA_TEXT,
     FIELD(route_cors, origin_regex), .min = 1, .max = ROUTE_CORS_ORIGIN_REGEX_MAX},
    {"methods", "methods: [GET, PUT]", SCHEMA_TEXTS, LIST(route_cors, methods),
     .max = ROUTE_CORS_METHODS_MAX, .max_items = ROUTE_CORS_METHODS_MAX_ITEMS},
    {"headers", "headers: [Authorization]", SCHEMA_TEXTS, LIST(route_cors, headers),
     .max = ROUTE_CORS_HEADERS_MAX, .max_items = ROUTE_CORS_HEADERS_MAX_ITEMS},
    {"expose_headers", "expose_headers: [ETag]", SCHEMA_TEXTS, LIST(route_cors, expose_headers),
     .max = ROUTE_CORS_EXPOSE_HEADERS_MAX, .max_items = ROUTE_CORS_EXPOSE_HEADERS_MAX_ITEMS},
    {"credentials", "credentials: true", SCHEMA_BOOL, FIELD(route_cors, credentials)},
    {"max_age", "max_age: 10m", SCHEMA_DURATION_MS, FIELD(route_cors, max_age_ms), .min = 1000,
     .max = UINT32_MAX},
};
static const struct schema cors_schema = SUBSCHEMA("cors", cors_keys);

static const struct schema_key rate_keys[] = {
    {"requests", "requests: 100", SCHEMA_U32, FIELD(route_rate_limit, requests), .min = 1,
     .max = ROUTE_RATE_MAX, .required = true},
    {"per", "per: 1m", SCHEMA_DURATION_MS, FIELD(route_rate_limit, per_ms), .min = 1,
     .max = CONFIG_RULES_DAY_MS},
    {"burst", "burst: 20", SCHEMA_U32, FIELD(route_rate_limit, burst), .min = 1,
     .max = ROUTE_RATE_MAX},
};
static const struct schema rate_schema = SUBSCHEMA("rate_limit", rate_keys);

static const struct schema_key maintenance_keys[] = {
    {"enabled", "enabled: true", SCHEMA_BOOL, FIELD(route_maintenance, enabled)},
    {"page", "page: \"Back soon\"", SCHEMA_TEXT, FIELD(route_maintenance, page),
     .max = ROUTE_MAINTENANCE_PAGE_MAX},
};
static const struct schema maintenance_schema = SUBSCHEMA("maintenance", maintenance_keys);

static const struct schema_choice matches[] = {
    {"subtree", PATH_MATCH_SUBTREE, false},
    {"prefix", PATH_MATCH_PREFIX, false},
    {"exact", PATH_MATCH_EXACT, false},
    {0},
};

static const struct schema_choice protocols[] = {
    {"http", ROUTE_PROTOCOL_HTTP, false},
    {"grpc", ROUTE_PROTOCOL_GRPC, false},
    {"http2", ROUTE_PROTOCOL_GRPC, false},
    {0},
};

static const struct schema_key route_keys[] = {
    {"host", "host: shop.example", SCHEMA_CUSTOM, .required = true, .read = read_names},
    {"path", "path: /", SCHEMA_TEXT, FIELD(route_spec, path), .min = 1, .max = ROUTE_SPEC_PATH_MAX},
    {"match", "match: exact", SCHEMA_CHOICE, FIELD(route_spec, match), .choices = matches},
    {"port", "port: 3000", SCHEMA_CUSTOM, .read = read_port},
    {"protocol", "protocol: grpc", SCHEMA_CHOICE, FIELD(route_spec, protocol),
     .choices = protocols},
    {"certificate", "certificate: shop-tls", SCHEMA_NAME, FIELD(route_spec, certificate)},
    {"access_log", "access_log: true", SCHEMA_BOOL, FIELD(route_entry, access_log)},
    {"redirect", "redirect: false", SCHEMA_CUSTOM, .read = read_https_redirect},
    {"allow_from", "allow_from: [10.0.0.0/8]", SCHEMA_TEXTS, LIST(route_spec, allow_from),
     .max = ROUTE_SPEC_ALLOW_FROM_MAX, .max_items = ROUTE_SPEC_ALLOW_FROM_MAX_ITEMS},
    {"rate_limit", "rate_limit: 100", SCHEMA_CUSTOM, FIELD(route_spec, rate_limit),
     .read = read_short_or_map, .sub = &rate_schema},
    {"cors", "cors: [\"https://shop.example\"]", SCHEMA_CUSTOM, FIELD(route_spec, cors),
     .read = read_short_or_map, .sub = &cors_schema},
    {"redirect_to", "redirect_to: www.shop.example", SCHEMA_CUSTOM, .read = read_redirect_to,
     .sub = &redirect_schema},
    {"basic_auth", "basic_auth: staff", SCHEMA_CUSTOM, FIELD(route_spec, basic_auth),
     .read = read_short_or_map, .sub = &basic_schema},
    {"forward_auth", "forward_auth: authelia", SCHEMA_CUSTOM, FIELD(route_spec, forward_auth),
     .read = read_short_or_map, .sub = &forward_schema},
    {"maintenance", "maintenance: true", SCHEMA_CUSTOM, FIELD(route_spec, maintenance),
     .read = read_short_or_map, .sub = &maintenance_schema},
    {"strip_prefix", "strip_prefix: /api", SCHEMA_CUSTOM, .read = read_prefixes},
    {"replace_path", "replace_path: /index.php", SCHEMA_CUSTOM, FIELD(route_spec, rewrite),
     .read = read_short_or_map, .sub = &replace_schema},
    {"add_prefix", "add_prefix: /app", SCHEMA_TEXT, FIELD(route_spec, rewrite.add_prefix), .min = 1,
     .max = ROUTE_REWRITE_ADD_PREFIX_MAX},
    {"request_headers", "request_headers: {X-Stage: test}", SCHEMA_PAIRS,
     LIST(route_spec, request_headers), .max_items = ROUTE_SPEC_REQUEST_HEADERS_MAX_ITEMS},
    {"response_headers", "response_headers: {X-Frame-Options: DENY}", SCHEMA_PAIRS,
     LIST(route_spec, response_headers), .max_items = ROUTE_SPEC_RESPONSE_HEADERS_MAX_ITEMS},
    {"compress", "compress: true", SCHEMA_BOOL, FIELD(route_spec, compress)},
};
const struct schema route_schema = {"ingress", "ingress.", route_keys, SCHEMA_COUNT(route_keys)};

/* A list without a map is the names of one route. */
static bool is_route_list(const struct yaml_node *node)
{
    const struct yaml_node *item = node->kind == YAML_LIST ? node->items : NULL;

    while (item && item->kind != YAML_MAP)
        item = item->next;
    return item != NULL;
}

void routes_read(struct schema_context *c, const struct schema_key *key,
                 const struct yaml_node *node, void *field)
{
    struct mesh_spec *m = &((struct service_spec *)field)->mesh;
    uint32_t count = is_route_list(node) ? node->count : 1, errors = c->errors->count;
    const struct yaml_node *item = is_route_list(node) ? node->items : node;

    if (count > MESH_SPEC_ROUTES_MAX_ITEMS) {
        schema_refuse(c, key, node->at, "has more than %u routes",
                      (unsigned)MESH_SPEC_ROUTES_MAX_ITEMS);
        return;
    }
    struct route_spec *routes = arena_array(c->mem, count, sizeof(*routes));

    for (uint32_t i = 0; i < count; i++, item = item->next) {
        const struct yaml_node *allow =
            item->kind == YAML_MAP ? yaml_get(item, "allow_from") : NULL;
        struct route_entry entry = {.route.path = bytes_str("/")};

        if (item->kind == YAML_MAP)
            schema_read(c, &route_schema, item, &entry);
        else
            read_names(c, key, item, &entry);
        if (allow && !entry.route.allow_from_n && c->errors->count == errors)
            spec_error(c->errors, allow->at,
                       "ingress.allow_from: is empty; omit it to allow all clients");
        routes[i] = entry.route;
        m->access_log |= entry.access_log;
    }
    m->routes = routes;
    m->routes_n = c->errors->count == errors ? count : 0;
}

/* ---- checks ---- */

/* The position of a route's key or, if it is absent, of the route. */
static struct spec_at locate_key(const struct yaml_node *ingress, uint32_t route, const char *key)
{
    const struct yaml_node *item = is_route_list(ingress) ? ingress->items : ingress;

    for (; route; route--)
        item = item->next;
    const struct yaml_node *value = item->kind == YAML_MAP ? yaml_get(item, key) : NULL;

    return value ? value->at : item->at;
}

/* A route without a port never inherits that of another route, which may be a protected one. */
static void resolve_ports(struct schema_context *c, struct service_spec *spec,
                          const struct yaml_node *ingress)
{
    struct mesh_spec *m = &spec->mesh;
    struct route_spec *routes = arena_array(c->mem, m->routes_n, sizeof(*routes));
    bool has_default = m->port.len || spec->ports_n < 2 || m->routes_n == 1;

    for (uint32_t i = 0; i < m->routes_n; i++) {
        const struct port_spec *port = route_find_port(spec, m->routes[i].port);
        struct spec_at at = locate_key(ingress, i, "port");
        struct route_spec *r = &routes[i];

        *r = m->routes[i];
        r->port = port ? port->name : r->port;
        if (!r->port.len && !has_default && !route_always_redirects(r))
            spec_error(c->errors, at,
                       "ingress: the service has several ports; choose one with port");
        if (!m->port.len)
            m->port = r->port;
        if (bytes_equal(r->port, m->port))
            r->port = (struct bytes){0};
        else if (r->port.len && !port)
            spec_error(c->errors, at,
                       "ingress.port: there is no port " BYTES_FMT
                       "; declare it in ports, or with expose in a Compose file",
                       BYTES_ARG(r->port));
    }
    m->routes = routes;
}

void routes_check(struct schema_context *c, struct service_spec *spec,
                  const struct yaml_node *ingress)
{
    struct mesh_spec *m = &spec->mesh;
    struct buf why = {0};

    if (!ingress || !m->routes_n)
        return;
    resolve_ports(c, spec, ingress);
    ingress_routes_simplify(m);
    struct route_problem problem = route_rules_check(m);

    if (!problem.key)
        problem = route_loops_check(m, /* lookup= */ NULL, /* arg= */ NULL);
    if (m->kind != MESH_KIND_HTTP)
        spec_error(c->errors, ingress->at, "ingress: requires mesh: http");
    else if (problem.key)
        spec_error(c->errors, locate_key(ingress, problem.route, problem.key), "ingress.%s: %s",
                   problem.key, problem.text);
    else if (!config_rules_check_ingress(m, &why))
        spec_error(c->errors, ingress->at, "%s", buf_cstr(&why));
    else if (m->path.len && !config_rules_is_path(m->path))
        spec_error(
            c->errors, ingress->at,
            "ingress.path: write the path as in a URL: / first, no ? or #, and %%20 for a space");
    buf_deinit(&why);
}

struct pair routes_position(struct bytes service, const char *file, struct spec_at at,
                            struct arena *mem)
{
    return (struct pair){
        bytes_str(arena_printf(mem, BYTES_FMT ": ingress.", BYTES_ARG(service))),
        bytes_str(arena_printf(mem, "%s:%u:%u", file, (unsigned)at.line, (unsigned)at.column))};
}
