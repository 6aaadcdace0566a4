/* The receiving end of a lane that fills a queue, and the offers that announce a queue to other clusters
 * (replicator.h). */
#include "addons/bus/replicator/replicator_internal.h"
#include "addons/bus/wire/nats_frame.h"
#include "core/state/hash.h"
#include "core/wire/text.h"
#include "lib/base/subject.h"

#define PUBLISH_RETRY_US (15 * KITH_SEC) /* A leader election takes 4 to 9 s. */

/* ---- tracking received messages ---- */

/* Servers omit trailing zeros from timestamps. Padded, they compare as strings. */
static struct stamp pad_timestamp(struct bytes time)
{
    struct stamp ret = {"0000-00-00T00:00:00.000000000"};

    for (size_t i = 0; i < time.len && ret.s[i] && time.data[i] != 'Z'; i++)
        ret.s[i] = (char)time.data[i];
    return ret;
}

static bool stamp_is_after(struct stamp a, struct stamp b)
{
    return bytes_compare(bytes_str(a.s), bytes_str(b.s)) > 0;
}

static uint64_t source_hash(const struct lane *l)
{
    return hash64_pair(bytes_str(l->origin), bytes_str(l->name));
}

static const char *checkpoint_key(struct replicator *r, const struct lane *l)
{
    return arena_printf(&r->mem, "got.%s.%016llx", l->bridge, (unsigned long long)source_hash(l));
}

static void write_checkpoint(struct replicator *r, struct lane *l)
{
    struct delivering *d = &l->delivering;
    struct buf out = {0};

    replication_checkpoint_encode(
        &out, &(struct replication_checkpoint){.seq = d->seq,
                                               .extra_seqs = d->also,
                                               .extra_seqs_n = d->also_n,
                                               .latest_time = bytes_str(d->latest.s)});
    d->dirty = d->dirty && !replicator_metadata_write(r, checkpoint_key(r, l), buf_bytes(&out));
    buf_deinit(&out);
}

static bool read_checkpoint(struct replicator *r, struct lane *l, struct bytes origin)
{
    struct delivering *d = &l->delivering;
    struct replication_checkpoint checkpoint = {0};
    struct wire_error err;
    struct bytes value;

    if (d->loaded && bytes_equal_str(origin, l->origin))
        return true;
    write_checkpoint(r, l);
    lane_set_name(l->origin, origin);
    *d = (struct delivering){0};
    if (!replicator_metadata_read(r, checkpoint_key(r, l), &value) ||
        (value.len && replication_checkpoint_decode(&checkpoint, value, &r->mem, &err)))
        return false;
    d->loaded = true;
    d->seq = checkpoint.seq;
    d->latest = pad_timestamp(checkpoint.latest_time);
    for (; d->also_n < checkpoint.extra_seqs_n; d->also_n++)
        d->also[d->also_n] = checkpoint.extra_seqs[d->also_n];
    return true;
}

static bool has_received(const struct delivering *d, uint64_t seq)
{
    uint32_t i = 0;

    while (i < d->also_n && d->also[i] != seq)
        i++;
    return seq <= d->seq || i < d->also_n;
}

/* A server that lost the tail of its store reuses sequence numbers. Such a message is recognized by a timestamp
 * newer than all received so far. */
static void forget_reused(struct delivering *d, const struct replication_message *incoming,
                          uint32_t n)
{
    for (uint32_t i = 0; i < n; i++) {
        if (has_received(d, incoming[i].seq) &&
            stamp_is_after(pad_timestamp(incoming[i].time), d->latest)) {
            d->seq = incoming[i].seq - 1 < d->seq ? incoming[i].seq - 1 : d->seq;
            d->also_n = 0;
            return;
        }
    }
}

static void mark_received(struct delivering *d, const struct replication_message *message)
{
    struct stamp time = pad_timestamp(message->time);

    d->also[d->also_n++] = message->seq;
    if (stamp_is_after(time, d->latest))
        d->latest = time;
    d->dirty = true;
}

/* A batch holds the sender's oldest messages, so everything before its first missing message has arrived. */
static void advance_position(struct delivering *d, const struct replication_message *incoming,
                             uint32_t n)
{
    uint32_t left = 0;

    for (uint32_t i = 0; i < n && has_received(d, incoming[i].seq); i++)
        d->seq = incoming[i].seq > d->seq ? incoming[i].seq : d->seq;
    for (uint32_t i = 0; i < d->also_n; i++) {
        if (d->also[i] > d->seq)
            d->also[left++] = d->also[i];
    }
    d->also_n = left;
}

/* ---- routing a message ---- */

static bool accepts_subject(const struct replication_config *queue, struct bytes subject)
{
    uint32_t i = 0;

    while (i < queue->subjects_n && !subject_matches(queue->subjects[i], subject))
        i++;
    return i < queue->subjects_n && subject_is_valid(subject);
}

/* Returns the local subject, or an empty string if the queue does not accept it. In a queue lane, `subject` is the
 * part after NAME@HOME. */
static struct bytes local_subject(struct replicator *r, const struct lane *l,
                                  const struct replication_config *queue, struct bytes subject)
{
    if (l->kind == REPLICATION_LANE_QUEUE) {
        struct bytes named =
            bytes_str(arena_printf(&r->mem, "%s" BYTES_FMT, l->name, BYTES_ARG(subject)));

        if (accepts_subject(queue, named))
            return named;
        if (subject.len)
            subject = bytes_of(subject.data + 1, subject.len - 1);
    }
    return accepts_subject(queue, subject) ? subject : (struct bytes){0};
}

/* A message that the queue will never accept, because its configuration changed, becomes a dead letter so that it
 * does not block later ones. */
static struct nats_message build_message(struct replicator *r, const struct lane *l,
                                         const struct replication_config *queue,
                                         const struct replication_message *message)
{
    struct buf headers = {0};

    buf_printf(&headers, "Nats-Msg-Id: %s/%016llx/%llu\r\n", l->bridge,
               (unsigned long long)(source_hash(l) ^ hash64(message->time)),
               (unsigned long long)message->seq);
    size_t id = headers.len;

    bus_headers_copy(&headers, message->headers);
    struct nats_message m = {.subject = local_subject(r, l, queue, message->subject),
                             .headers = arena_bytes(&r->mem, buf_bytes(&headers)),
                             .payload = message->payload};

    if (!replicator_fits(r, m, queue->message_bytes_max)) /* Drop the id header to make it fit. */
        m.headers = bytes_of(m.headers.data + id, m.headers.len - id);
    if (!m.subject.len || !replicator_fits(r, m, queue->message_bytes_max)) {
        buf_printf(&headers,
                   "Dead-Subject: " BYTES_FMT "\r\nDead-Reason: it came from %s, and %s\r\n",
                   BYTES_ARG(m.subject.len ? m.subject : bytes_str(l->name)), l->bridge,
                   m.subject.len ? "is too large for its queue"
                                 : "its queue does not accept this subject");
        m.subject =
            bytes_str(arena_printf(&r->mem, "dead.%s." BUS_WORKERS ".%s", l->name, l->name));
        m.headers = arena_bytes(&r->mem, buf_bytes(&headers));
        (void)r->io.prepare_dead_letters(r->io.context, /* with_service= */ false);
    }
    buf_deinit(&headers);
    return m;
}

/* ---- storing ---- */

/* Messages with an unknown outcome are published again now, while the servers remember their ids. */
static const char *store_with_retries(struct replicator *r, struct delivering *d,
                                      struct nats_message *messages,
                                      const struct replication_message **sources, size_t n)
{
    enum publish_outcome outcomes[REPLICATOR_BATCH_MAX];
    kith_time until_us = replicator_now(r) + PUBLISH_RETRY_US;
    const char *refused = NULL;

    while (n && replicator_now(r) < until_us) {
        const char *why = replicator_store(r, messages, n, outcomes);
        size_t left = 0;

        for (size_t i = 0; i < n; i++) {
            if (outcomes[i] == PUBLISH_STORED) {
                mark_received(d, sources[i]);
            } else if (outcomes[i] == PUBLISH_REFUSED) {
                refused = why;
            } else {
                messages[left] = messages[i];
                sources[left++] = sources[i];
            }
        }
        if ((n = left))
            r->io.pause(r->io.context);
    }
    return n ? BUS_NO_RESPONSE : refused;
}

const char *replicator_deliver(struct replicator *r, struct lane *l, struct bytes origin,
                               const struct replication_message *incoming, uint32_t n)
{
    struct nats_message messages[REPLICATOR_BATCH_MAX];
    const struct replication_message *sources[REPLICATOR_BATCH_MAX];
    struct delivering *d = &l->delivering;
    struct stream_info info;
    const char *why = NULL;
    size_t count = 0;

    if (!read_checkpoint(r, l, origin))
        return BUS_NO_RESPONSE;
    forget_reused(d, incoming, n);
    if (replicator_get_info(r, l->name, &info) || info.parked)
        return BUS_NO_RESPONSE;
    if (!info.queue || info.closed)
        return info.queue ? "the queue is closed there" : "it is a stream there, not a queue";
    for (uint32_t i = 0; i < n && !why; i++) {
        if (has_received(d, incoming[i].seq))
            continue;
        messages[count] = build_message(r, l, &info.config, &incoming[i]);
        if ((info.config.messages_max > 0 &&
             info.messages + count >= (uint64_t)info.config.messages_max) ||
            (count && d->also_n + count >= REPLICATION_CHECKPOINT_EXTRA_SEQS_MAX_ITEMS - 1) ||
            d->also_n == REPLICATION_CHECKPOINT_EXTRA_SEQS_MAX_ITEMS)
            why = "the queue is full";
        else if (!replicator_fits(r, messages[count], /* limit= */ 0))
            why = "a message exceeds the size limit of the remote message bus";
        else
            sources[count++] = &incoming[i];
    }
    const char *refused = store_with_retries(r, d, messages, sources, count);

    advance_position(d, incoming, n);
    write_checkpoint(r, l);
    return refused ? refused : why;
}

void replicator_on_queue_batch(struct replicator *r, struct lane *l,
                               const struct bridge_batch *batch)
{
    const char *why = replicator_deliver(r, l, batch->origin, batch->messages, batch->messages_n);

    replicator_post(
        r, l,
        (struct bridge_batch){
            .number = batch->number,
            .origin = batch->origin,
            .seq = l->delivering.seq,
            .why = wire_text_sanitize(&r->mem, bytes_str(why ? why : ""), BRIDGE_BATCH_WHY_MAX)});
}

/* ---- offers ---- */

void replicator_send_offer(struct replicator *r, struct lane *l)
{
    struct stream_info info;

    /* The first offers only start the other cluster's service, and are lost. */
    l->due_us = replicator_now(r) +
                (replicator_now(r) < l->received_us + 2 * HEARTBEAT_US ? HEARTBEAT_US : RETRY_US);
    if (replicator_get_info(r, l->name, &info) == 0 && info.queue && !info.parked &&
        info.config.subjects_n)
        replicator_post(r, l, (struct bridge_batch){.config = &info.config});
}

void replicator_on_offer(struct replicator *r, struct lane *l,
                         const struct replication_config *config)
{
    struct ulid fresh = r->io.fresh_id(r->io.context);
    struct stream_info info;
    int status = replicator_get_info(r, l->stream, &info);

    if (status == LOOKUP_ABSENT)
        (void)replicator_configure(r, l, /* info= */ NULL, config, ulid_text(&fresh).s);
    else if (status == 0 &&
             (!info.ours || info.kind != l->kind || !ulid_equal(&info.cluster, &l->cluster)))
        replicator_set_error(
            r, l,
            "this name is in use, perhaps by messages for a previous bridge: remove that queue");
    else if (status == 0 && !info.parked)
        (void)replicator_configure(r, l, &info, config, info.origin);
}
