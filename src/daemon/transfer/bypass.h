#ifndef KITH_SHELL_STREAMS_BYPASS_H
#define KITH_SHELL_STREAMS_BYPASS_H
/*
 * Frames of byte streams, past the machine: the peer's thread, whose ROUTER they come in by and go out by, hands them
 * to the streams' thread and takes them from there, by pointer and unread.
 *
 * Between the two is a pair of inproc sockets. A message is a route (daemon/net/routes.h) and a frame; an empty frame
 * says that the route is over: to the streams' thread, that its connection takes nothing more; from it, that the stream
 * has ended. Neither waits: a stream has no more on its way than there is room for (flow.h).
 *
 * A route is let past by EFFECT_STREAM alone, and only what comes by the same key.
 */
#include "daemon/pollset.h"
#include "daemon/transfer/stream_set.h"

#define BYPASS_ENDPOINT   "inproc://streams"
#define BYPASS_ROUTES_MAX (2 * STREAMS_MAX) /* those that are one too many hear so over theirs */
#define BYPASS_BUDGET     64 /* frames taken from the streams' thread in one turn of the peer's */

struct bypass_route {
    uint64_t number;
    struct key32 key; /* zero: without keys */
};

struct bypass { /* the peer's end; a zeroed one is closed */
    void *socket;
    struct pollset_item item;
    struct bypass_route routes[BYPASS_ROUTES_MAX];
    size_t count;
};

void bypass_open(struct bypass *b, void *context, struct pollset *set); /* fine when it is open */
void bypass_close(struct bypass *b);                                    /* fine when it is closed */

/* False: there are too many. */
bool bypass_let(struct bypass *b, uint64_t route, const struct key32 *key);

/* Whether this message is a stream's: then it is taken over, and *msg is empty. */
static inline bool bypass_is_used(const struct bypass *b)
{
    return b->count > 0;
}
bool bypass_take(struct bypass *b, uint64_t route, const struct key32 *key, zmq_msg_t *msg);

/* The next frame that is to go out by a route. */
bool bypass_next(struct bypass *b, uint64_t *ret_route, zmq_msg_t *ret);
void bypass_lost(struct bypass *b, uint64_t route); /* it did not */

/* The streams' end: one socket, for both ways. */
void *bypass_connect(void *context);
bool bypass_send(void *socket, uint64_t route, struct bytes frame); /* empty: it is over */
bool bypass_receive(void *socket, uint64_t *ret_route, zmq_msg_t *ret);

#endif
