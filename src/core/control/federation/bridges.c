#include "core/control/federation/bridges.h"

#include "core/control/common/context.h"
#include "core/control/federation/bridge_handshake.h"
#include "core/control/federation/bridge_state.h"
#include "core/control/federation/gateways.h"
#include "core/control/federation/imports.h"
#include "core/control/federation/residency.h"
#include "core/control/federation/revoked.h"
#include "core/state/hash.h"
#include "core/state/table_schema.h"
#include "lib/base/mem.h"

#include <string.h>

void bridges_deinit(struct bridges *b)
{
    for (uint32_t i = 0; i < b->works_n; i++) {
        exports_deinit(&b->works[i].exports);
        silence_deinit(&b->works[i].silence);
        crossing_deinit(&b->works[i].crossing);
        mem_free((void *)(uintptr_t)b->works[i].name.data);
    }
    mem_free(b->works);
    bridge_links_free(b->links);
    relays_deinit(&b->relays);
    probing_deinit(&b->probing);
    crossing_arrived_deinit(&b->arrived);
    reading_deinit(&b->reading);
    realms_deinit(&b->realms);
    keys_wipe(&b->gate, sizeof(b->gate));
    keys_wipe(&b->ring, sizeof(b->ring));
}

void bridges_start(struct bridges *b, const struct event_start *start)
{
    b->identity = start->sign_public;
    b->fresh = true;
}

bool bridges_row(struct bridges *b, const struct row *row, kith_time now_us)
{
    bool carries = b->links != NULL;
    bool own = row->table == TABLE_ID_BRIDGE ||
               (carries && (row->table == TABLE_ID_BRIDGE_STATE || row->table == TABLE_ID_REALM));

    if (b->realms.count && table_feeds(row->table, FEEDS_REALMS))
        b->at_us = kith_time_min(b->at_us, realms_touch(&b->realms));
    if (!own && !(carries && table_feeds(row->table, FEEDS_BRIDGES)))
        return carries && b->at_us <= now_us;
    if (row->table == TABLE_ID_SERVICE || row->table == TABLE_ID_SPEC)
        b->relays.read = false;
    if (own)
        b->fresh = true;
    else if (row->table == TABLE_ID_MEMBER || row->table == TABLE_ID_VERDICT)
        b->fresh = b->fresh || carries;
    else if (carries && !b->stale)
        b->at_us = now_us;
    b->stale = b->stale || carries;
    return b->fresh || (carries && b->at_us <= now_us);
}

bool bridges_gate(struct bridges *b, const struct turn *t, struct curve_pair *ret)
{
    if (!t->ring || key32_is_zero(&t->ring->secret))
        return false;
    if (key32_compare(&b->ring, &t->ring->secret) != 0) {
        struct key32 secret;

        b->ring = t->ring->secret;
        keys_mac(&secret, bytes_of(b->ring.b, sizeof(b->ring.b)), "kith gateway",
                 (struct bytes){0});
        keys_curve_pair_from_secret(&b->gate, &secret);
        keys_wipe(&secret, sizeof(secret));
    }
    *ret = b->gate;
    return true;
}

struct bridge_work *bridges_work(struct bridges *b, struct bytes name)
{
    uint32_t i = 0;

    while (i < b->works_n && !bytes_equal(b->works[i].name, name))
        i++;
    if (i == b->works_n) {
        b->works = mem_grow(b->works, ++b->works_n, sizeof(*b->works));
        b->works[i] =
            (struct bridge_work){.name = bytes_of(mem_copy(name.data, name.len), name.len)};
    }
    return &b->works[i];
}

const struct exports *bridges_exports(struct bridges *b, struct bytes name)
{
    return &bridges_work(b, name)->exports;
}

/* ---- events ---- */

void bridges_link(struct bridges *b, const struct event_link *link)
{
    for (uint32_t i = b->links ? b->links->count : 0; i-- > 0 && !link->up;) {
        struct bridge_link *k = &b->links->items[i];

        if (k->uri && bytes_equal_str(link->uri, k->uri)) {
            bridge_links_drop(b->links, k);
            b->fresh = true;
        }
    }
}

bool bridges_checked(struct bridges *b, const struct event_checked *e)
{
    uint32_t i = 0;

    if (probing_checked(&b->probing, e)) {
        b->fresh = true;
        return true;
    }
    while (i < b->works_n && !silence_checked(&b->works[i].silence, e))
        i++;
    if (i < b->works_n)
        b->fresh = true;
    return i < b->works_n;
}

/* ---- periodic work ---- */

static kith_time silent_at(const struct bridge_link *k)
{
    kith_time last_us = k->heard_us > k->made_us ? k->heard_us : k->made_us;

    return last_us + BRIDGES_SILENT + 3 * k->trip_us;
}

/* The side that joined connects. The inviting side does so only after none of its members was connected for
 * BRIDGES_DIAL_BACK. */
static bool may_dial(const struct bridge_work *w, const struct context *c, const struct turn *t,
                     const struct bridge *of)
{
    if (bridge_rows_refused(t, of) || !of->row.gateways_n || ulid_is_zero(&of->row.cluster) ||
        gateways_rank(c->catalog.members, of->name, &c->self) == GATEWAYS_CARRIERS)
        return false;
    return of->row.dials || (w->alone_us && t->now_us >= w->alone_us + BRIDGES_ALONE);
}

/* Tracks since when no member is connected to the other side. Returns the next deadline. */
static kith_time watch_silence(struct bridge_work *w, struct context *c, struct turn *t,
                               const struct bridge *of)
{
    kith_time at_us = KITH_NEVER;

    if (bridge_state_any(t, c->catalog.members, of->name)) {
        w->alone_us = 0;
        return KITH_NEVER;
    }
    if (!w->alone_us)
        w->alone_us = t->now_us;
    if (t->now_us < w->alone_us + BRIDGES_ALONE)
        at_us = w->alone_us + BRIDGES_ALONE;
    if (gateways_rank(c->catalog.members, of->name, &c->self) == 0)
        at_us = kith_time_min(at_us, silence_settle(&w->silence, c, t, of->name, w->alone_us));
    return at_us;
}

static void dial(struct bridges *b, struct bridge_work *w, struct context *c, struct turn *t,
                 const struct bridge *of)
{
    uint32_t rank = gateways_rank(c->catalog.members, of->name, &c->self);
    struct bridge_link *k = bridge_links_add(b->links, of);

    if (!k)
        return;
    k->uri = bytes_to_str(of->row.gateways[(rank + w->tries++) % of->row.gateways_n]);
    k->gate = of->row.gateway;
    k->made_us = t->now_us;
    greeting_say(b, c, t, of, k);
}

/* Drops the bridge's links that timed out, were refused, lead to a different cluster than the bridge now does, or
 * whose node was revoked. */
static void drop_silent(struct bridge_links *l, const struct turn *t, const struct bridge *of)
{
    for (uint32_t i = l->count; i-- > 0;) {
        struct bridge_link *k = &l->items[i];

        if (bytes_equal_str(of->name, k->name) &&
            (t->now_us >= silent_at(k) || !ulid_equal(&k->cluster, &of->row.cluster) ||
             revoked_has(of, &k->node) || bridge_rows_refused(t, of)))
            bridge_links_drop(l, k);
    }
}

/* Sends the hello, heartbeat, topic patterns or pull that is due on a link. Returns the next deadline. */
static kith_time serve(struct bridges *b, const struct bridge_work *w, struct context *c,
                       struct turn *t, const struct bridge *of, struct bridge_link *k)
{
    kith_time at_us = silent_at(k);

    if (!k->up) {
        bool joins = !key32_is_zero(&of->row.secret) && !of->row.why.len;
        kith_time again_us = joins ? BRIDGES_JOIN : BRIDGES_AGAIN;

        if (t->now_us >= k->hello_us + again_us)
            greeting_say(b, c, t, of, k);
        return kith_time_min(at_us, t->now_us + again_us);
    }
    if (k->told != w->exports.digest || k->calls != w->calls || k->revoked_n != w->revoked_n ||
        t->now_us >= k->beat_us + BRIDGES_BEAT)
        bridge_work_beat(t, k, w);
    at_us = kith_time_min(at_us, k->beat_us + BRIDGES_BEAT);
    at_us = kith_time_min(at_us, crossing_say(&w->crossing, t, k));
    if (!k->differs_us)
        return at_us;
    if (t->now_us < bridge_link_ask_at(c, k))
        return kith_time_min(at_us, bridge_link_ask_at(c, k));
    if (!bridge_link_differs(t, k)) { /* Another gateway has pulled meanwhile. */
        k->differs_us = k->asked_us = 0;
        return at_us;
    }
    bridge_link_ask(t, k);
    return kith_time_min(at_us, bridge_link_ask_at(c, k));
}

static kith_time carry(struct bridges *b, const struct endpoint_set *ep, struct context *c,
                       struct turn *t, const struct bridge *of, bool stale)
{
    struct bridge_work *w = bridges_work(b, of->name);

    drop_silent(b->links, t, of);
    if (ulid_is_zero(&of->row.cluster))
        return KITH_NEVER; /* An invitation that is still unused. */
    if (!bridge_links_made(b->links, of->name) && may_dial(w, c, t, of))
        dial(b, w, c, t, of);
    const struct bridge_link *up = bridge_links_up(b->links, of->name);

    w->calls = relays_calls(&b->relays, c, of->name);
    w->free = bridge_state_free(t, c->catalog.members);
    bridge_state_say(c, t, of->name, up, bridge_links_relay(b->links, of->name));
    w->crossing.sends = up && bridge_state_first(t, c->catalog.members, of->name, &c->self);
    kith_time at_us = watch_silence(w, c, t, of);

    if (up) {
        kith_time look_us = w->made_us + (stale ? BRIDGES_GATHER : BRIDGES_LOOK);

        if (!w->made_us || t->now_us >= look_us) {
            bridge_work_make(w, ep, c, t, of);
            look_us = w->made_us + BRIDGES_LOOK;
        } else {
            b->stale = b->stale || stale;
        }
        at_us = kith_time_min(at_us, look_us);
    }
    at_us = kith_time_min(at_us, realms_settle(b, c, t, of, up));
    for (uint32_t i = 0; i < b->links->count; i++) {
        if (bytes_equal_str(of->name, b->links->items[i].name))
            at_us = kith_time_min(at_us, serve(b, w, c, t, of, &b->links->items[i]));
    }
    return at_us;
}

/* Drops the links of removed bridges, and notifies the other side. */
static void drop_ended(struct bridges *b, struct context *c, struct turn *t)
{
    struct arena mem = {0};
    struct bridge of;

    for (uint32_t i = b->links->count; i-- > 0;) {
        struct bridge_link *k = &b->links->items[i];

        if (bridge_rows_find(t, bytes_str(k->name), &of, &mem))
            continue;
        struct buf out = {0};

        bridge_end_encode(&out, &(struct bridge_end){0});
        if (bridge_rows_ended(t, &k->cluster))
            bridge_link_send(t, k, WIRE_BRIDGE_END, &out);
        buf_deinit(&out);
        bridge_state_say(c, t, bytes_str(k->name), /* up= */ NULL, /* relays= */ false);
        bridge_links_drop(b->links, k);
    }
    arena_deinit(&mem);
}

/* The handshake carries the cluster's location, so a change of location drops all links. */
static void say_place_again(struct bridges *b, const struct turn *t)
{
    struct residency_row row;
    struct arena mem = {0};

    residency_read(t, &row, &mem);
    uint64_t place = row.place ? hash64(row.place->signature) : 0;

    while (place != b->place && b->links->count)
        bridge_links_drop(b->links, &b->links->items[b->links->count - 1]);
    b->place = place;
    arena_deinit(&mem);
}

/* Opens or closes the socket on which other clusters connect. */
static void open_socket(struct bridges *b, struct turn *t, bool wanted)
{
    struct effect effect = {.kind = EFFECT_GATEWAY};
    struct curve_pair gate;

    if (wanted == b->open || (wanted && !bridges_gate(b, t, &gate)))
        return;
    if (wanted)
        effect.gateway =
            (struct effect_ring){.ring_public = gate.public_key, .ring_secret = gate.secret};
    effects_add(t->out, &effect);
    b->open = wanted;
}

static bool any_bridge(const struct turn *t)
{
    struct row row = {0};

    return state_walk(t->state, TABLE_ID_BRIDGE, &row);
}

kith_time bridges_settle(struct bridges *b, struct endpoint_set *ep, struct key_store *store,
                         struct context *c, struct turn *t)
{
    struct arena mem = {0};
    struct row row = {0};
    bool any = false, stale = b->stale;
    uint32_t n = 0;

    if (!b->fresh && (!b->links || t->now_us < b->at_us))
        return b->links ? b->at_us : KITH_NEVER;
    b->fresh = false;
    if (!b->links && !any_bridge(t))
        return KITH_NEVER;
    if (!b->links)
        b->links = mem_alloc(sizeof(*b->links));
    b->store = store;
    drop_ended(b, c, t);
    say_place_again(b, t);
    b->at_us = KITH_NEVER;
    b->stale = false;
    /* A copy, because rows change below. */
    struct bridge *list = arena_array(&mem, BRIDGES_MAX, sizeof(*list));

    while (n < BRIDGES_MAX && bridge_rows_next(t, &row, &list[n], &mem)) {
        any = any || t->wall_us < list[n].row.ended_ms * KITH_MS + BRIDGES_REMEMBERED;
        n += !list[n].row.ended_ms;
    }
    for (uint32_t i = 0; i < n; i++)
        b->at_us = kith_time_min(b->at_us, carry(b, ep, c, t, &list[i], stale));
    relays_settle(b, ep, c, t, list, n);
    bridge_state_peers(ep, c, t, list, n);
    b->at_us = kith_time_min(b->at_us, probing_settle(b, t));
    b->at_us = kith_time_min(b->at_us, reading_settle(b, t));
    any = any || n > 0;
    open_socket(b, t, any && gateways_is_one(c->catalog.members, &c->self));
    arena_deinit(&mem);
    return b->at_us;
}
