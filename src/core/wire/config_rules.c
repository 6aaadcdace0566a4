#include "core/wire/config_rules.h"

#include "core/wire/handlers.h"
#include "core/wire/ingress_names.h"
#include "core/wire/route_rules.h"
#include "lib/base/ascii.h"
#include "lib/base/name_syntax.h"
#include "lib/base/subject.h"

#include <string.h>

#define HOST_MAX 254 /* including a trailing dot */

static bool fail_with(struct buf *why, const char *text)
{
    buf_str(why, text);
    return false;
}

static bool is_among(uint8_t c, const char *set)
{
    struct bytes all = bytes_str(set);

    return memchr(all.data, c, all.len) != NULL;
}

/* Whether the text is non-empty and has only letters, digits and `symbols`. */
static bool is_made_of(struct bytes text, const char *symbols)
{
    for (size_t i = 0; i < text.len; i++) {
        uint8_t c = text.data[i];

        if (!ascii_is_alnum(c) && !is_among(c, symbols))
            return false;
    }
    return text.len > 0;
}

/* Whether the text has no control character other than tab, and no character from `forbidden`. */
static bool is_one_line(struct bytes text, const char *forbidden)
{
    for (size_t i = 0; i < text.len; i++) {
        uint8_t c = text.data[i];

        if ((c < ' ' && c != '\t') || c == 0x7f || is_among(c, forbidden))
            return false;
    }
    return true;
}

/* ---- the mesh ---- */

bool config_rules_is_token(struct bytes text)
{
    return text.len <= MESH_SPEC_HEADER_MAX && is_made_of(text, "-_.");
}

bool config_rules_is_host(struct bytes text)
{
    if (text.len > HOST_MAX)
        return false;
    if (!ingress_name_is_wildcard(text))
        return is_made_of(text, "-.") && !bytes_equal_str(text, ".");
    struct bytes domain = ingress_name_parent(text), parent = ingress_name_parent(domain);

    return is_made_of(domain, "-.") && domain.data[0] != '.' && parent.len && parent.data[0] != '.';
}

bool config_rules_is_route_host(struct bytes text)
{
    return ingress_name_is_any(text) || config_rules_is_host(text);
}

/* RFC 3986, 3.3. A request has any other character percent-encoded, so it could never match. */
bool config_rules_is_path(struct bytes text)
{
    return is_made_of(text, "/-._~%!$&'()*+,;=:@") && text.data[0] == '/';
}

bool config_rules_is_new_route(const struct mesh_spec *mesh)
{
    return ingress_name_is_wildcard(mesh->host) ||
           (mesh->path.len && !is_made_of(mesh->path, "/-._~"));
}

struct bytes config_rules_content_type(struct bytes type)
{
    while (type.len && is_among(type.data[type.len - 1], " \t\r\n"))
        type.len--;
    while (type.len && is_among(type.data[0], " \t\r\n"))
        type = bytes_of(type.data + 1, type.len - 1);
    return is_one_line(type, "") ? type : (struct bytes){0};
}

static bool check_fallback(const struct mesh_fallback_response *a, struct buf *why)
{
    if (a->status && (a->status < CONFIG_RULES_STATUS_MIN || a->status > CONFIG_RULES_STATUS_MAX))
        return fail_with(why, "fallback.status must be from 200 to 599");
    if (a->stale_ms && (a->status != 503 || a->stale_ms > CONFIG_RULES_DAY_MS))
        return fail_with(why, "fallback.stale needs status 503, and can be at most 24h");
    if (a->type.len && !config_rules_content_type(a->type).len)
        return fail_with(
            why, "fallback.type must be one line without control characters, such as text/html");
    return true;
}

bool config_rules_check_ingress(const struct mesh_spec *m, struct buf *why)
{
    struct route_problem problem = route_rules_check(m);

    if (problem.key) {
        buf_printf(why, "ingress.%s: %s", problem.key, problem.text);
        return false;
    }
    if (!m->host.len && (m->extra_names_n || m->certificate.len || m->no_redirect))
        return fail_with(why, "ingress needs a host name, such as shop.example");
    if (m->certificate.len && !label_is_valid(m->certificate))
        return fail_with(why, "ingress.certificate must be the name of a secret");
    for (uint32_t i = 0; m->host.len && i < ingress_names_count(m); i++) {
        struct bytes host = ingress_names_get(m, i).host;

        if (!config_rules_is_route_host(host))
            return fail_with(
                why, "ingress.host: write the name alone, such as shop.example or *.shop.example");
        for (uint32_t k = 0; k < i; k++) {
            if (!ingress_name_equal(host, ingress_names_get(m, k).host))
                continue;
            buf_printf(why, "ingress lists " BYTES_FMT " twice: remove one", BYTES_ARG(host));
            return false;
        }
    }
    return true;
}

static bool check_sticky(const struct mesh_spec *m, struct buf *why)
{
    const struct mesh_sticky *s = &m->sticky;

    if (!s->enabled)
        return true;
    if (s->cookie.len && !config_rules_is_token(s->cookie))
        return fail_with(why, "sticky.cookie must consist of letters, digits and -_.");
    if (s->cookie.len && bytes_equal(s->cookie, m->cookie))
        return fail_with(
            why, "sticky.cookie is set by the proxy, so it must differ from the cookie of balance");
    return s->same_site != COOKIE_SAME_SITE_NONE || s->secure ||
           fail_with(why, "sticky: browsers refuse `same_site: none` without `secure: true`");
}

static bool check_mesh(const struct mesh_spec *m, struct buf *why)
{
    if (m->kind != MESH_KIND_HTTP &&
        (m->header.len || m->cookie.len || m->fallback_response.status || ingress_routes_count(m) ||
         m->http2 || m->sheds_load))
        return fail_with(
            why,
            "ingress, shed_load, a fallback response, and balancing by header or cookie need mesh: http");
    if (m->kind != MESH_KIND_HTTP && (m->sticky.enabled || m->https || m->client_close))
        return fail_with(why, "sticky and client_close need mesh: http");
    if (m->duplex && !route_any_uses_http2(m))
        return fail_with(why, "duplex needs mesh: grpc, or a route with that protocol");
    if (m->https && m->http2)
        return fail_with(why, "mesh: https uses HTTP/1.1");
    if ((m->header.len && !config_rules_is_token(m->header)) ||
        (m->cookie.len && !config_rules_is_token(m->cookie)))
        return fail_with(
            why, "balance: a header or cookie name must consist of letters, digits and -_.");
    if ((m->host.len && !config_rules_is_route_host(m->host)) ||
        (m->path.len && !config_rules_is_path(m->path)))
        return fail_with(
            why, "ingress needs a host name and the path of a URL, such as shop.example and /api");
    if (m->response_timeout_ms > CONFIG_RULES_DAY_MS)
        return fail_with(why, "answer_timeout can be at most 24h");
    for (uint32_t i = 0; i < m->allow_n; i++) {
        if (!label_is_valid(m->allow[i]))
            return fail_with(why, "allow must list names of services");
    }
    return config_rules_check_ingress(m, why) && check_sticky(m, why) &&
           check_fallback(&m->fallback_response, why);
}

/* ---- the message bus ---- */

static bool are_all_valid(const struct bytes *texts, uint32_t n, bool (*is_valid)(struct bytes))
{
    for (uint32_t i = 0; i < n; i++) {
        if (!is_valid(texts[i]))
            return false;
    }
    return true;
}

static bool check_media_type(struct bytes type, struct bytes schema, struct buf *why)
{
    if (type.len && (!is_one_line(type, "") || !memchr(type.data, '/', type.len)))
        return fail_with(
            why,
            "functions: input_type and output_type must be media types, such as application/protobuf");
    if (type.len && schema.len)
        return fail_with(
            why,
            "functions: a payload with a media type is not validated, so remove the type or the schema");
    return true;
}

bool config_rules_check_bus(const struct service_spec *spec, struct buf *why)
{
    const struct bus_spec *b = &spec->bus;

    if (!are_all_valid(b->publish, b->publish_n, subject_is_valid) ||
        !are_all_valid(b->subscribe, b->subscribe_n, subject_is_valid))
        return fail_with(why,
                         "messages: a subject must be words separated by dots, such as orders.new");
    if (!are_all_valid(b->streams, b->streams_n, subject_is_stream))
        return fail_with(why, "messages.streams: a stream name must be one word without wildcards");
    for (uint32_t i = 0; i < spec->functions_n; i++) {
        if (!subject_is_valid(spec->functions[i].name) ||
            !is_one_line(spec->functions[i].name, "*>"))
            return fail_with(
                why, "functions: a name must be a subject without wildcards, such as shop.price");
        if (!check_media_type(spec->functions[i].input_type, spec->functions[i].input, why) ||
            !check_media_type(spec->functions[i].output_type, spec->functions[i].output, why))
            return false;
    }
    return true;
}

static bool check_handlers(const struct service_spec *spec, struct buf *why)
{
    for (uint32_t i = 0; i < spec->handlers_n; i++) {
        const struct handler_spec *h = &spec->handlers[i];

        if (!check_media_type(h->input_type, h->input, why) ||
            !check_media_type(h->output_type, h->output, why))
            return false;
    }
    return handlers_check(spec, why);
}

/* ---- /etc/hosts ---- */

static bool check_hosts(const struct container_spec *c, struct buf *why)
{
    for (uint32_t i = 0; i < c->extra_hosts_n; i++) {
        if (!is_one_line(c->extra_hosts[i].key, "#") || !is_one_line(c->extra_hosts[i].value, "#"))
            return fail_with(
                why,
                "run.hosts: /etc/hosts cannot hold a name or address with # or a control character");
    }
    return true;
}

bool config_rules_check(const struct service_spec *spec, struct buf *why)
{
    return check_mesh(&spec->mesh, why) && config_rules_check_bus(spec, why) &&
           check_handlers(spec, why) && check_hosts(&spec->container, why);
}

bool config_rules_scales_by_requests(const struct service_spec *spec)
{
    return spec->scale.max &&
           (spec->scale.metric == SCALE_BY_REQUESTS || spec->scale.metric == SCALE_BY_LATENCY);
}

bool config_rules_wakes_by_port(const struct service_spec *spec)
{
    for (uint32_t k = 0; k < spec->network.publish_n; k++) {
        if (!spec->network.publish[k].local)
            return config_rules_scales_by_requests(spec) && !spec->scale.min;
    }
    return false;
}

bool config_rules_can_wake(const struct service_spec *spec)
{
    return spec->scale.metric == SCALE_BY_QUEUE ||
           (config_rules_scales_by_requests(spec) &&
            (spec->mesh.kind != MESH_KIND_NONE || config_rules_wakes_by_port(spec)));
}
