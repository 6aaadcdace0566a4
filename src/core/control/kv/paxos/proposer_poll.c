#include "core/control/kv/paxos/proposer_poll.h"

#include "core/control/common/context.h"
#include "core/control/kv/key_store.h"
#include "lib/base/mem.h"

/* The number of this ballot's last value if a majority of the current set has committed it, so that voters need not
 * return it; otherwise 0. */
static uint64_t known_number(const struct proposer *k)
{
    bool settled = ballot_compare(&k->settled, &k->ballot) == 0 && k->settled_set == k->set;

    return settled ? k->settled_number : 0;
}

void proposer_poll(struct proposer *k, struct context *c, struct turn *t, struct keys_ask *ask)
{
    const struct voters *set = &c->catalog.voters;
    struct quorum q = quorum_of(&c->catalog);

    k->set = ask->set = set->stamp;
    if (k->set)
        ask->voters = state_get(t->state, TABLE_ID_VOTERS, bytes_str(VOTERS_KEY))->record;
    if (ask->phase == KEYS_PHASE_READ)
        ask->number = known_number(k);
    k->members_n = k->answered_n = k->refused_n = 0;
    k->known = q.known;
    k->all = k->changes && !k->set ? q.alive : 0;
    k->differ = false;
}

uint32_t proposer_needed(const struct proposer *k)
{
    return k->known / 2 + 1;
}

bool proposer_has_enough(const struct proposer *k)
{
    return k->answered_n >= proposer_needed(k) && k->answered_n >= k->all && !k->differ;
}

bool proposer_cannot_succeed(const struct proposer *k)
{
    return k->differ || (k->phase == PROPOSER_HOLD && k->known - k->refused_n < proposer_needed(k));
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
    struct proposer *k = &store->keeper;
    uint64_t before = effects_wait(t->out, k->token);
    /* Otherwise current voters may not be in this round's set. */
    bool same = k->set == c->catalog.voters.stamp;

    for (const struct member *m = members_first(c->catalog.members); m;
         m = members_next(c->catalog.members, m)) {
        struct bytes uri = member_uri(m, ADDR_ROLE_BULK);
        const struct proposer_member *asked = member_of(k, &m->id);

        if (ulid_equal(&m->id, &c->self) || m->state != MEMBER_STATE_ALIVE || !uri.len ||
            (asked ? asked->answered : !same || !voters_have(&c->catalog, &m->id)))
            continue;
        if (!asked) {
            k->members = mem_grow(k->members, k->members_n + 1, sizeof(*k->members));
            k->members[k->members_n++] = (struct proposer_member){.node = m->id};
        }
        post_send(t->post, t->out, uri, WIRE_KEYS_ASK, buf_bytes(&k->question), k->ask);
    }
    effects_wait(t->out, before);
    k->asked_us = t->now_us;
}

bool proposer_poll_hear(struct proposer *k, const struct incoming *in)
{
    struct proposer_member *m =
        in->envelope->correlation == k->ask ? member_of(k, &in->who.id) : NULL;
    bool first = m && !m->answered && k->phase != PROPOSER_IDLE;

    if (first)
        m->answered = true;
    return first;
}
