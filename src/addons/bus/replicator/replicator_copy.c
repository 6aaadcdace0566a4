/* The receiving end of a lane that copies a stream, or a realm's queue (replicator.h). */
#include "addons/bus/replicator/replicator_internal.h"
#include "addons/bus/wire/nats_frame.h"
#include "core/wire/text.h"
#include "lib/base/mem.h"

/* The sequence number in the original; the last header that is added. */
#define HEADER_SEQUENCE "Kith-Sequence"
#define HEADER_TIME     "Kith-Time"
#define HEADER_LEFT_OUT "Kith-Left-Out"

bool replicator_unwrap(struct replication_message *message, const char *stream)
{
    struct bytes seq = nats_frame_header(message->headers, HEADER_SEQUENCE);
    size_t skip = bytes_str(stream).len + 1;

    if (!nats_number_read(&message->seq, seq) || message->subject.len <= skip)
        return false;
    size_t added_len = (size_t)(seq.data - message->headers.data) + seq.len + 2;

    message->time = nats_frame_header(message->headers, HEADER_TIME);
    added_len = added_len < message->headers.len ? added_len : message->headers.len;
    message->headers =
        bytes_of(message->headers.data + added_len, message->headers.len - added_len);
    message->subject = bytes_of(message->subject.data + skip, message->subject.len - skip);
    return true;
}

/* ---- the position of the copy ---- */

static void add_seq_pair(struct copying *cp, uint64_t source, uint64_t local)
{
    if (cp->pairs_n % REPLICATOR_BATCH_MAX == 0)
        cp->pairs = mem_grow(cp->pairs, cp->pairs_n + REPLICATOR_BATCH_MAX, sizeof(*cp->pairs));
    cp->pairs[cp->pairs_n++] = (struct seq_pair){source, local};
}

/* Reads the position from the copy's last replicated message, skipping any that other publishers appended. */
static bool load_position(struct replicator *r, struct lane *l, const struct stream_info *info)
{
    struct replication_message message;

    for (uint64_t seq = info->last_seq; info->messages && seq >= info->first_seq && seq; seq--) {
        if (!replicator_read(r, l->stream, seq - 1, 1, &message))
            return false;
        if (replicator_unwrap(&message, l->stream)) {
            l->copying.seq = message.seq;
            break;
        }
    }
    return true;
}

static bool load_seq_pairs(struct replicator *r, struct lane *l, const struct stream_info *info)
{
    struct replication_message found[REPLICATOR_BATCH_MAX];
    struct arena outer = r->mem; /* Use a scratch arena: the copy may not fit into memory. */
    uint64_t seq = 0, count = 0;
    uint32_t n = 1;

    r->mem = (struct arena){0};
    while (count < info->messages && n) {
        n = replicator_read(r, l->stream, seq, REPLICATOR_BATCH_MAX, found);
        for (uint32_t i = 0; i < n; i++) {
            seq = found[i].seq;
            if (replicator_unwrap(&found[i], l->stream)) {
                add_seq_pair(&l->copying, found[i].seq, seq);
                l->copying.seq = found[i].seq;
            }
        }
        count += n;
        arena_reset(&r->mem);
    }
    arena_deinit(&r->mem);
    r->mem = outer;
    return count >= info->messages;
}

static bool load_copy(struct replicator *r, struct lane *l, const struct stream_info *info)
{
    struct copying *cp = &l->copying;

    if (cp->loaded && cp->last_seq == info->last_seq &&
        bytes_equal_str(bytes_str(l->origin), info->origin))
        return true;
    lane_set_name(l->origin, bytes_str(info->origin));
    cp->seq = 0;
    cp->pairs_n = 0;
    cp->last_seq = info->last_seq;
    cp->loaded = l->kind == REPLICATION_LANE_STANDBY ? load_seq_pairs(r, l, info)
                                                     : load_position(r, l, info);
    return cp->loaded;
}

/* Ensures that a copy of exactly this source stream exists, and loads its position. Returns an error message, or
 * NULL. */
static const char *ensure_copy(struct replicator *r, struct lane *l,
                               const struct bridge_batch *batch)
{
    const char *origin = arena_str(&r->mem, batch->origin);
    struct stream_info info;
    int status = replicator_get_info(r, l->stream, &info);

    if (status == LOOKUP_UNKNOWN || info.parked)
        return BUS_NO_RESPONSE;
    if (status == 0 && (!info.ours || info.kind != l->kind))
        return "another stream or queue already has the name of its copy";
    /* A source queue that ends before its copy has lost the tail of its store, and will reuse those sequence
     * numbers. */
    bool ahead =
        l->kind == REPLICATION_LANE_STANDBY && batch->config && batch->seq < l->copying.seq;
    bool same = status == 0 && bytes_equal_str(bytes_str(info.origin), origin) && !ahead;

    if (!same && !batch->config)
        return "its copy must be recreated";
    if (batch->config &&
        ((status == 0 && !same && !replicator_delete_stream(r, l, l->stream)) ||
         (l->kind == REPLICATION_LANE_STANDBY && !replicator_save_config(r, l, batch->config)) ||
         !replicator_configure(r, l, same ? &info : NULL, batch->config, origin)))
        return "its copy cannot be set up";
    l->copying.loaded = l->copying.loaded && same;
    return (!same && replicator_get_info(r, l->stream, &info)) || !load_copy(r, l, &info)
               ? BUS_NO_RESPONSE
               : NULL;
}

/* ---- appending and removing ---- */

/* Text from another cluster must be validated, because it goes into a line of the NATS protocol. */
static bool is_subject(struct bytes text)
{
    for (size_t i = 0; i < text.len; i++) {
        if (text.data[i] <= ' ' || (text.data[i] == '.' && (!i || text.data[i - 1] == '.')))
            return false;
    }
    return text.len && text.data[text.len - 1] != '.';
}

/* The first message is deduplicated by id, because an expected last sequence of 0 cannot be expressed. */
static struct nats_message wrap_message(struct replicator *r, const struct lane *l,
                                        const struct replication_message *message,
                                        uint64_t last_seq)
{
    struct bytes subject = is_subject(message->subject) ? message->subject : bytes_str("_");
    struct nats_message ret = {
        .subject = bytes_str(arena_printf(&r->mem, "%s." BYTES_FMT, l->stream, BYTES_ARG(subject))),
        .payload = message->payload};
    struct buf headers = {0};

    if (last_seq)
        buf_printf(&headers, "Nats-Expected-Last-Sequence: %llu\r\n", (unsigned long long)last_seq);
    else
        buf_str(&headers, "Nats-Msg-Id: first\r\n");
    if (is_subject(message->time))
        buf_printf(&headers, HEADER_TIME ": " BYTES_FMT "\r\n", BYTES_ARG(message->time));
    buf_printf(&headers, HEADER_SEQUENCE ": %llu\r\n", (unsigned long long)message->seq);
    size_t added = headers.len;

    bus_headers_copy(&headers, message->headers);
    ret.headers = buf_bytes(&headers);
    if (message->omitted_bytes || !replicator_fits(r, ret, /* limit= */ 0)) {
        headers.len = added;
        buf_printf(&headers, HEADER_LEFT_OUT ": %llu\r\n",
                   (unsigned long long)message->omitted_bytes + message->payload.len);
        ret.payload = (struct bytes){0};
    }
    ret.headers = arena_bytes(&r->mem, buf_bytes(&headers));
    buf_deinit(&headers);
    return ret;
}

static const char *append_batch(struct replicator *r, struct lane *l,
                                const struct bridge_batch *batch)
{
    struct nats_message messages[REPLICATOR_BATCH_MAX];
    enum publish_outcome outcomes[REPLICATOR_BATCH_MAX];
    uint64_t seqs[REPLICATOR_BATCH_MAX];
    struct copying *cp = &l->copying;
    uint32_t n = 0;

    if (batch->seq > cp->seq) /* There is a gap. The receipt reports the position. */
        return NULL;
    for (uint32_t i = 0; i < batch->messages_n; i++) {
        if (batch->messages[i].seq <= (n ? seqs[n - 1] : cp->seq))
            continue;
        seqs[n] = batch->messages[i].seq;
        messages[n] = wrap_message(r, l, &batch->messages[i], cp->last_seq + n);
        n++;
    }
    const char *why = n ? replicator_store(r, messages, n, outcomes) : NULL;

    for (uint32_t i = 0; i < n && outcomes[i] == PUBLISH_STORED; i++) {
        cp->seq = seqs[i];
        cp->last_seq++;
        if (l->kind == REPLICATION_LANE_STANDBY)
            add_seq_pair(cp, cp->seq, cp->last_seq);
    }
    cp->loaded = !why;
    return why;
}

/* Removes the messages that were deleted from the source. batch->deleted_ranges lists their sequence numbers as pairs
 * of first and last. */
static void remove_gone(struct replicator *r, struct lane *l, const struct bridge_batch *batch)
{
    struct copying *cp = &l->copying;
    uint64_t *seqs = arena_array(&r->mem, cp->pairs_n, sizeof(*seqs));
    size_t n = 0, left = 0;
    uint32_t run = 0;

    for (size_t i = 0; i < cp->pairs_n; i++) {
        while (run + 1 < batch->deleted_ranges_n &&
               batch->deleted_ranges[run + 1] < cp->pairs[i].source)
            run += 2;
        if (run + 1 < batch->deleted_ranges_n && batch->deleted_ranges[run] <= cp->pairs[i].source)
            seqs[n++] = cp->pairs[i].local;
        else
            cp->pairs[left++] = cp->pairs[i];
    }
    cp->pairs_n = left;
    cp->loaded = replicator_remove_messages(r, l->stream, seqs, n) && cp->loaded;
}

void replicator_on_copy_batch(struct replicator *r, struct lane *l,
                              const struct bridge_batch *batch)
{
    const char *why = ensure_copy(r, l, batch);

    if (why) { /* Without a receipt the sender queries again, and includes the configuration. */
        replicator_set_error(r, l, why);
        return;
    }
    why = append_batch(r, l, batch);
    if (batch->deleted_ranges_n)
        remove_gone(r, l, batch);
    replicator_set_error(r, l, why);
    replicator_post(
        r, l,
        (struct bridge_batch){
            .number = batch->number,
            .origin = batch->origin,
            .seq = l->copying.seq,
            .why = wire_text_sanitize(&r->mem, bytes_str(why ? why : ""), BRIDGE_BATCH_WHY_MAX)});
}
