/*
 * Implements include/kith/socket.h. A ZeroMQ socket belongs to one thread, which may block in it indefinitely. So the
 * network socket is a separate one, owned by a relay thread that also polls the lookup file. The two are linked over
 * inproc:
 *
 *     application's DEALER -- ROUTER [thread] socket of the requested type -- instances
 *
 * The thread detects that the application has closed its socket when the ROUTER can no longer route to it.
 */
#include "kith/socket.h"

#include "client/libkith/zmq_weak.h"

#include <errno.h>
#include <pthread.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#define ENDPOINTS           64
#define TICK_MS             100
#define DISCONNECT_DELAY_MS 500   /* a stopping instance still serves for a second */
#define RESPONSE_WAIT_MS    30000 /* an outstanding request delays disconnects this long */
#define LINGER_MS           5000  /* for messages sent before the socket was closed */
#define APP_ROUTING_ID      "app"

struct upstream {
    char uri[KITH_ADDR_SIZE + 24];
    int64_t gone_ms; /* when it vanished from lookups; 0 while listed */
};

struct pending_part { /* the first part of a message that could not be forwarded yet */
    bool valid;
    zmq_msg_t part;
};

struct relay {
    struct kith_reader *reader;
    char *service;
    struct kith_socket_options options;
    struct kith_filter filter;
    void *context;
    int type;
    void *app, *net; /* the two sockets of the thread */
    struct upstream upstreams[ENDPOINTS];
    int upstreams_n;
    int64_t refreshed_ms, request_ms; /* request_ms is 0 unless a REQ request is outstanding */
    /* id_sent: the routing id of the next message to the application is already sent. */
    bool ended, id_sent;
    struct pending_part to_net, to_app;
};

static int64_t now_ms(void)
{
    struct timespec t;

    clock_gettime(CLOCK_MONOTONIC, &t);
    return t.tv_sec * INT64_C(1000) + t.tv_nsec / 1000000;
}

static void set_int_option(void *socket, int option, int value)
{
    zmq_setsockopt(socket, option, &value, sizeof(value));
}

/* ---- upstream connections ---- */

static bool open_net(struct relay *r)
{
    void *fresh = zmq_socket(r->context, r->type);

    if (!fresh)
        return false;
    set_int_option(fresh, ZMQ_IMMEDIATE_, 1); /* queue nothing for unconnected instances */
    set_int_option(fresh, ZMQ_LINGER_, LINGER_MS);
    if (r->type == ZMQ_REQ_) { /* allow a new request after one without a response */
        set_int_option(fresh, ZMQ_REQ_CORRELATE_, 1);
        set_int_option(fresh, ZMQ_REQ_RELAXED_, 1);
    }
    if (r->options.prepare)
        r->options.prepare(fresh, r->options.arg);
    if (r->net)
        zmq_close(r->net);
    r->net = fresh;
    return true;
}

static void print_uri(struct upstream *up, const struct kith_endpoint *e)
{
    snprintf(up->uri, sizeof(up->uri), strchr(e->addr, ':') ? "tcp://[%s]:%u" : "tcp://%s:%u",
             e->addr, e->port);
}

static struct upstream *find_upstream(struct relay *r, const char *uri)
{
    for (int i = 0; i < r->upstreams_n; i++) {
        if (strcmp(r->upstreams[i].uri, uri) == 0)
            return &r->upstreams[i];
    }
    return NULL;
}

static bool may_disconnect(const struct relay *r, const struct upstream *up, int64_t now)
{
    return up->gone_ms && now - up->gone_ms >= DISCONNECT_DELAY_MS &&
           (!r->request_ms || now - r->request_ms >= RESPONSE_WAIT_MS);
}

static void connect_upstream(struct relay *r, const struct upstream *up)
{
    int max = r->type == ZMQ_PAIR_ ? 1 : ENDPOINTS;

    if (r->upstreams_n == max)
        return;
    if (up->uri[6] == '[')
        set_int_option(r->net, ZMQ_IPV6_, 1);
    if (zmq_connect(r->net, up->uri) == 0)
        r->upstreams[r->upstreams_n++] = *up;
}

/* Syncs the connections with the lookup file. If the file cannot be read, nothing changes. */
static void refresh_upstreams(struct relay *r, int64_t now)
{
    struct kith_endpoint found[ENDPOINTS];
    int n = kith_lookup(r->reader, r->service, &r->filter, found, ENDPOINTS, NULL);
    struct upstream fresh[ENDPOINTS] = {0};

    r->refreshed_ms = now;
    if (n < 0 && n != KITH_UNKNOWN)
        return;
    n = n < 0 ? 0 : n > ENDPOINTS ? ENDPOINTS : n;
    for (int i = 0; i < r->upstreams_n; i++)
        r->upstreams[i].gone_ms = r->upstreams[i].gone_ms ? r->upstreams[i].gone_ms : now;
    for (int i = 0; i < n; i++) {
        print_uri(&fresh[i], &found[i]);
        struct upstream *up = find_upstream(r, fresh[i].uri);

        if (up)
            up->gone_ms = 0;
    }
    for (int i = r->upstreams_n; i-- > 0;) {
        if (!may_disconnect(r, &r->upstreams[i], now))
            continue;
        if (r->type != ZMQ_PAIR_)
            zmq_disconnect(r->net, r->upstreams[i].uri);
        else if (!open_net(r)) /* a PAIR socket refuses a new peer while attached to the old one */
            return;
        r->upstreams[i] = r->upstreams[--r->upstreams_n];
    }
    for (int i = 0; i < n; i++) {
        if (!find_upstream(r, fresh[i].uri))
            connect_upstream(r, &fresh[i]);
    }
}

/* ---- messages ---- */

static int get_events(void *socket)
{
    int ret = 0;
    size_t len = sizeof(ret);

    return zmq_getsockopt(socket, ZMQ_EVENTS_, &ret, &len) ? -1 : ret;
}

/* Forwards all parts of a message. Returns false, and keeps the first part in *pending, if the send would block
 * because the recipient has just gone. */
static bool forward_message(struct pending_part *pending, void *from, void *to)
{
    int more = 1;

    while (more) {
        if (!pending->valid) {
            zmq_msg_init(&pending->part);
            if (zmq_msg_recv(&pending->part, from, 0) < 0)
                return true;
        }
        more = zmq_msg_more(&pending->part);
        if (zmq_msg_send(&pending->part, to, ZMQ_DONTWAIT_ | (more ? ZMQ_SNDMORE_ : 0)) < 0) {
            pending->valid = zmq_errno() == EAGAIN;
            if (pending->valid)
                return false;
            /* Invalid for the socket type, such as a reply without a request. */
            zmq_msg_close(&pending->part);
        }
        pending->valid = false;
    }
    return true;
}

static void relay_to_net(struct relay *r)
{
    if (!r->to_net.valid) {
        zmq_msg_t name;

        zmq_msg_init(&name);
        zmq_msg_recv(&name, r->app, 0);
        zmq_msg_close(&name);
    }
    /* The previous request was abandoned, so removed instances can be disconnected. */
    if (r->request_ms) {
        r->request_ms = 0;
        refresh_upstreams(r, now_ms());
    }
    if (forward_message(&r->to_net, r->app, r->net) && r->type == ZMQ_REQ_)
        r->request_ms = now_ms();
}

/* Starts a message to the application. Sets `ended` if the application has closed its socket. */
static bool send_routing_id(struct relay *r)
{
    if (!r->id_sent)
        r->id_sent = zmq_send(r->app, APP_ROUTING_ID, strlen(APP_ROUTING_ID),
                              ZMQ_SNDMORE_ | ZMQ_DONTWAIT_) >= 0;
    if (!r->id_sent && zmq_errno() != EAGAIN)
        r->ended = true;
    return r->id_sent;
}

static void relay_to_app(struct relay *r)
{
    if (!send_routing_id(r))
        return;
    if (!forward_message(&r->to_app, r->net, r->app))
        return;
    r->id_sent = false;
    r->request_ms = 0;
}

/* Forwards one message if possible, or else polls for up to TICK_MS. */
static void relay_step(struct relay *r)
{
    int app = get_events(r->app), net = get_events(r->net);

    if (app < 0 || net < 0) {
        r->ended = true; /* the context is terminating */
        return;
    }
    bool out = r->to_net.valid || app & ZMQ_POLLIN_, in = r->to_app.valid || net & ZMQ_POLLIN_;

    if (out && net & ZMQ_POLLOUT_) {
        relay_to_net(r);
    } else if (in && app & ZMQ_POLLOUT_) {
        relay_to_app(r);
    } else {
        zmq_pollitem_t items[] = {
            {.socket = r->app,
             .events = (short)((out ? 0 : ZMQ_POLLIN_) | (in ? ZMQ_POLLOUT_ : 0))},
            {.socket = r->net,
             .events = (short)((in ? 0 : ZMQ_POLLIN_) | (out ? ZMQ_POLLOUT_ : 0))}};

        zmq_poll(items, 2, TICK_MS);
    }
}

/* If the application's socket is not writable, it is closed or its queue is full. send_routing_id() distinguishes
 * the two. */
static void detect_app_closed(struct relay *r)
{
    int app = r->to_net.valid ? -1 : get_events(r->app);

    if (app >= 0 && !(app & (ZMQ_POLLIN_ | ZMQ_POLLOUT_)))
        send_routing_id(r);
}

static void free_relay(struct relay *r)
{
    if (r->to_net.valid)
        zmq_msg_close(&r->to_net.part);
    if (r->to_app.valid)
        zmq_msg_close(&r->to_app.part);
    if (r->app)
        zmq_close(r->app);
    if (r->net)
        zmq_close(r->net);
    free(r->service);
    free(r);
}

static void *relay_main(void *arg)
{
    struct relay *r = arg;

    while (!r->ended) {
        int64_t now = now_ms();

        if (now - r->refreshed_ms >= TICK_MS) {
            refresh_upstreams(r, now);
            detect_app_closed(r);
        }
        if (!r->ended)
            relay_step(r);
    }
    free_relay(r);
    return NULL;
}

/* ---- opening ---- */

/* Returns the application's socket, or NULL with errno set. */
static void *open_app_socket(struct relay *r, void *context)
{
    void *ret = zmq_socket(context, ZMQ_DEALER_);
    char uri[64];

    if (!ret)
        return NULL;
    snprintf(uri, sizeof(uri), "inproc://kith-%p", (void *)r);
    set_int_option(r->app, ZMQ_ROUTER_MANDATORY_, 1);
    set_int_option(r->app, ZMQ_LINGER_, 0);
    zmq_setsockopt(ret, ZMQ_ROUTING_ID_, APP_ROUTING_ID, strlen(APP_ROUTING_ID));
    if (zmq_bind(r->app, uri) == 0 && zmq_connect(ret, uri) == 0)
        return ret;
    zmq_close(ret);
    return NULL;
}

static bool start_relay_thread(struct relay *r)
{
    pthread_t thread;
    pthread_attr_t detached;
    sigset_t all, before;

    sigfillset(&all); /* signals are for the application's threads */
    pthread_sigmask(SIG_SETMASK, &all, &before);
    pthread_attr_init(&detached);
    pthread_attr_setdetachstate(&detached, PTHREAD_CREATE_DETACHED);
    int error = pthread_create(&thread, &detached, relay_main, r);

    pthread_attr_destroy(&detached);
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    errno = error;
    return error == 0;
}

void *kith_socket(struct kith_reader *k, void *context, int type, const char *service,
                  const struct kith_socket_options *options)
{
    struct relay *r = zmq_socket ? calloc(1, sizeof(*r)) : NULL;

    if (!r) {
        errno = zmq_socket ? ENOMEM : ENOSYS;
        return NULL;
    }
    r->reader = k;
    r->service = strdup(service);
    r->context = context;
    r->type = type;
    if (options)
        r->options = *options;
    if (r->options.filter)
        r->filter = *r->options.filter;
    r->app = zmq_socket(context, ZMQ_ROUTER_);
    void *ret = r->service && r->app && open_net(r) ? open_app_socket(r, context) : NULL;

    if (ret) {
        refresh_upstreams(r, now_ms());
        if (start_relay_thread(r))
            return ret;
        zmq_close(ret);
    }
    int error = errno;

    free_relay(r);
    errno = error;
    return NULL;
}
