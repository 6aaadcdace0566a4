#include "core/gossip/broadcast/broadcast.h"

#include "core/gossip/broadcast/broadcast_dedup.h"
#include "core/gossip/broadcast/forward_queue.h"
#include "core/gossip/broadcast/pull_queue.h"
#include "lib/base/mem.h"
#include "lib/base/tree.h"

/* How far a broadcast's incarnation may be ahead of its origin's member row. */
#define INCARNATIONS_AHEAD 1024
/* Delay before pulling a sequence gap, as the missing broadcasts may still arrive by another path. */
#define GAP_WAIT KITH_SEC
/* Only this many of a gap's newest broadcasts are pulled. The others are left to repair. */
#define GAP_MAX 8
/* Max age of the broadcasts that are announced to a new neighbour. */
#define RECENT_AGE (10 * KITH_SEC)

static const struct token_rate pulls_rate = {BROADCAST_PULLS_PER_SEC, BROADCAST_PULLS_BURST};

struct message {
    struct broadcast_message cast; /* with the hop count as received */
    struct arena mem;
    kith_time cached_us;
    /* First announcement, kept until the tree delivers the payload; else 0. */
    kith_time announced_us;
    uint64_t store_token; /* the disk write that must finish before a local broadcast is sent */
    uint32_t holder_mask; /* bitmask of the neighbour slots that have the broadcast */
    struct message *next;
    TREE_ENTRY(message) by_id;
};

static int compare_message(const struct message *a, const struct message *b)
{
    int order = ulid_compare(&a->cast.id.origin, &b->cast.id.origin);
    if (order != 0)
        return order;
    return a->cast.id.seq < b->cast.id.seq ? -1 : a->cast.id.seq > b->cast.id.seq;
}

TREE_DEFINE(message_tree, message, by_id, compare_message)

struct broadcast {
    struct gossip_ctx *core;
    const struct neighbours *links;
    struct broadcast_tree *tree;
    bool enabled;
    uint64_t seq; /* sequence number of the last local broadcast */
    struct broadcast_dedup dedup;
    struct message_tree messages;
    struct message *oldest, *newest;
    struct message *to_forward; /* new in the current frame, and not forwarded yet */
    uint32_t messages_n;
    size_t cached_bytes;
    struct pull_queue pull_queue;
    struct broadcast_id announce_ids[BROADCAST_HAVE_IDS_MAX_ITEMS];
    uint32_t announce_ids_n;
    kith_time announce_at_us, last_announce_us; /* times of the next and the last announcement */
    struct token_bucket pull_limiter;
    kith_time last_arrival_us; /* arrival of the latest new broadcast */
    kith_time busy_until_us;
    struct forward_queue queues[NEIGHBOURS_MAX];
    kith_time forward_us; /* when to flush the queues; KITH_NEVER if they are empty */
};

/* ---- lifecycle ---- */

struct broadcast *broadcast_new(struct gossip_ctx *core, const struct neighbours *links,
                                struct broadcast_tree *tree)
{
    struct broadcast *b = mem_alloc(sizeof(*b));
    b->core = core;
    b->links = links;
    b->tree = tree;
    b->pull_queue.due_us = b->announce_at_us = b->forward_us = KITH_NEVER;
    return b;
}

static void drop_oldest(struct broadcast *b)
{
    struct message *m = b->oldest;
    b->oldest = m->next;
    if (!b->oldest)
        b->newest = NULL;
    TREE_REMOVE(message_tree, &b->messages, m);
    b->messages_n--;
    b->cached_bytes -= m->mem.used_bytes;
    arena_deinit(&m->mem);
    mem_free(m);
}

static bool is_cache_over(const struct broadcast *b, uint32_t factor)
{
    return b->oldest != b->newest && (b->messages_n > factor * BROADCAST_CACHE_MAX ||
                                      b->cached_bytes > (size_t)factor * BROADCAST_CACHE_BYTES);
}

static void trim_cache(struct broadcast *b, kith_time now_us)
{
    while (is_cache_over(b, BROADCAST_BURST_FACTOR) ||
           (is_cache_over(b, 1) && now_us - b->oldest->cached_us >= BROADCAST_BURST_AGE))
        drop_oldest(b);
}

/* Old broadcasts must not be served: a row in them may have been deleted since, and its tombstone collected
 * (tombstone_gc.h). */
static void drop_expired(struct broadcast *b, kith_time now_us)
{
    while (b->oldest && now_us - b->oldest->cached_us > BROADCAST_CACHE_TTL)
        drop_oldest(b);
}

void broadcast_stop(struct broadcast *b)
{
    while (b->oldest)
        drop_oldest(b);
    broadcast_dedup_deinit(&b->dedup);
    pull_queue_clear(&b->pull_queue);
    b->announce_ids_n = 0;
    for (int i = 0; i < NEIGHBOURS_MAX; i++)
        forward_queue_clear(&b->queues[i]);
    b->announce_at_us = b->forward_us = KITH_NEVER;
    b->enabled = false;
}

void broadcast_start(struct broadcast *b, struct turn *t)
{
    /* The incarnation in the high 32 bits keeps the numbers above those of earlier runs. The sequence of an earlier
     * period in partial view is continued. */
    uint64_t min_seq = state_incarnation(t->state) << 32;
    b->seq = b->seq > min_seq ? b->seq : min_seq;
    b->enabled = true;
}

void broadcast_free(struct broadcast *b)
{
    broadcast_stop(b);
    mem_free(b);
}

/* ---- message cache ---- */

/* A burst can push a missing broadcast out of the window of numbers before it is pulled. */
static bool was_seen(struct broadcast *b, const struct broadcast_id *id)
{
    return ulid_equal(&id->origin, &b->core->self) ||
           (broadcast_dedup_has_seen(&b->dedup, id) && !pull_queue_find(&b->pull_queue, id));
}

static struct message *find_message(struct broadcast *b, const struct broadcast_id *id)
{
    struct message search = {.cast = {.id = *id}};
    return TREE_FIND(message_tree, &b->messages, &search);
}

/* The arena space for a copy of the broadcast, which is usually far less than a block. */
static size_t message_size(const struct broadcast_message *cast)
{
    size_t size = ARENA_ALIGNED_SIZE(cast->records_n * sizeof(*cast->records));
    for (uint32_t i = 0; i < cast->records_n; i++)
        size += ARENA_ALIGNED_SIZE(cast->records[i].len);
    return size;
}

static struct message *cache_message(struct broadcast *b, struct turn *t,
                                     const struct broadcast_message *cast)
{
    struct message *m = mem_alloc(sizeof(*m));
    m->cached_us = t->now_us;
    m->store_token = t->out->wait;
    arena_reserve(&m->mem, message_size(cast));
    broadcast_message_copy(&m->mem, &m->cast, cast);
    drop_expired(b, t->now_us);
    TREE_INSERT(message_tree, &b->messages, m);
    if (b->newest)
        b->newest->next = m;
    else
        b->oldest = m;
    b->newest = m;
    b->messages_n++;
    b->cached_bytes += m->mem.used_bytes;
    trim_cache(b, t->now_us);
    return m;
}

static bool is_busy(const struct broadcast *b, kith_time now_us)
{
    return now_us < b->busy_until_us;
}

static void count_arrival(struct broadcast *b, kith_time now_us)
{
    if (b->last_arrival_us != 0 && now_us - b->last_arrival_us < BROADCAST_BUSY_GAP)
        b->busy_until_us = now_us + BROADCAST_ANNOUNCE_BUSY;
    b->last_arrival_us = now_us;
}

/* ---- announcing ---- */

static void flush_announcements(struct broadcast *b, struct turn *t)
{
    struct broadcast_have have = {.ids = b->announce_ids, .ids_n = b->announce_ids_n};
    struct buf payload = {0};
    b->announce_at_us = KITH_NEVER;
    if (b->announce_ids_n == 0)
        return;
    broadcast_have_encode(&payload, &have);
    post_publish(t->post, t->out, WIRE_BROADCAST_HAVE, buf_bytes(&payload));
    buf_deinit(&payload);
    b->announce_ids_n = 0;
    b->last_announce_us = t->now_us;
}

static void queue_announcement(struct broadcast *b, struct turn *t, const struct broadcast_id *id)
{
    kith_time batch_us = gossip_ctx_is_surging(b->core, t->now_us) ? BROADCAST_ANNOUNCE_SURGE
                         : is_busy(b, t->now_us)                   ? BROADCAST_ANNOUNCE_BUSY
                                                                   : BROADCAST_ANNOUNCE_DELAY;

    b->announce_ids[b->announce_ids_n++] = *id;
    if (b->announce_ids_n == BROADCAST_HAVE_IDS_MAX_ITEMS ||
        t->now_us - b->last_announce_us >= batch_us)
        flush_announcements(b, t);
    else if (b->announce_at_us == KITH_NEVER)
        b->announce_at_us = b->last_announce_us + batch_us;
}

/* ---- forwarding ---- */

static void encode_message(struct buf *out, const struct message *m, bool pulled)
{
    struct broadcast_message cast = m->cast;
    cast.hops++;
    cast.pulled = pulled;
    buf_reset(out);
    broadcast_message_encode(out, &cast);
}

/* The number of initial hops that go to all neighbours. Each hop reaches three or four times as many peers. */
static uint32_t flood_hops(const struct broadcast *b)
{
    bool loss = gossip_ctx_has_packet_loss(b->core);
    size_t flood_peers = members_alive_count(b->core->members) /
                         (loss ? BROADCAST_FLOOD_RATIO_LOSS : BROADCAST_FLOOD_RATIO);
    uint32_t hops = 0;
    for (size_t reached = 4; reached <= flood_peers; reached *= 4)
        hops++;
    return hops;
}

static uint32_t neighbour_mask(const struct broadcast *b)
{
    uint32_t slots = 0;
    for (int i = 0; i < NEIGHBOURS_MAX; i++)
        slots |= (uint32_t)neighbours_is_used(b->links, i) << i;
    return slots;
}

static bool supports_batches(const struct broadcast *b, int slot)
{
    const struct member *m = members_get(b->core->members, &b->links->slots[slot].id);
    return m && m->row && m->row->feature_level >= FEATURE_CASTS;
}

static void forward_to_slot(struct broadcast *b, struct turn *t, int slot, struct bytes payload)
{
    /* A broadcast that waits for the disk is not batched: it would delay the whole frame. */
    if (is_busy(b, t->now_us) && t->out->wait == 0 && supports_batches(b, slot)) {
        kith_time batch_us = gossip_ctx_is_surging(b->core, t->now_us) ? BROADCAST_BATCH_SURGE : 0;

        forward_queue_add(&b->queues[slot], b->links, t, slot, payload);
        b->forward_us = kith_time_min(b->forward_us, t->now_us + batch_us);
    } else {
        neighbours_send(b->links, t, slot, WIRE_BROADCAST_MESSAGE, payload);
    }
}

bool broadcast_is_behind(const struct broadcast *b)
{
    return b->pull_queue.count >= BROADCAST_BEHIND_COUNT;
}

void broadcast_forward_now(struct broadcast *b, kith_time now_us)
{
    if (b->forward_us != KITH_NEVER)
        b->forward_us = kith_time_min(b->forward_us, now_us);
}

static void forward_message(struct broadcast *b, struct turn *t, struct message *m)
{
    bool should_flood = m->cast.hops < flood_hops(b);
    uint32_t target_mask =
        (should_flood ? neighbour_mask(b) : broadcast_tree_eager_mask(b->tree)) & ~m->holder_mask;
    struct buf payload = {0};
    if (m->cast.hops >= BROADCAST_HOPS_MAX || !b->enabled)
        return;
    encode_message(&payload, m, false);
    for (int i = 0; i < NEIGHBOURS_MAX; i++) {
        if (target_mask & 1u << i)
            forward_to_slot(b, t, i, buf_bytes(&payload));
    }
    m->holder_mask |= target_mask;
    buf_deinit(&payload);
    queue_announcement(b, t, &m->cast.id);
}

void broadcast_originate(struct broadcast *b, struct turn *t, const struct bytes *records,
                         uint32_t records_n)
{
    struct broadcast_message cast = {.id = {.origin = b->core->self, .seq = ++b->seq},
                                     .records = records,
                                     .records_n = records_n};
    /* This broadcast may wait for the disk, so announce it separately. */
    flush_announcements(b, t);
    b->last_announce_us = 0;
    forward_message(b, t, cache_message(b, t, &cast));
}

static void mark_missing(struct broadcast *b, const struct turn *t, const struct broadcast_id *id,
                         int slot, kith_time due_us)
{
    if (!pull_queue_add(&b->pull_queue, id, slot, t->now_us, due_us))
        b->core->counts.payloads_missed++;
}

/* Marks the skipped sequence numbers before `id` as missing, newest first. */
static void mark_gap_missing(struct broadcast *b, struct turn *t, const struct broadcast_id *id,
                             int slot)
{
    struct broadcast_id before = *id;
    for (int i = 0; i < GAP_MAX && (before.seq & UINT32_MAX) > 1; i++) {
        before.seq--;
        if (!broadcast_dedup_is_gap(&b->dedup, &before))
            return;
        mark_missing(b, t, &before, slot, t->now_us + GAP_WAIT);
    }
}

/* ---- frames ---- */

static bool is_plausible(const struct broadcast *b, const struct broadcast_message *cast)
{
    const struct member *m = members_get(b->core->members, &cast->id.origin);
    return cast->hops <= BROADCAST_HOPS_MAX &&
           (!m || !m->row || cast->id.seq >> 32 <= m->incarnation + INCARNATIONS_AHEAD);
}

static void send_prune(struct broadcast *b, struct turn *t, int slot)
{
    struct buf payload = {0};
    prune_encode(&payload, &(struct prune){0});
    neighbours_send(b->links, t, slot, WIRE_PRUNE, buf_bytes(&payload));
    buf_deinit(&payload);
}

/* Measures the delay from announcement to delivery by the tree, but only while busy: an isolated late broadcast
 * indicates packet loss, not a backlog. */
static void measure_lag(struct broadcast *b, const struct turn *t, struct message *m)
{
    if (m->announced_us != 0 && is_busy(b, t->now_us))
        pull_queue_record_lag(&b->pull_queue, t->now_us - m->announced_us, t->now_us);
    m->announced_us = 0;
}

static void handle_payload(struct broadcast *b, struct turn *t, const struct incoming *in, int slot,
                           const struct broadcast_message *cast, struct broadcast_message *ret_new)
{
    uint32_t sender_bit = slot >= 0 ? 1u << slot : 0;
    b->core->counts.payloads_received++;
    b->core->counts.payloads_pulled += cast->pulled;
    if (was_seen(b, &cast->id)) {
        struct message *m = find_message(b, &cast->id);
        if (m)
            m->holder_mask |= sender_bit;
        if (m && !cast->pulled)
            measure_lag(b, t, m);
        /* A duplicate that was neither pulled nor flooded came over a lazy link, so the sender wrongly treats the
         * link as eager. */
        if (slot >= 0 && !cast->pulled && cast->hops > flood_hops(b) &&
            !(broadcast_tree_eager_mask(b->tree) & sender_bit))
            send_prune(b, t, slot);
        return;
    }
    if (!is_plausible(b, cast)) {
        refusal_log_record(&b->core->refusal_log, t, REFUSAL_PAYLOAD, in->from,
                           "sends an invalid broadcast");
        return;
    }
    b->core->counts.payloads_new++;
    count_arrival(b, t->now_us);
    broadcast_dedup_mark_seen(&b->dedup, &cast->id);
    if (slot >= 0)
        mark_gap_missing(b, t, &cast->id, slot);
    struct message *m = cache_message(b, t, cast);
    struct pending_pull *item = pull_queue_find(&b->pull_queue, &cast->id);
    m->holder_mask = sender_bit | (item ? item->announced_mask : 0);
    m->announced_us = item ? item->since_us : 0;
    if (item)
        pull_queue_drop(&b->pull_queue, item);
    if (!cast->pulled)
        measure_lag(b, t, m);
    b->to_forward = m;
    *ret_new = *cast;
}

void broadcast_forward(struct broadcast *b, struct turn *t, bool with_rows)
{
    if (!b->to_forward)
        return;
    if (!with_rows)
        b->to_forward->cast.records_n = 0;
    forward_message(b, t, b->to_forward);
    b->to_forward = NULL;
}

/* The random deadline is picked once. Of the peers that miss the same broadcast, the first to pull forwards it to
 * the others. */
static kith_time lazy_pull_deadline(struct broadcast *b, struct turn *t,
                                    const struct broadcast_id *id)
{
    const struct pending_pull *item = pull_queue_find(&b->pull_queue, id);
    return item ? item->due_us
                : t->now_us + rng_between(t->rng, BROADCAST_LAZY_WAIT, BROADCAST_LAZY_WAIT_MAX);
}

static void handle_announcement(struct broadcast *b, struct turn *t, int slot,
                                const struct broadcast_have *have)
{
    bool eager = broadcast_tree_eager_mask(b->tree) & 1u << slot;
    kith_time eager_due_us =
        t->now_us + BROADCAST_EAGER_WAIT + neighbours_rtt_us(b->links, slot) * 5 / 4;
    for (uint32_t i = 0; i < have->ids_n; i++) {
        struct message *m = find_message(b, &have->ids[i]);
        if (m)
            m->holder_mask |= 1u << slot;
        else if (!was_seen(b, &have->ids[i]))
            mark_missing(b, t, &have->ids[i], slot,
                         eager ? eager_due_us : lazy_pull_deadline(b, t, &have->ids[i]));
    }
}

static void handle_pull(struct broadcast *b, struct turn *t, const struct incoming *in, int slot,
                        const struct graft *graft)
{
    struct buf payload = {0};
    drop_expired(b, t->now_us);
    for (uint32_t i = 0; i < graft->ids_n; i++) {
        struct message *m = find_message(b, &graft->ids[i]);
        if (!m || in->route == 0 ||
            !token_bucket_take(&b->pull_limiter, pulls_rate, t->now_us, 1,
                               /* reserve_permille= */ 0))
            continue;
        encode_message(&payload, m, true);
        uint64_t saved_wait = effects_wait(t->out, m->store_token);
        post_reply(t->post, t->out, in->route, WIRE_BROADCAST_MESSAGE, buf_bytes(&payload),
                   in->envelope->correlation);
        effects_wait(t->out, saved_wait);
        if (slot >= 0)
            m->holder_mask |= 1u << slot;
        b->core->counts.grafts_answered++;
    }
    buf_deinit(&payload);
}

bool broadcast_receive(struct broadcast *b, struct turn *t, const struct incoming *in,
                       struct arena *mem, struct broadcast_message *ret_new)
{
    int slot = neighbours_find_slot(b->links, &in->who.id);
    struct wire_error err;
    struct broadcast_message cast;
    struct broadcast_have have;
    struct graft graft;
    int bad = 0;
    *ret_new = (struct broadcast_message){0};
    switch (in->envelope->kind) {
    case WIRE_BROADCAST_MESSAGE:
        bad = broadcast_message_decode(&cast, in->payload, mem, &err);
        if (bad == 0)
            handle_payload(b, t, in, slot, &cast, ret_new);
        break;
    case WIRE_BROADCAST_HAVE:
        bad = broadcast_have_decode(&have, in->payload, mem, &err);
        if (bad == 0 && slot >= 0 && b->enabled)
            handle_announcement(b, t, slot, &have);
        break;
    case WIRE_GRAFT:
        bad = graft_decode(&graft, in->payload, mem, &err);
        if (bad == 0)
            handle_pull(b, t, in, slot, &graft);
        break;
    default:
        return false;
    }
    if (bad != 0)
        refusal_log_record(&b->core->refusal_log, t, REFUSAL_PAYLOAD, in->from, "%s: %s", err.field,
                           err.why);
    return true;
}

/* ---- links and time ---- */

void broadcast_on_link_down(struct broadcast *b, int slot)
{
    uint32_t others = ~(1u << slot);
    for (struct message *m = b->oldest; m; m = m->next)
        m->holder_mask &= others;
    pull_queue_on_link_down(&b->pull_queue, slot);
    forward_queue_clear(&b->queues[slot]);
}

void broadcast_on_link_up(struct broadcast *b, struct turn *t, int slot)
{
    struct broadcast_id ids[BROADCAST_HAVE_IDS_MAX_ITEMS];
    struct broadcast_have have = {.ids = ids};
    struct buf payload = {0};
    uint64_t wait = 0;
    for (struct message *m = b->oldest; m; m = m->next) {
        if (t->now_us - m->cached_us >= RECENT_AGE || have.ids_n == BROADCAST_HAVE_IDS_MAX_ITEMS)
            continue;
        ids[have.ids_n++] = m->cast.id;
        wait = m->store_token > wait ? m->store_token : wait;
    }
    if (have.ids_n > 0) {
        uint64_t saved_wait = effects_wait(t->out, wait);
        broadcast_have_encode(&payload, &have);
        neighbours_send(b->links, t, slot, WIRE_BROADCAST_HAVE, buf_bytes(&payload));
        effects_wait(t->out, saved_wait);
    }
    buf_deinit(&payload);
}

void broadcast_on_time(struct broadcast *b, struct turn *t)
{
    trim_cache(b, t->now_us);
    if (t->now_us >= b->forward_us) {
        for (int i = 0; i < NEIGHBOURS_MAX; i++)
            forward_queue_flush(&b->queues[i], b->links, t, i);
        b->forward_us = KITH_NEVER;
    }
    if (t->now_us >= b->announce_at_us)
        flush_announcements(b, t);
    if (t->now_us >= b->pull_queue.due_us)
        pull_queue_send_due(&b->pull_queue, b->core, b->links, t);
}

kith_time broadcast_deadline(const struct broadcast *b)
{
    return kith_time_min(b->forward_us, kith_time_min(b->announce_at_us, b->pull_queue.due_us));
}
