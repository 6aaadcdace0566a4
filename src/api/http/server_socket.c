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

#define SOCKET_EVENTS    64
#define SOCKET_HEARD_MAX 4096u           /* bytes per message from the client */
#define SOCKET_PING_US   (30 * KITH_SEC) /* interval of pings and liveness checks */
#define SOCKET_MAGIC     "258EAFA5-E914-47DA-95CA-C5AB0DC85B11"
#define SOCKET_KEY_MAX   64u

/* Header of a client frame with a payload of up to SOCKET_SHORT bytes: two bytes and the mask. */
#define SOCKET_HEAD_BYTES 6u
#define SOCKET_SHORT      125u

struct socket {
    struct visit *visit;
    int fd;               /* for input */
    int out_fd;           /* the client's TCP connection; equals fd without TLS */
    gnutls_session_t tls; /* NULL: none */
    struct MHD_UpgradeResponseHandle *handle;
    wslay_event_context_ptr context; /* NULL while no frame is in transit */
    uint64_t read_bytes;             /* since the context was created */
    uint64_t whole_bytes;            /* the part of read_bytes in complete frames */
    uint64_t frame_bytes;            /* size of the frame being read, including its header */
    bool fragments;                  /* a fragmented message is incomplete */
    struct buf before;               /* bytes that libmicrohttpd read before the upgrade */
    size_t before_at;
    bool writes;
    bool asked;  /* nothing has been received since the last ping */
    bool moved;  /* bytes were sent or received since the last check */
    bool closed; /* only waits to be freed */
    kith_time look_us;
    TAILQ_ENTRY(socket) others; /* in websockets.list or websockets.closed */
};

/* ---- libwslay callbacks ---- */

static ssize_t on_read(wslay_event_context_ptr context, uint8_t *data, size_t len, int flags,
                       void *arg)
{
    struct socket *k = arg;
    size_t left = k->before.len - k->before_at;

    (void)flags;
    if (left > 0) {
        len = len < left ? len : left;
        memcpy(data, k->before.data + k->before_at, len);
        k->before_at += len;
        k->read_bytes += len;
        return (ssize_t)len;
    }
    ssize_t n = recv(k->fd, data, len, MSG_DONTWAIT);

    if (n > 0) {
        k->moved = true;
        k->asked = false;
        k->read_bytes += (uint64_t)n;
        return n;
    }
    wslay_event_set_error(context, n < 0 && (errno == EAGAIN || errno == EINTR)
                                       ? WSLAY_ERR_WOULDBLOCK
                                       : WSLAY_ERR_CALLBACK_FAILURE);
    return -1;
}

/* After GNUTLS_E_AGAIN, GnuTLS must be called again with the same bytes, which libwslay does. */
static ssize_t send_tls(struct socket *k, const uint8_t *data, size_t len, bool *ret_waits)
{
    ssize_t n = gnutls_record_send(k->tls, data, len);

    *ret_waits = n == GNUTLS_E_AGAIN || n == GNUTLS_E_INTERRUPTED;
    return n;
}

static ssize_t send_plain(struct socket *k, const uint8_t *data, size_t len, bool more,
                          bool *ret_waits)
{
    ssize_t n = send(k->out_fd, data, len, MSG_DONTWAIT | MSG_NOSIGNAL | (more ? MSG_MORE : 0));

    *ret_waits = n < 0 && (errno == EAGAIN || errno == EINTR);
    return n;
}

static ssize_t on_write(wslay_event_context_ptr context, const uint8_t *data, size_t len, int flags,
                        void *arg)
{
    struct socket *k = arg;
    bool waits;
    ssize_t n = k->tls ? send_tls(k, data, len, &waits)
                       : send_plain(k, data, len, flags & WSLAY_MSG_MORE, &waits);

    if (n >= 0) {
        k->moved = k->moved || n > 0;
        k->visit->sent += (size_t)n;
        return n;
    }
    wslay_event_set_error(context, waits ? WSLAY_ERR_WOULDBLOCK : WSLAY_ERR_CALLBACK_FAILURE);
    return -1;
}

static void on_frame(wslay_event_context_ptr context,
                     const struct wslay_event_on_frame_recv_start_arg *frame, void *arg)
{
    struct socket *k = arg;
    uint64_t len = frame->payload_length;

    (void)context;
    k->frame_bytes = SOCKET_HEAD_BYTES + (len > UINT16_MAX ? 8 : len > SOCKET_SHORT ? 2 : 0) + len;
    if (!wslay_is_ctrl_frame(frame->opcode))
        k->fragments = !frame->fin;
}

static void on_frame_end(wslay_event_context_ptr context, void *arg)
{
    struct socket *k = arg;

    (void)context;
    k->whole_bytes += k->frame_bytes;
}

static const struct wslay_event_callbacks callbacks = {.recv_callback = on_read,
                                                       .send_callback = on_write,
                                                       .on_frame_recv_start_callback = on_frame,
                                                       .on_frame_recv_end_callback = on_frame_end};

static void open_context(struct socket *k)
{
    if (k->context)
        return;
    if (wslay_event_context_server_init(&k->context, &callbacks, k) != 0)
        abort(); /* out of memory, as in lib/base/mem.h */
    wslay_event_config_set_max_recv_msg_length(k->context, SOCKET_HEARD_MAX);
    k->read_bytes = k->whole_bytes = 0;
}

static void close_context(struct socket *k)
{
    if (k->context)
        wslay_event_context_free(k->context);
    k->context = NULL;
}

/* True if the context can be freed: no frame is in transit, and no closing handshake has begun, whose state the
 * context holds. */
static bool is_at_rest(const struct socket *k)
{
    return k->read_bytes == k->whole_bytes && !k->fragments &&
           !wslay_event_want_write(k->context) && wslay_event_get_read_enabled(k->context) &&
           wslay_event_get_write_enabled(k->context) && !wslay_event_get_close_sent(k->context);
}

/* ---- sending and closing ---- */

/* The socket is freed later, because pending epoll events may still point to it. */
static void close_socket(struct sockets *all, struct socket *k)
{
    TAILQ_REMOVE(&all->list, k, others);
    TAILQ_INSERT_TAIL(&all->closed, k, others);
    k->closed = true;
    all->tls_n -= k->tls != NULL;
    all->ending_n += k->visit->ending = k->tls != NULL;
    (void)epoll_ctl(all->epoll_fd, EPOLL_CTL_DEL, k->fd, NULL);
    if (k->tls)
        (void)epoll_ctl(all->epoll_fd, EPOLL_CTL_DEL, k->out_fd, NULL);
    close_context(k);
    buf_deinit(&k->before);
    k->visit->socket = NULL;
    k->visit->x.hub->parked--;
    http_stream_free(k->visit->x.stream);
    k->visit->x.stream = NULL;
    MHD_upgrade_action(k->handle, MHD_UPGRADE_ACTION_CLOSE);
}

static void free_closed(struct sockets *all)
{
    struct socket *k;

    while ((k = TAILQ_FIRST(&all->closed)) != NULL) {
        TAILQ_REMOVE(&all->closed, k, others);
        mem_free(k);
    }
}

/* Returns false if a close frame is already queued. */
static bool say_end(struct socket *k, uint16_t code, const char *why)
{
    return wslay_event_queue_close(k->context, code, (const uint8_t *)why, strlen(why)) == 0;
}

/* Queues the stream's next message, or a close frame after the last. Returns false if there is nothing to queue. */
static bool queue_next(struct socket *k)
{
    struct http_stream_message m = {0};
    struct http_stream *stream = k->visit->x.stream;
    bool some = http_stream_next(stream, &m);

    if (some) {
        struct buf out = {0};

        json_open(&out, '{');
        if (m.position)
            json_unsigned_of(&out, "id", m.position);
        json_string_of(&out, "event", m.name);
        json_name(&out, "data");
        buf_append(&out, m.json.data, m.json.len);
        json_close(&out, '}');
        wslay_event_queue_msg(k->context,
                              &(struct wslay_event_msg){WSLAY_TEXT_FRAME, out.data, out.len});
        buf_deinit(&out);
    }
    buf_deinit(&m.json);
    if (some || !http_stream_has_ended(stream))
        return some;
    return say_end(k, WSLAY_CODE_GOING_AWAY,
                   "the stream has closed: its last message has the reason");
}

/* Always polls for input, and for output if `want_write` is set. */
static void wait_for(struct sockets *all, struct socket *k, bool writes)
{
    uint32_t out = writes ? EPOLLOUT : 0;
    struct epoll_event event = {.events = (k->tls ? EPOLLRDHUP : EPOLLIN) | out, .data.ptr = k};

    if (k->writes != writes)
        (void)epoll_ctl(all->epoll_fd, EPOLL_CTL_MOD, k->out_fd, &event);
    k->writes = writes;
}

/* Reads and writes as much as possible without blocking. */
static void go_on(struct sockets *all, struct socket *k, bool read)
{
    open_context(k);
    bool bad = (read || k->before_at < k->before.len) && wslay_event_recv(k->context) != 0;

    while (!bad && (wslay_event_want_write(k->context) || queue_next(k))) {
        size_t left = wslay_event_get_queued_msg_count(k->context);

        bad = wslay_event_send(k->context) != 0;
        if (left && wslay_event_want_write(k->context))
            break; /* continue when the socket is writable */
    }
    bool writes = wslay_event_want_write(k->context);

    if (bad || (!writes && !wslay_event_want_read(k->context))) {
        close_socket(all, k);
        return;
    }
    if (!writes)
        http_stream_sleep(k->visit->x.stream, k->visit);
    if (is_at_rest(k))
        close_context(k);
    wait_for(all, k, writes);
}

/* ---- opening handshake ---- */

static const char *header(const struct visit *v, const char *name)
{
    return MHD_lookup_connection_value(v->connection, MHD_HEADER_KIND, name);
}

bool socket_has_room(struct visit *v)
{
    const struct sockets *all = server_sockets(v);

    return !v->x.secure || all->tls_n < all->tls_max;
}

bool socket_is_possible(const struct visit *v)
{
    const char *key = header(v, MHD_HTTP_HEADER_SEC_WEBSOCKET_KEY);
    const char *version = header(v, MHD_HTTP_HEADER_SEC_WEBSOCKET_VERSION);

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
static void send_at_once(const struct socket *k)
{
    const int on = 1;

    (void)setsockopt(k->out_fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
}

static void watch(struct sockets *all, struct socket *k)
{
    struct epoll_event event = {.events = EPOLLIN, .data.ptr = k};

    if (k->tls)
        (void)epoll_ctl(all->epoll_fd, EPOLL_CTL_ADD, k->fd, &event);
    event.events = (k->tls ? EPOLLRDHUP : EPOLLIN) | EPOLLOUT;
    k->writes = true;
    (void)epoll_ctl(all->epoll_fd, EPOLL_CTL_ADD, k->out_fd, &event);
}

static void on_upgraded(void *cls, struct MHD_Connection *connection, void *context,
                        const char *before, size_t before_len, MHD_socket fd,
                        struct MHD_UpgradeResponseHandle *handle)
{
    struct visit *v = cls;
    struct sockets *all = server_sockets(v);
    struct socket *k = mem_alloc(sizeof(*k));
    const union MHD_ConnectionInfo *tls =
        MHD_get_connection_info(connection, MHD_CONNECTION_INFO_GNUTLS_SESSION);

    (void)context;
    k->visit = v;
    k->fd = fd;
    k->out_fd = MHD_get_connection_info(connection, MHD_CONNECTION_INFO_CONNECTION_FD)->connect_fd;
    k->tls = tls ? tls->tls_session : NULL;
    k->handle = handle;
    k->look_us = clock_now_us() + SOCKET_PING_US;
    buf_append(&k->before, before, before_len);
    v->socket = k;
    v->x.hub->parked++;
    all->tls_n += k->tls != NULL;
    TAILQ_INSERT_TAIL(&all->list, k, others);
    send_at_once(k);
    watch(all, k);
}

enum MHD_Result socket_begin(struct visit *v)
{
    struct MHD_Response *r = MHD_create_response_for_upgrade(on_upgraded, v);
    struct buf accept = {0};

    if (!r)
        return MHD_NO;
    write_accept(&accept, header(v, MHD_HTTP_HEADER_SEC_WEBSOCKET_KEY));
    MHD_add_response_header(r, MHD_HTTP_HEADER_UPGRADE, "websocket");
    MHD_add_response_header(r, MHD_HTTP_HEADER_SEC_WEBSOCKET_ACCEPT, buf_cstr(&accept));
    buf_deinit(&accept);
    v->x.answer.status = MHD_HTTP_SWITCHING_PROTOCOLS;
    enum MHD_Result result = MHD_queue_response(v->connection, MHD_HTTP_SWITCHING_PROTOCOLS, r);

    MHD_destroy_response(r);
    return result;
}

/* ---- event loop ---- */

void sockets_init(struct sockets *all, uint32_t tls_max)
{
    all->epoll_fd = epoll_create1(EPOLL_CLOEXEC);
    all->tls_max = tls_max;
    TAILQ_INIT(&all->list);
    TAILQ_INIT(&all->closed);
}

void sockets_deinit(struct sockets *all)
{
    struct socket *k;

    while ((k = TAILQ_FIRST(&all->list)) != NULL) {
        http_stream_end(k->visit->x.stream, "this host is stopping: use another host");
        go_on(all, k, /* read= */ false);
        if (TAILQ_FIRST(&all->list) == k)
            close_socket(all, k);
    }
    free_closed(all);
    close(all->epoll_fd);
}

/* Defers sending to the event loop, because the directory is in the middle of an update. */
void socket_woken(struct sockets *all, struct socket *k)
{
    wait_for(all, k, /* writes= */ true);
}

/* Closes the socket if no bytes moved since the last check although output or a ping is pending. Otherwise sends a
 * ping. */
static void look_at(struct sockets *all, struct socket *k, kith_time now_us)
{
    TAILQ_REMOVE(&all->list, k, others);
    TAILQ_INSERT_TAIL(&all->list, k, others);
    k->look_us = now_us + SOCKET_PING_US;
    open_context(k);
    bool stuck = !k->moved && wslay_event_want_write(k->context);

    if (stuck || (!k->moved && k->asked)) {
        (void)say_end(k, WSLAY_CODE_POLICY_VIOLATION,
                      "the client read nothing for too long: reconnect with your position");
        (void)wslay_event_send(k->context);
        close_socket(all, k);
        return;
    }
    k->moved = false;
    k->asked = true;
    wslay_event_queue_msg(k->context, &(struct wslay_event_msg){WSLAY_PING, NULL, 0});
    go_on(all, k, /* read= */ false);
}

kith_time sockets_deadline(const struct sockets *all)
{
    const struct socket *k = TAILQ_FIRST(&all->list);

    return k ? k->look_us : KITH_NEVER;
}

static void take_events(struct sockets *all, struct socket *k, uint32_t events)
{
    bool gone = events & (EPOLLHUP | EPOLLERR);

    if (k->tls && (gone || events & EPOLLRDHUP))
        close_socket(all, k); /* libmicrohttpd would not relay the disconnect */
    else
        go_on(all, k, gone || events & EPOLLIN);
}

void sockets_run(struct sockets *all, kith_time now_us)
{
    struct epoll_event events[SOCKET_EVENTS];
    int n = epoll_wait(all->epoll_fd, events, SOCKET_EVENTS, 0);
    struct socket *k;

    for (int i = 0; i < n; i++) {
        k = events[i].data.ptr;
        if (!k->closed)
            take_events(all, k, events[i].events);
    }
    while ((k = TAILQ_FIRST(&all->list)) && k->look_us <= now_us)
        look_at(all, k, now_us);
    free_closed(all);
}
