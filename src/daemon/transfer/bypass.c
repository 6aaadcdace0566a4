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

static bool send_route(void *socket, uint64_t route)
{
    return zmq_send(socket, &route, sizeof(route), ZMQ_DONTWAIT | ZMQ_SNDMORE) >= 0;
}

bool bypass_send(void *socket, uint64_t route, struct bytes frame)
{
    return send_route(socket, route) && zmq_send(socket, frame.data, frame.len, ZMQ_DONTWAIT) >= 0;
}

bool bypass_receive(void *socket, uint64_t *ret_route, zmq_msg_t *ret)
{
    return zmq_recv(socket, ret_route, sizeof(*ret_route), ZMQ_DONTWAIT) >= 0 &&
           zmq_msg_recv(ret, socket, ZMQ_DONTWAIT) >= 0;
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
    b->count = 0;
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
    if (!r)
        r = &b->routes[b->count++];
    *r = (struct bypass_route){.id = route, .key = *key};
    return true;
}

static void remove_route(struct bypass *b, uint64_t route)
{
    struct bypass_route *r = find_route(b, route);

    if (r)
        *r = b->routes[--b->count];
}

bool bypass_divert(struct bypass *b, uint64_t route, const struct key32 *key, zmq_msg_t *msg)
{
    const struct bypass_route *r = find_route(b, route);

    if (!r || key32_compare(&r->key, key) != 0)
        return false;
    pollset_touch(&b->item);
    if (send_route(b->socket, route))
        zmq_msg_send(msg, b->socket, ZMQ_DONTWAIT);
    return true;
}

bool bypass_next_outgoing(struct bypass *b, uint64_t *ret_route, zmq_msg_t *ret)
{
    while (b->socket && bypass_receive(b->socket, ret_route, ret)) {
        if (zmq_msg_size(ret) > 0)
            return true;
        remove_route(b, *ret_route);
    }
    return false;
}

void bypass_on_send_failure(struct bypass *b, uint64_t route)
{
    pollset_touch(&b->item);
    bypass_send(b->socket, route, bytes_of(NULL, 0));
}
