#include "core/mesh/haproxy_route.h"

#include "core/mesh/access_lines.h"
#include "core/mesh/haproxy_auth.h"
#include "core/mesh/haproxy_config.h"
#include "core/mesh/haproxy_cors.h"
#include "core/wire/config_rules.h"
#include "core/wire/ingress_names.h"
#include "core/wire/route_regex.h"
#include "core/wire/route_rules.h"
#include "lib/base/ascii.h"
#include "lib/base/name_syntax.h"

#define REQUEST "  http-request "
#define RESPOND(status, text)                                                                      \
    REQUEST "return status " #status " content-type text/plain string \"" text "\\n\""

/* PCRE2 applies its limit to each starting position. \K makes the whole search one attempt. Without the
 * lookahead, (.*) would match again in the empty rest. */
#define BOUNDED_SEARCH "(*LIMIT_MATCH=50000)\\A(?=.).*?\\K"

/* Without text/event-stream, whose events must not wait in a buffer. */
#define COMPRESSION                                                                                      \
    "  compression algo gzip\n"                                                                          \
    "  compression type text/html text/plain text/css text/javascript text/xml text/csv text/markdown "  \
    "application/json application/javascript application/xml application/xhtml+xml application/rss+xml " \
    "application/atom+xml application/ld+json application/manifest+json application/wasm image/svg+xml\n"

#define MAINTENANCE_PAGE "<!doctype html><title>Maintenance</title><h1>Down for maintenance</h1>\n"

/* The caller entry whose address identifies requests from the ingress, or NULL. */
static const struct pair *find_ingress_caller(const struct mesh_service *s)
{
    for (uint32_t i = 0; i < s->callers_n; i++) {
        if (s->callers[i].key.len && s->callers[i].key.data[0] == '_' && s->callers[i].value.len)
            return &s->callers[i];
    }
    return NULL;
}

bool haproxy_route_is_served(const struct mesh_service *s)
{
    struct buf why = {0};
    bool served = ingress_routes_count(&s->spec) && find_ingress_caller(s) &&
                  s->spec.kind == MESH_KIND_HTTP && config_rules_check_ingress(&s->spec, &why) &&
                  (!s->spec.path.len || config_rules_is_path(s->spec.path));

    buf_deinit(&why);
    for (uint32_t i = 0; served && i < s->route_ports_n; i++)
        served = label_is_valid(s->route_ports[i]);
    return served;
}

bool haproxy_route_has_protected(const struct mesh_service *s)
{
    for (uint32_t i = 0; i < s->spec.routes_n; i++) {
        if (route_is_protected(&s->spec.routes[i]))
            return true;
    }
    return false;
}

const char *haproxy_route_backend(const struct mesh_service *s, uint32_t route, struct arena *mem)
{
    return arena_printf(mem, HAPROXY_INGRESS_BACKEND BYTES_FMT "%s", BYTES_ARG(s->name),
                        route ? arena_printf(mem, ".%u", (unsigned)route) : "");
}

void haproxy_route_write_regex(struct buf *out, struct bytes regex)
{
    buf_str(out, BOUNDED_SEARCH "(?:");
    for (size_t i = 0; i < regex.len; i++) {
        bool escaped = regex.data[i] == '\\';
        uint8_t c = regex.data[i += escaped];

        if (c == '\'' || c == '"' || c == '\\')
            buf_printf(out, "\\x%02x", c);
        else
            buf_printf(out, "%s%c", escaped ? "\\" : "", c);
    }
    buf_byte(out, ')');
}

/* ---- redirects ---- */

/* Writes an expression that replaces the matches in `sample`. The arguments of a converter have a second level of
 * quotes (configuration.txt, 2.2), so both use \xNN for characters that could end those. */
static void write_substitution(struct buf *out, const char *sample, struct bytes regex,
                               struct bytes replacement)
{
    struct buf text = {0};

    buf_printf(&text, "%s,regsub('", sample);
    haproxy_route_write_regex(&text, regex);
    buf_str(&text, "','");
    while (replacement.len) {
        int group = route_regex_take_group(&replacement);

        if (group >= 0) {
            buf_printf(&text, "\\%d", group);
            continue;
        }
        buf_printf(&text, ascii_is_alnum(replacement.data[0]) ? "%c" : "\\x%02x",
                   replacement.data[0]);
        replacement = bytes_of(replacement.data + 1, replacement.len - 1);
    }
    buf_str(&text, "',g)");
    haproxy_quote(out, buf_bytes(&text));
    buf_deinit(&text);
}

/* Clients repeat a request as GET after 301 and 302, which would lose its body. */
static void write_redirect(struct buf *out, const char *target, uint32_t status,
                           const char *condition)
{
    if (status == 301 || status == 302)
        buf_printf(out, REQUEST "redirect %s code %d if %s !{ method GET }\n", target,
                   status == 301 ? 308 : 307, condition);
    buf_printf(out, REQUEST "redirect %s code %u if %s\n", target, (unsigned)status, condition);
}

/* Always absolute, because a client would read the kept path //other.example as a host. */
static void write_location(struct buf *out, const struct route_redirect *r)
{
    struct route_url url = route_url_split(r->url);
    struct bytes text = r->url;

    text.len -= r->keep_path && text.data[text.len - 1] == '/';
    buf_str(out, url.scheme.len ? "" : "%[var(txn.proto)]://");
    buf_str(out, url.host.len ? "" : "%[var(txn.host)]");
    haproxy_quote_format(out, text);
    buf_str(out, r->keep_path ? "%[pathq]" : "");
}

static void write_redirect_to(struct buf *out, const struct route_redirect *r)
{
    if (!r->url.len)
        return;
    if (r->regex.len) {
        buf_str(out,
                REQUEST "set-var-fmt(txn.url) %[var(txn.proto)]://%[req.fhdr(host)]%[pathq]\n");
        buf_str(out, REQUEST "set-var(txn.location) ");
        write_substitution(out, "var(txn.url)", r->regex, r->url);
    } else {
        buf_str(out, REQUEST "set-var-fmt(txn.location) ");
        write_location(out, r);
    }
    buf_byte(out, '\n');
    write_redirect(out, "location %[var(txn.location)]", r->status ? r->status : 302,
                   r->regex.len ? "!{ var(txn.location),strcmp(txn.url) eq 0 }" : "TRUE");
}

/* ---- refusals ---- */

static void write_allowlist(struct buf *out, const struct route_spec *r)
{
    for (uint32_t i = 0; i < r->allow_from_n; i++)
        buf_printf(out, "  acl allowed var(txn.client) -m ip -n " BYTES_FMT "\n",
                   BYTES_ARG(r->allow_from[i]));
    if (r->allow_from_n)
        buf_str(out, RESPOND(403, "Forbidden") " unless allowed\n");
}

/* Only admitted requests count, so a client that keeps trying still gets its share. */
static void write_rate_limit(struct buf *out, const struct route_rate_limit *limit)
{
    struct route_window window = route_rate_window(limit);

    if (!limit->requests)
        return;
    buf_printf(out, "  stick-table type ipv6 size 100k expire %u store gpc0_rate(%u)\n",
               2 * (unsigned)window.ms, (unsigned)window.ms);
    buf_str(out, REQUEST "track-sc0 var(txn.client),ipmask(32,64)\n");
    buf_printf(out,
               RESPOND(429, "Too Many Requests") " hdr retry-after %u if { sc0_gpc0_rate ge %u }\n",
               (unsigned)((window.ms + 999) / 1000), (unsigned)window.requests);
    buf_str(out, REQUEST "sc-inc-gpc0(0)\n");
}

static void write_maintenance(struct buf *out, const struct mesh_service *s,
                              const struct route_maintenance *m)
{
    bool handles_outage =
        s->scales_to_zero || s->spec.fallback.len || s->spec.fallback_response.status;

    if (!m->enabled && (!m->page.len || handles_outage))
        return;
    buf_str(
        out, REQUEST
        "return status 503 content-type \"text/html; charset=utf-8\" hdr cache-control no-store string ");
    haproxy_quote(out, m->page.len ? m->page : bytes_str(MAINTENANCE_PAGE));
    if (!m->enabled)
        buf_printf(out, " if { nbsrv(" BYTES_FMT ") eq 0 } !{ stopping }", BYTES_ARG(s->name));
    buf_byte(out, '\n');
}

/* ---- changes of the request and the response ---- */

/* Sets the path to txn.rest, with a slash before it unless it has one. */
#define SET_PATH REQUEST "set-path '/%[var(txn.rest),regsub(^/,\"\")]'"
/* In any spelling. It would leave the prefix that a route adds, or one that its replacement has. */
#define PARENT_SEGMENT "'(/|\\x5c|%(25)*(2f|5c))([.]|%(25)*2e){2}($|[/;\\x5c%])'"

static void write_strip_prefix(struct buf *out, const struct route_rewrite *w)
{
    for (uint32_t i = 0; i < w->strip_prefix_n; i++) {
        unsigned len = (unsigned)w->strip_prefix[i].len;

        buf_printf(out, "  acl prefix%u path -m beg ", (unsigned)i);
        haproxy_quote(out, w->strip_prefix[i]);
        buf_printf(out, "\n" REQUEST "set-var(txn.rest,ifnotset) path,bytes(%u) if prefix%u\n", len,
                   (unsigned)i);
        buf_printf(out, REQUEST "set-var(txn.prefix,ifnotset) path,bytes(0,%u) if prefix%u\n", len,
                   (unsigned)i);
    }
    if (!w->strip_prefix_n)
        return;
    buf_str(out, REQUEST
            "set-header x-forwarded-prefix %[var(txn.prefix)] if { var(txn.prefix) -m found }\n");
    buf_str(out, SET_PATH " if { var(txn.prefix) -m found }\n");
}

static void write_rewrite(struct buf *out, const struct route_rewrite *w)
{
    write_strip_prefix(out, w);
    if (w->regex.len) {
        buf_str(out, REQUEST "set-var(txn.rest) ");
        write_substitution(out, "path", w->regex, w->replacement);
        buf_str(out, "\n" REQUEST "del-header x-replaced-path\n");
        buf_str(out, REQUEST
                "set-header x-replaced-path %[path] unless { path,strcmp(txn.rest) eq 0 }\n");
        buf_str(out, SET_PATH "\n");
    } else if (w->replacement.len) {
        buf_str(out, REQUEST "set-header x-replaced-path %[path]\n" REQUEST "set-path ");
        haproxy_quote_format(out, w->replacement);
        buf_byte(out, '\n');
    }
    if (w->add_prefix.len) {
        buf_str(out, REQUEST "set-path ");
        haproxy_quote_format(out, w->add_prefix);
        buf_str(out, "%[path]\n");
    }
    if (w->add_prefix.len || w->regex.len)
        buf_str(
            out,
            RESPOND(400,
                    "ambiguous path") " if !{ path -m beg / } || { path -i -m reg " PARENT_SEGMENT
                                      " }\n");
}

static void write_headers(struct buf *out, const char *ruleset, const struct pair *headers,
                          uint32_t n)
{
    for (uint32_t i = 0; i < n; i++) {
        buf_printf(out, "  %s %s-header " BYTES_FMT " ", ruleset,
                   headers[i].value.len ? "set" : "del", BYTES_ARG(headers[i].key));
        if (headers[i].value.len)
            haproxy_quote_format(out, headers[i].value);
        buf_byte(out, '\n');
    }
}

/* ---- from the route to its service ---- */

/* The cache of stale responses knows only the URL, so it must not have what another route would not serve. */
static void write_route_header(struct buf *out, const struct mesh_service *s,
                               const struct route_spec *r)
{
    bool is_private = route_is_protected(r) || r->port.len || r->request_headers_n;
    struct bytes port = r->port.len ? r->port : bytes_str("-");

    buf_printf(
        out, REQUEST "set-header " HAPROXY_ROUTE_HEADER " \"%016llx " BYTES_FMT " %s %%[pathq]\"\n",
        (unsigned long long)s->routes_stamp, BYTES_ARG(port), is_private ? "private" : "public");
}

/* If a reused connection ends without a response, versions after 2.6 silently close the client's too, even if that is
 * new. A client does not retry then. With `safe`, its first request gets 502 instead, and counts as an error. */
#define HTTP1_REUSE                                                                                \
    "  .if version_atleast(2.7)\n  http-reuse safe\n  .else\n  http-reuse always\n  .endif\n"
/* HTTP/2 connections are not shared between clients, because one slow reader would stall the others. */
#define HTTP2_REUSE "  http-reuse safe\n"

void haproxy_route_write_backend(struct buf *out, const struct mesh *m,
                                 const struct mesh_service *s, uint32_t route)
{
    struct route_spec r = ingress_routes_get(&s->spec, route);
    bool http2 = route_port_uses_http2(&s->spec, r.port);
    struct arena mem = {0};

    buf_printf(out, "backend %s\n  mode http\n%s  server here " BYTES_FMT "%s\n",
               haproxy_route_backend(s, route, &mem), http2 ? HTTP2_REUSE : HTTP1_REUSE,
               BYTES_ARG(find_ingress_caller(s)->value), http2 ? " proto h2" : "");
    arena_deinit(&mem);
    haproxy_write_client_close(out, &s->spec);
    if (s->spec.access_log)
        access_line_write_rules(out, s->name);
    if (m->https.configured && !r.no_redirect)
        write_redirect(out, "prefix %[var(txn.secure)]", r.https_status ? r.https_status : 308,
                       "{ var(txn.secure) -m found }");
    if (!s->spec.routes_n)
        return;
    buf_str(out, haproxy_route_has_protected(s) ? HAPROXY_SINGLE_HOST : "");
    write_allowlist(out, &r);
    write_rate_limit(out, &r.rate_limit);
    haproxy_cors_write_rules(out, &r.cors);
    for (uint32_t i = 0; i < r.earlier_redirects_n; i++)
        write_redirect_to(out, &r.earlier_redirects[i]);
    write_redirect_to(out, &r.redirect_to);
    haproxy_auth_write_rules(out, m, s, route);
    write_maintenance(out, s, &r.maintenance);
    write_route_header(out, s, &r);
    write_rewrite(out, &r.rewrite);
    write_headers(out, "http-request", r.request_headers, r.request_headers_n);
    write_headers(out, "http-after-response", r.response_headers, r.response_headers_n);
    buf_str(out, r.compress ? COMPRESSION : "");
}

#define FROM_INGRESS "{ var(sess.as) -m beg _in }"
#define WORD(number) "'var(txn.route),word(" #number ",\" \")'"

/* txn.own keeps a request away from the cache: see haproxy_stale.c. */
void haproxy_route_write_arrival(struct buf *out, const struct mesh_service *s)
{
    if (!s->spec.routes_n || s->spec.kind != MESH_KIND_HTTP)
        return;
    buf_str(out,
            REQUEST "set-var(txn.route) req.fhdr(" HAPROXY_ROUTE_HEADER ") if " FROM_INGRESS "\n");
    if (s->spec.fallback_response.stale_ms)
        buf_str(out, REQUEST "set-var(txn.own) bool(true) if { " WORD(3) " -m str private }\n");
    if (!haproxy_route_has_protected(s))
        return;
    buf_printf(out,
               REQUEST "set-var(txn.again) pathq if " FROM_INGRESS
                       " !{ var(txn.route) -m beg %016llx }\n",
               (unsigned long long)s->routes_stamp);
    buf_str(out, REQUEST "set-var(txn.again) " WORD(4) " if { var(txn.again) -m found }\n");
    buf_printf(out,
               REQUEST "redirect location %s code 307 if " FROM_INGRESS
                       " !{ var(txn.route) -m beg %016llx } !{ stopping }\n",
               "%[req.hdr(x-forwarded-proto)]://%[req.hdr(x-forwarded-host)]%[var(txn.again)]",
               (unsigned long long)s->routes_stamp);
}

void haproxy_route_write_ports(struct buf *out, const struct mesh_service *s)
{
    for (uint32_t i = 0, n = s->route_ports_n && haproxy_route_is_served(s) ? s->route_ports_n : 0;
         i < n; i++)
        buf_printf(out, "  use_backend " BYTES_FMT ".%u if { " WORD(2) " -m str " BYTES_FMT " }\n",
                   BYTES_ARG(s->name), (unsigned)(s->spec.traffic_n + 1 + i),
                   BYTES_ARG(s->route_ports[i]));
}
