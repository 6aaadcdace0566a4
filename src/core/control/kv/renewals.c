#include "core/control/kv/renewals.h"

#include "core/control/catalog/service_status.h"
#include "core/control/common/context.h"
#include "core/control/kv/key_store.h"
#include "core/control/kv/paxos/proposer_decide.h"
#include "core/state/owners.h"
#include "lib/base/mem.h"
#include "lib/base/plant.h"

struct renewal {
    uint64_t number;
    struct ulid session;
    uint64_t route, correlation; /* of the request */
    bool forwarded;
    uint64_t set;        /* stamp of the voter set that is asked */
    struct ulid *voters; /* owned: the voters that have confirmed */
    uint32_t voters_n;
    kith_time ask_us, until_us;
};

void renewals_deinit(struct renewals *r)
{
    for (uint32_t i = 0; i < r->count; i++)
        mem_free(r->items[i].voters);
    mem_free(r->items);
}

bool renewals_are_confirmed(const struct context *c)
{
    return members_feature(c->catalog.members) >= FEATURE_RENEWALS && !PLANTED(PLANT_LOCAL_RENEWAL);
}

/* ---- a voter ---- */

static void follow_set(struct renewals *r, const struct context *c, const struct turn *t)
{
    if (r->started && r->set == c->catalog.voters.stamp)
        return;
    r->started = true;
    r->set = c->catalog.voters.stamp;
    r->set_us = t->now_us;
}

/* The index of sessions normally follows the rows only at the end of the step. */
static void merge_session(struct key_store *store, struct turn *t, struct bytes bytes)
{
    struct arena mem = {0};
    struct record record;
    struct wire_error err;

    if (record_decode(&record, bytes, &mem, &err) == 0 && record.table == TABLE_ID_SESSION) {
        (void)state_merge(t->state, bytes);
        const struct row *row = state_held(t->state, TABLE_ID_SESSION, record.key);

        if (row)
            session_places_row(&store->sessions.places, row);
    }
    arena_deinit(&mem);
}

/* Confirms that `node` may renew the session, unless this voter's rows show that it has ended or moved. A voter that
 * has accepted a proposed voter set abstains, because that set may already be in effect. */
static bool confirm(struct key_store *store, struct context *c, struct turn *t,
                    const struct ulid *session, const struct ulid *node, uint64_t set)
{
    struct session_group g = session_places_find(&store->sessions.places, session, &c->self);
    struct session_place *p = g.counts;

    if (set != c->catalog.voters.stamp || !voters_have(&c->catalog, &c->self) ||
        acceptor_holds_set(&store->holder) || !p || !ulid_equal(&p->node, node) ||
        !session_lives(c, node,
                       &(struct session_row){.ended = p->ended, .unwatched = p->unwatched}) ||
        session_takeover_is_void(&g))
        return false;
    p->confirmed_us = t->now_us;
    return true;
}

void renewals_receive_question(struct key_store *store, struct context *c, struct turn *t,
                               const struct incoming *in)
{
    struct confirm_renewal question;
    struct wire_error err;
    struct arena mem = {0};
    struct buf out = {0};

    if (confirm_renewal_decode(&question, in->payload, &mem, &err) == 0) {
        merge_session(store, t, question.record);
        if (confirm(store, c, t, &question.session, &in->who.id, question.set)) {
            renewal_confirmed_encode(&out, &(struct renewal_confirmed){0});
            turn_reply(t, in, WIRE_RENEWAL_CONFIRMED, buf_bytes(&out), state_unstored(t->state));
        }
    }
    buf_deinit(&out);
    arena_deinit(&mem);
}

static bool carries(const struct keys_ask *ask, const struct row *row)
{
    for (uint32_t i = 0; row && i < ask->records_n; i++) {
        if (bytes_equal(ask->records[i], row->record))
            return true;
    }
    return false;
}

/* If the request lacks the row that ends the session, other voters may not know of the end, and could still confirm
 * a renewal. */
static bool may_be_in_use(struct key_store *store, struct context *c, struct turn *t,
                          const struct keys_ask *ask, const struct ulid *session)
{
    struct session_group g = session_places_find(&store->sessions.places, session, &c->self);

    if (!g.counts || !g.counts->ended)
        return g.counts != NULL;
    bool all_store_the_end = carries(ask, sessions_find(store, c, t, session));

    for (struct session_place *p = g.first; p != g.next;
         p = TREE_NEXT(session_places, /* tree= */ NULL, p)) {
        kith_time since_us = store->renewals.set_us;

        since_us = p->confirmed_us > since_us ? p->confirmed_us : since_us;
        bool recent = g.counts->expired && t->now_us < since_us + p->ttl_ms * KITH_MS;

        if (!p->ended && (recent || !all_store_the_end))
            return true;
    }
    return false;
}

void renewals_check_ending(struct key_store *store, struct context *c, struct turn *t,
                           const struct keys_ask *ask, struct keys_told *ret, struct arena *mem)
{
    if (!ask->ending_n)
        return;
    struct ulid *kept = arena_array(mem, ask->ending_n, sizeof(*kept));

    follow_set(&store->renewals, c, t);
    for (uint32_t i = 0; i < ask->records_n; i++)
        merge_session(store, t, ask->records[i]);
    for (uint32_t i = 0; i < ask->ending_n; i++) {
        if (may_be_in_use(store, c, t, ask, &ask->ending[i]))
            kept[ret->kept_n++] = ask->ending[i];
    }
    ret->kept = kept;
}

/* ---- the host of the session ---- */

void renewals_begin(struct key_store *store, struct context *c, struct turn *t,
                    const struct incoming *in, bool forwarded, const struct ulid *session)
{
    struct renewals *r = &store->renewals;

    if (r->count == RENEWALS_MAX) {
        proposer_fail_one(t, in->route, in->envelope->correlation, forwarded, FAIL_CODE_BUSY,
                          "too many renewals wait for the voters: try again");
        return;
    }
    if (r->count == r->cap) {
        r->cap = r->cap ? 2 * r->cap : 4;
        r->items = mem_grow(r->items, r->cap, sizeof(*r->items));
    }
    r->last = r->last ? r->last + 1 : forwarding_first(t);
    r->items[r->count++] = (struct renewal){.number = r->last,
                                            .session = *session,
                                            .route = in->route,
                                            .correlation = in->envelope->correlation,
                                            .forwarded = forwarded,
                                            .set = c->catalog.voters.stamp,
                                            .until_us = t->now_us + RENEWALS_TIME};
    c->keys_dirty = true;
}

static bool has_confirmed(const struct renewal *one, const struct ulid *node)
{
    for (uint32_t i = 0; i < one->voters_n; i++) {
        if (ulid_equal(&one->voters[i], node))
            return true;
    }
    return false;
}

static void count(struct renewal *one, const struct ulid *node)
{
    if (has_confirmed(one, node))
        return;
    one->voters = mem_grow(one->voters, one->voters_n + 1, sizeof(*one->voters));
    one->voters[one->voters_n++] = *node;
}

void renewals_receive_answer(struct key_store *store, struct context *c, const struct incoming *in)
{
    for (uint32_t i = 0; i < store->renewals.count; i++) {
        struct renewal *one = &store->renewals.items[i];

        if (one->number == in->envelope->correlation && voters_have(&c->catalog, &in->who.id)) {
            count(one, &in->who.id);
            c->keys_dirty = true;
        }
    }
}

static struct session_place *own_place(struct key_store *store, const struct context *c,
                                       const struct ulid *session)
{
    return session_places_find(&store->sessions.places, session, &c->self).own;
}

void renewals_prove(struct key_store *store, const struct context *c, const struct ulid *session)
{
    struct session_place *own = own_place(store, c, session);

    if (own)
        own->proven_set = c->catalog.voters.stamp;
}

static bool is_confirmed(struct key_store *store, const struct context *c,
                         const struct renewal *one)
{
    const struct session_place *own = own_place(store, c, &one->session);
    struct quorum q = quorum_of(&c->catalog);
    bool half_suffices = own && own->proven_set == one->set;

    return !q.waits && q.known > 0 && 2 * one->voters_n + half_suffices > q.known;
}

static void ask(struct key_store *store, struct context *c, struct turn *t, struct renewal *one)
{
    struct buf payload = {0};

    one->ask_us = t->now_us + RENEWALS_RETRY;
    struct session_place *own = own_place(store, c, &one->session);

    if (own) /* even on a non-voter, which must keep its row just as long (orphans.c) */
        own->confirmed_us = t->now_us;
    if (confirm(store, c, t, &one->session, &c->self, one->set))
        count(one, &c->self);
    if (is_confirmed(store, c, one))
        return;
    owners_sign(t->state);
    const struct row *row = sessions_find(store, c, t, &one->session);
    uint64_t before = effects_wait(t->out, state_row_token(t->state, row));

    confirm_renewal_encode(
        &payload,
        &(struct confirm_renewal){.session = one->session, .record = row->record, .set = one->set});
    for (const struct member *m = members_first(c->catalog.members); m;
         m = members_next(c->catalog.members, m)) {
        struct bytes uri = member_uri(m, ADDR_ROLE_BULK);

        if (m->state == MEMBER_STATE_ALIVE && uri.len && !ulid_equal(&m->id, &c->self) &&
            voters_have(&c->catalog, &m->id) && !has_confirmed(one, &m->id))
            post_send(t->post, t->out, uri, WIRE_CONFIRM_RENEWAL, buf_bytes(&payload), one->number);
    }
    effects_wait(t->out, before);
    buf_deinit(&payload);
}

/* Confirmations by different voter sets do not add up. A new number makes late responses recognizable. */
static void restart(struct renewals *r, const struct context *c, struct renewal *one)
{
    one->number = ++r->last;
    one->set = c->catalog.voters.stamp;
    one->voters_n = 0;
    one->ask_us = 0;
}

/* Returns true once the request has been answered. */
static bool advance(struct key_store *store, struct context *c, struct turn *t, struct renewal *one)
{
    struct envelope envelope = {.correlation = one->correlation};
    struct incoming in = {.envelope = &envelope, .route = one->route};
    struct arena mem = {0};
    struct session_row row;
    struct ulid node;
    bool lives = sessions_read(store, c, t, &one->session, &node, &row, &mem) &&
                 session_lives(c, &node, &row);
    bool own = lives && ulid_equal(&node, &c->self), answered = true;

    if (one->set != c->catalog.voters.stamp)
        restart(&store->renewals, c, one);
    if (own && t->now_us >= one->ask_us)
        ask(store, c, t, one);
    bool confirmed = own && is_confirmed(store, c, one);

    if (confirmed)
        renewals_prove(store, c, &one->session);
    if (confirmed && !ulid_is_zero(&row.taken_from)) { /* the replaced row can be deleted now */
        row.taken_from = (struct ulid){0};
        (void)sessions_write(store, c, t, &one->session, &row);
    }
    if (!own)
        proposer_fail_one(t, one->route, one->correlation, one->forwarded,
                          lives ? FAIL_CODE_NOT_READY : FAIL_CODE_NOT_FOUND,
                          lives ? "another host has taken the session over: try again"
                                : "there is no such session: it has ended");
    else if (confirmed)
        sessions_tell(store, c, t, &in, one->forwarded, &one->session, &row);
    else if (t->now_us >= one->until_us)
        proposer_fail_one(
            t, one->route, one->correlation, one->forwarded, FAIL_CODE_NO_MAJORITY,
            "too few voters confirmed the renewal, and the others may have ended the session: try again, or use another host");
    else
        answered = false;
    arena_deinit(&mem);
    return answered;
}

kith_time renewals_settle(struct key_store *store, struct context *c, struct turn *t)
{
    struct renewals *r = &store->renewals;
    kith_time at_us = KITH_NEVER;
    uint32_t kept = 0;

    follow_set(r, c, t);
    for (uint32_t i = 0; i < r->count; i++) {
        struct renewal *one = &r->items[i];

        if (advance(store, c, t, one)) {
            mem_free(one->voters);
            continue;
        }
        at_us = kith_time_min(at_us, kith_time_min(one->ask_us, one->until_us));
        r->items[kept++] = *one;
    }
    r->count = kept;
    return at_us;
}
