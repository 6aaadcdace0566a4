#include "api/http/server_internal.h"

#include "api/http/ask.h"
#include "api/http/http_auth.h"
#include "api/http/replies.h"
#include "api/http/tls.h"
#include "lib/base/mem.h"
#include "lib/os/clock.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <sys/epoll.h>
#include <unistd.h>

#define GONE_AT_ONCE 64 /* events per epoll_wait() */
#define ENDING_RUNS  4  /* MHD_run() calls to flush a stream's pending data, last message and end */
#define READ_ROOM    256 /* arena bytes for a token and for alignment */

/* ---- setup ---- */

struct server *server_new(const struct server_config *config)
{
    struct server *s = mem_alloc(sizeof(*s));

    s->config = config;
    s->hub = config->hub;
    callers_init(&s->callers, server_connections_allowed());
    s->parked_max = s->callers.max - s->callers.max / 16;
    s->gone_fd = epoll_create1(EPOLL_CLOEXEC);
    s->replies = replies_new(s->hub);
    sockets_init(&s->sockets, s->callers.max / 16);
    return s;
}

static struct caller *caller_of(struct MHD_Connection *connection)
{
    return MHD_get_connection_info(connection, MHD_CONNECTION_INFO_SOCKET_CONTEXT)->socket_context;
}

const struct server_config *server_config_of(const struct visit *v)
{
    return v->server->config;
}

/* ---- suspended exchanges ---- */

int server_descriptor(const struct visit *v)
{
    const union MHD_ConnectionInfo *info =
        MHD_get_connection_info(v->connection, MHD_CONNECTION_INFO_CONNECTION_FD);

    return info ? info->connect_fd : -1;
}

static bool waits_for_change(const struct visit *v)
{
    return v->x.state == EXCHANGE_PARKED || v->x.state == EXCHANGE_STREAMING;
}

void server_suspend(struct visit *v)
{
    struct server *s = v->server;
    /* A half-closed client may still be waiting for the peer's reply, which comes soon. A change may take long, so
     * in other states a half-close counts as a disconnect. */
    bool asks = v->x.state == EXCHANGE_ASKING;
    struct epoll_event event = {.events = asks ? 0 : EPOLLRDHUP, .data.ptr = v};

    v->suspended = true;
    s->hub->parked += waits_for_change(v);
    TREE_INSERT(due_visits, &s->due, v);
    if (v->x.state == EXCHANGE_ASKING)
        TREE_INSERT(asking_visits, &s->asking, v);
    /* If this fails, a disconnect is only noticed at the deadline. */
    (void)epoll_ctl(s->gone_fd, EPOLL_CTL_ADD, server_descriptor(v), &event);
    MHD_suspend_connection(v->connection);
}

/* The request continues in the next MHD_run(). */
static void resume(struct visit *v)
{
    struct server *s = v->server;

    s->hub->parked -= waits_for_change(v);
    TREE_REMOVE(due_visits, &s->due, v);
    if (v->x.state == EXCHANGE_ASKING)
        TREE_REMOVE(asking_visits, &s->asking, v);
    (void)epoll_ctl(s->gone_fd, EPOLL_CTL_DEL, server_descriptor(v), NULL);
    v->suspended = false;
    MHD_resume_connection(v->connection);
}

struct sockets *server_sockets(struct visit *v)
{
    return &v->server->sockets;
}

bool server_is_ending(const struct visit *v)
{
    return v->server->ending;
}

/* Ends the wait after its deadline, a disconnect or a shutdown. */
static void give_up(struct visit *v)
{
    resume(v);
    if (v->x.state == EXCHANGE_PARKED || v->x.state == EXCHANGE_WRITING)
        v->woken = true;
    else if (v->x.state == EXCHANGE_STREAMING)
        v->quiet = true;
    else
        exchange_take(&v->x, (enum wire_kind)0, (struct bytes){0});
}

void server_woken(struct server *s, struct watcher *w)
{
    struct visit *v =
        w->owner ? w->owner : (struct visit *)((char *)w - offsetof(struct visit, x.watcher));

    s->hub->woken++;
    if (v->socket)
        socket_woken(&s->sockets, v->socket);
    if (!v->suspended)
        return;
    resume(v);
    v->woken = true; /* the handler runs later, when the directory's update is complete */
}

void server_answered(struct server *s, uint64_t number, enum wire_kind kind, struct bytes payload)
{
    struct visit key = {.number = number};
    struct visit *v = TREE_FIND(asking_visits, &s->asking, &key);

    if (!v)
        return; /* the request is no longer waiting */
    resume(v);
    exchange_take(&v->x, kind, payload);
}

static void take_gone(struct server *s)
{
    struct epoll_event events[GONE_AT_ONCE];
    int n = epoll_wait(s->gone_fd, events, GONE_AT_ONCE, 0);

    for (int i = 0; i < n; i++) {
        struct visit *v = events[i].data.ptr;

        v->x.gone = true;
        give_up(v);
    }
}

static void take_due(struct server *s)
{
    struct visit *v;

    while ((v = TREE_FIRST(due_visits, &s->due)) && v->x.until_us <= s->hub->now_us)
        give_up(v);
}

/* ---- responses ---- */

static enum MHD_Result send_reply(struct visit *v, unsigned status, struct reply reply)
{
    v->sent = reply.bytes;
    v->held = reply.bytes;
    v->server->unsent += v->held;
    return reply.response ? MHD_queue_response(v->connection, status, reply.response) : MHD_NO;
}

static enum MHD_Result respond(struct visit *v)
{
    if (v->server->unsent + v->x.answer.body.len > SERVER_UNSENT_MAX)
        answer_error(&v->x, 503, "busy",
                     "other clients are slow to read their responses: try again");
    return send_reply(v, v->x.answer.status, replies_make(v->server->replies, &v->x));
}

static uint64_t ask_for(const struct server *s, const struct exchange *x)
{
    struct buf wrapped = {0};
    bool wraps = http_auth_wrap(x, &wrapped);
    uint64_t number =
        ask_send_traced(s->config->ask, wraps ? WIRE_BEARING : x->ask,
                        buf_bytes(wraps ? &wrapped : &x->question), x->within_us, &x->trace);

    buf_deinit(&wrapped);
    return number;
}

/* Acts on the exchange's state: responds, starts a stream, or suspends the connection after sending any request to
 * the peer. */
static enum MHD_Result go_on(struct visit *v)
{
    struct server *s = v->server;
    struct exchange *x = &v->x;

    if (x->state != EXCHANGE_READY && s->ending) {
        directory_unwatch(&x->watcher);
        x->state = EXCHANGE_READY;
        answer_error(x, 503, "not_ready", "this host is stopping: use another host");
    } else if (waits_for_change(v) &&
               (s->hub->parked >= s->parked_max || (x->upgrades && !socket_has_room(v)))) {
        directory_unwatch(&x->watcher);
        s->hub->refused++;
        x->state = EXCHANGE_READY;
        x->answer.retry = "5";
        answer_error(x, 429, "busy",
                     "too many requests are waiting on this host: try again, or use another host");
    } else if (x->state == EXCHANGE_ASKING) {
        v->number = ask_for(s, x);
        if (!v->number) {
            x->state = EXCHANGE_READY;
            answer_error(x, 503, "busy", "this host is overloaded: try again");
        }
    }
    if (x->state == EXCHANGE_STREAMING && x->upgrades && !socket_is_possible(v)) {
        x->state = EXCHANGE_READY;
        answer_error(x, 400, "bad_request", "this is not a WebSocket version 13 request");
    }
    if (x->state == EXCHANGE_READY)
        return respond(v);
    if (x->state == EXCHANGE_STREAMING)
        return x->upgrades ? socket_begin(v) : server_stream(v);
    s->hub->blocked += x->state == EXCHANGE_PARKED;
    server_suspend(v);
    return MHD_YES;
}

/* ---- requests ---- */

static void *on_target(void *cls, const char *raw, struct MHD_Connection *connection)
{
    struct server *s = cls;
    struct visit *v = mem_alloc(sizeof(*v));

    v->server = s;
    v->connection = connection;
    v->came_us = clock_now_us();
    v->x.hub = s->hub;
    /* Reserve only what parsing needs. Thousands of requests may wait, and a default arena block is ten times as
     * large. */
    arena_reserve(&v->x.mem, strlen(raw) + target_room(bytes_str(raw)) + READ_ROOM);
    v->raw = arena_str(&v->x.mem, bytes_str(raw));
    server_read_target(v);
    return v;
}

static void read_body(struct visit *v, const char *data, size_t len)
{
    if (v->x.body.len + len > SERVER_BODY_MAX)
        v->refused = &server_too_large;
    if (!v->refused)
        buf_append(&v->x.body, data, len);
}

/* Closes the connection afterwards, so that no following bytes are parsed as a request. */
static enum MHD_Result refuse(struct visit *v)
{
    v->begun = true;
    v->x.answer.last = true;
    answer_error(&v->x, v->refused->status, v->refused->code, "%s", v->refused->text);
    return respond(v);
}

static enum MHD_Result on_request(void *cls, struct MHD_Connection *connection, const char *url,
                                  const char *method, const char *version, const char *data,
                                  size_t *data_len, void **context)
{
    struct server *s = cls;
    struct visit *v = *context;

    (void)url;
    if (!v->read) {
        server_read_head(v, method, version);
        if (v->refused == &server_too_much)
            return MHD_NO;
        return v->refused ? refuse(v) : MHD_YES;
    }
    if (*data_len > 0) {
        read_body(v, data, *data_len);
        *data_len = 0;
        return MHD_YES;
    }
    if (v->refused)
        return refuse(v);
    if (!v->begun) {
        v->begun = true;
        callers_busy(&s->callers, caller_of(connection));
        s->hub->now_us = clock_now_us();
        struct reply kept;

        if (replies_find(s->replies, &v->x, bytes_str(v->raw), &kept)) {
            v->x.answer.status = 200;
            return send_reply(v, 200, kept);
        }
        exchange_begin(&v->x, s->config->routes, bytes_str(v->raw));
    }
    if (v->woken) {
        v->woken = false;
        exchange_resume(&v->x);
    }
    return go_on(v);
}

static void log_visit(const struct visit *v)
{
    access_log_add(v->server->config->log,
                   &(struct access){
                       .client = v->client,
                       .method = v->method,
                       .target = v->raw,
                       .status = v->x.answer.status,
                       .bytes = strcmp(v->method, "HEAD") == 0 ? 0 : v->sent,
                       .token = v->x.token.len > 0 || target_has(&v->x.target, "token"),
                       .took_us = clock_now_us() - v->came_us,
                   });
}

static void on_completed(void *cls, struct MHD_Connection *connection, void **context,
                         enum MHD_RequestTerminationCode code)
{
    struct server *s = cls;
    struct visit *v = *context;

    (void)code;
    if (!v)
        return;
    *context = NULL;
    callers_idle(&s->callers, caller_of(connection), clock_now_us());
    s->unsent -= v->held;
    s->sockets.ending_n -= v->ending;
    unsigned class = v->x.answer.status / 100;

    s->hub->requests[class < HUB_CLASSES ? class : 0]++;
    __atomic_add_fetch(&s->hub->answered, 1, __ATOMIC_RELAXED);
    if (!v->x.waited)
        times_add(&s->hub->times, clock_now_us() - v->came_us);
    if (s->config->log && v->begun)
        log_visit(v);
    exchange_deinit(&v->x);
    buf_deinit(&v->pending);
    mem_free(v);
}

static void on_connection(void *cls, struct MHD_Connection *connection, void **context,
                          enum MHD_ConnectionNotificationCode code)
{
    struct server *s = cls;

    if (code == MHD_CONNECTION_NOTIFY_STARTED) {
        int fd = MHD_get_connection_info(connection, MHD_CONNECTION_INFO_CONNECTION_FD)->connect_fd;
        struct sockaddr_storage own = {0};
        socklen_t len = sizeof(own);

        (void)getsockname(fd, (struct sockaddr *)&own, &len);
        *context = callers_add(
            &s->callers, fd,
            MHD_get_connection_info(connection, MHD_CONNECTION_INFO_CLIENT_ADDRESS)->client_addr,
            (const struct sockaddr *)&own, clock_now_us());
    } else {
        callers_remove(&s->callers, *context);
    }
    s->hub->connections = s->callers.count;
    s->hub->sent_away = s->callers.sent_away + s->callers.turned_away;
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
    struct MHD_OptionItem more[] = {
        {MHD_OPTION_HTTPS_CERT_CALLBACK, 0, (void *)(intptr_t)tls_certificate},
        {MHD_OPTION_HTTPS_PRIORITIES, 0, priorities},
        {MHD_OPTION_END, 0, NULL}};

    return MHD_start_daemon(tls ? flags | MHD_USE_TLS : flags, 0, on_accept, s, on_request, s,
                            MHD_OPTION_LISTEN_SOCKET, fd, MHD_OPTION_CONNECTION_LIMIT,
                            s->callers.max + CALLERS_SPARE, MHD_OPTION_CONNECTION_MEMORY_LIMIT,
                            (size_t)SERVER_MEMORY, MHD_OPTION_CONNECTION_TIMEOUT, SERVER_IDLE_S,
                            MHD_OPTION_URI_LOG_CALLBACK, on_target, s, MHD_OPTION_NOTIFY_COMPLETED,
                            on_completed, s, MHD_OPTION_NOTIFY_CONNECTION, on_connection, s,
                            MHD_OPTION_ARRAY, tls ? more : more + 2, MHD_OPTION_END);
}

void server_free(struct server *s)
{
    struct visit *v, *next;

    s->ending = true;
    sockets_deinit(&s->sockets);
    TREE_FOREACH_SAFE(v, due_visits, &s->due, next)
    give_up(v);
    for (unsigned i = 0; i < s->listeners_n; i++) {
        for (int k = 0; k < ENDING_RUNS; k++)
            MHD_run(s->listeners[i].daemon); /* flush the final responses */
        MHD_stop_daemon(s->listeners[i].daemon);
    }
    callers_deinit(&s->callers);
    replies_free(s->replies);
    close(s->gone_fd);
    mem_free(s);
}

/* ---- event loop ---- */

kith_time server_deadline(const struct server *s)
{
    const struct visit *v = TREE_FIRST(due_visits, (struct due_visits *)(uintptr_t)&s->due);
    kith_time at_us = v ? v->x.until_us : KITH_NEVER;

    if (s->sockets.ending_n > 0)
        /* Libmicrohttpd needs several runs to close TLS WebSockets, but sets no timeout for them. */
        return 0;
    at_us = kith_time_min(at_us, sockets_deadline(&s->sockets));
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
    if (pollset_ready(&s->gone_item))
        take_gone(s);
    take_due(s);
    callers_drop(&s->callers, s->hub->now_us);
    if (pollset_ready(&s->sockets.item) || sockets_deadline(&s->sockets) <= s->hub->now_us)
        sockets_run(&s->sockets, s->hub->now_us);
    for (unsigned i = 0; i < s->listeners_n; i++)
        MHD_run(s->listeners[i].daemon);
}
