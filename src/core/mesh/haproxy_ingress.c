#include "core/mesh/haproxy_ingress.h"

#include "core/mesh/access_lines.h"
#include "core/mesh/haproxy_config.h"
#include "core/mesh/haproxy_forwarded.h"
#include "core/mesh/haproxy_route.h"
#include "core/wire/ingress_names.h"

#include <string.h>

#define HTTPS      "https://"
#define FRONTEND   "frontend .entry\n"
#define BIND       "  bind "
#define HEALTH_MAP "health.map"
#define BALANCERS  "balancers.list"

/* Afterwards `src` is the client. Nobody else may send the header, because it can name any address. */
#define EXPECT_PROXY "  tcp-request connection expect-proxy layer4 if { src -f " BALANCERS " }\n"

/* The default of 64 KiB limits an upload to 1.3 MB/s at a round trip of 50 ms. Before 2.8 there is one setting for
 * clients and servers. */
#define H2_WINDOW                                                                                  \
    "  .if version_atleast(2.8)\n  tune.h2.fe.initial-window-size 1048576\n"                       \
    "  .else\n  tune.h2.initial-window-size 1048576\n  .endif\n"

#define HEALTH                                                                                     \
    "  acl health path " HAPROXY_HEALTH_PATH "\n"                                                  \
    "  http-request set-var(txn.until) str(until),map_str_int(" HEALTH_MAP ",0) if health\n"       \
    "  http-request return status 200 content-type text/plain hdr cache-control no-store "         \
    "string \"ok\\n\" if health { date,sub(txn.until) -m int lt 0 }\n"                             \
    "  http-request return status 503 content-type text/plain hdr cache-control no-store "         \
    "string \"unavailable\\n\" if health\n"

/* The host name in lower case, without its port and last dot. */
#define NORMALIZE_HOST                                                                             \
    "  http-request set-var(txn.name) 'req.fhdr(host),lower,regsub(\"[.]?(:[0-9]*)?$\",\"\")'\n"

/* Other hosts learn the caller of a direct request from this variable: see haproxy_access.c. */
#define CALLER "  tcp-request connection set-var(sess.as) str(_in)\n"

/* The service's frontend logs each request that is not direct, with one exception: if an instance closes its
 * connection without a response, HAProxy closes a reused client connection silently, so that the client retries. That
 * client is the ingress, which responds with 502. So it logs the requests for which it has received no response. */
#define SILENT           "  error-log-format -\n  option dontlognull\n  http-request set-log-level silent\n"
#define UNANSWERED_RULES "  http-request set-log-level info\n  http-response set-log-level silent\n"

/* ---- settings and health ---- */

/* Returns true if the list has changed. */
static bool replace_ranges(struct buf *list, const struct bytes *ranges, uint32_t n)
{
    struct buf next = {0};

    haproxy_forwarded_write_list(&next, ranges, n);
    bool changed = !bytes_equal(buf_bytes(&next), buf_bytes(list));

    buf_deinit(list);
    *list = next;
    return changed;
}

bool haproxy_ingress_update(struct mesh_ingress *in, const struct effect_ingress *e, int64_t now_s)
{
    bool changed = replace_ranges(&in->trusted, e->trusted_proxies, e->trusted_proxies_n);

    in->healthy_until_s = e->healthy ? now_s + HAPROXY_HEALTH_S : 0;
    return replace_ranges(&in->balancers, e->proxy_protocol, e->proxy_protocol_n) || changed;
}

void haproxy_ingress_add_files(struct haproxy_files *f, struct mesh *m)
{
    struct mesh_ingress *in = &m->ingress;
    struct buf text = {0};

    haproxy_auth_add_files(f, m);
    if (!in->configured)
        return;
    haproxy_route_table_add_files(f, m);
    haproxy_direct_add_files(f, m);
    in->applied_until_s = in->healthy_until_s;
    buf_printf(&text, "until %lld\n", (long long)in->applied_until_s);
    haproxy_files_add(f, HEALTH_MAP, &text);
    buf_append(&text, in->trusted.data, in->trusted.len);
    haproxy_files_add(f, HAPROXY_TRUSTED, &text);
    buf_append(&text, in->balancers.data, in->balancers.len);
    haproxy_files_add(f, BALANCERS, &text);
    buf_deinit(&text);
}

void haproxy_ingress_write_commands(struct buf *out, struct mesh_ingress *in)
{
    if (!in->configured || in->applied_until_s == in->healthy_until_s)
        return;
    in->applied_until_s = in->healthy_until_s;
    buf_printf(out, "set map " HEALTH_MAP " until %lld\n", (long long)in->applied_until_s);
}

/* ---- listeners ---- */

bool haproxy_ingress_is_https(const char *address)
{
    return bytes_starts(bytes_str(address), bytes_str(HTTPS));
}

/* An https address needs a usable certificate. Otherwise HAProxy would refuse the whole file. */
static bool can_listen(const struct haproxy_listeners *listeners, uint32_t i)
{
    return listeners->certificates || listeners->managed ||
           !haproxy_ingress_is_https(listeners->addresses[i]);
}

static bool has_listener(const struct haproxy_listeners *listeners)
{
    uint32_t i = 0;

    while (i < listeners->addresses_n && !can_listen(listeners, i))
        i++;
    return i < listeners->addresses_n;
}

const char *haproxy_ingress_socket(const char *address)
{
    return haproxy_ingress_is_https(address) ? address + bytes_str(HTTPS).len : address;
}

static void write_certificates(struct buf *out, const struct haproxy_listeners *listeners,
                               bool has_default)
{
    buf_str(out, " ssl");
    if (listeners->certificates) {
        buf_str(out, " crt ");
        haproxy_quote(out, bytes_str(listeners->certificates));
    }
    if (listeners->managed) /* the first of the list must not become the default for other names */
        buf_printf(out, " crt-list " HAPROXY_CERTIFICATES "%s",
                   listeners->certificates || has_default ? "" : " strict-sni");
    buf_str(out, " alpn h2,http/1.1 ssl-min-ver TLSv1.2");
}

static void write_binds(struct buf *out, const struct haproxy_listeners *listeners,
                        const struct mesh_https *https)
{
    for (uint32_t i = 0; i < listeners->addresses_n; i++) {
        const char *socket = haproxy_ingress_socket(listeners->addresses[i]);

        if (!can_listen(listeners, i))
            continue;
        buf_printf(out, BIND "%s%s", socket, listeners->v6only && *socket == '[' ? " v6only" : "");
        if (haproxy_ingress_is_https(listeners->addresses[i]))
            write_certificates(out, listeners, haproxy_https_has_default(https));
        buf_byte(out, '\n');
    }
}

/* The port at which the cluster's certificates are served; empty if there is none. */
static struct bytes managed_port(const struct haproxy_listeners *listeners)
{
    for (uint32_t i = 0; listeners->managed && i < listeners->addresses_n; i++) {
        struct bytes address = bytes_str(listeners->addresses[i]);
        size_t from = address.len;

        if (!haproxy_ingress_is_https(listeners->addresses[i]))
            continue;
        while (address.data[from - 1] != ':')
            from--;
        return bytes_of(address.data + from, address.len - from);
    }
    return (struct bytes){0};
}

/* Removes the first line from *text and returns it, with its newline. */
static struct bytes next_line(struct bytes *text)
{
    const uint8_t *end = memchr(text->data, '\n', text->len);
    struct bytes line = bytes_of(text->data, end ? (size_t)(end - text->data) + 1 : text->len);

    *text = bytes_of(text->data + line.len, text->len - line.len);
    return line;
}

struct bytes haproxy_ingress_find_binds(struct bytes config)
{
    struct bytes binds = {0};

    while (config.len && !bytes_equal_str(next_line(&config), FRONTEND))
        ;
    while (config.len && !bytes_starts(config, bytes_str(BIND)))
        (void)next_line(&config);
    binds.data = config.data;
    while (config.len && bytes_starts(config, bytes_str(BIND)))
        binds.len += next_line(&config).len;
    return binds;
}

bool haproxy_ingress_has_bind(struct bytes binds, const char *socket)
{
    struct bytes wanted = bytes_str(socket);
    size_t skip = bytes_str(BIND).len;

    while (binds.len) {
        struct bytes line = next_line(&binds), rest = bytes_of(line.data + skip, line.len - skip);

        if (rest.len > wanted.len && bytes_starts(rest, wanted) && rest.data[wanted.len] <= ' ')
            return true;
    }
    return false;
}

void haproxy_ingress_write_global(struct buf *out, const struct haproxy_listeners *listeners)
{
    if (has_listener(listeners))
        buf_str(out, H2_WINDOW);
}

/* ---- the frontend and its backends ---- */

static void write_backends(struct buf *out, const struct mesh *m, const struct mesh_service *s)
{
    haproxy_auth_write_users(out, s);
    for (uint32_t route = 0; route < ingress_routes_count(&s->spec); route++) {
        haproxy_route_write_backend(out, m, s, route);
        buf_str(out, s->spec.access_log ? "" : UNANSWERED_RULES);
    }
}

void haproxy_ingress_write_config(struct buf *out, struct mesh *m,
                                  const struct haproxy_listeners *listeners)
{
    struct mesh_service *s;

    m->ingress.configured = has_listener(listeners);
    m->https.configured = managed_port(listeners).len > 0;
    if (!m->ingress.configured)
        return;
    buf_str(out, FRONTEND "  mode http\n");
    write_binds(out, listeners, &m->https);
    buf_str(out, m->ingress.balancers.len ? EXPECT_PROXY : "");
    haproxy_write_log_format(out, m, bytes_str(HAPROXY_DIRECT_SERVICE), HAPROXY_DIRECT_SEQUENCE,
                             ACCESS_LINE_FORMAT);
    buf_str(out, CALLER SILENT HEALTH NORMALIZE_HOST HAPROXY_DROP_ROUTE_HEADER);
    haproxy_https_write_challenge(out, &m->https);
    haproxy_route_table_write_name(out, m);
    haproxy_forwarded_write_rules(out, m->ingress.trusted.len > 0);
    if (m->https.configured)
        haproxy_https_write_location(out, managed_port(listeners));
    haproxy_route_table_write_path(out, m);
    haproxy_direct_write_rules(out, m);
    buf_str(out, "  use_backend %[var(txn.route)] if { var(txn.route) -m found }\n"
                 "  default_backend .nothing\nbackend .nothing\n  mode http\n"
                 "  http-request return status 404 content-type text/plain string "
                 "\"nothing is here\"\n");
    haproxy_direct_write_table(out);
    TREE_FOREACH (s, mesh_services, &m->services) {
        if (haproxy_route_is_served(s))
            write_backends(out, m, s);
    }
}
