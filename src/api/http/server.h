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
#define SERVER_FILES_RESERVED  8500u /* descriptors reserved for the peer's own connections */
/* Memory per connection. It holds the request line, the headers with SERVER_HEADER_COST of overhead each, and the
 * response's headers. */
#define SERVER_MEMORY          13312u
#define SERVER_RESPONSE_MEMORY 1024u
#define SERVER_HEADER_COST     64u
#define SERVER_BODY_MAX        (1u << 20)
#define SERVER_IDLE_S          60u
#define SERVER_SILENT_S        30u
#define SERVER_SNDBUF_BYTES    (256 << 10) /* kernel send buffer per connection */
/* One change may wake 9,000 clients that wait for the same service. */
#define SERVER_UNSENT_MAX    (256u << 20)
#define SERVER_ADDRESSES_MAX 4

struct peer_rpc;
struct access_log;
struct allowed_hosts;
struct tls;

#define SERVER_TLS "https://"

struct server_config { /* borrowed until server_free() */
    struct hub *hub;
    const struct route_table *const *routes; /* NULL-terminated */
    struct peer_rpc *rpc;
    struct access_log *log; /* NULL: none */
    struct tls *tls;        /* NULL: none */
    const struct allowed_hosts *hosts;
};

struct server;

struct server *server_new(const struct server_config *config);
void server_free(struct server *s);

/* Strips a leading "https://". */
const char *server_strip_scheme(const char *address);

/* Adds a listener on ADDR:PORT or [ADDR]:PORT. The prefix "https://" enables TLS, and requires config->tls. Returns
 * 0, or 1 with the reason in *why. */
int server_listen(struct server *s, const char *address, struct buf *why);

/* Adds the Unix socket `name` in a directory, for streams that the daemon has received encrypted. Their clients count
 * as remote. Call after the last server_listen(). Returns 0, or 1 with the reason in *why. */
int server_listen_for_tunnels(struct server *s, const char *directory, const char *name,
                              struct buf *why);

/* Call after adding all listeners. The event loop then repeatedly waits for an event or server_deadline(), and calls
 * server_run(). */
void server_add_to_pollset(struct server *s, struct pollset *p);
void server_remove_from_pollset(struct server *s); /* call before the pollset is destroyed */
kith_time server_deadline(const struct server *s);
void server_run(struct server *s);

/* Serves the containers of this address block at its gateway, instead of those of the previous one. 0: none. Call after
 * server_add_to_pollset(). Returns 0, or 1 with the reason in *why. */
int server_listen_for_containers(struct server *s, uint32_t block, struct buf *why);

/* Callback from the directory: the watcher's resource has changed. */
void server_on_watcher_woken(struct server *s, struct watcher *w);
/* Delivers the peer's reply to the request with this number. */
void server_handle_reply(struct server *s, uint64_t number, enum wire_kind kind,
                         struct bytes payload);

#endif
