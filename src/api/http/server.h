#ifndef KITH_HTTP_SERVER_H
#define KITH_HTTP_SERVER_H
/*
 * The HTTP server, built on libmicrohttpd. It accepts connections and answers exchanges (exchange.h) in the caller's
 * thread, without blocking. It enforces who may connect, how many clients may, and for how long.
 *
 * The connection of a waiting exchange is suspended, so it costs no CPU time. libmicrohttpd does not notice a
 * disconnect in that state, so this module watches for it and releases the descriptor immediately.
 *
 * Limits: SERVER_CONNECTIONS_MAX connections, or what the limit of open files allows; callers.h decides which to close
 * beyond that. A sixteenth of them is kept free of waiting requests, which are rejected beyond that (429). WebSockets
 * over TLS are limited to a sixteenth, since each uses three descriptors. Path and headers must fit into SERVER_MEMORY
 * together with those of the response (431), and a body into SERVER_BODY_MAX (413). A client that reads nothing of a
 * response for SERVER_IDLE_S is closed, and one whose host is silent after SERVER_SILENT_S. Responses in flight hold at
 * most SERVER_UNSENT_MAX bytes; further requests are rejected meanwhile (503).
 */
#include "api/http/exchange.h"
#include "daemon/pollset.h"

#define SERVER_CONNECTIONS_MAX 10000u
#define SERVER_FILES_KEPT      8500u /* of the limit of open files: for the peer's own connections */
/* A connection: request line and headers, with SERVER_HEADER_COST for each of these, and what the answer's take. */
#define SERVER_MEMORY        13312u
#define SERVER_ANSWER_MEMORY 1024u
#define SERVER_HEADER_COST   64u
#define SERVER_BODY_MAX      (1u << 20)
#define SERVER_IDLE_S        60u
#define SERVER_SILENT_S      30u
#define SERVER_HELD_BYTES    (256 << 10)  /* of one connection, by the kernel */
#define SERVER_UNSENT_MAX    (256u << 20) /* 9,000 who wait for one service are woken at once */
#define SERVER_ADDRESSES_MAX 4

struct ask;
struct access_log;
struct allowed_hosts;
struct tls;

#define SERVER_TLS "https://"

struct server_config { /* borrowed until server_free() */
    struct hub *hub;
    const struct route_table *const *routes; /* NULL is behind the last */
    struct ask *ask;
    struct access_log *log; /* NULL: none */
    struct tls *tls;        /* NULL: none */
    const struct allowed_hosts *hosts;
};

struct server;

struct server *server_new(const struct server_config *config);
void server_free(struct server *s);

/* Without "https://". */
const char *server_address(const char *address);

/* Listens on ADDR:PORT or [ADDR]:PORT as well, and speaks TLS there when "https://" stands before it, which config->tls
 * has to be there for. 0, or 1 with the reason in *why. */
int server_listen(struct server *s, const char *address, struct buf *why);

/* One turn: wait until there is something in the set or the deadline has come, run. All addresses are known before. */
void server_join(struct server *s, struct pollset *p);
void server_leave(struct server *s); /* before the set ends */
kith_time server_deadline(const struct server *s);
void server_run(struct server *s);

/* The directory's news: what this waited for has changed. */
void server_woken(struct server *s, struct watcher *w);
/* The peer's answer to a question. */
void server_answered(struct server *s, uint64_t number, enum wire_kind kind, struct bytes payload);

#endif
