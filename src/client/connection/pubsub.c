#include "client/connection/pubsub.h"

#include "lib/base/mem.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

/* A batch is sent once it exceeds this size, far below the frame limit. */
#define BATCH_BYTES (1u << 20)
#define READ_BYTES  65536u

/* ---- publish ---- */

struct batch { /* the messages of one request */
    const struct pubsub_source *source;
    struct bytes payloads[PUBLISH_PAYLOADS_MAX_ITEMS];
    uint32_t n;
    size_t bytes;
    struct pubsub_totals totals;
};

static int send_batch(struct connection *conn, struct batch *b)
{
    struct publish request = {.topic = bytes_str(b->source->topic),
                              .payloads = b->payloads,
                              .payloads_n = b->n,
                              .priority = b->source->priority};
    int status = KITH_DONE;
    const struct published *response =
        b->n > 0 ? connection_request(conn, WIRE_PUBLISH, &request, WIRE_PUBLISHED, &status) : NULL;

    if (response) {
        b->totals.accepted += response->accepted;
        b->totals.dropped += response->dropped;
        b->totals.peers = response->peers;
        b->totals.local = response->local;
    }
    for (uint32_t i = 0; i < b->n; i++)
        mem_free((void *)(uintptr_t)b->payloads[i].data);
    b->n = 0;
    b->bytes = 0;
    arena_reset(conn->mem);
    return status;
}

/* Takes ownership of `data`. */
static int add_message(struct connection *conn, struct batch *b, void *data, size_t len)
{
    if (len > PUBLISH_PAYLOADS_MAX) {
        mem_free(data);
        return kith_failed("a message of %zu bytes is too large: the limit is %u", len,
                           PUBLISH_PAYLOADS_MAX);
    }
    b->payloads[b->n++] = bytes_of(data, len);
    b->bytes += len;
    if (b->n == PUBLISH_PAYLOADS_MAX_ITEMS || b->bytes > BATCH_BYTES)
        return send_batch(conn, b);
    return KITH_DONE;
}

static int add_stdin(struct connection *conn, struct batch *b)
{
    size_t capacity = PUBLISH_PAYLOADS_MAX + 1, len = 0, got;
    uint8_t *data = mem_alloc(capacity);

    while (len < capacity && (got = fread(data + len, 1, capacity - len, stdin)) > 0)
        len += got;
    if (ferror(stdin)) {
        mem_free(data);
        return kith_failed("cannot read the message: %s", strerror(errno));
    }
    return add_message(conn, b, data, len);
}

/* Moves the complete lines from `text` to the batch. */
static int add_whole_lines(struct connection *conn, struct batch *b, struct buf *text)
{
    size_t at = 0;
    const uint8_t *end;
    int status = KITH_DONE;

    while (status == KITH_DONE && (end = memchr(text->data + at, '\n', text->len - at))) {
        size_t len = (size_t)(end - text->data) - at;

        status = add_message(conn, b, mem_copy(text->data + at, len), len);
        at += len + 1;
    }
    memmove(text->data, text->data + at, text->len - at);
    text->len -= at;
    if (status == KITH_DONE && text->len > PUBLISH_PAYLOADS_MAX)
        return kith_failed("a line is too long: the limit for a message is %u bytes",
                           PUBLISH_PAYLOADS_MAX);
    return status;
}

/* Sends the lines of each read before the next read, which may block. */
static int add_lines(struct connection *conn, struct batch *b)
{
    struct buf text = {0};
    ssize_t got = 1;
    int status = KITH_DONE;

    while (status == KITH_DONE && got != 0) {
        buf_reserve(&text, READ_BYTES);
        got = read(STDIN_FILENO, text.data + text.len, READ_BYTES);
        if (got < 0 && errno != EINTR)
            status = kith_failed("cannot read standard input: %s", strerror(errno));
        if (got <= 0)
            continue;
        text.len += (size_t)got;
        status = add_whole_lines(conn, b, &text);
        if (status == KITH_DONE)
            status = send_batch(conn, b);
    }
    if (status == KITH_DONE && text.len > 0) /* a final line without a newline */
        status = add_message(conn, b, mem_copy(text.data, text.len), text.len);
    buf_deinit(&text);
    return status;
}

int pubsub_publish(struct connection *conn, const struct pubsub_source *source,
                   struct pubsub_totals *ret)
{
    const char *text = source->text;
    struct batch batch = {.source = source};
    int status = source->lines ? add_lines(conn, &batch)
                 : !text       ? add_stdin(conn, &batch)
                         : add_message(conn, &batch, mem_copy(text, strlen(text)), strlen(text));

    if (status == KITH_DONE)
        status = send_batch(conn, &batch);
    for (uint32_t i = 0; i < batch.n; i++)
        mem_free((void *)(uintptr_t)batch.payloads[i].data);
    *ret = batch.totals;
    return status;
}

/* ---- subscribe ---- */

#define LEASE_MS  10000
#define RENEW_MS  3000
#define ACK_EVERY 256 /* messages; a quarter of the host's flow control window */

struct stream {
    const struct pubsub_subscriber *subscriber;
    struct subscribe request;
    struct bytes patterns[SUBSCRIBE_PATTERNS_MAX_ITEMS];
    uint64_t received, acked; /* message counts */
    uint64_t dropped;
    uint64_t remaining; /* messages still to deliver; 0 for no limit */
    bool ended;
};

static int deliver_messages(struct stream *s, const struct delivery *d)
{
    struct delivery wanted = *d;

    if (s->remaining > 0 && wanted.messages_n >= s->remaining) {
        wanted.messages_n = (uint32_t)s->remaining;
        s->ended = true;
    }
    if (s->remaining > 0)
        s->remaining -= wanted.messages_n;
    s->received += d->messages_n;
    if (d->dropped > s->dropped)
        kith_progress("kith: %llu messages were dropped because they were not read in time",
                      (unsigned long long)(d->dropped - s->dropped));
    s->dropped = d->dropped;
    return s->subscriber->deliver(s->subscriber->user, &wanted);
}

static int handle_frame(struct connection *conn, struct stream *s, const struct conn_result *res)
{
    if (res->kind == WIRE_FAILED)
        return kith_failed(BYTES_FMT, BYTES_ARG(((const struct failed *)res->response)->text));
    if (res->kind != WIRE_DELIVERY)
        return KITH_DONE; /* the response to a renewal */
    const struct delivery *d = res->response;

    if (d->subscription != s->request.subscription)
        return KITH_DONE;
    int status = deliver_messages(s, d);

    if (s->received - s->acked >= ACK_EVERY) {
        connection_send(
            conn, WIRE_DELIVERY_ACK,
            &(struct delivery_ack){.subscription = d->subscription, .count = s->received});
        s->acked = s->received;
    }
    return status;
}

/* The subscription and its counters are lost with the connection. Retries until a host accepts it again. */
static int subscribe_again(struct connection *conn, struct stream *s, kith_time end_us)
{
    struct conn_result res = {0};

    kith_progress("kith: lost the connection to the host; reconnecting, and messages published "
                  "meanwhile are lost");
    while (clock_now_us() < end_us) {
        connection_close(conn);
        connection_pause();
        res = connection_try(conn, WIRE_SUBSCRIBE, &s->request, LEASE_MS);
        if (res.result == KITH_CLIENT_OK && res.kind == WIRE_SUBSCRIBED) {
            kith_progress("kith: subscribed again");
            s->received = s->acked = s->dropped = 0;
            return KITH_DONE;
        }
        if (res.result != KITH_CLIENT_OK && res.result != KITH_CLIENT_UNREACHABLE &&
            res.result != KITH_CLIENT_TIMEOUT)
            return kith_failed("%s", kith_client_why(conn->client));
        arena_reset(conn->mem);
    }
    return kith_failed("the host did not come back within the timeout");
}

static int timeout_status(const struct stream *s)
{
    return s->remaining > 0 ? kith_failed("%llu of the messages did not arrive within the timeout",
                                          (unsigned long long)s->remaining)
                            : KITH_DONE;
}

/* Runs until the count is reached, the timeout expires or an error occurs. */
static int receive_loop(struct connection *conn, struct stream *s)
{
    kith_time end_us = s->subscriber->timeout_ms >= 0
                           ? clock_now_us() + s->subscriber->timeout_ms * KITH_MS
                           : KITH_NEVER;
    kith_time renew_us = clock_now_us() + RENEW_MS * KITH_MS;
    int status = KITH_DONE;

    while (status == KITH_DONE && !s->ended) {
        struct conn_result res = connection_receive(conn, kith_time_min(renew_us, end_us));

        if (res.result == KITH_CLIENT_OK)
            status = handle_frame(conn, s, &res);
        else if (res.result == KITH_CLIENT_UNREACHABLE)
            status = subscribe_again(conn, s, end_us);
        else if (res.result != KITH_CLIENT_TIMEOUT)
            return kith_failed("%s", kith_client_why(conn->client));
        arena_reset(conn->mem);
        if (status == KITH_DONE && clock_now_us() >= end_us && !s->ended)
            return timeout_status(s);
        if (clock_now_us() >= renew_us) {
            connection_send(conn, WIRE_SUBSCRIBE, &s->request);
            renew_us = clock_now_us() + RENEW_MS * KITH_MS;
        }
    }
    return status;
}

int pubsub_subscribe(struct connection *conn, const struct pubsub_subscriber *subscriber)
{
    struct stream s = {.subscriber = subscriber, .remaining = subscriber->count};
    int status;

    assert(subscriber->patterns_n <= SUBSCRIBE_PATTERNS_MAX_ITEMS);
    for (uint32_t i = 0; i < subscriber->patterns_n; i++)
        s.patterns[i] = bytes_str(subscriber->patterns[i]);
    s.request = (struct subscribe){.subscription = 1,
                                   .patterns = s.patterns,
                                   .patterns_n = subscriber->patterns_n,
                                   .lease_ms = LEASE_MS};
    if (!connection_request(conn, WIRE_SUBSCRIBE, &s.request, WIRE_SUBSCRIBED, &status))
        return status;
    if (subscriber->greeting)
        kith_progress("%s", subscriber->greeting);
    status = receive_loop(conn, &s);
    connection_send(conn, WIRE_UNSUBSCRIBE,
                    &(struct unsubscribe){.subscription = s.request.subscription});
    return status;
}
