#include "core/state/rows_internal.h"
#include "core/state/sync_internal.h"

#define RECORD_HEAD_BYTES 5u /* MessagePack header */

/* ---- filling a frame with records ---- */

void sync_batch_init(struct sync_batch *batch, const struct sync *s, struct arena *mem)
{
    *batch = (struct sync_batch){
        .records = arena_array(mem, SYNC_PAGE_RECORDS_MAX_ITEMS, sizeof(*batch->records)),
        .max = s->overload_us > 0 ? SYNC_SMALL_RECORDS : SYNC_PAGE_RECORDS_MAX_ITEMS - 1,
    };
}

bool sync_batch_add(struct sync_batch *batch, const struct state *state, struct digest_item *first,
                    struct digest_walk *walk)
{
    struct digest_item *item = first;
    struct sync_batch grown = *batch;

    for (; item && item->key_hash == first->key_hash; item = digest_next(walk)) {
        struct content *c = (struct content *)item;
        uint64_t wait = state_content_token(state, c);

        if (grown.n == SYNC_PAGE_RECORDS_MAX_ITEMS)
            continue; /* needs an implausible number of 64-bit hash collisions */
        grown.records[grown.n++] = content_record(c);
        grown.bytes += content_record(c).len + RECORD_HEAD_BYTES;
        grown.wait = wait > grown.wait ? wait : grown.wait;
    }
    if (batch->n > 0 && (grown.bytes > SYNC_FRAME_BYTES || grown.n > batch->max))
        return false;
    *batch = grown;
    return true;
}

bool sync_batch_add_range(struct sync_batch *batch, const struct state *state,
                          struct sync_subtree subtree, uint64_t from, uint64_t *ret_next)
{
    uint64_t last = digest_last(subtree.depth, subtree.prefix);
    struct digest_walk walk;
    struct digest_item *item = digest_seek(&state_table(state)->digest, from, &walk);

    for (;;) {
        *ret_next = item ? item->key_hash : from;
        if (!item || item->key_hash > last)
            return true;
        if (!sync_batch_add(batch, state, item, &walk))
            return false;
        item = digest_at(&walk);
    }
}

/* ---- compare ---- */

static void split_node(const struct digest *digest, const struct sync_node *node,
                       struct sync_split *ret, struct arena *mem)
{
    struct digest_sum child[DIGEST_FANOUT];
    uint64_t *digests = arena_array(mem, DIGEST_FANOUT, sizeof(*digests));
    uint64_t *counts = arena_array(mem, DIGEST_FANOUT, sizeof(*counts));

    digest_children(digest, node->depth, node->prefix, child);
    for (uint32_t i = 0; i < DIGEST_FANOUT; i++) {
        digests[i] = child[i].digest;
        counts[i] = child[i].count;
    }
    *ret = (struct sync_split){
        .depth = node->depth,
        .prefix = node->prefix,
        .digests = digests,
        .digests_n = DIGEST_FANOUT,
        .counts = counts,
        .counts_n = DIGEST_FANOUT,
    };
}

/* Omits rows that do not fit, which requires more than 64 rows with the same 64-bit key hash. */
static void list_rows(const struct digest *digest, const struct sync_node *node,
                      struct sync_leaf *ret, struct arena *mem)
{
    uint64_t last = digest_last(node->depth, node->prefix);
    uint64_t *keys = arena_array(mem, SYNC_LEAF_KEYS_MAX_ITEMS, sizeof(*keys));
    uint64_t *hashes = arena_array(mem, SYNC_LEAF_KEYS_MAX_ITEMS, sizeof(*hashes));
    uint32_t n = 0;
    struct digest_walk walk;
    struct digest_item *item = digest_seek(digest, node->prefix, &walk);

    for (; item && item->key_hash <= last; item = digest_next(&walk)) {
        if (n == SYNC_LEAF_KEYS_MAX_ITEMS)
            break;
        keys[n] = item->key_hash;
        hashes[n++] = item->hash;
    }
    *ret = (struct sync_leaf){
        .depth = node->depth,
        .prefix = node->prefix,
        .keys = keys,
        .keys_n = n,
        .hashes = hashes,
        .hashes_n = n,
    };
}

/* Whether to decline a comparison of the root because this peer is the requester instead; it may start that session
 * here. Two concurrent sessions would transfer everything twice. The peer with fewer rows is the requester: it knows
 * which rows it lacks, and it controls the rate of a snapshot. */
static bool should_decline(struct sync *s, struct turn *t, const struct incoming *in,
                           const struct sync_compare *request)
{
    const struct sync_node *node = &request->nodes[0];
    const struct member *requester = members_get(s->members, &in->envelope->sender);
    struct digest_sum sum = digest_sum(&state_table(t->state)->digest, 0, 0);
    struct bytes uri = requester ? member_uri(requester, ADDR_ROLE_BULK) : (struct bytes){0};

    if (request->nodes_n != 1 || node->depth != 0 || uri.len == 0 || sum.digest == node->digest)
        return false;
    if (sum.count * SYNC_STREAM_RATIO < node->count)
        sync_with(s, t, uri);
    bool fewer = sum.count != node->count ? sum.count < node->count
                                          : ulid_compare(&t->post->self, &in->envelope->sender) < 0;
    return fewer && sync_has_session(s, uri);
}

static bool serve_compare(struct sync *s, struct turn *t, const struct incoming *in,
                          struct arena *mem, struct buf *out)
{
    const struct digest *digest = &state_table(t->state)->digest;
    struct sync_compare request;
    struct wire_error err;

    if (sync_compare_decode(&request, in->payload, mem, &err) != 0)
        return false;
    struct sync_split *splits = arena_array(mem, request.nodes_n, sizeof(*splits));
    struct sync_leaf *leaves = arena_array(mem, request.nodes_n, sizeof(*leaves));
    struct sync_diff diff = {
        .splits = splits, .leaves = leaves, .declined = should_decline(s, t, in, &request)};
    for (uint32_t i = 0; i < request.nodes_n && !diff.declined; i++) {
        const struct sync_node *node = &request.nodes[i];

        if (!digest_is_node(node->depth, node->prefix))
            return false;
        struct digest_sum sum = digest_sum(digest, node->depth, node->prefix);
        if (sum.digest == node->digest && sum.count == node->count)
            continue;
        if (sum.count <= DIGEST_LEAF_MAX || node->depth == DIGEST_DEPTH_MAX)
            list_rows(digest, node, &leaves[diff.leaves_n++], mem);
        else
            split_node(digest, node, &splits[diff.splits_n++], mem);
    }
    sync_diff_encode(out, &diff);
    turn_reply(t, in, WIRE_SYNC_DIFF, buf_bytes(out), 0);
    return true;
}

/* ---- want, range, push ---- */

static bool serve_want(struct sync *s, struct turn *t, const struct incoming *in, struct arena *mem,
                       struct buf *out)
{
    struct sync_want request;
    struct sync_rows rows = {0};
    struct sync_batch batch;
    struct wire_error err;

    if (sync_want_decode(&request, in->payload, mem, &err) != 0)
        return false;
    sync_batch_init(&batch, s, mem);
    while (rows.done < request.keys_n) {
        struct digest_walk walk;
        struct digest_item *item =
            digest_find(&state_table(t->state)->digest, request.keys[rows.done], &walk);

        if (item && !sync_batch_add(&batch, t->state, item, &walk))
            break;
        rows.done++;
    }
    rows.records = batch.records;
    rows.records_n = batch.n;
    s->counts.rows_out += batch.n;
    sync_rows_encode(out, &rows);
    turn_reply(t, in, WIRE_SYNC_ROWS, buf_bytes(out), batch.wait);
    return true;
}

static bool serve_range(struct sync *s, struct turn *t, const struct incoming *in,
                        struct arena *mem, struct buf *out)
{
    struct sync_range request;
    struct sync_page page = {0};
    struct sync_batch batch;
    struct wire_error err;

    if (sync_range_decode(&request, in->payload, mem, &err) != 0)
        return false;
    struct sync_subtree subtree = {request.depth, request.prefix};
    if (!digest_is_node(subtree.depth, subtree.prefix) || request.from < subtree.prefix)
        return false;
    sync_batch_init(&batch, s, mem);
    page.end = sync_batch_add_range(&batch, t->state, subtree, request.from, &page.next);
    page.records = batch.records;
    page.records_n = batch.n;
    s->counts.rows_out += batch.n;
    sync_page_encode(out, &page);
    turn_reply(t, in, WIRE_SYNC_PAGE, buf_bytes(out), batch.wait);
    return true;
}

static bool serve_push(struct sync *s, struct turn *t, const struct incoming *in, struct arena *mem,
                       struct buf *out)
{
    struct sync_push push;
    struct wire_error err;

    if (sync_push_decode(&push, in->payload, mem, &err) != 0)
        return false;
    for (uint32_t i = 0; i < push.records_n; i++)
        (void)state_merge(t->state,
                          push.records[i]); /* state_merge_count() counts the rejections */
    s->counts.rows_in += push.records_n;
    sync_push_ack_encode(out, &(struct sync_push_ack){0});
    turn_reply(t, in, WIRE_SYNC_PUSH_ACK, buf_bytes(out), 0);
    return true;
}

bool sync_serve_request(struct sync *s, struct turn *t, const struct incoming *in)
{
    struct arena mem = {0};
    struct buf out = {0};
    bool ok = false;

    switch ((enum wire_kind)in->envelope->kind) {
    case WIRE_SYNC_COMPARE:
        ok = serve_compare(s, t, in, &mem, &out);
        break;
    case WIRE_SYNC_WANT:
        ok = serve_want(s, t, in, &mem, &out);
        break;
    case WIRE_SYNC_RANGE:
        ok = serve_range(s, t, in, &mem, &out);
        break;
    case WIRE_SYNC_PUSH:
        ok = serve_push(s, t, in, &mem, &out);
        break;
    default:
        break;
    }
    buf_deinit(&out);
    arena_deinit(&mem);
    return ok;
}
