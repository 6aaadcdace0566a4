#include "core/gossip/broadcast/cast_queue.h"

void cast_queue_clear(struct cast_queue *q)
{
    buf_deinit(&q->payloads);
    q->count = 0;
}

static void send_batch(const struct cast_queue *q, const struct neighbours *links, struct turn *t,
                       int slot)
{
    struct bytes payloads[CASTS_PAYLOADS_MAX_ITEMS];
    const uint8_t *at = q->payloads.data;
    struct buf frame = {0};

    for (uint32_t i = 0; i < q->count; i++) {
        payloads[i] = bytes_of(at, q->lengths[i]);
        at += q->lengths[i];
    }
    casts_encode(&frame, &(struct casts){.payloads = payloads, .payloads_n = q->count});
    neighbours_send(links, t, slot, WIRE_CASTS, buf_bytes(&frame));
    buf_deinit(&frame);
}

void cast_queue_send(struct cast_queue *q, const struct neighbours *links, struct turn *t, int slot)
{
    if (q->count == 1)
        neighbours_send(links, t, slot, WIRE_CAST, buf_bytes(&q->payloads));
    else if (q->count > 1)
        send_batch(q, links, t, slot);
    cast_queue_clear(q);
}

void cast_queue_add(struct cast_queue *q, const struct neighbours *links, struct turn *t, int slot,
                    struct bytes payload)
{
    /* This also ensures that an oversized payload is alone in the queue, and is sent as a single `cast`. */
    if (q->count == CASTS_PAYLOADS_MAX_ITEMS || q->payloads.len + payload.len > CAST_QUEUE_BYTES)
        cast_queue_send(q, links, t, slot);
    buf_append(&q->payloads, payload.data, payload.len);
    q->lengths[q->count++] = (uint32_t)payload.len;
}
