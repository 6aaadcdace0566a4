/* The sending end of a lane (replicator.h). */
#include "addons/bus/replicator/replicator_internal.h"

/* The interval between polls for new messages grows while there are none. */
#define POLL_MIN (20 * KITH_MS)
#define POLL_MAX (400 * KITH_MS)
/* Minimum interval between reports of completed messages. */
#define REMOVAL_REPORT_US (200 * KITH_MS)
#define FULL_RETRY_US     (500 * KITH_MS) /* Delay after the receiver could not store a whole batch. */
#define INFLIGHT_MAX      4u              /* Batches with messages in flight, over all lanes. */
#define HOLES_MAX         200000u /* Beyond this many deleted messages in a queue, they are not listed. */

/* Whether the source removes the messages that the other end has stored. */
static bool removes_after_send(const struct lane *l)
{
    return l->kind == REPLICATION_LANE_QUEUE || l->kind == REPLICATION_LANE_HANDOVER;
}

static uint64_t count_removed(const struct stream_info *info)
{
    return info->last_seq - info->messages;
}

static void send_numbered(struct replicator *r, struct lane *l, struct bridge_batch batch)
{
    batch.number = ++r->last_batch;
    batch.origin = bytes_str(l->origin);
    l->sending.awaits_receipt = true;
    l->sending.has_data = batch.messages_n > 0;
    if (batch.messages_n)
        l->sending.oldest_batch = batch.number;
    l->due_us = replicator_now(r) + RETRY_US;
    replicator_post(r, l, batch);
}

/* ---- querying the position of the other end ---- */

/* Lists the removed ranges: everything before the first message, and the holes after it. Ranges beyond the limit
 * stay in the copy for now. */
static void list_removed_ranges(struct replicator *r, const struct lane *l,
                                const struct stream_info *info, struct bridge_batch *ret)
{
    uint64_t *runs = arena_array(&r->mem, BRIDGE_BATCH_DELETED_RANGES_MAX_ITEMS, sizeof(*runs));
    uint64_t before = info->first_seq ? info->first_seq - 1 : 0,
             holes = count_removed(info) - before;
    const uint64_t *deleted = NULL;
    size_t deleted_n = holes && holes <= HOLES_MAX
                           ? r->io.list_deleted(r->io.context, l->stream, &deleted, &r->mem)
                           : 0;
    uint32_t n = 2;

    runs[1] = before;
    for (size_t i = 0; i < deleted_n; i++) {
        if (deleted[i] == runs[n - 1] + 1) {
            runs[n - 1] = deleted[i];
        } else if (deleted[i] > runs[n - 1] && n < BRIDGE_BATCH_DELETED_RANGES_MAX_ITEMS) {
            runs[n++] = deleted[i];
            runs[n++] = deleted[i];
        }
    }
    ret->deleted_ranges = runs;
    ret->deleted_ranges_n = n;
}

static void query_position(struct replicator *r, struct lane *l, struct stream_info *info,
                           bool drained)
{
    struct bridge_batch batch = {.config = l->kind == REPLICATION_LANE_QUEUE ? NULL : &info->config,
                                 .seq = info->last_seq,
                                 .drained = drained};

    if (l->realm[0] && !r->io.list_workers(r->io.context, l->stream, &info->config, &r->mem))
        return;
    if (l->kind == REPLICATION_LANE_STANDBY)
        list_removed_ranges(r, l, info, &batch);
    l->sending.reported_gone = count_removed(info);
    l->sending.queried_us = replicator_now(r);
    if (drained && !l->sending.drained) {
        l->sending.oldest_batch = r->last_batch + 1;
        l->sending.sent_n = 0;
    }
    l->sending.drained = drained;
    send_numbered(r, l, batch);
}

/* ---- sending messages ---- */

static bool is_at_inflight_limit(const struct replicator *r)
{
    unsigned n = 0;

    for (const struct lane *l = r->lanes; l; l = l->next)
        n += l->sending.awaits_receipt && l->sending.has_data && replicator_now(r) < l->due_us;
    return n >= INFLIGHT_MAX;
}

/* Returns false if there is nothing to send. */
static bool send_messages(struct replicator *r, struct lane *l, const struct stream_info *info)
{
    struct replication_message *messages =
        arena_array(&r->mem, REPLICATOR_BATCH_MAX, sizeof(*messages));
    struct sending *s = &l->sending;
    uint64_t after = removes_after_send(l) ? 0 : s->seq;
    size_t skip = l->kind == REPLICATION_LANE_QUEUE ? bytes_str(l->stream).len : 0;

    if (!info->messages || after >= info->last_seq)
        return false;
    uint32_t n = replicator_read(r, l->stream, after, s->window ? s->window : REPLICATOR_BATCH_MAX,
                                 messages);

    for (s->sent_n = 0; s->sent_n < n; s->sent_n++) {
        struct replication_message *message = &messages[s->sent_n];

        if (message->omitted_bytes && removes_after_send(l)) {
            replicator_set_error(
                r, l,
                "a message of more than 1 MiB cannot be replicated, and blocks later messages");
            break;
        }
        /* The rest of the subject is the same in the home cluster. */
        if (bytes_starts(message->subject, bytes_str(l->stream)))
            message->subject = bytes_of(message->subject.data + skip, message->subject.len - skip);
        s->sent[s->sent_n] = message->seq;
    }
    if (s->sent_n)
        send_numbered(
            r, l,
            (struct bridge_batch){.seq = after, .messages = messages, .messages_n = s->sent_n});
    return s->sent_n > 0;
}

/* ---- scheduling ---- */

/* Whether the lane should send from this stream. For a handover, closes the queue first. */
static bool is_source(struct replicator *r, struct lane *l, const struct stream_info *info)
{
    switch (l->kind) {
    case REPLICATION_LANE_STREAM:
        return !info->queue;
    case REPLICATION_LANE_QUEUE:
        l->finished =
            !info->ours || info->kind != l->kind || !ulid_equal(&info->cluster, &l->cluster);
        return !l->finished && !info->closed;
    case REPLICATION_LANE_STANDBY:
        if (!info->queue)
            replicator_set_error(r, l, "this is a stream, and a realm supports only queues");
        return info->queue;
    default:
        return info->queue && replicator_is_in_realm(r, l) &&
               (info->closed || replicator_set_closed(r, l, l->stream, /* closed= */ true));
    }
}

/* Whether the queue is empty, and closed for so long that no acknowledged publish can still be in flight. */
static bool is_drained(const struct replicator *r, struct lane *l, const struct stream_info *info)
{
    if (!info->closed || !l->sending.closed_us)
        l->sending.closed_us = info->closed ? replicator_now(r) : 0;
    return info->closed && !info->messages && replicator_now(r) >= l->sending.closed_us + RETRY_US;
}

static bool is_query_due(const struct replicator *r, const struct lane *l,
                         const struct stream_info *info)
{
    const struct sending *s = &l->sending;

    return replicator_now(r) >= s->queried_us + HEARTBEAT_US ||
           (l->kind == REPLICATION_LANE_STANDBY && count_removed(info) != s->reported_gone &&
            replicator_now(r) >= s->queried_us + REMOVAL_REPORT_US);
}

static void send_next(struct replicator *r, struct lane *l, struct stream_info *info, bool drained)
{
    struct sending *s = &l->sending;
    bool must_query = !s->seq_known || s->awaits_receipt || drained;

    /* Batches and queries alternate, so that neither starves the other. */
    if (!must_query && !(s->has_data && is_query_due(r, l, info))) {
        if (is_at_inflight_limit(r) && info->messages) {
            l->due_us = replicator_now(r) + POLL_MIN;
            return;
        }
        if (send_messages(r, l, info)) {
            s->pause_us = 0;
            return;
        }
    }
    if (must_query || is_query_due(r, l, info)) {
        query_position(r, l, info, drained);
        return;
    }
    s->pause_us = kith_time_min(s->pause_us + s->pause_us / 2 + POLL_MIN, POLL_MAX);
    l->due_us = replicator_now(r) + s->pause_us;
}

void replicator_send(struct replicator *r, struct lane *l)
{
    struct stream_info info;
    int status = replicator_get_info(r, l->stream, &info);

    l->due_us = replicator_now(r) + RETRY_US;
    /* The batch has timed out. */
    l->sending.has_data = l->sending.has_data && !l->sending.awaits_receipt;
    l->finished = status == LOOKUP_ABSENT && !l->planned;
    if (status || info.parked)
        return;
    if (!bytes_equal_str(bytes_str(l->origin), info.origin)) {
        lane_set_name(l->origin, bytes_str(info.origin));
        l->sending = (struct sending){.oldest_batch = r->last_batch + 1};
    }
    bool drained = is_drained(r, l, &info);

    if (is_source(r, l, &info))
        send_next(r, l, &info, drained && l->kind == REPLICATION_LANE_HANDOVER);
    else if (l->kind == REPLICATION_LANE_QUEUE && !l->finished && drained)
        l->finished = replicator_delete_stream(r, l, l->stream);
}

void replicator_on_receipt(struct replicator *r, struct lane *l, const struct bridge_batch *receipt)
{
    struct sending *s = &l->sending;
    uint32_t n = 0;

    if (!s->awaits_receipt || receipt->number < s->oldest_batch ||
        receipt->number > r->last_batch || !bytes_equal_str(receipt->origin, l->origin))
        return;
    if (receipt->number !=
        s->oldest_batch) /* only the receipt of a batch acknowledges its messages */
        s->sent_n = 0;
    while (n < s->sent_n && s->sent[n] <= receipt->seq)
        n++;
    if (removes_after_send(l))
        (void)replicator_remove_messages(r, l->stream, s->sent,
                                         n); /* on failure they are sent again, as duplicates */
    if (s->sent_n) {                         /* Shrink the window while the target queue is full. */
        s->window = n < REPLICATOR_BATCH_MAX / 2 && receipt->why.len ? 2 * n + 1 : 0;
        replicator_set_error(r, l,
                             receipt->why.len ? arena_printf(&r->mem, "%s reports: " BYTES_FMT,
                                                             l->bridge, BYTES_ARG(receipt->why))
                                              : NULL);
    }
    s->awaits_receipt = false;
    s->seq_known = true;
    s->seq = receipt->seq;
    s->sent_n = 0;
    l->due_us = replicator_now(r) + (receipt->why.len ? FULL_RETRY_US : 0);
    if (s->drained && !receipt->why.len && replicator_delete_stream(r, l, l->stream))
        l->in_realm = !replicator_set_in_realm(r, l->name, /* on= */ false);
}
