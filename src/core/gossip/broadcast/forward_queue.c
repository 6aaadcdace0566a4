#include "core/gossip/broadcast/forward_queue.h"

void forward_queue_clear(struct forward_queue *q)
{
    buf_deinit(&q->payloads);
    q->count = 0;
}

static void send_batch(const struct forward_queue *q, const struct neighbours *links,
                       struct turn *t, int slot)
{
    struct bytes payloads[BROADCAST_BATCH_PAYLOADS_MAX_ITEMS];
    const uint8_t *at = q->payloads.data;
    struct buf frame = {0};

    for (uint32_t i = 0; i < q->count; i++) {
        payloads[i] = bytes_of(at, q->lengths[i]);
        at += q->lengths[i];
    }
    broadcast_batch_encode(&frame,
                           &(struct broadcast_batch){.payloads = payloads, .payloads_n = q->count});
    neighbours_send(links, t, slot, WIRE_BROADCAST_BATCH, buf_bytes(&frame));
    buf_deinit(&frame);
}

void forward_queue_flush(struct forward_queue *q, const struct neighbours *links, struct turn *t,
                         int slot)
{
    if (q->count == 1)
        neighbours_send(links, t, slot, WIRE_BROADCAST_MESSAGE, buf_bytes(&q->payloads));
    else if (q->count > 1)
        send_batch(q, links, t, slot);
    forward_queue_clear(q);
}

void forward_queue_add(struct forward_queue *q, const struct neighbours *links, struct turn *t,
                       int slot, struct bytes payload)
{
    /* This also ensures that an oversized payload is alone in the queue, and is sent as a single
     * `broadcast_message`. */
    if (q->count == BROADCAST_BATCH_PAYLOADS_MAX_ITEMS ||
        q->payloads.len + payload.len > FORWARD_QUEUE_BYTES)
        forward_queue_flush(q, links, t, slot);
    buf_append(&q->payloads, payload.data, payload.len);
    q->lengths[q->count++] = (uint32_t)payload.len;
}
