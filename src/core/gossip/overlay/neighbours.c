#include "core/gossip/overlay/neighbours.h"

#include "core/gossip/overlay/near_search.h"
#include "core/gossip/overlay/neighbours_internal.h"

#include <assert.h>

/* The tick interval during the warmup, and while links are missing. */
#define TICK KITH_SEC
/* A link is closed after this many ping rounds without a frame from the neighbour. */
#define SILENT_ROUNDS_MAX 3
/* With fewer RTT samples, all of them may have been delayed. */
#define SAMPLES_BEFORE_SKIP 3
/* Delay before a near link is requested from the same candidate again. */
#define NEAR_RETRY_DELAY KITH_MIN

void neighbours_init(struct neighbours *n, struct gossip_ctx *core)
{
    *n = (struct neighbours){.core = core, .tick_us = KITH_NEVER, .deadline_us = KITH_NEVER};
}

/* Schedules a tick no later than at_us, without slack. */
static void schedule_tick(struct neighbours *n, kith_time at_us)
{
    n->tick_us = kith_time_min(n->tick_us, at_us);
    n->deadline_us = kith_time_min(n->deadline_us, at_us);
}

static kith_time link_request_timeout(const struct neighbours *n)
{
    return NEIGHBOURS_REQUEST_TIMEOUT + n->core->extra_timeout_us;
}

/* ---- slots ---- */

bool neighbours_is_used(const struct neighbours *n, int slot)
{
    return !ulid_is_zero(&n->slots[slot].id);
}

int neighbours_find_slot(const struct neighbours *n, const struct ulid *id)
{
    for (int i = 0; i < NEIGHBOURS_MAX; i++) {
        if (n->id_last_bytes[i] == id->b[sizeof(id->b) - 1] && ulid_equal(&n->slots[i].id, id) &&
            neighbours_is_used(n, i))
            return i;
    }
    return -1;
}

size_t neighbours_count(const struct neighbours *n)
{
    size_t count = 0;
    for (int i = 0; i < NEIGHBOURS_MAX; i++)
        count += neighbours_is_used(n, i);
    return count;
}

size_t neighbours_count_near(const struct neighbours *n)
{
    size_t count = 0;
    for (int i = 0; i < NEIGHBOURS_MAX; i++)
        count += neighbours_is_used(n, i) && n->slots[i].near;
    return count;
}

static kith_time min_rtt_sample(const struct neighbour *nb)
{
    kith_time best = 0;
    uint32_t have =
        nb->sample_count < NEIGHBOURS_RTT_SAMPLES ? nb->sample_count : NEIGHBOURS_RTT_SAMPLES;
    for (uint32_t i = 0; i < have; i++) {
        if (best == 0 || nb->rtts_us[i] < best)
            best = nb->rtts_us[i];
    }
    return best;
}

kith_time neighbours_rtt_us(const struct neighbours *n, int slot)
{
    kith_time rtt_us = min_rtt_sample(&n->slots[slot]);
    return rtt_us > 0 ? rtt_us : NEIGHBOURS_RTT_UNKNOWN;
}

void neighbours_add_rtt_sample(struct neighbour *nb, kith_time rtt_us)
{
    nb->rtts_us[nb->sample_count++ % NEIGHBOURS_RTT_SAMPLES] = rtt_us > 0 ? rtt_us : 1;
}

void neighbours_add(struct neighbours *n, struct turn *t, const struct ulid *id, bool near,
                    kith_time rtt_us)
{
    int slot = 0;
    while (slot < NEIGHBOURS_MAX && neighbours_is_used(n, slot))
        slot++;
    assert(slot < NEIGHBOURS_MAX);
    struct neighbour *nb = &n->slots[slot];
    *nb = (struct neighbour){.id = *id,
                             .near = near,
                             .since_us = t->now_us,
                             .last_seen_us = t->now_us,
                             .extra_ping_us = t->now_us + KITH_SEC};
    n->id_last_bytes[slot] = id->b[sizeof(id->b) - 1];
    if (rtt_us > 0)
        neighbours_add_rtt_sample(nb, rtt_us);
    n->added_mask |= 1u << slot;
    schedule_tick(n, nb->extra_ping_us);
    n->core->counts.neighbours++;
    n->core->counts.links_made++;
}

/* Frees the slot. Unlike close_link(), it does not notify the neighbour. */
static void free_slot(struct neighbours *n, int slot)
{
    assert(slot >= 0);
    if (n->added_mask & 1u << slot)
        n->added_mask &= ~(1u << slot); /* the addition was never reported */
    else {
        n->previous[slot] = n->slots[slot].id;
        n->removed_mask |= 1u << slot;
    }
    n->slots[slot] = (struct neighbour){0};
    n->core->counts.neighbours--;
    n->core->counts.links_ended++;
    schedule_tick(n, 0); /* find a replacement */
}

void neighbours_take_changes(struct neighbours *n, uint32_t *ret_removed, uint32_t *ret_added)
{
    *ret_removed = n->removed_mask;
    *ret_added = n->added_mask;
    n->removed_mask = n->added_mask = 0;
}

/* ---- sending ---- */

static void send_to(const struct neighbours *n, struct turn *t, const struct ulid *id,
                    enum wire_kind kind, struct bytes payload)
{
    struct bytes uri = gossip_ctx_member_uri(n->core, id, ADDR_ROLE_BULK);
    if (uri.len > 0)
        post_send(t->post, t->out, uri, kind, payload, /* correlation= */ 0);
}

void neighbours_send(const struct neighbours *n, struct turn *t, int slot, enum wire_kind kind,
                     struct bytes payload)
{
    send_to(n, t, &n->slots[slot].id, kind, payload);
}

void neighbours_send_reverse(const struct neighbours *n, struct turn *t, int slot,
                             enum wire_kind kind, struct bytes payload)
{
    if (n->slots[slot].route != 0)
        post_reply(t->post, t->out, n->slots[slot].route, kind, payload, /* correlation= */ 0);
    else
        neighbours_send(n, t, slot, kind, payload);
}

static void send_link_end(const struct neighbours *n, struct turn *t, const struct ulid *id)
{
    struct buf payload = {0};
    link_close_encode(&payload, &(struct link_close){0});
    send_to(n, t, id, WIRE_LINK_CLOSE, buf_bytes(&payload));
    buf_deinit(&payload);
}

static void close_link(struct neighbours *n, struct turn *t, int slot)
{
    send_link_end(n, t, &n->slots[slot].id);
    free_slot(n, slot);
}

static void send_ping(const struct neighbours *n, struct turn *t, const struct ulid *id,
                      bool linked)
{
    struct link_ping p = {.sent_us = t->now_us, .linked = linked};
    struct buf payload = {0};
    link_ping_encode(&payload, &p);
    send_to(n, t, id, WIRE_LINK_PING, buf_bytes(&payload));
    buf_deinit(&payload);
}

/* Returns the pending request to `id`, or NULL. A zero id finds a free entry. */
static struct link_request *find_request(struct neighbours *n, const struct ulid *id)
{
    assert(n); /* clang-tidy would take a NULL result for the address of a member of NULL */
    for (size_t i = 0; i < NEIGHBOURS_REQUESTS; i++) {
        if (ulid_equal(&n->requests[i].id, id))
            return &n->requests[i];
    }
    return NULL;
}

static void send_link_request(struct neighbours *n, struct turn *t, const struct ulid *id,
                              const struct link_open_request *request)
{
    static const struct ulid zero_id;
    struct link_request *r = find_request(n, &zero_id);
    if (!r)
        return;
    *r = (struct link_request){
        .id = *id, .near = request->near, .expires_us = t->now_us + link_request_timeout(n)};
    struct buf payload = {0};
    link_open_request_encode(&payload, request);
    send_to(n, t, id, WIRE_LINK_OPEN_REQUEST, buf_bytes(&payload));
    buf_deinit(&payload);
}

static void request_link(struct neighbours *n, struct turn *t, const struct ulid *id, bool near,
                         kith_time rtt_us)
{
    send_link_request(n, t, id,
                      &(struct link_open_request){.near = near,
                                                  .urgent = neighbours_count(n) < 2,
                                                  .rtt_us = (uint64_t)rtt_us});
}

void neighbours_request_bridge(struct neighbours *n, struct turn *t, const struct ulid *id)
{
    if (n->enabled && neighbours_count(n) < NEIGHBOURS_MAX && gossip_ctx_is_alive(n->core, id) &&
        !find_request(n, id))
        send_link_request(n, t, id, &(struct link_open_request){.urgent = true});
}

/* ---- choosing neighbours ---- */

/* Lists the ids that must not get a link request: this peer, its neighbours, and those with a pending request. */
static size_t list_excluded(const struct neighbours *n,
                            struct ulid ret[NEIGHBOURS_MAX + NEIGHBOURS_REQUESTS + 1])
{
    size_t count = 0;
    ret[count++] = n->core->self;
    for (int i = 0; i < NEIGHBOURS_MAX; i++) {
        if (neighbours_is_used(n, i))
            ret[count++] = n->slots[i].id;
    }
    for (size_t i = 0; i < NEIGHBOURS_REQUESTS; i++) {
        if (!ulid_is_zero(&n->requests[i].id))
            ret[count++] = n->requests[i].id;
    }
    return count;
}

static bool contains_id(const struct ulid *ids, size_t count, const struct ulid *id)
{
    for (size_t i = 0; i < count; i++) {
        if (ulid_equal(&ids[i], id))
            return true;
    }
    return false;
}

/* Picks a random live member without a link or a pending request. NULL if a few attempts find none. */
static const struct member *pick_random_member(const struct neighbours *n, struct turn *t)
{
    struct ulid excluded[NEIGHBOURS_MAX + NEIGHBOURS_REQUESTS + 1];
    size_t count = list_excluded(n, excluded);
    for (int i = 0; i < 8; i++) {
        const struct member *m = gossip_ctx_random_alive(n->core, t);
        if (m && m->row && !contains_id(excluded, count, &m->id))
            return m;
    }
    return NULL;
}

void neighbours_send_to_other(const struct neighbours *n, struct turn *t, enum wire_kind kind,
                              struct bytes payload)
{
    const struct member *m = pick_random_member(n, t);
    if (m)
        send_to(n, t, &m->id, kind, payload);
}

static const struct nearby_entry *best_candidate(const struct neighbours *n, kith_time now_us)
{
    struct ulid excluded[NEIGHBOURS_MAX + NEIGHBOURS_REQUESTS + 1];
    size_t count = list_excluded(n, excluded);
    return nearby_find_nearest(&n->nearby, excluded, count, now_us);
}

static size_t count_requests(const struct neighbours *n, bool near)
{
    size_t count = 0;
    for (size_t i = 0; i < NEIGHBOURS_REQUESTS; i++)
        count += !ulid_is_zero(&n->requests[i].id) && n->requests[i].near == near;
    return count;
}

static bool is_warming_up(const struct neighbours *n, const struct turn *t)
{
    return t->now_us - n->started_us < NEIGHBOURS_WARMUP;
}

/* The slot of the nearest random neighbour, or -1. */
static int nearest_random_slot(const struct neighbours *n)
{
    int best = -1;
    for (int i = 0; i < NEIGHBOURS_MAX; i++) {
        if (neighbours_is_used(n, i) && !n->slots[i].near &&
            (best < 0 || neighbours_rtt_us(n, i) < neighbours_rtt_us(n, best)))
            best = i;
    }
    return best;
}

static void fill_near(struct neighbours *n, struct turn *t)
{
    size_t near = neighbours_count_near(n) + count_requests(n, true);
    for (; near < NEIGHBOURS_NEAR && t->now_us >= n->near_request_us; near++) {
        const struct nearby_entry *c = best_candidate(n, t->now_us);
        if (!c)
            break;
        int linked = nearest_random_slot(n);
        if (linked >= 0 && !near_search_is_nearer(c->rtt_us, neighbours_rtt_us(n, linked))) {
            n->slots[linked].near = true; /* a new link would cost four connections for no gain */
            continue;
        }
        struct ulid id = c->id;
        nearby_defer(&n->nearby, &id, t->now_us + NEAR_RETRY_DELAY);
        request_link(n, t, &id, true, c->rtt_us);
        n->near_request_us = t->now_us + (is_warming_up(n, t) ? 0 : NEIGHBOURS_NEAR_INTERVAL);
    }
}

static void fill_slots(struct neighbours *n, struct turn *t)
{
    fill_near(n, t);
    /* Random neighbours fill the slots until near ones are known. Request only half of the missing links: when all
     * peers search at the same time, incoming requests supply the rest. */
    size_t have = neighbours_count(n) + count_requests(n, true) + count_requests(n, false),
           to_request = have < NEIGHBOURS_WANTED ? (NEIGHBOURS_WANTED - have + 1) / 2 : 0;
    for (; to_request > 0; to_request--) {
        const struct member *m = pick_random_member(n, t);
        if (m)
            request_link(n, t, &m->id, false, /* rtt_us= */ 0);
    }
}

/* The slot of the farthest near neighbour, or -1. */
static int farthest_near_slot(const struct neighbours *n)
{
    int worst = -1;
    for (int i = 0; i < NEIGHBOURS_MAX; i++) {
        if (neighbours_is_used(n, i) && n->slots[i].near &&
            (worst < 0 || neighbours_rtt_us(n, i) > neighbours_rtt_us(n, worst)))
            worst = i;
    }
    return worst;
}

/* Whether the link is part of the broadcast tree (an eager link in Plumtree). */
static bool is_eager(const struct neighbours *n, int slot)
{
    return (n->eager_mask & 1u << slot) != 0;
}

/* Picks the slot of a random (not near) neighbour, preferably an idle link, which is outside the broadcast tree. -1
 * if there is none. */
static int pick_random_slot(const struct neighbours *n, struct turn *t)
{
    int random[NEIGHBOURS_MAX], count = 0, idle = 0; /* idle ones first */
    for (int i = 0; i < NEIGHBOURS_MAX; i++) {
        if (!neighbours_is_used(n, i) || n->slots[i].near)
            continue;
        random[count++] = i;
        if (!is_eager(n, i)) {
            random[count - 1] = random[idle];
            random[idle++] = i;
        }
    }
    if (count == 0)
        return -1;
    return random[rng_below(t->rng, (uint64_t)(idle > 0 ? idle : count))];
}

void neighbours_trim(struct neighbours *n, struct turn *t)
{
    while (neighbours_count_near(n) > NEIGHBOURS_NEAR) {
        int worst = farthest_near_slot(n);
        if (neighbours_count(n) > NEIGHBOURS_WANTED && !is_eager(n, worst))
            close_link(n, t, worst);
        else
            n->slots[worst].near = false;
    }
    while (neighbours_count(n) > NEIGHBOURS_WANTED + 1 &&
           neighbours_count(n) - neighbours_count_near(n) > NEIGHBOURS_WANTED - NEIGHBOURS_NEAR)
        close_link(n, t, pick_random_slot(n, t));
}

/* Requests a link to the best candidate if it is clearly nearer than the farthest near neighbour. */
static void request_nearer_link(struct neighbours *n, struct turn *t)
{
    int worst = farthest_near_slot(n);
    if (worst < 0 || neighbours_count_near(n) + count_requests(n, true) > NEIGHBOURS_NEAR)
        return;
    const struct nearby_entry *c = best_candidate(n, t->now_us);
    if (!c || !near_search_is_nearer(c->rtt_us, neighbours_rtt_us(n, worst)))
        return;
    struct ulid id = c->id;
    nearby_defer(&n->nearby, &id, t->now_us + NEAR_RETRY_DELAY);
    request_link(n, t, &id, true, c->rtt_us);
}

static void explore_candidates(struct neighbours *n, struct turn *t)
{
    struct ulid excluded[NEIGHBOURS_MAX + NEIGHBOURS_REQUESTS + 1];
    size_t count = list_excluded(n, excluded);
    int worst = farthest_near_slot(n);
    bool full = worst >= 0 && neighbours_count_near(n) >= NEIGHBOURS_NEAR;
    const struct ulid *id = near_search_next_candidate(
        &n->nearby, n->core, t, excluded, count, full ? neighbours_rtt_us(n, worst) : KITH_MIN);
    if (id)
        send_ping(n, t, id, false);
    request_nearer_link(n, t);
}

/* ---- events and timers ---- */

void neighbours_start(struct neighbours *n, struct turn *t)
{
    n->enabled = true;
    n->started_us = n->next_ping_us = t->now_us;
    n->near_request_us = n->next_explore_us = t->now_us + NEIGHBOURS_NEAR_FIRST;
    schedule_tick(n, t->now_us);
}

void neighbours_stop(struct neighbours *n, struct turn *t)
{
    for (int i = 0; i < NEIGHBOURS_MAX; i++) {
        if (neighbours_is_used(n, i))
            close_link(n, t, i);
    }
    for (size_t i = 0; i < NEIGHBOURS_REQUESTS; i++)
        n->requests[i] = (struct link_request){0};
    n->enabled = false;
    n->tick_us = n->deadline_us = KITH_NEVER;
}

void neighbours_mark_seen(struct neighbours *n, const struct ulid *id, kith_time now_us)
{
    int slot = n->enabled ? neighbours_find_slot(n, id) : -1;
    if (slot < 0)
        return;
    n->slots[slot].last_seen_us = now_us;
    n->slots[slot].silent_rounds = 0;
}

void neighbours_on_member(struct neighbours *n, struct turn *t, const struct ulid *id)
{
    (void)t;
    if (gossip_ctx_is_alive(n->core, id))
        return;
    nearby_forget(&n->nearby, id);
    struct link_request *r = find_request(n, id);
    int slot = neighbours_find_slot(n, id);
    if (r)
        *r = (struct link_request){0};
    if (slot >= 0)
        free_slot(n, slot);
}

void neighbours_on_link(struct neighbours *n, struct turn *t, const struct event_link *link)
{
    if (link->up || !n->enabled)
        return;
    for (int i = 0; i < NEIGHBOURS_MAX; i++) {
        struct neighbour *nb = &n->slots[i];
        if (neighbours_is_used(n, i) &&
            (bytes_equal(gossip_ctx_member_uri(n->core, &nb->id, ADDR_ROLE_BULK), link->uri) ||
             bytes_equal(gossip_ctx_member_uri(n->core, &nb->id, ADDR_ROLE_PUB), link->uri))) {
            nb->extra_ping_us = t->now_us;
            schedule_tick(n, 0);
        }
    }
}

void neighbours_ping_early(struct neighbours *n, kith_time now_us)
{
    if (!n->enabled || now_us < n->next_ping_us - (NEIGHBOURS_PING - NEIGHBOURS_PING_MIN))
        return;
    n->next_ping_us = now_us;
    schedule_tick(n, now_us);
}

/* A skipped round still counts as a ping, so a silent link ends no later. */
static bool can_skip_ping(const struct neighbour *nb)
{
    return nb->in_sync && nb->extra_ping_us == KITH_NEVER &&
           nb->sample_count >= SAMPLES_BEFORE_SKIP;
}

static void ping_all(struct neighbours *n, struct turn *t)
{
    bool due = t->now_us >= n->next_ping_us;
    if (due)
        n->next_ping_us = t->now_us + NEIGHBOURS_PING;
    for (int i = 0; i < NEIGHBOURS_MAX; i++) {
        struct neighbour *nb = &n->slots[i];
        if (!neighbours_is_used(n, i) || (!due && nb->extra_ping_us > t->now_us))
            continue;
        bool skip = due && can_skip_ping(nb);
        nb->extra_ping_us = KITH_NEVER;
        nb->in_sync = false;
        if (due &&
            nb->silent_rounds++ >= SILENT_ROUNDS_MAX + n->core->extra_timeout_us / NEIGHBOURS_PING)
            close_link(n, t, i);
        else if (!skip)
            send_ping(n, t, &nb->id, true);
    }
}

/* Ticks about once a second during the warmup or while links are missing, and otherwise only to ping and explore. */
static void schedule_next_tick(struct neighbours *n, struct turn *t)
{
    bool busy = neighbours_count(n) < NEIGHBOURS_WANTED || is_warming_up(n, t);
    kith_time regular_us = kith_time_min(n->next_ping_us, n->next_explore_us);
    if (busy)
        regular_us = kith_time_min(
            regular_us, t->now_us + TICK / 2 + (kith_time)rng_below(t->rng, (uint64_t)TICK / 2));
    n->tick_us = regular_us;
    n->deadline_us = regular_us + NEIGHBOURS_SLACK;
    for (int i = 0; i < NEIGHBOURS_MAX; i++) {
        if (neighbours_is_used(n, i))
            schedule_tick(n, n->slots[i].extra_ping_us);
    }
}

void neighbours_on_time(struct neighbours *n, struct turn *t)
{
    if (!n->enabled || n->core->leaving || t->now_us < n->tick_us)
        return;
    for (size_t i = 0; i < NEIGHBOURS_REQUESTS; i++) {
        if (n->requests[i].expires_us <= t->now_us)
            n->requests[i] = (struct link_request){0};
    }
    ping_all(n, t);
    fill_slots(n, t);
    if (t->now_us >= n->next_explore_us) {
        kith_time every_us = is_warming_up(n, t) ? NEIGHBOURS_EXPLORE_WARMUP : NEIGHBOURS_EXPLORE;
        explore_candidates(n, t);
        neighbours_trim(n, t); /* peers that needed the surplus links have found others by now */
        n->next_explore_us =
            t->now_us + every_us * 3 / 4 + (kith_time)rng_below(t->rng, (uint64_t)every_us / 2);
    }
    schedule_next_tick(n, t);
}

kith_time neighbours_deadline(const struct neighbours *n)
{
    return n->enabled && !n->core->leaving ? n->deadline_us : KITH_NEVER;
}

/* Delay before differing digests are compared again. Rows in flight have arrived by then. */
#define DIGEST_RECHECK_DELAY (1500 * KITH_MS)
/* After this many consecutive mismatches, anti-entropy runs even if the digests are still changing. */
#define MISMATCHES_MAX 8

/* ---- requests ---- */

/* Accepts a near link if one is missing, or if the requester is clearly nearer than the farthest near neighbour.
 * Otherwise accepts it as a random link, if this peer has too few links. */
static bool accept_near(struct neighbours *n, struct turn *t, const struct ulid *id,
                        kith_time rtt_us)
{
    size_t count = neighbours_count(n);
    int worst = farthest_near_slot(n);
    bool has_free_slot = count < NEIGHBOURS_MAX;
    if (neighbours_count_near(n) < NEIGHBOURS_NEAR && has_free_slot) {
        neighbours_add(n, t, id, true, rtt_us);
        neighbours_trim(n, t);
        return true;
    }
    if (worst >= 0 && near_search_is_nearer(rtt_us, neighbours_rtt_us(n, worst))) {
        if (!has_free_slot)
            close_link(n, t, worst);
        neighbours_add(n, t, id, true, rtt_us);
        neighbours_trim(n, t);
        return true;
    }
    if (count >= NEIGHBOURS_WANTED)
        return false;
    neighbours_add(n, t, id, false, rtt_us);
    return true;
}

/* A request is urgent if its sender has fewer than two links, or none to this component. It may then evict a random
 * neighbour. */
static bool accept_random(struct neighbours *n, struct turn *t, const struct ulid *id, bool urgent)
{
    size_t count = neighbours_count(n);
    if (count == NEIGHBOURS_MAX && urgent && count > neighbours_count_near(n))
        close_link(n, t, pick_random_slot(n, t));
    else if (count >= (urgent ? NEIGHBOURS_MAX : NEIGHBOURS_WANTED + 1))
        return false;
    neighbours_add(n, t, id, false, /* rtt_us= */ 0);
    return true;
}

static bool accept_link(struct neighbours *n, struct turn *t, const struct ulid *id,
                        const struct link_open_request *a)
{
    if (!n->enabled || !gossip_ctx_is_alive(n->core, id))
        return false;
    if (neighbours_find_slot(n, id) >= 0)
        return true;
    kith_time rtt_us = a->rtt_us < (uint64_t)KITH_MIN ? (kith_time)a->rtt_us : 0;
    if (a->near && rtt_us > 0)
        return accept_near(n, t, id, rtt_us);
    return accept_random(n, t, id, a->urgent);
}

static void handle_link_request(struct neighbours *n, struct turn *t, const struct incoming *in)
{
    struct link_open_request a;
    struct wire_error err;
    if (link_open_request_decode(&a, in->payload, /* mem= */ NULL, &err) != 0) {
        refusal_log_record(&n->core->refusal_log, t, REFUSAL_PAYLOAD, in->from, "%s: %s", err.field,
                           err.why);
        return;
    }
    struct link_open_response answer = {.accepted = accept_link(n, t, &in->who.id, &a)};
    struct buf payload = {0};
    link_open_response_encode(&payload, &answer);
    post_reply(t->post, t->out, in->route, WIRE_LINK_OPEN_RESPONSE, buf_bytes(&payload),
               in->envelope->correlation);
    buf_deinit(&payload);
}

static void handle_link_response(struct neighbours *n, struct turn *t, const struct incoming *in)
{
    struct link_open_response a;
    struct wire_error err;
    struct link_request *r = find_request(n, &in->who.id);
    if (link_open_response_decode(&a, in->payload, /* mem= */ NULL, &err) != 0) {
        refusal_log_record(&n->core->refusal_log, t, REFUSAL_PAYLOAD, in->from, "%s: %s", err.field,
                           err.why);
        return;
    }
    bool near = r && r->near;
    if (r)
        *r = (struct link_request){0};
    if (!a.accepted || neighbours_find_slot(n, &in->who.id) >= 0)
        return;
    if (!r || !n->enabled || neighbours_count(n) == NEIGHBOURS_MAX) {
        /* The request has expired, or the link is no longer wanted. */
        send_link_end(n, t, &in->who.id);
        return;
    }
    neighbours_add(n, t, &in->who.id, near, /* rtt_us= */ 0);
    if (near) {
        for (size_t i = 0; i < NEARBY_MAX; i++) {
            if (ulid_equal(&n->nearby.entries[i].id, &in->who.id))
                neighbours_add_rtt_sample(&n->slots[neighbours_find_slot(n, &in->who.id)],
                                          n->nearby.entries[i].rtt_us);
        }
        neighbours_trim(n, t);
    }
}

/* ---- pings ---- */

static void handle_ping(struct neighbours *n, struct turn *t, const struct incoming *in)
{
    struct link_ping p;
    struct wire_error err;
    struct ulid near[LINK_PONG_NEAR_MAX_ITEMS];
    struct link_pong pong = {.near = near, .digest = state_digest(t->state)};
    if (link_ping_decode(&p, in->payload, /* mem= */ NULL, &err) != 0) {
        refusal_log_record(&n->core->refusal_log, t, REFUSAL_PAYLOAD, in->from, "%s: %s", err.field,
                           err.why);
        return;
    }
    int slot = neighbours_find_slot(n, &in->who.id);
    if (slot >= 0 && !p.linked && t->now_us - n->slots[slot].since_us > link_request_timeout(n))
        free_slot(n, slot); /* the other side does not have the link */
    else if (slot >= 0)
        n->slots[slot].route = in->route;
    for (int i = 0; i < NEIGHBOURS_MAX && pong.near_n < LINK_PONG_NEAR_MAX_ITEMS; i++) {
        if (neighbours_is_used(n, i) && n->slots[i].near && i != slot)
            near[pong.near_n++] = n->slots[i].id;
    }
    pong.sent_us = p.sent_us;
    pong.linked = neighbours_find_slot(n, &in->who.id) >= 0;
    struct buf payload = {0};
    link_pong_encode(&payload, &pong);
    post_reply(t->post, t->out, in->route, WIRE_LINK_PONG, buf_bytes(&payload),
               in->envelope->correlation);
    buf_deinit(&payload);
}

/* If the digests differ and neither has changed since the last pong, rows are missing: run anti-entropy. */
static void compare_digests(struct neighbours *n, struct turn *t, struct neighbour *nb,
                            uint64_t remote)
{
    uint64_t local = state_digest(t->state);
    /* During a surge of writes, rows in flight explain the difference. Only the regular pings count then. */
    bool surging = gossip_ctx_is_surging(n->core, t->now_us);
    bool digests_stable = !surging && local == nb->local_digest && remote == nb->remote_digest;
    nb->local_digest = local;
    nb->remote_digest = remote;
    nb->in_sync = local == remote;
    if (nb->in_sync) {
        nb->mismatches = 0;
        sync_on_equal_digest(n->core->sync);
        return;
    }
    nb->mismatches++;
    if (digests_stable || nb->mismatches >= (n->has_synced ? MISMATCHES_MAX : 2)) {
        nb->mismatches = 0;
        n->has_synced = true;
        n->core->counts.repairs_asked++;
        sync_with(n->core->sync, t, gossip_ctx_member_uri(n->core, &nb->id, ADDR_ROLE_BULK));
        return;
    }
    if (surging)
        return;
    nb->extra_ping_us = t->now_us + DIGEST_RECHECK_DELAY;
    schedule_tick(n, nb->extra_ping_us);
}

static void handle_pong(struct neighbours *n, struct turn *t, const struct incoming *in)
{
    struct link_pong p;
    struct arena mem = {0};
    struct wire_error err;
    if (link_pong_decode(&p, in->payload, &mem, &err) != 0) {
        refusal_log_record(&n->core->refusal_log, t, REFUSAL_PAYLOAD, in->from, "%s: %s", err.field,
                           err.why);
        arena_deinit(&mem);
        return;
    }
    kith_time rtt_us = t->now_us - p.sent_us;
    int slot = neighbours_find_slot(n, &in->who.id);
    if (rtt_us >= 0 && rtt_us < KITH_MIN && slot >= 0)
        neighbours_add_rtt_sample(&n->slots[slot], rtt_us);
    else if (rtt_us >= 0 && rtt_us < KITH_MIN)
        nearby_update(&n->nearby, &in->who.id, rtt_us > 0 ? rtt_us : 1);
    for (uint32_t i = 0; i < p.near_n && slot >= 0 && n->slots[slot].near; i++) {
        if (!ulid_equal(&p.near[i], &n->core->self) && gossip_ctx_is_alive(n->core, &p.near[i]))
            nearby_update(&n->nearby, &p.near[i], /* rtt_us= */ 0);
    }
    if (slot >= 0 && !p.linked && t->now_us - n->slots[slot].since_us > link_request_timeout(n))
        free_slot(n, slot);
    else if (slot >= 0)
        compare_digests(n, t, &n->slots[slot], p.digest);
    arena_deinit(&mem);
}

static void handle_link_end(struct neighbours *n, const struct incoming *in)
{
    int slot = neighbours_find_slot(n, &in->who.id);
    if (slot >= 0)
        free_slot(n, slot);
}

bool neighbours_receive(struct neighbours *n, struct turn *t, const struct incoming *in)
{
    switch (in->envelope->kind) {
    case WIRE_LINK_OPEN_REQUEST:
        handle_link_request(n, t, in);
        return true;
    case WIRE_LINK_OPEN_RESPONSE:
        handle_link_response(n, t, in);
        return true;
    case WIRE_LINK_PING:
        handle_ping(n, t, in);
        return true;
    case WIRE_LINK_PONG:
        handle_pong(n, t, in);
        return true;
    case WIRE_LINK_CLOSE:
        handle_link_end(n, in);
        return true;
    default:
        return false;
    }
}
