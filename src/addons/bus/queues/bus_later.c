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

#define TRIES    100
#define AGAIN_NS INT64_C(5000000000)
#define OUT      "later."

static void answer(struct later *t, struct bytes ack, const char *text)
{
    nats_post(t->link, (struct nats_message){.subject = ack, .payload = bytes_str(text)},
              /* token= */ 0);
}

static void refuse(struct later *t, struct bytes ack, int64_t delay_ns)
{
    char text[64];

    snprintf(text, sizeof(text), "-NAK {\"delay\": %lld}", (long long)delay_ns);
    answer(t, ack, text);
}

/* Returns false if the header is not a duration. Without the header, the delay is 0. */
static bool read_delay(int64_t *ret_us, struct bytes headers)
{
    struct bytes after = nats_frame_header(headers, "Later-After");

    *ret_us = 0;
    return !after.len || units_duration_us(after, ret_us) == 0;
}

/* Forwards the message to its subject or, if `dead` gives a reason, to the dead letters. */
static void pass_on(struct later *t, const struct nats_frame *f, const char *dead)
{
    size_t at = 0, out = sizeof(OUT) - 1;
    struct bytes subject = bytes_of(f->subject.data + out, f->subject.len - out);
    struct buf headers = {0}, to = {0};
    struct nats_delivery d;

    while (t->places[at].token)
        at++;
    nats_delivery_read(&d, f->reply);
    bus_headers_copy(&headers, nats_frame_lines(f->headers));
    buf_printf(&headers, "Nats-Msg-Id: later/%llu\r\n", (unsigned long long)d.seq);
    if (dead)
        buf_printf(&headers, "Dead-Subject: " BYTES_FMT "\r\nDead-Reason: %s\r\n",
                   BYTES_ARG(subject), dead);
    buf_printf(&to, "%s" BYTES_FMT, dead ? "dead." BUS_LATER "." BUS_WORKERS "." : "",
               BYTES_ARG(subject));
    snprintf(t->places[at].ack, sizeof(t->places[at].ack), BYTES_FMT, BYTES_ARG(f->reply));
    t->places[at].token = ++t->rounds * LATER_PLACES + at;
    t->n++;
    nats_post(t->link,
              (struct nats_message){
                  .subject = buf_bytes(&to), .headers = buf_bytes(&headers), .payload = f->payload},
              t->places[at].token);
    buf_deinit(&headers);
    buf_deinit(&to);
}

/* Acknowledges the original if a stream stored the forwarded message, and otherwise schedules a retry. */
static void take_answer(struct later *t, uint64_t token, const struct nats_frame *f)
{
    struct later_place *place = &t->places[token % LATER_PLACES];
    struct bus_refusal refusal;

    if (place->token != token)
        return;
    json_t *kept = bus_accept(f->payload, &refusal);

    if (kept)
        answer(t, bytes_str(place->ack), "+ACK");
    else
        refuse(t, bytes_str(place->ack), AGAIN_NS);
    json_decref(kept);
    place->token = 0;
    t->n--;
}

static void take_message(struct later *t, const struct nats_frame *f, const struct nats_delivery *d)
{
    int64_t delay_us;

    if (!read_delay(&delay_us, nats_frame_lines(f->headers))) {
        pass_on(t, f, "Later-After is not a duration such as 10m");
        return;
    }
    int64_t left_ms = delay_us ? d->at_ms + delay_us / KITH_MS - clock_wall_us() / KITH_MS : 0;

    if (left_ms > 0)
        refuse(t, f->reply, left_ms * 1000 * 1000);
    else
        pass_on(t, f,
                d->tries > TRIES ? "no queue or stream accepted it for several minutes" : NULL);
}

void later_take(struct later *t, const struct nats_frame *f)
{
    struct nats_delivery d;
    uint64_t token;

    if (nats_token(t->link, f, &token)) {
        if (!bus_pull_ends(&t->pull, token))
            take_answer(t, token, f);
    } else if (nats_delivery_read(&d, f->reply) && bus_pull_counts(&t->pull)) {
        take_message(t, f, &d);
    }
}

void later_ask(struct later *t)
{
    if (!bus_pull_is_out(&t->pull) && LATER_PLACES - t->n >= LATER_PULL)
        bus_pull_ask(&t->pull, t->link, BUS_LATER, LATER_PULL, ++t->rounds * LATER_PLACES);
}

void later_forget(struct later *t)
{
    struct nats *link = t->link;
    uint64_t rounds = t->rounds;

    memset(t, 0, sizeof(*t));
    t->link = link;
    t->rounds = rounds;
}
