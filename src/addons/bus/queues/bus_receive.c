#include "addons/bus/queues/bus_receive.h"
#include "addons/bus/queues/bus_streams.h"
#include "formats/view/rfc3339.h"

#include <inttypes.h>
#include <sodium.h>
#include <stdio.h>
#include <string.h>

#define READ_AHEAD            16 /* Messages per read-ahead; a server drops a client that is 64 MB behind. */
#define READ_AHEAD_AFTER      3 /* Consecutive messages after which read-ahead starts. */
#define READ_AHEAD_TIMEOUT_US (2 * KITH_SEC)

struct prefetch {
    struct arena mem;
    struct bus_stored messages[READ_AHEAD]; /* `seq` is 0 if the message did not arrive. */
    size_t at;
};

struct receiver {
    struct bus_link *b;
    const struct bus_receive_options *options;
    uint64_t remaining; /* Remainder of the count. */
    uint64_t seq;       /* The next sequence number to read. */
    bool ranked;        /* the queue has priorities */
    uint64_t in_a_row;  /* Consecutive messages that were available immediately. */
    struct prefetch ahead;
};

enum { RECEIVE_NONE = -1 }; /* In addition to the exit statuses: no message is available now. */

static void on_prefetched(void *arg, size_t i, const struct nats_frame *f)
{
    struct prefetch *pf = arg;

    (void)bus_stored_parse(&pf->messages[i], f, &pf->mem);
}

/* Prefetches the next sequence numbers, because single requests are bound by latency. At the first missing message,
 * peek_next() falls back to single requests. */
static void read_ahead(struct receiver *r)
{
    struct prefetch *pf = &r->ahead;
    struct nats_message requests[READ_AHEAD];

    arena_reset(&pf->mem);
    memset(pf->messages, 0, sizeof(pf->messages));
    pf->at = 0;
    for (size_t i = 0; i < READ_AHEAD; i++)
        requests[i] = (struct nats_message){
            .subject =
                bytes_str(arena_printf(&pf->mem, "$JS.API.STREAM.MSG.GET.%s", r->options->name)),
            .payload = bytes_str(arena_printf(&pf->mem, "{\"seq\":%" PRIu64 "}", r->seq + i))};
    (void)nats_request_all(r->b->nats, requests, READ_AHEAD, on_prefetched, pf,
                           clock_now_us() + READ_AHEAD_TIMEOUT_US);
}

/* Delivers the next message without consuming it. */
static int peek_next(struct receiver *r)
{
    struct prefetch *pf = &r->ahead;
    struct bus_stored m;

    if (r->in_a_row >= READ_AHEAD_AFTER &&
        (pf->at == READ_AHEAD || r->in_a_row == READ_AHEAD_AFTER))
        read_ahead(r);
    if (r->in_a_row >= READ_AHEAD_AFTER && pf->messages[pf->at].seq == r->seq) {
        r->seq++;
        r->in_a_row++;
        return r->options->deliver(r->options->user, &pf->messages[pf->at++], 0);
    }
    int found = bus_stored_next(r->b, &m, r->options->name, r->seq, ">", r->b->conn->mem);

    r->in_a_row = !found && m.seq == r->seq && r->in_a_row < READ_AHEAD_AFTER ? r->in_a_row + 1 : 0;
    if (found)
        return found == BUS_NONE ? RECEIVE_NONE : KITH_FAILED;
    r->seq = m.seq + 1;
    return r->options->deliver(r->options->user, &m, 0);
}

/* Waits until the server confirms the acknowledgement, so that the message is not redelivered. */
static int ack_message(struct bus_link *b, struct bytes reply)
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

static int deliver_and_ack(struct receiver *r, const struct nats_frame *f)
{
    struct nats_delivery d = {0};
    struct buf reply = {0};

    if (!nats_delivery_read(&d, f->reply))
        return kith_failed("the message bus: a message without a way to acknowledge it");
    struct rfc3339 time = rfc3339_text(d.at_ms);
    int status = r->options->deliver(r->options->user,
                                     &(struct bus_stored){.subject = f->subject,
                                                          .payload = f->payload,
                                                          .headers = nats_frame_lines(f->headers),
                                                          .seq = d.seq,
                                                          .time = bytes_str(time.s)},
                                     d.tries);

    buf_append(&reply, f->reply.data, f->reply.len);
    if (status == KITH_DONE)
        status = ack_message(r->b, buf_bytes(&reply));
    buf_deinit(&reply);
    return status;
}

/* Consumes the next message of one priority. No other worker gets it, and it is removed once delivered. */
static int consume_rank(struct receiver *r, size_t rank)
{
    struct nats_frame f;
    struct buf subject = {0};

    buf_printf(&subject, "$JS.API.CONSUMER.MSG.NEXT.%s." BUS_WORKERS "%s", r->options->name,
               bus_rank_suffix(rank));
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
        return deliver_and_ack(r, &f);
    case 404: /* No messages. */
    case 408:
    case 409: /* The leader changed. */
        return RECEIVE_NONE;
    default:
        return kith_failed("%s: the message bus refuses to deliver messages (%u)", r->options->name,
                           nats_frame_status(&f));
    }
}

/* Tries the highest priority first. One time in eight it starts with a lower one, to prevent starvation. */
static int consume_next(struct receiver *r)
{
    if (!r->ranked)
        return consume_rank(r, BUS_RANKS / 2);
    size_t first = randombytes_uniform(8) ? 0 : 1 + randombytes_uniform(BUS_RANKS - 1);
    int status = consume_rank(r, first);

    for (size_t i = 0; status == RECEIVE_NONE && i < BUS_RANKS; i++) {
        if (i != first)
            status = consume_rank(r, i);
    }
    return status;
}

static int receive_all(struct receiver *r, int (*next)(struct receiver *r))
{
    for (;;) {
        bus_reset_deadline(r->b);
        int status = next(r);

        arena_reset(r->b->conn->mem);
        if (status == KITH_DONE && r->remaining != 1) {
            r->remaining -= r->remaining > 0;
            if (!r->options->waits || clock_now_us() < r->options->until_us)
                continue;
            status = RECEIVE_NONE;
        }
        if (status != RECEIVE_NONE)
            return status;
        if (!r->options->waits)
            return KITH_DONE;
        if (clock_now_us() >= r->options->until_us)
            return r->remaining
                       ? kith_failed("%llu of the messages did not arrive within the timeout",
                                     (unsigned long long)r->remaining)
                       : KITH_DONE;
        connection_pause();
    }
}

/* Fails unless the queue or stream exists. */
static int check_exists(struct bus_link *b, const char *name, bool queue, bool *ranked)
{
    struct bus_refusal refusal;
    char what[200];

    snprintf(what, sizeof(what), queue ? "CONSUMER.INFO.%s." BUS_WORKERS : "STREAM.INFO.%s", name);
    json_t *info = bus_api_try(b, what, NULL, &refusal);

    *ranked = json_object_get(json_object_get(info, "config"), "filter_subject") != NULL;
    json_decref(info);
    if (info || !refusal.code)
        return info ? KITH_DONE : KITH_FAILED;
    if (refusal.code == 404 && bus_report_if_growing(b, bytes_str(name)))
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

int bus_receive(struct bus_link *b, const struct bus_receive_options *options)
{
    struct receiver r = {.b = b, .options = options, .remaining = options->count};
    int status = check_exists(b, options->name, options->consumes, &r.ranked);

    b->wait_end_us = options->waits ? options->until_us : 0;
    if (status == KITH_DONE)
        status = receive_all(&r, options->consumes ? consume_next : peek_next);
    arena_deinit(&r.ahead.mem);
    return status;
}
