#include "core/control/kv/paxos/voter_reconfig.h"

#include "core/control/common/context.h"
#include "core/control/kv/key_store.h"
#include "core/control/kv/kv_server.h"

#include <string.h>

/* ---- the first set ---- */

struct voter voter_from_member(const struct member *m)
{
    return (struct voter){
        .node = m->id, .reset_stamp = m->row->reset_stamp, .store_id = m->row->store_id};
}

/* The first set has all members that could vote so far; n 0: it cannot be formed yet. A founder that still waits
 * knows that only single hosts have decided anything, so it may omit members. */
static void plan_first_set(const struct context *c, struct voters *ret)
{
    bool is_founder = voters_start_stage(&c->catalog) == FIRST_START_MAY_FOUND;
    uint32_t alive = 0;

    ret->n = 0;
    for (const struct member *m = members_first(c->catalog.members);
         m && !(is_founder && ret->n == VOTERS_MAX); m = members_next(c->catalog.members, m)) {
        bool is_alive = m->state == MEMBER_STATE_ALIVE;

        if (!m->row || !voters_can_vote(&c->catalog, &m->id))
            continue;
        if (ret->n == VOTERS_MAX || (is_alive && m->row->feature_level < FEATURE_VOTERS)) {
            ret->n = 0;
            return;
        }
        ret->list[ret->n++] = voter_from_member(m);
        alive += is_alive;
    }
    if (alive < 2)
        ret->n = 0;
}

/* ---- the next set ---- */

struct down_voters { /* the voters that have been down for at least down_limit_us */
    uint32_t n, longest;
    kith_time since_us; /* of the voter at index `longest` */
    kith_time at_us;    /* when the next voter reaches that limit */
};

/* Returns 0 if the node is alive or restarting. */
static kith_time down_since_us(const struct context *c, const struct ulid *node)
{
    const struct member *m = members_get(c->catalog.members, node);

    if (!m) /* no longer a known member */
        return c->started_ms * KITH_MS;
    return m->state == MEMBER_STATE_ALIVE || m->restarting ? 0 : m->changed_wall_us;
}

static struct down_voters count_down_voters(const struct context *c, const struct turn *t,
                                            const struct voters *set, kith_time down_limit_us)
{
    struct down_voters ret = {.at_us = KITH_NEVER};

    for (uint32_t i = 0; i < set->n; i++) {
        kith_time since_us = down_since_us(c, &set->list[i].node);
        kith_time left_us = since_us + down_limit_us - t->wall_us;

        if (since_us && left_us > 0)
            ret.at_us = kith_time_min(ret.at_us, t->now_us + left_us);
        if (!since_us || left_us > 0)
            continue;
        if (!ret.n++ || since_us < ret.since_us) {
            ret.since_us = since_us;
            ret.longest = i;
        }
    }
    return ret;
}

struct candidate {
    const struct member *member; /* NULL: none */
    uint32_t min_responses;      /* voters that must respond; 0: a majority is enough */
};

/* Returns a live non-voter that can be added now. Lowers *at_us to when one may qualify. */
static struct candidate find_candidate(const struct context *c, const struct turn *t,
                                       const struct voters *set, kith_time down_limit_us,
                                       kith_time *at_us)
{
    /* In a set of one, the existing voter is never a majority of the enlarged set, so it needs an exception. */
    uint32_t needed = set->n == 1 ? 0 : (set->n + 1) / 2 + 1;
    bool immediately = quorum_of(&c->catalog).alive >= needed;

    for (const struct member *m = members_first(c->catalog.members); m;
         m = members_next(c->catalog.members, m)) {
        kith_time left_us = m->changed_wall_us + down_limit_us - t->wall_us;

        if (m->state != MEMBER_STATE_ALIVE || m->forgotten || !m->row || m->row->resigns ||
            m->row->feature_level < FEATURE_VOTERS || voters_find(set, &m->id) < set->n)
            continue;
        if (immediately || left_us <= 0)
            return (struct candidate){.member = m, .min_responses = left_us > 0 ? needed : 0};
        *at_us = kith_time_min(*at_us, t->now_us + left_us);
    }
    return (struct candidate){0};
}

static bool is_resigning(const struct context *c, const struct ulid *node)
{
    const struct member *m = members_get(c->catalog.members, node);

    return m && m->row && m->row->resigns;
}

/* Returns the index of a voter that will never vote again, else of one that resigns, else set->n. */
static uint32_t find_departed_voter(const struct context *c, const struct voters *set)
{
    uint32_t resigning = set->n;

    for (uint32_t i = 0; i < set->n; i++) {
        if (!voters_can_vote(&c->catalog, &set->list[i].node))
            return i;
        if (is_resigning(c, &set->list[i].node))
            resigning = i;
    }
    return resigning;
}

/* Computes v->next: the current set with one voter added or removed. */
static void plan_next_set(struct voter_reconfig *v, const struct context *c, const struct turn *t)
{
    kith_time down_limit_us = v->down_limit_us ? v->down_limit_us : VOTER_DOWN_LIMIT;
    struct voters *ret = &v->next;

    ret->n = c->catalog.voters.n;
    memcpy(ret->list, c->catalog.voters.list, ret->n * sizeof(*ret->list));
    uint32_t gone = find_departed_voter(c, ret);

    if (gone < ret->n && ret->n > 1) {
        ret->list[gone] = ret->list[--ret->n];
        return;
    }
    struct down_voters down = count_down_voters(c, t, ret, down_limit_us);
    struct candidate candidate = find_candidate(c, t, ret, down_limit_us, &down.at_us);
    const struct member *m = candidate.member;
    bool full = ret->n == VOTERS_MAX;

    if (m && !full) {
        ret->list[ret->n++] = voter_from_member(m);
        v->min_responses = candidate.min_responses;
    } else if (down.n > 0 && (down.n > 1 || ret->n % 2 == 0 || (m && full))) {
        ret->list[down.longest] = ret->list[--ret->n];
    } else {
        ret->n = 0;
        v->replan_at_us = down.at_us;
    }
}

/* The usual proposer may itself be waiting for the first set, so any host that has the cluster's keys and may decide
 * proposes that set. */
static bool should_propose(const struct context *c, const struct turn *t)
{
    if (ulid_is_zero(&t->post->cluster) || voters_start_stage(&c->catalog) == FIRST_START_WAITS)
        return false;
    return kv_server_is_proposer(c) ||
           (!c->catalog.voters.version && t->ring && !key32_is_zero(&t->ring->secret));
}

bool voter_reconfig_is_due(struct key_store *store, struct context *c, struct turn *t,
                           kith_time *at_us)
{
    struct voter_reconfig *v = &store->reconfig;

    if (!v->up_to_date || t->now_us >= v->replan_at_us ||
        v->next.version != c->catalog.voters.version) {
        if (!v->up_to_date) /* a member with equal digests may have lost its vote */
            memset(v->in_sync, 0, sizeof(v->in_sync));
        v->up_to_date = true;
        v->replan_at_us = KITH_NEVER;
        v->next = (struct voters){.version = c->catalog.voters.version};
        v->min_responses = 0;
        if (!should_propose(c, t))
            return false;
        if (c->catalog.voters.version)
            plan_next_set(v, c, t);
        else
            plan_first_set(c, &v->next);
        if (v->min_responses && t->now_us < v->paused_until_us)
            v->replan_at_us = v->paused_until_us;
    }
    *at_us = kith_time_min(*at_us, v->replan_at_us);
    if (v->next.n == 0 || v->replan_at_us != KITH_NEVER)
        return false;
    struct quorum q = quorum_of(&c->catalog);

    return q.alive > q.total / 2;
}

void voter_reconfig_poll_stage(struct key_store *store, struct context *c)
{
    enum first_start_stage stage = voters_start_stage(&c->catalog);

    if (stage == store->reconfig.stage)
        return;
    store->reconfig.stage = stage;
    store->reconfig.up_to_date = false;
    c->dirty = true;
}

kith_time voter_reconfig_poll_resign(struct key_store *store, const struct context *c,
                                     const struct turn *t)
{
    const struct voters *set = &c->catalog.voters;
    kith_time until_us = c->leaving_since_us + VOTER_RESIGN_TIMEOUT;
    bool listed = set->n > 1 && voters_find(set, &c->self) < set->n;

    /* If this host proposed its own removal, the others learn of the decision only from its last round. */
    store->reconfig.resigning = c->leaving && t->now_us < until_us && is_resigning(c, &c->self) &&
                                (listed || store->proposer.phase != PROPOSER_IDLE) &&
                                quorum_has_majority(quorum_of(&c->catalog));
    return store->reconfig.resigning ? until_us : KITH_NEVER;
}

/* ---- whether a majority has all decided rows ---- */

void digest_matches_add(struct digest_matches *count, const struct paxos_response *response)
{
    bool first = count->matches[0] == 0 && count->matches[STATE_DIGESTS - 1] == 0;

    if (response->digests_n != STATE_DIGESTS)
        return;
    if (first)
        memcpy(count->own, response->digests, sizeof(count->own));
    for (uint32_t i = 0; i < STATE_DIGESTS; i++)
        count->matches[i] += response->digests[i] == count->own[i];
}

static bool is_majority_in_sync(struct voter_reconfig *v, const struct digest_matches *count,
                                uint32_t needed)
{
    bool all = true;

    if (v->in_sync_set != v->next.version)
        memset(v->in_sync, 0, sizeof(v->in_sync));
    v->in_sync_set = v->next.version;
    for (uint32_t i = 0; i < STATE_DIGESTS; i++) {
        v->in_sync[i] = v->in_sync[i] || count->matches[i] >= needed;
        all = all && v->in_sync[i];
    }
    return all;
}

bool voter_reconfig_encode_set(struct key_store *store, struct context *c, struct turn *t,
                               const struct digest_matches *count, uint32_t needed,
                               struct arena *mem, struct bytes *ret)
{
    struct voter_reconfig *v = &store->reconfig;
    const struct voters *now = &c->catalog.voters;
    struct voters_row row = {
        .number = now->sequence + 1, .voters = v->next.list, .voters_n = v->next.n};
    struct buf value = {0}, record = {0};
    bool good =
        v->next.n > 0 && v->next.version == now->version && is_majority_in_sync(v, count, needed);

    if (good) {
        voters_row_encode(&value, &row);
        good = state_draft(t->state, TABLE_ID_VOTERS, bytes_str(VOTERS_KEY), buf_bytes(&value),
                           &record) == 0;
    }
    if (good)
        *ret = arena_bytes(mem, buf_bytes(&record));
    buf_deinit(&value);
    buf_deinit(&record);
    return good;
}
