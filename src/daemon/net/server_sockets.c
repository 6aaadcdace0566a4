#include "daemon/net/server_sockets.h"
#include "daemon/net/accepted.h"
#include "daemon/net/zap.h"
#include "lib/base/default_ports.h"
#include "lib/base/mem.h"
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define EVENTS                                                                                     \
    (ZMQ_EVENT_ACCEPTED | ZMQ_EVENT_DISCONNECTED | ZMQ_EVENT_HANDSHAKE_SUCCEEDED |                 \
     ZMQ_EVENT_HANDSHAKE_FAILED_NO_DETAIL | ZMQ_EVENT_HANDSHAKE_FAILED_PROTOCOL |                  \
     ZMQ_EVENT_HANDSHAKE_FAILED_AUTH)
#define DESCRIPTORS_MAX (1u << 20)

/* The remote end of an accepted connection. */
struct socket_client {
    char address[ACCEPTED_TEXT]; /* empty if unknown, as on the ipc socket */
    uint64_t handshakes;         /* the socket's count when the connection was accepted */
};

static const char unknown[] = "an unknown address";
static const char not_zeromq[] = "sent something that is not ZeroMQ, or nothing";
static const char hangup[] = "the client closed the connection before the handshake ended";

void server_sockets_close(struct server_sockets *ss, enum socket_role which)
{
    struct server_socket *s = &ss->by_role[which];
    pollset_remove(&s->item);
    pollset_remove(&s->monitor_item);
    if (s->socket != NULL)
        zmq_socket_monitor(s->socket, /* endpoint= */ NULL, 0);
    sockets_close(&s->monitor);
    sockets_close(&s->socket);
    s->budget = 0;
}

void server_sockets_init(struct server_sockets *ss, void *ctx, struct pollset *set)
{
    *ss = (struct server_sockets){.ctx = ctx, .set = set};
}

void server_sockets_deinit(struct server_sockets *ss)
{
    for (size_t i = 0; i < SERVER_SOCKETS_COUNT; i++)
        server_sockets_close(ss, (enum socket_role)i);
    mem_free(ss->clients);
    ss->clients = NULL;
    ss->clients_n = 0;
}

void server_sockets_endpoint(char *out, size_t size, const char *base, enum socket_role which)
{
    static const char *const names[] = {[SOCKET_PROBE] = ".probe",
                                        [SOCKET_SUB] = ".pub",
                                        [SOCKET_BULK] = ".bulk",
                                        [SOCKET_LOCAL] = "",
                                        [SOCKET_GATEWAY] = ".gate"};
    static const unsigned offsets[] = {[SOCKET_PROBE] = 0,
                                       [SOCKET_SUB] = PORT_OFFSET(PORT_BROADCAST),
                                       [SOCKET_BULK] = PORT_OFFSET(PORT_CLIENT),
                                       [SOCKET_LOCAL] = 0,
                                       [SOCKET_GATEWAY] = PORT_OFFSET(PORT_BRIDGE)};
    const char *port = strrchr(base, ':');
    if (strncmp(base, "ipc://", 6) == 0 || strncmp(base, "inproc://", 9) == 0)
        snprintf(out, size, "%s%s", base, names[which]);
    else
        snprintf(out, size, "%.*s:%lu", (int)(port - base), base,
                 strtoul(port + 1, NULL, 10) + offsets[which]);
}

static void *make_socket(struct server_sockets *ss, enum socket_role which,
                         const struct curve *keys)
{
    if (which == SOCKET_LOCAL)
        return sockets_new_server(ss->ctx, ZMQ_ROUTER, keys, /* domain= */ NULL);
    if (which == SOCKET_SUB)
        return sockets_new_server(ss->ctx, ZMQ_PUB, keys, ZAP_PUB);
    void *socket = sockets_new_server(ss->ctx, ZMQ_ROUTER, keys, ZAP_ROUTER);
    if (which == SOCKET_PROBE || which == SOCKET_GATEWAY) {
        int64_t max = which == SOCKET_PROBE ? SOCKETS_MAX_PROBE_BYTES : SOCKETS_MAX_GATEWAY_BYTES;
        zmq_setsockopt(socket, ZMQ_MAXMSGSIZE, &max, sizeof max);
    }
    /* Replies have no other queue, and those to another cluster include the frames of its streams. */
    if (which == SOCKET_GATEWAY)
        sockets_set(socket, ZMQ_SNDHWM, SOCKETS_PUB_HWM);
    return socket;
}

static int bind_endpoint(struct server_socket *s, enum socket_role which, const char *base)
{
    server_sockets_endpoint(s->uri, sizeof s->uri, base, which);
    sockets_set(s->socket, ZMQ_IPV6, strchr(base, '[') != NULL);
    /* The umask that kithd sets at startup makes an ipc socket private to the daemon's user. */
    return zmq_bind(s->socket, s->uri) < 0;
}

int server_sockets_bind(struct server_sockets *ss, enum socket_role which, const char *const *bases,
                        size_t bases_n, const struct curve *keys)
{
    struct server_socket *s = &ss->by_role[which];
    server_sockets_close(ss, which);
    s->socket = make_socket(ss, which, keys);
    s->websocket = false;
    for (size_t i = 0; i < bases_n; i++) {
        s->websocket = s->websocket || strncmp(bases[i], "ws://", 5) == 0;
        if (bind_endpoint(s, which, bases[i]) == 0)
            continue;
        int why = errno;
        server_sockets_close(ss, which);
        errno = why;
        return 1;
    }
    s->monitor = sockets_new_monitor(ss->ctx, s->socket, EVENTS);
    /* A PUB receives no frames, but libzmq frees a closed connection only during a call on its socket, and a host may
     * have nothing to publish for hours. */
    pollset_add(ss->set, &s->item, s->socket, /* on_ready= */ NULL, /* arg= */ NULL);
    pollset_add(ss->set, &s->monitor_item, s->monitor, /* on_ready= */ NULL, /* arg= */ NULL);
    return 0;
}

static struct socket_client *client_by_fd(struct server_sockets *ss, uint32_t fd)
{
    if (fd >= DESCRIPTORS_MAX)
        return NULL;
    if (fd >= ss->clients_n) {
        size_t count = (size_t)fd + 64;
        ss->clients = mem_grow(ss->clients, count, sizeof *ss->clients);
        memset(ss->clients + ss->clients_n, 0, (count - ss->clients_n) * sizeof *ss->clients);
        ss->clients_n = count;
    }
    return &ss->clients[fd];
}

static void handle_accept(struct server_sockets *ss, const struct server_socket *s, uint32_t fd)
{
    struct socket_client *client = client_by_fd(ss, fd);
    if (s->websocket)
        sockets_keep_alive((int)fd);
    if (client == NULL)
        return;
    *client = (struct socket_client){.handshakes = s->handshakes};
    if (!accepted_take((int)fd, client->address))
        client->address[0] = '\0';
}

/* Returns the handshake error of a connection that closed, or NULL. Failure events have no descriptor, but libzmq's
 * I/O thread reports the disconnect of the same connection right after them. A client that does not speak ZeroMQ
 * causes no failure event; it is recognized because no handshake has succeeded on this socket since it was accepted. */
static const char *take_disconnect_reason(struct server_sockets *ss, const struct server_socket *s,
                                          const struct socket_client *client)
{
    const char *why = ss->failure;
    ss->failure = NULL;
    if (why == NULL && client != NULL && client->handshakes == s->handshakes)
        why = not_zeromq;
    return why;
}

/* Without a detail, the event's value is errno. libzmq reports the end of the stream as EPIPE. */
static const char *describe_failure(const struct sockets_event *e)
{
    bool closed = e->event == ZMQ_EVENT_HANDSHAKE_FAILED_NO_DETAIL &&
                  (e->value == EPIPE || e->value == ECONNRESET);
    return closed ? hangup : sockets_describe_failure(e);
}

bool server_sockets_next_failure(struct server_sockets *ss, enum socket_role which,
                                 struct handshake_failure *ret)
{
    struct server_socket *s = &ss->by_role[which];
    struct sockets_event e;
    while (s->monitor != NULL && sockets_monitor_read(s->monitor, &e)) {
        if (e.event == ZMQ_EVENT_ACCEPTED) {
            handle_accept(ss, s, e.value);
        } else if (e.event == ZMQ_EVENT_HANDSHAKE_SUCCEEDED) {
            s->handshakes++;
        } else if (e.event != ZMQ_EVENT_DISCONNECTED) {
            ss->failure = describe_failure(&e);
        } else {
            struct socket_client *client = client_by_fd(ss, e.value);
            ret->why = take_disconnect_reason(ss, s, client);
            ret->address = client != NULL && client->address[0] != '\0' ? client->address : unknown;
            ret->is_hangup = ret->why == hangup;
            if (ret->why != NULL)
                return true;
        }
    }
    return false;
}
