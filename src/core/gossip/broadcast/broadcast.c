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
    uint64_t wait;    /* store token that frames about a local broadcast must wait for */
    uint32_t holders; /* bitmask of the neighbour slots that have the broadcast */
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
    bool on;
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
    struct broadcast *s = mem_alloc(sizeof(*s));
    s->core = core;
    s->links = links;
    s->tree = tree;
    s->missing.due_us = s->announce_at_us = s->forward_us = KITH_NEVER;
    return s;
}

static void drop_oldest(struct broadcast *s)
{
    struct message *m = s->oldest;
    s->oldest = m->next;
    if (!s->oldest)
        s->newest = NULL;
    TREE_REMOVE(message_tree, &s->messages, m);
    s->messages_n--;
    s->bytes -= m->mem.used_bytes;
    arena_deinit(&m->mem);
    mem_free(m);
}

/* Old broadcasts must not be served: a row in them may have been deleted since, and its tombstone collected
 * (tombstone_gc.h). */
static void drop_old(struct broadcast *s, kith_time now_us)
{
    while (s->oldest && now_us - s->oldest->at_us > BROADCAST_KEEP_US)
        drop_oldest(s);
}

void broadcast_stop(struct broadcast *s)
{
    while (s->oldest)
        drop_oldest(s);
    origins_deinit(&s->origins);
    s->missing.count = s->haves_n = 0;
    for (int i = 0; i < NEIGHBOURS_MAX; i++)
        cast_queue_clear(&s->queues[i]);
    s->missing.due_us = s->announce_at_us = s->forward_us = KITH_NEVER;
    s->on = false;
}

void broadcast_start(struct broadcast *s, struct turn *t)
{
    /* Continue the sequence from an earlier period in partial view. */
    uint64_t least = state_incarnation(t->state) << 32;
    s->seq = s->seq > least ? s->seq : least;
    s->on = true;
}

void broadcast_free(struct broadcast *s)
{
    broadcast_stop(s);
    mem_free(s);
}

/* ---- message cache ---- */

static bool was_seen(const struct broadcast *s, const struct cast_id *id)
{
    return ulid_equal(&id->origin, &s->core->self) || origins_seen(&s->origins, id);
}

static struct message *find_message(struct broadcast *s, const struct cast_id *id)
{
    struct message search = {.cast = {.id = *id}};
    return TREE_FIND(message_tree, &s->messages, &search);
}

/* The arena space for a copy of the broadcast, which is usually far less than a block. */
static size_t cast_size(const struct cast *cast)
{
    size_t size = ARENA_ALIGNED_SIZE(cast->records_n * sizeof(*cast->records));
    for (uint32_t i = 0; i < cast->records_n; i++)
        size += ARENA_ALIGNED_SIZE(cast->records[i].len);
    return size;
}

static struct message *cache_message(struct broadcast *s, struct turn *t, const struct cast *cast)
{
    struct message *m = mem_alloc(sizeof(*m));
    m->at_us = t->now_us;
    m->wait = t->out->wait;
    arena_reserve(&m->mem, cast_size(cast));
    cast_copy(&m->mem, &m->cast, cast);
    drop_old(s, t->now_us);
    while (s->oldest &&
           (s->messages_n >= BROADCAST_KEEP || s->bytes + m->mem.used_bytes > BROADCAST_KEEP_BYTES))
        drop_oldest(s);
    TREE_INSERT(message_tree, &s->messages, m);
    if (s->newest)
        s->newest->next = m;
    else
        s->oldest = m;
    s->newest = m;
    s->messages_n++;
    s->bytes += m->mem.used_bytes;
    return m;
}

static bool is_busy(const struct broadcast *s, kith_time now_us)
{
    return now_us < s->busy_until_us;
}

static void count_arrival(struct broadcast *s, kith_time now_us)
{
    if (s->arrived_us != 0 && now_us - s->arrived_us < BROADCAST_BUSY)
        s->busy_until_us = now_us + BROADCAST_GATHER_BUSY;
    s->arrived_us = now_us;
}

/* ---- announcing ---- */

static void flush_announcements(struct broadcast *s, struct turn *t)
{
    struct have have = {.ids = s->haves, .ids_n = s->haves_n};
    struct buf payload = {0};
    s->announce_at_us = KITH_NEVER;
    if (s->haves_n == 0)
        return;
    have_encode(&payload, &have);
    post_publish(t->post, t->out, WIRE_HAVE, buf_bytes(&payload));
    buf_deinit(&payload);
    s->haves_n = 0;
    s->last_announce_us = t->now_us;
}

static void queue_announcement(struct broadcast *s, struct turn *t, const struct cast_id *id)
{
    kith_time gather_us = core_is_surging(s->core, t->now_us) ? BROADCAST_ANNOUNCE_SURGE
                          : is_busy(s, t->now_us)             ? BROADCAST_GATHER_BUSY
                                                              : BROADCAST_GATHER;

    s->haves[s->haves_n++] = *id;
    if (s->haves_n == HAVE_IDS_MAX_ITEMS || t->now_us - s->last_announce_us >= gather_us)
        flush_announcements(s, t);
    else if (s->announce_at_us == KITH_NEVER)
        s->announce_at_us = s->last_announce_us + gather_us;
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
static uint32_t seeding_hops(const struct broadcast *s)
{
    bool loss = core_sees_loss(s->core);
    size_t seeds =
        members_alive(s->core->members) / (loss ? BROADCAST_SEEDS_LOSS : BROADCAST_SEEDS);
    uint32_t hops = 0;
    for (size_t reached = 4; reached <= seeds; reached *= 4)
        hops++;
    return hops;
}

static uint32_t all_neighbours(const struct broadcast *s)
{
    uint32_t slots = 0;
    for (int i = 0; i < NEIGHBOURS_MAX; i++)
        slots |= (uint32_t)neighbours_has(s->links, i) << i;
    return slots;
}

static bool supports_batches(const struct broadcast *s, int slot)
{
    const struct member *m = members_get(s->core->members, &s->links->slots[slot].id);
    return m && m->row && m->row->feature >= FEATURE_CASTS;
}

static void forward_to_slot(struct broadcast *s, struct turn *t, int slot, struct bytes payload)
{
    /* A broadcast that waits for the disk is not batched: it would delay the whole frame. */
    if (is_busy(s, t->now_us) && t->out->wait == 0 && supports_batches(s, slot)) {
        kith_time gather_us = core_is_surging(s->core, t->now_us) ? BROADCAST_GATHER_SURGE : 0;

        cast_queue_add(&s->queues[slot], s->links, t, slot, payload);
        s->forward_us = kith_time_min(s->forward_us, t->now_us + gather_us);
    } else {
        neighbours_send(s->links, t, slot, WIRE_CAST, payload);
    }
}

bool broadcast_is_behind(const struct broadcast *s)
{
    return s->missing.count >= BROADCAST_BEHIND;
}

void broadcast_forward_now(struct broadcast *s, kith_time now_us)
{
    if (s->forward_us != KITH_NEVER)
        s->forward_us = kith_time_min(s->forward_us, now_us);
}

static void forward_message(struct broadcast *s, struct turn *t, struct message *m)
{
    bool seeds = m->cast.hops < seeding_hops(s);
    uint32_t to = (seeds ? all_neighbours(s) : broadcast_tree_eager(s->tree)) & ~m->holders;
    struct buf payload = {0};
    if (m->cast.hops >= BROADCAST_HOPS_MAX || !s->on)
        return;
    encode_cast(&payload, m, false);
    for (int i = 0; i < NEIGHBOURS_MAX; i++) {
        if (to & 1u << i)
            forward_to_slot(s, t, i, buf_bytes(&payload));
    }
    m->holders |= to;
    buf_deinit(&payload);
    queue_announcement(s, t, &m->cast.id);
}

void broadcast_originate(struct broadcast *s, struct turn *t, const struct bytes *records,
                         uint32_t records_n)
{
    struct cast cast = {.id = {.origin = s->core->self, .seq = ++s->seq},
                        .records = records,
                        .records_n = records_n};
    /* This broadcast may wait for the disk, so announce it separately. */
    flush_announcements(s, t);
    s->last_announce_us = 0;
    forward_message(s, t, cache_message(s, t, &cast));
}

static void mark_missing(struct broadcast *s, const struct turn *t, const struct cast_id *id,
                         int slot, kith_time due_us)
{
    if (!missing_add(&s->missing, id, slot, t->now_us, due_us))
        s->core->counts.payloads_missed++;
}

/* Marks the skipped sequence numbers before `id` as missing, newest first. */
static void find_gap(struct broadcast *s, struct turn *t, const struct cast_id *id, int slot)
{
    struct cast_id before = *id;
    for (int i = 0; i < GAP_MAX && (before.seq & UINT32_MAX) > 1; i++) {
        before.seq--;
        if (!origins_is_gap(&s->origins, &before))
            return;
        mark_missing(s, t, &before, slot, t->now_us + GAP_WAIT);
    }
}

/* ---- frames ---- */

static bool is_plausible(const struct broadcast *s, const struct cast *cast)
{
    const struct member *m = members_get(s->core->members, &cast->id.origin);
    return cast->hops <= BROADCAST_HOPS_MAX &&
           (!m || !m->row || cast->id.seq >> 32 <= m->incarnation + INCARNATIONS_AHEAD);
}

static void send_prune(struct broadcast *s, struct turn *t, int slot)
{
    struct buf payload = {0};
    prune_encode(&payload, &(struct prune){0});
    neighbours_send(s->links, t, slot, WIRE_PRUNE, buf_bytes(&payload));
    buf_deinit(&payload);
}

/* Measures the delay from announcement to delivery by the tree, but only while busy: an isolated late broadcast
 * indicates packet loss, not a backlog. */
static void measure_lag(struct broadcast *s, const struct turn *t, struct message *m)
{
    if (m->announced_us != 0 && is_busy(s, t->now_us))
        missing_record_lag(&s->missing, t->now_us - m->announced_us, t->now_us);
    m->announced_us = 0;
}

static void handle_cast(struct broadcast *s, struct turn *t, const struct incoming *in, int slot,
                        const struct cast *cast, struct cast *ret_new)
{
    uint32_t from = slot >= 0 ? 1u << slot : 0;
    s->core->counts.payloads_received++;
    s->core->counts.payloads_pulled += cast->pulled;
    if (was_seen(s, &cast->id)) {
        struct message *m = find_message(s, &cast->id);
        if (m)
            m->holders |= from;
        if (m && !cast->pulled)
            measure_lag(s, t, m);
        if (slot >= 0 && !cast->pulled && cast->hops > seeding_hops(s) &&
            !(broadcast_tree_eager(s->tree) & from))
            send_prune(s, t, slot);
        return;
    }
    if (!is_plausible(s, cast)) {
        refusal_log_refuse(&s->core->refusal_log, t, REFUSAL_PAYLOAD, in->from,
                           "sends an invalid broadcast");
        return;
    }
    s->core->counts.payloads_new++;
    count_arrival(s, t->now_us);
    origins_mark(&s->origins, &cast->id);
    if (slot >= 0)
        find_gap(s, t, &cast->id, slot);
    struct message *m = cache_message(s, t, cast);
    struct missing_cast *l = missing_find(&s->missing, &cast->id);
    m->holders = from | (l ? l->announced : 0);
    m->announced_us = l ? l->since_us : 0;
    if (l)
        missing_drop(&s->missing, l);
    if (!cast->pulled)
        measure_lag(s, t, m);
    s->arrived = m;
    *ret_new = *cast;
}

void broadcast_forward(struct broadcast *s, struct turn *t, bool with_rows)
{
    if (!s->arrived)
        return;
    if (!with_rows)
        s->arrived->cast.records_n = 0;
    forward_message(s, t, s->arrived);
    s->arrived = NULL;
}

/* The random deadline is picked once. Of the peers that miss the same broadcast, the first to pull forwards it to
 * the others. */
static kith_time lazy_pull_deadline(struct broadcast *s, struct turn *t, const struct cast_id *id)
{
    const struct missing_cast *l = missing_find(&s->missing, id);
    return l ? l->due_us : t->now_us + rng_between(t->rng, BROADCAST_LATE, BROADCAST_LATE_MAX);
}

static void handle_have(struct broadcast *s, struct turn *t, int slot, const struct have *have)
{
    bool eager = broadcast_tree_eager(s->tree) & 1u << slot;
    kith_time soon_us = t->now_us + BROADCAST_SOON + neighbours_rtt_us(s->links, slot) * 5 / 4;
    for (uint32_t i = 0; i < have->ids_n; i++) {
        struct message *m = find_message(s, &have->ids[i]);
        if (m)
            m->holders |= 1u << slot;
        else if (!was_seen(s, &have->ids[i]))
            mark_missing(s, t, &have->ids[i], slot,
                         eager ? soon_us : lazy_pull_deadline(s, t, &have->ids[i]));
    }
}

static void handle_graft(struct broadcast *s, struct turn *t, const struct incoming *in, int slot,
                         const struct graft *graft)
{
    struct buf payload = {0};
    drop_old(s, t->now_us);
    for (uint32_t i = 0; i < graft->ids_n; i++) {
        struct message *m = find_message(s, &graft->ids[i]);
        if (!m || in->route == 0 ||
            !token_bucket_take(&s->pulls, pulls_rate, t->now_us, 1, /* reserve_permille= */ 0))
            continue;
        encode_cast(&payload, m, true);
        uint64_t before = effects_wait(t->out, m->wait);
        post_reply(t->post, t->out, in->route, WIRE_CAST, buf_bytes(&payload),
                   in->envelope->correlation);
        effects_wait(t->out, before);
        if (slot >= 0)
            m->holders |= 1u << slot;
        s->core->counts.grafts_answered++;
    }
    buf_deinit(&payload);
}

bool broadcast_receive(struct broadcast *s, struct turn *t, const struct incoming *in,
                       struct arena *mem, struct cast *ret_new)
{
    int slot = neighbours_slot(s->links, &in->who.id);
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
            handle_cast(s, t, in, slot, &cast, ret_new);
        break;
    case WIRE_HAVE:
        bad = have_decode(&have, in->payload, mem, &err);
        if (bad == 0 && slot >= 0 && s->on)
            handle_have(s, t, slot, &have);
        break;
    case WIRE_GRAFT:
        bad = graft_decode(&graft, in->payload, mem, &err);
        if (bad == 0)
            handle_graft(s, t, in, slot, &graft);
        break;
    default:
        return false;
    }
    if (bad != 0)
        refusal_log_refuse(&s->core->refusal_log, t, REFUSAL_PAYLOAD, in->from, "%s: %s", err.field,
                           err.why);
    return true;
}

/* ---- links and time ---- */

void broadcast_link_down(struct broadcast *s, int slot)
{
    uint32_t others = ~(1u << slot);
    for (struct message *m = s->oldest; m; m = m->next)
        m->holders &= others;
    missing_link_down(&s->missing, slot);
    cast_queue_clear(&s->queues[slot]);
}

void broadcast_link_up(struct broadcast *s, struct turn *t, int slot)
{
    struct cast_id ids[HAVE_IDS_MAX_ITEMS];
    struct have have = {.ids = ids};
    struct buf payload = {0};
    uint64_t wait = 0;
    for (struct message *m = s->oldest; m; m = m->next) {
        if (t->now_us - m->at_us >= RECENT_AGE || have.ids_n == HAVE_IDS_MAX_ITEMS)
            continue;
        ids[have.ids_n++] = m->cast.id;
        wait = m->wait > wait ? m->wait : wait;
    }
    if (have.ids_n > 0) {
        uint64_t before = effects_wait(t->out, wait);
        have_encode(&payload, &have);
        neighbours_send(s->links, t, slot, WIRE_HAVE, buf_bytes(&payload));
        effects_wait(t->out, before);
    }
    buf_deinit(&payload);
}

void broadcast_time(struct broadcast *s, struct turn *t)
{
    if (t->now_us >= s->forward_us) {
        for (int i = 0; i < NEIGHBOURS_MAX; i++)
            cast_queue_send(&s->queues[i], s->links, t, i);
        s->forward_us = KITH_NEVER;
    }
    if (t->now_us >= s->announce_at_us)
        flush_announcements(s, t);
    if (t->now_us >= s->missing.due_us)
        missing_pull(&s->missing, s->core, s->links, t);
}

kith_time broadcast_deadline(const struct broadcast *s)
{
    return kith_time_min(s->forward_us, kith_time_min(s->announce_at_us, s->missing.due_us));
}
