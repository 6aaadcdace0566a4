#include "daemon/net/transport.h"
#include "daemon/log_throttle.h"
#include "daemon/net/handshake.h"
#include "daemon/net/routes.h"
#include "daemon/net/traffic.h"
#include "daemon/net/zap.h"
#include "daemon/transfer/bypass.h"
#include "lib/base/mem.h"
#include "lib/os/clock.h"
#include "lib/os/listen.h"
#include "lib/os/log.h"
#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define TICK_US          (1 * KITH_SEC) /* interval for expiring idle connections and routes */
#define TICK_SLACK_US    (1 * KITH_SEC) /* allowed delay if nothing else wakes the thread */
#define REBIND_US        (50 * KITH_MS) /* retry delay; a closed socket's port is soon free */
#define GATEWAY_RETRY_US (5 * KITH_SEC) /* retry delay if the gateway's port is in use */
/* lets published frames, including the revocation, be sent */
#define REVOKE_DELAY_US (500 * KITH_MS)
#define QUIET_US        (3 * KITH_SEC) /* mutes handshake errors while a new ring key spreads */
#define EXIT_LINGER     200            /* ms for libzmq to send its remaining frames */

struct transport {
    void *ctx;
    const char *bases[TRANSPORT_BASES_MAX]; /* owned */
    size_t bases_n;
    char *ipc;
    struct curve keys;
    struct key32 gateway; /* secret key of the socket for other clusters; zero: there is none */
    bool gateway_error_logged; /* reset when a bind succeeds */
    struct server_sockets sockets;
    struct zap *zap;
    struct pollset set;
    struct traffic traffic;
    struct links *links;
    struct routes *routes;
    struct log_throttle *throttle;
    struct bypass bypass;
    kith_time tick_us, rebind_us, quiet_until_us;
    unsigned rebinds; /* bit set of the socket roles to rebind at rebind_us */
    uint64_t dropped_replies, refused;
};

/* ---- creation and teardown ---- */

static void report_refusal(struct transport *t, enum log_level level, const char *address,
                           const char *why)
{
    uint64_t suppressed;
    kith_time now_us = clock_now_us();
    t->refused++;
    if (now_us < t->quiet_until_us ||
        !log_throttle_allow(t->throttle, address, why, now_us, &suppressed))
        return;
    if (suppressed == 0)
        log_line(level, "no connection with %s: %s", address, why);
    else
        log_line(level, "no connection with %s: %s (repeated %llu more times)", address, why,
                 (unsigned long long)suppressed);
}

static void on_refused(void *arg, const char *address, const char *why)
{
    report_refusal(arg, LOG_WARN_, address, why);
}

static struct links *make_links(struct transport *t, const struct transport_config *c)
{
    return links_new(&(struct links_config){
        .ctx = t->ctx,
        .set = &t->set,
        .node = c->node,
        .nonce = c->nonce,
        .keys = &t->keys,
        .traffic = &t->traffic,
        .refused = on_refused,
        .arg = t,
    });
}

struct transport *transport_new(const struct transport_config *c)
{
    struct transport *t = mem_alloc(sizeof *t);
    handshake_memory_init();
    t->ctx = zmq_ctx_new();
    assert(t->ctx != NULL);
    zmq_ctx_set(t->ctx, ZMQ_MAX_SOCKETS, TRANSPORT_SOCKETS_MAX);
    assert(c->bases_n <= TRANSPORT_BASES_MAX);
    for (; t->bases_n < c->bases_n; t->bases_n++)
        t->bases[t->bases_n] = mem_str(c->bases[t->bases_n]);
    t->ipc = c->ipc != NULL ? mem_str(c->ipc) : NULL;
    t->keys = c->keys;
    pollset_init(&t->set);
    server_sockets_init(&t->sockets, t->ctx, &t->set);
    t->zap = zap_new(t->ctx, &t->set, on_refused, t);
    traffic_init(&t->traffic);
    t->links = make_links(t, c);
    t->routes = routes_new();
    t->throttle = log_throttle_new();
    t->rebind_us = KITH_NEVER;
    return t;
}

void transport_free(struct transport *t)
{
    if (t == NULL)
        return;
    bypass_close(&t->bypass);
    links_free(t->links);
    traffic_deinit(&t->traffic);
    server_sockets_deinit(&t->sockets);
    zap_free(t->zap);
    pollset_deinit(&t->set);
    zmq_ctx_term(t->ctx);
    routes_free(t->routes);
    log_throttle_free(t->throttle);
    for (size_t i = 0; i < t->bases_n; i++)
        mem_free((void *)(uintptr_t)t->bases[i]);
    mem_free(t->ipc);
    mem_free(t);
}

/* ---- sockets ---- */

static int bind_socket(struct transport *t, enum socket_role which, const char *const *bases,
                       size_t bases_n)
{
    if (server_sockets_bind(&t->sockets, which, bases, bases_n, &t->keys) == 0)
        return 0;
    log_line(LOG_ERROR_, "cannot bind %s: %s", t->sockets.by_role[which].uri, zmq_strerror(errno));
    return 1;
}

static const enum socket_role peer_sockets[] = {SOCKET_PROBE, SOCKET_BULK, SOCKET_SUB};

static int bind_all(struct transport *t)
{
    for (size_t i = 0; i < sizeof peer_sockets / sizeof *peer_sockets; i++)
        if (bind_socket(t, peer_sockets[i], t->bases, t->bases_n) != 0)
            return 1;
    return 0;
}

static void rebind_at(struct transport *t, unsigned sockets, kith_time at_us)
{
    t->rebinds |= sockets;
    t->rebind_us = kith_time_min(t->rebind_us, at_us);
}

/* Binds the socket for bridges (connections from other clusters). The cluster works without them, so a failed bind
 * is only logged and retried. */
static void bind_gateway(struct transport *t, kith_time now_us)
{
    const char *bases[TRANSPORT_BASES_MAX];
    size_t n = 0;
    struct curve keys = t->keys;
    keys.ring_secret = t->gateway;
    for (size_t i = 0; i < t->bases_n; i++)
        if (strncmp(t->bases[i], "tcp://", 6) == 0)
            bases[n++] = t->bases[i];
    if (n == 0 || server_sockets_bind(&t->sockets, SOCKET_GATEWAY, bases, n, &keys) == 0) {
        t->gateway_error_logged = false;
        return;
    }
    if (!t->gateway_error_logged)
        log_line(LOG_WARN_, "cannot accept bridges: cannot bind %s: %s",
                 t->sockets.by_role[SOCKET_GATEWAY].uri, zmq_strerror(errno));
    t->gateway_error_logged = true;
    rebind_at(t, 1u << SOCKET_GATEWAY, now_us + GATEWAY_RETRY_US);
}

/* Binds the gateway socket over TCP with this secret key, or closes it if the key is zero. */
static void set_gateway(struct transport *t, const struct key32 *secret, kith_time now_us)
{
    if (key32_compare(&t->gateway, secret) == 0)
        return;
    t->gateway = *secret;
    if (key32_is_zero(secret))
        server_sockets_close(&t->sockets, SOCKET_GATEWAY);
    else
        bind_gateway(t, now_us);
}

/* libzmq closes sockets in another thread, so a port may still be in use for a moment. A failed bind is retried. */
static void rebind_due_sockets(struct transport *t, kith_time now_us)
{
    unsigned due = t->rebinds;
    t->rebinds = 0;
    t->rebind_us = KITH_NEVER;
    for (size_t i = 0; i < sizeof peer_sockets / sizeof *peer_sockets; i++) {
        unsigned socket = 1u << peer_sockets[i];
        if ((due & socket) &&
            server_sockets_bind(&t->sockets, peer_sockets[i], t->bases, t->bases_n, &t->keys) != 0)
            rebind_at(t, socket, now_us + REBIND_US);
    }
    if ((due & 1u << SOCKET_GATEWAY) && !key32_is_zero(&t->gateway))
        bind_gateway(t, now_us);
}

/* Checks at startup that the ports are free. They are bound only after this peer has joined and knows the ring's
 * keys, and a failure at that point would leave an unreachable member in the cluster. */
static int try_ports(const struct transport *t)
{
    struct buf why = {0};
    char uri[300];
    int r = 0;
    for (size_t i = 0; i < t->bases_n && r == 0; i++) {
        for (size_t k = 0; k < sizeof peer_sockets / sizeof *peer_sockets && r == 0; k++) {
            const char *base = t->bases[i];
            if (strncmp(base, "tcp://", 6) != 0 && strncmp(base, "ws://", 5) != 0)
                continue;
            server_sockets_endpoint(uri, sizeof uri, base, peer_sockets[k]);
            int fd = listen_open(strstr(uri, "://") + 3, SOCK_STREAM, &why);
            r = fd < 0;
            if (fd >= 0)
                close(fd);
        }
    }
    if (r != 0)
        log_line(LOG_ERROR_, "%s", buf_cstr(&why));
    buf_deinit(&why);
    return r;
}

int transport_start(struct transport *t)
{
    if (t->ipc != NULL) {
        char uri[300];
        snprintf(uri, sizeof uri, "ipc://%s", t->ipc);
        if (bind_socket(t, SOCKET_LOCAL, (const char *[]){uri, TRANSPORT_INPROC}, 2) != 0)
            return 1;
    }
    return t->keys.insecure ? bind_all(t) : try_ports(t);
}

void *transport_context(const struct transport *t)
{
    return t->ctx;
}

const struct curve *transport_keys(const struct transport *t)
{
    return &t->keys;
}

int transport_set_ring(struct transport *t, const struct effect_ring *ring)
{
    if (t->keys.insecure)
        return 0;
    if (key32_compare(&t->keys.ring_public, &ring->ring_public) != 0)
        links_redial(t->links);
    bool first = t->sockets.by_role[SOCKET_PROBE].socket == NULL && t->rebinds == 0;
    bool changed = key32_compare(&t->keys.ring_secret, &ring->ring_secret) != 0;
    t->keys.ring_public = ring->ring_public;
    t->keys.ring_secret = ring->ring_secret;
    if (key32_is_zero(&ring->ring_secret) || !(first || changed))
        return 0;
    if (first)
        return bind_all(t);
    t->quiet_until_us = clock_now_us() + QUIET_US;
    rebind_at(t, ~(1u << SOCKET_GATEWAY), clock_now_us());
    return 0;
}

void transport_admit(struct transport *t, const struct effect_admit *a, kith_time now_us)
{
    if (!zap_admit(t->zap, &a->key, a->allow) || a->allow || t->keys.insecure)
        return;
    /* libzmq cannot disconnect a single subscriber. The others reconnect within SOCKETS_RECONNECT_MS, and
     * anti-entropy repairs the rows that they missed. */
    if (t->sockets.by_role[SOCKET_SUB].socket != NULL)
        rebind_at(t, 1u << SOCKET_SUB, now_us + REVOKE_DELAY_US);
}

/* ---- sending ---- */

void transport_send(struct transport *t, const struct effect_send *send, kith_time now_us)
{
    links_send(t->links, send, now_us);
}

void transport_subscribe(struct transport *t, const struct effect_subscribe *e, kith_time now_us)
{
    links_subscribe(t->links, e, now_us);
}

static bool send_reply(struct transport *t, struct server_socket *s, struct bytes id,
                       struct bytes frame)
{
    if (s->socket == NULL)
        return false;
    pollset_touch(&s->item);
    return zmq_send(s->socket, id.data, id.len, ZMQ_DONTWAIT | ZMQ_SNDMORE) >= 0 &&
           traffic_send(&t->traffic, s->socket, frame);
}

void transport_reply(struct transport *t, const struct effect_reply *reply)
{
    uint32_t socket;
    struct bytes id;
    if (!routes_find(t->routes, reply->route, &socket, &id) ||
        !send_reply(t, &t->sockets.by_role[socket], id, reply->frame))
        t->dropped_replies++;
}

void transport_publish(struct transport *t, struct bytes frame)
{
    void *pub = t->sockets.by_role[SOCKET_SUB].socket;
    if (pub != NULL)
        traffic_send(&t->traffic, pub, frame);
}

void transport_execute(struct transport *t, const struct effect *e, kith_time now_us)
{
    if (e->kind == EFFECT_SEND)
        transport_send(t, &e->send, now_us);
    else if (e->kind == EFFECT_REPLY)
        transport_reply(t, &e->reply);
    else if (e->kind == EFFECT_PUBLISH)
        transport_publish(t, e->publish);
    else if (e->kind == EFFECT_SUBSCRIBE)
        transport_subscribe(t, &e->subscribe, now_us);
    else
        set_gateway(t, &e->gateway.ring_secret, now_us);
}

/* ---- byte streams that bypass the state machine ---- */

bool transport_add_bypass(struct transport *t, const struct effect_stream *e)
{
    bypass_open(&t->bypass, t->ctx, &t->set);
    return bypass_add_route(&t->bypass, e->route, &e->key);
}

static enum bypass_outcome send_bypass_frame(void *arg, uint64_t route, zmq_msg_t *frame)
{
    struct transport *t = arg;
    uint32_t socket;
    struct bytes id;
    if (!routes_find(t->routes, route, &socket, &id) || t->sockets.by_role[socket].socket == NULL)
        return BYPASS_BROKEN;
    struct server_socket *s = &t->sockets.by_role[socket];
    pollset_touch(&s->item);
    if (zmq_send(s->socket, id.data, id.len, ZMQ_DONTWAIT | ZMQ_SNDMORE) < 0)
        return errno == EAGAIN || errno == EINTR ? BYPASS_FULL : BYPASS_BROKEN;
    return zmq_msg_send(frame, s->socket, ZMQ_DONTWAIT) >= 0 ? BYPASS_SENT : BYPASS_BROKEN;
}

/* ---- a turn ---- */

struct pollset *transport_pollset(struct transport *t)
{
    return &t->set;
}

static void poll_server_sockets(struct transport *t)
{
    for (size_t i = 0; i < SERVER_SOCKETS_COUNT; i++) {
        struct server_socket *s = &t->sockets.by_role[i];
        s->budget = pollset_ready(&s->item) & ZMQ_POLLIN ? SERVER_SOCKETS_BUDGET : 0;
        if (pollset_ready(&s->monitor_item) == 0)
            continue;
        /* Peers check the port of a daemon that restarts, so a hangup is no fault. */
        struct handshake_failure f;
        while (server_sockets_next_failure(&t->sockets, (enum socket_role)i, &f))
            report_refusal(t, f.is_hangup ? LOG_DEBUG_ : LOG_WARN_, f.address, f.why);
    }
}

void transport_process(struct transport *t, kith_time now_us)
{
    zap_process(t->zap, now_us);
    poll_server_sockets(t);
    links_process(t->links, now_us);
    if (pollset_ready(&t->bypass.item) != 0 || now_us >= bypass_deadline(&t->bypass))
        bypass_forward(&t->bypass, send_bypass_frame, t, now_us);
    if (now_us >= t->rebind_us)
        rebind_due_sockets(t, now_us);
    if (now_us >= t->tick_us) {
        t->tick_us = now_us + TICK_US;
        routes_expire(t->routes, now_us);
        links_expire(t->links, now_us);
    }
}

kith_time transport_deadline(const struct transport *t)
{
    kith_time at_us = kith_time_min(t->tick_us + TICK_SLACK_US, t->rebind_us);
    at_us = kith_time_min(at_us, zap_deadline(t->zap));
    at_us = kith_time_min(at_us, bypass_deadline(&t->bypass));
    return kith_time_min(at_us, links_deadline(t->links));
}

/* ---- receiving ---- */

static bool receive_socket(struct transport *t, enum socket_role which, kith_time now_us,
                           struct event_frame *ret)
{
    struct server_socket *s = &t->sockets.by_role[which];
    zmq_msg_t *msg = &t->traffic.msg;
    while (s->budget > 0) {
        s->budget--;
        zmq_msg_t id;
        zmq_msg_init(&id);
        bool received = traffic_receive(&t->traffic, &s->item, &id, &s->budget);
        if (received) {
            *ret = (struct event_frame){.socket = which, .frame = traffic_bytes(msg)};
            ret->route = routes_get_or_add(t->routes, which, traffic_bytes(&id), now_us);
            ret->key = zap_parse_user_id(zmq_msg_gets(msg, "User-Id"));
            const char *from = zmq_msg_gets(msg, "Peer-Address");
            ret->from = bytes_str(from != NULL ? from : "local");
            if (bypass_is_used(&t->bypass) && bypass_divert(&t->bypass, ret->route, &ret->key, msg))
                received = false;
        }
        zmq_msg_close(&id);
        if (received)
            return true;
    }
    return false;
}

bool transport_receive(struct transport *t, enum transport_class class, kith_time now_us,
                       struct event_frame *ret)
{
    switch (class) {
    case TRANSPORT_MEMBER:
        return receive_socket(t, SOCKET_PROBE, now_us, ret) ||
               links_receive(t->links, /* member= */ true, now_us, ret);
    case TRANSPORT_TOPIC:
        return links_receive_subs(t->links, ret);
    case TRANSPORT_OTHER:
        break;
    }
    return receive_socket(t, SOCKET_LOCAL, now_us, ret) ||
           receive_socket(t, SOCKET_BULK, now_us, ret) ||
           receive_socket(t, SOCKET_GATEWAY, now_us, ret) ||
           links_receive(t->links, /* member= */ false, now_us, ret);
}

bool transport_next_link_event(struct transport *t, struct event_link *ret)
{
    return links_next_event(t->links, ret);
}

/* ---- shutdown and statistics ---- */

void transport_flush(struct transport *t, kith_time within_us)
{
    kith_time until_us = clock_now_us() + within_us;
    while (!links_flush(t->links, clock_now_us()) && clock_now_us() < until_us)
        zmq_poll(NULL, 0, /* ms= */ 5);
    links_set_linger(t->links, EXIT_LINGER);
    for (size_t i = 0; i < SERVER_SOCKETS_COUNT; i++)
        if (t->sockets.by_role[i].socket != NULL)
            sockets_set(t->sockets.by_role[i].socket, ZMQ_LINGER, EXIT_LINGER);
}

struct transport_counters transport_counters(const struct transport *t)
{
    return (struct transport_counters){
        .frames_in = t->traffic.frames_in,
        .frames_out = t->traffic.frames_out,
        .bytes_in = t->traffic.bytes_in,
        .bytes_out = t->traffic.bytes_out,
        .dropped_replies = t->dropped_replies,
        .refused = t->refused,
        .malformed = t->traffic.malformed,
    };
}

void transport_queue_depths(const struct transport *t, struct links_depth ret[LINKS_LANES])
{
    links_depths(t->links, ret);
}

void transport_list_pending(const struct transport *t, struct buf *ret)
{
    links_list_pending(t->links, ret);
}
