#include "formats/spec/keys/mesh_keys.h"

#include "core/wire/config_rules.h"
#include "core/wire/ingress_names.h"
#include "formats/spec/keys/route_keys.h"
#include "formats/spec/units.h"
#include "formats/spec/yaml_write.h"

static const struct {
    const char *name;
    enum balancing balance;
} balances[] = {
    {"adaptive", BALANCING_ADAPTIVE},           {"round-robin", BALANCING_ROUND_ROBIN},
    {"weighted", BALANCING_WEIGHTED},           {"least-connections", BALANCING_LEAST_CONNECTIONS},
    {"response-time", BALANCING_RESPONSE_TIME}, {"hash", BALANCING_HASH},
};

static void read_kind(struct mesh_spec *m, struct bytes text)
{
    m->http2 = bytes_equal_str(text, "http2") || bytes_equal_str(text, "grpc");
    m->https = bytes_equal_str(text, "https");
    m->kind = bytes_equal_str(text, "http") || m->http2 || m->https ? MESH_KIND_HTTP
              : bytes_equal_str(text, "tcp")                        ? MESH_KIND_TCP
                                                                    : MESH_KIND_NONE;
}

static const char *kind_name(const struct mesh_spec *m)
{
    return m->kind == MESH_KIND_TCP ? "tcp" : m->http2 ? "http2" : m->https ? "https" : "http";
}

void mesh_read(struct schema_context *c, const struct schema_key *key, const struct yaml_node *node,
               void *field)
{
    struct mesh_spec *m = &((struct service_spec *)field)->mesh;
    const struct yaml_node *port = node->kind == YAML_MAP ? node->items : NULL;

    if (node->kind == YAML_TEXT)
        read_kind(m, node->text);
    else if (port && !port->next && port->kind == YAML_TEXT && schema_is_name(port->text)) {
        read_kind(m, port->key);
        m->port = port->text;
    }
    if (m->kind == MESH_KIND_NONE)
        schema_refuse(
            c, key, node->at,
            "must be http, https, http2, grpc or tcp, or {http: PORT} with the name of one of "
            "the service's ports");
}

static bool read_hash_key(struct mesh_spec *m, const struct yaml_node *by)
{
    if (!by || by->next || by->kind != YAML_TEXT || !config_rules_is_token(by->text))
        return false;
    m->balance = BALANCING_HASH;
    if (bytes_equal_str(by->key, "header"))
        m->header = by->text;
    else if (bytes_equal_str(by->key, "cookie"))
        m->cookie = by->text;
    else
        return false;
    return true;
}

void mesh_read_balance(struct schema_context *c, const struct schema_key *key,
                       const struct yaml_node *node, void *field)
{
    struct mesh_spec *m = &((struct service_spec *)field)->mesh;

    for (size_t i = 0; i < SCHEMA_COUNT(balances) && node->kind == YAML_TEXT; i++) {
        if (bytes_equal_str(node->text, balances[i].name)) {
            m->balance = balances[i].balance;
            return;
        }
    }
    if (node->kind != YAML_MAP || !read_hash_key(m, node->items))
        schema_refuse(c, key, node->at,
                      "must be adaptive, round-robin, weighted, least-connections, response-time, "
                      "hash, {header: NAME} or {cookie: NAME}");
}

static const struct schema_choice same_sites[] = {
    {"lax", COOKIE_SAME_SITE_LAX, false},
    {"strict", COOKIE_SAME_SITE_STRICT, false},
    {"none", COOKIE_SAME_SITE_NONE, false},
    {0},
};

static const struct schema_key sticky_keys[] = {
    {"cookie", "cookie: replica", SCHEMA_TEXT, .offset = offsetof(struct mesh_sticky, cookie),
     .min = 1, .max = MESH_STICKY_COOKIE_MAX},
    {"secure", "secure: true", SCHEMA_BOOL, .offset = offsetof(struct mesh_sticky, secure)},
    {"same_site", "same_site: lax", SCHEMA_CHOICE,
     .offset = offsetof(struct mesh_sticky, same_site), .choices = same_sites},
    {"max_age", "max_age: 8h", SCHEMA_DURATION_MS,
     .offset = offsetof(struct mesh_sticky, max_age_ms), .min = 1000, .max = UINT32_MAX},
};
const struct schema mesh_sticky_schema = {"sticky", "sticky.", sticky_keys,
                                          SCHEMA_COUNT(sticky_keys)};

void mesh_read_sticky(struct schema_context *c, const struct schema_key *key,
                      const struct yaml_node *node, void *field)
{
    struct mesh_sticky *sticky = &((struct service_spec *)field)->mesh.sticky;

    sticky->enabled = node->kind == YAML_MAP;
    if (sticky->enabled)
        schema_read(c, &mesh_sticky_schema, node, sticky);
    else
        schema_read_value(c, &(struct schema_key){key->name, key->example, .type = SCHEMA_BOOL},
                          node, &sticky->enabled);
}

const struct schema_choice mesh_client_closes[] = {
    {"abort", CLIENT_CLOSE_ABORT, false},
    {"finish", CLIENT_CLOSE_FINISH, false},
    {0},
};

#define ALL_PPM 1000000u

static void read_status(struct schema_context *c, const struct schema_key *key,
                        const struct yaml_node *node, void *field)
{
    uint64_t status;

    if (!schema_expect(c, key, node, YAML_TEXT))
        return;
    if (units_parse_uint(node->text, &status) || status < CONFIG_RULES_STATUS_MIN ||
        status > CONFIG_RULES_STATUS_MAX)
        schema_refuse(c, key, node->at, "must be an HTTP status from 200 to 599");
    else
        ((struct mesh_fallback_response *)field)->status = (uint16_t)status;
}

static const struct schema_key response_keys[] = {
    {"status", "status: 503", SCHEMA_CUSTOM, .read = read_status},
    {"text", "text: \"back soon\"", SCHEMA_TEXT,
     .offset = offsetof(struct mesh_fallback_response, text),
     .max = MESH_FALLBACK_RESPONSE_TEXT_MAX},
    {"type", "type: application/json", SCHEMA_TEXT,
     .offset = offsetof(struct mesh_fallback_response, type), .min = 1,
     .max = MESH_FALLBACK_RESPONSE_TYPE_MAX},
    {"stale", "stale: 1h", SCHEMA_DURATION_MS,
     .offset = offsetof(struct mesh_fallback_response, stale_ms), .min = 1000,
     .max = CONFIG_RULES_DAY_MS},
};
const struct schema mesh_fallback_schema = {"a response", "fallback.", response_keys,
                                            SCHEMA_COUNT(response_keys)};

void mesh_read_fallback(struct schema_context *c, const struct schema_key *key,
                        const struct yaml_node *node, void *field)
{
    struct mesh_spec *m = &((struct service_spec *)field)->mesh;

    if (node->kind == YAML_MAP) {
        m->fallback_response.status = 503;
        schema_read(c, &mesh_fallback_schema, node, &m->fallback_response);
        if (m->fallback_response.stale_ms && m->fallback_response.status != 503)
            schema_refuse(c, key, node->at, "must have status 503 if stale is set");
    } else if (node->kind == YAML_TEXT && schema_is_name(node->text)) {
        m->fallback = node->text;
    } else {
        schema_refuse(c, key, node->at, "must be a service or a response");
    }
}

void mesh_read_traffic(struct schema_context *c, const struct schema_key *key,
                       const struct yaml_node *node, void *field)
{
    struct mesh_spec *m = &((struct service_spec *)field)->mesh;
    uint32_t total_ppm = 0;

    if (!schema_expect(c, key, node, YAML_MAP))
        return;
    if (node->count > key->max_items) {
        schema_refuse(c, key, node->at, "has more than %u items", key->max_items);
        return;
    }
    struct mesh_split *shares = arena_array(c->mem, node->count, sizeof(*shares));

    for (const struct yaml_node *item = node->items; item; item = item->next) {
        struct mesh_split *share = &shares[m->traffic_n++];

        share->tag = item->key;
        if (item->kind != YAML_TEXT || units_parse_percent(item->text, &share->ppm) ||
            item->key.len > MESH_SPLIT_TAG_MAX || !item->key.len)
            schema_refuse(c, key, item->at, "must be a percentage of the requests, up to 100 %%");
        total_ppm += share->ppm;
    }
    if (total_ppm > ALL_PPM)
        schema_refuse(c, key, node->at, "adds up to more than 100 %%");
    m->traffic = shares;
}

static bool has_port(const struct service_spec *spec, struct bytes name)
{
    uint32_t i = 0;

    while (i < spec->ports_n && !bytes_equal(spec->ports[i].name, name))
        i++;
    return i < spec->ports_n;
}

/* `key` is mesh, or the ingress that implies it. */
static void check_port(struct schema_context *c, struct service_spec *spec,
                       const struct yaml_node *key)
{
    struct mesh_spec *m = &spec->mesh;
    struct buf names = {0};

    for (uint32_t i = 0; i < spec->ports_n; i++)
        buf_printf(&names, "%s" BYTES_FMT, i ? ", " : "", BYTES_ARG(spec->ports[i].name));
    if (!m->port.len && spec->ports_n == 1)
        m->port = spec->ports[0].name;
    if (!m->port.len && spec->ports_n)
        spec_error(c->errors, key->at,
                   BYTES_FMT
                   ": the service has several ports (%s); choose one with %smesh: {%s: NAME}",
                   BYTES_ARG(key->key), buf_cstr(&names),
                   ingress_routes_count(m) ? "ingress.port or " : "", kind_name(m));
    else if (!m->port.len)
        spec_error(
            c->errors, key->at,
            BYTES_FMT
            ": the service has no port; declare one in ports, or with expose in a Compose file",
            BYTES_ARG(key->key));
    else if (!has_port(spec, m->port))
        spec_error(c->errors, key->at,
                   BYTES_FMT ": there is no port " BYTES_FMT
                             "; declare it in ports, or with expose in a Compose file%s%s",
                   BYTES_ARG(key->key), BYTES_ARG(m->port), names.len ? ", or choose one of " : "",
                   buf_cstr(&names));
    buf_deinit(&names);
}

void mesh_check(struct schema_context *c, struct service_spec *spec,
                const struct yaml_node *document)
{
    static const char *const mesh_only_keys[] = {
        "balance", "fallback",    "traffic", "allow",        "shed_load", "answer_timeout",
        "promote", "require_tls", "sticky",  "client_close", "duplex"};
    const struct yaml_node *mesh = yaml_get(document, "mesh"),
                           *balance = yaml_get(document, "balance"),
                           *allow = yaml_get(document, "allow"),
                           *ingress = yaml_get(document, "ingress");
    struct mesh_spec *m = &spec->mesh;

    if (!mesh && (mesh = ingress) != NULL)
        m->kind = MESH_KIND_HTTP;
    for (size_t i = 0; !mesh && i < SCHEMA_COUNT(mesh_only_keys); i++) {
        const struct yaml_node *other = yaml_get(document, mesh_only_keys[i]);

        if (other)
            spec_error(c->errors, other->at,
                       "%s: applies only to services in the mesh; write mesh: http",
                       mesh_only_keys[i]);
    }
    if (!mesh || m->kind == MESH_KIND_NONE)
        return;
    if (allow && allow->kind == YAML_LIST && !allow->count)
        spec_error(c->errors, allow->at, "allow: is empty; omit it to allow all callers");
    routes_check(c, spec, ingress);
    if (m->promote_ms && m->traffic_n != 1)
        spec_error(c->errors, mesh->at,
                   "promote: requires exactly one canary; write traffic: {NAME: 10 %%}");
    if (!ingress || ingress_routes_count(m)) /* a route with an error may have named the port */
        check_port(c, spec, mesh);
    if (m->fallback.len && bytes_equal(m->fallback, spec->name))
        spec_error(c->errors, yaml_locate(document, "fallback"),
                   "fallback: must be another service, or a response");
    if (m->kind == MESH_KIND_TCP && (m->header.len || m->cookie.len))
        spec_error(c->errors, balance->at,
                   "balance: headers and cookies require mesh: http; write hash");
    if (m->kind == MESH_KIND_TCP && m->response_timeout_ms)
        spec_error(c->errors, mesh->at, "answer_timeout: requires mesh: http");
    if (m->kind == MESH_KIND_TCP && m->fallback_response.status)
        spec_error(c->errors, mesh->at,
                   "fallback: a fixed response requires mesh: http; name a service instead");
}

static void write_fallback(struct buf *out, const struct mesh_spec *m)
{
    if (m->fallback.len)
        buf_printf(out, "fallback: " BYTES_FMT "\n", BYTES_ARG(m->fallback));
    if (!m->fallback_response.status)
        return;
    buf_printf(out, "fallback: {status: %u", m->fallback_response.status);
    if (m->fallback_response.text.len) {
        buf_str(out, ", text: ");
        yaml_write(out, m->fallback_response.text);
    }
    if (m->fallback_response.type.len) {
        buf_str(out, ", type: ");
        yaml_write(out, m->fallback_response.type);
    }
    if (m->fallback_response.stale_ms)
        buf_printf(out, ", stale: %ums", (unsigned)m->fallback_response.stale_ms);
    buf_str(out, "}\n");
}

static void write_traffic(struct buf *out, const struct mesh_spec *m)
{
    for (uint32_t i = 0; i < m->traffic_n; i++) {
        buf_str(out, i ? ", " : "traffic: {");
        yaml_write(out, m->traffic[i].tag);
        buf_str(out, ": ");
        units_print_percent(out, m->traffic[i].ppm);
    }
    if (m->traffic_n)
        buf_str(out, "}\n");
    if (m->promote_ms)
        buf_printf(out, "promote: %ums\n", (unsigned)m->promote_ms);
}

static void write_sticky(struct buf *out, const struct mesh_sticky *sticky)
{
    if (!sticky->enabled)
        return;
    buf_printf(out, "sticky: {secure: %s", sticky->secure ? "true" : "false");
    if (sticky->cookie.len) {
        buf_str(out, ", cookie: ");
        yaml_write(out, sticky->cookie);
    }
    if (sticky->same_site)
        buf_printf(out, ", same_site: %s", cookie_same_site_name(sticky->same_site));
    if (sticky->max_age_ms)
        buf_printf(out, ", max_age: %ums", (unsigned)sticky->max_age_ms);
    buf_str(out, "}\n");
}

void mesh_write(struct buf *out, const struct mesh_spec *m)
{
    if (m->kind == MESH_KIND_NONE)
        return;
    buf_printf(out, "mesh: {%s: " BYTES_FMT "}\n", kind_name(m), BYTES_ARG(m->port));
    write_fallback(out, m);
    write_traffic(out, m);
    for (uint32_t i = 0; i < m->allow_n; i++) {
        buf_str(out, i ? ", " : "allow: [");
        yaml_write(out, m->allow[i]);
    }
    if (m->allow_n)
        buf_str(out, "]\n");
    if (m->sheds_load)
        buf_str(out, "shed_load: true\n");
    if (m->duplex)
        buf_str(out, "duplex: true\n");
    if (m->require_tls)
        buf_str(out, "require_tls: true\n");
    if (m->response_timeout_ms)
        buf_printf(out, "answer_timeout: %ums\n", (unsigned)m->response_timeout_ms);
    if (m->client_close)
        buf_printf(out, "client_close: %s\n", client_close_name(m->client_close));
    write_sticky(out, &m->sticky);
    routes_write(out, m);
    if (m->header.len)
        buf_printf(out, "balance: {header: \"" BYTES_FMT "\"}\n", BYTES_ARG(m->header));
    else if (m->cookie.len)
        buf_printf(out, "balance: {cookie: \"" BYTES_FMT "\"}\n", BYTES_ARG(m->cookie));
    for (size_t i = 0; i < SCHEMA_COUNT(balances) && !m->header.len && !m->cookie.len; i++) {
        if (m->balance != BALANCING_ADAPTIVE && m->balance == balances[i].balance)
            buf_printf(out, "balance: %s\n", balances[i].name);
    }
}
