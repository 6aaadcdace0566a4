#ifndef KITH_SHELL_STREAMS_BYPASS_H
#define KITH_SHELL_STREAMS_BYPASS_H
/*
 * Carries the frames of byte streams past the state machine. They arrive and leave through a ROUTER of the peer's
 * thread, which exchanges them with the streams' thread by pointer, without reading them.
 *
 * A pair of inproc sockets connects the two threads, and neither blocks. A stream's window limits bytes (flow.h), but a
 * connection's queue limits frames, so small frames can fill it. The rest then waits here, and the stream is paused.
 *
 * Only EFFECT_STREAM enables the bypass for a route, and only for frames with the same key.
 */
#include "daemon/net/queue.h"
#include "daemon/pollset.h"
#include "daemon/transfer/stream_set.h"

#define BYPASS_ENDPOINT "inproc://streams"
/* Streams above the limit need a route for their rejection. */
#define BYPASS_ROUTES_MAX (2 * STREAMS_MAX)
#define BYPASS_BUDGET     64 /* frames that the peer's thread forwards per loop iteration */
/* A ROUTER does not report that one of its connections is writable again, so a full one is polled. */
#define BYPASS_RETRY_US (5 * KITH_MS)

enum bypass_kind {
    BYPASS_FRAME,
    BYPASS_CLOSE, /* to the streams' thread: the connection broke. From it: the stream has ended */
    BYPASS_PAUSE, /* the connection's queue is full */
    BYPASS_RESUME,
};

struct bypass_header {
    uint64_t route; /* daemon/net/routes.h */
    enum bypass_kind kind;
};

struct bypass_route {
    uint64_t id;
    struct key32 key; /* the sender's key; zero if keys are not in use */
    struct queue unsent;
    bool ended; /* the route is removed once `unsent` is empty */
};

struct bypass { /* the peer thread's end; closed when zeroed */
    void *socket;
    struct pollset_item item;
    struct bypass_route routes[BYPASS_ROUTES_MAX];
    size_t count;
    kith_time retry_us; /* 0: no route has unsent frames */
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

enum bypass_outcome { BYPASS_SENT, BYPASS_FULL, BYPASS_BROKEN };
/* Sends a frame without blocking. Only BYPASS_SENT empties *frame. */
typedef enum bypass_outcome bypass_sender(void *arg, uint64_t route, zmq_msg_t *frame);

/* Sends the outgoing frames of each route in order. Call it when `item` is ready, and at bypass_deadline(). */
void bypass_forward(struct bypass *b, bypass_sender *send, void *arg, kith_time now_us);
kith_time bypass_deadline(const struct bypass *b);

/* The end in the streams' thread: one socket for both directions. */
void *bypass_connect(void *context);
void bypass_send(void *socket, uint64_t route, struct bytes frame);
void bypass_signal(void *socket, uint64_t route, enum bypass_kind kind);
/* Returns false if there is no message. Sets *ret_frame only for BYPASS_FRAME. */
bool bypass_receive(void *socket, struct bypass_header *ret, zmq_msg_t *ret_frame);

#endif
