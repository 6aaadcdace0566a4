#include "core/control/kv/paxos/proposer_poll.h"

#include "core/control/common/context.h"
#include "core/control/kv/key_store.h"
#include "lib/base/mem.h"

/* The number of this ballot's last value if a majority of the current set has committed it, so that voters need not
 * return it; otherwise 0. */
static uint64_t known_number(const struct proposer *k)
{
    bool settled = ballot_compare(&k->committed, &k->ballot) == 0 && k->committed_set == k->set;

    return settled ? k->committed_number : 0;
}

void proposer_poll_begin(struct proposer *k, struct context *c, struct turn *t,
                         struct keys_ask *request)
{
    const struct voters *set = &c->catalog.voters;
    struct quorum q = quorum_of(&c->catalog);

    k->set = request->set = set->stamp;
    if (k->set)
        request->voters = state_get(t->state, TABLE_ID_VOTERS, bytes_str(VOTERS_KEY))->record;
    if (request->phase == KEYS_PHASE_READ)
        request->number = known_number(k);
    k->members_n = k->answered_n = k->refused_n = 0;
    k->voters_n = q.known;
    k->min_responses = k->changes_voters && !k->set ? q.alive : 0;
    k->members_differ = false;
}

uint32_t proposer_needed(const struct proposer *k)
{
    return k->voters_n / 2 + 1;
}

bool proposer_has_enough(const struct proposer *k)
{
    return k->answered_n >= proposer_needed(k) && k->answered_n >= k->min_responses &&
           !k->members_differ;
}

bool proposer_cannot_succeed(const struct proposer *k)
{
    return k->members_differ ||
           (k->phase == PROPOSER_ACCEPT && k->voters_n - k->refused_n < proposer_needed(k));
}

static struct proposer_member *member_of(struct proposer *k, const struct ulid *node)
{
    for (uint32_t i = 0; i < k->members_n; i++) {
        if (ulid_equal(&k->members[i].node, node))
            return &k->members[i];
    }
    return NULL;
}

void proposer_poll_send(struct key_store *store, struct context *c, struct turn *t)
{
    struct proposer *k = &store->proposer;
    uint64_t before = effects_wait(t->out, k->token);
    /* If the voter set has changed during the round, add no recipients: they may not be in this round's set. */
    bool same = k->set == c->catalog.voters.stamp;

    for (const struct member *m = members_first(c->catalog.members); m;
         m = members_next(c->catalog.members, m)) {
        struct bytes uri = member_uri(m, ADDR_ROLE_BULK);
        const struct proposer_member *asked = member_of(k, &m->id);

        if (ulid_equal(&m->id, &c->self) || m->state != MEMBER_STATE_ALIVE || !uri.len ||
            (asked ? asked->answered : !same || !voters_can_vote(&c->catalog, &m->id)))
            continue;
        if (!asked) {
            k->members = mem_grow(k->members, k->members_n + 1, sizeof(*k->members));
            k->members[k->members_n++] = (struct proposer_member){.node = m->id};
        }
        post_send(t->post, t->out, uri, WIRE_KEYS_ASK, buf_bytes(&k->request), k->correlation);
    }
    effects_wait(t->out, before);
    k->asked_us = t->now_us;
}

bool proposer_poll_record(struct proposer *k, const struct incoming *in)
{
    struct proposer_member *m =
        in->envelope->correlation == k->correlation ? member_of(k, &in->who.id) : NULL;
    bool first = m && !m->answered && k->phase != PROPOSER_IDLE;

    if (first)
        m->answered = true;
    return first;
}
