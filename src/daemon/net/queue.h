#ifndef KITH_SHELL_QUEUE_H
#define KITH_SHELL_QUEUE_H
/*
 * The send queue of one connection. Its limits depend on the lane (traffic class). The queue is bounded in bytes and in
 * age: a probe that was delayed for two seconds would misstate when it was sent, and anti-entropy repairs a lost state
 * update anyway. So the oldest frames are dropped first, and all drops are counted.
 */
#include "core/wire/gen/envelope.h"
#include "lib/base/bytes.h"
#include "lib/base/time.h"

struct queue_limits {
    size_t bytes;     /* total size, plus QUEUE_FRAME_COST per frame */
    kith_time age_us; /* older frames are stale */
};

#define QUEUE_FRAME_COST 64 /* per-frame overhead, so that empty frames count too */

/* For a byte stream, which must lose nothing. Its sender waits while the queue has frames. */
#define QUEUE_UNLIMITED ((struct queue_limits){.bytes = SIZE_MAX, .age_us = KITH_NEVER})

struct queue_limits queue_limits_of(enum wire_lane lane);

struct queue_frame;

struct queue { /* to initialize, zero it and set `limits` */
    struct queue_limits limits;
    struct queue_frame *head, *tail;
    size_t bytes, count;
    uint64_t dropped_full, dropped_stale;
};

void queue_deinit(struct queue *q);
void queue_push(struct queue *q, struct bytes frame, kith_time now_us); /* copies */
bool queue_peek(struct queue *q, struct bytes *ret, kith_time now_us);  /* drops stale ones first */
void queue_pop(struct queue *q); /* removes the peeked frame */
bool queue_is_empty(const struct queue *q);

#endif
