#ifndef KITH_SHELL_TRAFFIC_H
#define KITH_SHELL_TRAFFIC_H
/*
 * Receives or sends one frame on a socket, and counts it. It discards multipart messages, and stops reading from an
 * empty socket for the rest of the turn.
 */
#include "daemon/pollset.h"
#include "lib/base/bytes.h"
#include <stdint.h>

struct traffic {   /* must not move after traffic_init() */
    zmq_msg_t msg; /* the last received frame */
    uint64_t frames_in, frames_out, bytes_in, bytes_out;
    uint64_t malformed; /* discarded multipart messages */
};

void traffic_init(struct traffic *t);
void traffic_deinit(struct traffic *t);

/* Receives one message into t->msg. For a ROUTER, pass `id` to get the routing id that precedes it. Returns false if
 * the message had too many parts and was discarded, or if there was none. If there was none, *budget is set to 0,
 * since each further attempt would cost system calls, and the socket is not queried until its descriptor signals. */
bool traffic_receive(struct traffic *t, struct pollset_item *from, zmq_msg_t *id, unsigned *budget);
struct bytes traffic_bytes(zmq_msg_t *msg); /* valid until the next receive into `msg` */

/* Returns false if the socket cannot accept the frame now. The caller must call pollset_touch() on the socket's
 * item. */
bool traffic_send(struct traffic *t, void *socket, struct bytes frame);

#endif
