#include "addons/bus/queues/bus_receive.h"
#include "addons/bus/queues/bus_streams.h"
#include "formats/view/rfc3339.h"

#include <inttypes.h>
#include <sodium.h>
#include <stdio.h>
#include <string.h>

#define AHEAD    16 /* Messages per read-ahead; a server drops a client that is 64 MB behind. */
#define IN_A_ROW 3  /* Consecutive messages after which read-ahead starts. */
#define AHEAD_US (2 * KITH_SEC)

struct ahead {
    struct arena mem;
    struct bus_stored messages[AHEAD]; /* `seq` is 0 if the message did not arrive. */
    size_t at;
};

struct receiver {
    struct bus_link *b;
    const struct bus_receiving *order;
    uint64_t left;     /* Remainder of the count. */
    uint64_t seq;      /* The next sequence number to read. */
    bool ranked;       /* the queue has priorities */
    uint64_t in_a_row; /* Consecutive messages that were available immediately. */
    struct ahead ahead;
};

enum { RECEIVE_NONE = -1 }; /* In addition to the exit statuses: no message is available now. */

static void take_ahead(void *arg, size_t i, const struct nats_frame *f)
{
    struct ahead *a = arg;

    (void)bus_stored_read(&a->messages[i], f, &a->mem);
}

/* Prefetches the next sequence numbers, because single requests are bound by latency. At the first missing message,
 * peek_next() falls back to single requests. */
static void read_ahead(struct receiver *r)
{
    struct ahead *a = &r->ahead;
    struct nats_message asks[AHEAD];

    arena_reset(&a->mem);
    memset(a->messages, 0, sizeof(a->messages));
    a->at = 0;
    for (size_t i = 0; i < AHEAD; i++)
        asks[i] = (struct nats_message){
            .subject =
                bytes_str(arena_printf(&a->mem, "$JS.API.STREAM.MSG.GET.%s", r->order->name)),
            .payload = bytes_str(arena_printf(&a->mem, "{\"seq\":%" PRIu64 "}", r->seq + i))};
    (void)nats_request_all(r->b->nats, asks, AHEAD, take_ahead, a, clock_now_us() + AHEAD_US);
}

/* Delivers the next message without consuming it. */
static int look(struct receiver *r)
{
    struct ahead *a = &r->ahead;
    struct bus_stored m;

    if (r->in_a_row >= IN_A_ROW && (a->at == AHEAD || r->in_a_row == IN_A_ROW))
        read_ahead(r);
    if (r->in_a_row >= IN_A_ROW && a->messages[a->at].seq == r->seq) {
        r->seq++;
        r->in_a_row++;
        return r->order->deliver(r->order->user, &a->messages[a->at++], 0);
    }
    int found = bus_stored_next(r->b, &m, r->order->name, r->seq, ">", r->b->conn->mem);

    r->in_a_row = !found && m.seq == r->seq && r->in_a_row < IN_A_ROW ? r->in_a_row + 1 : 0;
    if (found)
        return found == BUS_NONE ? RECEIVE_NONE : KITH_FAILED;
    r->seq = m.seq + 1;
    return r->order->deliver(r->order->user, &m, 0);
}

/* Waits until the server confirms the acknowledgement, so that the message is not redelivered. */
static int acknowledge(struct bus_link *b, struct bytes reply)
{
    struct buf to = {0};
    struct nats_frame f;

    buf_append(&to, reply.data, reply.len);
    int status = bus_request(
        b, (struct nats_message){.subject = buf_bytes(&to), .payload = bytes_str("+ACK")}, &f,
        nats_request);

    buf_deinit(&to);
    return status;
}

static int deliver_taken(struct receiver *r, const struct nats_frame *f)
{
    struct nats_delivery d = {0};
    struct buf reply = {0};

    if (!nats_delivery_read(&d, f->reply))
        return kith_failed("the message bus: a message without a way to acknowledge it");
    struct rfc3339 time = rfc3339_text(d.at_ms);
    int status = r->order->deliver(r->order->user,
                                   &(struct bus_stored){.subject = f->subject,
                                                        .payload = f->payload,
                                                        .headers = nats_frame_lines(f->headers),
                                                        .seq = d.seq,
                                                        .time = bytes_str(time.s)},
                                   d.tries);

    buf_append(&reply, f->reply.data, f->reply.len);
    if (status == KITH_DONE)
        status = acknowledge(r->b, buf_bytes(&reply));
    buf_deinit(&reply);
    return status;
}

/* Consumes the next message of one priority. No other worker gets it, and it is removed once delivered. */
static int take_of(struct receiver *r, size_t rank)
{
    struct nats_frame f;
    struct buf subject = {0};

    buf_printf(&subject, "$JS.API.CONSUMER.MSG.NEXT.%s." BUS_WORKERS "%s", r->order->name,
               bus_rank_end(rank));
    int status =
        bus_request(r->b,
                    (struct nats_message){.subject = buf_bytes(&subject),
                                          .payload = bytes_str("{\"batch\":1,\"no_wait\":true}")},
                    &f, nats_pull);

    buf_deinit(&subject);
    if (status)
        return status;
    switch (nats_frame_status(&f)) {
    case 0:
        return deliver_taken(r, &f);
    case 404: /* No messages. */
    case 408:
    case 409: /* The leader changed. */
        return RECEIVE_NONE;
    default:
        return kith_failed("%s: the message bus refuses to deliver messages (%u)", r->order->name,
                           nats_frame_status(&f));
    }
}

/* Tries the highest priority first. One time in eight it starts with a lower one, to prevent starvation. */
static int take(struct receiver *r)
{
    if (!r->ranked)
        return take_of(r, BUS_RANKS / 2);
    size_t first = randombytes_uniform(8) ? 0 : 1 + randombytes_uniform(BUS_RANKS - 1);
    int status = take_of(r, first);

    for (size_t i = 0; status == RECEIVE_NONE && i < BUS_RANKS; i++) {
        if (i != first)
            status = take_of(r, i);
    }
    return status;
}

static int receive_all(struct receiver *r, int (*next)(struct receiver *r))
{
    for (;;) {
        bus_renew(r->b);
        int status = next(r);

        arena_reset(r->b->conn->mem);
        if (status == KITH_DONE && r->left != 1) {
            r->left -= r->left > 0;
            if (!r->order->waits || clock_now_us() < r->order->until_us)
                continue;
            status = RECEIVE_NONE;
        }
        if (status != RECEIVE_NONE)
            return status;
        if (!r->order->waits)
            return KITH_DONE;
        if (clock_now_us() >= r->order->until_us)
            return r->left ? kith_failed("%llu of the messages did not arrive within the timeout",
                                         (unsigned long long)r->left)
                           : KITH_DONE;
        ask_pause();
    }
}

/* Fails unless the queue or stream exists. */
static int check_there(struct bus_link *b, const char *name, bool queue, bool *ranked)
{
    struct bus_refusal refusal;
    char what[200];

    snprintf(what, sizeof(what), queue ? "CONSUMER.INFO.%s." BUS_WORKERS : "STREAM.INFO.%s", name);
    json_t *info = bus_try(b, what, NULL, &refusal);

    *ranked = json_object_get(json_object_get(info, "config"), "filter_subject") != NULL;
    json_decref(info);
    if (info || !refusal.code)
        return info ? KITH_DONE : KITH_FAILED;
    if (refusal.code == 404 && bus_growing_told(b, bytes_str(name)))
        return KITH_FAILED;
    if (refusal.code == 404 && strchr(name, '@'))
        return kith_failed(
            queue
                ? "%s belongs to another cluster, and only that cluster's workers consume it: "
                  "omit --ack"
                : "there is no %s here: the other cluster has to export it, with `kith bridge export`",
            name);
    if (refusal.code == 404 && queue)
        return kith_failed("there is no queue %s; to read a stream, omit --ack", name);
    return refusal.code == 404 ? kith_failed("there is no queue or stream %s", name)
                               : kith_failed("%s: %s", name, refusal.text);
}

int bus_receive(struct bus_link *b, const struct bus_receiving *order)
{
    struct receiver r = {.b = b, .order = order, .left = order->count};
    int status = check_there(b, order->name, order->consumes, &r.ranked);

    b->end_us = order->waits ? order->until_us : 0;
    if (status == KITH_DONE)
        status = receive_all(&r, order->consumes ? take : look);
    arena_deinit(&r.ahead.mem);
    return status;
}
