#include "core/control/federation/standby/ballot.h"

#include "core/control/common/context.h"
#include "core/control/federation/bridge_state.h"
#include "core/control/federation/bridges.h"
#include "core/control/kv/claiming.h"
#include "core/state/hash.h"

#include <string.h>

/* Derives the vote's id from the realm's name and its two clusters, so both get the same id. */
static struct ulid derive_vote_id(const struct turn *t, struct bytes realm,
                                  const struct ulid *other)
{
    const struct ulid *self = &t->post->cluster;
    bool first = ulid_compare(self, other) < 0;
    struct buf text = {0};
    struct ulid ret;

    buf_append(&text, (first ? self : other)->b, sizeof(self->b));
    buf_append(&text, (first ? other : self)->b, sizeof(self->b));
    buf_append(&text, realm.data, realm.len);
    uint64_t halves[2] = {hash64_pair(bytes_str("vote"), buf_bytes(&text)),
                          hash64_pair(bytes_str("realm"), buf_bytes(&text))};

    for (unsigned i = 0; i < sizeof(ret.b); i++)
        ret.b[i] = (uint8_t)(halves[i / 8] >> (8 * (i % 8)));
    buf_deinit(&text);
    return ret;
}

/* ---- this cluster's own vote ---- */

static const struct observed_lease *find_vote_lease(const struct context *c,
                                                    const struct ulid *vote)
{
    struct slot slot = slot_ordinal(0);

    return leases_find(&c->catalog.leases, vote, &slot);
}

static bool is_free(const struct observed_lease *lease, const struct turn *t)
{
    return lease_expiry_us(lease) <= t->now_us;
}

/* The holder may renew in the same or a higher epoch (stored in `fence`). Another cluster needs a higher epoch and
 * an expired lease. */
static bool may_grant(const struct observed_lease *lease, const struct turn *t,
                      const struct ulid *cluster, uint64_t epoch)
{
    return !lease ||
           (ulid_equal(&lease->row.node, cluster) ? epoch >= lease->row.fence
                                                  : epoch > lease->row.fence && is_free(lease, t));
}

/* Proposes the lease. Its `node` holds the cluster, `instance` the requesting gateway, and `fence` the epoch. The
 * grant takes effect only when a majority of the voters has accepted it and the row shows it. */
static void grant_vote(struct bridges *b, struct context *c, struct turn *t,
                       const struct ulid *vote, const struct ulid *cluster,
                       const struct bridge_vote *request)
{
    const struct observed_lease *lease = find_vote_lease(c, vote);
    struct slot slot = slot_ordinal(0);
    struct buf key = {0};
    struct lease_row row = {.node = *cluster,
                            .instance = request->node,
                            .number = lease ? lease->row.number + 1 : 1,
                            .fence = request->epoch,
                            .asked_us = request->asked_us,
                            .lasts_ms = (uint32_t)(BALLOT_VOTE_TTL / KITH_MS)};

    placement_key_put(&key, vote, &slot);
    claiming_request_lease(b->store, c, t, buf_bytes(&key), &row);
    buf_deinit(&key);
}

static bool is_granted(const struct observed_lease *lease, const struct ulid *cluster,
                       const struct bridge_vote *request)
{
    return lease && ulid_equal(&lease->row.node, cluster) &&
           ulid_equal(&lease->row.instance, &request->node) && lease->row.fence == request->epoch &&
           lease->row.asked_us == request->asked_us;
}

/* ---- between clusters ---- */

static void relay_to_member(struct context *c, struct turn *t, const struct ulid *to,
                            const struct pass_vote *msg)
{
    const struct member *m = members_get(c->catalog.members, to);
    struct buf out = {0};

    pass_vote_encode(&out, msg);
    if (m)
        post_send(t->post, t->out, member_uri(m, ADDR_ROLE_BULK), WIRE_PASS_VOTE, buf_bytes(&out),
                  /* correlation= */ 0);
    buf_deinit(&out);
}

/* Sends the request over this member's link, or relays it through a member that has one. */
static void request_vote(struct bridges *b, struct context *c, struct turn *t, struct bytes bridge,
                         const struct bridge_vote *request)
{
    const struct bridge_link *up = bridge_links_find_up(b->links, bridge);
    struct buf out = {0};
    struct ulid carrier;

    bridge_vote_encode(&out, request);
    if (up)
        bridge_link_send(t, up, WIRE_BRIDGE_VOTE, &out);
    else if (bridge_state_find_connected(t, c->catalog.members, bridge, &c->self, &carrier))
        relay_to_member(c, t, &carrier,
                        &(struct pass_vote){.bridge = bridge, .payload = buf_bytes(&out)});
    buf_deinit(&out);
}

void ballot_on_request(struct bridges *b, struct context *c, struct turn *t,
                       const struct bridge_link *from, struct bytes payload)
{
    struct arena mem = {0};
    struct bridge_vote request;
    struct wire_error err;
    struct buf out = {0};

    if (!bridge_vote_decode(&request, payload, &mem, &err)) {
        const struct observed_lease *lease = find_vote_lease(c, &request.vote);
        struct bridge_vote_told msg = {.vote = request.vote, .asker = request.node};

        if (!request.tests && !is_granted(lease, &from->cluster, &request) &&
            may_grant(lease, t, &from->cluster, request.epoch))
            grant_vote(b, c, t, &request.vote, &from->cluster, &request);
        if (lease) {
            msg.cluster = lease->row.node;
            msg.node = lease->row.instance;
            msg.epoch = lease->row.fence;
            msg.asked_us = lease->row.asked_us;
        }
        bridge_vote_told_encode(&out, &msg);
        bridge_link_send(t, from, WIRE_BRIDGE_VOTE_TOLD, &out);
    }
    buf_deinit(&out);
    arena_deinit(&mem);
}

static void record_response(struct bridges *b, struct turn *t, const struct ulid *self,
                            const struct ulid *voter, const struct bridge_vote_told *msg)
{
    struct arena mem = {0};
    struct row row = {0};
    struct bridge bridge;
    struct realm realm;

    while (realm_rows_next(t->state, &row, &realm, &mem)) {
        if (!bridge_rows_find(t, realm.row.bridge, &bridge, &mem))
            continue;
        struct ulid vote = derive_vote_id(t, realm.name, &bridge.row.cluster);
        struct ballots *votes =
            ulid_equal(&vote, &msg->vote) ? realms_ensure_ballots(&b->realms, realm.name) : NULL;

        if (!votes)
            continue;
        enum ballot_voter i = ulid_equal(voter, &bridge.row.cluster) ? BALLOT_OTHER : BALLOT_THIRD;
        bool own = ulid_equal(&msg->cluster, &t->post->cluster);

        votes->voters[i].responded_us = t->boot_us;
        if (own && ulid_equal(&msg->node, self)) {
            votes->voters[i].granted_us = msg->asked_us;
            votes->voters[i].epoch = msg->epoch;
        }
        if (!own && msg->epoch > votes->highest_epoch)
            votes->highest_epoch = msg->epoch;
        b->dirty = true;
    }
    arena_deinit(&mem);
}

void ballot_on_response(struct bridges *b, struct context *c, struct turn *t,
                        const struct ulid *voter, struct bytes payload)
{
    struct arena mem = {0};
    struct bridge_vote_told msg;
    struct wire_error err;

    if (bridge_vote_told_decode(&msg, payload, &mem, &err))
        ;
    else if (ulid_equal(&msg.asker, &c->self))
        record_response(b, t, &c->self, voter, &msg);
    else
        relay_to_member(c, t, &msg.asker, &(struct pass_vote){.voter = *voter, .payload = payload});
    arena_deinit(&mem);
}

void ballot_on_relayed(struct bridges *b, struct context *c, struct turn *t, struct bytes payload)
{
    struct arena mem = {0};
    struct pass_vote msg;
    struct wire_error err;
    struct buf out = {0};

    if (!b->links || pass_vote_decode(&msg, payload, &mem, &err)) {
        arena_deinit(&mem);
        return;
    }
    const struct bridge_link *up =
        msg.bridge.len ? bridge_links_find_up(b->links, msg.bridge) : NULL;

    buf_append(&out, msg.payload.data, msg.payload.len);
    if (up)
        bridge_link_send(t, up, WIRE_BRIDGE_VOTE, &out);
    else if (!msg.bridge.len)
        ballot_on_response(b, c, t, &msg.voter, msg.payload);
    buf_deinit(&out);
    arena_deinit(&mem);
}

/* ---- election ---- */

struct election { /* the arguments of one ballot_reconcile() */
    struct ballots *votes;
    struct bridges *b;
    struct context *c;
    struct turn *t;
    struct realm *realm;
    struct ulid vote, other; /* ids of the vote and of the realm's other cluster */
};

static struct bridge_vote make_request(const struct election *el, uint64_t epoch)
{
    return (struct bridge_vote){
        .vote = el->vote, .epoch = epoch, .node = el->c->self, .asked_us = el->votes->round_us};
}

/* Returns whether the requests must be sent now, and records the send. Starts a new round every BALLOT_RENEW. */
static bool begin_send_if_due(const struct election *el)
{
    struct ballots *votes = el->votes;

    if (!votes->round_us || el->t->boot_us >= votes->round_us + BALLOT_RENEW) {
        votes->round_us = votes->asked_us = el->t->boot_us;
        return true;
    }
    if (el->t->boot_us < votes->asked_us + BALLOT_RETRY)
        return false;
    votes->asked_us = el->t->boot_us;
    return true;
}

static void record_own_vote(const struct election *el, const struct bridge_vote *request)
{
    if (is_granted(find_vote_lease(el->c, &el->vote), &el->t->post->cluster, request)) {
        el->votes->voters[BALLOT_SELF].granted_us = request->asked_us;
        el->votes->voters[BALLOT_SELF].epoch = request->epoch;
    }
}

/* Until when this cluster holds two of the three votes; 0 if it never got two. */
static kith_time majority_until_us(const struct ballots *votes)
{
    kith_time a = votes->voters[0].granted_us, b = votes->voters[1].granted_us,
              c = votes->voters[2].granted_us;
    kith_time oldest = kith_time_min(a, kith_time_min(b, c));
    kith_time newest = a > b   ? (a > c ? a : c)
                       : b > c ? b
                               : c,
              second = a + b + c - oldest - newest;

    return second ? second + BALLOT_TERM : 0;
}

/* Probes both other clusters, and arms the realm when both have responded recently. */
static kith_time try_arm_realm(const struct election *el)
{
    struct bridge_vote request = make_request(el, el->realm->row.epoch);
    struct ballots *votes = el->votes;
    bool both = true;

    request.tests = true;
    for (enum ballot_voter i = BALLOT_OTHER; i < BALLOT_VOTERS; i++)
        both = both && votes->voters[i].responded_us &&
               el->t->boot_us < votes->voters[i].responded_us + BALLOT_RENEW;
    if (both) {
        el->realm->row.armed = true;
        votes->round_us = 0;
        votes->active_until_us = el->t->boot_us + BALLOT_TERM;
        effect_log(el->t->out, LOG_INFO_,
                   "realm " BYTES_FMT ": three clusters vote on which one is active",
                   BYTES_ARG(el->realm->name));
        return el->t->now_us;
    }
    if (begin_send_if_due(el)) {
        request_vote(el->b, el->c, el->t, el->realm->row.bridge, &request);
        request_vote(el->b, el->c, el->t, el->realm->row.third, &request);
    }
    return el->t->now_us + BALLOT_RETRY;
}

static void update_lapsed(const struct election *el)
{
    bool lapsed = el->t->boot_us >= el->votes->active_until_us;

    if (lapsed != el->realm->row.lapsed)
        effect_log(el->t->out, lapsed ? LOG_WARN_ : LOG_INFO_, "realm " BYTES_FMT ": %s",
                   BYTES_ARG(el->realm->name),
                   lapsed ? "stopped, since neither of the other clusters votes for this one"
                          : "this cluster has a majority of the votes");
    el->realm->row.lapsed = lapsed;
}

/* In the active cluster: renews the votes, and marks the realm as lapsed without a majority. In the row, `waits`
 * means that a takeover is still fetching rows, and `yields` that a handover is in progress. */
static kith_time renew_votes(const struct election *el, bool handed_over)
{
    struct realm_row *r = &el->realm->row;
    struct ballots *votes = el->votes;

    if (!votes->active_until_us)
        votes->active_until_us = el->t->boot_us + (r->waits ? 0 : BALLOT_GRACE);
    if (votes->highest_epoch >= r->epoch && el->t->boot_us < votes->active_until_us && !r->yields &&
        !r->waits)
        r->epoch = votes->highest_epoch + 1; /* overtake the epoch of a candidate that lost */
    bool due = begin_send_if_due(el);
    struct bridge_vote request = make_request(el, r->epoch);
    const struct observed_lease *own = find_vote_lease(el->c, &el->vote);

    if (due) {
        if (!is_granted(own, &el->t->post->cluster, &request) &&
            (handed_over || may_grant(own, el->t, &el->t->post->cluster, request.epoch)))
            grant_vote(el->b, el->c, el->t, &el->vote, &el->t->post->cluster, &request);
        request_vote(el->b, el->c, el->t, r->bridge, &request);
        request_vote(el->b, el->c, el->t, r->third, &request);
    }
    record_own_vote(el, &request);
    if (majority_until_us(votes) > votes->active_until_us)
        votes->active_until_us = majority_until_us(votes);
    update_lapsed(el);
    kith_time left_us = votes->active_until_us - el->t->boot_us;

    return el->t->now_us + (left_us > 0 ? kith_time_min(left_us, BALLOT_RETRY) : BALLOT_RETRY);
}

/* In the standby: becomes a candidate once the lease of its own vote has expired, which means that the holder is
 * down or partitioned. The copy must have been complete once (`whole`), with nothing withheld (`kept`). */
static kith_time run_as_candidate(const struct election *el)
{
    const struct observed_lease *own = find_vote_lease(el->c, &el->vote);
    struct realm_row *r = &el->realm->row;
    struct ballots *votes = el->votes;

    if (own && ulid_equal(&own->row.node, &el->t->post->cluster) && r->epoch > own->row.fence) {
        /* After a planned handover, transfer this cluster's vote to the new active cluster. */
        grant_vote(el->b, el->c, el->t, &el->vote, &el->other,
                   &(struct bridge_vote){.epoch = r->epoch, .asked_us = el->t->boot_us});
        return el->t->now_us + BALLOT_RETRY;
    }
    if (!own || !r->whole || r->kept || !is_free(own, el->t)) {
        votes->round_us = 0;
        return own ? kith_time_min(lease_expiry_us(own), el->t->now_us + BALLOT_RENEW) : KITH_NEVER;
    }
    uint64_t epoch = r->epoch > own->row.fence ? r->epoch : own->row.fence;

    epoch = (epoch > votes->highest_epoch ? epoch : votes->highest_epoch) + 1;
    bool due = begin_send_if_due(el);
    struct bridge_vote request = make_request(el, epoch);

    if (due)
        request_vote(el->b, el->c, el->t, r->third, &request);
    if (votes->voters[BALLOT_THIRD].granted_us == votes->round_us &&
        votes->voters[BALLOT_THIRD].epoch == epoch && due)
        grant_vote(el->b, el->c, el->t, &el->vote, &el->t->post->cluster, &request);
    return el->t->now_us + BALLOT_RETRY;
}

/* A candidate wins with the third cluster's vote and its own, for the same round and epoch. */
static bool has_won(const struct election *el)
{
    const struct observed_lease *own = find_vote_lease(el->c, &el->vote);
    struct ballots *votes = el->votes;

    return own && votes->round_us && ulid_equal(&own->row.node, &el->t->post->cluster) &&
           ulid_equal(&own->row.instance, &el->c->self) && own->row.asked_us == votes->round_us &&
           own->row.fence > el->realm->row.epoch &&
           votes->voters[BALLOT_THIRD].granted_us == votes->round_us &&
           votes->voters[BALLOT_THIRD].epoch == own->row.fence;
}

kith_time ballot_reconcile(struct ballots *votes, struct bridges *b, struct context *c,
                           struct turn *t, struct realm *realm, const struct bridge *bridge,
                           bool handed_over)
{
    struct election el = {
        .votes = votes, .b = b, .c = c, .t = t, .realm = realm, .other = bridge->row.cluster};

    if (!realm->row.third.len || !realm->row.epoch)
        return KITH_NEVER;
    if (t->boot_us >= votes->reconciled_us + BALLOT_GAP)
        *votes = (struct ballots){0};
    votes->reconciled_us = t->boot_us;
    el.vote = derive_vote_id(t, realm->name, &bridge->row.cluster);
    if (realm->row.active)
        return realm->row.armed ? renew_votes(&el, handed_over) : try_arm_realm(&el);
    if (!realm->row.armed)
        return KITH_NEVER;
    if (!has_won(&el))
        return run_as_candidate(&el);
    realm_force_active(&realm->row, t);
    realm->row.epoch = find_vote_lease(c, &el.vote)->row.fence;
    votes->voters[BALLOT_SELF] = votes->voters[BALLOT_THIRD];
    votes->active_until_us = votes->round_us + BALLOT_TERM;
    effect_log(t->out, LOG_WARN_,
               "realm " BYTES_FMT ": " BYTES_FMT " is down or partitioned, this cluster takes over",
               BYTES_ARG(realm->name), BYTES_ARG(realm->row.bridge));
    return t->now_us;
}
