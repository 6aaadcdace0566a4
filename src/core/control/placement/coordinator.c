#include "core/control/placement/coordinator.h"

#include "core/control/catalog/stalled_nodes.h"
#include "core/control/placement/ranking.h"

/* Other hosts consider this one dead, and decide without it until it is alive again. */
static bool is_declared_dead(const struct catalog *c)
{
    const struct member *self = members_get(c->members, &c->self);

    return self && self->state == MEMBER_STATE_DEAD && members_alive_count(c->members) > 0;
}

/* Whether the node may be a coordinator. */
static bool is_eligible(const struct catalog *c, const struct ulid *node)
{
    return node_is_alive(c, node) && !stalled_nodes_has(&c->stalled_nodes, c->members, node) &&
           !(ulid_equal(node, &c->self) && is_declared_dead(c));
}

static uint64_t score_of(const struct ulid *service, const struct member *m)
{
    return rendezvous_score(service, &m->id, rendezvous_weight(m));
}

static bool is_among(const struct ulid *node, const struct ulid *all, uint32_t n)
{
    while (n > 0 && !ulid_equal(node, &all[n - 1]))
        n--;
    return n > 0;
}

struct election { /* the highest score so far; the first candidate wins a tie */
    uint64_t best;
    bool found;
};

static void consider_candidate(struct election *e, const struct member *m, uint64_t score,
                               struct ulid *ret)
{
    if (e->found && score <= e->best)
        return;
    *e = (struct election){score, true};
    *ret = m->id;
}

bool coordinator_find_next(const struct catalog *c, const struct ulid *service,
                           const struct ulid *lost, uint32_t lost_n, struct ulid *ret)
{
    struct election e = {0};

    for (const struct member *m = members_first(c->members); m; m = members_next(c->members, m)) {
        if (is_eligible(c, &m->id) && !is_among(&m->id, lost, lost_n))
            consider_candidate(&e, m, score_of(service, m), ret);
    }
    return e.found;
}

bool coordinator_find(const struct catalog *c, const struct ulid *service, struct ulid *ret)
{
    return coordinator_find_next(c, service, /* lost= */ NULL, /* lost_n= */ 0, ret);
}

/* Memoized score_of(). Casting away const is safe because the cache has no observable effect. */
static uint64_t score_of_voter(const struct catalog *c, uint32_t i, const struct ulid *service,
                               const struct member *m)
{
    struct voter_score *cached = (struct voter_score *)(uintptr_t)&c->voters.scores[i];
    uint32_t weight = rendezvous_weight(m);

    if (cached->weight != weight || !ulid_equal(&cached->election, service))
        *cached = (struct voter_score){.election = *service,
                                       .score = rendezvous_score(service, &m->id, weight),
                                       .weight = weight};
    return cached->score;
}

/* A host whose clock is ahead cannot propose (state_draft()), so it comes last. */
bool coordinator_find_voter(const struct catalog *c, const struct ulid *service, struct ulid *ret)
{
    struct election e = {0};

    if (!c->voters.version)
        return coordinator_find(c, service, ret);
    for (uint32_t i = 0; i < c->voters.n; i++) {
        const struct member *m = members_get(c->members, &c->voters.list[i].node);

        /* Skip hosts of an older version that returned after the voter set was created. They would propose without
         * the set, and every voter would reject that. */
        if (m && m->row && m->row->feature_level >= FEATURE_VOTERS && is_eligible(c, &m->id) &&
            voters_can_vote(c, &m->id))
            consider_candidate(
                &e, m, m->row->clock_offset_ms > 0 ? 0 : score_of_voter(c, i, service, m), ret);
    }
    return e.found;
}

bool coordinator_is_self(const struct catalog *c, const struct ulid *service)
{
    const struct member *self = members_get(c->members, &c->self);

    if (!self || !is_eligible(c, &self->id))
        return false;
    uint64_t own = score_of(service, self);
    bool before = true; /* the earlier member wins a tie */

    for (const struct member *m = members_first(c->members); m; m = members_next(c->members, m)) {
        if (m == self) {
            before = false;
            continue;
        }
        uint64_t score = score_of(service, m);

        if ((score > own || (score == own && before)) && is_eligible(c, &m->id))
            return false;
    }
    return true;
}
