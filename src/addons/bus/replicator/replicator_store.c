/* How the replicator reads, removes and stores messages, in batches, and its own metadata: checkpoints, and the
 * configuration and realm membership of queues. A bridge is the link to another cluster. */
#include "addons/bus/replicator/replicator_internal.h"
#include "core/wire/text.h"

#include <string.h>

/* Kept small, because the bridge's heartbeats queue behind a batch. A larger message is sent alone. */
#define BATCH_BYTES     (256u << 10)
#define METADATA_STREAM "KITH-BRIDGE"
#define METADATA_PREFIX "_BRIDGE."

/* ---- reading ---- */

/* Clips a stored message to the limits of a batch. An oversized one keeps only its size. */
static struct replication_message clip_message(const struct replication_message *m)
{
    size_t size = m->headers.len + m->payload.len;
    struct replication_message ret = {
        .seq = m->seq,
        .subject = wire_text_clip(m->subject, REPLICATION_MESSAGE_SUBJECT_MAX),
        .time = wire_text_clip(m->time, REPLICATION_MESSAGE_TIME_MAX)};

    if (size > REPLICATOR_MESSAGE_MAX) {
        ret.omitted_bytes = size;
    } else {
        ret.headers = m->headers;
        ret.payload = m->payload;
    }
    return ret;
}

static size_t size_of(const struct replication_message *message)
{
    return message->subject.len + message->headers.len + message->payload.len + 64;
}

/*
 * Each request fetches the next message from a given sequence number, so its response also proves that none was
 * skipped. The window is twice the number of new messages in the last round, limited to the expected free space,
 * because all responses arrive together.
 */
uint32_t replicator_read(struct replicator *r, const char *stream, uint64_t seq, uint32_t max,
                         struct replication_message *ret)
{
    struct replication_message found[REPLICATOR_BATCH_MAX];
    size_t bytes = 0, window = 1;
    uint32_t n = 0;

    while (window) {
        uint32_t before = n;

        memset(found, 0, window * sizeof(*found));
        r->io.get_messages(r->io.context, stream, seq + 1, window, found, &r->mem);
        for (size_t i = 0; i < window; i++) {
            struct replication_message message = clip_message(&found[i]);

            if (!message.seq || (n && bytes + size_of(&message) > BATCH_BYTES))
                return n;
            if (message.seq <= seq)
                continue;
            ret[n++] = message;
            seq = message.seq;
            bytes += size_of(&message);
        }
        size_t capacity = n && bytes < BATCH_BYTES ? (BATCH_BYTES - bytes) / (bytes / n) : 0;

        window = 2 * (size_t)(n - before);
        window = window < capacity ? window : capacity;
        window = window < max - n ? window : max - n;
    }
    return n;
}

/* ---- removing and storing ---- */

bool replicator_remove_messages(struct replicator *r, const char *stream, const uint64_t *seqs,
                                size_t n)
{
    for (size_t at = 0; at < n; at += REPLICATOR_BATCH_MAX) {
        size_t count = n - at < REPLICATOR_BATCH_MAX ? n - at : REPLICATOR_BATCH_MAX;

        if (!r->io.delete_messages(r->io.context, stream, seqs + at, count))
            return false;
    }
    return true;
}

const char *replicator_store(struct replicator *r, const struct nats_message *m, size_t n,
                             enum publish_outcome *ret)
{
    for (size_t i = 0; i < n; i++)
        ret[i] = PUBLISH_UNKNOWN;
    const char *refusal = r->io.publish(r->io.context, m, n, ret, &r->mem);

    for (size_t i = 0; i < n; i++) {
        if (ret[i] != PUBLISH_STORED)
            return ret[i] == PUBLISH_REFUSED ? refusal : BUS_NO_RESPONSE;
    }
    return NULL;
}

bool replicator_fits(const struct replicator *r, struct nats_message m, int64_t limit)
{
    uint64_t size =
        m.payload.len + (m.headers.len ? m.headers.len + sizeof("NATS/1.0\r\n\r\n") - 1 : 0);

    return size <= r->io.payload_max(r->io.context) && (limit <= 0 || size <= (uint64_t)limit);
}

/* ---- metadata ---- */

bool replicator_metadata_read(struct replicator *r, const char *key, struct bytes *ret)
{
    struct stream_info info;
    int status = replicator_get_info(r, METADATA_STREAM, &info);

    *ret = (struct bytes){0};
    if (status == 0)
        status = r->io.get_last(r->io.context, METADATA_STREAM,
                                arena_printf(&r->mem, METADATA_PREFIX "%s", key), ret, &r->mem);
    return status != LOOKUP_UNKNOWN;
}

/* A failure shows when the first value is stored. */
static void create_metadata_stream(struct replicator *r)
{
    struct bytes subjects = bytes_str(METADATA_PREFIX ">");
    struct replication_config config = {.subjects = &subjects, .subjects_n = 1};
    struct stream_change change = {
        .kind = STREAM_CREATE_METADATA, .stream = METADATA_STREAM, .config = &config};
    const char *refusal = NULL;

    (void)r->io.change_stream(r->io.context, &change, &refusal, &r->mem);
}

bool replicator_metadata_write(struct replicator *r, const char *key, struct bytes value)
{
    struct nats_message m = {.subject = bytes_str(arena_printf(&r->mem, METADATA_PREFIX "%s", key)),
                             .payload = value};
    struct stream_info info;
    enum publish_outcome outcome;

    if (replicator_get_info(r, METADATA_STREAM, &info) == LOOKUP_ABSENT)
        create_metadata_stream(r);
    return !replicator_store(r, &m, 1, &outcome);
}
