#ifndef KITH_SHELL_STREAMS_BYPASS_H
#define KITH_SHELL_STREAMS_BYPASS_H
/*
 * Carries the frames of byte streams past the state machine. They arrive and leave through a ROUTER of the peer's
 * thread, which exchanges them with the streams' thread by pointer, without reading them.
 *
 * A pair of inproc sockets connects the two threads. A message is a route (daemon/net/routes.h) and a frame. An empty
 * frame closes the route: towards the streams' thread it means that the connection accepts nothing more, and from it
 * that the stream has ended. Neither thread blocks, because a stream never has more in flight than its window allows
 * (flow.h).
 *
 * Only EFFECT_STREAM enables the bypass for a route, and only for frames with the same key.
 */
#include "daemon/pollset.h"
#include "daemon/transfer/stream_set.h"

#define BYPASS_ENDPOINT "inproc://streams"
/* Streams above the limit need a route for their rejection. */
#define BYPASS_ROUTES_MAX (2 * STREAMS_MAX)
#define BYPASS_BUDGET     64 /* frames that the peer's thread forwards per loop iteration */

struct bypass_route {
    uint64_t id;
    struct key32 key; /* the sender's key; zero if keys are not in use */
};

struct bypass { /* the peer thread's end; closed when zeroed */
    void *socket;
    struct pollset_item item;
    struct bypass_route routes[BYPASS_ROUTES_MAX];
    size_t count;
};

void bypass_open(struct bypass *b, void *context, struct pollset *set); /* idempotent */
void bypass_close(struct bypass *b);                                    /* idempotent */

/* Enables the bypass for a route. Returns false if there are too many routes. */
bool bypass_add_route(struct bypass *b, uint64_t route, const struct key32 *key);

static inline bool bypass_is_used(const struct bypass *b)
{
    return b->count > 0;
}
/* If the message belongs to a stream, passes it to the streams' thread, which empties *msg, and returns true. */
bool bypass_divert(struct bypass *b, uint64_t route, const struct key32 *key, zmq_msg_t *msg);

/* Gets the next outgoing frame and its route. Returns false if there is none. */
bool bypass_next_outgoing(struct bypass *b, uint64_t *ret_route, zmq_msg_t *ret);
/* Reports that an outgoing frame could not be sent. */
void bypass_on_send_failure(struct bypass *b, uint64_t route);

/* The end in the streams' thread: one socket for both directions. */
void *bypass_connect(void *context);
/* An empty frame closes the route. */
bool bypass_send(void *socket, uint64_t route, struct bytes frame);
bool bypass_receive(void *socket, uint64_t *ret_route, zmq_msg_t *ret);

#endif
