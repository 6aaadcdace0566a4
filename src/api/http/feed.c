#include "api/http/feed.h"

#include "api/http/peer_rpc.h"

#define FEED_LEASE_MS   60000u
#define FEED_RENEW_US   (20 * KITH_SEC)
#define FEED_RETRY_US   KITH_SEC
#define FEED_TIMEOUT_US (10 * KITH_SEC)
#define FEED_ACK_EVERY  64u /* messages per acknowledgement */

static void send_ack(struct feed *f)
{
    struct delivery_ack ack = {.subscription = FEED_NUMBER, .count = f->received};
    struct buf out = {0};

    if (f->received - f->acked < FEED_ACK_EVERY)
        return;
    delivery_ack_encode(&out, &ack);
    if (peer_rpc_send(f->rpc, WIRE_DELIVERY_ACK, buf_bytes(&out), FEED_TIMEOUT_US))
        f->acked = f->received;
    buf_deinit(&out);
}

/* Returns false if the reply is for another subscription of this thread. */
static bool handle_subscribed(struct feed *f, struct bytes payload)
{
    struct subscribed s;
    struct wire_error err;

    if (subscribed_decode(&s, payload, /* mem= */ NULL, &err) || s.subscription != FEED_NUMBER)
        return false;
    f->renew_at_us = f->hub->now_us + FEED_RENEW_US;
    return true;
}

bool feed_handle_message(struct feed *f, enum wire_kind kind, struct bytes payload)
{
    struct arena mem = {0};
    struct delivery d;
    struct wire_error err;

    if (kind == WIRE_SUBSCRIBED)
        return handle_subscribed(f, payload);
    if (kind != WIRE_DELIVERY)
        return false;
    bool ours = delivery_decode(&d, payload, &mem, &err) == 0 && d.subscription == FEED_NUMBER;

    if (ours) {
        for (uint32_t i = 0; i < d.messages_n; i++)
            f->on_message(f->hub, d.messages[i].payload);
        f->received += d.messages_n;
        send_ack(f);
    }
    arena_deinit(&mem);
    return ours;
}

void feed_renew_if_due(struct feed *f)
{
    struct bytes topic = bytes_str(f->topic);
    struct subscribe request = {.subscription = FEED_NUMBER,
                                .patterns = &topic,
                                .patterns_n = 1,
                                .lease_ms = FEED_LEASE_MS};
    struct buf out = {0};

    if (f->hub->now_us < f->renew_at_us)
        return;
    f->renew_at_us = f->hub->now_us + FEED_RETRY_US;
    subscribe_encode(&out, &request);
    (void)peer_rpc_send(f->rpc, WIRE_SUBSCRIBE, buf_bytes(&out), FEED_TIMEOUT_US);
    buf_deinit(&out);
}
