/*
 * Reads a rule's input. The consumer exists on only one server and may be lost: when it times out or disappears, a new
 * one is created, and messages that it delivers again are skipped.
 */
#include "addons/bus/rules/daemon/bus_rule.h"

#define PULL_GRACE_US (2 * KITH_SEC)  /* Grace period after a pull should have expired. */
#define OPEN_RETRY_US (10 * KITH_SEC) /* For a missing stream. */

bool rule_position_covers(struct rule_position position, const struct nats_delivery *d)
{
    return d->seq <= position.seq && d->at_ms <= position.at_ms;
}

/* A stream that ends before the position was recreated, or this replica lags. Reading then resumes by time. */
static struct bus_start_position choose_start(struct rule_position position, uint64_t last,
                                              int64_t from_ms)
{
    if (!position.seq)
        return (struct bus_start_position){.at_ms = from_ms, .all = true};
    if (position.seq > last)
        return (struct bus_start_position){.at_ms = position.at_ms + 1};
    return (struct bus_start_position){.seq = position.seq + 1};
}

static void open_tap(struct rule_source *s, struct bus_link *b)
{
    char stream[sizeof(s->tap.stream)];
    uint64_t last = 0;

    bus_reset_deadline(b);
    s->token = 0;
    s->due_us = clock_now_us() + OPEN_RETRY_US;
    s->is_open = bus_rule_find_stream(b, stream, sizeof(stream), bytes_str(s->subject), &last) ==
                     KITH_DONE &&
                 bus_tap_open(b, &s->tap, stream, s->subject,
                              choose_start(s->position, last, s->from_ms)) == KITH_DONE;
}

static void close_tap(struct rule_source *s)
{
    s->is_open = false;
    s->token = 0;
    s->due_us = 0;
}

kith_time rule_source_pull(struct rule_source *s, struct rule_input *input, struct bus_link *b,
                           size_t batch, int64_t waits_ms)
{
    if (s->token && s->due_us <= input->read_us)
        close_tap(s);
    if (!s->is_open && s->due_us <= clock_now_us())
        open_tap(s, b);
    if (s->is_open && !s->token) {
        s->token = ++input->last_token;
        s->remaining = batch;
        s->due_us = clock_now_us() + waits_ms * KITH_MS + PULL_GRACE_US;
        bus_tap_pull(&s->tap, input->link.nats, batch, waits_ms, s->token);
        /* Send now, because the timeout has started. */
        nats_flush(input->link.nats, /* until_us= */ 0);
    }
    return s->due_us;
}

/* A pull ends without a status once all requested messages have arrived. */
bool rule_source_on_message(struct rule_source *s, const struct nats_frame *f,
                            struct nats_delivery *ret)
{
    if (!s->is_open || !bus_tap_is_delivery(&s->tap, f, ret))
        return false;
    if (s->remaining && --s->remaining == 0)
        s->token = 0;
    s->last_contact_ms = clock_wall_us() / KITH_MS;
    return true;
}

bool rule_source_on_status(struct rule_source *s, uint64_t token, const struct nats_frame *f)
{
    unsigned status = nats_frame_status(f);

    if (s->token != token)
        return false;
    s->token = 0;
    if (status == 404 || status == 408) { /* No more messages for now. */
        s->last_contact_ms = clock_wall_us() / KITH_MS;
    } else {
        close_tap(s);
        s->due_us = clock_now_us() + KITH_SEC; /* Avoid retrying in a tight loop. */
    }
    return true;
}
