#ifndef KITH_BUS_NATS_FRAME_H
#define KITH_BUS_NATS_FRAME_H
/*
 * Parses what a NATS server sends to a client. The protocol consists of lines of words, some of which are followed by a
 * payload (docs.nats.io, "Client protocol"). Declared sizes are bounded, so that a wrong size costs no memory.
 */
#include "lib/base/buf.h"

#define NATS_LINE_MAX 65536u      /* INFO grows with the number of servers */
#define NATS_BODY_MAX (64u << 20) /* payload and headers: what max_payload may be at most */

enum nats_kind { NATS_OK, NATS_INFO, NATS_PING, NATS_PONG, NATS_ERROR, NATS_MESSAGE };

struct nats_frame { /* points into what was read */
    enum nats_kind kind;
    struct bytes text;           /* NATS_INFO: JSON; NATS_ERROR: why, without its quotes */
    struct bytes subject, reply; /* of a message */
    struct bytes headers, payload;
};

/* A message that a client publishes. */
struct nats_message { /* headers: lines of "Name: value\r\n", or empty */
    struct bytes subject, reply, headers, payload;
    bool call; /* for nats_post(): the subject is a function, see nats_inbox.h */
};

enum { NATS_MORE = 1, NATS_BAD = 2 };

/* The frame that `in` begins with, and its size. NATS_MORE: it is not all there. NATS_BAD: no server says such. */
int nats_frame_read(struct nats_frame *ret, size_t *ret_size, struct bytes in);

/* A message without a payload may be the server's own word: 404 there is none, 408 not in time, 503 nobody listens.
 * 0: it is a message like any other. */
unsigned nats_frame_status(const struct nats_frame *f);

/* Digits alone, up to the largest number. */
bool nats_number_read(uint64_t *ret, struct bytes text);

/* Headers without the version in front and the empty line behind. */
struct bytes nats_frame_lines(struct bytes headers);

/* The value of a header of these lines, whose name is compared as it is written; empty if there is none. */
struct bytes nats_frame_header(struct bytes lines, const char *name);

/* What is known of a message that a consumer of JetStream handed out, by the subject that it is acknowledged to. */
struct nats_delivery {
    uint64_t tries; /* this one, too */
    uint64_t seq;   /* in its stream */
    int64_t at_ms;  /* when it was stored, since 1970 */
};

/* False: it is no such subject. */
bool nats_delivery_read(struct nats_delivery *ret, struct bytes reply);
/* Of an error: a message was not let through, which leaves the connection as it is. */
bool nats_frame_refuses_publish(const struct nats_frame *f);

/* Appends the application's header lines: without those of the servers, of dead letters and of delays. */
void bus_headers_copy(struct buf *out, struct bytes lines);

#endif
