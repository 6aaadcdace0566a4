#ifndef KITH_HTTP_SERVER_INTERNAL_H
#define KITH_HTTP_SERVER_INTERNAL_H
/* Internal declarations of the HTTP server (server.h). */
#include "api/http/access_log.h"
#include "api/http/callers.h"
#include "api/http/connection_info.h"
#include "api/http/server.h"
#include "lib/base/tree.h"

#include <bsd/sys/queue.h>
#include <microhttpd.h>

struct websocket;

TAILQ_HEAD(socket_list, websocket);

struct websockets {
    int epoll_fd;
    struct pollset_item item;
    struct socket_list list;   /* ordered by the time of the next liveness check */
    struct socket_list closed; /* to be freed at the end of websockets_run() */
    uint32_t tls_n, tls_max;   /* over TLS; each uses three descriptors */
    uint32_t closing_n;        /* TLS WebSockets closed here, but not yet by libmicrohttpd */
};

struct refusal {
    unsigned status;
    const char *code, *text;
};

/* Lives from the request line until the response is sent or the client disconnects. */
struct server_request {
    struct exchange x;
    struct server *server;
    struct MHD_Connection *connection;
    char *raw;                                  /* unparsed target */
    char method[8], client[ACCESS_CLIENT_SIZE]; /* for the log */
    size_t sent_bytes;                          /* bytes of the response body */
    size_t unsent;                              /* this request's share of server.unsent */
    kith_time arrived_us;
    uint64_t rpc_number; /* of its request to the peer */
    bool head_read;
    const struct refusal *refused; /* why the request is invalid, or NULL */
    bool begun;                    /* dispatched or refused */
    bool suspended;
    bool woken;         /* resumed: exchange_resume() is due */
    struct buf pending; /* unsent bytes of a stream */
    size_t pending_at;
    bool keepalive_due;       /* the stream has been idle */
    struct websocket *socket; /* NULL unless upgraded */
    bool closing;             /* counted in closing_n */
    TREE_ENTRY(server_request) by_due, by_number;
};

static inline int compare_due(const struct server_request *a, const struct server_request *b)
{
    if (a->x.deadline_us != b->x.deadline_us)
        return a->x.deadline_us < b->x.deadline_us ? -1 : 1;
    return a < b ? -1 : a > b;
}

static inline int compare_number(const struct server_request *a, const struct server_request *b)
{
    return a->rpc_number < b->rpc_number ? -1 : a->rpc_number > b->rpc_number;
}

/* All suspended requests, ordered by deadline. */
TREE_HEAD(due_visits, server_request);
TREE_FUNCTIONS(due_visits, server_request, by_due, compare_due)
/* Requests that wait for the peer, by request number. */
TREE_HEAD(asking_visits, server_request);
TREE_FUNCTIONS(asking_visits, server_request, by_number, compare_number)

struct listener {
    struct MHD_Daemon *daemon;
    int epoll_fd;
    struct pollset_item item;
};

/* The socket follows the host's address block, and a daemon with suspended connections cannot be stopped. So the daemon
 * has no socket of its own, and is given each connection. */
struct container_listener {
    struct MHD_Daemon *daemon; /* one of server.listeners; NULL until the first block */
    uint32_t block;            /* 0: `fd` is not open */
    int fd;
    struct pollset_item item;
};

struct tunnel_listener {
    struct MHD_Daemon *daemon; /* one of server.listeners; NULL: `fd` is not open */
    int fd;
    struct pollset_item item;
};

struct server {
    const struct server_config *config;
    struct hub *hub;
    struct listener listeners[SERVER_ADDRESSES_MAX + 2];
    unsigned listeners_n;
    struct container_listener containers;
    struct tunnel_listener tunnel;
    unsigned parked_max;
    int disconnect_fd; /* epoll of suspended connections, to detect disconnects */
    struct pollset_item disconnect_item;
    struct due_visits due;
    struct asking_visits calling;
    struct replies *replies;
    struct websockets sockets;
    struct callers callers;
    size_t unsent; /* bytes of responses in flight */
    bool stopping;
};

/* server_listen.c: how many connections the process may have. */
unsigned server_connection_limit(void);
/* Starts libmicrohttpd on a listening socket, or on none if `fd` is -1. Returns NULL on failure. */
struct MHD_Daemon *server_start(struct server *s, int fd, bool tls);

/* Suspends the connection until a watched resource changes, the peer replies, the client disconnects, or
 * x.deadline_us is reached. */
void server_suspend(struct server_request *req);
bool server_is_stopping(const struct server_request *req);

struct websockets *server_sockets(struct server_request *req);
const struct server_config *server_config_of(const struct server_request *req);

/* server_head.c: these read the request line, then the headers. */
void server_read_target(struct server_request *req);
void server_read_head(struct server_request *req, const char *method, const char *version);
extern const struct refusal server_body_too_large;
/* The response has been sent already; just close the connection. */
extern const struct refusal server_head_too_large;

/* server_stream.c: starts a streamed response, as server-sent events or plain text. */
enum MHD_Result server_start_stream(struct server_request *req);

/* server_socket.c: WebSockets. websocket_begin() responds with 101. */
bool websocket_has_capacity(struct server_request *req);
bool websocket_is_valid_request(const struct server_request *req);
enum MHD_Result websocket_begin(struct server_request *req);
/* the stream may have new messages */
void websocket_wake(struct websockets *all, struct websocket *ws);

void websockets_init(struct websockets *all, uint32_t tls_max);
void websockets_deinit(struct websockets *all); /* sends each client an `end` message */
kith_time websockets_deadline(const struct websockets *all);
void websockets_run(struct websockets *all, kith_time now_us);

#endif
