#include "core/control/kv/paxos/proposer_poll.h"

#include "core/control/common/context.h"
#include "core/control/kv/key_store.h"
#include "lib/base/mem.h"

/* The number of this ballot's last value if a majority of the current set has committed it, so that voters need not
 * return it; otherwise 0. */
static uint64_t last_committed_seq(const struct proposer *p)
{
    bool settled =
        ballot_compare(&p->committed, &p->ballot) == 0 && p->committed_set == p->voter_set;

    return settled ? p->committed_seq : 0;
}

void proposer_poll_begin(struct proposer *p, struct context *c, struct turn *t,
                         struct keys_ask *request)
{
    const struct voters *set = &c->catalog.voters;
    struct quorum q = quorum_of(&c->catalog);

    p->voter_set = request->set = set->stamp;
    if (p->voter_set)
        request->voters = state_get(t->state, TABLE_ID_VOTERS, bytes_str(VOTERS_KEY))->record;
    if (request->phase == KEYS_PHASE_READ)
        request->number = last_committed_seq(p);
    p->members_n = p->answered_n = p->refused_n = 0;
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
    return p->answered_n >= proposer_quorum_size(p) && p->answered_n >= p->min_responses &&
           !p->members_differ;
}

bool proposer_cannot_succeed(const struct proposer *p)
{
    return p->members_differ ||
           (p->phase == PROPOSER_ACCEPT && p->voters_n - p->refused_n < proposer_quorum_size(p));
}

static struct proposer_member *member_of(struct proposer *p, const struct ulid *node)
{
    for (uint32_t i = 0; i < p->members_n; i++) {
        if (ulid_equal(&p->members[i].node, node))
            return &p->members[i];
    }
    return NULL;
}

void proposer_poll_send(struct key_store *store, struct context *c, struct turn *t)
{
    struct proposer *p = &store->proposer;
    uint64_t before = effects_wait(t->out, p->token);
    /* If the voter set has changed during the round, add no recipients: they may not be in this round's set. */
    bool same_set = p->voter_set == c->catalog.voters.stamp;

    for (const struct member *m = members_first(c->catalog.members); m;
         m = members_next(c->catalog.members, m)) {
        struct bytes uri = member_uri(m, ADDR_ROLE_BULK);
        const struct proposer_member *asked = member_of(p, &m->id);

        if (ulid_equal(&m->id, &c->self) || m->state != MEMBER_STATE_ALIVE || !uri.len ||
            (asked ? asked->answered : !same_set || !voters_can_vote(&c->catalog, &m->id)))
            continue;
        if (!asked) {
            p->members = mem_grow(p->members, p->members_n + 1, sizeof(*p->members));
            p->members[p->members_n++] = (struct proposer_member){.node = m->id};
        }
        post_send(t->post, t->out, uri, WIRE_KEYS_ASK, buf_bytes(&p->request), p->correlation);
    }
    effects_wait(t->out, before);
    p->sent_us = t->now_us;
}

bool proposer_poll_record(struct proposer *p, const struct incoming *in)
{
    struct proposer_member *m =
        in->envelope->correlation == p->correlation ? member_of(p, &in->who.id) : NULL;
    bool first = m && !m->answered && p->phase != PROPOSER_IDLE;

    if (first)
        m->answered = true;
    return first;
}
