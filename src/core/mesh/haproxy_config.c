#include "core/mesh/haproxy_config.h"

#include "core/mesh/haproxy_access.h"
#include "core/mesh/haproxy_auth.h"
#include "core/mesh/haproxy_flows.h"
#include "core/mesh/haproxy_hold.h"
#include "core/mesh/haproxy_marks.h"
#include "core/mesh/haproxy_route.h"
#include "core/mesh/haproxy_stale.h"
#include "core/mesh/haproxy_sticky.h"
#include "core/mesh/haproxy_tls.h"
#include "core/mesh/haproxy_trace.h"
#include "core/mesh/requests.h"
#include "core/wire/config_rules.h"
#include "core/wire/ingress_names.h"
#include "core/wire/route_rules.h"

#include <string.h>

/* Idle connections are practically never closed. TCP keep-alives detect dead ones. */
#define IDLE_TIMEOUT "24h"

/* An old worker keeps all its memory while it has connections. This bounds the number of old workers. */
#define MAX_RELOADS "200"

/* For idle HTTP client connections. These keep an old worker alive for as long. */
#define KEEP_ALIVE_TIMEOUT "5m"

/* Includes the TLS handshake with another host, which is slow under CPU pressure. A shorter timeout would waste that
 * work, and add retries. */
#define CONNECT_TIMEOUT "3s"

/* How long a request waits for an endpoint that is at its concurrency limit. */
#define QUEUE_TIMEOUT "100ms"

/* All headers of a message have to fit into one buffer. The reserve is for those that the ingress adds.
 *
 * The size is 64 KiB plus 112 bytes. HAProxy copies the whole buffer of each request that it may retry. With malloc's
 * overhead, adjacent buffers of exactly 64 KiB are 16 bytes apart within a page. At that distance, memcpy() is 20 times
 * slower on AMD Zen 3 (glibc bug 30994). With this size, they are 128 bytes apart. */
#define BUFFER_TUNING "  tune.bufsize 65648\n  tune.maxrewrite 4096\n  tune.http.maxhdr 256\n"

/* HAProxy grants an HTTP/2 peer more data than it can buffer, and then stops reading that connection. If both
 * directions are full, each waits for a WINDOW_UPDATE behind unread data, forever. This window keeps a sender from
 * getting that far ahead of a receiver with the default of 64 KiB. HAProxy has one setting for all its frontends. */
#define DUPLEX_WINDOW "  tune.h2.initial-window-size 8192\n"

void haproxy_quote(struct buf *out, struct bytes text)
{
    buf_byte(out, '"');
    for (size_t i = 0; i < text.len; i++) {
        uint8_t c = text.data[i];

        if (c == '\n')
            buf_str(out, "\\n");
        else if (c == '"' || c == '\\' || c == '$')
            buf_printf(out, "\\%c", c);
        else if (c < ' ' || c == 0x7f)
            buf_printf(out, "\\x%02x", c);
        else
            buf_byte(out, c);
    }
    buf_byte(out, '"');
}

void haproxy_quote_format(struct buf *out, struct bytes text)
{
    struct buf format = {0};

    for (size_t i = 0; i < text.len; i++) {
        if (text.data[i] == '%')
            buf_byte(&format, '%');
        buf_byte(&format, text.data[i]);
    }
    haproxy_quote(out, buf_bytes(&format));
    buf_deinit(&format);
}

static void write_backend_name(struct buf *out, const struct mesh_service *s, uint32_t canary)
{
    buf_append(out, s->name.data, s->name.len);
    if (canary)
        buf_printf(out, ".%u", (unsigned)canary);
}

void haproxy_write_server_name(struct buf *out, const struct mesh_service *s,
                               const struct mesh_server *server)
{
    write_backend_name(out, s, server->canary);
    buf_printf(out, "/%s", ulid_text(&server->id).s);
}

static bool backend_uses_http2(const struct mesh_service *s, uint32_t canary)
{
    uint32_t first_port = 1 + s->spec.traffic_n;

    return route_port_uses_http2(
        &s->spec, canary < first_port ? (struct bytes){0} : s->route_ports[canary - first_port]);
}

void haproxy_write_server_options(struct buf *out, const struct mesh *m,
                                  const struct mesh_service *s, const struct mesh_server *server)
{
    haproxy_tls_write_server(out, m, s, server);
    buf_str(out, backend_uses_http2(s, server->canary) ? " proto h2" : "");
    buf_printf(out, " id %u", (unsigned)server->haproxy_id);
}

static bool aborts_on_close(const struct mesh_spec *spec)
{
    return spec->kind == MESH_KIND_HTTP &&
           (spec->client_close == CLIENT_CLOSE_DEFAULT ? spec->aborts_by_default
                                                       : spec->client_close == CLIENT_CLOSE_ABORT);
}

void haproxy_write_client_close(struct buf *out, const struct mesh_spec *spec)
{
    buf_str(out, aborts_on_close(spec) ? "  option abortonclose\n" : "  no option abortonclose\n");
}

void haproxy_write_log_format(struct buf *out, const struct mesh *m, struct bytes service,
                              const char *sequence, const char *end)
{
    buf_printf(out,
               "  log-format \"" BYTES_FMT
               " %%b %%s %%ST %%ts %%rc %%[var(txn.us)] us %%Tw %s %%[var(sess.as)]%s%s\"\n",
               BYTES_ARG(service), sequence, haproxy_trace_format(&m->tracing), end);
}

void haproxy_write_request_rules(struct buf *out, const struct mesh *m)
{
    buf_str(out, "  http-request set-var(txn.at) date(0,us)\n"
                 "  http-response set-var(txn.us) date(0,us),sub(txn.at)\n");
    haproxy_trace_write_rules(out, &m->tracing);
}

/* ---- sections of the file ---- */

static void write_scripts(struct buf *out, const struct mesh *m, const char *dir)
{
    bool holds = haproxy_hold_is_used(m), authenticates = haproxy_auth_is_used(m);

    if (!holds && !authenticates)
        return;
    buf_str(out,
            "  .if feature(LUA)\n"
            "  .if version_atleast(3.2)\n  tune.lua.bool-sample-conversion normal\n  .endif\n");
    if (holds)
        buf_str(out, "  lua-load " HAPROXY_HOLD "\n");
    if (authenticates) { /* the other threads load it when default-path no longer applies */
        buf_str(out, "  lua-load-per-thread ");
        haproxy_quote(out, bytes_str(dir));
        buf_str(out, "/" HAPROXY_AUTH_SCRIPT "\n");
    }
    buf_str(out, "  .endif\n");
}

/* Without `gid`, the worker would keep group 0. */
void haproxy_write_worker_id(struct buf *out, uint32_t id)
{
    if (id)
        buf_printf(out, "  uid %u\n  gid %u\n", (unsigned)id, (unsigned)id);
}

static bool has_duplex_service(const struct mesh *m)
{
    struct mesh_service *s;

    TREE_FOREACH (s, mesh_services, (struct mesh_services *)(uintptr_t)&m->services) {
        if (s->spec.duplex)
            return true;
    }
    return false;
}

static void write_global(struct buf *out, const struct mesh *m, const struct haproxy_setup *setup)
{
    buf_str(out, "# Written by kithd: do not change it.\nglobal\n  default-path config\n");
    haproxy_write_worker_id(out, setup->worker_id);
    if (setup->log)
        buf_printf(out, "  log unix@%s len %u format raw local0\n", setup->log, REQUEST_LINE_MAX);
    buf_printf(out,
               "  stats socket unix@" HAPROXY_SOCKET " mode 600 level admin expose-fd listeners\n"
               "  hard-stop-after " IDLE_TIMEOUT "\n"
               "  mworker-max-reloads " MAX_RELOADS "\n" BUFFER_TUNING,
               setup->socket_number);
    if (has_duplex_service(m))
        buf_str(out, DUPLEX_WINDOW);
    else
        haproxy_ingress_write_global(out, &setup->ingress);
    write_scripts(out, m, setup->dir);
}

/* With `aborts`, a request ends when its client closes. The backend decides that, but a frontend watches for the close
 * only if it has the option too, and can get it only from this section. */
static void write_defaults(struct buf *out, bool aborts)
{
    buf_str(out, "defaults\n"
                 "  log global\n"
                 "  timeout connect " CONNECT_TIMEOUT "\n"
                 "  timeout client " IDLE_TIMEOUT "\n"
                 "  timeout server " IDLE_TIMEOUT "\n"
                 "  timeout tunnel " IDLE_TIMEOUT "\n"
                 "  timeout http-request 1m\n"
                 "  timeout http-keep-alive " KEEP_ALIVE_TIMEOUT "\n"
                 "  timeout queue " QUEUE_TIMEOUT "\n"
                 "  option clitcpka\n"
                 "  option srvtcpka\n"
                 "  option idle-close-on-response\n"
                 "  option redispatch 1\n"
                 "  default-server " HAPROXY_PURGE_DELAY "\n"
                 "  retries 2\n");
    buf_str(out, aborts ? "  option abortonclose\n" : "");
}

/* HAProxy refuses an empty body, and any body with status 204 or 304 (RFC 9110, 6.4.1). */
static void write_body(struct buf *out, const struct mesh_fallback_response *response)
{
    struct bytes type = config_rules_content_type(response->type);

    if (!response->text.len || response->status == 204 || response->status == 304)
        return;
    buf_str(out, " content-type ");
    haproxy_quote(out, type.len ? type : bytes_str("text/plain"));
    buf_str(out, " string ");
    haproxy_quote(out, response->text);
}

/* Writes the rules for a service without servers: use another service, a stale cached response, or the fixed response
 * `spec.fallback_response`. */
static void write_fallback(struct buf *out, const struct mesh *m, const struct mesh_service *s)
{
    const struct mesh_spec *spec = &s->spec;
    struct buf no_servers = {0};

    /* Excludes old workers, whose server lists are out of date. */
    buf_printf(&no_servers, "{ nbsrv(" BYTES_FMT ") eq 0 } !{ stopping }", BYTES_ARG(s->name));
    if (spec->kind == MESH_KIND_HTTP && (spec->fallback.len || spec->fallback_response.status) &&
        haproxy_auth_is_asked(m, s)) {
        buf_str(out, "  http-request set-var(txn.auth) bool(true) if " HAPROXY_AUTH_REQUEST "\n"
                     "  http-request set-var(txn.own) var(txn.auth)\n");
        buf_str(&no_servers, " !{ var(txn.auth) -m found }");
    }
    const struct mesh_service *other = spec->fallback.len ? mesh_find(m, spec->fallback) : NULL;

    if (other && other->spec.kind == spec->kind)
        buf_printf(out, "  use_backend " BYTES_FMT " if %s\n", BYTES_ARG(spec->fallback),
                   buf_cstr(&no_servers));
    haproxy_stale_write_rules(out, s, buf_cstr(&no_servers));
    if (spec->fallback_response.status && spec->kind == MESH_KIND_HTTP) {
        /* `http-request return` would take precedence over the stale cache. `http-error` only replaces the responses
         * that HAProxy generates. */
        buf_printf(out, "  http-%s status %u",
                   spec->fallback_response.stale_ms ? "error" : "request return",
                   spec->fallback_response.status);
        write_body(out, &spec->fallback_response);
        if (!spec->fallback_response.stale_ms)
            buf_printf(out, " if %s", buf_cstr(&no_servers));
        buf_byte(out, '\n');
    }
    buf_deinit(&no_servers);
}

/* A canary is either another service, or tagged endpoints of this one. */
static void write_canary_rules(struct buf *out, const struct mesh *m, const struct mesh_service *s)
{
    uint32_t cumulative_ppm = 0;

    for (uint32_t i = 0; i < s->spec.traffic_n; i++) {
        const struct mesh_service *other = mesh_find(m, s->spec.traffic[i].tag);

        cumulative_ppm += s->spec.traffic[i].ppm;
        struct buf to = {0};

        if (other && other != s && other->spec.kind == s->spec.kind && !s->spec.traffic[i].tag_only)
            write_backend_name(&to, other, 0);
        else
            write_backend_name(&to, s, i + 1);
        buf_printf(out, "  use_backend %s if { var(txn.share) -m int lt %u } { nbsrv(%s) gt 0 } !",
                   buf_cstr(&to), (unsigned)cumulative_ppm, buf_cstr(&to));
        haproxy_marks_write_withdrawn(out, s, i);
        buf_byte(out, '\n');
        buf_deinit(&to);
    }
}

/* After a reload the old worker gets no server updates, but keeps each client connection until one more response.
 * These backends forward such requests to the new worker, at the original destination address. */
#define HANDOFF_BACKENDS                                                                           \
    "backend .again.http\n  mode http\n  server here 0.0.0.0\n"                                    \
    "backend .again.http2\n  mode http\n  server here 0.0.0.0 proto h2\n"
#define HANDOFF_RULE "  use_backend .again.%s if { stopping }\n"

/* Connections from the ingress have a loopback address, so take the client's address from X-Real-IP. sess.as is the
 * caller's name, which starts with _in for the ingress. */
#define REAL_CLIENT "  http-request set-src req.hdr_ip(x-real-ip) if { var(sess.as) -m beg _in }\n"

static void write_frontend(struct buf *out, const struct mesh *m, const struct mesh_service *s)
{
    bool http = s->spec.kind == MESH_KIND_HTTP;

    /* The trailing colon distinguishes the frontend from the backend: `show stat NAME` would select the first of the
     * two. */
    buf_printf(out, "frontend " BYTES_FMT ":\n  bind " BYTES_FMT "\n  mode %s\n",
               BYTES_ARG(s->name), BYTES_ARG(s->address), http ? "http" : "tcp");
    haproxy_access_write_local(out, s);
    haproxy_flows_write_rules(out, s->address);
    if (http) {
        haproxy_write_log_format(out, m, s->name, /* sequence= */ "%lc", /* end= */ "");
        haproxy_write_request_rules(out, m);
        buf_printf(out, HANDOFF_RULE, route_any_uses_http2(&s->spec) ? "http2" : "http");
    } else {
        buf_printf(out, "  log-format \"" BYTES_FMT " %%b %%s 0 %%ts %%rc %%Tc ms 0 %%lc _\"\n",
                   BYTES_ARG(s->name));
    }
    if (http && ingress_routes_count(&s->spec) && s->spec.balance == BALANCING_HASH)
        buf_str(out, REAL_CLIENT);
    if (s->spec.traffic_n) {
        buf_printf(out, "  %s set-var(txn.share) rand(1000000)\n",
                   http ? "http-request" : "tcp-request content");
        haproxy_sticky_write_share(out, s);
    }
    haproxy_route_write_arrival(out, s);
    write_fallback(out, m, s);
    haproxy_hold_write_rules(out, s);
    haproxy_route_write_ports(out, s);
    write_canary_rules(out, m, s);
    buf_printf(out, "  default_backend " BYTES_FMT "\n", BYTES_ARG(s->name));
}

static void write_balance(struct buf *out, const struct mesh_spec *spec)
{
    switch (spec->balance) {
    case BALANCING_ADAPTIVE:
    case BALANCING_LEAST_CONNECTIONS:
        buf_str(out, "  balance leastconn\n");
        break;
    case BALANCING_ROUND_ROBIN:
    case BALANCING_WEIGHTED:
    case BALANCING_RESPONSE_TIME:
        buf_str(out, "  balance roundrobin\n");
        break;
    case BALANCING_HASH:
        if (config_rules_is_token(spec->header))
            buf_printf(out, "  balance hdr(" BYTES_FMT ")\n", BYTES_ARG(spec->header));
        else if (config_rules_is_token(spec->cookie))
            buf_printf(out, "  balance hash req.cook(" BYTES_FMT ")\n", BYTES_ARG(spec->cookie));
        else
            buf_str(out, "  balance source\n");
        buf_str(out, "  hash-type consistent\n");
        break;
    }
}

/* Once a request may have reached a server, it is retried only if its method is idempotent (RFC 9110, 9.2.2). */
#define RETRIES                                                                                    \
    "  retry-on conn-failure empty-response 502 503 504\n"                                         \
    "  http-request disable-l7-retry unless { method GET HEAD OPTIONS TRACE PUT DELETE }\n"

static void write_backend(struct buf *out, const struct mesh *m, struct mesh_service *s,
                          uint32_t canary)
{
    bool http = s->spec.kind == MESH_KIND_HTTP;

    buf_str(out, "backend ");
    write_backend_name(out, s, canary);
    buf_printf(out, "\n  mode %s\n%s", http ? "http" : "tcp", http ? RETRIES : "");
    if (http) {
        /* On an HTTP/2 connection that clients share, one slow reader would stall the others. */
        buf_printf(out, "  http-reuse %s\n", backend_uses_http2(s, canary) ? "safe" : "always");
        buf_str(out, s->spec.routes_n ? HAPROXY_DROP_ROUTE_HEADER : "");
        buf_str(out, "  http-request disable-l7-retry if ");
        haproxy_marks_write_no_retries(out, s);
        buf_printf(out, "\n  timeout server %u\n",
                   (unsigned)(s->spec.response_timeout_ms ? s->spec.response_timeout_ms
                                                          : HAPROXY_SERVER_TIMEOUT_MS));
    }
    haproxy_sticky_write_rules(out, s);
    write_balance(out, &s->spec);
    for (uint32_t i = 0; i < s->servers_n; i++) {
        struct mesh_server *server = &s->servers[i];

        if (!server->wanted || server->canary != canary)
            continue;
        haproxy_tls_mark_ca_loaded(m, server);
        buf_printf(out, "  server %s ", ulid_text(&server->id).s);
        haproxy_write_server_options(out, m, s, server);
        buf_printf(out, " weight %u maxconn %u\n", (unsigned)server->weight,
                   (unsigned)server->limit);
    }
}

/* Records that HAProxy has the state just written. Servers omitted from the file need no deletion. */
static void mark_applied(struct mesh_service *s)
{
    for (uint32_t i = 0; i < s->servers_n; i++) {
        struct mesh_server *server = &s->servers[i];

        server->applied = server->wanted ? MESH_SERVER_READY : MESH_SERVER_ABSENT;
        server->applied_weight = server->weight;
        server->applied_limit = server->limit;
        server->failed = 0;
    }
    s->stats.applied_withdrawn = s->stats.withdrawn;
    s->stats.applied_no_retries = s->stats.no_retries;
    s->enforces_allow = s->spec.allow_n > 0;
    s->configured = true;
}

static bool is_known_frontend(const struct mesh *m, struct bytes frontend)
{
    if (bytes_equal_str(frontend, HAPROXY_INBOUND) ||
        bytes_equal_str(frontend, HAPROXY_INBOUND_CLOSED))
        return m->tls.on;
    if (bytes_equal_str(frontend, MESH_RELAY_FRONTEND))
        return m->relay.on;
    if (!frontend.len || frontend.data[0] == '.')
        return true; /* an internal frontend, implied by others or by local settings */
    frontend.len--;  /* the trailing colon: see write_frontend() */
    return mesh_find(m, frontend) != NULL;
}

bool haproxy_config_covers(const struct mesh *m, struct bytes previous)
{
    static const char word[] = "frontend ";
    const size_t word_len = sizeof(word) - 1;
    bool known = true;

    while (known && previous.len) {
        const uint8_t *end = memchr(previous.data, '\n', previous.len);
        size_t len = end ? (size_t)(end - previous.data) : previous.len;

        if (len > word_len && !memcmp(previous.data, word, word_len))
            known = is_known_frontend(m, bytes_of(previous.data + word_len, len - word_len));
        len += end != NULL;
        previous = bytes_of(previous.data + len, previous.len - len);
    }
    return known;
}

static void switch_defaults(struct buf *out, bool *aborts, bool wanted)
{
    if (*aborts != wanted)
        write_defaults(out, wanted);
    *aborts = wanted;
}

void haproxy_write_config(struct buf *out, struct mesh *m, const struct haproxy_setup *setup)
{
    bool aborts = false;
    struct mesh_service *s;

    write_global(out, m, setup);
    write_defaults(out, aborts);
    haproxy_tls_write_listener(out, m);
    mesh_relay_write_config(out, m);
    buf_str(out, HAPROXY_FLOWS_TABLE HANDOFF_BACKENDS);
    haproxy_hold_write_backends(out, m);
    haproxy_stale_write_caches(out, m);
    TREE_FOREACH (s, mesh_services, &m->services)
        switch_defaults(out, &aborts, aborts || aborts_on_close(&s->spec));
    haproxy_ingress_write_config(out, m, &setup->ingress);
    TREE_FOREACH (s, mesh_services, &m->services) {
        switch_defaults(out, &aborts, aborts_on_close(&s->spec));
        write_frontend(out, m, s);
        for (uint32_t canary = 0; canary < mesh_backend_count(s); canary++)
            write_backend(out, m, s, canary);
        mark_applied(s);
    }
    m->needs_reload = false;
}
