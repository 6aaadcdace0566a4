#ifndef KITH_GOSSIP_FORWARD_QUEUE_H
#define KITH_GOSSIP_FORWARD_QUEUE_H
/*
 * The broadcasts that wait to be forwarded to one neighbour, so that they share a frame. Encrypting and sending a frame
 * costs several times as much as merging the row that a typical broadcast has.
 */
#include "core/gossip/overlay/neighbours.h"

#define FORWARD_QUEUE_BYTES BROADCAST_BATCH_PAYLOADS_MAX

/* Empty when zeroed. An empty queue holds no memory. */
struct forward_queue {
    struct buf payloads; /* concatenated */
    uint32_t lengths[BROADCAST_BATCH_PAYLOADS_MAX_ITEMS];
    uint32_t count;
};

/* Appends an encoded `broadcast_message` (a broadcast) for the neighbour with the index `slot` in `links`. If that
 * would exceed the limits of a frame, the queue is sent first. */
void forward_queue_add(struct forward_queue *q, const struct neighbours *links, struct turn *t,
                       int slot, struct bytes payload);
/* Empties the queue: a single broadcast goes as `broadcast_message`, and several as `broadcast_batch`. */
void forward_queue_flush(struct forward_queue *q, const struct neighbours *links, struct turn *t,
                         int slot);
void forward_queue_clear(struct forward_queue *q);

#endif
