#include "core/gossip/broadcast/relay.h"

#include "core/state/table_schema.h"
#include "lib/base/mem.h"

/* Limits of a batch of rows to forward. Further rows are left to repair. */
#define RELAY_ROWS_MAX  2048
#define RELAY_MAX_BYTES (1u << 20)
/* Lower limit for membership rows while every peer relays them: a larger burst is a state transfer, not fresh
 * changes. */
#define RELAY_MEMBERSHIP_MAX 64
/* Min interval between relayed membership frames. Without batching, a mass failure would cause a frame per host, and
 * on a lossy connection each frame can block those behind it. */
#define RELAY_BATCH_DELAY (100 * KITH_MS)
/* Verdicts also go over this many random probe connections. More paths bypass packet loss, but each extra frame may
 * itself be lost, and then blocks probes and failure reports. */
#define PROBE_FANOUT 10
/* Delay for redundant verdicts. Each observer may write a verdict for the same failure. All peers must converge on
 * one row, but that is not urgent, and must not delay the verdicts about other failures. */
#define REDUNDANT_DELAY KITH_SEC
/* The connections that carry verdicts to the neighbours: this peer's PUB, those that it opened, or those that the
 * neighbours opened. Under packet loss they are used round robin, to limit head-of-line blocking. */
enum verdict_path { VIA_PUB, VIA_OUTBOUND, VIA_INBOUND, VIA_COUNT };
/* Batching delay for rows sent to newcomers. */
#define NEWCOMER_BATCH_DELAY (30 * KITH_MS)
/* A batch of concatenated records. */
struct record_batch {
    struct buf records;
    uint32_t *lengths;
    uint32_t n, capacity;
};

struct relay {
    struct gossip_ctx *core;
    const struct neighbours *links;
    struct detect *detect;
    struct broadcast *broadcast;
    bool muted;
    uint32_t rotation;                 /* round-robin counter for enum verdict_path */
    kith_time lingers_until_us;        /* see relay_linger() */
    kith_time flushed_us;              /* when `membership` was last flushed */
    kith_time redundant_at_us;         /* when to flush `redundant`, or KITH_NEVER */
    kith_time newcomers_at_us;         /* when to flush `for_newcomers`, or KITH_NEVER */
    struct record_batch membership;    /* membership rows to publish */
    struct record_batch redundant;     /* verdicts that changed no member's state */
    struct record_batch pushed;        /* other rows, pushed by a peer in full view */
    struct record_batch for_newcomers; /* membership rows for newcomers and this peer's seed */
};

struct relay *relay_new(struct gossip_ctx *core, const struct neighbours *links,
                        struct detect *detect, struct broadcast *broadcast)
{
    struct relay *r = mem_alloc(sizeof(*r));
    r->core = core;
    r->links = links;
    r->detect = detect;
    r->broadcast = broadcast;
    r->redundant_at_us = r->newcomers_at_us = KITH_NEVER;
    return r;
}

static void record_batch_deinit(struct record_batch *b)
{
    buf_deinit(&b->records);
    mem_free(b->lengths);
}

void relay_free(struct relay *r)
{
    record_batch_deinit(&r->membership);
    record_batch_deinit(&r->redundant);
    record_batch_deinit(&r->pushed);
    record_batch_deinit(&r->for_newcomers);
    mem_free(r);
}

static bool is_membership_table(enum table_id table)
{
    return table_feeds(table, FEEDS_MEMBERSHIP);
}

static void record_batch_add(struct record_batch *b, struct bytes record, uint32_t max)
{
    if (b->n >= max || b->records.len + record.len > RELAY_MAX_BYTES)
        return;
    MEM_RESERVE_ONE(b->lengths, b->n, b->capacity);
    buf_append(&b->records, record.data, record.len);
    b->lengths[b->n++] = (uint32_t)record.len;
}

/* Moves the records into `mem`, and empties the batch. */
static struct rows record_batch_drain(struct record_batch *b, struct arena *mem)
{
    struct bytes all = arena_bytes(mem, buf_bytes(&b->records));
    struct bytes *records = arena_array(mem, b->n, sizeof(*records));
    struct rows rows = {.records = records, .records_n = b->n};
    const uint8_t *at = all.data;
    for (uint32_t i = 0; i < b->n; i++) {
        records[i] = bytes_of(at, b->lengths[i]);
        at += b->lengths[i];
    }
    buf_reset(&b->records);
    b->n = 0;
    return rows;
}

/* Whether some subscribers of this peer may not be subscribed to a row's source. */
static bool must_relay(const struct relay *r, const struct turn *t, bool partial)
{
    return partial || t->now_us < r->lingers_until_us;
}

/* A seed and the newcomers that it admitted forward membership changes to each other. */
static void queue_for_newcomers(struct relay *r, struct turn *t, const struct row *row)
{
    bool own = ulid_equal(&row->origin, &r->core->self);
    bool to_seed = t->now_us < r->core->connect_after_us && !own && !r->core->frame_from_seed;
    if (!to_seed && !newcomers_has_any(&r->core->newcomers, t->now_us))
        return;
    record_batch_add(&r->for_newcomers, row->record, RELAY_ROWS_MAX);
    r->newcomers_at_us = kith_time_min(r->newcomers_at_us, t->now_us + NEWCOMER_BATCH_DELAY);
}

void relay_on_row(struct relay *r, struct turn *t, const struct row *row, bool member_changed,
                  bool partial)
{
    if (is_membership_table(row->table))
        queue_for_newcomers(r, t, row);
    if (ulid_equal(&row->origin, &r->core->self))
        return;
    if (row->table == TABLE_ID_VERDICT && !member_changed && must_relay(r, t, partial)) {
        record_batch_add(&r->redundant, row->record, RELAY_ROWS_MAX);
        r->redundant_at_us = kith_time_min(r->redundant_at_us, t->now_us + REDUNDANT_DELAY);
    } else if (is_membership_table(row->table)) {
        if (must_relay(r, t, partial) || r->core->frame_is_unicast)
            record_batch_add(&r->membership, row->record,
                             must_relay(r, t, partial) ? RELAY_MEMBERSHIP_MAX : RELAY_ROWS_MAX);
    } else if (partial && r->core->frame_is_push) {
        record_batch_add(&r->pushed, row->record, RELAY_ROWS_MAX);
    }
}

static void publish_rows(struct turn *t, const struct rows *rows)
{
    struct buf payload = {0};
    rows_encode(&payload, rows);
    post_publish(t->post, t->out, WIRE_ROWS, buf_bytes(&payload));
    buf_deinit(&payload);
}

static enum table_id table_of(struct bytes record)
{
    struct arena mem = {0};
    struct record r = {0};
    struct wire_error err;
    enum table_id table = record_decode(&r, record, &mem, &err) == 0 ? r.table : (enum table_id)0;
    arena_deinit(&mem);
    return table;
}

static void send_to_neighbours(const struct relay *r, struct turn *t, enum verdict_path path,
                               struct bytes payload)
{
    for (int i = 0; i < NEIGHBOURS_MAX; i++) {
        if (!neighbours_is_used(r->links, i))
            continue;
        if (path == VIA_OUTBOUND)
            neighbours_send(r->links, t, i, WIRE_MEMBER_GOSSIP, payload);
        else
            neighbours_send_reverse(r->links, t, i, WIRE_MEMBER_GOSSIP, payload);
    }
}

/* Publishes to all neighbours. Verdicts also go over probe connections. */
static void publish_membership(struct relay *r, struct turn *t, const struct rows *rows,
                               bool partial)
{
    bool rotate = partial && gossip_ctx_has_packet_loss(r->core);
    enum verdict_path path = rotate ? (enum verdict_path)(r->rotation++ % VIA_COUNT) : VIA_PUB;
    struct arena mem = {0};
    struct bytes *others = arena_array(&mem, rows->records_n, sizeof(*others));
    struct bytes verdicts[RELAY_MEMBERSHIP_MAX];
    struct member_gossip verdict_msg = {.records = verdicts};
    struct rows rest = {.records = others};
    struct buf payload = {0};
    for (uint32_t i = 0; i < rows->records_n; i++) {
        if (verdict_msg.records_n < RELAY_MEMBERSHIP_MAX &&
            table_of(rows->records[i]) == TABLE_ID_VERDICT)
            verdicts[verdict_msg.records_n++] = rows->records[i];
        else
            others[rest.records_n++] = rows->records[i];
    }
    if (path == VIA_PUB)
        publish_rows(t, rows);
    else if (rest.records_n > 0)
        publish_rows(t, &rest);
    if (verdict_msg.records_n > 0 && must_relay(r, t, partial)) {
        member_gossip_encode(&payload, &verdict_msg);
        if (path != VIA_PUB)
            send_to_neighbours(r, t, path, buf_bytes(&payload));
        detect_send_random(r->detect, t, WIRE_MEMBER_GOSSIP, buf_bytes(&payload), PROBE_FANOUT);
    }
    buf_deinit(&payload);
    arena_deinit(&mem);
}

/* Floods membership rows to all neighbours, and sends the other rows along the tree. */
static void broadcast_partial(struct relay *r, struct turn *t, const struct rows *all,
                              struct arena *mem)
{
    struct bytes *membership = arena_array(mem, all->records_n, sizeof(*membership));
    struct bytes *rest = arena_array(mem, all->records_n, sizeof(*rest));
    struct rows membership_rows = {.records = membership};
    uint32_t rest_n = 0;
    for (uint32_t i = 0; i < all->records_n; i++) {
        if (is_membership_table(table_of(all->records[i])))
            membership[membership_rows.records_n++] = all->records[i];
        else
            rest[rest_n++] = all->records[i];
    }
    if (membership_rows.records_n > 0)
        publish_membership(r, t, &membership_rows, /* partial= */ true);
    if (rest_n > 0)
        broadcast_originate(r->broadcast, t, rest, rest_n);
}

void relay_broadcast(struct relay *r, struct turn *t, struct bytes rows_payload, bool partial)
{
    struct arena mem = {0};
    struct rows rows;
    struct wire_error err;
    if (r->muted) {
        r->core->counts.broadcasts_kept++;
        return;
    }
    r->core->counts.broadcasts++;
    if (!partial)
        post_publish(t->post, t->out, WIRE_ROWS, rows_payload);
    else if (rows_decode(&rows, rows_payload, &mem, &err) == 0)
        broadcast_partial(r, t, &rows, &mem);
    arena_deinit(&mem);
}

static void flush_rows(struct relay *r, struct turn *t, bool partial)
{
    struct arena mem = {0};
    struct rows membership = record_batch_drain(&r->membership, &mem),
                pushed = record_batch_drain(&r->pushed, &mem);
    r->flushed_us = t->now_us;
    r->core->counts.rows_relayed += membership.records_n + pushed.records_n;
    if (r->muted)
        r->core->counts.broadcasts_kept++;
    else {
        r->core->counts.broadcasts++;
        if (membership.records_n > 0)
            publish_membership(r, t, &membership, partial);
        if (pushed.records_n > 0)
            broadcast_originate(r->broadcast, t, pushed.records, pushed.records_n);
    }
    arena_deinit(&mem);
}

static void flush_redundant(struct relay *r, struct turn *t)
{
    struct arena mem = {0};
    struct rows rows = record_batch_drain(&r->redundant, &mem);
    r->redundant_at_us = KITH_NEVER;
    if (!r->muted && rows.records_n > 0)
        publish_rows(t, &rows);
    arena_deinit(&mem);
}

/* The batch may echo rows back to the seed that sent them. That is harmless, and costs only a few frames. */
static void flush_newcomers(struct relay *r, struct turn *t)
{
    struct arena mem = {0};
    struct rows rows = record_batch_drain(&r->for_newcomers, &mem);
    struct buf payload = {0};
    r->newcomers_at_us = KITH_NEVER;
    rows_encode(&payload, &rows);
    bool just_joined = t->now_us < r->core->connect_after_us;
    struct bytes seed_uri = just_joined ? buf_bytes(&r->core->seed_uri) : (struct bytes){0};
    if (!r->muted)
        newcomers_send(&r->core->newcomers, t, buf_bytes(&payload), seed_uri);
    buf_deinit(&payload);
    arena_deinit(&mem);
}

static kith_time flush_deadline(const struct relay *r)
{
    if (r->pushed.n > 0)
        return 0;
    return r->membership.n > 0 ? r->flushed_us + RELAY_BATCH_DELAY : KITH_NEVER;
}

void relay_linger(struct relay *r, kith_time until_us)
{
    r->lingers_until_us = until_us;
}

void relay_set_muted(struct relay *r, bool muted)
{
    r->muted = muted;
}

void relay_on_time(struct relay *r, struct turn *t, bool partial)
{
    if (t->now_us >= r->newcomers_at_us)
        flush_newcomers(r, t);
    if (t->now_us >= flush_deadline(r))
        flush_rows(r, t, partial);
    if (t->now_us >= r->redundant_at_us)
        flush_redundant(r, t);
}

kith_time relay_deadline(const struct relay *r)
{
    return kith_time_min(kith_time_min(flush_deadline(r), r->redundant_at_us), r->newcomers_at_us);
}
