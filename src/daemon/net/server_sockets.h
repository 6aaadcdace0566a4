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

#define SERVER_SOCKETS_COUNT  5  /* by enum socket_role; here SOCKET_SUB is this peer's PUB */
#define SERVER_SOCKETS_BUDGET 64 /* frames taken from one socket in one turn */

struct server_socket {
    void *socket, *monitor;
    uint64_t handshakes; /* number of successful handshakes */
    bool websocket;      /* at least one endpoint is ws:// */
    struct pollset_item item, monitor_item;
    unsigned budget;
    char uri[300]; /* of the last bind attempt */
};

struct socket_client;

struct server_sockets {
    void *ctx;
    struct pollset *set;
    struct server_socket by_role[SERVER_SOCKETS_COUNT];
    struct socket_client *clients; /* by descriptor */
    size_t clients_n;
    const char *failure; /* the handshake error for the next disconnect event */
};

/* The struct must not move afterwards. Its sockets are in `set` while they are open. */
void server_sockets_init(struct server_sockets *ss, void *ctx, struct pollset *set);
void server_sockets_deinit(struct server_sockets *ss);

/* Binds the socket to its endpoint for each base URI; for SOCKET_LOCAL, the bases are the endpoints. Returns 0, or 1
 * with errno set. The socket is then closed, and ss->by_role[which].uri is the endpoint that failed. */
int server_sockets_bind(struct server_sockets *ss, enum socket_role which, const char *const *bases,
                        size_t bases_n, const struct curve *keys);

void server_sockets_close(struct server_sockets *ss, enum socket_role which);

struct handshake_failure {
    const char *address; /* may be "an unknown address" */
    const char *why;
    bool is_hangup; /* the client closed the connection, as a check of the port does */
};

/* Returns the socket's next failed handshake, or false if there is none. */
bool server_sockets_next_failure(struct server_sockets *ss, enum socket_role which,
                                 struct handshake_failure *ret);

/* Derives a socket's endpoint from a base URI. For tcp://HOST:PORT and ws://HOST:PORT, it adds the socket's offset
 * to PORT, which is the probe port. For ipc://PATH, it appends the socket's name. */
void server_sockets_endpoint(char *out, size_t size, const char *base, enum socket_role which);

#endif
