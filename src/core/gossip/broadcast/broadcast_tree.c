#include "core/gossip/broadcast/broadcast_tree.h"
#include "core/gossip/common/gossip_ctx.h"

/* How long to wait for the parent's beacon when a new round arrives from another neighbour. */
#define PARENT_GRACE (2 * KITH_SEC)
/* Delay before publishing a shorter path within a round, as more improvements may follow. */
#define PUBLISH_DELAY (50 * KITH_MS)
/* Hysteresis: a path must be shorter by an eighth to change the parent. */
#define IS_MUCH_SHORTER(a, b) ((a) < (b) - (b) / 8)
/* On a link younger than this, the neighbour may not be subscribed to this peer's PUB yet, so beacons are also sent
 * directly. */
#define NEW_LINK_AGE (5 * KITH_SEC)
/* Beacons with a larger distance are invalid. */
#define DISTANCE_MAX ((uint64_t)KITH_MIN)
/* How far a beacon's incarnation may be ahead of the root's member row. */
#define INCARNATIONS_AHEAD 1024

/* Of the peers without a root, one in so many looks for it in a round. */
#define ROOTLESS_SCOUT_ONE_IN 4

/* ---- the choice of a root ---- */

/*
 * Finds a better root for the tree (broadcast_tree.h): a member that is nearer to the others. The members that probe
 * this peer or are probed by it serve as a sample, since the rings are random. Probes carry their coordinates
 * (coordinates.h), so no request is needed. Each is rated by its mean distance to the rest of the sample, and one that
 * is a quarter better than this peer is chosen.
 */

/* Minimum sample size for a meaningful mean. */
#define PEERS_MIN 6

static uint64_t mean_rtt_us(const struct coord *coord, const struct coordinates_peer *peers,
                            size_t n)
{
    uint64_t sum_us = 0;
    for (size_t i = 0; i < n; i++)
        sum_us += vivaldi_rtt_us(coord, &peers[i].coord);
    return sum_us / n;
}

/* Returns false if no sampled peer is better, or too few coordinates are known. */
static bool find_better_root(const struct gossip_ctx *core, struct turn *t, struct ulid *ret)
{
    struct coordinates_peer peers[COORDINATES_PEERS_MAX];
    size_t n = coordinates_list_peers(core->coordinates, peers);
    struct coord own = coordinates_get(core->coordinates, t->state, &core->self);
    if (n < PEERS_MIN || !vivaldi_is_known(&own))
        return false;
    uint64_t own_us = mean_rtt_us(&own, peers, n), best_us = own_us - own_us / 4;
    bool found = false;
    for (size_t i = 0; i < n; i++) {
        /* Rescale to exclude the candidate's distance to itself from the mean. */
        uint64_t us = mean_rtt_us(&peers[i].coord, peers, n) * n / (n - 1);
        if (us >= best_us || !gossip_ctx_is_alive(core, &peers[i].id))
            continue;
        best_us = us;
        *ret = peers[i].id;
        found = true;
    }
    return found;
}

/* ---- the tree ---- */

void broadcast_tree_init(struct broadcast_tree *tr, struct gossip_ctx *core,
                         struct neighbours *links)
{
    *tr = (struct broadcast_tree){.core = core,
                                  .links = links,
                                  .parent = -1,
                                  .advertised_us = BROADCAST_TREE_NO_PATH,
                                  .parent_deadline_us = KITH_NEVER,
                                  .next_round_us = KITH_NEVER,
                                  .publish_at_us = KITH_NEVER};
}

void broadcast_tree_start(struct broadcast_tree *tr, struct turn *t)
{
    broadcast_tree_init(tr, tr->core, tr->links);
    tr->next_round_us = t->now_us + (kith_time)rng_below(t->rng, (uint64_t)KITH_SEC);
}

void broadcast_tree_stop(struct broadcast_tree *tr)
{
    broadcast_tree_init(tr, tr->core, tr->links);
}

uint32_t broadcast_tree_eager_mask(const struct broadcast_tree *tr)
{
    uint32_t eager = 0;
    for (int i = 0; i < NEIGHBOURS_MAX; i++) {
        if (neighbours_is_used(tr->links, i) &&
            (ulid_is_zero(&tr->root) || i == tr->parent || tr->beacons[i].is_child))
            eager |= 1u << i;
    }
    return eager;
}

/* ---- sending beacons ---- */

static void encode_beacon(const struct broadcast_tree *tr, struct buf *out)
{
    struct beacon b = {.root = tr->root,
                       .round = tr->round,
                       .distance_us = tr->distance_us,
                       .term = tr->term,
                       .next_root = tr->heir};
    if (tr->parent >= 0)
        b.parent = tr->links->slots[tr->parent].id;
    beacon_encode(out, &b);
}

static void send_beacon(const struct broadcast_tree *tr, struct turn *t, int slot)
{
    struct buf payload = {0};
    encode_beacon(tr, &payload);
    neighbours_send(tr->links, t, slot, WIRE_BEACON, buf_bytes(&payload));
    buf_deinit(&payload);
}

static bool is_new_link(const struct broadcast_tree *tr, const struct turn *t, int slot)
{
    return t->now_us - tr->links->slots[slot].since_us < NEW_LINK_AGE;
}

static void publish_beacon(struct broadcast_tree *tr, struct turn *t)
{
    struct buf payload = {0};
    encode_beacon(tr, &payload);
    tr->publish_at_us = KITH_NEVER;
    if (tr->distance_us < tr->advertised_us)
        tr->advertised_us = tr->distance_us;
    post_publish(t->post, t->out, WIRE_BEACON, buf_bytes(&payload));
    for (int i = 0; i < NEIGHBOURS_MAX; i++) {
        if (neighbours_is_used(tr->links, i) && is_new_link(tr, t, i))
            neighbours_send(tr->links, t, i, WIRE_BEACON, buf_bytes(&payload));
    }
    buf_deinit(&payload);
}

/* ---- joining the components of a split overlay ---- */

static void scout(const struct broadcast_tree *tr, struct turn *t)
{
    struct buf payload = {0};
    encode_beacon(tr, &payload);
    neighbours_send_to_other(tr->links, t, WIRE_BEACON, buf_bytes(&payload));
    buf_deinit(&payload);
}

static void scout_as_root(struct broadcast_tree *tr, struct turn *t)
{
    size_t alive = members_alive_count(tr->core->members);
    if (alive > tr->alive_count || tr->root_rounds == 1)
        tr->scout_rounds = BROADCAST_TREE_SCOUT_ROUNDS;
    tr->alive_count = alive;
    if (tr->scout_rounds > 0 || tr->root_rounds % BROADCAST_TREE_SEARCH_EVERY == 0)
        scout(tr, t);
    tr->scout_rounds -= tr->scout_rounds > 0;
}

/* Only the live member with the lowest id replaces a lost root, and it may be in another component. */
static bool is_new_root_overdue(const struct broadcast_tree *tr, const struct turn *t)
{
    return !ulid_is_zero(&tr->root) &&
           t->now_us - tr->round_start_us >=
               2 * (BROADCAST_TREE_ROOT_TIMEOUT + tr->core->extra_timeout_us);
}

/* ---- choosing a parent ---- */

static uint64_t distance_via(const struct broadcast_tree *tr, int slot)
{
    uint64_t step_us = (uint64_t)(neighbours_rtt_us(tr->links, slot) / 2 + BROADCAST_TREE_HOP_COST);
    return tr->beacons[slot].distance_us + step_us;
}

/* The slot of the neighbour with the shortest path to the root in this round, or -1. Considers only neighbours whose
 * own distance is less than `below`, and skips this peer's children. */
static int find_best_parent(const struct broadcast_tree *tr, const struct ulid *root,
                            uint64_t round, uint64_t below)
{
    int best = -1;
    for (int i = 0; i < NEIGHBOURS_MAX; i++) {
        const struct neighbour_beacon *h = &tr->beacons[i];
        if (!neighbours_is_used(tr->links, i) || !ulid_equal(&h->root, root) || h->round != round ||
            h->distance_us >= below || h->is_child)
            continue;
        if (best < 0 || distance_via(tr, i) < distance_via(tr, best))
            best = i;
    }
    return best;
}

static void begin_round(struct broadcast_tree *tr, struct turn *t)
{
    bool should_search = !tr->was_heir || tr->root_rounds % BROADCAST_TREE_SEARCH_EVERY == 0;
    tr->root = tr->core->self;
    tr->heir = (struct ulid){{0}};
    if (tr->root_rounds++ > 0 && should_search && find_better_root(tr->core, t, &tr->heir))
        tr->core->counts.tree_heirs++;
    /* The incarnation in the high bits keeps the round above those of earlier runs. */
    uint64_t min_round = state_incarnation(t->state) << 32;
    tr->round = (tr->round > min_round ? tr->round : min_round) + 1;
    tr->distance_us = tr->advertised_us = 0;
    tr->parent = -1;
    tr->round_start_us = t->now_us;
    tr->parent_deadline_us = KITH_NEVER;
    tr->next_round_us = t->now_us + BROADCAST_TREE_ROUND;
    publish_beacon(tr, t);
    scout_as_root(tr, t);
}

static void become_root(struct broadcast_tree *tr, struct turn *t, bool inherited)
{
    tr->was_heir = inherited;
    tr->root_rounds = 0;
    tr->term++;
    begin_round(tr, t);
}

static void set_parent(struct broadcast_tree *tr, int slot)
{
    if (tr->parent != slot)
        tr->core->counts.tree_parents++;
    tr->parent = slot;
    tr->distance_us = distance_via(tr, slot);
}

/* The parent is gone or has lost its path. Switches to a neighbour that is nearer to the root than this peer has
 * advertised in this round. If there is none, advertises BROADCAST_TREE_NO_PATH, because the descendants may have other
 * paths, and exchanges payloads with any neighbour that appears to have a path. */
static void replace_lost_parent(struct broadcast_tree *tr, struct turn *t)
{
    tr->parent = -1;
    int other = find_best_parent(tr, &tr->root, tr->round, tr->advertised_us);
    if (other >= 0) {
        set_parent(tr, other);
    } else {
        tr->parent = find_best_parent(tr, &tr->root, tr->round, BROADCAST_TREE_NO_PATH);
        tr->distance_us = BROADCAST_TREE_NO_PATH;
        tr->core->counts.tree_cuts++;
    }
    publish_beacon(tr, t);
}

static void adopt_round(struct broadcast_tree *tr, struct turn *t, const struct ulid *root,
                        uint64_t round)
{
    int slot = find_best_parent(tr, root, round, BROADCAST_TREE_NO_PATH);
    if (slot < 0)
        return;
    tr->root = *root;
    tr->term = tr->beacons[slot].term;
    tr->heir = tr->beacons[slot].heir;
    tr->round = round;
    tr->round_start_us = t->now_us;
    tr->parent_deadline_us = KITH_NEVER;
    tr->root_rounds = 0;
    tr->advertised_us = BROADCAST_TREE_NO_PATH;
    if (ulid_equal(&tr->heir, &tr->core->self)) {
        become_root(tr, t, /* inherited= */ true);
        return;
    }
    /* The parent stays unless another is clearly nearer. */
    if (tr->parent >= 0 && tr->beacons[tr->parent].round == round &&
        ulid_equal(&tr->beacons[tr->parent].root, root) && !tr->beacons[tr->parent].is_child &&
        !IS_MUCH_SHORTER(distance_via(tr, slot), distance_via(tr, tr->parent)))
        slot = tr->parent;
    set_parent(tr, slot);
    publish_beacon(tr, t);
}

/* The newest round of the current root that any neighbour has reported. */
static uint64_t newest_round(const struct broadcast_tree *tr)
{
    uint64_t round = tr->round;
    for (int i = 0; i < NEIGHBOURS_MAX; i++) {
        if (neighbours_is_used(tr->links, i) && ulid_equal(&tr->beacons[i].root, &tr->root) &&
            tr->beacons[i].round > round)
            round = tr->beacons[i].round;
    }
    return round;
}

static bool is_root_lost(const struct broadcast_tree *tr, const struct turn *t)
{
    return ulid_is_zero(&tr->root) ||
           t->now_us - tr->round_start_us >=
               BROADCAST_TREE_ROOT_TIMEOUT + tr->core->extra_timeout_us ||
           (!gossip_ctx_is_alive(tr->core, &tr->root) && !ulid_equal(&tr->root, &tr->core->self));
}

/* Within the current round, adopts the path through this neighbour if it is shorter. */
static void try_shorter_path(struct broadcast_tree *tr, struct turn *t, int slot)
{
    uint64_t before = tr->distance_us;
    if (tr->beacons[slot].distance_us >= tr->advertised_us)
        return;
    if (slot == tr->parent && before < BROADCAST_TREE_NO_PATH)
        tr->distance_us = distance_via(tr, slot) < before ? distance_via(tr, slot) : before;
    else if (IS_MUCH_SHORTER(distance_via(tr, slot), before))
        set_parent(tr, slot);
    if (tr->distance_us != before)
        tr->publish_at_us = kith_time_min(tr->publish_at_us, t->now_us + PUBLISH_DELAY);
}

/* The incarnation from which a root numbers its rounds. */
static uint64_t incarnation_of(uint64_t round)
{
    return round >> 32;
}

/* Whether a neighbour has reported a later incarnation of the beacon's root. */
static bool is_superseded(const struct broadcast_tree *tr, const struct beacon *b)
{
    for (int i = 0; i < NEIGHBOURS_MAX; i++) {
        if (neighbours_is_used(tr->links, i) && ulid_equal(&tr->beacons[i].root, &b->root) &&
            incarnation_of(tr->beacons[i].round) > incarnation_of(b->round))
            return true;
    }
    return false;
}

/* Rejects rounds far above the root's incarnation, and rounds of an earlier incarnation. The latter may have a
 * higher term than the current incarnation: with a third root's term in between, the three would replace each other
 * forever. */
static bool is_plausible(const struct broadcast_tree *tr, const struct beacon *b)
{
    const struct member *m = members_get(tr->core->members, &b->root);
    uint64_t incarnation = incarnation_of(b->round);
    return !ulid_equal(&b->root, &tr->core->self) && gossip_ctx_is_alive(tr->core, &b->root) &&
           incarnation >= m->incarnation && incarnation <= m->incarnation + INCARNATIONS_AHEAD &&
           !is_superseded(tr, b);
}

/* Whether the beacon's root wins against the current root, when both are alive. */
static bool outranks_root(const struct broadcast_tree *tr, const struct beacon *b)
{
    return b->term > tr->term || (b->term == tr->term && ulid_compare(&b->root, &tr->root) < 0);
}

static void handle_beacon(struct broadcast_tree *tr, struct turn *t, int slot,
                          const struct beacon *b)
{
    bool is_other_root = !ulid_equal(&b->root, &tr->root);
    if (!is_plausible(tr, b))
        return;
    if (is_other_root) {
        if (is_root_lost(tr, t) || outranks_root(tr, b))
            adopt_round(tr, t, &b->root, b->round);
    } else if (b->round > tr->round) {
        if (slot == tr->parent || tr->distance_us == BROADCAST_TREE_NO_PATH)
            adopt_round(tr, t, &b->root, b->round);
        else if (tr->parent_deadline_us == KITH_NEVER)
            tr->parent_deadline_us = t->now_us + PARENT_GRACE + tr->core->extra_timeout_us / 4;
    } else if (b->round == tr->round) {
        try_shorter_path(tr, t, slot);
    }
}

bool broadcast_tree_receive(struct broadcast_tree *tr, struct turn *t, const struct incoming *in,
                            int slot)
{
    struct beacon b;
    struct wire_error err;
    if (in->envelope->kind == WIRE_PRUNE) {
        if (slot >= 0)
            tr->beacons[slot].is_child = false;
        return true;
    }
    if (in->envelope->kind != WIRE_BEACON)
        return false;
    if (beacon_decode(&b, in->payload, /* mem= */ NULL, &err) != 0) {
        refusal_log_record(&tr->core->refusal_log, t, REFUSAL_PAYLOAD, in->from, "%s: %s",
                           err.field, err.why);
        return true;
    }
    bool is_valid_distance =
        b.distance_us <= DISTANCE_MAX || b.distance_us == BROADCAST_TREE_NO_PATH;
    if (!is_valid_distance || tr->next_round_us == KITH_NEVER)
        return true;
    if (slot < 0) {
        /* A beacon without a route is from the lingering subscription to a former neighbour. */
        if (in->route != 0 && !ulid_equal(&b.root, &tr->root))
            neighbours_request_bridge(tr->links, t, &in->who.id);
        return true;
    }
    struct neighbour_beacon *h = &tr->beacons[slot];
    h->is_child = ulid_equal(&b.parent, &tr->core->self);
    h->root = b.root;
    h->heir = b.next_root;
    h->term = b.term;
    h->round = b.round;
    h->distance_us = b.distance_us;
    if (slot == tr->parent && (h->is_child || h->distance_us == BROADCAST_TREE_NO_PATH))
        replace_lost_parent(tr, t);
    else
        handle_beacon(tr, t, slot, &b);
    return true;
}

/* ---- links ---- */

void broadcast_tree_on_link_down(struct broadcast_tree *tr, struct turn *t, int slot)
{
    tr->beacons[slot] = (struct neighbour_beacon){0};
    if (slot == tr->parent)
        replace_lost_parent(tr, t);
}

void broadcast_tree_on_link_up(struct broadcast_tree *tr, struct turn *t, int slot)
{
    tr->beacons[slot] = (struct neighbour_beacon){0};
    if (!ulid_is_zero(&tr->root))
        send_beacon(tr, t, slot);
}

/* ---- time ---- */

static bool has_lowest_id(const struct broadcast_tree *tr)
{
    const struct member *m = members_first(tr->core->members);
    for (; m && ulid_compare(&m->id, &tr->core->self) < 0; m = members_next(tr->core->members, m)) {
        if (gossip_ctx_is_alive(tr->core, &m->id))
            return false;
    }
    return true;
}

void broadcast_tree_on_time(struct broadcast_tree *tr, struct turn *t)
{
    if (t->now_us >= tr->parent_deadline_us) {
        /* Clear the timer here, because adopt_round() does nothing if the neighbour with the new round has lost its
         * path since. */
        tr->parent_deadline_us = KITH_NEVER;
        adopt_round(tr, t, &tr->root, newest_round(tr));
    }
    if (t->now_us >= tr->publish_at_us)
        publish_beacon(tr, t);
    if (t->now_us < tr->next_round_us)
        return;
    tr->next_round_us = t->now_us + BROADCAST_TREE_ROUND;
    if (ulid_equal(&tr->root, &tr->core->self))
        begin_round(tr, t);
    else if (is_root_lost(tr, t) && has_lowest_id(tr))
        become_root(tr, t, /* inherited= */ false);
    else if (is_new_root_overdue(tr, t) && rng_below(t->rng, ROOTLESS_SCOUT_ONE_IN) == 0)
        scout(tr, t);
}

kith_time broadcast_tree_deadline(const struct broadcast_tree *tr)
{
    return kith_time_min(kith_time_min(tr->parent_deadline_us, tr->publish_at_us),
                         tr->next_round_us);
}
