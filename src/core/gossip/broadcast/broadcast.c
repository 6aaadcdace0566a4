#include "core/gossip/broadcast/broadcast.h"

#include "core/gossip/broadcast/cast_queue.h"
#include "core/gossip/broadcast/missing.h"
#include "core/gossip/broadcast/origins.h"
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

static const struct token_rate pulls_rate = {BROADCAST_PULLS, BROADCAST_PULLS_BURST};

struct message {
    struct cast cast; /* with the hop count as received */
    struct arena mem;
    kith_time at_us;
    /* First announcement, kept until the tree delivers the payload; else 0. */
    kith_time announced_us;
    uint64_t store_token; /* the disk write that must finish before a local broadcast is sent */
    uint32_t holders;     /* bitmask of the neighbour slots that have the broadcast */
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
    struct core *core;
    const struct neighbours *links;
    struct broadcast_tree *tree;
    bool enabled;
    uint64_t seq; /* sequence number of the last local broadcast */
    struct origins origins;
    struct message_tree messages;
    struct message *oldest, *newest;
    struct message *arrived; /* new in the current frame, and not forwarded yet */
    uint32_t messages_n;
    size_t bytes;
    struct missing missing;
    struct cast_id haves[HAVE_IDS_MAX_ITEMS];
    uint32_t haves_n;
    kith_time announce_at_us, last_announce_us; /* times of the next and the last announcement */
    struct token_bucket pulls;
    kith_time arrived_us; /* arrival of the latest new broadcast */
    kith_time busy_until_us;
    struct cast_queue queues[NEIGHBOURS_MAX];
    kith_time forward_us; /* when to flush the queues; KITH_NEVER if they are empty */
};

/* ---- lifecycle ---- */

struct broadcast *broadcast_new(struct core *core, const struct neighbours *links,
                                struct broadcast_tree *tree)
{
    struct broadcast *b = mem_alloc(sizeof(*b));
    b->core = core;
    b->links = links;
    b->tree = tree;
    b->missing.due_us = b->announce_at_us = b->forward_us = KITH_NEVER;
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
    b->bytes -= m->mem.used_bytes;
    arena_deinit(&m->mem);
    mem_free(m);
}

/* Old broadcasts must not be served: a row in them may have been deleted since, and its tombstone collected
 * (tombstone_gc.h). */
static void drop_old(struct broadcast *b, kith_time now_us)
{
    while (b->oldest && now_us - b->oldest->at_us > BROADCAST_KEEP_US)
        drop_oldest(b);
}

void broadcast_stop(struct broadcast *b)
{
    while (b->oldest)
        drop_oldest(b);
    origins_deinit(&b->origins);
    b->missing.count = b->haves_n = 0;
    for (int i = 0; i < NEIGHBOURS_MAX; i++)
        cast_queue_clear(&b->queues[i]);
    b->missing.due_us = b->announce_at_us = b->forward_us = KITH_NEVER;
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

static bool was_seen(const struct broadcast *b, const struct cast_id *id)
{
    return ulid_equal(&id->origin, &b->core->self) || origins_has_seen(&b->origins, id);
}

static struct message *find_message(struct broadcast *b, const struct cast_id *id)
{
    struct message search = {.cast = {.id = *id}};
    return TREE_FIND(message_tree, &b->messages, &search);
}

/* The arena space for a copy of the broadcast, which is usually far less than a block. */
static size_t cast_size(const struct cast *cast)
{
    size_t size = ARENA_ALIGNED_SIZE(cast->records_n * sizeof(*cast->records));
    for (uint32_t i = 0; i < cast->records_n; i++)
        size += ARENA_ALIGNED_SIZE(cast->records[i].len);
    return size;
}

static struct message *cache_message(struct broadcast *b, struct turn *t, const struct cast *cast)
{
    struct message *m = mem_alloc(sizeof(*m));
    m->at_us = t->now_us;
    m->store_token = t->out->wait;
    arena_reserve(&m->mem, cast_size(cast));
    cast_copy(&m->mem, &m->cast, cast);
    drop_old(b, t->now_us);
    while (b->oldest &&
           (b->messages_n >= BROADCAST_KEEP || b->bytes + m->mem.used_bytes > BROADCAST_KEEP_BYTES))
        drop_oldest(b);
    TREE_INSERT(message_tree, &b->messages, m);
    if (b->newest)
        b->newest->next = m;
    else
        b->oldest = m;
    b->newest = m;
    b->messages_n++;
    b->bytes += m->mem.used_bytes;
    return m;
}

static bool is_busy(const struct broadcast *b, kith_time now_us)
{
    return now_us < b->busy_until_us;
}

static void count_arrival(struct broadcast *b, kith_time now_us)
{
    if (b->arrived_us != 0 && now_us - b->arrived_us < BROADCAST_BUSY)
        b->busy_until_us = now_us + BROADCAST_GATHER_BUSY;
    b->arrived_us = now_us;
}

/* ---- announcing ---- */

static void flush_announcements(struct broadcast *b, struct turn *t)
{
    struct have have = {.ids = b->haves, .ids_n = b->haves_n};
    struct buf payload = {0};
    b->announce_at_us = KITH_NEVER;
    if (b->haves_n == 0)
        return;
    have_encode(&payload, &have);
    post_publish(t->post, t->out, WIRE_HAVE, buf_bytes(&payload));
    buf_deinit(&payload);
    b->haves_n = 0;
    b->last_announce_us = t->now_us;
}

static void queue_announcement(struct broadcast *b, struct turn *t, const struct cast_id *id)
{
    kith_time gather_us = core_is_surging(b->core, t->now_us) ? BROADCAST_ANNOUNCE_SURGE
                          : is_busy(b, t->now_us)             ? BROADCAST_GATHER_BUSY
                                                              : BROADCAST_GATHER;

    b->haves[b->haves_n++] = *id;
    if (b->haves_n == HAVE_IDS_MAX_ITEMS || t->now_us - b->last_announce_us >= gather_us)
        flush_announcements(b, t);
    else if (b->announce_at_us == KITH_NEVER)
        b->announce_at_us = b->last_announce_us + gather_us;
}

/* ---- forwarding ---- */

static void encode_cast(struct buf *out, const struct message *m, bool pulled)
{
    struct cast cast = m->cast;
    cast.hops++;
    cast.pulled = pulled;
    buf_reset(out);
    cast_encode(out, &cast);
}

/* The number of initial hops that go to all neighbours. Each hop reaches three or four times as many peers. */
static uint32_t seeding_hops(const struct broadcast *b)
{
    bool loss = core_has_packet_loss(b->core);
    size_t seeds =
        members_alive_count(b->core->members) / (loss ? BROADCAST_SEEDS_LOSS : BROADCAST_SEEDS);
    uint32_t hops = 0;
    for (size_t reached = 4; reached <= seeds; reached *= 4)
        hops++;
    return hops;
}

static uint32_t all_neighbours(const struct broadcast *b)
{
    uint32_t slots = 0;
    for (int i = 0; i < NEIGHBOURS_MAX; i++)
        slots |= (uint32_t)neighbours_is_used(b->links, i) << i;
    return slots;
}

static bool supports_batches(const struct broadcast *b, int slot)
{
    const struct member *m = members_get(b->core->members, &b->links->slots[slot].id);
    return m && m->row && m->row->feature >= FEATURE_CASTS;
}

static void forward_to_slot(struct broadcast *b, struct turn *t, int slot, struct bytes payload)
{
    /* A broadcast that waits for the disk is not batched: it would delay the whole frame. */
    if (is_busy(b, t->now_us) && t->out->wait == 0 && supports_batches(b, slot)) {
        kith_time gather_us = core_is_surging(b->core, t->now_us) ? BROADCAST_GATHER_SURGE : 0;

        cast_queue_add(&b->queues[slot], b->links, t, slot, payload);
        b->forward_us = kith_time_min(b->forward_us, t->now_us + gather_us);
    } else {
        neighbours_send(b->links, t, slot, WIRE_CAST, payload);
    }
}

bool broadcast_is_behind(const struct broadcast *b)
{
    return b->missing.count >= BROADCAST_BEHIND;
}

void broadcast_forward_now(struct broadcast *b, kith_time now_us)
{
    if (b->forward_us != KITH_NEVER)
        b->forward_us = kith_time_min(b->forward_us, now_us);
}

static void forward_message(struct broadcast *b, struct turn *t, struct message *m)
{
    bool seeds = m->cast.hops < seeding_hops(b);
    uint32_t to = (seeds ? all_neighbours(b) : broadcast_tree_eager_mask(b->tree)) & ~m->holders;
    struct buf payload = {0};
    if (m->cast.hops >= BROADCAST_HOPS_MAX || !b->enabled)
        return;
    encode_cast(&payload, m, false);
    for (int i = 0; i < NEIGHBOURS_MAX; i++) {
        if (to & 1u << i)
            forward_to_slot(b, t, i, buf_bytes(&payload));
    }
    m->holders |= to;
    buf_deinit(&payload);
    queue_announcement(b, t, &m->cast.id);
}

void broadcast_originate(struct broadcast *b, struct turn *t, const struct bytes *records,
                         uint32_t records_n)
{
    struct cast cast = {.id = {.origin = b->core->self, .seq = ++b->seq},
                        .records = records,
                        .records_n = records_n};
    /* This broadcast may wait for the disk, so announce it separately. */
    flush_announcements(b, t);
    b->last_announce_us = 0;
    forward_message(b, t, cache_message(b, t, &cast));
}

static void mark_missing(struct broadcast *b, const struct turn *t, const struct cast_id *id,
                         int slot, kith_time due_us)
{
    if (!missing_add(&b->missing, id, slot, t->now_us, due_us))
        b->core->counts.payloads_missed++;
}

/* Marks the skipped sequence numbers before `id` as missing, newest first. */
static void mark_gap_missing(struct broadcast *b, struct turn *t, const struct cast_id *id,
                             int slot)
{
    struct cast_id before = *id;
    for (int i = 0; i < GAP_MAX && (before.seq & UINT32_MAX) > 1; i++) {
        before.seq--;
        if (!origins_is_gap(&b->origins, &before))
            return;
        mark_missing(b, t, &before, slot, t->now_us + GAP_WAIT);
    }
}

/* ---- frames ---- */

static bool is_plausible(const struct broadcast *b, const struct cast *cast)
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
        missing_record_lag(&b->missing, t->now_us - m->announced_us, t->now_us);
    m->announced_us = 0;
}

static void handle_cast(struct broadcast *b, struct turn *t, const struct incoming *in, int slot,
                        const struct cast *cast, struct cast *ret_new)
{
    uint32_t from = slot >= 0 ? 1u << slot : 0;
    b->core->counts.payloads_received++;
    b->core->counts.payloads_pulled += cast->pulled;
    if (was_seen(b, &cast->id)) {
        struct message *m = find_message(b, &cast->id);
        if (m)
            m->holders |= from;
        if (m && !cast->pulled)
            measure_lag(b, t, m);
        /* A duplicate that was neither pulled nor flooded came over a lazy link, so the sender wrongly treats the
         * link as eager. */
        if (slot >= 0 && !cast->pulled && cast->hops > seeding_hops(b) &&
            !(broadcast_tree_eager_mask(b->tree) & from))
            send_prune(b, t, slot);
        return;
    }
    if (!is_plausible(b, cast)) {
        refusal_log_refuse(&b->core->refusal_log, t, REFUSAL_PAYLOAD, in->from,
                           "sends an invalid broadcast");
        return;
    }
    b->core->counts.payloads_new++;
    count_arrival(b, t->now_us);
    origins_mark_seen(&b->origins, &cast->id);
    if (slot >= 0)
        mark_gap_missing(b, t, &cast->id, slot);
    struct message *m = cache_message(b, t, cast);
    struct missing_cast *item = missing_find(&b->missing, &cast->id);
    m->holders = from | (item ? item->announced : 0);
    m->announced_us = item ? item->since_us : 0;
    if (item)
        missing_drop(&b->missing, item);
    if (!cast->pulled)
        measure_lag(b, t, m);
    b->arrived = m;
    *ret_new = *cast;
}

void broadcast_forward(struct broadcast *b, struct turn *t, bool with_rows)
{
    if (!b->arrived)
        return;
    if (!with_rows)
        b->arrived->cast.records_n = 0;
    forward_message(b, t, b->arrived);
    b->arrived = NULL;
}

/* The random deadline is picked once. Of the peers that miss the same broadcast, the first to pull forwards it to
 * the others. */
static kith_time lazy_pull_deadline(struct broadcast *b, struct turn *t, const struct cast_id *id)
{
    const struct missing_cast *item = missing_find(&b->missing, id);
    return item ? item->due_us
                : t->now_us + rng_between(t->rng, BROADCAST_LAZY_WAIT, BROADCAST_LAZY_WAIT_MAX);
}

static void handle_have(struct broadcast *b, struct turn *t, int slot, const struct have *have)
{
    bool eager = broadcast_tree_eager_mask(b->tree) & 1u << slot;
    kith_time soon_us =
        t->now_us + BROADCAST_EAGER_WAIT + neighbours_rtt_us(b->links, slot) * 5 / 4;
    for (uint32_t i = 0; i < have->ids_n; i++) {
        struct message *m = find_message(b, &have->ids[i]);
        if (m)
            m->holders |= 1u << slot;
        else if (!was_seen(b, &have->ids[i]))
            mark_missing(b, t, &have->ids[i], slot,
                         eager ? soon_us : lazy_pull_deadline(b, t, &have->ids[i]));
    }
}

static void handle_graft(struct broadcast *b, struct turn *t, const struct incoming *in, int slot,
                         const struct graft *graft)
{
    struct buf payload = {0};
    drop_old(b, t->now_us);
    for (uint32_t i = 0; i < graft->ids_n; i++) {
        struct message *m = find_message(b, &graft->ids[i]);
        if (!m || in->route == 0 ||
            !token_bucket_take(&b->pulls, pulls_rate, t->now_us, 1, /* reserve_permille= */ 0))
            continue;
        encode_cast(&payload, m, true);
        uint64_t before = effects_wait(t->out, m->store_token);
        post_reply(t->post, t->out, in->route, WIRE_CAST, buf_bytes(&payload),
                   in->envelope->correlation);
        effects_wait(t->out, before);
        if (slot >= 0)
            m->holders |= 1u << slot;
        b->core->counts.grafts_answered++;
    }
    buf_deinit(&payload);
}

bool broadcast_receive(struct broadcast *b, struct turn *t, const struct incoming *in,
                       struct arena *mem, struct cast *ret_new)
{
    int slot = neighbours_find_slot(b->links, &in->who.id);
    struct wire_error err;
    struct cast cast;
    struct have have;
    struct graft graft;
    int bad = 0;
    *ret_new = (struct cast){0};
    switch (in->envelope->kind) {
    case WIRE_CAST:
        bad = cast_decode(&cast, in->payload, mem, &err);
        if (bad == 0)
            handle_cast(b, t, in, slot, &cast, ret_new);
        break;
    case WIRE_HAVE:
        bad = have_decode(&have, in->payload, mem, &err);
        if (bad == 0 && slot >= 0 && b->enabled)
            handle_have(b, t, slot, &have);
        break;
    case WIRE_GRAFT:
        bad = graft_decode(&graft, in->payload, mem, &err);
        if (bad == 0)
            handle_graft(b, t, in, slot, &graft);
        break;
    default:
        return false;
    }
    if (bad != 0)
        refusal_log_refuse(&b->core->refusal_log, t, REFUSAL_PAYLOAD, in->from, "%s: %s", err.field,
                           err.why);
    return true;
}

/* ---- links and time ---- */

void broadcast_on_link_down(struct broadcast *b, int slot)
{
    uint32_t others = ~(1u << slot);
    for (struct message *m = b->oldest; m; m = m->next)
        m->holders &= others;
    missing_on_link_down(&b->missing, slot);
    cast_queue_clear(&b->queues[slot]);
}

void broadcast_on_link_up(struct broadcast *b, struct turn *t, int slot)
{
    struct cast_id ids[HAVE_IDS_MAX_ITEMS];
    struct have have = {.ids = ids};
    struct buf payload = {0};
    uint64_t wait = 0;
    for (struct message *m = b->oldest; m; m = m->next) {
        if (t->now_us - m->at_us >= RECENT_AGE || have.ids_n == HAVE_IDS_MAX_ITEMS)
            continue;
        ids[have.ids_n++] = m->cast.id;
        wait = m->store_token > wait ? m->store_token : wait;
    }
    if (have.ids_n > 0) {
        uint64_t before = effects_wait(t->out, wait);
        have_encode(&payload, &have);
        neighbours_send(b->links, t, slot, WIRE_HAVE, buf_bytes(&payload));
        effects_wait(t->out, before);
    }
    buf_deinit(&payload);
}

void broadcast_on_time(struct broadcast *b, struct turn *t)
{
    if (t->now_us >= b->forward_us) {
        for (int i = 0; i < NEIGHBOURS_MAX; i++)
            cast_queue_send(&b->queues[i], b->links, t, i);
        b->forward_us = KITH_NEVER;
    }
    if (t->now_us >= b->announce_at_us)
        flush_announcements(b, t);
    if (t->now_us >= b->missing.due_us)
        missing_pull(&b->missing, b->core, b->links, t);
}

kith_time broadcast_deadline(const struct broadcast *b)
{
    return kith_time_min(b->forward_us, kith_time_min(b->announce_at_us, b->missing.due_us));
}
