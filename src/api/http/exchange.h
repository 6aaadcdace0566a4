#ifndef KITH_HTTP_EXCHANGE_H
#define KITH_HTTP_EXCHANGE_H
/*
 * An exchange is one HTTP request and its response, as handlers see them. "The peer" is this daemon's cluster state
 * machine, which runs in another thread. A resource is anything that a client can wait on, and its index increases with
 * each change (directory.h).
 *
 * A handler does one of three things: it fills in the response; it waits for a resource to change
 * (exchange_await_change()) and is then called again; or it sends a request to the peer (exchange_call()), and a
 * callback turns the reply into the response. A handler never blocks, and keeps all its state in the exchange.
 * http_auth.h authorizes requests.
 *
 * Below /api the response to a GET has an ETag: its index if it has one, otherwise a hash of its body. A matching
 * If-None-Match gets 304. Replies from the peer have no index and no change notification, so exchange_enable_polling()
 * polls the peer every EXCHANGE_POLL_US, and less often as more clients wait. At most EXCHANGE_POLLERS_MAX clients may
 * wait this way.
 *
 * Errors have one shape: {"error": {"code": "not_found", "text": "..."}}. Consul's routes return only the text, as
 * Consul's agent does.
 */
#include "api/http/cache.h"
#include "api/http/negotiation.h"
#include "api/http/route.h"
#include "api/model/directory.h"
#include "api/model/event_list.h"
#include "api/model/key_cache.h"
#include "core/auth/rolebook.h"
#include "core/wire/wire.h"
#include "lib/base/times.h"

#define EXCHANGE_WAIT_US (5 * KITH_MIN) /* default wait of a blocking query, as in Consul */
/* Also bounds the wait for a client that has vanished. */
#define EXCHANGE_WAIT_MAX_US (10 * KITH_MIN)
#define EXCHANGE_CATCH_UP_US KITH_SEC /* longest wait for a write to become readable on this host */
/* Timeout for the peer's reply; a write waits for the disk. */
#define EXCHANGE_CALL_US (10 * KITH_SEC)

#define EXCHANGE_POLL_US (250 * KITH_MS)
/* Added to the interval for each polling exchange, which keeps the total near 50 requests per second. */
#define EXCHANGE_POLL_STEP_US (20 * KITH_MS)
#define EXCHANGE_POLLERS_MAX  64u

/* Limits of one slice of a long response. A slice takes under a millisecond; then other clients are served. */
#define EXCHANGE_SLICE_BYTES    (64u << 10)
#define EXCHANGE_SLICE_SERVICES 128u
#define EXCHANGE_QUEUE_STEP_US  100 /* retry delay of a queued long response, times hub.writing */

#define HUB_STATUS_CLASSES 6

struct messages;
struct sockaddr;
struct event_feed;
struct mapper;
struct issuer_cache;
struct worker;

struct hub { /* state shared by all exchanges; owned by the HTTP thread */
    struct directory directory;
    struct key_cache key_cache;
    struct event_list events;
    struct cache cache;
    struct mapper *lookup_file;         /* the lookup file (client/libkith/mapper.h) */
    struct messages *messages;          /* topic subscriptions of clients (messages.h) */
    struct event_feed *event_feed;      /* cluster events (event_feed.h) */
    struct rolebook rolebook;           /* copy of the roles and tokens, updated by the peer */
    struct resource roles;              /* changes whenever the rolebook does */
    struct token_bucket logins;         /* rate limit for logins */
    struct issuer_cache *issuers;       /* signing keys of OIDC issuers (issuer_cache.h) */
    bool rolebook_loading;              /* the initial copy is still incomplete */
    struct authority_subject subject;   /* identity of the exchange being handled (http_auth.h) */
    struct token_bucket denial_reports; /* rate limit for reporting denials to the peer */
    uint64_t unreported;                /* denials skipped since the last report */
    void (*notify_peer)(void *arg, enum wire_kind kind, struct bytes payload); /* one-way message */
    struct ulid self, cluster;
    const char *name;    /* of this host */
    const char *address; /* ADDR:PORT of the first listener */
    const char *version;
    const char *datacenter; /* the cluster's name for Consul's clients */
    struct bytes token;     /* the host token; empty with --insecure, where none is needed */
    kith_time now_us;       /* monotonic time of the current loop iteration */
    kith_time (*age_us)(void *arg); /* time since the peer thread last confirmed the lookup file */
    /* Reopens the access log and reloads the certificate. On failure, keeps the previous certificate and returns 1
     * with the reason in *why. */
    int (*reload)(void *arg, struct buf *why);
    void *arg;
    /* counters for /metrics, by the first digit of the status */
    uint64_t requests[HUB_STATUS_CLASSES];
    uint64_t completed; /* all completed requests; read by other threads */
    /* Blocking queries: parked, woken by a change, over the limit. */
    uint64_t blocked, woken, refused;
    struct times times; /* latency of requests that did not block */
    /* Appends the metrics of other threads; may be NULL. */
    void (*more_metrics)(void *arg, struct buf *out);
    void *more_arg;
    uint32_t connections, parked;
    uint64_t evicted;              /* connections rejected, evicted or timed out while idle */
    uint32_t pollers;              /* exchanges parked until their next poll of the peer */
    uint32_t writing;              /* exchanges with an unfinished long response */
    const struct exchange *writer; /* the one among them that may write now, or NULL */
};

enum exchange_state {
    EXCHANGE_READY,     /* the response can be sent */
    EXCHANGE_PARKED,    /* waits for a resource to change, or for deadline_us */
    EXCHANGE_CALLING,   /* waits for the peer */
    EXCHANGE_STREAMING, /* sends x->stream until it ends */
    EXCHANGE_WRITING,   /* yields between the slices of a long response */
};

/* The client has no valid token, the host token, or an API token: see http_auth.h. */
enum exchange_identity { EXCHANGE_GUEST, EXCHANGE_HOST_TOKEN, EXCHANGE_API_TOKEN };

struct exchange;
struct http_stream;
/* Handles the peer's reply. Not called for WIRE_FAILED or a timeout, which become error responses. */
typedef void exchange_reply_fn(struct exchange *x, enum wire_kind kind, struct bytes payload);

struct http_stream_message;
/* Formats a stream message for the client. May append nothing. */
typedef void exchange_format_fn(struct exchange *x, const struct http_stream_message *m,
                                struct buf *out);

/* Appends one service's part of a long response. */
typedef void exchange_service_fn(struct exchange *x, const struct dir_service *s);

struct response_header {
    const char *name, *value;
};

struct exchange_response {
    unsigned status;
    const char *type; /* Content-Type; static */
    /* Allow and Retry-After, or NULL; static or in the exchange's arena. */
    const char *allow, *retry_after;
    const char *next_cursor;               /* X-Kith-Cursor, the start of the next page; likewise */
    const char *cookie;                    /* Set-Cookie; likewise */
    const struct response_header *headers; /* static extra headers, terminated by a NULL name */
    struct bytes static_body;              /* sent instead of `body` unless empty */
    bool filtered;                         /* items were omitted for lack of permission */
    bool close_connection;                 /* send "Connection: close" */
    uint64_t etag;                         /* ETag; 0: none */
    bool negotiated;                       /* representation.h has selected the next two */
    enum body_format format;
    enum body_coding coding;
    struct buf body;
    /* The resource whose index is sent with the response, or NULL. It may be freed while the exchange waits for the
     * peer; the pointer then only indicates that `index` is valid. */
    const struct resource *resource;
    /* Do not cache the body: it can differ at the same index, or it came from the cache. */
    bool no_cache;
    bool cacheable; /* constant until the index changes: read from or stored in the cache */
    uint64_t index;
};

struct exchange {
    struct hub *hub;
    struct arena mem; /* lives as long as the exchange */
    unsigned method;
    struct bytes raw; /* unparsed request target */
    struct target target;
    struct route_match match;
    struct buf body;              /* of the request */
    enum body_format body_format; /* from Content-Type */
    enum body_coding body_coding; /* from Content-Encoding */
    struct preferences accepts;
    struct bytes token;            /* from the headers; empty: none */
    struct ulid trace;             /* trace id from the traceparent header; zero: none */
    const struct sockaddr *client; /* NULL if unknown */
    enum exchange_identity identity;
    struct key32 token_hash;           /* hash of the API token */
    enum bearer_problem token_problem; /* why the token is invalid */
    bool non_kith_token;               /* the token is unknown and lacks Kith's prefix */
    bool unfiltered; /* do not filter the peer's reply by permission: only the handler sees it */
    bool handles_failed;  /* the reply callback also gets a `failed` response */
    bool is_local;        /* the client is on this host */
    bool from_container;  /* on a private network of this host; never is_local */
    bool is_tunnelled;    /* through the encrypted connection of `kith dashboard`; never is_local */
    bool secure;          /* over TLS */
    bool wants_upgrade;   /* requests a WebSocket upgrade */
    bool cross_site;      /* the browser marked the request as cross-site */
    bool consul;          /* below /v1: use Consul's error format */
    bool uses_etag;       /* below /api and /ui */
    struct bytes session; /* session cookie (session.h); empty: none */
    struct bytes session_key;   /* from SESSION_KEY_HEADER; empty: none */
    struct bytes unknown_host;  /* the Host header if allowed_hosts.h rejects it, otherwise empty */
    struct bytes if_none_match; /* empty: none */
    struct bytes last_event;    /* Last-Event-ID; empty: none */
    bool disconnected;          /* the client has disconnected */
    struct exchange_response response;

    enum exchange_state state;
    struct watcher watcher;
    bool waited; /* the handler was resumed after a change or a timeout */
    /* Hold the finished response until the key cache has applied this update number. 0: do not wait. */
    uint64_t key_cache_seq;
    kith_time deadline_us;      /* deadline of the current wait */
    kith_time timeout_us;       /* for the peer's reply; 0: EXCHANGE_CALL_US */
    kith_time poll_until_us;    /* 0: call the peer only once */
    bool polling;               /* parked until the next poll */
    struct http_stream *stream; /* http_stream.h */
    exchange_format_fn *format; /* for a plain-text stream; NULL: server-sent events */
    bool too_costly;   /* the client's filter exceeded its step limit, so the body is invalid */
    bool keep_polling; /* the result is not final: keep polling even without an `index` parameter */
    enum wire_kind call_kind; /* kind of the message in `call`, the encoded request to the peer */
    struct buf call;
    exchange_reply_fn *on_reply;
    uint64_t directory_seq;             /* like key_cache_seq, for the directory */
    void *work;                         /* the handler's state across replies or slices; in mem */
    struct worker *worker;              /* see worker.h; may be NULL */
    exchange_service_fn *write_service; /* non-NULL while a long response is unfinished */
    const struct ulid *only_node;       /* list only services on this node; NULL: all */
    struct bytes last_service;          /* last service written; in mem */
    char bracket;                       /* closes the long response */
};

void exchange_deinit(struct exchange *x);

/* Parses the target, authorizes the request and calls the route's handler. Any failure sets an error response. `raw`
 * must outlive the exchange. */
void exchange_begin(struct exchange *x, const struct route_table *const *tables, struct bytes raw);
/* Continues a waiting exchange after a change or its deadline. */
void exchange_resume(struct exchange *x);
/* Delivers the peer's reply. Kind 0 with an empty payload means a timeout. */
void exchange_handle_reply(struct exchange *x, enum wire_kind kind, struct bytes payload);

/* ---- for handlers ---- */

/* Implements blocking queries (the parameters `index` and `wait`) on resource `r`. If this returns true, the handler
 * must return. Then either the exchange is parked and the handler will be called again, or the response is already
 * set, to an error or a cached body (cache.h). */
bool exchange_await_change(struct exchange *x, struct resource *r);

/* If the request has `wait`, repeats the handler's call to the peer for that long, while the response's hash equals
 * `index` or the reply callback sets x->keep_polling. Returns 0, or 1 after setting an error response. */
int exchange_enable_polling(struct exchange *x);

/* Sends a request to the peer, like a client of its socket. Takes ownership of the encoded `payload`. */
void exchange_call(struct exchange *x, enum wire_kind kind, struct buf payload,
                   exchange_reply_fn *on_reply);

/* Read-your-writes: holds the response until the key cache has applied update `number` (keys_changed.told), for at
 * most EXCHANGE_CATCH_UP_US. */
void exchange_await_key_cache(struct exchange *x, uint64_t number);

/*
 * Continues a started response in slices: calls `each` for every service on `node` (NULL: on any node) in name
 * order, then appends `bracket`.
 *
 * Other clients are served between slices, and the cluster state may change. So each service appears as of the
 * response's index or later, and the body is cached only if nothing changed. Only one long response is written at a
 * time, so queued ones hold just their beginning. The response's resource and `node` must outlive the exchange.
 */
void exchange_write_services(struct exchange *x, const struct ulid *node, exchange_service_fn *each,
                             char bracket);

/* Starts a 200 JSON response, and returns its empty body. */
struct buf *response_json(struct exchange *x);
void response_text(struct exchange *x, const char *type, const char *text);
void response_error(struct exchange *x, unsigned status, const char *code, const char *format, ...)
    __attribute__((format(printf, 4, 5)));
/* Converts the peer's `failed` message to an error response. */
void response_from_failed(struct exchange *x, struct bytes payload);

#endif
