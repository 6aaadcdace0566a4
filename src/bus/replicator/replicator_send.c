/* The end of a lane that has the messages (bus_shovel.h). */
#include "bus/replicator/bus_shovel.h"
#include "cmd/kith/ask.h"

#include <stdio.h>
#include <string.h>

/* For new messages it looks again soon after there were some, and then less and less often. */
#define LOOK_MIN   (20 * KITH_MS)
#define LOOK_MAX   (400 * KITH_MS)
#define GONE_US    (200 * KITH_MS) /* what workers have done is told so often at most */
#define FULL_US    (500 * KITH_MS) /* the other end could not store all */
#define LOADED_MAX 4u      /* parcels with letters that are on their way at once, of all lanes */
#define HOLES_MAX  200000u /* in a queue, beyond which the servers are not asked to list them */

/* Its messages are removed here once they are there. */
static bool is_moved(const struct lane *l)
{
    return l->kind == PARCEL_LANE_QUEUE || l->kind == PARCEL_LANE_HANDOVER;
}

static uint64_t gone_count(const struct stream_info *is)
{
    return is->last_seq - is->messages;
}

static void post(struct shovel *s, struct lane *l, struct bridge_parcel parcel)
{
    parcel.number = ++s->number;
    parcel.origin = bytes_str(l->origin);
    l->sending.waits = true;
    l->sending.loaded = parcel.letters_n > 0;
    if (parcel.letters_n)
        l->sending.oldest = parcel.number;
    l->due_us = ask_now() + SHOVEL_AGAIN;
    shovel_post(s, l, parcel);
}

/* ---- asking how far the other end is ---- */

/* All before its first message, and the holes behind that. What has no room stays in the copy for now. */
static void list_gone(struct shovel *s, const struct lane *l, const struct stream_info *is,
                      struct bridge_parcel *ret)
{
    uint64_t *runs = arena_array(&s->mem, BRIDGE_PARCEL_GONE_MAX_ITEMS, sizeof(*runs));
    uint64_t before = is->first_seq ? is->first_seq - 1 : 0, holes = gone_count(is) - before;
    struct bus_refusal refusal;
    json_t *info = holes && holes <= HOLES_MAX
                       ? shovel_try(s, "STREAM.INFO", l->stream,
                                    json_pack("{s:b}", "deleted_details", 1), &refusal)
                       : NULL;
    const json_t *hole;
    uint32_t n = 2;
    size_t i;

    runs[1] = before;
    json_array_foreach(json_object_get(json_object_get(info, "state"), "deleted"), i, hole)
    {
        uint64_t seq = (uint64_t)json_integer_value(hole);

        if (seq == runs[n - 1] + 1) {
            runs[n - 1] = seq;
        } else if (seq > runs[n - 1] && n < BRIDGE_PARCEL_GONE_MAX_ITEMS) {
            runs[n++] = seq;
            runs[n++] = seq;
        }
    }
    json_decref(info);
    ret->gone = runs;
    ret->gone_n = n;
}

static void ask_how_far(struct shovel *s, struct lane *l, struct stream_info *is, bool drained)
{
    struct bridge_parcel parcel = {.shape = l->kind == PARCEL_LANE_QUEUE ? NULL : &is->shape,
                                   .seq = is->last_seq,
                                   .drained = drained};

    if (l->realm[0] && !shovel_workers(s, l->stream, &is->shape))
        return;
    if (l->kind == PARCEL_LANE_STANDBY)
        list_gone(s, l, is, &parcel);
    l->sending.told = gone_count(is);
    l->sending.asked_us = ask_now();
    if (drained && !l->sending.drained) {
        l->sending.oldest = s->number + 1;
        l->sending.sent_n = 0;
    }
    l->sending.drained = drained;
    post(s, l, parcel);
}

/* ---- letters ---- */

static bool is_crowded(const struct shovel *s)
{
    unsigned n = 0;

    for (const struct lane *l = s->lanes; l; l = l->next)
        n += l->sending.waits && l->sending.loaded && ask_now() < l->due_us;
    return n >= LOADED_MAX;
}

/* False: there are none. */
static bool send_letters(struct shovel *s, struct lane *l, const struct stream_info *is)
{
    struct parcel_letter *letters = arena_array(&s->mem, SHOVEL_LETTERS, sizeof(*letters));
    struct sending *x = &l->sending;
    uint64_t after = is_moved(l) ? 0 : x->seq;
    size_t skip = l->kind == PARCEL_LANE_QUEUE ? strlen(l->stream) : 0;

    if (!is->messages || after >= is->last_seq)
        return false;
    uint32_t n = shovel_read(s, l->stream, after, x->most ? x->most : SHOVEL_LETTERS, letters);

    for (x->sent_n = 0; x->sent_n < n; x->sent_n++) {
        struct parcel_letter *letter = &letters[x->sent_n];

        if (letter->left_out && is_moved(l)) {
            shovel_trouble(
                l, "a message of more than 1 MiB cannot be replicated, and blocks later messages");
            break;
        }
        if (bytes_starts(letter->subject, bytes_str(l->stream))) /* the rest is the same at home */
            letter->subject = bytes_of(letter->subject.data + skip, letter->subject.len - skip);
        x->sent[x->sent_n] = letter->seq;
    }
    if (x->sent_n)
        post(s, l,
             (struct bridge_parcel){.seq = after, .letters = letters, .letters_n = x->sent_n});
    return x->sent_n > 0;
}

/* ---- what is due ---- */

/* Whether this stream is the one that the lane is about, and is to be sent from. */
static bool is_source(struct shovel *s, struct lane *l, const struct stream_info *is)
{
    switch (l->kind) {
    case PARCEL_LANE_STREAM:
        return !is->queue;
    case PARCEL_LANE_QUEUE:
        l->over = !is->ours || is->kind != l->kind || !ulid_equal(&is->cluster, &l->cluster);
        return !l->over && !is->closed;
    case PARCEL_LANE_STANDBY:
        if (!is->queue)
            shovel_trouble(l, "this is a stream, and a realm supports only queues");
        return is->queue;
    default:
        return is->queue && shovel_is_marked(s, l) &&
               (is->closed || shovel_close(s, l, l->stream, /* closed= */ true));
    }
}

/* It has been closed for so long that nothing which a publisher was told is kept can still be on its way in. */
static bool is_drained(struct lane *l, const struct stream_info *is)
{
    if (!is->closed || !l->sending.closed_us)
        l->sending.closed_us = is->closed ? ask_now() : 0;
    return is->closed && !is->messages && ask_now() >= l->sending.closed_us + SHOVEL_AGAIN;
}

static bool is_news(const struct lane *l, const struct stream_info *is)
{
    const struct sending *x = &l->sending;

    return ask_now() >= x->asked_us + SHOVEL_BEAT ||
           (l->kind == PARCEL_LANE_STANDBY && gone_count(is) != x->told &&
            ask_now() >= x->asked_us + GONE_US);
}

static void go_on(struct shovel *s, struct lane *l, struct stream_info *is, bool drained)
{
    struct sending *x = &l->sending;
    bool asks = !x->known || x->waits || drained;

    /* Letters and news take turns, so that neither waits for the other one's end. */
    if (!asks && !(x->loaded && is_news(l, is))) {
        if (is_crowded(s) && is->messages) {
            l->due_us = ask_now() + LOOK_MIN;
            return;
        }
        if (send_letters(s, l, is)) {
            x->pause_us = 0;
            return;
        }
    }
    if (asks || is_news(l, is)) {
        ask_how_far(s, l, is, drained);
        return;
    }
    x->pause_us = kith_time_min(x->pause_us + x->pause_us / 2 + LOOK_MIN, LOOK_MAX);
    l->due_us = ask_now() + x->pause_us;
}

void shovel_send(struct shovel *s, struct lane *l)
{
    struct stream_info is;
    int r = shovel_info(s, l->stream, &is);

    l->due_us = ask_now() + SHOVEL_AGAIN;
    l->sending.loaded = l->sending.loaded && !l->sending.waits; /* it is on its way no longer */
    l->over = r == BUS_NONE && !l->planned;
    if (r || is.parked)
        return;
    if (strcmp(l->origin, is.origin) != 0) {
        snprintf(l->origin, sizeof(l->origin), "%s", is.origin);
        l->sending = (struct sending){.oldest = s->number + 1};
    }
    bool drained = is_drained(l, &is);

    if (is_source(s, l, &is))
        go_on(s, l, &is, drained && l->kind == PARCEL_LANE_HANDOVER);
    else if (l->kind == PARCEL_LANE_QUEUE && !l->over && drained)
        l->over = shovel_do(s, l, "STREAM.DELETE", l->stream, NULL);
}

void shovel_take_receipt(struct shovel *s, struct lane *l, const struct bridge_parcel *receipt)
{
    struct sending *x = &l->sending;
    uint32_t n = 0;

    if (!x->waits || receipt->number < x->oldest || receipt->number > s->number ||
        !bytes_equal_str(receipt->origin, l->origin))
        return;
    if (receipt->number != x->oldest) /* only who has seen the letters says that it has them */
        x->sent_n = 0;
    while (n < x->sent_n && x->sent[n] <= receipt->seq)
        n++;
    if (is_moved(l))
        (void)shovel_remove(s, l->stream, x->sent, n); /* else they go again, and are known there */
    if (x->sent_n) { /* a full queue is not sent more than it takes */
        x->most = n < SHOVEL_LETTERS / 2 && receipt->why.len ? 2 * n + 1 : 0;
        shovel_trouble(l, receipt->why.len ? arena_printf(&s->mem, "%s reports: " BYTES_FMT,
                                                          l->bridge, BYTES_ARG(receipt->why))
                                           : NULL);
    }
    x->waits = false;
    x->known = true;
    x->seq = receipt->seq;
    x->sent_n = 0;
    l->due_us = ask_now() + (receipt->why.len ? FULL_US : 0);
    if (x->drained && !receipt->why.len && shovel_do(s, l, "STREAM.DELETE", l->stream, NULL))
        l->marked = !shovel_mark(s, l->name, /* on= */ false);
}
