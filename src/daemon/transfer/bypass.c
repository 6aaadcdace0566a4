#include "daemon/transfer/bypass.h"

#include "daemon/net/sockets.h"

#include <assert.h>
#include <string.h>

/* ---- both ends ---- */

static void *open_pair_socket(void *context)
{
    void *socket = zmq_socket(context, ZMQ_PAIR);

    assert(socket);
    sockets_set(socket, ZMQ_LINGER, 0);
    sockets_set(socket, ZMQ_SNDHWM, 0); /* bounded by the streams' windows */
    sockets_set(socket, ZMQ_RCVHWM, 0);
    return socket;
}

static bool send_header(void *socket, uint64_t route, enum bypass_kind kind)
{
    struct bypass_header header = {route, kind};

    return zmq_send(socket, &header, sizeof(header),
                    ZMQ_DONTWAIT | (kind == BYPASS_FRAME ? ZMQ_SNDMORE : 0)) >= 0;
}

void bypass_send(void *socket, uint64_t route, struct bytes frame)
{
    if (send_header(socket, route, BYPASS_FRAME))
        zmq_send(socket, frame.data, frame.len, ZMQ_DONTWAIT);
}

void bypass_signal(void *socket, uint64_t route, enum bypass_kind kind)
{
    assert(kind != BYPASS_FRAME);
    send_header(socket, route, kind);
}

bool bypass_receive(void *socket, struct bypass_header *ret, zmq_msg_t *ret_frame)
{
    return zmq_recv(socket, ret, sizeof(*ret), ZMQ_DONTWAIT) >= 0 &&
           (ret->kind != BYPASS_FRAME || zmq_msg_recv(ret_frame, socket, ZMQ_DONTWAIT) >= 0);
}

void *bypass_connect(void *context)
{
    void *socket = open_pair_socket(context);
    int r = zmq_connect(socket, BYPASS_ENDPOINT);

    assert(r == 0);
    return socket;
}

/* ---- the peer's end ---- */

void bypass_open(struct bypass *b, void *context, struct pollset *set)
{
    if (b->socket)
        return;
    b->socket = open_pair_socket(context);
    int r = zmq_bind(b->socket, BYPASS_ENDPOINT);

    assert(r == 0); /* each context has only one peer */
    pollset_add(set, &b->item, b->socket, /* on_ready= */ NULL, /* arg= */ NULL);
}

void bypass_close(struct bypass *b)
{
    pollset_remove(&b->item);
    sockets_close(&b->socket);
    while (b->count > 0)
        queue_deinit(&b->routes[--b->count].unsent);
    b->retry_us = 0;
}

static struct bypass_route *find_route(struct bypass *b, uint64_t route)
{
    for (size_t i = 0; i < b->count; i++) {
        if (b->routes[i].id == route)
            return &b->routes[i];
    }
    return NULL;
}

bool bypass_add_route(struct bypass *b, uint64_t route, const struct key32 *key)
{
    struct bypass_route *r = find_route(b, route);

    if (!r && b->count == BYPASS_ROUTES_MAX)
        return false;
    if (r)
        queue_deinit(&r->unsent);
    else
        r = &b->routes[b->count++];
    *r = (struct bypass_route){.id = route, .key = *key, .unsent.limits = QUEUE_UNLIMITED};
    return true;
}

bool bypass_divert(struct bypass *b, uint64_t route, const struct key32 *key, zmq_msg_t *msg)
{
    const struct bypass_route *r = find_route(b, route);

    if (!r || key32_compare(&r->key, key) != 0)
        return false;
    pollset_touch(&b->item);
    if (send_header(b->socket, route, BYPASS_FRAME))
        zmq_msg_send(msg, b->socket, ZMQ_DONTWAIT);
    return true;
}

static void forward_frame(struct bypass *b, struct bypass_route *r, zmq_msg_t *frame,
                          bypass_sender *send, void *arg, kith_time now_us)
{
    if (queue_is_empty(&r->unsent)) {
        enum bypass_outcome outcome = send(arg, r->id, frame);

        if (outcome == BYPASS_BROKEN)
            bypass_signal(b->socket, r->id, BYPASS_CLOSE);
        if (outcome != BYPASS_FULL)
            return;
        bypass_signal(b->socket, r->id, BYPASS_PAUSE);
    }
    queue_push(&r->unsent, bytes_of(zmq_msg_data(frame), zmq_msg_size(frame)), now_us);
}

static void retry_unsent(struct bypass *b, struct bypass_route *r, bypass_sender *send, void *arg,
                         kith_time now_us)
{
    enum bypass_outcome outcome = BYPASS_SENT;
    struct bytes next;

    while (outcome == BYPASS_SENT && queue_peek(&r->unsent, &next, now_us)) {
        zmq_msg_t frame;
        int rc = zmq_msg_init_size(&frame, next.len);

        assert(rc == 0);
        memcpy(zmq_msg_data(&frame), next.data, next.len);
        outcome = send(arg, r->id, &frame);
        zmq_msg_close(&frame);
        if (outcome == BYPASS_FULL)
            return;
        queue_pop(&r->unsent);
    }
    queue_deinit(&r->unsent);
    bypass_signal(b->socket, r->id, outcome == BYPASS_SENT ? BYPASS_RESUME : BYPASS_CLOSE);
}

void bypass_forward(struct bypass *b, bypass_sender *send, void *arg, kith_time now_us)
{
    struct bypass_header header;
    zmq_msg_t frame;

    pollset_touch(&b->item);
    zmq_msg_init(&frame);
    for (int i = 0; i < BYPASS_BUDGET && bypass_receive(b->socket, &header, &frame); i++) {
        struct bypass_route *r = find_route(b, header.route);

        if (r && header.kind == BYPASS_FRAME)
            forward_frame(b, r, &frame, send, arg, now_us);
        else if (r)
            r->ended = true;
    }
    zmq_msg_close(&frame);
    b->retry_us = 0;
    for (size_t i = b->count; i-- > 0;) {
        struct bypass_route *r = &b->routes[i];

        if (!queue_is_empty(&r->unsent))
            retry_unsent(b, r, send, arg, now_us);
        if (!queue_is_empty(&r->unsent))
            b->retry_us = now_us + BYPASS_RETRY_US;
        else if (r->ended)
            *r = b->routes[--b->count];
    }
}

kith_time bypass_deadline(const struct bypass *b)
{
    return b->retry_us ? b->retry_us : KITH_NEVER;
}
