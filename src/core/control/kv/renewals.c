#include "core/control/kv/renewals.h"

#include "core/control/catalog/service_status.h"
#include "core/control/common/context.h"
#include "core/control/kv/key_store.h"
#include "core/control/kv/paxos/proposer_batch.h"
#include "core/state/owners.h"
#include "lib/base/mem.h"
#include "lib/base/plant.h"

struct renewal {
    uint64_t id;
    struct ulid session;
    uint64_t route, correlation; /* of the request */
    bool forwarded;
    uint64_t voter_set;  /* stamp of the voter set that is asked */
    struct ulid *voters; /* owned: the voters that have confirmed */
    uint32_t voters_n;
    kith_time next_send_us, deadline_us;
};

void renewals_deinit(struct renewals *r)
{
    for (uint32_t i = 0; i < r->count; i++)
        mem_free(r->items[i].voters);
    mem_free(r->items);
}

bool renewals_need_quorum(const struct context *c)
{
    return members_feature_level(c->catalog.members) >= FEATURE_RENEWALS &&
           !PLANTED(PLANT_LOCAL_RENEWAL);
}

/* ---- a voter ---- */

static void track_voter_set(struct renewals *r, const struct context *c, const struct turn *t)
{
    if (r->started && r->voter_set == c->catalog.voters.version)
        return;
    r->started = true;
    r->voter_set = c->catalog.voters.version;
    r->set_since_us = t->now_us;
}

/* Merges a session record and indexes it immediately. The index is normally updated only at the end of the step. */
static void merge_session(struct key_store *store, struct turn *t, struct bytes bytes)
{
    struct arena mem = {0};
    struct record record;
    struct wire_error err;

    if (record_decode(&record, bytes, &mem, &err) == 0 && record.table == TABLE_ID_SESSION) {
        (void)state_merge(t->state, bytes);
        const struct row *row = state_get_any(t->state, TABLE_ID_SESSION, record.key);

        if (row)
            session_index_on_row(&store->sessions.index, row);
    }
    arena_deinit(&mem);
}

/* Confirms that `node` may renew the session, unless this voter's rows show that it has ended or moved. A voter that
 * has accepted a proposed voter set abstains, because that set may already be in effect. */
static bool confirm_as_voter(struct key_store *store, struct context *c, struct turn *t,
                             const struct ulid *session, const struct ulid *node, uint64_t set)
{
    struct session_group g = session_index_find(&store->sessions.index, session, &c->self);
    struct session_entry *p = g.winner;

    if (set != c->catalog.voters.version || !voters_can_vote(&c->catalog, &c->self) ||
        acceptor_has_pending_set(&store->acceptor) || !p || !ulid_equal(&p->node, node) ||
        !session_is_alive(
            c, node, &(struct session_row){.ended = p->ended, .survives_host = p->unwatched}) ||
        session_takeover_is_void(&g))
        return false;
    p->confirmed_us = t->now_us;
    return true;
}

void renewals_on_request(struct key_store *store, struct context *c, struct turn *t,
                         const struct incoming *in)
{
    struct confirm_renewal request;
    struct wire_error err;
    struct arena mem = {0};
    struct buf out = {0};

    if (confirm_renewal_decode(&request, in->payload, &mem, &err) == 0) {
        merge_session(store, t, request.record);
        if (confirm_as_voter(store, c, t, &request.session, &in->who.id, request.voter_set)) {
            renewal_confirmed_encode(&out, &(struct renewal_confirmed){0});
            turn_reply(t, in, WIRE_RENEWAL_CONFIRMED, buf_bytes(&out),
                       state_unstored_token(t->state));
        }
    }
    buf_deinit(&out);
    arena_deinit(&mem);
}

static bool carries_row(const struct paxos_request *ask, const struct row *row)
{
    for (uint32_t i = 0; row && i < ask->records_n; i++) {
        if (bytes_equal(ask->records[i], row->record))
            return true;
    }
    return false;
}

/* Whether this voter must veto the release of the session's locks. If the request lacks the row that ends the
 * session, other voters may not know of the end, and could still confirm a renewal. */
static bool may_be_in_use(struct key_store *store, struct context *c, struct turn *t,
                          const struct paxos_request *ask, const struct ulid *session)
{
    struct session_group g = session_index_find(&store->sessions.index, session, &c->self);

    if (!g.winner || !g.winner->ended)
        return g.winner != NULL;
    bool request_has_end_row = carries_row(ask, sessions_find(store, c, t, session));

    for (struct session_entry *p = g.first; p != g.next;
         p = TREE_NEXT(session_entries, /* tree= */ NULL, p)) {
        kith_time since_us = store->renewals.set_since_us;

        since_us = p->confirmed_us > since_us ? p->confirmed_us : since_us;
        bool recent = g.winner->expired && t->now_us < since_us + p->ttl_ms * KITH_MS;

        if (!p->ended && (recent || !request_has_end_row))
            return true;
    }
    return false;
}

void renewals_check_release(struct key_store *store, struct context *c, struct turn *t,
                            const struct paxos_request *ask, struct paxos_response *ret,
                            struct arena *mem)
{
    if (!ask->ending_sessions_n)
        return;
    struct ulid *vetoed = arena_array(mem, ask->ending_sessions_n, sizeof(*vetoed));

    track_voter_set(&store->renewals, c, t);
    for (uint32_t i = 0; i < ask->records_n; i++)
        merge_session(store, t, ask->records[i]);
    for (uint32_t i = 0; i < ask->ending_sessions_n; i++) {
        if (may_be_in_use(store, c, t, ask, &ask->ending_sessions[i]))
            vetoed[ret->live_sessions_n++] = ask->ending_sessions[i];
    }
    ret->live_sessions = vetoed;
}

/* ---- the host of the session ---- */

void renewals_begin(struct key_store *store, struct context *c, struct turn *t,
                    const struct incoming *in, bool forwarded, const struct ulid *session)
{
    struct renewals *r = &store->renewals;

    if (r->count == RENEWALS_MAX) {
        proposer_reply_error(t, in->route, in->envelope->correlation, forwarded, FAIL_CODE_BUSY,
                             "too many renewals wait for the voters: try again");
        return;
    }
    MEM_RESERVE_ONE(r->items, r->count, r->cap);
    r->last_id = r->last_id ? r->last_id + 1 : kv_initial_correlation(t);
    r->items[r->count++] = (struct renewal){.id = r->last_id,
                                            .session = *session,
                                            .route = in->route,
                                            .correlation = in->envelope->correlation,
                                            .forwarded = forwarded,
                                            .voter_set = c->catalog.voters.version,
                                            .deadline_us = t->now_us + RENEWALS_TIMEOUT};
    c->kv_dirty = true;
}

static bool has_confirmed(const struct renewal *renewal, const struct ulid *node)
{
    for (uint32_t i = 0; i < renewal->voters_n; i++) {
        if (ulid_equal(&renewal->voters[i], node))
            return true;
    }
    return false;
}

static void add_confirmation(struct renewal *renewal, const struct ulid *node)
{
    if (has_confirmed(renewal, node))
        return;
    renewal->voters = mem_grow(renewal->voters, renewal->voters_n + 1, sizeof(*renewal->voters));
    renewal->voters[renewal->voters_n++] = *node;
}

void renewals_on_response(struct key_store *store, struct context *c, const struct incoming *in)
{
    for (uint32_t i = 0; i < store->renewals.count; i++) {
        struct renewal *renewal = &store->renewals.items[i];

        if (renewal->id == in->envelope->correlation && voters_can_vote(&c->catalog, &in->who.id)) {
            add_confirmation(renewal, &in->who.id);
            c->kv_dirty = true;
        }
    }
}

static struct session_entry *own_entry(struct key_store *store, const struct context *c,
                                       const struct ulid *session)
{
    return session_index_find(&store->sessions.index, session, &c->self).own;
}

void renewals_mark_validated(struct key_store *store, const struct context *c,
                             const struct ulid *session)
{
    struct session_entry *own = own_entry(store, c, session);

    if (own)
        own->validated_set = c->catalog.voters.version;
}

static bool is_confirmed(struct key_store *store, const struct context *c,
                         const struct renewal *renewal)
{
    const struct session_entry *own = own_entry(store, c, &renewal->session);
    struct quorum q = quorum_of(&c->catalog);
    bool half_suffices = own && own->validated_set == renewal->voter_set;

    return !q.bootstrapping && q.total > 0 && 2 * renewal->voters_n + half_suffices > q.total;
}

static void request_confirmations(struct key_store *store, struct context *c, struct turn *t,
                                  struct renewal *renewal)
{
    struct buf payload = {0};

    renewal->next_send_us = t->now_us + RENEWALS_RETRY;
    struct session_entry *own = own_entry(store, c, &renewal->session);

    if (own) /* even on a non-voter, which must keep its row just as long (orphan_sessions.c) */
        own->confirmed_us = t->now_us;
    if (confirm_as_voter(store, c, t, &renewal->session, &c->self, renewal->voter_set))
        add_confirmation(renewal, &c->self);
    if (is_confirmed(store, c, renewal))
        return;
    owners_sign(t->state);
    const struct row *row = sessions_find(store, c, t, &renewal->session);
    uint64_t before = effects_wait(t->out, state_row_token(t->state, row));

    confirm_renewal_encode(&payload, &(struct confirm_renewal){.session = renewal->session,
                                                               .record = row->record,
                                                               .voter_set = renewal->voter_set});
    for (const struct member *m = members_first(c->catalog.members); m;
         m = members_next(c->catalog.members, m)) {
        struct bytes uri = member_uri(m, ADDR_ROLE_BULK);

        if (m->state == MEMBER_STATE_ALIVE && uri.len && !ulid_equal(&m->id, &c->self) &&
            voters_can_vote(&c->catalog, &m->id) && !has_confirmed(renewal, &m->id))
            post_send(t->post, t->out, uri, WIRE_CONFIRM_RENEWAL, buf_bytes(&payload), renewal->id);
    }
    effects_wait(t->out, before);
    buf_deinit(&payload);
}

/* Starts over after the voter set has changed, since confirmations by different sets do not add up. The new id makes
 * late responses recognizable. */
static void restart_renewal(struct renewals *r, const struct context *c, struct renewal *renewal)
{
    renewal->id = ++r->last_id;
    renewal->voter_set = c->catalog.voters.version;
    renewal->voters_n = 0;
    renewal->next_send_us = 0;
}

/* Returns true once the request has been answered. */
static bool advance_renewal(struct key_store *store, struct context *c, struct turn *t,
                            struct renewal *renewal)
{
    struct envelope envelope = {.correlation = renewal->correlation};
    struct incoming in = {.envelope = &envelope, .route = renewal->route};
    struct arena mem = {0};
    struct session_row row;
    struct ulid node;
    bool is_alive = sessions_read(store, c, t, &renewal->session, &node, &row, &mem) &&
                    session_is_alive(c, &node, &row);
    bool own = is_alive && ulid_equal(&node, &c->self), answered = true;

    if (renewal->voter_set != c->catalog.voters.version)
        restart_renewal(&store->renewals, c, renewal);
    if (own && t->now_us >= renewal->next_send_us)
        request_confirmations(store, c, t, renewal);
    bool confirmed = own && is_confirmed(store, c, renewal);

    if (confirmed)
        renewals_mark_validated(store, c, &renewal->session);
    if (confirmed && !ulid_is_zero(&row.previous_node)) { /* the replaced row can be deleted now */
        row.previous_node = (struct ulid){0};
        (void)sessions_write(store, c, t, &renewal->session, &row);
    }
    if (!own)
        proposer_reply_error(t, renewal->route, renewal->correlation, renewal->forwarded,
                             is_alive ? FAIL_CODE_NOT_READY : FAIL_CODE_NOT_FOUND,
                             is_alive ? "another host has taken the session over: try again"
                                      : "there is no such session: it has ended");
    else if (confirmed)
        sessions_reply(store, c, t, &in, renewal->forwarded, &renewal->session, &row);
    else if (t->now_us >= renewal->deadline_us)
        proposer_reply_error(
            t, renewal->route, renewal->correlation, renewal->forwarded, FAIL_CODE_NO_MAJORITY,
            "too few voters confirmed the renewal, and the others may have ended the session: try again, or use another host");
    else
        answered = false;
    arena_deinit(&mem);
    return answered;
}

kith_time renewals_reconcile(struct key_store *store, struct context *c, struct turn *t)
{
    struct renewals *r = &store->renewals;
    kith_time at_us = KITH_NEVER;
    uint32_t kept = 0;

    track_voter_set(r, c, t);
    for (uint32_t i = 0; i < r->count; i++) {
        struct renewal *renewal = &r->items[i];

        if (advance_renewal(store, c, t, renewal)) {
            mem_free(renewal->voters);
            continue;
        }
        at_us = kith_time_min(at_us, kith_time_min(renewal->next_send_us, renewal->deadline_us));
        r->items[kept++] = *renewal;
    }
    r->count = kept;
    return at_us;
}
