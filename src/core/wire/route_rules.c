#include "core/wire/route_rules.h"

#include "core/wire/config_rules.h"
#include "core/wire/ingress_names.h"
#include "core/wire/route_regex.h"
#include "lib/base/ipaddr.h"
#include "lib/base/name_syntax.h"

#include <string.h>

#define HEADERS_MAX_BYTES 16384u
#define PATH_RULE         "write the path as in a URL: / first, no ? or #, and %20 for a space"
#define STATUS_RULE       "the status must be 301, 302, 303, 307 or 308"
#define REGEX_RULE                                                                                 \
    "the regex is malformed or too large, or has lookaround, a named group or a backreference"
#define HEADER_RULE                                                                                \
    "a header's name consists of letters, digits and -_., and is not Content-Length, "             \
    "Transfer-Encoding or Kith-*"

bool route_is_protected(const struct route_spec *r)
{
    return r->allow_from_n || r->basic_auth.secret.len || r->forward_auth.service.len;
}

static enum route_protocol find_protocol(const struct mesh_spec *mesh, struct bytes port)
{
    for (const struct route_spec *r = mesh->routes; r < mesh->routes + mesh->routes_n; r++) {
        if (r->protocol &&
            bytes_equal(r->port.len ? r->port : mesh->port, port.len ? port : mesh->port))
            return r->protocol;
    }
    return ROUTE_PROTOCOL_DEFAULT;
}

bool route_port_uses_http2(const struct mesh_spec *mesh, struct bytes port)
{
    enum route_protocol protocol = find_protocol(mesh, port);

    return protocol ? protocol == ROUTE_PROTOCOL_GRPC : mesh->http2;
}

bool route_any_uses_http2(const struct mesh_spec *mesh)
{
    for (uint32_t i = 0; i < mesh->routes_n; i++) {
        if (mesh->routes[i].protocol == ROUTE_PROTOCOL_GRPC)
            return true;
    }
    return mesh->http2;
}

bool route_always_redirects(const struct route_spec *r)
{
    return r->redirect_to.url.len && !r->redirect_to.regex.len;
}

bool route_has_cors(const struct route_cors *cors)
{
    return cors->origins_n || cors->origin_regex.len;
}

struct route_window route_rate_window(const struct route_rate_limit *limit)
{
    uint32_t burst = limit->burst ? limit->burst : limit->requests;
    uint64_t per_ms = limit->per_ms ? limit->per_ms : 1000;

    return (struct route_window){burst, limit->requests ? per_ms * burst / limit->requests : 0};
}

struct route_url route_url_split(struct bytes url)
{
    size_t from = bytes_starts(url, bytes_str("https://"))  ? strlen("https://")
                  : bytes_starts(url, bytes_str("http://")) ? strlen("http://")
                                                            : 0;
    size_t to = from;

    if (!url.len)
        return (struct route_url){0};
    while (to < url.len && url.data[to] != '/')
        to++;
    return (struct route_url){bytes_of(url.data, from ? from - strlen("://") : 0),
                              bytes_of(url.data + from, to - from),
                              bytes_of(url.data + to, url.len - to)};
}

/* ---- text ---- */

static bool has_any(struct bytes text, const char *set)
{
    for (; text.len && *set; set++) {
        if (memchr(text.data, *set, text.len))
            return true;
    }
    return false;
}

static bool has_control(struct bytes text)
{
    for (size_t i = 0; i < text.len; i++) {
        if (text.data[i] < ' ' || text.data[i] == 0x7f)
            return true;
    }
    return false;
}

static bool is_url_text(struct bytes text)
{
    return !has_control(text) && !has_any(text, " \"\\<>");
}

/* A route must not change where a message ends, or what the ingress tells the mesh. */
static bool is_header_name(struct bytes name)
{
    return config_rules_is_token(name) && name.data[0] != '-' &&
           !ingress_name_equal(name, bytes_str("content-length")) &&
           !ingress_name_equal(name, bytes_str("transfer-encoding")) &&
           !(name.len >= 5 && ingress_name_equal(bytes_of(name.data, 5), bytes_str("kith-")));
}

static bool is_redirect_status(uint32_t status)
{
    return !status || (status >= 301 && status <= 303) || status == 307 || status == 308;
}

static bool are_all(const struct bytes *texts, uint32_t n, bool (*is_valid)(struct bytes))
{
    while (n && is_valid(texts[n - 1]))
        n--;
    return !n;
}

/* ---- the keys: each function returns the problem, or NULL ---- */

static const char *check_substitution(struct bytes regex, struct bytes replacement)
{
    int groups = route_regex_count_groups(regex);

    if (groups < 0)
        return REGEX_RULE;
    if (!replacement.len || !is_url_text(replacement))
        return "a regex needs a replacement, without spaces, quotes or control characters";
    while (replacement.len) {
        int group = route_regex_take_group(&replacement);

        if (group > groups || (group < 0 && replacement.data[0] == '$'))
            return "each $ of the replacement must name a group of the regex, as in ${1}";
        if (group < 0)
            replacement = bytes_of(replacement.data + 1, replacement.len - 1);
    }
    return NULL;
}

static const char *check_redirect(const struct route_redirect *r)
{
    struct route_url url = route_url_split(r->url);

    if (wire_is_zero(&route_redirect_struct, r))
        return NULL;
    if (!is_redirect_status(r->status))
        return STATUS_RULE;
    if (r->regex.len)
        return r->keep_path ? "keep_path does not apply to a regex"
                            : check_substitution(r->regex, r->url);
    if (!r->url.len || !is_url_text(r->url) || has_any(url.host, "?#*@") ||
        (url.host.len ? url.host.data[url.host.len - 1] == ':' : url.scheme.len > 0))
        return "write a host name, a path, or a URL that starts with http:// or https://";
    return r->keep_path && has_any(url.path, "?#") ? "keep_path needs a URL without ? and #" : NULL;
}

static const char *check_redirects(const struct route_spec *r)
{
    const char *problem = check_redirect(&r->redirect_to);

    for (uint32_t i = 0; i < r->earlier_redirects_n && !problem; i++)
        problem = r->earlier_redirects[i].regex.len && r->redirect_to.url.len
                      ? check_redirect(&r->earlier_redirects[i])
                      : "only the last redirect of a list may lack a regex";
    return problem;
}

static const char *check_replace_path(const struct route_rewrite *r)
{
    if (r->regex.len)
        return has_any(r->replacement, "?#") ? PATH_RULE
                                             : check_substitution(r->regex, r->replacement);
    return !r->replacement.len || config_rules_is_path(r->replacement) ? NULL : PATH_RULE;
}

static const char *check_headers(const struct pair *headers, uint32_t n)
{
    size_t size = 0;

    for (uint32_t i = 0; i < n; i++) {
        if (!is_header_name(headers[i].key))
            return HEADER_RULE;
        if (has_control(headers[i].value))
            return "a header's value must be one line without control characters";
        size += headers[i].key.len + headers[i].value.len;
    }
    return size > HEADERS_MAX_BYTES ? "the headers exceed 16 KiB together" : NULL;
}

static const char *check_basic_auth(const struct route_basic_auth *a)
{
    if (wire_is_zero(&route_basic_auth_struct, a))
        return NULL;
    if (!label_is_valid(a->secret) && !(bytes_starts(a->secret, bytes_str(SEALED_FILE_PREFIX)) &&
                                        config_rules_is_token(a->secret)))
        return "name the secret that has the users, in lower-case letters, digits and hyphens";
    if (has_control(a->realm) || has_any(a->realm, "\"\\"))
        return "the realm must be one line without double quotes and backslashes";
    return !a->user_header.len || is_header_name(a->user_header) ? NULL : HEADER_RULE;
}

static const char *check_forward_auth(const struct route_forward_auth *a)
{
    if (wire_is_zero(&route_forward_auth_struct, a))
        return NULL;
    if (!label_is_valid(a->service))
        return "name the service that authenticates";
    if (a->path.len && (a->path.data[0] != '/' || !is_url_text(a->path) || has_any(a->path, "#")))
        return "write the path as in a URL: / first, no #, and %20 for a space";
    if (!are_all(a->copy_cookies, a->copy_cookies_n, config_rules_is_token))
        return "a cookie's name consists of letters, digits and -_.";
    return are_all(a->copy_headers, a->copy_headers_n, is_header_name) ? NULL : HEADER_RULE;
}

/* A browser sends SCHEME://HOST[:PORT], so anything with a path could never match. */
static bool is_origin(struct bytes text)
{
    const uint8_t *colon = text.len ? memchr(text.data, ':', text.len) : NULL;
    size_t at = colon ? (size_t)(colon - text.data) : text.len;
    struct bytes rest = bytes_of(text.data + at, text.len - at);

    return bytes_equal_str(text, "*") || bytes_equal_str(text, "null") ||
           (at && rest.len > 3 && bytes_starts(rest, bytes_str("://")) && is_url_text(text) &&
            !has_any(bytes_of(rest.data + 3, rest.len - 3), "/*?#,"));
}

static bool is_cors_item(struct bytes text)
{
    return bytes_equal_str(text, "*") || config_rules_is_token(text);
}

static const char *check_cors(const struct route_cors *c)
{
    if (wire_is_zero(&route_cors_struct, c))
        return NULL;
    if (!route_has_cors(c))
        return "list the origins, such as https://shop.example";
    if (!are_all(c->origins, c->origins_n, is_origin))
        return "an origin is \"*\", or a scheme and a host without a path, such as https://shop.example; for a pattern, use origin_regex";
    if (c->origin_regex.len && route_regex_count_groups(c->origin_regex) < 0)
        return REGEX_RULE;
    return are_all(c->methods, c->methods_n, is_cors_item) &&
                   are_all(c->headers, c->headers_n, is_cors_item) &&
                   are_all(c->expose_headers, c->expose_headers_n, is_cors_item)
               ? NULL
               : "a method or header consists of letters, digits and -_., or is \"*\"";
}

static const char *check_rate_limit(const struct route_rate_limit *limit)
{
    struct route_window window = route_rate_window(limit);

    if (wire_is_zero(&route_rate_limit_struct, limit) ||
        (window.ms && window.ms <= CONFIG_RULES_DAY_MS && window.requests <= ROUTE_RATE_MAX))
        return NULL;
    return "the burst must be the requests of 1ms to 24h";
}

static bool has_name(const struct route_spec *r, uint32_t among, struct bytes host)
{
    while (among && !ingress_name_equal(r->names[among - 1].host, host))
        among--;
    return among > 0;
}

static const char *check_names(const struct route_spec *first, const struct route_spec *r)
{
    for (uint32_t i = 0; i < r->names_n; i++) {
        if (!config_rules_is_route_host(r->names[i].host))
            return "write the name alone, such as shop.example or *.shop.example";
        for (const struct route_spec *other = first; other <= r; other++) {
            if (route_match(other) == route_match(r) &&
                bytes_equal(route_path(other), route_path(r)) &&
                has_name(other, other == r ? i : other->names_n, r->names[i].host))
                return "the same name and path are listed twice: remove one";
        }
    }
    return r->names_n ? NULL : "a route needs a host name, such as shop.example";
}

static const char *check_protocol(const struct mesh_spec *mesh, const struct route_spec *r)
{
    if (!r->protocol)
        return NULL;
    if (mesh->https)
        return "mesh: https applies to all ports: remove one of the two";
    return r->protocol == find_protocol(mesh, r->port)
               ? NULL
               : "an earlier route to the same port has another protocol";
}

static struct route_problem check_route(const struct mesh_spec *mesh, uint32_t index)
{
    const struct route_spec *r = &mesh->routes[index];
    const struct route_rewrite *w = &r->rewrite;
    const char *const results[][2] = {
        {"host", check_names(mesh->routes, r)},
        {"path", !r->path.len || config_rules_is_path(r->path) ? NULL : PATH_RULE},
        {"protocol", check_protocol(mesh, r)},
        {"certificate",
         !r->certificate.len || label_is_valid(r->certificate) ? NULL : "name a secret"},
        {"redirect", is_redirect_status(r->https_status) ? NULL : STATUS_RULE},
        {"allow_from", are_all(r->allow_from, r->allow_from_n, ipaddr_is_range)
                           ? NULL
                           : "list addresses and ranges, such as 10.0.0.0/8"},
        {"rate_limit", check_rate_limit(&r->rate_limit)},
        {"cors", check_cors(&r->cors)},
        {"redirect_to", check_redirects(r)},
        {"basic_auth", check_basic_auth(&r->basic_auth)},
        {"forward_auth", check_forward_auth(&r->forward_auth)},
        {"strip_prefix",
         are_all(w->strip_prefix, w->strip_prefix_n, config_rules_is_path) ? NULL : PATH_RULE},
        {"replace_path", check_replace_path(w)},
        {"add_prefix",
         !w->add_prefix.len || config_rules_is_path(w->add_prefix) ? NULL : PATH_RULE},
        {"request_headers", check_headers(r->request_headers, r->request_headers_n)},
        {"response_headers", check_headers(r->response_headers, r->response_headers_n)},
    };

    for (size_t i = 0; i < sizeof(results) / sizeof(*results); i++) {
        if (results[i][1])
            return (struct route_problem){results[i][0], results[i][1], index};
    }
    return (struct route_problem){0};
}

struct route_problem route_rules_check(const struct mesh_spec *mesh)
{
    struct route_problem problem = {0};

    if (mesh->routes_n && mesh->host.len)
        return (struct route_problem){"host", "a service with routes has its names in them", 0};
    if (ingress_names_count(mesh) > INGRESS_TOTAL_NAMES_MAX)
        return (struct route_problem){"host", "the routes list more than 128 names together", 0};
    for (uint32_t i = 0; i < mesh->routes_n && !problem.key; i++)
        problem = check_route(mesh, i);
    return problem;
}
