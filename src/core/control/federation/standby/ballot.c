#include "core/control/federation/standby/ballot.h"

#include "core/control/common/context.h"
#include "core/control/federation/bridge_state.h"
#include "core/control/federation/bridges.h"
#include "core/control/kv/claiming.h"
#include "core/state/hash.h"

#include <string.h>

/* Derives the vote's id from the realm's name and its two clusters, so both get the same id. */
static struct ulid vote_of(const struct turn *t, struct bytes realm, const struct ulid *other)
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

static const struct lease_known *given(const struct context *c, const struct ulid *vote)
{
    struct slot slot = slot_ordinal(0);

    return leases_find(&c->catalog.leases, vote, &slot);
}

static bool is_free(const struct lease_known *is, const struct turn *t)
{
    return lease_over_us(is) <= t->now_us;
}

static bool may_have(const struct lease_known *is, const struct turn *t, const struct ulid *cluster,
                     uint64_t epoch)
{
    return !is || (ulid_equal(&is->row.node, cluster) ? epoch >= is->row.fence
                                                      : epoch > is->row.fence && is_free(is, t));
}

/* Proposes the lease. The grant takes effect only when a majority of the voters has accepted it and the row shows
 * it. */
static void give(struct bridges *b, struct context *c, struct turn *t, const struct ulid *vote,
                 const struct ulid *cluster, const struct bridge_vote *asks)
{
    const struct lease_known *is = given(c, vote);
    struct slot slot = slot_ordinal(0);
    struct buf key = {0};
    struct lease_row row = {.node = *cluster,
                            .instance = asks->node,
                            .number = is ? is->row.number + 1 : 1,
                            .fence = asks->epoch,
                            .asked_us = asks->asked_us,
                            .lasts_ms = (uint32_t)(BALLOT_LASTS / KITH_MS)};

    placement_key_put(&key, vote, &slot);
    claiming_lease(b->store, c, t, buf_bytes(&key), &row);
    buf_deinit(&key);
}

static bool has(const struct lease_known *is, const struct ulid *cluster,
                const struct bridge_vote *asks)
{
    return is && ulid_equal(&is->row.node, cluster) && ulid_equal(&is->row.instance, &asks->node) &&
           is->row.fence == asks->epoch && is->row.asked_us == asks->asked_us;
}

/* ---- between clusters ---- */

static void pass_on(struct context *c, struct turn *t, const struct ulid *to,
                    const struct pass_vote *says)
{
    const struct member *m = members_get(c->catalog.members, to);
    struct buf out = {0};

    pass_vote_encode(&out, says);
    if (m)
        post_send(t->post, t->out, member_uri(m, ADDR_ROLE_BULK), WIRE_PASS_VOTE, buf_bytes(&out),
                  /* correlation= */ 0);
    buf_deinit(&out);
}

/* Sends the request over this member's link, or relays it through a member that has one. */
static void ask(struct bridges *b, struct context *c, struct turn *t, struct bytes bridge,
                const struct bridge_vote *asks)
{
    const struct bridge_link *up = bridge_links_up(b->links, bridge);
    struct buf out = {0};
    struct ulid carrier;

    bridge_vote_encode(&out, asks);
    if (up)
        bridge_link_send(t, up, WIRE_BRIDGE_VOTE, &out);
    else if (bridge_state_carrier(t, c->catalog.members, bridge, &c->self, &carrier))
        pass_on(c, t, &carrier, &(struct pass_vote){.bridge = bridge, .payload = buf_bytes(&out)});
    buf_deinit(&out);
}

void ballot_asked(struct bridges *b, struct context *c, struct turn *t,
                  const struct bridge_link *from, struct bytes payload)
{
    struct arena mem = {0};
    struct bridge_vote asks;
    struct wire_error err;
    struct buf out = {0};

    if (!bridge_vote_decode(&asks, payload, &mem, &err)) {
        const struct lease_known *is = given(c, &asks.vote);
        struct bridge_vote_told says = {.vote = asks.vote, .asker = asks.node};

        if (!asks.tests && !has(is, &from->cluster, &asks) &&
            may_have(is, t, &from->cluster, asks.epoch))
            give(b, c, t, &asks.vote, &from->cluster, &asks);
        if (is) {
            says.cluster = is->row.node;
            says.node = is->row.instance;
            says.epoch = is->row.fence;
            says.asked_us = is->row.asked_us;
        }
        bridge_vote_told_encode(&out, &says);
        bridge_link_send(t, from, WIRE_BRIDGE_VOTE_TOLD, &out);
    }
    buf_deinit(&out);
    arena_deinit(&mem);
}

static void take_answer(struct bridges *b, struct turn *t, const struct ulid *self,
                        const struct ulid *voter, const struct bridge_vote_told *says)
{
    struct arena mem = {0};
    struct row row = {0};
    struct bridge with;
    struct realm of;

    while (realm_rows_next(t->state, &row, &of, &mem)) {
        if (!bridge_rows_find(t, of.row.bridge, &with, &mem))
            continue;
        struct ulid vote = vote_of(t, of.name, &with.row.cluster);
        struct ballots *v =
            ulid_equal(&vote, &says->vote) ? realms_ballot(&b->realms, of.name) : NULL;

        if (!v)
            continue;
        enum ballot_of i = ulid_equal(voter, &with.row.cluster) ? BALLOT_OTHER : BALLOT_THIRD;
        bool own = ulid_equal(&says->cluster, &t->post->cluster);

        v->of[i].heard_us = t->boot_us;
        if (own && ulid_equal(&says->node, self)) {
            v->of[i].given_us = says->asked_us;
            v->of[i].epoch = says->epoch;
        }
        if (!own && says->epoch > v->highest)
            v->highest = says->epoch;
        b->fresh = true;
    }
    arena_deinit(&mem);
}

void ballot_told(struct bridges *b, struct context *c, struct turn *t, const struct ulid *voter,
                 struct bytes payload)
{
    struct arena mem = {0};
    struct bridge_vote_told says;
    struct wire_error err;

    if (bridge_vote_told_decode(&says, payload, &mem, &err))
        ;
    else if (ulid_equal(&says.asker, &c->self))
        take_answer(b, t, &c->self, voter, &says);
    else
        pass_on(c, t, &says.asker, &(struct pass_vote){.voter = *voter, .payload = payload});
    arena_deinit(&mem);
}

void ballot_passed(struct bridges *b, struct context *c, struct turn *t, struct bytes payload)
{
    struct arena mem = {0};
    struct pass_vote says;
    struct wire_error err;
    struct buf out = {0};

    if (!b->links || pass_vote_decode(&says, payload, &mem, &err)) {
        arena_deinit(&mem);
        return;
    }
    const struct bridge_link *up = says.bridge.len ? bridge_links_up(b->links, says.bridge) : NULL;

    buf_append(&out, says.payload.data, says.payload.len);
    if (up)
        bridge_link_send(t, up, WIRE_BRIDGE_VOTE, &out);
    else if (!says.bridge.len)
        ballot_told(b, c, t, &says.voter, says.payload);
    buf_deinit(&out);
    arena_deinit(&mem);
}

/* ---- election ---- */

struct poll { /* the arguments of one ballot_settle() */
    struct ballots *v;
    struct bridges *b;
    struct context *c;
    struct turn *t;
    struct realm *of;
    struct ulid vote, other; /* ids of the vote and of the realm's other cluster */
};

static struct bridge_vote question(const struct poll *p, uint64_t epoch)
{
    return (struct bridge_vote){
        .vote = p->vote, .epoch = epoch, .node = p->c->self, .asked_us = p->v->round_us};
}

/* Returns whether the requests must be sent now, and records the send. Starts a new round every BALLOT_RENEW. */
static bool is_due(const struct poll *p)
{
    struct ballots *v = p->v;

    if (!v->round_us || p->t->boot_us >= v->round_us + BALLOT_RENEW) {
        v->round_us = v->asked_us = p->t->boot_us;
        return true;
    }
    if (p->t->boot_us < v->asked_us + BALLOT_AGAIN)
        return false;
    v->asked_us = p->t->boot_us;
    return true;
}

static void note_own(const struct poll *p, const struct bridge_vote *asks)
{
    if (has(given(p->c, &p->vote), &p->t->post->cluster, asks)) {
        p->v->of[BALLOT_SELF].given_us = asks->asked_us;
        p->v->of[BALLOT_SELF].epoch = asks->epoch;
    }
}

/* Until when this cluster holds two of the three votes; 0 if it never got two. */
static kith_time until(const struct ballots *v)
{
    kith_time a = v->of[0].given_us, b = v->of[1].given_us, c = v->of[2].given_us;
    kith_time least = kith_time_min(a, kith_time_min(b, c));
    kith_time most = a > b ? (a > c ? a : c) : b > c ? b : c, second = a + b + c - least - most;

    return second ? second + BALLOT_TERM : 0;
}

/* Probes both other clusters, and arms the realm when both have responded recently. */
static kith_time arm(const struct poll *p)
{
    struct bridge_vote asks = question(p, p->of->row.epoch);
    struct ballots *v = p->v;
    bool both = true;

    asks.tests = true;
    for (enum ballot_of i = BALLOT_OTHER; i < BALLOTS; i++)
        both = both && v->of[i].heard_us && p->t->boot_us < v->of[i].heard_us + BALLOT_RENEW;
    if (both) {
        p->of->row.armed = true;
        v->round_us = 0;
        v->until_us = p->t->boot_us + BALLOT_TERM;
        effect_log(p->t->out, LOG_INFO_,
                   "realm " BYTES_FMT ": three clusters vote on which one is active",
                   BYTES_ARG(p->of->name));
        return p->t->now_us;
    }
    if (is_due(p)) {
        ask(p->b, p->c, p->t, p->of->row.bridge, &asks);
        ask(p->b, p->c, p->t, p->of->row.third, &asks);
    }
    return p->t->now_us + BALLOT_AGAIN;
}

static void note_lapse(const struct poll *p)
{
    bool lapsed = p->t->boot_us >= p->v->until_us;

    if (lapsed != p->of->row.lapsed)
        effect_log(p->t->out, lapsed ? LOG_WARN_ : LOG_INFO_, "realm " BYTES_FMT ": %s",
                   BYTES_ARG(p->of->name),
                   lapsed ? "stopped, since neither of the other clusters votes for this one"
                          : "this cluster has a majority of the votes");
    p->of->row.lapsed = lapsed;
}

/* In the active cluster: renews the votes, and marks the realm as lapsed without a majority. */
static kith_time hold(const struct poll *p, bool handed)
{
    struct realm_row *r = &p->of->row;
    struct ballots *v = p->v;

    if (!v->until_us)
        v->until_us = p->t->boot_us + (r->waits ? 0 : BALLOT_TAKES);
    if (v->highest >= r->epoch && p->t->boot_us < v->until_us && !r->yields && !r->waits)
        r->epoch = v->highest + 1; /* overtake the epoch of a candidate that lost */
    bool due = is_due(p);
    struct bridge_vote asks = question(p, r->epoch);
    const struct lease_known *own = given(p->c, &p->vote);

    if (due) {
        if (!has(own, &p->t->post->cluster, &asks) &&
            (handed || may_have(own, p->t, &p->t->post->cluster, asks.epoch)))
            give(p->b, p->c, p->t, &p->vote, &p->t->post->cluster, &asks);
        ask(p->b, p->c, p->t, r->bridge, &asks);
        ask(p->b, p->c, p->t, r->third, &asks);
    }
    note_own(p, &asks);
    if (until(v) > v->until_us)
        v->until_us = until(v);
    note_lapse(p);
    kith_time left_us = v->until_us - p->t->boot_us;

    return p->t->now_us + (left_us > 0 ? kith_time_min(left_us, BALLOT_AGAIN) : BALLOT_AGAIN);
}

/* In the standby: becomes a candidate once the lease of its own vote has expired, which means that the holder is
 * down or partitioned. */
static kith_time stand(const struct poll *p)
{
    const struct lease_known *own = given(p->c, &p->vote);
    struct realm_row *r = &p->of->row;
    struct ballots *v = p->v;

    if (own && ulid_equal(&own->row.node, &p->t->post->cluster) && r->epoch > own->row.fence) {
        /* After a planned handover, transfer this cluster's vote to the new active cluster. */
        give(p->b, p->c, p->t, &p->vote, &p->other,
             &(struct bridge_vote){.epoch = r->epoch, .asked_us = p->t->boot_us});
        return p->t->now_us + BALLOT_AGAIN;
    }
    if (!own || !r->whole || r->kept || !is_free(own, p->t)) {
        v->round_us = 0;
        return own ? kith_time_min(lease_over_us(own), p->t->now_us + BALLOT_RENEW) : KITH_NEVER;
    }
    uint64_t epoch = r->epoch > own->row.fence ? r->epoch : own->row.fence;

    epoch = (epoch > v->highest ? epoch : v->highest) + 1;
    bool due = is_due(p);
    struct bridge_vote asks = question(p, epoch);

    if (due)
        ask(p->b, p->c, p->t, r->third, &asks);
    if (v->of[BALLOT_THIRD].given_us == v->round_us && v->of[BALLOT_THIRD].epoch == epoch && due)
        give(p->b, p->c, p->t, &p->vote, &p->t->post->cluster, &asks);
    return p->t->now_us + BALLOT_AGAIN;
}

/* A candidate wins with the third cluster's vote and its own, for the same round and epoch. */
static bool has_won(const struct poll *p)
{
    const struct lease_known *own = given(p->c, &p->vote);
    struct ballots *v = p->v;

    return own && v->round_us && ulid_equal(&own->row.node, &p->t->post->cluster) &&
           ulid_equal(&own->row.instance, &p->c->self) && own->row.asked_us == v->round_us &&
           own->row.fence > p->of->row.epoch && v->of[BALLOT_THIRD].given_us == v->round_us &&
           v->of[BALLOT_THIRD].epoch == own->row.fence;
}

kith_time ballot_settle(struct ballots *v, struct bridges *b, struct context *c, struct turn *t,
                        struct realm *of, const struct bridge *with, bool handed)
{
    struct poll p = {.v = v, .b = b, .c = c, .t = t, .of = of, .other = with->row.cluster};

    if (!of->row.third.len || !of->row.epoch)
        return KITH_NEVER;
    if (t->boot_us >= v->seen_us + BALLOT_GAP)
        *v = (struct ballots){0};
    v->seen_us = t->boot_us;
    p.vote = vote_of(t, of->name, &with->row.cluster);
    if (of->row.active)
        return of->row.armed ? hold(&p, handed) : arm(&p);
    if (!of->row.armed)
        return KITH_NEVER;
    if (!has_won(&p))
        return stand(&p);
    realm_seize(&of->row, t);
    of->row.epoch = given(c, &p.vote)->row.fence;
    v->of[BALLOT_SELF] = v->of[BALLOT_THIRD];
    v->until_us = v->round_us + BALLOT_TERM;
    effect_log(t->out, LOG_WARN_,
               "realm " BYTES_FMT ": " BYTES_FMT " is down or partitioned, this cluster takes over",
               BYTES_ARG(of->name), BYTES_ARG(of->row.bridge));
    return t->now_us;
}
