#ifndef KITH_SHELL_SERVER_SOCKETS_H
#define KITH_SHELL_SERVER_SOCKETS_H
/*
 * The listening sockets: two ROUTERs and the PUB, each bound to an endpoint of every transport (tcp, WebSocket, ipc),
 * and the ROUTER on the daemon's own ipc socket. It tracks the source address of each connection, so that a failed
 * handshake can be attributed.
 */
#include "core/wire/event.h"
#include "daemon/net/sockets.h"
#include "daemon/pollset.h"
#include "lib/base/time.h"

#define SERVER_SOCKETS_COUNT  5  /* by enum socket_role; SOCKET_SUB stands for its own PUB here */
#define SERVER_SOCKETS_BUDGET 64 /* frames taken from one socket in one turn */

struct server_socket {
    void *socket, *monitor;
    uint64_t handshakes; /* that succeeded */
    bool websocket;      /* among the ways that it is bound to */
    struct pollset_item item, monitor_item;
    unsigned budget;
    char uri[300]; /* that was bound last, or could not be */
};

struct socket_visitor;

struct server_sockets {
    void *ctx;
    struct pollset *set;
    struct server_socket by_role[SERVER_SOCKETS_COUNT];
    struct socket_visitor *visitors; /* by descriptor */
    size_t visitors_n;
    const char *failure; /* of the connection whose end comes next */
};

/* Stays where it is; its sockets are in `set` while they are open. */
void server_sockets_init(struct server_sockets *d, void *ctx, struct pollset *set);
void server_sockets_deinit(struct server_sockets *d);

/* Binds to an endpoint of each way. 0, or 1 with errno set: one cannot be bound, d->by_role[which].uri says
 * which, and the socket is closed. SOCKET_LOCAL has its endpoints themselves as ways. */
int server_sockets_bind(struct server_sockets *d, enum socket_role which, const char *const *ways,
                        size_t ways_n, const struct curve *keys);

void server_sockets_close(struct server_sockets *d, enum socket_role which);

/* The next failed handshake of a socket. False: none. The address may be "an unknown address". */
bool server_sockets_watch(struct server_sockets *d, enum socket_role which,
                          const char **ret_address, const char **ret_why);

/* The endpoint of a socket by a way: tcp://HOST:PORT and ws://HOST:PORT with the socket's own port, PORT being
 * that for probes; ipc://PATH with the socket's name behind it. */
void server_sockets_endpoint(char *out, size_t size, const char *way, enum socket_role which);

#endif
