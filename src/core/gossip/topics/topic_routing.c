#include "core/gossip/topics/topic_routing.h"

#include "lib/base/mem.h"
#include "lib/base/token_bucket.h"

/* Approximate size of a frame's envelope. */
#define ENVELOPE_BYTES 90

static const struct token_rate express_rate = {TOPIC_ROUTING_EXPRESS_BYTES,
                                               TOPIC_ROUTING_EXPRESS_BYTES};
/* The zero id is the destination for all subscribers of this peer's PUB. */
static const struct ulid all_peers;

struct topic_routing {
    struct gossip_ctx *core;
    struct overlay *overlay;
    struct interest *interest;
    topic_routing_suspect_fn *suspect;
    void *suspect_arg;
    struct topic_batcher *batcher;
    struct token_bucket express_budget;
    kith_time pub_ready_at_us; /* all peers are subscribed to all PUBs by this time */
    struct topic_routing_counts counts;
};

/* ---- connections ---- */

static bool take_express_budget(struct topic_routing *r, const struct turn *t, struct bytes batch,
                                size_t copies)
{
    size_t bytes = (batch.len + ENVELOPE_BYTES) * copies;
    if (batch.len > TOPIC_ROUTING_EXPRESS_LARGEST || bytes > TOPIC_ROUTING_EXPRESS_BYTES ||
        !token_bucket_take(&r->express_budget, express_rate, t->now_us, (uint32_t)bytes,
                           /* reserve_permille= */ 0))
        return false;
    r->counts.express++;
    return true;
}

static void send_on_topic_lane(struct topic_routing *r, struct turn *t, const struct ulid *to,
                               struct bytes batch)
{
    struct bytes uri = gossip_ctx_member_uri(r->core, to, ADDR_ROLE_BULK);
    if (uri.len > 0)
        post_send(t->post, t->out, uri, WIRE_TOPIC_BATCH, batch, /* correlation= */ 0);
}

static void send_express(struct topic_routing *r, struct turn *t, const struct ulid *to,
                         struct bytes batch)
{
    struct buf payload = {0};
    topic_express_encode(&payload, &(struct topic_express){.batch = batch});
    if (ulid_equal(to, &all_peers))
        post_publish(t->post, t->out, WIRE_TOPIC_EXPRESS, buf_bytes(&payload));
    else
        overlay_send(r->overlay, t, to, WIRE_TOPIC_EXPRESS, buf_bytes(&payload));
    buf_deinit(&payload);
}

/* Broadcasts in a full mesh. If the PUB cannot be used, or the overlay has changed since the batch was queued, sends
 * it to each live member. */
static bool send_to_all(struct topic_routing *r, struct turn *t, struct bytes batch, bool warm)
{
    size_t others = gossip_ctx_count_others(r->core);
    if (!warm && overlay_has_full_view(r->overlay) && take_express_budget(r, t, batch, others)) {
        send_express(r, t, &all_peers, batch);
        return false;
    }
    const struct member *m = members_first(r->core->members);
    for (; m; m = members_next(r->core->members, m)) {
        if (gossip_ctx_is_alive(r->core, &m->id) && !ulid_equal(&m->id, &r->core->self))
            send_on_topic_lane(r, t, &m->id, batch);
    }
    return true;
}

static bool send_batch(void *arg, struct turn *t, const struct ulid *to, struct bytes batch,
                       bool warm)
{
    struct topic_routing *r = arg;
    if (ulid_equal(to, &all_peers))
        return send_to_all(r, t, batch, warm);
    if (!warm && overlay_is_neighbour(r->overlay, to) && take_express_budget(r, t, batch, 1)) {
        send_express(r, t, to, batch);
        return false;
    }
    send_on_topic_lane(r, t, to, batch);
    return true;
}

/* ---- lifecycle ---- */

struct topic_routing *topic_routing_new(struct gossip_ctx *core, struct overlay *overlay,
                                        struct interest *interest,
                                        topic_routing_suspect_fn *suspect, void *arg)
{
    struct topic_routing *r = mem_alloc(sizeof(*r));
    r->core = core;
    r->overlay = overlay;
    r->interest = interest;
    r->suspect = suspect;
    r->suspect_arg = arg;
    r->batcher = topic_batching_new(send_batch, r);
    return r;
}

void topic_routing_free(struct topic_routing *r)
{
    topic_batching_free(r->batcher);
    mem_free(r);
}

void topic_routing_on_members(struct topic_routing *r, kith_time now_us)
{
    r->pub_ready_at_us = now_us + TOPIC_ROUTING_SETTLE;
}

/* ---- routes ---- */

struct subscribed_peers { /* the peers with subscribers of a topic */
    const struct ulid *ids;
    size_t n;
    bool is_continuous; /* many origins publish to the topic continuously */
};

static bool is_suspected(void *arg, const struct ulid *id)
{
    const struct topic_routing *r = arg;
    return r->suspect(r->suspect_arg, id);
}

/* Routes to all tree neighbours except `from`, or to the PUB in a full mesh. Returns false if a broadcast is not
 * possible yet. */
static bool route_broadcast(struct topic_routing *r, kith_time now_us, const struct ulid *from,
                            uint8_t hops, struct topic_route *ret)
{
    struct ulid next[FANOUT_MAX];
    ret->is_broadcast = true;
    ret->hops = hops;
    if (overlay_has_full_view(r->overlay)) {
        bool own = ulid_equal(from, &r->core->self);
        ret->n = own ? 1 : 0;
        ret->to[0] = (struct fanout_target){.to = all_peers};
        ret->copies = own ? gossip_ctx_count_others(r->core) : 0;
        return now_us >= r->pub_ready_at_us;
    }
    size_t n = overlay_list_eager(r->overlay, next, FANOUT_MAX);
    for (size_t i = 0; i < n; i++) {
        if (!ulid_equal(&next[i], from))
            ret->to[ret->n++] = (struct fanout_target){.to = next[i]};
    }
    ret->copies = ret->n;
    return n > 0;
}

/* Load reports: every host with an endpoint sends each second. */
static bool is_load_topic(const struct topic *words)
{
    return words->words_n == 2 && bytes_equal_str(words->words[0], "load");
}

static void route_fanout(struct topic_routing *r, const struct subscribed_peers *peers,
                         const struct ulid *range_end, uint8_t hops, struct topic_route *ret)
{
    const struct fanout_options plan = {
        .narrow = peers->is_continuous, .is_unreliable = is_suspected, .arg = r};
    size_t served;
    ret->is_broadcast = false;
    ret->n = fanout_pick_targets(peers->ids, peers->n, &r->core->self, range_end, &plan, ret->to,
                                 &served);
    ret->out_of_hops = hops == 0 && served > fanout_direct_max(plan.narrow);
    if (ret->out_of_hops)
        ret->n = 0;
    ret->copies = ret->n;
    ret->hops = hops > 0 ? (uint8_t)(hops - 1) : 0;
}

static bool is_dense(const struct topic_routing *r, size_t peers)
{
    size_t others = gossip_ctx_count_others(r->core);
    return peers > 0 && peers * 1000 >= others * TOPIC_ROUTING_DENSE_PERMILLE;
}

void topic_routing_route(struct topic_routing *r, kith_time now_us, struct bytes topic,
                         const struct topic *words, uint8_t hops, struct topic_route *ret)
{
    struct subscribed_peers peers = {.is_continuous = is_load_topic(words)};
    peers.n = interest_find_peers(r->interest, topic, words, &peers.ids);
    const struct ulid *self = &r->core->self;
    uint8_t fanout_hops = peers.is_continuous ? TOPIC_ROUTING_NARROW_HOPS : TOPIC_ROUTING_HOPS;
    *ret = (struct topic_route){0};
    if (is_dense(r, peers.n) &&
        route_broadcast(r, now_us, self, hops ? hops : TOPIC_ROUTING_TREE_HOPS, ret))
        r->counts.broadcasts++;
    else
        route_fanout(r, &peers, self, hops ? hops : fanout_hops, ret);
}

void topic_routing_route_next(struct topic_routing *r, struct bytes topic,
                              const struct topic *words, const struct topic_item *item,
                              const struct ulid *from, struct topic_route *ret)
{
    struct subscribed_peers peers = {.is_continuous = is_load_topic(words)};
    *ret = (struct topic_route){0};
    if (item->tree && item->hops > 0) {
        route_broadcast(r, /* now_us= */ 0, from, (uint8_t)(item->hops - 1), ret);
    } else if (item->tree) {
        ret->out_of_hops = true;
    } else if (!ulid_is_zero(&item->range_end)) {
        peers.n = interest_find_peers(r->interest, topic, words, &peers.ids);
        route_fanout(r, &peers, &item->range_end, item->hops, ret);
    }
}

void topic_routing_send(struct topic_routing *r, struct turn *t, const struct topic_route *route,
                        struct bytes message, bool urgent)
{
    for (size_t i = 0; i < route->n; i++) {
        const struct fanout_target *f = &route->to[i];
        bool forwards = route->is_broadcast || !ulid_is_zero(&f->range_end);
        struct topic_item item = {.message = message,
                                  .hops = forwards ? route->hops : 0,
                                  .range_end = f->range_end,
                                  .tree = route->is_broadcast};
        topic_batching_add(r->batcher, t, &f->to, &item, urgent);
    }
}

/* ---- receiving and timers ---- */

int topic_routing_decode(struct topic_batch *ret, const struct incoming *in, struct arena *mem,
                         struct wire_error *err)
{
    struct topic_express express;
    switch (in->envelope->kind) {
    case WIRE_TOPIC_BATCH:
        return topic_batching_decode(ret, in->payload, mem, err);
    case WIRE_TOPIC_EXPRESS:
        *ret = (struct topic_batch){0};
        if (topic_express_decode(&express, in->payload, mem, err) != 0)
            return WIRE_BAD;
        return topic_batching_decode(ret, express.batch, mem, err);
    default:
        return TOPIC_ROUTING_OTHER;
    }
}

void topic_routing_flush(struct topic_routing *r, struct turn *t)
{
    topic_batching_flush(r->batcher, t);
}

kith_time topic_routing_deadline(const struct topic_routing *r)
{
    return topic_batching_deadline(r->batcher);
}

const struct topic_routing_counts *topic_routing_counts(const struct topic_routing *r)
{
    return &r->counts;
}

const struct topic_batching_counts *topic_routing_batch_counts(const struct topic_routing *r)
{
    return topic_batching_get_counts(r->batcher);
}
