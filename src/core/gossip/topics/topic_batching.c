#include "core/gossip/topics/topic_batching.h"

#include "lib/base/mem.h"
#include "lib/base/tree.h"

#include <string.h>
#include <zstd.h>

struct queued_item {
    size_t offset, len; /* the message's position in `bytes` */
    uint8_t hops;
    /* Routing fields of topic_item: whether it is a broadcast, or else the end of its fan-out range (fanout.h). */
    bool is_broadcast;
    struct ulid range_end;
};

struct peer_queue {
    struct ulid to;
    struct queued_item items[TOPIC_BATCHING_ITEMS];
    uint32_t items_n;
    struct buf bytes;
    kith_time due_us;       /* KITH_NEVER: empty */
    kith_time sent_us;      /* time of the last frame */
    kith_time lane_sent_us; /* time of the last frame on the dedicated connection */
    TREE_ENTRY(peer_queue) by_to;
};

static int compare_queues(const struct peer_queue *a, const struct peer_queue *b)
{
    return ulid_compare(&a->to, &b->to);
}

TREE_DEFINE(topic_batching_tree, peer_queue, by_to, compare_queues)

struct topic_batcher {
    topic_batching_send *send;
    void *send_arg;
    struct topic_batching_tree tree;
    kith_time due_us; /* the earliest of all queues */
    kith_time next_prune_us;
    struct topic_batching_counts counts;
};

struct topic_batcher *topic_batching_new(topic_batching_send *send, void *arg)
{
    struct topic_batcher *b = mem_alloc(sizeof(*b));
    b->send = send;
    b->send_arg = arg;
    b->due_us = KITH_NEVER;
    return b;
}

static void free_queue(struct topic_batcher *b, struct peer_queue *q)
{
    TREE_REMOVE(topic_batching_tree, &b->tree, q);
    buf_deinit(&q->bytes);
    mem_free(q);
}

void topic_batching_free(struct topic_batcher *b)
{
    struct peer_queue *q, *next;
    TREE_FOREACH_SAFE(q, topic_batching_tree, &b->tree, next)
    free_queue(b, q);
    mem_free(b);
}

static struct peer_queue *find_or_add_queue(struct topic_batcher *b, const struct ulid *to)
{
    struct peer_queue search = {.to = *to};
    struct peer_queue *q = TREE_FIND(topic_batching_tree, &b->tree, &search);
    if (q)
        return q;
    q = mem_alloc(sizeof(*q));
    q->to = *to;
    q->due_us = KITH_NEVER;
    q->sent_us = -TOPIC_BATCHING_GAP;
    q->lane_sent_us = -TOPIC_BATCHING_WARM;
    TREE_INSERT(topic_batching_tree, &b->tree, q);
    return q;
}

/* ---- sending ---- */

static void encode_batch(const struct peer_queue *q, struct buf *ret)
{
    struct topic_item items[TOPIC_BATCHING_ITEMS];
    for (uint32_t i = 0; i < q->items_n; i++) {
        const struct queued_item *part = &q->items[i];
        items[i] = (struct topic_item){.message = bytes_of(q->bytes.data + part->offset, part->len),
                                       .hops = part->hops,
                                       .range_end = part->range_end,
                                       .tree = part->is_broadcast};
    }
    topic_batch_encode(ret, &(struct topic_batch){.items = items, .items_n = q->items_n});
}

/* Compresses the payload in place, if that saves enough. */
static void compress_batch(struct topic_batcher *b, struct buf *payload)
{
    size_t len = payload->len;
    if (len < TOPIC_BATCHING_ZSTD_MIN)
        return;
    size_t capacity = ZSTD_compressBound(len);
    uint8_t *packed = mem_alloc(capacity);
    size_t n = ZSTD_compress(packed, capacity, payload->data, len, TOPIC_BATCHING_LEVEL);
    if (!ZSTD_isError(n) && n + n / 8 < len) {
        struct topic_batch batch = {.packed = bytes_of(packed, n), .unpacked_bytes = (uint32_t)len};
        buf_reset(payload);
        topic_batch_encode(payload, &batch);
        b->counts.compressed_frames++;
        b->counts.saved_bytes += len - payload->len;
    }
    mem_free(packed);
}

static void send_batch(struct topic_batcher *b, struct turn *t, struct peer_queue *q)
{
    struct buf payload = {0};
    bool warm = t->now_us - q->lane_sent_us < TOPIC_BATCHING_WARM;
    encode_batch(q, &payload);
    compress_batch(b, &payload);
    if (b->send(b->send_arg, t, &q->to, buf_bytes(&payload), warm))
        q->lane_sent_us = t->now_us;
    b->counts.frames++;
    b->counts.messages += q->items_n;
    b->counts.bytes += payload.len;
    buf_deinit(&payload);
    buf_deinit(&q->bytes);
    q->items_n = 0;
    q->due_us = KITH_NEVER;
    q->sent_us = t->now_us;
}

static bool is_batch_full(const struct peer_queue *q)
{
    return q->items_n == TOPIC_BATCHING_ITEMS || q->bytes.len >= TOPIC_BATCHING_BYTES;
}

void topic_batching_add(struct topic_batcher *b, struct turn *t, const struct ulid *to,
                        const struct topic_item *item, bool urgent)
{
    struct peer_queue *q = find_or_add_queue(b, to);
    struct queued_item *part = &q->items[q->items_n++];
    *part = (struct queued_item){.offset = q->bytes.len,
                                 .len = item->message.len,
                                 .hops = item->hops,
                                 .range_end = item->range_end,
                                 .is_broadcast = item->tree};
    buf_append(&q->bytes, item->message.data, item->message.len);
    if (is_batch_full(q)) {
        send_batch(b, t, q);
        return;
    }
    kith_time due_us = urgent ? t->now_us : q->sent_us + TOPIC_BATCHING_GAP;
    q->due_us = kith_time_min(q->due_us, due_us);
    b->due_us = kith_time_min(b->due_us, q->due_us);
}

static void prune_idle_queues(struct topic_batcher *b, kith_time now_us)
{
    struct peer_queue *q, *next;
    if (now_us < b->next_prune_us)
        return;
    b->next_prune_us = now_us + TOPIC_BATCHING_WARM;
    TREE_FOREACH_SAFE(q, topic_batching_tree, &b->tree, next)
    {
        if (q->items_n == 0 && now_us - q->sent_us > TOPIC_BATCHING_WARM)
            free_queue(b, q);
    }
}

void topic_batching_flush(struct topic_batcher *b, struct turn *t)
{
    struct peer_queue *q;
    if (t->now_us < b->due_us)
        return;
    b->due_us = KITH_NEVER;
    TREE_FOREACH (q, topic_batching_tree, &b->tree) {
        if (q->due_us <= t->now_us)
            send_batch(b, t, q);
        b->due_us = kith_time_min(b->due_us, q->due_us);
    }
    prune_idle_queues(b, t->now_us);
}

kith_time topic_batching_deadline(const struct topic_batcher *b)
{
    return b->due_us;
}

const struct topic_batching_counts *topic_batching_get_counts(const struct topic_batcher *b)
{
    return &b->counts;
}

/* ---- receiving ---- */

static int reject_batch(struct topic_batch *ret, struct wire_error *err, const char *why)
{
    *ret = (struct topic_batch){0};
    *err = (struct wire_error){"topic_batch.packed", why};
    return WIRE_BAD;
}

int topic_batching_decode(struct topic_batch *ret, struct bytes payload, struct arena *mem,
                          struct wire_error *err)
{
    if (topic_batch_decode(ret, payload, mem, err) != 0)
        return WIRE_BAD;
    if (ret->packed.len == 0)
        return 0;
    size_t len = ret->unpacked_bytes;
    if (ret->items_n > 0 || len == 0)
        return reject_batch(ret, err, "either items or packed");
    uint8_t *plain = arena_alloc(mem, len);
    if (ZSTD_decompress(plain, len, ret->packed.data, ret->packed.len) != len)
        return reject_batch(ret, err, "does not match its declared size");
    if (topic_batch_decode(ret, bytes_of(plain, len), mem, err) != 0)
        return WIRE_BAD;
    return ret->packed.len > 0 ? reject_batch(ret, err, "packed twice") : 0;
}
