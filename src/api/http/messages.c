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
    uint64_t dropped,
        dropped_reported; /* the peer's count, and the count last sent to the client */
    kith_time renew_us;
    struct resource resource;
    struct arena mem;
};

uint64_t messages_next_number(struct messages *m)
{
    if (m->n >= MESSAGES_STREAMS_MAX)
        return 0;
    if (!m->last)
        m->last = FIRST_NUMBER;
    return ++m->last;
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
    struct mailbox *b = mem_alloc(sizeof(*b));

    b->messages = m;
    wire_copy(&b->mem, &subscribe_struct, &b->request, request);
    TAILQ_INIT(&b->queue);
    b->renew_us = m->hub->now_us + RENEW_US;
    LIST_INSERT_HEAD(&m->all, b, link);
    m->n++;
    return b;
}

static void drop_message(struct mailbox *b, struct queued_message *l)
{
    TAILQ_REMOVE(&b->queue, l, link);
    buf_deinit(&l->json);
    mem_free(l);
}

void mailbox_free(struct mailbox *b)
{
    struct unsubscribe end = {.subscription = b->request.subscription};
    struct buf out = {0};

    unsubscribe_encode(&out, &end);
    send_to_peer(b->messages, WIRE_UNSUBSCRIBE, &out);
    while (!TAILQ_EMPTY(&b->queue))
        drop_message(b, TAILQ_FIRST(&b->queue));
    LIST_REMOVE(b, link);
    b->messages->n--;
    arena_deinit(&b->mem);
    mem_free(b);
}

kith_time messages_deadline(const struct messages *m)
{
    kith_time at_us = KITH_NEVER;

    for (struct mailbox *b = LIST_FIRST(&m->all); b; b = LIST_NEXT(b, link))
        at_us = kith_time_min(at_us, b->renew_us);
    return at_us;
}

void messages_run(struct messages *m)
{
    for (struct mailbox *b = LIST_FIRST(&m->all); b; b = LIST_NEXT(b, link)) {
        struct buf out = {0};

        if (m->hub->now_us < b->renew_us)
            continue;
        b->renew_us = m->hub->now_us + RENEW_US;
        subscribe_encode(&out, &b->request);
        send_to_peer(m, WIRE_SUBSCRIBE, &out);
    }
}

/* ---- deliveries from the peer ---- */

static struct mailbox *find_mailbox(const struct messages *m, uint64_t number)
{
    for (struct mailbox *b = LIST_FIRST(&m->all); b; b = LIST_NEXT(b, link)) {
        if (b->request.subscription == number)
            return b;
    }
    return NULL;
}

static int append_json_chunk(const char *data, size_t len, void *out)
{
    buf_append(out, data, len);
    return 0;
}

static void enqueue_message(struct mailbox *b, const struct topic_delivery *message)
{
    const struct reply_fields *fields = reply_fields_of(WIRE_DELIVERY);
    json_t *json = columns_object(fields->columns, message);
    struct queued_message *l = mem_alloc(sizeof(*l));

    json_dump_callback(json, append_json_chunk, &l->json, JSON_COMPACT);
    json_decref(json);
    TAILQ_INSERT_TAIL(&b->queue, l, link);
}

bool messages_handle_delivery(struct messages *m, enum wire_kind kind, struct bytes payload)
{
    struct arena mem = {0};
    struct delivery d;
    struct wire_error err;

    if (kind != WIRE_DELIVERY)
        return false;
    if (delivery_decode(&d, payload, &mem, &err) == 0) {
        struct mailbox *b = find_mailbox(m, d.subscription);

        for (uint32_t i = 0; b && i < d.messages_n; i++)
            enqueue_message(b, &d.messages[i]);
        if (b) {
            b->dropped = d.dropped;
            directory_wake(&m->hub->directory, &b->resource);
        }
    }
    arena_deinit(&mem);
    return true;
}

/* ---- output to the client ---- */

/* A few large messages fill the peer's window long before ACK_EVERY, so also acknowledge when the queue is empty. */
static void send_ack(struct mailbox *b)
{
    struct taken ack = {.subscription = b->request.subscription, .count = b->consumed};
    struct buf out = {0};

    if (b->consumed == b->acked || (!TAILQ_EMPTY(&b->queue) && b->consumed - b->acked < ACK_EVERY))
        return;
    b->acked = b->consumed;
    taken_encode(&out, &ack);
    send_to_peer(b->messages, WIRE_TAKEN, &out);
}

bool mailbox_next(struct mailbox *b, struct http_stream_message *ret)
{
    struct queued_message *l = TAILQ_FIRST(&b->queue);

    if (b->dropped > b->dropped_reported) {
        b->dropped_reported = b->dropped;
        ret->name = "dropped";
        json_open(&ret->json, '{');
        json_unsigned_of(&ret->json, "messages", b->dropped);
        json_close(&ret->json, '}');
        return true;
    }
    if (!l)
        return false;
    ret->name = "message";
    buf_append(&ret->json, l->json.data, l->json.len);
    drop_message(b, l);
    b->consumed++;
    send_ack(b);
    return true;
}

bool mailbox_is_allowed(const struct mailbox *b, const struct authority_subject *who)
{
    return authority_may_subscribe(who, b->request.patterns, b->request.patterns_n);
}

struct resource *mailbox_resource(struct mailbox *b)
{
    return &b->resource;
}
