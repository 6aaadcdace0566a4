#include "core/control/kv/paxos/proposer_poll.h"

#include "core/control/common/context.h"
#include "core/control/kv/key_store.h"
#include "lib/base/mem.h"

/* The number of this ballot's last value if a majority of the current set has committed it, so that voters need not
 * return it; otherwise 0. */
static uint64_t last_committed_seq(const struct proposer *p)
{
    bool is_committed =
        ballot_compare(&p->committed, &p->ballot) == 0 && p->committed_set == p->voter_set;

    return is_committed ? p->committed_seq : 0;
}

void proposer_poll_begin(struct proposer *p, struct context *c, struct turn *t,
                         struct paxos_request *request)
{
    const struct voters *set = &c->catalog.voters;
    struct quorum q = quorum_of(&c->catalog);

    p->voter_set = request->voter_set = set->version;
    if (p->voter_set)
        request->voters = state_get(t->state, TABLE_ID_VOTERS, bytes_str(VOTERS_KEY))->record;
    if (request->phase == KEYS_PHASE_PREPARE)
        request->number = last_committed_seq(p);
    p->polled_n = p->acks_n = p->refused_n = 0;
    p->voters_n = q.total;
    p->min_responses = p->changes_voters && !p->voter_set ? q.alive : 0;
    p->members_differ = false;
}

uint32_t proposer_quorum_size(const struct proposer *p)
{
    return p->voters_n / 2 + 1;
}

bool proposer_has_quorum(const struct proposer *p)
{
    return p->acks_n >= proposer_quorum_size(p) && p->acks_n >= p->min_responses &&
           !p->members_differ;
}

bool proposer_cannot_succeed(const struct proposer *p)
{
    return p->members_differ ||
           (p->phase == PROPOSER_ACCEPT && p->voters_n - p->refused_n < proposer_quorum_size(p));
}

static struct polled_voter *find_polled_voter(struct proposer *p, const struct ulid *node)
{
    for (uint32_t i = 0; i < p->polled_n; i++) {
        if (ulid_equal(&p->polled[i].node, node))
            return &p->polled[i];
    }
    return NULL;
}

void proposer_poll_send(struct key_store *store, struct context *c, struct turn *t)
{
    struct proposer *p = &store->proposer;
    uint64_t before = effects_wait(t->out, p->disk_token);
    /* If the voter set has changed during the round, add no recipients: they may not be in this round's set. */
    bool same_set = p->voter_set == c->catalog.voters.version;

    for (const struct member *m = members_first(c->catalog.members); m;
         m = members_next(c->catalog.members, m)) {
        struct bytes uri = member_uri(m, ADDR_ROLE_BULK);
        const struct polled_voter *asked = find_polled_voter(p, &m->id);

        if (ulid_equal(&m->id, &c->self) || m->state != MEMBER_STATE_ALIVE || !uri.len ||
            (asked ? asked->responded : !same_set || !voters_can_vote(&c->catalog, &m->id)))
            continue;
        if (!asked) {
            p->polled = mem_grow(p->polled, p->polled_n + 1, sizeof(*p->polled));
            p->polled[p->polled_n++] = (struct polled_voter){.node = m->id};
        }
        post_send(t->post, t->out, uri, WIRE_PAXOS_REQUEST, buf_bytes(&p->request), p->correlation);
    }
    effects_wait(t->out, before);
    p->sent_us = t->now_us;
}

bool proposer_poll_record(struct proposer *p, const struct incoming *in)
{
    struct polled_voter *m =
        in->envelope->correlation == p->correlation ? find_polled_voter(p, &in->who.id) : NULL;
    bool first = m && !m->responded && p->phase != PROPOSER_IDLE;

    if (first)
        m->responded = true;
    return first;
}
