#include "core/mesh/haproxy_steps.h"

#include "core/mesh/haproxy_config.h"
#include "core/mesh/haproxy_marks.h"
#include "core/mesh/haproxy_tls.h"

/* The defaults of a server in the configuration. HAProxy 2.6 gives an added one no pool of idle connections, so each
 * request would open a connection, and make a TLS handshake with another host. */
#define POOL " pool-max-conn -1 pool-purge-delay 5s"

static void add(struct buf *out, const struct mesh *m, const struct mesh_service *s,
                const struct mesh_server *server)
{
    haproxy_tls_load(out, m, server);
    buf_str(out, "add server ");
    haproxy_server(out, s, server);
    buf_byte(out, ' ');
    haproxy_server_options(out, m, s, server);
    buf_printf(out, " weight %u maxconn %u" POOL "\n", (unsigned)server->weight,
               (unsigned)server->limit);
}

static void set_state(struct buf *out, const struct mesh_service *s,
                      const struct mesh_server *server, const char *state)
{
    buf_str(out, "set server ");
    haproxy_server(out, s, server);
    buf_printf(out, " state %s\n", state);
}

static void set_numbers(struct buf *out, const struct mesh_service *s, struct mesh_server *server)
{
    if (server->weight != server->told_weight) {
        buf_str(out, "set server ");
        haproxy_server(out, s, server);
        buf_printf(out, " weight %u\n", (unsigned)server->weight);
    }
    if (server->limit != server->told_limit) {
        buf_str(out, "set maxconn server ");
        haproxy_server(out, s, server);
        buf_printf(out, " %u\n", (unsigned)server->limit);
    }
}

static void let_leave(struct buf *out, const struct mesh_service *s, struct mesh_server *server)
{
    if (server->wanted || server->told != MESH_TOLD_SERVES)
        return;
    set_state(out, s, server, "maint");
    server->told = MESH_TOLD_LEAVES;
}

static void let_serve(struct buf *out, const struct mesh *m, const struct mesh_service *s,
                      struct mesh_server *server)
{
    if (!server->wanted)
        return;
    if (server->told == MESH_TOLD_NOTHING)
        add(out, m, s, server);
    else
        set_numbers(out, s, server);
    if (server->told != MESH_TOLD_SERVES)
        set_state(out, s, server, "ready");
    server->told = MESH_TOLD_SERVES;
    server->told_weight = server->weight;
    server->told_limit = server->limit;
}

void haproxy_steps(struct buf *out, struct mesh *m)
{
    struct mesh_service *s;

    TREE_FOREACH (s, mesh_services, &m->services) {
        if (!s->configured)
            continue;
        /* HAProxy handles requests between two commands. So servers get a weight before others lose theirs or leave. */
        for (uint32_t i = 0; i < s->servers_n; i++) {
            if (s->servers[i].weight)
                let_serve(out, m, s, &s->servers[i]);
        }
        for (uint32_t i = 0; i < s->servers_n; i++) {
            if (!s->servers[i].weight)
                let_serve(out, m, s, &s->servers[i]);
            let_leave(out, s, &s->servers[i]);
        }
        haproxy_marks_steps(out, s);
    }
    haproxy_ingress_steps(out, &m->ingress);
}

static bool has_departure(const struct mesh_service *s)
{
    uint32_t i = 0;

    while (i < s->servers_n && (s->servers[i].wanted || s->servers[i].told != MESH_TOLD_SERVES))
        i++;
    return i < s->servers_n;
}

/* With `reweight`, also sets the server's weight: an earlier daemon may have left it at 0. */
static void keep_serving(struct buf *out, const struct mesh_service *s, struct mesh_server *server,
                         bool reweight)
{
    if (!server->wanted)
        return;
    if (reweight) {
        set_numbers(out, s, server);
        server->told_weight = server->weight;
        server->told_limit = server->limit;
    }
    if (server->told == MESH_TOLD_LEAVES)
        set_state(out, s, server, "ready");
    server->told = MESH_TOLD_SERVES; /* HAProxy may have it, so its departure must be tracked */
}

void haproxy_steps_before_reload(struct buf *out, struct mesh *m)
{
    struct mesh_service *s;

    TREE_FOREACH (s, mesh_services, &m->services) {
        if (s->configured)
            continue;
        bool departs = has_departure(s);

        for (uint32_t i = 0; i < s->servers_n; i++) {
            if (s->servers[i].weight)
                keep_serving(out, s, &s->servers[i], departs);
        }
        for (uint32_t i = 0; i < s->servers_n; i++) {
            if (!s->servers[i].weight)
                keep_serving(out, s, &s->servers[i], departs);
            let_leave(out, s, &s->servers[i]);
        }
    }
}

static const struct mesh_server *next_of(const struct mesh_service *s, const struct ulid *after)
{
    for (uint32_t i = 0; i < s->servers_n; i++) {
        if (s->servers[i].told == MESH_TOLD_LEAVES &&
            (!after || ulid_compare(after, &s->servers[i].id) < 0))
            return &s->servers[i];
    }
    return NULL;
}

bool haproxy_next_leaving(struct buf *out, const struct mesh *m, struct haproxy_leaving *at)
{
    struct mesh_service *s =
        at->service ? at->service
                    : TREE_FIRST(mesh_services, (struct mesh_services *)(uintptr_t)&m->services);
    const struct ulid *after = at->service ? &at->server : NULL;

    for (; s; s = TREE_NEXT(mesh_services, /* tree= */ NULL, s), after = NULL) {
        const struct mesh_server *server = s->configured ? next_of(s, after) : NULL;

        if (!server)
            continue;
        *at = (struct haproxy_leaving){s, server->id};
        buf_str(out, "del server ");
        haproxy_server(out, s, server);
        buf_byte(out, '\n');
        return true;
    }
    return false;
}
