#ifndef KITH_SHELL_TRANSPORT_H
#define KITH_SHELL_TRANSPORT_H
/*
 * Sends and receives the peer's frames over ZeroMQ, on bound sockets (server_sockets.h) and outgoing connections
 * (links.h). Single-threaded.
 *
 * It decides which sockets are bound with which keys, which route a response takes (routes.h), in which order frames
 * are read, and which refusals are logged (log_throttle.h). A send never blocks. It does not inspect frames.
 *
 * A peer without the ring's secret key binds only the ipc socket. It can send hello to other peers and nothing else.
 */
#include "core/wire/effect.h"
#include "core/wire/event.h"
#include "daemon/net/links.h"
#include "daemon/net/server_sockets.h"
#include "daemon/pollset.h"

#define TRANSPORT_WAYS_MAX    5
#define TRANSPORT_SOCKETS_MAX 8192 /* three a connection; libzmq takes 16 bytes for each at once */

#define TRANSPORT_INSIDE "inproc://kithd" /* the daemon's own threads ask the peer here, */

struct transport_config {
    const char *const
        *ways;       /* that the sockets are bound on, as server_sockets_endpoint() takes them */
    size_t ways_n;   /* up to TRANSPORT_WAYS_MAX */
    const char *ipc; /* path of the local socket; NULL: none */
    struct ulid node;
    uint64_t nonce;    /* random: makes routing ids unguessable and new at each start */
    struct curve keys; /* what is known of the ring's keys at start */
};

struct transport_counters {
    uint64_t frames_in, frames_out, bytes_in, bytes_out;
    uint64_t dropped_replies; /* the way back was gone or full */
    uint64_t refused;         /* handshakes */
    uint64_t malformed;       /* messages of more parts than one frame */
};

struct transport;

struct transport *transport_new(const struct transport_config *c); /* copies */
void transport_free(struct transport *t);

/* Binds the ipc socket and, with insecure, all others. 0, or 1: logged, the daemon cannot run. */
int transport_start(struct transport *t);

/* with DEALERs of this context. What comes so counts as the ipc socket's: whoever listens to others has to know
 * who they are. All of it is closed before transport_free(). */
void *transport_context(const struct transport *t);

const struct curve *transport_keys(const struct transport *t); /* borrowed until the next call */

/* The ring's keys are known: binds, as transport_start() does. They have changed: binds again, by and by. */
int transport_ring(struct transport *t, const struct effect_ring *ring);

void transport_send(struct transport *t, const struct effect_send *send, kith_time now_us);
/* EFFECT_SEND, REPLY, PUBLISH, SUBSCRIBE or GATEWAY, by the functions here. */
void transport_carry(struct transport *t, const struct effect *e, kith_time now_us);
void transport_reply(struct transport *t, const struct effect_reply *reply);
void transport_publish(struct transport *t, struct bytes frame);
void transport_subscribe(struct transport *t, const struct effect_subscribe *s, kith_time now_us);

/* A key that is no longer admitted soon loses its subscription too: the PUB is bound again. */
void transport_admit(struct transport *t, const struct effect_admit *a, kith_time now_us);

/* The frames of this route are those of a byte stream from now on, and go past (daemon/transfer/bypass.h). False: too
 * many do. */
bool transport_let_past(struct transport *t, const struct effect_stream *e);

/* What the thread waits for, between two turns: all of the transport's, and what the caller adds of its own and removes
 * before transport_free(). */
struct pollset *transport_set(struct transport *t);
/* After each wait: handles what is no frame (handshakes, links, queues). */
void transport_turn(struct transport *t, kith_time now_us);
kith_time transport_deadline(const struct transport *t); /* when to take a turn anyway */

/* Frames are taken by urgency. */
enum transport_class { TRANSPORT_MEMBER, TRANSPORT_TOPIC, TRANSPORT_REST };

/* The next frame of a class in this turn; borrowed until the next call. */
bool transport_receive(struct transport *t, enum transport_class class, kith_time now_us,
                       struct event_frame *ret);

/* The next own connection that came up or went down; borrowed until the next call. */
bool transport_link(struct transport *t, struct event_link *ret);

/* Before the end: gives what is queued up to `within_us` to leave. Frees nothing. */
void transport_flush(struct transport *t, kith_time within_us);

struct transport_counters transport_counters(const struct transport *t);
void transport_depths(const struct transport *t, struct links_depth ret[LINKS_LANES]);

#endif
