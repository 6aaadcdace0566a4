#include "core/mesh/haproxy_tls.h"

#include "core/mesh/haproxy_access.h"
#include "core/mesh/haproxy_hold.h"
#include "core/mesh/haproxy_ingress.h"
#include "core/mesh/haproxy_marks.h"
#include "core/mesh/refusals.h"
#include "lib/base/default_ports.h"
#include "lib/base/mem.h"
#include "lib/base/url.h"

#include <string.h>

#define HOST_CERT "host.pem"   /* this host's client certificate */
#define PEER_CAS  "peers.crt"  /* the CA certificates of all members */
#define CERT_LIST "shown.list" /* server certificates of the local instances */
#define PORT_MAP  "ports.map"  /* maps their ids to their ports */

/* Some systems prefer P-384, which is ten times slower in OpenSSL. */
#define CURVES "X25519:P-256"

/* For `mesh: https`. Such an instance has a self-signed certificate, or one for its public name. */
#define TO_HTTPS " ssl verify none"

/* ---- to other hosts ---- */

void haproxy_tls_write_server(struct buf *out, const struct mesh *m, const struct mesh_service *s,
                              const struct mesh_server *server)
{
    struct buf name = {0};

    if (!server->tls) {
        hostport_print(out, server->addr, server->port);
        if (s->relay_sni.len)
            mesh_relay_write_server(out, &m->relay, s->relay_sni);
        else if (s->spec.https)
            buf_str(out, TO_HTTPS);
        return;
    }
    mesh_identity_write_name(&name, &(struct mesh_identity){s->name, server->id, 0}, &server->node);
    hostport_print(out, server->addr, PORT_MESH_TLS);
    buf_printf(out,
               " ssl crt " HOST_CERT " ca-file %s.crt verify required ssl-min-ver TLSv1.3 "
               "sni var(sess.as),concat(.%s)",
               mesh_label(&server->node).s, buf_cstr(&name));
    buf_deinit(&name);
}

void haproxy_tls_mark_ca_loaded(const struct mesh *m, const struct mesh_server *server)
{
    struct mesh_node *n = server->tls ? mesh_tls_find_node(&m->tls, &server->node) : NULL;

    if (n)
        n->loaded = true;
}

void haproxy_tls_load_ca(struct buf *out, const struct mesh *m, const struct mesh_server *server)
{
    struct mesh_node *n = server->tls ? mesh_tls_find_node(&m->tls, &server->node) : NULL;
    struct ulid_text name = mesh_label(&server->node);

    if (!n || n->loaded)
        return;
    buf_printf(out, "new ssl ca-file %s.crt\nset ssl ca-file %s.crt <<\n", name.s, name.s);
    buf_append(out, n->certificate.data, n->certificate.len);
    buf_printf(out, "\ncommit ssl ca-file %s.crt\n", name.s);
    n->loaded = true;
}

/* ---- from other hosts ---- */

static void write_local_backend(struct buf *out, const struct mesh *m, const char *name,
                                const char *options)
{
    struct bytes local = buf_bytes(&m->tls.local_addr);

    /* HAProxy reads what follows the last colon as the port. Without one, it uses the destination port. */
    buf_printf(out, "backend %s\n  mode tcp\n  server here " BYTES_FMT "%s%s\n", name,
               BYTES_ARG(local), local.len && memchr(local.data, ':', local.len) ? ":" : "",
               options);
}

/* The caller's TLS ends here, so this host starts another for an instance that expects it. */
static void write_local_backends(struct buf *out, const struct mesh *m)
{
    struct mesh_service *s;
    bool has_https = false;

    TREE_FOREACH (s, mesh_services, (struct mesh_services *)(uintptr_t)&m->services) {
        if (s->spec.https)
            buf_printf(out, "  use_backend .local.https if { var(sess.to) -m str " BYTES_FMT " }\n",
                       BYTES_ARG(s->name));
        has_https |= s->spec.https;
    }
    buf_str(out, "  default_backend .local\n"); /* HAProxy 3.3 refuses the frontend's name */
    write_local_backend(out, m, ".local", "");
    if (has_https)
        write_local_backend(out, m, ".local.https", TO_HTTPS);
}

void haproxy_tls_write_listener(struct buf *out, const struct mesh *m)
{
    struct mesh_node *n;

    TREE_FOREACH (n, mesh_nodes, (struct mesh_nodes *)(uintptr_t)&m->tls.nodes)
        n->loaded = false;
    if (!m->tls.on)
        return;
    if (m->tls.port_in_use) { /* a dummy listener still loads the certificates for outgoing calls */
        buf_str(out, "frontend " HAPROXY_INBOUND_CLOSED "\n  mode tcp\n  bind unix@shut.sock");
    } else {
        buf_str(out, "frontend " HAPROXY_INBOUND "\n  mode tcp\n  bind ");
        hostport_print(out, buf_bytes(&m->tls.bind), PORT_MESH_TLS);
    }
    buf_str(out,
            " ssl crt-list " CERT_LIST " ca-file " PEER_CAS
            " verify required strict-sni ssl-min-ver TLSv1.3 curves " CURVES "\n"
            "  option dontlog-normal\n"
            "  log-format \"" REFUSAL_MARK " %ci %ts %[ssl_c_i_dn(CN)] %[ssl_fc_sni]\"\n"
            "  error-log-format \"" REFUSAL_MARK " %ci -- - %[ssl_fc_sni] %[ssl_fc_err_str]\"\n"
            "  tcp-request content set-var(sess.id) ssl_fc_sni,lower,field(2,.)\n");
    haproxy_access_write_inbound(out, m);
    buf_str(out, "  tcp-request content set-dst-port var(sess.id),map_str_int(" PORT_MAP ",0)\n");
    write_local_backends(out, m);
}

/* Whether other hosts reach the server through this host's HAProxy. */
static bool is_local_tls_target(const struct mesh *m, const struct mesh_server *server)
{
    return m->tls.on && (server->wanted || server->in_transition) && !server->tunneled &&
           !ulid_is_zero(&server->node) && ulid_equal(&server->node, &m->tls.authority.node);
}

static int64_t issue_certificate(struct buf *out, const struct mesh *m,
                                 const struct mesh_service *s, const struct mesh_server *server,
                                 int64_t now_s)
{
    struct mesh_identity identity = {0};

    if (s)
        identity = (struct mesh_identity){.service = s->name, .instance = server->id};
    return mesh_identity_issue(out, &identity, &m->tls.authority, now_s);
}

/* ---- files ---- */

/* `suffix` is ".pem" for a certificate with its key, or ".crt" for a CA certificate. */
static void file_name(char ret[ULID_TEXT_LEN + 5], const struct ulid *id, const char suffix[5])
{
    memcpy(ret, mesh_label(id).s, ULID_TEXT_LEN);
    memcpy(ret + ULID_TEXT_LEN, suffix, 5);
}

static void add_ca_files(struct haproxy_files *f, struct mesh *m)
{
    struct buf all = {0}, pem = {0};
    struct mesh_node *n;
    char name[ULID_TEXT_LEN + 5];

    TREE_FOREACH (n, mesh_nodes, &m->tls.nodes) {
        buf_append(&all, n->certificate.data, n->certificate.len);
        buf_append(&pem, n->certificate.data, n->certificate.len);
        file_name(name, &n->id, ".crt");
        haproxy_files_add(f, name, &pem);
    }
    haproxy_files_add(f, PEER_CAS, &all);
    m->tls.cas_pending = m->tls.cas_need_reload = false;
    buf_deinit(&all);
    buf_deinit(&pem);
}

static void add_instance_files(struct haproxy_files *f, struct mesh *m, int64_t now_s)
{
    struct buf list = {0}, ports = {0}, pem = {0};
    struct mesh_service *s;
    char name[ULID_TEXT_LEN + 5];

    m->tls.departed_n = 0;
    buf_str(&list, HOST_CERT "\n");
    /* Preload it: HAProxy would search for a `server` line's certificate in another place. */
    if (m->relay.on)
        buf_str(&list, MESH_RELAY_CERT "\n");
    TREE_FOREACH (s, mesh_services, &m->services) {
        for (uint32_t i = 0; i < s->servers_n; i++) {
            struct mesh_server *server = &s->servers[i];

            server->cert_renew_s = 0;
            if (!is_local_tls_target(m, server))
                continue;
            file_name(name, &server->id, ".pem");
            server->cert_renew_s = issue_certificate(&pem, m, s, server, now_s);
            haproxy_files_add(f, name, &pem);
            buf_printf(&list, "%s\n", name);
            buf_printf(&ports, "%s %u\n", mesh_label(&server->id).s, server->port);
        }
    }
    haproxy_files_add(f, CERT_LIST, &list);
    haproxy_files_add(f, PORT_MAP, &ports);
    buf_deinit(&list);
    buf_deinit(&ports);
    buf_deinit(&pem);
}

static uint32_t count_max_files(const struct mesh *m)
{
    struct mesh_service *s;
    struct mesh_node *n;
    uint32_t ret = 6 + HAPROXY_INGRESS_FILES + haproxy_https_max_files(&m->https) +
                   mesh_relay_max_files(&m->relay);

    TREE_FOREACH (s, mesh_services, (struct mesh_services *)(uintptr_t)&m->services)
        ret += s->servers_n;
    TREE_FOREACH (n, mesh_nodes, (struct mesh_nodes *)(uintptr_t)&m->tls.nodes)
        ret++;
    return ret;
}

uint32_t haproxy_tls_build_files(const struct haproxy_file **ret, struct mesh *m, int64_t now_s,
                                 struct arena *mem)
{
    struct haproxy_files f = {.mem = mem};
    struct buf text = {0};

    f.list = arena_array(mem, count_max_files(m), sizeof(*f.list));
    *ret = f.list;
    haproxy_marks_write_file(&text, m);
    haproxy_files_add(&f, HAPROXY_MARKS, &text);
    haproxy_hold_write_script(&text);
    haproxy_files_add(&f, HAPROXY_HOLD, &text);
    haproxy_ingress_add_files(&f, m);
    haproxy_https_add_files(&f, &m->https);
    if (m->tls.on) {
        add_ca_files(&f, m);
        m->tls.host_renew_s = issue_certificate(&text, m, /* s= */ NULL, /* server= */ NULL, now_s);
        haproxy_files_add(&f, HOST_CERT, &text);
        add_instance_files(&f, m, now_s);
    }
    buf_deinit(&text);
    return f.n + mesh_relay_build_files(f.list + f.n, &m->relay, now_s, mem);
}

/* ---- commands ---- */

/* A multi-line payload ends with an empty line. */
static void put_certificate(struct buf *out, const char *name, struct buf *text)
{
    buf_printf(out, "set ssl cert %s <<\n", name);
    buf_append(out, text->data, text->len);
    buf_printf(out, "\ncommit ssl cert %s\n", name);
    keys_wipe(text->data, text->len);
    buf_reset(text);
}

/* Replaces the CA certificates that are trusted for incoming connections. */
static void put_peer_cas(struct buf *out, struct mesh *m)
{
    struct mesh_node *n;

    m->tls.cas_pending = false;
    buf_str(out, "set ssl ca-file " PEER_CAS " <<\n");
    TREE_FOREACH (n, mesh_nodes, &m->tls.nodes)
        buf_append(out, n->certificate.data, n->certificate.len);
    buf_str(out, "\ncommit ssl ca-file " PEER_CAS "\n");
}

/* Deletes the ports of departed instances that are due, and that of `returning`. Returns when the next is due. */
static int64_t expire_ports(struct buf *out, struct mesh_tls *t, const struct ulid *returning,
                            int64_t now_s)
{
    uint32_t kept = 0;

    for (uint32_t i = 0; i < t->departed_n; i++) {
        const struct mesh_departed *entry = &t->departed[i];

        if (now_s >= entry->until_s || (returning && ulid_equal(returning, &entry->instance)))
            buf_printf(out, "del map " PORT_MAP " %s\n", mesh_label(&entry->instance).s);
        else
            t->departed[kept++] = *entry;
    }
    t->departed_n = kept;
    return kept ? t->departed[0].until_s : INT64_MAX;
}

static void install_instance_cert(struct buf *out, struct mesh *m, const struct mesh_service *s,
                                  struct mesh_server *server, int64_t now_s)
{
    bool first = server->cert_renew_s == 0;
    struct ulid_text label = mesh_label(&server->id);
    struct buf text = {0};
    char name[ULID_TEXT_LEN + 5];

    file_name(name, &server->id, ".pem");
    if (first) { /* a handshake that finds no port fails its request, which cannot be retried then */
        (void)expire_ports(out, &m->tls, &server->id, now_s);
        buf_printf(out, "add map " PORT_MAP " %s %u\nnew ssl cert %s\n", label.s, server->port,
                   name);
    }
    server->cert_renew_s = issue_certificate(&text, m, s, server, now_s);
    put_certificate(out, name, &text);
    if (first)
        buf_printf(out, "add ssl crt-list " CERT_LIST " %s\n", name);
    buf_deinit(&text);
}

/* The port stays mapped for handshakes that have already received the certificate. */
static void remove_instance_cert(struct buf *out, struct mesh_tls *t, struct mesh_server *server,
                                 int64_t now_s)
{
    char name[ULID_TEXT_LEN + 5];

    file_name(name, &server->id, ".pem");
    buf_printf(out, "del ssl crt-list " CERT_LIST " %s\ndel ssl cert %s\n", name, name);
    t->departed = mem_grow(t->departed, t->departed_n + 1, sizeof(*t->departed));
    t->departed[t->departed_n++] = (struct mesh_departed){server->id, now_s + HAPROXY_TLS_LINGER_S};
    server->cert_renew_s = 0;
}

/* A new instance accepts connections only after HAProxy has loaded the service's access rules. */
static bool is_access_enforced(const struct mesh_service *s)
{
    return s->loaded || !s->spec.allow_n;
}

int64_t haproxy_tls_write_commands(struct buf *out, struct mesh *m, int64_t now_s)
{
    int64_t next_s = INT64_MAX;
    struct mesh_service *s;
    struct buf text = {0};

    if (!m->tls.on)
        return next_s;
    if (now_s >= m->tls.host_renew_s) {
        m->tls.host_renew_s = issue_certificate(&text, m, /* s= */ NULL, /* server= */ NULL, now_s);
        put_certificate(out, HOST_CERT, &text);
        buf_deinit(&text);
    }
    if (m->tls.cas_pending)
        put_peer_cas(out, m);
    next_s = m->tls.host_renew_s;
    TREE_FOREACH (s, mesh_services, &m->services) {
        for (uint32_t i = 0; i < s->servers_n; i++) {
            struct mesh_server *server = &s->servers[i];
            bool here =
                is_local_tls_target(m, server) && (server->cert_renew_s || is_access_enforced(s));

            if (here && now_s >= server->cert_renew_s)
                install_instance_cert(out, m, s, server, now_s);
            else if (!here && server->cert_renew_s)
                remove_instance_cert(out, &m->tls, server, now_s);
            if (here && server->cert_renew_s < next_s)
                next_s = server->cert_renew_s;
        }
    }
    int64_t forget_s = expire_ports(out, &m->tls, /* returning= */ NULL, now_s);

    return forget_s < next_s ? forget_s : next_s;
}
