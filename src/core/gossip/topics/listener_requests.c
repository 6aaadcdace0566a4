/* Decodes clients' subscription requests and sends the responses. */
#include "core/gossip/topics/listener.h"

static void fail_bad_request(struct turn *t, const struct incoming *in,
                             const struct wire_error *err)
{
    turn_fail(t, in, FAIL_CODE_BAD_REQUEST, "%s: %s", err->field, err->why);
}

static void handle_subscribe(struct listeners *l, struct turn *t, const struct incoming *in)
{
    struct subscribe subscribe;
    struct subscribed response;
    struct arena mem = {0};
    struct buf payload = {0};
    struct wire_error err;
    const char *why;
    if (subscribe_decode(&subscribe, in->payload, &mem, &err) != 0) {
        fail_bad_request(t, in, &err);
        arena_deinit(&mem);
        return;
    }
    switch (listeners_subscribe(l, t, in, &subscribe, &response.lease_ms, &why)) {
    case LISTENERS_BAD_PATTERN:
        turn_fail(t, in, FAIL_CODE_BAD_REQUEST, "invalid pattern: %s", why);
        break;
    case LISTENERS_FULL:
        turn_fail(t, in, FAIL_CODE_BUSY, "this host already has %d subscriptions", LISTENERS_MAX);
        break;
    case LISTENERS_DONE:
        response.subscription = subscribe.subscription;
        response.for_bus = subscribe.for_bus;
        subscribed_encode(&payload, &response);
        turn_reply(t, in, WIRE_SUBSCRIBED, buf_bytes(&payload), /* wait= */ 0);
        break;
    }
    buf_deinit(&payload);
    arena_deinit(&mem);
}

/* Handles `delivery_ack`, the client's cumulative acknowledgement of delivered messages. */
static void handle_ack(struct listeners *l, struct turn *t, const struct incoming *in)
{
    struct delivery_ack taken;
    struct wire_error err;
    if (delivery_ack_decode(&taken, in->payload, /* mem= */ NULL, &err) != 0)
        fail_bad_request(t, in, &err);
    else
        listeners_ack(l, t, &in->envelope->sender, &taken);
}

static void handle_unsubscribe(struct listeners *l, struct turn *t, const struct incoming *in)
{
    struct unsubscribe unsubscribe;
    struct wire_error err;
    if (unsubscribe_decode(&unsubscribe, in->payload, /* mem= */ NULL, &err) != 0)
        fail_bad_request(t, in, &err);
    else
        listeners_unsubscribe(l, &in->envelope->sender, unsubscribe.subscription);
}

bool listeners_on_request(struct listeners *l, struct turn *t, const struct incoming *in)
{
    switch (in->envelope->kind) {
    case WIRE_SUBSCRIBE:
        handle_subscribe(l, t, in);
        return true;
    case WIRE_DELIVERY_ACK:
        handle_ack(l, t, in);
        return true;
    case WIRE_UNSUBSCRIBE:
        handle_unsubscribe(l, t, in);
        return true;
    default:
        return false;
    }
}
