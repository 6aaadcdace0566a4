/*
 * Delayed messages: a message to later.SUBJECT with the header `Later-After: 10m` is forwarded to SUBJECT after that
 * time. The stream BUS_LATER stores it, and the servers keep the timer: a message that is not due gets a NAK with the
 * remaining delay. So this process holds no state that a crash could lose.
 *
 * If the target queue is full or missing, forwarding is retried for several minutes. Then the message becomes a dead
 * letter.
 */
#include "addons/bus/queues/bus_later.h"

#include "formats/spec/units.h"

#include <stdio.h>
#include <string.h>

#define ATTEMPTS_MAX 100
#define RETRY_NS     INT64_C(5000000000)
#define LATER_PREFIX "later."

static void send_ack(struct later *l, struct bytes ack, const char *text)
{
    nats_post(l->link, (struct nats_message){.subject = ack, .payload = bytes_str(text)},
              /* token= */ 0);
}

static void send_nak(struct later *l, struct bytes ack, int64_t delay_ns)
{
    char text[64];

    snprintf(text, sizeof(text), "-NAK {\"delay\": %lld}", (long long)delay_ns);
    send_ack(l, ack, text);
}

/* Returns false if the header is not a duration. Without the header, the delay is 0. */
static bool read_delay(int64_t *ret_us, struct bytes headers)
{
    struct bytes after = nats_frame_header(headers, "Later-After");

    *ret_us = 0;
    return !after.len || units_parse_duration_us(after, ret_us) == 0;
}

/* Forwards the message to its subject or, if `dead` gives a reason, to the dead letters. */
static void forward_message(struct later *l, const struct nats_frame *f, const char *dead)
{
    size_t at = 0, prefix_len = sizeof(LATER_PREFIX) - 1;
    struct bytes subject = bytes_of(f->subject.data + prefix_len, f->subject.len - prefix_len);
    struct buf headers = {0}, to = {0};
    struct nats_delivery d;

    while (l->inflight[at].token)
        at++;
    nats_delivery_read(&d, f->reply);
    bus_headers_copy(&headers, nats_frame_lines(f->headers));
    buf_printf(&headers, "Nats-Msg-Id: later/%llu\r\n", (unsigned long long)d.seq);
    if (dead)
        buf_printf(&headers, "Dead-Subject: " BYTES_FMT "\r\nDead-Reason: %s\r\n",
                   BYTES_ARG(subject), dead);
    buf_printf(&to, "%s" BYTES_FMT, dead ? "dead." BUS_LATER "." BUS_WORKERS "." : "",
               BYTES_ARG(subject));
    snprintf(l->inflight[at].ack, sizeof(l->inflight[at].ack), BYTES_FMT, BYTES_ARG(f->reply));
    l->inflight[at].token = ++l->token_counter * LATER_INFLIGHT_MAX + at;
    l->inflight_n++;
    nats_post(l->link,
              (struct nats_message){
                  .subject = buf_bytes(&to), .headers = buf_bytes(&headers), .payload = f->payload},
              l->inflight[at].token);
    buf_deinit(&headers);
    buf_deinit(&to);
}

/* Acknowledges the original if a stream stored the forwarded message, and otherwise schedules a retry. */
static void on_publish_ack(struct later *l, uint64_t token, const struct nats_frame *f)
{
    struct later_inflight *entry = &l->inflight[token % LATER_INFLIGHT_MAX];
    struct bus_refusal refusal;

    if (entry->token != token)
        return;
    json_t *stored = bus_parse_response(f->payload, &refusal);

    if (stored)
        send_ack(l, bytes_str(entry->ack), "+ACK");
    else
        send_nak(l, bytes_str(entry->ack), RETRY_NS);
    json_decref(stored);
    entry->token = 0;
    l->inflight_n--;
}

static void on_delivery(struct later *l, const struct nats_frame *f, const struct nats_delivery *d)
{
    int64_t delay_us;

    if (!read_delay(&delay_us, nats_frame_lines(f->headers))) {
        forward_message(l, f, "Later-After is not a duration such as 10m");
        return;
    }
    int64_t left_ms = delay_us ? d->at_ms + delay_us / KITH_MS - clock_wall_us() / KITH_MS : 0;

    if (left_ms > 0)
        send_nak(l, f->reply, left_ms * 1000 * 1000);
    else
        forward_message(
            l, f,
            d->tries > ATTEMPTS_MAX ? "no queue or stream accepted it for several minutes" : NULL);
}

void later_on_frame(struct later *l, const struct nats_frame *f)
{
    struct nats_delivery d;
    uint64_t token;

    if (nats_parse_token(l->link, f, &token)) {
        if (!bus_pull_on_reply(&l->pull, token))
            on_publish_ack(l, token, f);
    } else if (nats_delivery_read(&d, f->reply) && bus_pull_on_message(&l->pull)) {
        on_delivery(l, f, &d);
    }
}

void later_pull_more(struct later *l)
{
    if (!bus_pull_is_pending(&l->pull) && LATER_INFLIGHT_MAX - l->inflight_n >= LATER_PULL_BATCH)
        bus_pull_send(&l->pull, l->link, BUS_LATER, LATER_PULL_BATCH,
                      ++l->token_counter * LATER_INFLIGHT_MAX);
}

void later_reset(struct later *l)
{
    struct nats *link = l->link;
    uint64_t token_counter = l->token_counter;

    memset(l, 0, sizeof(*l));
    l->link = link;
    l->token_counter = token_counter;
}
