#include "api/http/messages.h"

#include "api/http/peer_rpc.h"
#include "formats/view/reply_fields.h"
#include "lib/base/json_writer.h"
#include "lib/base/mem.h"

#define FIRST_NUMBER       1000u /* lower numbers are for the thread's own subscription (feed.h) */
#define LEASE_MS           10000u
#define RENEW_US           (3 * KITH_SEC)
#define REQUEST_TIMEOUT_US (10 * KITH_SEC)
#define ACK_EVERY          256u /* messages: a quarter of the peer's window */

struct queued_message {
    TAILQ_ENTRY(queued_message) link;
    struct buf json;
};

TAILQ_HEAD(message_queue, queued_message);

struct mailbox {
    LIST_ENTRY(mailbox) link;
    struct messages *messages;
    struct subscribe request; /* in mem */
    struct message_queue queue;
    uint64_t consumed, acked; /* messages read by the client, and acknowledged to the peer */
    /* the peer's count, and the count last sent to the client */
    uint64_t dropped, dropped_reported;
    kith_time renew_us;
    struct resource resource;
    struct arena mem;
};

uint64_t messages_next_number(struct messages *m)
{
    if (m->n >= MESSAGES_STREAMS_MAX)
        return 0;
    if (!m->last_number)
        m->last_number = FIRST_NUMBER;
    return ++m->last_number;
}

static void send_to_peer(struct messages *m, enum wire_kind kind, struct buf *message)
{
    if (m->rpc) /* a lost message is repeated later, or the lease expires */
        (void)peer_rpc_send(m->rpc, kind, buf_bytes(message), REQUEST_TIMEOUT_US);
    buf_deinit(message);
}

/* ---- subscriptions ---- */

struct mailbox *mailbox_new(struct messages *m, const struct subscribe *request)
{
    struct mailbox *mb = mem_alloc(sizeof(*mb));

    mb->messages = m;
    wire_copy(&mb->mem, &subscribe_struct, &mb->request, request);
    TAILQ_INIT(&mb->queue);
    mb->renew_us = m->hub->now_us + RENEW_US;
    LIST_INSERT_HEAD(&m->all, mb, link);
    m->n++;
    return mb;
}

static void drop_message(struct mailbox *mb, struct queued_message *msg)
{
    TAILQ_REMOVE(&mb->queue, msg, link);
    buf_deinit(&msg->json);
    mem_free(msg);
}

void mailbox_free(struct mailbox *mb)
{
    struct unsubscribe end = {.subscription = mb->request.subscription};
    struct buf out = {0};

    unsubscribe_encode(&out, &end);
    send_to_peer(mb->messages, WIRE_UNSUBSCRIBE, &out);
    while (!TAILQ_EMPTY(&mb->queue))
        drop_message(mb, TAILQ_FIRST(&mb->queue));
    LIST_REMOVE(mb, link);
    mb->messages->n--;
    arena_deinit(&mb->mem);
    mem_free(mb);
}

kith_time messages_deadline(const struct messages *m)
{
    kith_time at_us = KITH_NEVER;

    for (struct mailbox *mb = LIST_FIRST(&m->all); mb; mb = LIST_NEXT(mb, link))
        at_us = kith_time_min(at_us, mb->renew_us);
    return at_us;
}

void messages_renew_leases(struct messages *m)
{
    for (struct mailbox *mb = LIST_FIRST(&m->all); mb; mb = LIST_NEXT(mb, link)) {
        struct buf out = {0};

        if (m->hub->now_us < mb->renew_us)
            continue;
        mb->renew_us = m->hub->now_us + RENEW_US;
        subscribe_encode(&out, &mb->request);
        send_to_peer(m, WIRE_SUBSCRIBE, &out);
    }
}

/* ---- deliveries from the peer ---- */

static struct mailbox *find_mailbox(const struct messages *m, uint64_t number)
{
    for (struct mailbox *mb = LIST_FIRST(&m->all); mb; mb = LIST_NEXT(mb, link)) {
        if (mb->request.subscription == number)
            return mb;
    }
    return NULL;
}

static int append_json_chunk(const char *data, size_t len, void *out)
{
    buf_append(out, data, len);
    return 0;
}

static void enqueue_message(struct mailbox *mb, const struct topic_delivery *message)
{
    const struct reply_fields *fields = reply_fields_of(WIRE_DELIVERY);
    json_t *json = columns_to_json(fields->columns, message);
    struct queued_message *msg = mem_alloc(sizeof(*msg));

    json_dump_callback(json, append_json_chunk, &msg->json, JSON_COMPACT);
    json_decref(json);
    TAILQ_INSERT_TAIL(&mb->queue, msg, link);
}

bool messages_handle_delivery(struct messages *m, enum wire_kind kind, struct bytes payload)
{
    struct arena mem = {0};
    struct delivery d;
    struct wire_error err;

    if (kind != WIRE_DELIVERY)
        return false;
    if (delivery_decode(&d, payload, &mem, &err) == 0) {
        struct mailbox *mb = find_mailbox(m, d.subscription);

        for (uint32_t i = 0; mb && i < d.messages_n; i++)
            enqueue_message(mb, &d.messages[i]);
        if (mb) {
            mb->dropped = d.dropped;
            directory_wake(&m->hub->directory, &mb->resource);
        }
    }
    arena_deinit(&mem);
    return true;
}

/* ---- output to the client ---- */

/* A few large messages fill the peer's window long before ACK_EVERY, so also acknowledge when the queue is empty. */
static void send_ack(struct mailbox *mb)
{
    struct delivery_ack ack = {.subscription = mb->request.subscription, .count = mb->consumed};
    struct buf out = {0};

    if (mb->consumed == mb->acked ||
        (!TAILQ_EMPTY(&mb->queue) && mb->consumed - mb->acked < ACK_EVERY))
        return;
    mb->acked = mb->consumed;
    delivery_ack_encode(&out, &ack);
    send_to_peer(mb->messages, WIRE_DELIVERY_ACK, &out);
}

bool mailbox_next(struct mailbox *mb, struct http_stream_message *ret)
{
    struct queued_message *msg = TAILQ_FIRST(&mb->queue);

    if (mb->dropped > mb->dropped_reported) {
        mb->dropped_reported = mb->dropped;
        ret->name = "dropped";
        json_open(&ret->json, '{');
        json_put_unsigned(&ret->json, "messages", mb->dropped);
        json_close(&ret->json, '}');
        return true;
    }
    if (!msg)
        return false;
    ret->name = "message";
    buf_append(&ret->json, msg->json.data, msg->json.len);
    drop_message(mb, msg);
    mb->consumed++;
    send_ack(mb);
    return true;
}

bool mailbox_is_allowed(const struct mailbox *mb, const struct authority_subject *who)
{
    return authority_may_subscribe(who, mb->request.patterns, mb->request.patterns_n);
}

struct resource *mailbox_resource(struct mailbox *mb)
{
    return &mb->resource;
}
