/*
 * Combines the subscriptions (subs.h), the neighbours (neighbours.h), the tree (broadcast_tree.h), broadcasts
 * (broadcast.h) and relaying (relay.h), and switches between full and partial view.
 */
#include "core/gossip/broadcast/overlay.h"

#include "core/gossip/broadcast/broadcast.h"
#include "core/gossip/broadcast/relay.h"
#include "core/gossip/overlay/subs.h"
#include "lib/base/mem.h"

/* The view is updated after VIEW_DEBOUNCE without a member change, or at the latest VIEW_DELAY_MAX after the first
 * change. */
#define VIEW_DEBOUNCE  (100 * KITH_MS)
#define VIEW_DELAY_MAX (300 * KITH_MS)
/* Subscriptions outlast a link or a view mode, so that frames already published still arrive. */
#define LINGER_LINK (2 * KITH_SEC)
#define LINGER_VIEW (10 * KITH_SEC)

struct overlay {
    struct gossip_ctx *core;
    struct subs *subs;
    struct neighbours links;
    struct broadcast_tree tree;
    struct broadcast *broadcast;
    struct relay *relay;
    uint64_t round; /* the last tree round reported to `links` */
    bool partial_view;
    kith_time stale_since_us; /* time of the first member change since the last view update */
    kith_time update_at_us;   /* next view update, or KITH_NEVER */
};

struct overlay *overlay_new(struct gossip_ctx *core, struct detect *detect)
{
    struct overlay *o = mem_alloc(sizeof(*o));
    o->core = core;
    o->update_at_us = KITH_NEVER;
    o->subs = subs_new(core);
    neighbours_init(&o->links, core);
    broadcast_tree_init(&o->tree, core, &o->links);
    o->broadcast = broadcast_new(core, &o->links, &o->tree);
    o->relay = relay_new(core, &o->links, detect, o->broadcast);
    return o;
}

void overlay_free(struct overlay *o)
{
    relay_free(o->relay);
    broadcast_free(o->broadcast);
    subs_free(o->subs);
    mem_free(o);
}

const struct ulid *overlay_find_publisher(const struct overlay *o, struct bytes pub_uri)
{
    return subs_find_publisher(o->subs, pub_uri);
}

/* ---- the view ---- */

/* Updates the subscriptions, the tree and the broadcaster for removed and added neighbours. */
static void apply_link_changes(struct overlay *o, struct turn *t)
{
    uint32_t removed_mask, added_mask;
    neighbours_take_changes(&o->links, &removed_mask, &added_mask);
    for (int i = 0; i < NEIGHBOURS_MAX; i++) {
        if (removed_mask & 1u << i) {
            subs_linger(o->subs, &o->links.previous[i], t->now_us + LINGER_LINK);
            broadcast_tree_on_link_down(&o->tree, t, i);
            broadcast_on_link_down(o->broadcast, i);
        }
        if (added_mask & 1u << i) {
            subs_subscribe(o->subs, t, &o->links.slots[i].id);
            broadcast_tree_on_link_up(&o->tree, t, i);
            broadcast_on_link_up(o->broadcast, t, i);
        }
    }
}

static void enter_partial_view(struct overlay *o, struct turn *t)
{
    o->partial_view = true;
    subs_keep_only(o->subs, NULL, 0, t->now_us + LINGER_VIEW);
    neighbours_start(&o->links, t);
    broadcast_tree_start(&o->tree, t);
    broadcast_start(o->broadcast, t);
    sync_set_infrequent(o->core->sync, true);
}

static void enter_full_view(struct overlay *o, struct turn *t)
{
    o->partial_view = false;
    relay_linger(o->relay, t->now_us + LINGER_VIEW);
    neighbours_stop(&o->links, t);
    apply_link_changes(o, t);
    broadcast_tree_stop(&o->tree);
    broadcast_stop(o->broadcast);
    sync_set_infrequent(o->core->sync, false);
}

static void subscribe_all(struct overlay *o, struct turn *t)
{
    const struct member *m = members_first(o->core->members);
    for (; m; m = members_next(o->core->members, m)) {
        if (ulid_equal(&m->id, &o->core->self))
            continue;
        if (gossip_ctx_is_alive(o->core, &m->id))
            subs_subscribe(o->subs, t, &m->id);
        else
            subs_linger(o->subs, &m->id, t->now_us + OVERLAY_LINGER);
    }
}

static void subscribe_neighbours(struct overlay *o, struct turn *t)
{
    for (int i = 0; i < NEIGHBOURS_MAX; i++) {
        if (neighbours_is_used(&o->links, i))
            subs_subscribe(o->subs, t, &o->links.slots[i].id); /* its address may have changed */
    }
}

static void update_view(struct overlay *o, struct turn *t)
{
    size_t alive = members_alive_count(o->core->members);
    o->update_at_us = KITH_NEVER;
    if (!o->partial_view && alive > OVERLAY_FULL_MAX)
        enter_partial_view(o, t);
    else if (o->partial_view && alive <= OVERLAY_FULL_RESUME)
        enter_full_view(o, t);
    if (o->partial_view)
        subscribe_neighbours(o, t);
    else
        subscribe_all(o, t);
}

/* Debounces bursts of member changes. A peer that has just joined also waits until it may open connections
 * (newcomers.h). */
static void schedule_view_update(struct overlay *o, kith_time now_us)
{
    if (o->update_at_us == KITH_NEVER)
        o->stale_since_us = now_us;
    kith_time at_us = kith_time_min(now_us + VIEW_DEBOUNCE, o->stale_since_us + VIEW_DELAY_MAX);
    o->update_at_us = at_us > o->core->connect_after_us ? at_us : o->core->connect_after_us;
}

void overlay_on_member(struct overlay *o, struct turn *t, const struct ulid *id)
{
    schedule_view_update(o, t->now_us);
    if (!o->partial_view)
        return;
    neighbours_on_member(&o->links, t, id);
    apply_link_changes(o, t);
}

void overlay_on_frame(struct overlay *o, struct turn *t, const struct ulid *from)
{
    neighbours_mark_seen(&o->links, from, t->now_us);
}

void overlay_on_link(struct overlay *o, struct turn *t, const struct event_link *link)
{
    neighbours_on_link(&o->links, t, link);
}

/* ---- frames ---- */

/* Merges one received record. An invalid record is counted and logged, and does not affect the rest of the frame.
 * Returns false only if its owner's signature cannot be verified (membership/forgery.h). */
static bool merge_record(struct overlay *o, struct turn *t, const struct incoming *in,
                         struct bytes record)
{
    struct refusal_log *refusal_log = &o->core->refusal_log;
    o->core->counts.rows_received++;
    switch (state_merge(t->state, record)) {
    case 0:
        o->core->counts.rows_new++;
        break;
    case STATE_BAD:
        refusal_log_record(refusal_log, t, REFUSAL_ROW, in->from, "sends an invalid row");
        break;
    case STATE_IMMUTABLE:
        refusal_log_record(refusal_log, t, REFUSAL_ROW, in->from,
                           "sends different content for an immutable row");
        break;
    case STATE_NOT_OWNER:
        refusal_log_record(refusal_log, t, REFUSAL_OWNER, in->from,
                           "sends a row that its writer may not write");
        break;
    case STATE_AHEAD:
        refusal_log_record(refusal_log, t, REFUSAL_FUTURE_ROW, in->from,
                           "sends a row with a future timestamp: check the hosts' clocks");
        break;
    case STATE_FORGED:
    case STATE_UNPROVEN:
        return false;
    default: /* already known */
        break;
    }
    return true;
}

static void merge_records(struct overlay *o, struct turn *t, const struct incoming *in,
                          const struct bytes *records, uint32_t n)
{
    if (!o->core->is_member)
        return;
    o->core->frame_is_push = true;
    for (uint32_t i = 0; i < n; i++)
        (void)merge_record(o, t, in, records[i]);
}

/* A new round's beacon wakes the neighbours now, so pings that are due soon go with it. */
static void check_new_round(struct overlay *o, struct turn *t)
{
    if (o->round == o->tree.round)
        return;
    o->round = o->tree.round;
    neighbours_ping_early(&o->links, t->now_us);
}

/* Handles `rows`, and `member_gossip`, which carries only membership rows. */
static void handle_rows(struct overlay *o, struct turn *t, const struct incoming *in)
{
    struct rows rows;
    struct member_gossip news;
    struct arena mem = {0};
    struct wire_error err;
    bool is_news = in->envelope->kind == WIRE_MEMBER_GOSSIP;
    if ((is_news ? member_gossip_decode(&news, in->payload, &mem, &err)
                 : rows_decode(&rows, in->payload, &mem, &err)) != 0)
        refusal_log_record(&o->core->refusal_log, t, REFUSAL_PAYLOAD, in->from, "%s: %s", err.field,
                           err.why);
    else if (is_news)
        merge_records(o, t, in, news.records, news.records_n);
    else
        merge_records(o, t, in, rows.records, rows.records_n);
    arena_deinit(&mem);
}

/* Switches to partial view early if a frame shows that other peers use it. */
static void adopt_partial_view(struct overlay *o, struct turn *t, enum wire_kind kind)
{
    bool sender_is_partial =
        kind == WIRE_LINK_OPEN_REQUEST || kind == WIRE_BEACON || kind == WIRE_BROADCAST_HAVE;
    if (sender_is_partial && !o->partial_view &&
        members_alive_count(o->core->members) > OVERLAY_FULL_RESUME)
        enter_partial_view(o, t);
}

static bool handle_broadcast(struct overlay *o, struct turn *t, const struct incoming *in)
{
    struct arena mem = {0};
    struct broadcast_message cast;
    bool handled = broadcast_receive(o->broadcast, t, in, &mem, &cast), verified = true;
    for (uint32_t i = 0; i < cast.records_n; i++)
        verified = merge_record(o, t, in, cast.records[i]) && verified;
    broadcast_forward(o->broadcast, t, verified);
    arena_deinit(&mem);
    return handled;
}

static void handle_broadcast_batch(struct overlay *o, struct turn *t, const struct incoming *in)
{
    struct envelope envelope = *in->envelope;
    struct incoming single = *in;
    struct arena mem = {0};
    struct wire_error err;
    struct broadcast_batch casts;

    if (broadcast_batch_decode(&casts, in->payload, &mem, &err) != 0) {
        refusal_log_record(&o->core->refusal_log, t, REFUSAL_PAYLOAD, in->from, "%s: %s", err.field,
                           err.why);
        casts.payloads_n = 0;
    }
    envelope.kind = WIRE_BROADCAST_MESSAGE;
    single.envelope = &envelope;
    for (uint32_t i = 0; i < casts.payloads_n; i++) {
        single.payload = casts.payloads[i];
        (void)handle_broadcast(o, t, &single);
    }
    arena_deinit(&mem);
}

bool overlay_receive(struct overlay *o, struct turn *t, const struct incoming *in)
{
    enum wire_kind kind = (enum wire_kind)in->envelope->kind;
    if (kind == WIRE_ROWS || kind == WIRE_MEMBER_GOSSIP) {
        const struct bytes seed_uri = buf_bytes(&o->core->seed_uri);
        o->core->frame_from_seed =
            kind == WIRE_MEMBER_GOSSIP && in->route == 0 && bytes_equal(in->from, seed_uri);
        handle_rows(o, t, in);
        return true;
    }
    adopt_partial_view(o, t, kind);
    o->links.eager_mask = broadcast_tree_eager_mask(&o->tree);
    if (kind == WIRE_BROADCAST_BATCH)
        handle_broadcast_batch(o, t, in);
    bool handled =
        kind == WIRE_BROADCAST_BATCH || neighbours_receive(&o->links, t, in) ||
        broadcast_tree_receive(&o->tree, t, in, neighbours_find_slot(&o->links, &in->who.id)) ||
        handle_broadcast(o, t, in);
    check_new_round(o, t);
    apply_link_changes(o, t);
    return handled;
}

void overlay_on_row(struct overlay *o, struct turn *t, const struct row *row, bool member_changed)
{
    relay_on_row(o->relay, t, row, member_changed, o->partial_view);
}

void overlay_broadcast(struct overlay *o, struct turn *t, struct bytes rows_payload)
{
    relay_broadcast(o->relay, t, rows_payload, o->partial_view);
}

struct broadcast *overlay_get_broadcaster(struct overlay *o)
{
    return o->broadcast;
}

/* ---- for other parts ---- */

bool overlay_has_full_view(const struct overlay *o)
{
    return !o->partial_view;
}

static size_t list_live_members(const struct overlay *o, struct ulid *ret, size_t max)
{
    size_t n = 0;
    const struct member *m = members_first(o->core->members);
    for (; m && n < max; m = members_next(o->core->members, m)) {
        if (gossip_ctx_is_alive(o->core, &m->id) && !ulid_equal(&m->id, &o->core->self))
            ret[n++] = m->id;
    }
    return n;
}

static size_t list_neighbours(const struct overlay *o, uint32_t slots, struct ulid *ret, size_t max)
{
    size_t n = 0;
    for (int i = 0; i < NEIGHBOURS_MAX && n < max; i++) {
        if ((slots & 1u << i) && neighbours_is_used(&o->links, i))
            ret[n++] = o->links.slots[i].id;
    }
    return n;
}

size_t overlay_list_eager(const struct overlay *o, struct ulid *ret, size_t max)
{
    return o->partial_view ? list_neighbours(o, broadcast_tree_eager_mask(&o->tree), ret, max)
                           : list_live_members(o, ret, max);
}

bool overlay_is_neighbour(const struct overlay *o, const struct ulid *id)
{
    return o->partial_view && neighbours_find_slot(&o->links, id) >= 0;
}

bool overlay_send(struct overlay *o, struct turn *t, const struct ulid *id, enum wire_kind kind,
                  struct bytes payload)
{
    bool member = frame_kind((uint32_t)kind)->lane == WIRE_LANE_MEMBER;
    struct bytes uri =
        gossip_ctx_member_uri(o->core, id, member ? ADDR_ROLE_PROBE : ADDR_ROLE_BULK);
    if (uri.len == 0)
        return false;
    post_send(t->post, t->out, uri, kind, payload, /* correlation= */ 0);
    return true;
}

bool overlay_send_secondary(struct overlay *o, struct turn *t, const struct ulid *id,
                            enum wire_kind kind, struct bytes payload)
{
    int slot = o->partial_view ? neighbours_find_slot(&o->links, id) : -1;
    if (slot < 0)
        return overlay_send(o, t, id, kind, payload);
    neighbours_send_reverse(&o->links, t, slot, kind, payload);
    return true;
}

void overlay_set_muted(struct overlay *o, bool muted)
{
    relay_set_muted(o->relay, muted);
}

/* ---- time ---- */

void overlay_on_time(struct overlay *o, struct turn *t)
{
    if (t->now_us >= o->update_at_us)
        update_view(o, t);
    relay_on_time(o->relay, t, o->partial_view);
    o->links.eager_mask = broadcast_tree_eager_mask(&o->tree);
    neighbours_on_time(&o->links, t);
    apply_link_changes(o, t);
    if (o->partial_view) {
        broadcast_tree_on_time(&o->tree, t);
        check_new_round(o, t);
        broadcast_on_time(o->broadcast, t);
    }
    subs_on_time(o->subs, t);
}

kith_time overlay_deadline(const struct overlay *o)
{
    kith_time at_us = kith_time_min(subs_deadline(o->subs), neighbours_deadline(&o->links));
    at_us = kith_time_min(at_us, kith_time_min(o->update_at_us, relay_deadline(o->relay)));
    if (o->partial_view)
        at_us = kith_time_min(at_us, kith_time_min(broadcast_tree_deadline(&o->tree),
                                                   broadcast_deadline(o->broadcast)));
    return at_us;
}
