/*
 * include/kith/socket.h. A ZeroMQ socket belongs to one thread, which may wait in it for ever: so what is connected
 * to the network is another one, in a thread that looks at the lookup file in between. Both are joined within the
 * process:
 *
 *     the application's DEALER -- ROUTER [thread] socket of the type that was asked for -- instances
 *
 * By the ROUTER the thread learns that the application has closed its end: there is nobody any more by that name.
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

#define ENDPOINTS 64
#define TICK_MS   100
#define LEAVES_MS 500   /* an instance that is about to end still answers for a second */
#define ANSWER_MS 30000 /* so long one that owes an answer is not left */
#define LINGER_MS 5000  /* for what was sent before the socket was closed */
#define NAME      "app"

struct way {
    char uri[KITH_ADDR_SIZE + 24];
    int64_t gone_ms; /* since when lookups do not have it; 0: they do */
};

struct held { /* the first part of a message that could not go on */
    bool is;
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
    struct way ways[ENDPOINTS];
    int ways_n;
    int64_t looked_ms, asked_ms; /* asked: a request is not answered; else 0 */
    bool ended, begun;           /* begun: a message to the application, by its name */
    struct held to_net, to_app;
};

static int64_t now_ms(void)
{
    struct timespec t;

    clock_gettime(CLOCK_MONOTONIC, &t);
    return t.tv_sec * INT64_C(1000) + t.tv_nsec / 1000000;
}

static void set(void *socket, int option, int value)
{
    zmq_setsockopt(socket, option, &value, sizeof(value));
}

/* ---- whom it is connected to ---- */

static bool open_net(struct relay *r)
{
    void *fresh = zmq_socket(r->context, r->type);

    if (!fresh)
        return false;
    set(fresh, ZMQ_IMMEDIATE_, 1); /* nothing waits for an instance that is not there */
    set(fresh, ZMQ_LINGER_, LINGER_MS);
    if (r->type == ZMQ_REQ_) { /* a request may follow one that was not answered */
        set(fresh, ZMQ_REQ_CORRELATE_, 1);
        set(fresh, ZMQ_REQ_RELAXED_, 1);
    }
    if (r->options.prepare)
        r->options.prepare(fresh, r->options.arg);
    if (r->net)
        zmq_close(r->net);
    r->net = fresh;
    return true;
}

static void print_uri(struct way *w, const struct kith_endpoint *e)
{
    snprintf(w->uri, sizeof(w->uri), strchr(e->addr, ':') ? "tcp://[%s]:%u" : "tcp://%s:%u",
             e->addr, e->port);
}

static struct way *find(struct relay *r, const char *uri)
{
    for (int i = 0; i < r->ways_n; i++) {
        if (strcmp(r->ways[i].uri, uri) == 0)
            return &r->ways[i];
    }
    return NULL;
}

static bool may_leave(const struct relay *r, const struct way *w, int64_t now)
{
    return w->gone_ms && now - w->gone_ms >= LEAVES_MS &&
           (!r->asked_ms || now - r->asked_ms >= ANSWER_MS);
}

static void add(struct relay *r, const struct way *w)
{
    int max = r->type == ZMQ_PAIR_ ? 1 : ENDPOINTS;

    if (r->ways_n == max)
        return;
    if (w->uri[6] == '[')
        set(r->net, ZMQ_IPV6_, 1);
    if (zmq_connect(r->net, w->uri) == 0)
        r->ways[r->ways_n++] = *w;
}

/* What lookups have now. When they cannot be made all stays as it is. */
static void follow(struct relay *r, int64_t now)
{
    struct kith_endpoint found[ENDPOINTS];
    int n = kith_lookup(r->reader, r->service, &r->filter, found, ENDPOINTS, NULL);
    struct way fresh[ENDPOINTS] = {0};

    r->looked_ms = now;
    if (n < 0 && n != KITH_UNKNOWN)
        return;
    n = n < 0 ? 0 : n > ENDPOINTS ? ENDPOINTS : n;
    for (int i = 0; i < r->ways_n; i++)
        r->ways[i].gone_ms = r->ways[i].gone_ms ? r->ways[i].gone_ms : now;
    for (int i = 0; i < n; i++) {
        print_uri(&fresh[i], &found[i]);
        struct way *w = find(r, fresh[i].uri);

        if (w)
            w->gone_ms = 0;
    }
    for (int i = r->ways_n; i-- > 0;) {
        if (!may_leave(r, &r->ways[i], now))
            continue;
        if (r->type != ZMQ_PAIR_)
            zmq_disconnect(r->net, r->ways[i].uri);
        else if (!open_net(
                     r)) /* it would refuse the next one as long as it has to do with the last */
            return;
        r->ways[i] = r->ways[--r->ways_n];
    }
    for (int i = 0; i < n; i++) {
        if (!find(r, fresh[i].uri))
            add(r, &fresh[i]);
    }
}

/* ---- messages ---- */

static int events(void *socket)
{
    int ret = 0;
    size_t len = sizeof(ret);

    return zmq_getsockopt(socket, ZMQ_EVENTS_, &ret, &len) ? -1 : ret;
}

/* All parts of a message, as they are. False: the first is held, since whoever was to get it has just gone. */
static bool pass(struct held *h, void *from, void *to)
{
    int more = 1;

    while (more) {
        if (!h->is) {
            zmq_msg_init(&h->part);
            if (zmq_msg_recv(&h->part, from, 0) < 0)
                return true;
        }
        more = zmq_msg_more(&h->part);
        if (zmq_msg_send(&h->part, to, ZMQ_DONTWAIT_ | (more ? ZMQ_SNDMORE_ : 0)) < 0) {
            h->is = zmq_errno() == EAGAIN;
            if (h->is)
                return false;
            zmq_msg_close(&h->part); /* it does not fit the type: an answer that nobody asked for */
        }
        h->is = false;
    }
    return true;
}

static void to_net(struct relay *r)
{
    if (!r->to_net.is) {
        zmq_msg_t name;

        zmq_msg_init(&name);
        zmq_msg_recv(&name, r->app, 0);
        zmq_msg_close(&name);
    }
    if (r->asked_ms) { /* it has given up the last request: those that are gone need not answer */
        r->asked_ms = 0;
        follow(r, now_ms());
    }
    if (pass(&r->to_net, r->app, r->net) && r->type == ZMQ_REQ_)
        r->asked_ms = now_ms();
}

/* Whether a message to the application may go on. There may be nobody of its name any more: it has closed its end. */
static bool begin(struct relay *r)
{
    if (!r->begun)
        r->begun = zmq_send(r->app, NAME, strlen(NAME), ZMQ_SNDMORE_ | ZMQ_DONTWAIT_) >= 0;
    if (!r->begun && zmq_errno() != EAGAIN)
        r->ended = true;
    return r->begun;
}

static void to_app(struct relay *r)
{
    if (!begin(r))
        return;
    if (!pass(&r->to_app, r->net, r->app))
        return;
    r->begun = false;
    r->asked_ms = 0;
}

/* Passes on what may pass now, else waits for what is missing to that. */
static void turn(struct relay *r)
{
    int app = events(r->app), net = events(r->net);

    if (app < 0 || net < 0) {
        r->ended = true; /* the context ends */
        return;
    }
    bool out = r->to_net.is || app & ZMQ_POLLIN_, in = r->to_app.is || net & ZMQ_POLLIN_;

    if (out && net & ZMQ_POLLOUT_) {
        to_net(r);
    } else if (in && app & ZMQ_POLLOUT_) {
        to_app(r);
    } else {
        zmq_pollitem_t items[] = {
            {.socket = r->app,
             .events = (short)((out ? 0 : ZMQ_POLLIN_) | (in ? ZMQ_POLLOUT_ : 0))},
            {.socket = r->net,
             .events = (short)((in ? 0 : ZMQ_POLLIN_) | (out ? ZMQ_POLLOUT_ : 0))}};

        zmq_poll(items, 2, TICK_MS);
    }
}

/* Nothing can be written to the application: it has closed its end, or has not read for long. begin() tells. */
static void look_for_end(struct relay *r)
{
    int app = r->to_net.is ? -1 : events(r->app);

    if (app >= 0 && !(app & (ZMQ_POLLIN_ | ZMQ_POLLOUT_)))
        begin(r);
}

static void end(struct relay *r)
{
    if (r->to_net.is)
        zmq_msg_close(&r->to_net.part);
    if (r->to_app.is)
        zmq_msg_close(&r->to_app.part);
    if (r->app)
        zmq_close(r->app);
    if (r->net)
        zmq_close(r->net);
    free(r->service);
    free(r);
}

static void *run(void *arg)
{
    struct relay *r = arg;

    while (!r->ended) {
        int64_t now = now_ms();

        if (now - r->looked_ms >= TICK_MS) {
            follow(r, now);
            look_for_end(r);
        }
        if (!r->ended)
            turn(r);
    }
    end(r);
    return NULL;
}

/* ---- opening ---- */

/* The application's end; NULL: errno. */
static void *join(struct relay *r, void *context)
{
    void *ret = zmq_socket(context, ZMQ_DEALER_);
    char uri[64];

    if (!ret)
        return NULL;
    snprintf(uri, sizeof(uri), "inproc://kith-%p", (void *)r);
    set(r->app, ZMQ_ROUTER_MANDATORY_, 1);
    set(r->app, ZMQ_LINGER_, 0);
    zmq_setsockopt(ret, ZMQ_ROUTING_ID_, NAME, strlen(NAME));
    if (zmq_bind(r->app, uri) == 0 && zmq_connect(ret, uri) == 0)
        return ret;
    zmq_close(ret);
    return NULL;
}

static bool start(struct relay *r)
{
    pthread_t thread;
    pthread_attr_t detached;
    sigset_t all, before;

    sigfillset(&all); /* signals are for the application's threads */
    pthread_sigmask(SIG_SETMASK, &all, &before);
    pthread_attr_init(&detached);
    pthread_attr_setdetachstate(&detached, PTHREAD_CREATE_DETACHED);
    int error = pthread_create(&thread, &detached, run, r);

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
    void *ret = r->service && r->app && open_net(r) ? join(r, context) : NULL;

    if (ret) {
        follow(r, now_ms());
        if (start(r))
            return ret;
        zmq_close(ret);
    }
    int error = errno;

    end(r);
    errno = error;
    return NULL;
}
