#ifndef KITH_HTTP_SERVER_INTERNAL_H
#define KITH_HTTP_SERVER_INTERNAL_H
/* What the files of the server share (server.h). */
#include "api/http/access_log.h"
#include "api/http/callers.h"
#include "api/http/server.h"
#include "lib/base/tree.h"

#include <bsd/sys/queue.h>
#include <microhttpd.h>

struct socket;

TAILQ_HEAD(socket_list, socket);

struct sockets { /* all WebSockets */
    int epoll_fd;
    struct pollset_item item;
    struct socket_list list;   /* the one to be looked at first, first */
    struct socket_list closed; /* in this turn */
    uint32_t tls_n, tls_max;   /* by TLS: each has three descriptors */
    uint32_t ending_n;         /* of these, that are closed here and not yet by libmicrohttpd */
};

struct refusal {
    unsigned status;
    const char *code, *text;
};

struct visit { /* a request, from its first line until its answer is out or its client gone */
    struct exchange x;
    struct server *server;
    struct MHD_Connection *connection;
    char *raw;                                  /* target */
    char method[8], client[ACCESS_CLIENT_SIZE]; /* for the log */
    size_t sent;                                /* bytes of the answer */
    size_t held;                                /* of these, until it is out */
    kith_time came_us;
    uint64_t number;               /* of its question to the peer */
    bool read;                     /* its headers are */
    const struct refusal *refused; /* it is none that can be answered; NULL: it is */
    bool begun;                    /* it is read whole, and was handled */
    bool suspended;
    bool woken;         /* it has been suspended: its handler is to look again */
    struct buf pending; /* of a stream: bytes that are to go out */
    size_t pending_at;
    bool quiet;            /* nothing went out for a while */
    struct socket *socket; /* of a stream that is one; NULL */
    bool ending;           /* counted by ending_n */
    TREE_ENTRY(visit) by_due, by_number;
};

static inline int compare_due(const struct visit *a, const struct visit *b)
{
    if (a->x.until_us != b->x.until_us)
        return a->x.until_us < b->x.until_us ? -1 : 1;
    return a < b ? -1 : a > b;
}

static inline int compare_number(const struct visit *a, const struct visit *b)
{
    return a->number < b->number ? -1 : a->number > b->number;
}

TREE_HEAD(due_visits, visit);
TREE_FUNCTIONS(due_visits, visit, by_due, compare_due)
TREE_HEAD(asking_visits, visit);
TREE_FUNCTIONS(asking_visits, visit, by_number, compare_number)

struct listener {
    struct MHD_Daemon *daemon;
    int epoll_fd;
    struct pollset_item item;
};

struct server {
    const struct server_config *config;
    struct hub *hub;
    struct listener listeners[SERVER_ADDRESSES_MAX];
    unsigned listeners_n;
    unsigned parked_max;
    int gone_fd; /* epoll of suspended connections: tells of clients that vanish */
    struct pollset_item gone_item;
    struct due_visits due;
    struct asking_visits asking;
    struct replies *replies;
    struct sockets sockets;
    struct callers callers;
    size_t unsent; /* bytes of answers that are on their way */
    bool ending;
};

/* server_listen.c: how many connections the process may have. */
unsigned server_connections_allowed(void);
/* Serves what comes by this descriptor; NULL: libmicrohttpd does not start. */
struct MHD_Daemon *server_start(struct server *s, int fd, bool tls);

/* Nothing is done for it until it goes on: by the directory's news, the peer's answer, its client's end, or when
 * x.until_us has come. It goes on as soon as libmicrohttpd runs again. */
void server_suspend(struct visit *v);
bool server_is_ending(const struct visit *v);

struct sockets *server_sockets(struct visit *v);
int server_descriptor(const struct visit *v);
const struct server_config *server_config_of(const struct visit *v);

/* server_head.c: what a request says before its body; its first line, then the rest. */
void server_read_target(struct visit *v);
void server_read_head(struct visit *v, const char *method, const char *version);
extern const struct refusal server_too_large;
extern const struct refusal server_too_much; /* it is answered already: the connection is to end */

/* server_stream.c: begins to answer a stream with server-sent events. */
enum MHD_Result server_stream(struct visit *v);

/* server_socket.c: WebSockets. Whether there is a place for it, whether it can be, and its begin: 101. */
bool socket_has_room(struct visit *v);
bool socket_is_possible(const struct visit *v);
enum MHD_Result socket_begin(struct visit *v);
void socket_woken(struct sockets *all, struct socket *k); /* there is something to tell */

void sockets_init(struct sockets *all, uint32_t tls_max);
void sockets_deinit(struct sockets *all); /* they hear why */
kith_time sockets_deadline(const struct sockets *all);
void sockets_run(struct sockets *all, kith_time now_us);

#endif
