#include "core/mesh/haproxy_steps.h"

#include "core/mesh/haproxy_config.h"
#include "core/mesh/haproxy_marks.h"
#include "core/mesh/haproxy_tls.h"

#include <string.h>

/* The defaults of a server in the configuration. HAProxy 2.6 gives an added one no pool of idle connections, so each
 * request would open a connection, and make a TLS handshake with another host. */
#define POOL " pool-max-conn -1 " HAPROXY_PURGE_DELAY

static void add_server(struct buf *out, const struct mesh *m, const struct mesh_service *s,
                       const struct mesh_server *server)
{
    haproxy_tls_load_ca(out, m, server);
    buf_str(out, "add server ");
    haproxy_write_server_name(out, s, server);
    buf_byte(out, ' ');
    haproxy_write_server_options(out, m, s, server);
    buf_printf(out, " weight %u maxconn %u" POOL "\n", (unsigned)server->weight,
               (unsigned)server->limit);
}

static void set_state(struct buf *out, const struct mesh_service *s,
                      const struct mesh_server *server, const char *state)
{
    buf_str(out, "set server ");
    haproxy_write_server_name(out, s, server);
    buf_printf(out, " state %s\n", state);
}

static void set_weight_and_limit(struct buf *out, const struct mesh_service *s,
                                 struct mesh_server *server)
{
    if (server->weight != server->applied_weight) {
        buf_str(out, "set server ");
        haproxy_write_server_name(out, s, server);
        buf_printf(out, " weight %u\n", (unsigned)server->weight);
    }
    if (server->limit != server->applied_limit) {
        buf_str(out, "set maxconn server ");
        haproxy_write_server_name(out, s, server);
        buf_printf(out, " %u\n", (unsigned)server->limit);
    }
}

static void drain_if_unwanted(struct buf *out, const struct mesh_service *s,
                              struct mesh_server *server)
{
    if (server->wanted || server->applied != MESH_SERVER_READY)
        return;
    set_state(out, s, server, "maint");
    server->applied = MESH_SERVER_DRAINING;
}

static void enable_if_wanted(struct buf *out, const struct mesh *m, const struct mesh_service *s,
                             struct mesh_server *server)
{
    if (!server->wanted)
        return;
    if (server->applied == MESH_SERVER_ABSENT)
        add_server(out, m, s, server);
    else
        set_weight_and_limit(out, s, server);
    if (server->applied != MESH_SERVER_READY)
        set_state(out, s, server, "ready");
    server->applied = MESH_SERVER_READY;
    server->applied_weight = server->weight;
    server->applied_limit = server->limit;
}

void haproxy_steps_write(struct buf *out, struct mesh *m)
{
    struct mesh_service *s;

    TREE_FOREACH (s, mesh_services, &m->services) {
        if (!s->configured || mesh_awaits_switch(s))
            continue;
        /* HAProxy handles requests between two commands. So servers get a weight before others lose theirs or leave. */
        for (uint32_t i = 0; i < s->servers_n; i++) {
            if (s->servers[i].weight)
                enable_if_wanted(out, m, s, &s->servers[i]);
        }
        for (uint32_t i = 0; i < s->servers_n; i++) {
            if (!s->servers[i].weight)
                enable_if_wanted(out, m, s, &s->servers[i]);
            drain_if_unwanted(out, s, &s->servers[i]);
        }
        haproxy_marks_write_commands(out, s);
    }
    haproxy_ingress_write_commands(out, &m->ingress);
}

static bool has_departure(const struct mesh_service *s)
{
    uint32_t i = 0;

    while (i < s->servers_n && (s->servers[i].wanted || s->servers[i].applied != MESH_SERVER_READY))
        i++;
    return i < s->servers_n;
}

void haproxy_steps_distrust_weights(struct mesh *m)
{
    struct mesh_service *s;

    TREE_FOREACH (s, mesh_services, &m->services) {
        if (!s->configured || !has_departure(s))
            continue;
        for (uint32_t i = 0; i < s->servers_n; i++) {
            if (s->servers[i].weight)
                s->servers[i].applied_weight = 0;
        }
    }
}

/* With `reweight`, also sets the server's weight: an earlier daemon may have left it at 0. */
static void keep_serving(struct buf *out, const struct mesh_service *s, struct mesh_server *server,
                         bool reweight)
{
    if (!server->wanted)
        return;
    if (reweight) {
        set_weight_and_limit(out, s, server);
        server->applied_weight = server->weight;
        server->applied_limit = server->limit;
    }
    if (server->applied == MESH_SERVER_DRAINING)
        set_state(out, s, server, "ready");
    server->applied = MESH_SERVER_READY; /* HAProxy may have it, so its departure must be tracked */
}

void haproxy_steps_write_pre_reload(struct buf *out, struct mesh *m)
{
    struct mesh_service *s;

    TREE_FOREACH (s, mesh_services, &m->services) {
        if (s->configured || mesh_awaits_switch(s))
            continue;
        bool departs = has_departure(s);

        haproxy_marks_open(out, s);
        for (uint32_t i = 0; i < s->servers_n; i++) {
            if (s->servers[i].weight)
                keep_serving(out, s, &s->servers[i], departs);
        }
        for (uint32_t i = 0; i < s->servers_n; i++) {
            if (!s->servers[i].weight)
                keep_serving(out, s, &s->servers[i], departs);
            drain_if_unwanted(out, s, &s->servers[i]);
        }
    }
}

/* Removes the text up to the separator from *rest, and returns it. */
static struct bytes take_until(struct bytes *rest, char separator)
{
    const uint8_t *end = memchr(rest->data, separator, rest->len);
    struct bytes taken = bytes_of(rest->data, end ? (size_t)(end - rest->data) : rest->len);
    size_t skipped = taken.len + (end != NULL);

    *rest = bytes_of(rest->data + skipped, rest->len - skipped);
    return taken;
}

/* The line is "  server=NAME (id=1) addr=ADDRESS:PORT". */
static bool is_server_at(struct bytes line, struct bytes address)
{
    if (!bytes_starts(line, bytes_str("  server=")))
        return false;
    (void)take_until(&line, '=');
    if (bytes_equal(take_until(&line, ' '), address))
        return true;
    (void)take_until(&line, ')');
    (void)take_until(&line, '=');
    while (line.len && line.data[line.len - 1] != ':')
        line.len--;
    return line.len && bytes_equal(bytes_of(line.data, line.len - 1), address);
}

void haproxy_steps_write_shutdown(struct buf *out, struct bytes sessions, struct bytes address,
                                  int worker_pid)
{
    struct bytes id = {0};

    while (sessions.len) {
        struct bytes line = take_until(&sessions, '\n');

        if (bytes_starts(line, bytes_str("0x")))
            id = take_until(&line, ':');
        else if (id.len && is_server_at(line, address))
            buf_printf(out, "@!%d shutdown session " BYTES_FMT "\n", worker_pid, BYTES_ARG(id));
    }
}

static const struct mesh_server *next_draining_server(const struct mesh_service *s,
                                                      const struct ulid *after)
{
    for (uint32_t i = 0; i < s->servers_n; i++) {
        if (s->servers[i].applied == MESH_SERVER_DRAINING &&
            (!after || ulid_compare(after, &s->servers[i].id) < 0))
            return &s->servers[i];
    }
    return NULL;
}

bool haproxy_delete_next_draining(struct buf *out, const struct mesh *m,
                                  struct haproxy_drain_cursor *at)
{
    struct mesh_service *s =
        at->service ? at->service
                    : TREE_FIRST(mesh_services, (struct mesh_services *)(uintptr_t)&m->services);
    const struct ulid *after = at->service ? &at->server : NULL;

    for (; s; s = TREE_NEXT(mesh_services, /* tree= */ NULL, s), after = NULL) {
        const struct mesh_server *server = s->configured ? next_draining_server(s, after) : NULL;

        if (!server)
            continue;
        *at = (struct haproxy_drain_cursor){s, server->id};
        buf_str(out, "del server ");
        haproxy_write_server_name(out, s, server);
        buf_byte(out, '\n');
        return true;
    }
    return false;
}
