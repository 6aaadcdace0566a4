#include "api/http/server_internal.h"

#include "api/http/http_auth.h"
#include "api/http/peer_rpc.h"
#include "api/http/replies.h"
#include "api/http/representation.h"
#include "api/http/tls.h"
#include "lib/base/mem.h"
#include "lib/os/clock.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <sys/epoll.h>
#include <unistd.h>

#define DISCONNECT_BATCH 64 /* events per epoll_wait() */
#define SHUTDOWN_RUNS    4 /* MHD_run() calls to flush a stream's pending data, last message and end */
#define ARENA_SLACK      256 /* arena bytes for a token and for alignment */

/* ---- setup ---- */

struct server *server_new(const struct server_config *config)
{
    struct server *s = mem_alloc(sizeof(*s));

    s->config = config;
    s->hub = config->hub;
    callers_init(&s->callers, server_connection_limit());
    s->parked_max = s->callers.max - s->callers.max / 16;
    s->disconnect_fd = epoll_create1(EPOLL_CLOEXEC);
    s->replies = replies_new(s->hub);
    websockets_init(&s->sockets, s->callers.max / 16);
    return s;
}

static struct caller *caller_of(struct MHD_Connection *connection)
{
    return connection_info_context(connection);
}

const struct server_config *server_config_of(const struct server_request *req)
{
    return req->server->config;
}

/* ---- suspended exchanges ---- */

static bool waits_for_change(const struct server_request *req)
{
    return req->x.state == EXCHANGE_PARKED || req->x.state == EXCHANGE_STREAMING;
}

void server_suspend(struct server_request *req)
{
    struct server *s = req->server;
    /* A half-closed client may still be waiting for the peer's reply, which comes soon. A change may take long, so
     * in other states a half-close counts as a disconnect. */
    bool calling = req->x.state == EXCHANGE_CALLING;
    struct epoll_event event = {.events = calling ? 0 : EPOLLRDHUP, .data.ptr = req};

    req->suspended = true;
    s->hub->parked += waits_for_change(req);
    TREE_INSERT(due_visits, &s->due, req);
    if (req->x.state == EXCHANGE_CALLING)
        TREE_INSERT(asking_visits, &s->calling, req);
    /* If this fails, a disconnect is only noticed at the deadline. */
    (void)epoll_ctl(s->disconnect_fd, EPOLL_CTL_ADD, connection_info_fd(req->connection), &event);
    MHD_suspend_connection(req->connection);
}

/* The request continues in the next MHD_run(). */
static void resume_request(struct server_request *req)
{
    struct server *s = req->server;

    s->hub->parked -= waits_for_change(req);
    TREE_REMOVE(due_visits, &s->due, req);
    if (req->x.state == EXCHANGE_CALLING)
        TREE_REMOVE(asking_visits, &s->calling, req);
    (void)epoll_ctl(s->disconnect_fd, EPOLL_CTL_DEL, connection_info_fd(req->connection), NULL);
    req->suspended = false;
    MHD_resume_connection(req->connection);
}

struct websockets *server_sockets(struct server_request *req)
{
    return &req->server->sockets;
}

bool server_is_stopping(const struct server_request *req)
{
    return req->server->stopping;
}

/* Ends the wait after its deadline, a disconnect or a shutdown. */
static void end_wait(struct server_request *req)
{
    resume_request(req);
    if (req->x.state == EXCHANGE_PARKED || req->x.state == EXCHANGE_WRITING)
        req->woken = true;
    else if (req->x.state == EXCHANGE_STREAMING)
        req->keepalive_due = true;
    else
        exchange_handle_reply(&req->x, (enum wire_kind)0, (struct bytes){0});
}

void server_on_watcher_woken(struct server *s, struct watcher *w)
{
    struct server_request *req =
        w->owner
            ? w->owner
            : (struct server_request *)((char *)w - offsetof(struct server_request, x.watcher));

    s->hub->woken++;
    if (req->socket)
        websocket_wake(&s->sockets, req->socket);
    if (!req->suspended)
        return;
    resume_request(req);
    req->woken = true; /* the handler runs later, when the directory's update is complete */
}

void server_handle_reply(struct server *s, uint64_t number, enum wire_kind kind,
                         struct bytes payload)
{
    struct server_request key = {.rpc_number = number};
    struct server_request *req = TREE_FIND(asking_visits, &s->calling, &key);

    if (!req)
        return; /* the request is no longer waiting */
    resume_request(req);
    exchange_handle_reply(&req->x, kind, payload);
}

static void handle_disconnects(struct server *s)
{
    struct epoll_event events[DISCONNECT_BATCH];
    int n = epoll_wait(s->disconnect_fd, events, DISCONNECT_BATCH, 0);

    for (int i = 0; i < n; i++) {
        struct server_request *req = events[i].data.ptr;

        req->x.disconnected = true;
        end_wait(req);
    }
}

static void expire_waits(struct server *s)
{
    struct server_request *req;

    while ((req = TREE_FIRST(due_visits, &s->due)) && req->x.deadline_us <= s->hub->now_us)
        end_wait(req);
}

/* ---- responses ---- */

static enum MHD_Result send_reply(struct server_request *req, unsigned status, struct reply reply)
{
    req->sent_bytes = reply.bytes;
    req->unsent = reply.bytes;
    req->server->unsent += req->unsent;
    return reply.response ? MHD_queue_response(req->connection, status, reply.response) : MHD_NO;
}

static enum MHD_Result send_response(struct server_request *req)
{
    if (req->server->unsent + req->x.response.body.len > SERVER_UNSENT_MAX)
        response_error(&req->x, 503, "busy",
                       "other clients are slow to read their responses: try again");
    representation_encode_response(&req->x);
    return send_reply(req, req->x.response.status, replies_make(req->server->replies, &req->x));
}

static uint64_t call_peer(const struct server *s, const struct exchange *x)
{
    struct buf wrapped = {0};
    bool wraps = http_auth_wrap(x, &wrapped);
    uint64_t number =
        peer_rpc_send_traced(s->config->rpc, wraps ? WIRE_BEARER_REQUEST : x->call_kind,
                             buf_bytes(wraps ? &wrapped : &x->call), x->timeout_us, &x->trace);

    buf_deinit(&wrapped);
    return number;
}

/* Acts on the exchange's state: responds, starts a stream, or suspends the connection after sending any request to
 * the peer. */
static enum MHD_Result advance_request(struct server_request *req)
{
    struct server *s = req->server;
    struct exchange *x = &req->x;

    if (x->state != EXCHANGE_READY && s->stopping) {
        directory_unwatch(&x->watcher);
        x->state = EXCHANGE_READY;
        response_error(x, 503, "not_ready", "this host is stopping: use another host");
    } else if (waits_for_change(req) && (s->hub->parked >= s->parked_max ||
                                         (x->wants_upgrade && !websocket_has_capacity(req)))) {
        directory_unwatch(&x->watcher);
        s->hub->refused++;
        x->state = EXCHANGE_READY;
        x->response.retry_after = "5";
        response_error(
            x, 429, "busy",
            "too many requests are waiting on this host: try again, or use another host");
    } else if (x->state == EXCHANGE_CALLING) {
        req->rpc_number = call_peer(s, x);
        if (!req->rpc_number) {
            x->state = EXCHANGE_READY;
            response_error(x, 503, "busy", "this host is overloaded: try again");
        }
    }
    if (x->state == EXCHANGE_STREAMING && x->wants_upgrade && !websocket_is_valid_request(req)) {
        x->state = EXCHANGE_READY;
        response_error(x, 400, "bad_request", "this is not a WebSocket version 13 request");
    }
    if (x->state == EXCHANGE_READY)
        return send_response(req);
    if (x->state == EXCHANGE_STREAMING)
        return x->wants_upgrade ? websocket_begin(req) : server_start_stream(req);
    s->hub->blocked += x->state == EXCHANGE_PARKED;
    server_suspend(req);
    return MHD_YES;
}

/* ---- requests ---- */

static void *on_target(void *cls, const char *raw, struct MHD_Connection *connection)
{
    struct server *s = cls;
    struct server_request *req = mem_alloc(sizeof(*req));

    req->server = s;
    req->connection = connection;
    req->arrived_us = clock_now_us();
    req->x.hub = s->hub;
    /* Reserve only what parsing needs. Thousands of requests may wait, and a default arena block is ten times as
     * large. */
    arena_reserve(&req->x.mem, strlen(raw) + target_arena_size(bytes_str(raw)) + ARENA_SLACK);
    req->raw = arena_str(&req->x.mem, bytes_str(raw));
    server_read_target(req);
    return req;
}

static void read_body(struct server_request *req, const char *data, size_t len)
{
    if (req->x.body.len + len > SERVER_BODY_MAX)
        req->refused = &server_body_too_large;
    if (!req->refused)
        buf_append(&req->x.body, data, len);
}

/* Closes the connection afterwards, so that no following bytes are parsed as a request. */
static enum MHD_Result refuse_request(struct server_request *req)
{
    req->begun = true;
    req->x.response.close_connection = true;
    response_error(&req->x, req->refused->status, req->refused->code, "%s", req->refused->text);
    return send_response(req);
}

static enum MHD_Result on_request(void *cls, struct MHD_Connection *connection, const char *url,
                                  const char *method, const char *version, const char *data,
                                  size_t *data_len, void **context)
{
    struct server *s = cls;
    struct server_request *req = *context;

    (void)url;
    if (!req->head_read) {
        server_read_head(req, method, version);
        if (req->refused == &server_head_too_large)
            return MHD_NO;
        return req->refused ? refuse_request(req) : MHD_YES;
    }
    if (*data_len > 0) {
        read_body(req, data, *data_len);
        *data_len = 0;
        return MHD_YES;
    }
    if (req->refused)
        return refuse_request(req);
    if (!req->begun) {
        req->begun = true;
        callers_mark_busy(&s->callers, caller_of(connection));
        s->hub->now_us = clock_now_us();
        struct reply cached;

        if (replies_find(s->replies, &req->x, bytes_str(req->raw), &cached)) {
            req->x.response.status = 200;
            return send_reply(req, 200, cached);
        }
        exchange_begin(&req->x, s->config->routes, bytes_str(req->raw));
    }
    if (req->woken) {
        req->woken = false;
        exchange_resume(&req->x);
    }
    return advance_request(req);
}

static void log_request(const struct server_request *req)
{
    access_log_add(req->server->config->log,
                   &(struct access_log_entry){
                       .client = req->client,
                       .method = req->method,
                       .target = req->raw,
                       .status = req->x.response.status,
                       .bytes = strcmp(req->method, "HEAD") == 0 ? 0 : req->sent_bytes,
                       .token = req->x.token.len > 0 || target_has(&req->x.target, "token"),
                       .took_us = clock_now_us() - req->arrived_us,
                   });
}

static void on_completed(void *cls, struct MHD_Connection *connection, void **context,
                         enum MHD_RequestTerminationCode code)
{
    struct server *s = cls;
    struct server_request *req = *context;

    (void)code;
    if (!req)
        return;
    *context = NULL;
    callers_mark_idle(&s->callers, caller_of(connection), clock_now_us());
    s->unsent -= req->unsent;
    s->sockets.closing_n -= req->closing;
    unsigned class = req->x.response.status / 100;

    s->hub->requests[class < HUB_STATUS_CLASSES ? class : 0]++;
    __atomic_add_fetch(&s->hub->completed, 1, __ATOMIC_RELAXED);
    if (!req->x.waited)
        times_add(&s->hub->times, clock_now_us() - req->arrived_us);
    if (s->config->log && req->begun)
        log_request(req);
    exchange_deinit(&req->x);
    buf_deinit(&req->pending);
    mem_free(req);
}

static void on_connection(void *cls, struct MHD_Connection *connection, void **context,
                          enum MHD_ConnectionNotificationCode code)
{
    struct server *s = cls;

    if (code == MHD_CONNECTION_NOTIFY_STARTED) {
        int fd = connection_info_fd(connection);
        struct sockaddr_storage own = {0};
        socklen_t len = sizeof(own);

        (void)getsockname(fd, (struct sockaddr *)&own, &len);
        *context = callers_add(&s->callers, fd, connection_info_client(connection),
                               (const struct sockaddr *)&own, clock_now_us());
    } else {
        callers_remove(&s->callers, *context);
    }
    s->hub->connections = s->callers.count;
    s->hub->evicted = s->callers.evicted + s->callers.rejected;
}

static enum MHD_Result on_accept(void *cls, const struct sockaddr *from, socklen_t len)
{
    struct server *s = cls;

    (void)len;
    return callers_admit(&s->callers, from) ? MHD_YES : MHD_NO;
}

/* ---- listening ---- */

struct MHD_Daemon *server_start(struct server *s, int fd, bool tls)
{
    unsigned flags = MHD_USE_EPOLL | MHD_ALLOW_SUSPEND_RESUME | MHD_ALLOW_UPGRADE;
    char priorities[] = TLS_PRIORITIES;
    struct MHD_OptionItem socket_options[] = {{MHD_OPTION_LISTEN_SOCKET, fd, NULL},
                                              {MHD_OPTION_END, 0, NULL}};
    struct MHD_OptionItem tls_options[] = {
        {MHD_OPTION_HTTPS_CERT_CALLBACK, 0, (void *)(intptr_t)tls_retrieve_certificate},
        {MHD_OPTION_HTTPS_PRIORITIES, 0, priorities},
        {MHD_OPTION_END, 0, NULL}};

    if (fd < 0)
        flags |= MHD_USE_NO_LISTEN_SOCKET;
    return MHD_start_daemon(
        tls ? flags | MHD_USE_TLS : flags, 0, on_accept, s, on_request, s, MHD_OPTION_ARRAY,
        fd < 0 ? socket_options + 1 : socket_options, MHD_OPTION_CONNECTION_LIMIT,
        s->callers.max + CALLERS_SPARE, MHD_OPTION_CONNECTION_MEMORY_LIMIT, (size_t)SERVER_MEMORY,
        MHD_OPTION_CONNECTION_TIMEOUT, SERVER_IDLE_S, MHD_OPTION_URI_LOG_CALLBACK, on_target, s,
        MHD_OPTION_NOTIFY_COMPLETED, on_completed, s, MHD_OPTION_NOTIFY_CONNECTION, on_connection,
        s, MHD_OPTION_ARRAY, tls ? tls_options : tls_options + 2, MHD_OPTION_END);
}

void server_free(struct server *s)
{
    struct server_request *req, *next;

    s->stopping = true;
    websockets_deinit(&s->sockets);
    TREE_FOREACH_SAFE(req, due_visits, &s->due, next)
    end_wait(req);
    for (unsigned i = 0; i < s->listeners_n; i++) {
        for (int k = 0; k < SHUTDOWN_RUNS; k++)
            MHD_run(s->listeners[i].daemon); /* flush the final responses */
        MHD_stop_daemon(s->listeners[i].daemon);
    }
    if (s->tunnel.daemon)
        close(s->tunnel.fd);
    callers_deinit(&s->callers);
    replies_free(s->replies);
    close(s->disconnect_fd);
    mem_free(s);
}

/* ---- event loop ---- */

kith_time server_deadline(const struct server *s)
{
    const struct server_request *req =
        TREE_FIRST(due_visits, (struct due_visits *)(uintptr_t)&s->due);
    kith_time at_us = req ? req->x.deadline_us : KITH_NEVER;

    if (s->sockets.closing_n > 0)
        /* Libmicrohttpd needs several runs to close TLS WebSockets, but sets no timeout for them. */
        return 0;
    at_us = kith_time_min(at_us, websockets_deadline(&s->sockets));
    at_us = kith_time_min(at_us, callers_deadline(&s->callers));
    for (unsigned i = 0; i < s->listeners_n; i++) {
        MHD_UNSIGNED_LONG_LONG ms;

        if (MHD_get_timeout(s->listeners[i].daemon, &ms) == MHD_YES)
            at_us = kith_time_min(at_us, s->hub->now_us + (kith_time)ms * KITH_MS);
    }
    return at_us;
}

void server_run(struct server *s)
{
    if (pollset_ready(&s->disconnect_item))
        handle_disconnects(s);
    expire_waits(s);
    callers_expire(&s->callers, s->hub->now_us);
    if (pollset_ready(&s->sockets.item) || websockets_deadline(&s->sockets) <= s->hub->now_us)
        websockets_run(&s->sockets, s->hub->now_us);
    for (unsigned i = 0; i < s->listeners_n; i++)
        MHD_run(s->listeners[i].daemon);
}
