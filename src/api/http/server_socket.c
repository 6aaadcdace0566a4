/*
 * Streams over WebSocket (RFC 6455), with framing by libwslay. The messages are those of server-sent events, each as a
 * text frame {"id": 7, "event": "service", "data": {...}}. Messages from the client are ignored.
 *
 * A libwslay context has two 4 KiB buffers, and thousands of sockets may be idle. So a context exists only while a
 * frame is being sent or received.
 *
 * With TLS, libmicrohttpd provides a socket pair, and relays between it and the client through 4-byte buffers. Input
 * takes that path, but output goes directly to GnuTLS. This workaround is unnecessary with libmicrohttpd later than
 * 0.9.75.
 */
#include "api/http/http_stream.h"
#include "api/http/server_internal.h"
#include "lib/base/base64.h"
#include "lib/base/json_writer.h"
#include "lib/base/mem.h"
#include "lib/os/clock.h"

#include <errno.h>
#include <gnutls/gnutls.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sha1.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>
#include <wslay/wslay.h>

#define SOCKET_EVENTS      64
#define SOCKET_RECEIVE_MAX 4096u           /* bytes per message from the client */
#define SOCKET_PING_US     (30 * KITH_SEC) /* interval of pings and liveness checks */
#define SOCKET_MAGIC       "258EAFA5-E914-47DA-95CA-C5AB0DC85B11"
#define SOCKET_KEY_MAX     64u

/* Header of a client frame with a payload of up to SOCKET_SHORT_PAYLOAD bytes: two bytes and the mask. */
#define SOCKET_HEAD_BYTES    6u
#define SOCKET_SHORT_PAYLOAD 125u

struct websocket {
    struct server_request *request;
    int fd;               /* for input */
    int out_fd;           /* the client's TCP connection; equals fd without TLS */
    gnutls_session_t tls; /* NULL: none */
    struct MHD_UpgradeResponseHandle *handle;
    wslay_event_context_ptr context; /* NULL while no frame is in transit */
    uint64_t read_bytes;             /* since the context was created */
    uint64_t framed_bytes;           /* the part of read_bytes in complete frames */
    uint64_t frame_bytes;            /* size of the frame being read, including its header */
    bool fragments;                  /* a fragmented message is incomplete */
    struct buf preread;              /* bytes that libmicrohttpd read before the upgrade */
    size_t preread_at;
    bool want_write;
    bool ping_pending; /* nothing has been received since the last ping */
    bool progressed;   /* bytes were sent or received since the last check */
    bool closed;       /* only waits to be freed */
    kith_time check_us;
    TAILQ_ENTRY(websocket) link; /* in websockets.list or websockets.closed */
};

/* ---- libwslay callbacks ---- */

static ssize_t on_read(wslay_event_context_ptr context, uint8_t *data, size_t len, int flags,
                       void *arg)
{
    struct websocket *ws = arg;
    size_t left = ws->preread.len - ws->preread_at;

    (void)flags;
    if (left > 0) {
        len = len < left ? len : left;
        memcpy(data, ws->preread.data + ws->preread_at, len);
        ws->preread_at += len;
        ws->read_bytes += len;
        return (ssize_t)len;
    }
    ssize_t n = recv(ws->fd, data, len, MSG_DONTWAIT);

    if (n > 0) {
        ws->progressed = true;
        ws->ping_pending = false;
        ws->read_bytes += (uint64_t)n;
        return n;
    }
    wslay_event_set_error(context, n < 0 && (errno == EAGAIN || errno == EINTR)
                                       ? WSLAY_ERR_WOULDBLOCK
                                       : WSLAY_ERR_CALLBACK_FAILURE);
    return -1;
}

/* After GNUTLS_E_AGAIN, GnuTLS must be called again with the same bytes, which libwslay does. */
static ssize_t send_tls(struct websocket *ws, const uint8_t *data, size_t len, bool *ret_blocked)
{
    ssize_t n = gnutls_record_send(ws->tls, data, len);

    *ret_blocked = n == GNUTLS_E_AGAIN || n == GNUTLS_E_INTERRUPTED;
    return n;
}

static ssize_t send_plain(struct websocket *ws, const uint8_t *data, size_t len, bool more,
                          bool *ret_blocked)
{
    ssize_t n = send(ws->out_fd, data, len, MSG_DONTWAIT | MSG_NOSIGNAL | (more ? MSG_MORE : 0));

    *ret_blocked = n < 0 && (errno == EAGAIN || errno == EINTR);
    return n;
}

static ssize_t on_write(wslay_event_context_ptr context, const uint8_t *data, size_t len, int flags,
                        void *arg)
{
    struct websocket *ws = arg;
    bool blocked;
    ssize_t n = ws->tls ? send_tls(ws, data, len, &blocked)
                        : send_plain(ws, data, len, flags & WSLAY_MSG_MORE, &blocked);

    if (n >= 0) {
        ws->progressed = ws->progressed || n > 0;
        ws->request->sent_bytes += (size_t)n;
        return n;
    }
    wslay_event_set_error(context, blocked ? WSLAY_ERR_WOULDBLOCK : WSLAY_ERR_CALLBACK_FAILURE);
    return -1;
}

static void on_frame(wslay_event_context_ptr context,
                     const struct wslay_event_on_frame_recv_start_arg *frame, void *arg)
{
    struct websocket *ws = arg;
    uint64_t len = frame->payload_length;

    (void)context;
    ws->frame_bytes = SOCKET_HEAD_BYTES +
                      (len > UINT16_MAX             ? 8
                       : len > SOCKET_SHORT_PAYLOAD ? 2
                                                    : 0) +
                      len;
    if (!wslay_is_ctrl_frame(frame->opcode))
        ws->fragments = !frame->fin;
}

static void on_frame_end(wslay_event_context_ptr context, void *arg)
{
    struct websocket *ws = arg;

    (void)context;
    ws->framed_bytes += ws->frame_bytes;
}

static const struct wslay_event_callbacks callbacks = {.recv_callback = on_read,
                                                       .send_callback = on_write,
                                                       .on_frame_recv_start_callback = on_frame,
                                                       .on_frame_recv_end_callback = on_frame_end};

static void open_context(struct websocket *ws)
{
    if (ws->context)
        return;
    if (wslay_event_context_server_init(&ws->context, &callbacks, ws) != 0)
        abort(); /* out of memory, as in lib/base/mem.h */
    wslay_event_config_set_max_recv_msg_length(ws->context, SOCKET_RECEIVE_MAX);
    ws->read_bytes = ws->framed_bytes = 0;
}

static void close_context(struct websocket *ws)
{
    if (ws->context)
        wslay_event_context_free(ws->context);
    ws->context = NULL;
}

/* True if the context can be freed: no frame is in transit, and no closing handshake has begun, whose state the
 * context holds. */
static bool is_context_idle(const struct websocket *ws)
{
    return ws->read_bytes == ws->framed_bytes && !ws->fragments &&
           !wslay_event_want_write(ws->context) && wslay_event_get_read_enabled(ws->context) &&
           wslay_event_get_write_enabled(ws->context) && !wslay_event_get_close_sent(ws->context);
}

/* ---- sending and closing ---- */

/* The socket is freed later, because pending epoll events may still point to it. */
static void close_socket(struct websockets *all, struct websocket *ws)
{
    TAILQ_REMOVE(&all->list, ws, link);
    TAILQ_INSERT_TAIL(&all->closed, ws, link);
    ws->closed = true;
    all->tls_n -= ws->tls != NULL;
    all->closing_n += ws->request->closing = ws->tls != NULL;
    (void)epoll_ctl(all->epoll_fd, EPOLL_CTL_DEL, ws->fd, NULL);
    if (ws->tls)
        (void)epoll_ctl(all->epoll_fd, EPOLL_CTL_DEL, ws->out_fd, NULL);
    close_context(ws);
    buf_deinit(&ws->preread);
    ws->request->socket = NULL;
    ws->request->x.hub->parked--;
    http_stream_free(ws->request->x.stream);
    ws->request->x.stream = NULL;
    MHD_upgrade_action(ws->handle, MHD_UPGRADE_ACTION_CLOSE);
}

static void free_closed(struct websockets *all)
{
    struct websocket *ws;

    while ((ws = TAILQ_FIRST(&all->closed)) != NULL) {
        TAILQ_REMOVE(&all->closed, ws, link);
        mem_free(ws);
    }
}

/* Returns false if a close frame is already queued. */
static bool queue_close(struct websocket *ws, uint16_t code, const char *why)
{
    return wslay_event_queue_close(ws->context, code, (const uint8_t *)why, strlen(why)) == 0;
}

/* Queues the stream's next message, or a close frame after the last. Returns false if there is nothing to queue. */
static bool queue_next(struct websocket *ws)
{
    struct http_stream_message m = {0};
    struct http_stream *stream = ws->request->x.stream;
    bool produced = http_stream_next(stream, &m);

    if (produced) {
        struct buf out = {0};

        json_open(&out, '{');
        if (m.position)
            json_put_unsigned(&out, "id", m.position);
        json_put_string(&out, "event", m.name);
        json_name(&out, "data");
        buf_append(&out, m.json.data, m.json.len);
        json_close(&out, '}');
        wslay_event_queue_msg(ws->context,
                              &(struct wslay_event_msg){WSLAY_TEXT_FRAME, out.data, out.len});
        buf_deinit(&out);
    }
    buf_deinit(&m.json);
    if (produced || !http_stream_has_ended(stream))
        return produced;
    return queue_close(ws, WSLAY_CODE_GOING_AWAY,
                       "the stream has closed: its last message has the reason");
}

/* Always polls for input, and for output if `want_write` is set. */
static void update_epoll(struct websockets *all, struct websocket *ws, bool want_write)
{
    uint32_t out = want_write ? EPOLLOUT : 0;
    struct epoll_event event = {.events = (ws->tls ? EPOLLRDHUP : EPOLLIN) | out, .data.ptr = ws};

    if (ws->want_write != want_write)
        (void)epoll_ctl(all->epoll_fd, EPOLL_CTL_MOD, ws->out_fd, &event);
    ws->want_write = want_write;
}

/* Reads and writes as much as possible without blocking. */
static void pump_socket(struct websockets *all, struct websocket *ws, bool read)
{
    open_context(ws);
    bool bad = (read || ws->preread_at < ws->preread.len) && wslay_event_recv(ws->context) != 0;

    while (!bad && (wslay_event_want_write(ws->context) || queue_next(ws))) {
        size_t left = wslay_event_get_queued_msg_count(ws->context);

        bad = wslay_event_send(ws->context) != 0;
        if (left && wslay_event_want_write(ws->context))
            break; /* continue when the socket is writable */
    }
    bool want_write = wslay_event_want_write(ws->context);

    if (bad || (!want_write && !wslay_event_want_read(ws->context))) {
        close_socket(all, ws);
        return;
    }
    if (!want_write)
        http_stream_watch(ws->request->x.stream, ws->request);
    if (is_context_idle(ws))
        close_context(ws);
    update_epoll(all, ws, want_write);
}

/* ---- opening handshake ---- */

static const char *get_header(const struct server_request *req, const char *name)
{
    return MHD_lookup_connection_value(req->connection, MHD_HEADER_KIND, name);
}

bool websocket_has_capacity(struct server_request *req)
{
    const struct websockets *all = server_sockets(req);

    return !req->x.secure || all->tls_n < all->tls_max;
}

bool websocket_is_valid_request(const struct server_request *req)
{
    const char *key = get_header(req, MHD_HTTP_HEADER_SEC_WEBSOCKET_KEY);
    const char *version = get_header(req, MHD_HTTP_HEADER_SEC_WEBSOCKET_VERSION);

    return key && *key && strlen(key) <= SOCKET_KEY_MAX && version && strcmp(version, "13") == 0;
}

/* Computes Sec-WebSocket-Accept: RFC 6455, 4.2.2. */
static void write_accept(struct buf *out, const char *key)
{
    uint8_t digest[SHA1_DIGEST_LENGTH];
    SHA1_CTX sha;

    SHA1Init(&sha);
    SHA1Update(&sha, (const uint8_t *)key, strlen(key));
    SHA1Update(&sha, (const uint8_t *)SOCKET_MAGIC, strlen(SOCKET_MAGIC));
    SHA1Final(digest, &sha);
    base64_print(out, bytes_of(digest, sizeof(digest)), BASE64_STANDARD);
}

/* Messages are small. With Nagle's algorithm, a second message would wait 40 ms for the delayed ACK of the first. */
static void disable_nagle(const struct websocket *ws)
{
    const int on = 1;

    (void)setsockopt(ws->out_fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
}

static void add_to_epoll(struct websockets *all, struct websocket *ws)
{
    struct epoll_event event = {.events = EPOLLIN, .data.ptr = ws};

    if (ws->tls)
        (void)epoll_ctl(all->epoll_fd, EPOLL_CTL_ADD, ws->fd, &event);
    event.events = (ws->tls ? EPOLLRDHUP : EPOLLIN) | EPOLLOUT;
    ws->want_write = true;
    (void)epoll_ctl(all->epoll_fd, EPOLL_CTL_ADD, ws->out_fd, &event);
}

static void on_upgraded(void *cls, struct MHD_Connection *connection, void *context,
                        const char *preread, size_t preread_len, MHD_socket fd,
                        struct MHD_UpgradeResponseHandle *handle)
{
    struct server_request *req = cls;
    struct websockets *all = server_sockets(req);
    struct websocket *ws = mem_alloc(sizeof(*ws));

    (void)context;
    ws->request = req;
    ws->fd = fd;
    ws->out_fd = connection_info_fd(connection);
    ws->tls = connection_info_tls(connection);
    ws->handle = handle;
    ws->check_us = clock_now_us() + SOCKET_PING_US;
    buf_append(&ws->preread, preread, preread_len);
    req->socket = ws;
    req->x.hub->parked++;
    all->tls_n += ws->tls != NULL;
    TAILQ_INSERT_TAIL(&all->list, ws, link);
    disable_nagle(ws);
    add_to_epoll(all, ws);
}

enum MHD_Result websocket_begin(struct server_request *req)
{
    struct MHD_Response *r = MHD_create_response_for_upgrade(on_upgraded, req);
    struct buf accept = {0};

    if (!r)
        return MHD_NO;
    write_accept(&accept, get_header(req, MHD_HTTP_HEADER_SEC_WEBSOCKET_KEY));
    MHD_add_response_header(r, MHD_HTTP_HEADER_UPGRADE, "websocket");
    MHD_add_response_header(r, MHD_HTTP_HEADER_SEC_WEBSOCKET_ACCEPT, buf_cstr(&accept));
    buf_deinit(&accept);
    req->x.response.status = MHD_HTTP_SWITCHING_PROTOCOLS;
    enum MHD_Result result = MHD_queue_response(req->connection, MHD_HTTP_SWITCHING_PROTOCOLS, r);

    MHD_destroy_response(r);
    return result;
}

/* ---- event loop ---- */

void websockets_init(struct websockets *all, uint32_t tls_max)
{
    all->epoll_fd = epoll_create1(EPOLL_CLOEXEC);
    all->tls_max = tls_max;
    TAILQ_INIT(&all->list);
    TAILQ_INIT(&all->closed);
}

void websockets_deinit(struct websockets *all)
{
    struct websocket *ws;

    while ((ws = TAILQ_FIRST(&all->list)) != NULL) {
        http_stream_end(ws->request->x.stream, "this host is stopping: use another host");
        pump_socket(all, ws, /* read= */ false);
        if (TAILQ_FIRST(&all->list) == ws)
            close_socket(all, ws);
    }
    free_closed(all);
    close(all->epoll_fd);
}

/* Defers sending to the event loop, because the directory is in the middle of an update. */
void websocket_wake(struct websockets *all, struct websocket *ws)
{
    update_epoll(all, ws, /* want_write= */ true);
}

/* Closes the socket if no bytes moved since the last check although output or a ping is pending. Otherwise sends a
 * ping. */
static void check_liveness(struct websockets *all, struct websocket *ws, kith_time now_us)
{
    TAILQ_REMOVE(&all->list, ws, link);
    TAILQ_INSERT_TAIL(&all->list, ws, link);
    ws->check_us = now_us + SOCKET_PING_US;
    open_context(ws);
    bool stuck = !ws->progressed && wslay_event_want_write(ws->context);

    if (stuck || (!ws->progressed && ws->ping_pending)) {
        (void)queue_close(ws, WSLAY_CODE_POLICY_VIOLATION,
                          "the client read nothing for too long: reconnect with your position");
        (void)wslay_event_send(ws->context);
        close_socket(all, ws);
        return;
    }
    ws->ping_pending = true;
    wslay_event_queue_msg(ws->context, &(struct wslay_event_msg){WSLAY_PING, NULL, 0});
    pump_socket(all, ws, /* read= */ false);
    ws->progressed = false; /* last, because sending the ping is no sign of a live client */
}

kith_time websockets_deadline(const struct websockets *all)
{
    const struct websocket *ws = TAILQ_FIRST(&all->list);

    return ws ? ws->check_us : KITH_NEVER;
}

static void handle_events(struct websockets *all, struct websocket *ws, uint32_t events)
{
    bool gone = events & (EPOLLHUP | EPOLLERR);

    if (ws->tls && (gone || events & EPOLLRDHUP))
        close_socket(all, ws); /* libmicrohttpd would not relay the disconnect */
    else
        pump_socket(all, ws, gone || events & EPOLLIN);
}

void websockets_run(struct websockets *all, kith_time now_us)
{
    struct epoll_event events[SOCKET_EVENTS];
    int n = epoll_wait(all->epoll_fd, events, SOCKET_EVENTS, 0);
    struct websocket *ws;

    for (int i = 0; i < n; i++) {
        ws = events[i].data.ptr;
        if (!ws->closed)
            handle_events(all, ws, events[i].events);
    }
    while ((ws = TAILQ_FIRST(&all->list)) && ws->check_us <= now_us)
        check_liveness(all, ws, now_us);
    free_closed(all);
}
