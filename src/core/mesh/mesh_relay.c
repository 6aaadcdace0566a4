#include "core/mesh/mesh_relay.h"

#include "core/mesh/haproxy_tls.h"
#include "core/mesh/mesh.h"
#include "core/mesh/refusals.h"
#include "lib/base/url.h"

#include <string.h>

#define CALLER_CAS    "relays.crt" /* the CA certificates of all clusters that may call */
#define GATEWAY_LABEL "gate"
/* An abstract socket, because HAProxy's worker has no access to the directory of the other sockets. */
#define SOCKET "abns@kith-relay-%s-" BYTES_FMT
#define CURVES "X25519:P-256" /* see haproxy_tls.c */

/* The certificate is renewed by a reload after half of its lifetime. */
#define CERT_LIFETIME_S (28 * 24 * 3600u)

/* Takes unresponsive gateways out of rotation. */
#define HEALTH_CHECK "check inter 2s downinter 1s fall 1 rise 1"

/* Traffic that is only passed through can use zero-copy splicing. */
#define SPLICED "  option splice-request\n  option splice-response\n"

#define TOKEN_CONTEXT "kith mesh relay word"

void mesh_relay_deinit(struct mesh_relay *r)
{
    arena_deinit(&r->mem);
    buf_deinit(&r->encoded);
    keys_wipe(&r->authority, sizeof(r->authority));
    *r = (struct mesh_relay){0};
}

bool mesh_relay_update(struct mesh_relay *r, const struct effect_mesh_relay *settings)
{
    struct buf text = {0};
    struct wire_error err;

    effect_mesh_relay_encode(&text, settings);
    if (bytes_equal(buf_bytes(&text), buf_bytes(&r->encoded))) {
        buf_deinit(&text);
        return false;
    }
    mesh_relay_deinit(r);
    r->encoded = text;
    r->on = effect_mesh_relay_decode(&r->settings, buf_bytes(&r->encoded), &r->mem, &err) == 0 &&
            r->settings.routes_n;
    mesh_authority_init(&r->authority, &r->settings.cluster, &r->settings.secret);
    return true;
}

bool mesh_relay_needs_renewal(const struct mesh_relay *r, int64_t now_s)
{
    return r->on && now_s >= r->renew_at_s;
}

/* ---- names ---- */

struct bytes mesh_relay_escape_name(struct bytes name, struct arena *mem)
{
    const uint8_t *at = name.len ? memchr(name.data, '@', name.len) : NULL;

    if (!at)
        return name;
    char *copy = arena_str(mem, name);

    copy[at - name.data] = ':';
    return bytes_of(copy, name.len);
}

/* .TO.gate.TO.mesh.kith */
static void print_sni_suffix(struct buf *out, const struct ulid *to)
{
    buf_byte(out, '.');
    mesh_identity_write_name(out, &(struct mesh_identity){bytes_str(GATEWAY_LABEL), *to, 0}, to);
}

/* The name of the file with the remote cluster's CA certificate. */
static const char *remote_ca_file(const struct relay_route *w, struct arena *mem)
{
    return arena_printf(mem, "relay-%s.crt", mesh_label(&w->cluster).s);
}

/* The ALPN token that proves to a gateway that a connection to the remote cluster comes from its own cluster. An
 * eavesdropper can read the token, but would then fail the remote gateway's TLS authentication. */
static struct ulid_text alpn_token(const struct mesh_relay *r, const struct relay_route *w)
{
    const struct key32 *seed = &r->authority.seed;
    struct key32 mac;
    struct ulid half;

    keys_mac(&mac, bytes_of(seed->b, sizeof(seed->b)), TOKEN_CONTEXT,
             bytes_of(w->cluster.b, sizeof(w->cluster.b)));
    memcpy(half.b, mac.b, sizeof(half.b));
    return mesh_label(&half);
}

static bool ends_with(struct bytes text, struct bytes end)
{
    return text.len >= end.len &&
           bytes_equal(bytes_of(text.data + text.len - end.len, end.len), end);
}

/* ---- the configuration ---- */

void mesh_relay_write_server(struct buf *out, const struct mesh_relay *r, struct bytes name)
{
    struct arena mem = {0};
    struct buf end = {0};
    const struct relay_route *route = NULL;

    for (uint32_t i = 0; i < r->settings.routes_n && !route; i++) {
        buf_reset(&end);
        print_sni_suffix(&end, &r->settings.routes[i].cluster);
        route = ends_with(name, buf_bytes(&end)) ? &r->settings.routes[i] : NULL;
    }
    /* There is no route if the bridge was just removed. Nothing serves that name then. */
    buf_printf(out,
               " ssl crt " MESH_RELAY_CERT
               " ca-file %s verify required ssl-min-ver TLSv1.3 sni str(" BYTES_FMT ")",
               route ? remote_ca_file(route, &mem) : CALLER_CAS, BYTES_ARG(name));
    if (route)
        buf_printf(out, " alpn %s", alpn_token(r, route).s);
    buf_deinit(&end);
    arena_deinit(&mem);
}

/* NULL if the service does not exist, or restricts its callers with `allow`. */
static const struct mesh_service *find_callable(const struct mesh *m, struct bytes name)
{
    const struct mesh_service *s = mesh_find(m, name);

    return s && !s->spec.allow_n ? s : NULL;
}

/* Defines an ACL of the services of this kind that the remote cluster may call, and returns false if there are none.
 * Each has its own line, because HAProxy limits line length. */
static bool write_callable_acl(struct buf *out, const struct mesh *m, const struct relay_route *w,
                               enum mesh_kind kind, const char *acl, const char *sample)
{
    bool any = false;

    for (uint32_t i = 0; i < w->services_n; i++) {
        const struct mesh_service *s = find_callable(m, w->services[i]);

        if (!s || s->spec.kind != kind)
            continue;
        buf_printf(out, "  acl %s %s -m str " BYTES_FMT "\n", acl, sample, BYTES_ARG(s->name));
        any = true;
    }
    return any;
}

/* Writes the frontend that routes connections by SNI and ALPN without decrypting them. Returns true if any callable
 * service uses HTTP. */
static bool write_sni_frontend(struct buf *out, const struct mesh *m)
{
    const struct mesh_relay *r = &m->relay;
    bool http = false;

    buf_str(out, "frontend " MESH_RELAY_FRONTEND "\n  mode tcp\n  bind ");
    hostport_print(out, r->settings.bind, r->settings.port);
    buf_str(out, "\n  no log\n" SPLICED "  tcp-request inspect-delay 10s\n"
                 "  tcp-request content accept if { req.ssl_hello_type 1 }\n"
                 "  tcp-request content reject\n");
    for (uint32_t i = 0; i < r->settings.routes_n; i++) {
        const struct relay_route *w = &r->settings.routes[i];

        if (w->gateways_n) {
            buf_printf(
                out, "  use_backend .relay-%s if { req.ssl_alpn -m str %s } { req.ssl_sni -m end ",
                mesh_label(&w->cluster).s, alpn_token(r, w).s);
            print_sni_suffix(out, &w->cluster);
            buf_str(out, " }\n");
        }
        http =
            write_callable_acl(out, m, w, MESH_KIND_HTTP, "http", "req.ssl_sni,lower,field(1,.)") ||
            http;
    }
    if (http)
        buf_str(out, "  use_backend .relay.http if http\n");
    buf_str(out, "  default_backend .relay.tcp\n");
    return http;
}

/* Writes the internal listener that terminates TLS. HTTP needs its own, because HAProxy closes a connection that
 * began in TCP mode after each response. Any local process can connect, but needs a certificate. */
static void write_tls_terminator(struct buf *out, const struct mesh *m, enum mesh_kind kind)
{
    const struct effect_mesh_relay *settings = &m->relay.settings;
    const char *mode = kind == MESH_KIND_HTTP ? "http" : "tcp";

    buf_printf(
        out,
        "backend .relay.%s\n  mode tcp\n" SPLICED "  server here " SOCKET " send-proxy-v2\n"
        "frontend .relay.%s:\n  mode %s\n  bind " SOCKET " accept-proxy ssl crt " MESH_RELAY_CERT
        " ca-file " CALLER_CAS " verify required strict-sni ssl-min-ver TLSv1.3 curves " CURVES "\n"
        "  option dontlognull\n"
        "  option dontlog-normal\n"
        "  log-format \"" REFUSAL_MARK " %%ci %%ts %%[ssl_c_i_dn(CN)] %%[ssl_fc_sni]\"\n"
        "  error-log-format \"" REFUSAL_MARK " %%ci -- - %%[ssl_fc_sni] %%[ssl_fc_err_str]\"\n"
        "  tcp-request content set-var(sess.as) str(_)\n"
        "  tcp-request content set-var(sess.to) ssl_fc_sni,lower,field(1,.)\n",
        mode, mode, BYTES_ARG(settings->bind), mode, mode, mode, BYTES_ARG(settings->bind));
    for (uint32_t i = 0; i < settings->routes_n; i++) {
        struct ulid_text issuer = mesh_label(&settings->routes[i].cluster);

        if (write_callable_acl(out, m, &settings->routes[i], kind, issuer.s, "var(sess.to)"))
            buf_printf(out, "  tcp-request content accept if { ssl_c_i_dn(CN) -m str %s } %s\n",
                       issuer.s, issuer.s);
    }
    buf_str(out, "  tcp-request content reject\n  use_backend %[var(sess.to)]\n");
}

/* Writes the passthrough backend for a remote cluster's gateways. Its timeout is shorter than CONNECT_TIMEOUT in
 * haproxy_config.c, so that another gateway is tried while the caller still waits. */
static void write_gateways(struct buf *out, const struct relay_route *w)
{
    if (!w->gateways_n)
        return;
    buf_printf(
        out, "backend .relay-%s\n  mode tcp\n  balance roundrobin\n  timeout connect 2s\n" SPLICED,
        mesh_label(&w->cluster).s);
    for (uint32_t i = 0; i < w->gateways_n; i++)
        buf_printf(out, "  server %u " BYTES_FMT " " HEALTH_CHECK " init-addr last,libc,none\n",
                   i + 1, BYTES_ARG(w->gateways[i]));
}

void mesh_relay_write_config(struct buf *out, const struct mesh *m)
{
    const struct mesh_relay *r = &m->relay;

    if (!r->on || !r->settings.bind.len)
        return;
    if (write_sni_frontend(out, m))
        write_tls_terminator(out, m, MESH_KIND_HTTP);
    write_tls_terminator(out, m, MESH_KIND_TCP);
    for (uint32_t i = 0; i < r->settings.routes_n; i++)
        write_gateways(out, &r->settings.routes[i]);
}

/* ---- certificate files ---- */

static void add_ca_file(struct haproxy_files *f, const char *name, struct buf *all,
                        const struct mesh_ca_row *row, const struct ulid *cluster)
{
    struct buf one = {0};

    mesh_authority_write_cert(&one, row, cluster);
    buf_append(all, one.data, one.len);
    haproxy_files_add(f, name, &one);
    buf_deinit(&one);
}

uint32_t mesh_relay_max_files(const struct mesh_relay *r)
{
    return 2 + r->settings.routes_n;
}

uint32_t mesh_relay_build_files(struct haproxy_file *list, struct mesh_relay *r, int64_t now_s,
                                struct arena *mem)
{
    struct mesh_identity identity = {bytes_str(GATEWAY_LABEL), r->settings.cluster,
                                     CERT_LIFETIME_S};
    struct haproxy_files f = {.list = list, .mem = mem};
    struct buf text = {0}, all = {0};

    if (!r->on)
        return 0;
    r->renew_at_s = mesh_identity_issue(&text, &identity, &r->authority, now_s);
    haproxy_files_add(&f, MESH_RELAY_CERT, &text);
    for (uint32_t i = 0; i < r->settings.routes_n; i++) {
        const struct relay_route *w = &r->settings.routes[i];

        add_ca_file(&f, remote_ca_file(w, mem), &all, &w->ca, &w->cluster);
    }
    haproxy_files_add(&f, CALLER_CAS, &all);
    buf_deinit(&text);
    buf_deinit(&all);
    return f.n;
}
