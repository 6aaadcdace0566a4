/* The sending end of a lane (replicator.h). */
#include "addons/bus/replicator/replicator_internal.h"

/* The interval between polls for new messages grows while there are none. */
#define LOOK_MIN   (20 * KITH_MS)
#define LOOK_MAX   (400 * KITH_MS)
#define GONE_US    (200 * KITH_MS) /* Minimum interval between reports of completed messages. */
#define FULL_US    (500 * KITH_MS) /* Delay after the receiver could not store a whole batch. */
#define LOADED_MAX 4u              /* Batches with messages in flight, over all lanes. */
#define HOLES_MAX  200000u /* Beyond this many deleted messages in a queue, they are not listed. */

/* Whether the source removes the messages that the other end has stored. */
static bool is_moved(const struct lane *l)
{
    return l->kind == PARCEL_LANE_QUEUE || l->kind == PARCEL_LANE_HANDOVER;
}

static uint64_t gone_count(const struct stream_info *is)
{
    return is->last_seq - is->messages;
}

static void post(struct replicator *r, struct lane *l, struct bridge_parcel parcel)
{
    parcel.number = ++r->number;
    parcel.origin = bytes_str(l->origin);
    l->sending.waits = true;
    l->sending.loaded = parcel.letters_n > 0;
    if (parcel.letters_n)
        l->sending.oldest = parcel.number;
    l->due_us = replicator_now(r) + RETRY_US;
    replicator_post(r, l, parcel);
}

/* ---- querying the position of the other end ---- */

/* Lists the removed ranges: everything before the first message, and the holes after it. Ranges beyond the limit
 * stay in the copy for now. */
static void list_gone(struct replicator *r, const struct lane *l, const struct stream_info *is,
                      struct bridge_parcel *ret)
{
    uint64_t *runs = arena_array(&r->mem, BRIDGE_PARCEL_GONE_MAX_ITEMS, sizeof(*runs));
    uint64_t before = is->first_seq ? is->first_seq - 1 : 0, holes = gone_count(is) - before;
    const uint64_t *deleted = NULL;
    size_t deleted_n = holes && holes <= HOLES_MAX
                           ? r->io.list_deleted(r->io.context, l->stream, &deleted, &r->mem)
                           : 0;
    uint32_t n = 2;

    runs[1] = before;
    for (size_t i = 0; i < deleted_n; i++) {
        if (deleted[i] == runs[n - 1] + 1) {
            runs[n - 1] = deleted[i];
        } else if (deleted[i] > runs[n - 1] && n < BRIDGE_PARCEL_GONE_MAX_ITEMS) {
            runs[n++] = deleted[i];
            runs[n++] = deleted[i];
        }
    }
    ret->gone = runs;
    ret->gone_n = n;
}

static void ask_how_far(struct replicator *r, struct lane *l, struct stream_info *is, bool drained)
{
    struct bridge_parcel parcel = {.shape = l->kind == PARCEL_LANE_QUEUE ? NULL : &is->shape,
                                   .seq = is->last_seq,
                                   .drained = drained};

    if (l->realm[0] && !r->io.list_workers(r->io.context, l->stream, &is->shape, &r->mem))
        return;
    if (l->kind == PARCEL_LANE_STANDBY)
        list_gone(r, l, is, &parcel);
    l->sending.told = gone_count(is);
    l->sending.asked_us = replicator_now(r);
    if (drained && !l->sending.drained) {
        l->sending.oldest = r->number + 1;
        l->sending.sent_n = 0;
    }
    l->sending.drained = drained;
    post(r, l, parcel);
}

/* ---- sending messages ---- */

static bool is_crowded(const struct replicator *r)
{
    unsigned n = 0;

    for (const struct lane *l = r->lanes; l; l = l->next)
        n += l->sending.waits && l->sending.loaded && replicator_now(r) < l->due_us;
    return n >= LOADED_MAX;
}

/* Returns false if there is nothing to send. */
static bool send_letters(struct replicator *r, struct lane *l, const struct stream_info *is)
{
    struct parcel_letter *letters = arena_array(&r->mem, REPLICATOR_BATCH_MAX, sizeof(*letters));
    struct sending *x = &l->sending;
    uint64_t after = is_moved(l) ? 0 : x->seq;
    size_t skip = l->kind == PARCEL_LANE_QUEUE ? bytes_str(l->stream).len : 0;

    if (!is->messages || after >= is->last_seq)
        return false;
    uint32_t n =
        replicator_read(r, l->stream, after, x->most ? x->most : REPLICATOR_BATCH_MAX, letters);

    for (x->sent_n = 0; x->sent_n < n; x->sent_n++) {
        struct parcel_letter *letter = &letters[x->sent_n];

        if (letter->left_out && is_moved(l)) {
            replicator_trouble(
                r, l,
                "a message of more than 1 MiB cannot be replicated, and blocks later messages");
            break;
        }
        /* The rest of the subject is the same in the home cluster. */
        if (bytes_starts(letter->subject, bytes_str(l->stream)))
            letter->subject = bytes_of(letter->subject.data + skip, letter->subject.len - skip);
        x->sent[x->sent_n] = letter->seq;
    }
    if (x->sent_n)
        post(r, l,
             (struct bridge_parcel){.seq = after, .letters = letters, .letters_n = x->sent_n});
    return x->sent_n > 0;
}

/* ---- scheduling ---- */

/* Whether the lane should send from this stream. For a handover, closes the queue first. */
static bool is_source(struct replicator *r, struct lane *l, const struct stream_info *is)
{
    switch (l->kind) {
    case PARCEL_LANE_STREAM:
        return !is->queue;
    case PARCEL_LANE_QUEUE:
        l->over = !is->ours || is->kind != l->kind || !ulid_equal(&is->cluster, &l->cluster);
        return !l->over && !is->closed;
    case PARCEL_LANE_STANDBY:
        if (!is->queue)
            replicator_trouble(r, l, "this is a stream, and a realm supports only queues");
        return is->queue;
    default:
        return is->queue && replicator_is_marked(r, l) &&
               (is->closed || replicator_close(r, l, l->stream, /* closed= */ true));
    }
}

/* Whether the queue is empty, and closed for so long that no acknowledged publish can still be in flight. */
static bool is_drained(const struct replicator *r, struct lane *l, const struct stream_info *is)
{
    if (!is->closed || !l->sending.closed_us)
        l->sending.closed_us = is->closed ? replicator_now(r) : 0;
    return is->closed && !is->messages && replicator_now(r) >= l->sending.closed_us + RETRY_US;
}

static bool is_news(const struct replicator *r, const struct lane *l, const struct stream_info *is)
{
    const struct sending *x = &l->sending;

    return replicator_now(r) >= x->asked_us + HEARTBEAT_US ||
           (l->kind == PARCEL_LANE_STANDBY && gone_count(is) != x->told &&
            replicator_now(r) >= x->asked_us + GONE_US);
}

static void go_on(struct replicator *r, struct lane *l, struct stream_info *is, bool drained)
{
    struct sending *x = &l->sending;
    bool asks = !x->known || x->waits || drained;

    /* Batches and queries alternate, so that neither starves the other. */
    if (!asks && !(x->loaded && is_news(r, l, is))) {
        if (is_crowded(r) && is->messages) {
            l->due_us = replicator_now(r) + LOOK_MIN;
            return;
        }
        if (send_letters(r, l, is)) {
            x->pause_us = 0;
            return;
        }
    }
    if (asks || is_news(r, l, is)) {
        ask_how_far(r, l, is, drained);
        return;
    }
    x->pause_us = kith_time_min(x->pause_us + x->pause_us / 2 + LOOK_MIN, LOOK_MAX);
    l->due_us = replicator_now(r) + x->pause_us;
}

void replicator_send(struct replicator *r, struct lane *l)
{
    struct stream_info is;
    int status = replicator_info(r, l->stream, &is);

    l->due_us = replicator_now(r) + RETRY_US;
    l->sending.loaded = l->sending.loaded && !l->sending.waits; /* The batch has timed out. */
    l->over = status == LOOKUP_ABSENT && !l->planned;
    if (status || is.parked)
        return;
    if (!bytes_equal_str(bytes_str(l->origin), is.origin)) {
        lane_set_name(l->origin, bytes_str(is.origin));
        l->sending = (struct sending){.oldest = r->number + 1};
    }
    bool drained = is_drained(r, l, &is);

    if (is_source(r, l, &is))
        go_on(r, l, &is, drained && l->kind == PARCEL_LANE_HANDOVER);
    else if (l->kind == PARCEL_LANE_QUEUE && !l->over && drained)
        l->over = replicator_delete(r, l, l->stream);
}

void replicator_take_receipt(struct replicator *r, struct lane *l,
                             const struct bridge_parcel *receipt)
{
    struct sending *x = &l->sending;
    uint32_t n = 0;

    if (!x->waits || receipt->number < x->oldest || receipt->number > r->number ||
        !bytes_equal_str(receipt->origin, l->origin))
        return;
    if (receipt->number != x->oldest) /* only the receipt of a batch acknowledges its messages */
        x->sent_n = 0;
    while (n < x->sent_n && x->sent[n] <= receipt->seq)
        n++;
    if (is_moved(l))
        (void)replicator_remove(r, l->stream, x->sent,
                                n); /* on failure they are sent again, as duplicates */
    if (x->sent_n) {                /* Shrink the window while the target queue is full. */
        x->most = n < REPLICATOR_BATCH_MAX / 2 && receipt->why.len ? 2 * n + 1 : 0;
        replicator_trouble(r, l,
                           receipt->why.len ? arena_printf(&r->mem, "%s reports: " BYTES_FMT,
                                                           l->bridge, BYTES_ARG(receipt->why))
                                            : NULL);
    }
    x->waits = false;
    x->known = true;
    x->seq = receipt->seq;
    x->sent_n = 0;
    l->due_us = replicator_now(r) + (receipt->why.len ? FULL_US : 0);
    if (x->drained && !receipt->why.len && replicator_delete(r, l, l->stream))
        l->marked = !replicator_mark(r, l->name, /* on= */ false);
}
