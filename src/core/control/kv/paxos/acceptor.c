#include "core/control/kv/paxos/acceptor.h"

#include "core/control/common/context.h"
#include "core/control/kv/key_store.h"
#include "core/control/kv/kv_server.h"
#include "core/control/kv/paxos/proposer.h"

#include <string.h>

int ballot_compare(const struct ballot *a, const struct ballot *b)
{
    if (a->round != b->round)
        return a->round < b->round ? -1 : 1;
    return ulid_compare(&a->node, &b->node);
}

void acceptor_deinit(struct acceptor *acc)
{
    arena_deinit(&acc->mem);
}

/* ---- persistence ---- */

static void save_acceptor(const struct acceptor *acc, struct turn *t)
{
    struct buf value = {0};
    struct acceptor_row row = {.promised = acc->promised,
                               .accepted = acc->accepted,
                               .number = acc->sequence,
                               .committed = acc->committed,
                               .records = acc->records,
                               .records_n = acc->records_n};

    acceptor_row_encode(&value, &row);
    state_put_local(t->state, bytes_str(ACCEPTOR_LOCAL), buf_bytes(&value));
    buf_deinit(&value);
}

static void copy_records(struct acceptor *acc, const struct bytes *records, uint32_t n)
{
    arena_reset(&acc->mem);
    acc->records = arena_array(&acc->mem, n, sizeof(*acc->records));
    acc->records_n = n;
    for (uint32_t i = 0; i < n; i++)
        acc->records[i] = arena_bytes(&acc->mem, records[i]);
}

static void load_acceptor(struct acceptor *acc, struct turn *t, struct bytes value)
{
    struct arena mem = {0};
    struct acceptor_row row;
    struct wire_error err;

    if (acceptor_row_decode(&row, value, &mem, &err) == 0) {
        acc->promised = row.promised;
        acc->accepted = row.accepted;
        acc->sequence = row.number;
        acc->committed = row.committed;
        acc->accepted_at_us = t->now_us;
        copy_records(acc, row.records, row.records_n);
        for (uint32_t i = 0; i < row.records_n; i++)
            state_observe_draft(t->state, row.records[i]);
    }
    arena_deinit(&mem);
}

void acceptor_start(struct key_store *store, struct turn *t, const struct event_start *start)
{
    for (size_t i = 0; i < start->local_rows_n; i++) {
        if (bytes_equal_str(start->local_rows[i].name, ACCEPTOR_LOCAL))
            load_acceptor(&store->acceptor, t, start->local_rows[i].value);
    }
}

/* ---- reading rows ---- */

struct row_reader {
    const struct state *state;
    struct arena *mem;
    struct bytes *records; /* in mem */
    uint32_t n, cap;
    size_t bytes;
    bool too_many;
};

static void grow_records(struct row_reader *r)
{
    uint32_t cap = r->cap ? 2 * r->cap : 64;
    struct bytes *more = arena_array(r->mem, cap, sizeof(*more));

    if (r->n)
        memcpy(more, r->records, r->n * sizeof(*more));
    r->records = more;
    r->cap = cap;
}

static void add_row(struct row_reader *r, const struct row *row)
{
    if (!row)
        return;
    r->bytes += row->record.len;
    if (r->n == PAXOS_RESPONSE_RECORDS_MAX_ITEMS || r->bytes > ACCEPTOR_READ_BYTES) {
        r->too_many = true;
        return;
    }
    if (r->n == r->cap)
        grow_records(r);
    r->records[r->n++] = row->record;
}

static void add_tree(struct row_reader *r, enum table_id table, struct bytes prefix)
{
    const struct row *row = state_first_any(r->state, table, prefix);
    uint32_t from = r->n;
    size_t from_bytes = r->bytes;

    for (; row && !r->too_many; row = state_next_any(r->state, row, prefix)) {
        add_row(r, row);
        r->too_many = r->too_many || r->n - from > ACCEPTOR_TREE_ROWS ||
                      r->bytes - from_bytes > ACCEPTOR_TREE_BYTES;
    }
}

static void read_rows(const struct state *state, const struct paxos_request *request,
                      struct paxos_response *ret, struct arena *mem)
{
    struct row_reader r = {.state = state, .mem = mem};

    for (uint32_t i = 0; i < request->keys_n; i++) {
        add_row(&r, state_get_any(state, TABLE_ID_KEY, request->keys[i]));
        add_row(&r, state_get_any(state, TABLE_ID_LOCK, request->keys[i]));
        add_row(&r, state_get_any(state, TABLE_ID_JOB, request->keys[i]));
        add_row(&r, state_get_any(state, TABLE_ID_LEASE, request->keys[i]));
        add_row(&r, state_get_any(state, TABLE_ID_DECISION, request->keys[i]));
        add_row(&r, state_get_any(state, TABLE_ID_BRIDGE, request->keys[i]));
    }
    for (uint32_t i = 0; i < request->prefixes_n && !r.too_many; i++) {
        add_tree(&r, TABLE_ID_KEY, request->prefixes[i]);
        add_tree(&r, TABLE_ID_LOCK, request->prefixes[i]);
    }
    ret->records = r.records;
    ret->records_n = r.n;
    ret->too_many = r.too_many;
}

/* ---- prepare, accept and commit ---- */

/* Returns false if a higher ballot was already promised. */
static bool promise_ballot(struct acceptor *acc, const struct ballot *b)
{
    int order = ballot_compare(b, &acc->promised);

    if (order > 0)
        acc->promised = *b;
    return order >= 0;
}

static void handle_prepare(struct acceptor *acc, struct turn *t,
                           const struct paxos_request *request, struct paxos_response *ret,
                           struct arena *mem)
{
    bool already_promised = ballot_compare(&request->ballot, &acc->promised) == 0;

    ret->refused = !promise_ballot(acc, &request->ballot);
    if (ret->refused)
        return;
    if (!already_promised)
        save_acceptor(acc, t);
    ret->accepted = acc->accepted;
    ret->number = acc->sequence;
    ret->committed = acc->committed;
    if (ballot_compare(&request->ballot, &acc->accepted) != 0 || request->number != acc->sequence) {
        ret->accepted_records = acc->records;
        ret->accepted_records_n = acc->records_n;
    }
    read_rows(t->state, request, ret, mem);
}

/* Whether a later value of the same ballot is already accepted. False for a duplicate request. */
static bool is_superseded(const struct acceptor *acc, const struct paxos_request *request)
{
    return ballot_compare(&request->ballot, &acc->accepted) == 0 && request->number < acc->sequence;
}

/* Do not accept rows stamped too far in the future to merge: a majority that accepts a value must be able to commit
 * it. */
static bool can_commit(struct turn *t, const struct paxos_request *request)
{
    for (uint32_t i = 0; i < request->records_n; i++) {
        if (state_is_record_ahead(t->state, request->records[i]))
            return false;
    }
    return true;
}

static void handle_accept(struct acceptor *acc, struct context *c, struct turn *t,
                          const struct paxos_request *request, struct paxos_response *ret)
{
    bool is_duplicate =
        ballot_compare(&request->ballot, &acc->accepted) == 0 && request->number == acc->sequence;

    ret->refused = !promise_ballot(acc, &request->ballot) || is_superseded(acc, request);
    if (ret->refused || is_duplicate)
        return;
    acc->accepted_at_us = t->now_us;
    acc->accepted = request->ballot;
    acc->sequence = request->number;
    acc->committed = false;
    copy_records(acc, request->records, request->records_n);
    save_acceptor(acc, t);
    /* This host completes the value if its proposer does not (proposer.c). */
    if (kv_server_is_proposer(c))
        c->kv_deadline_us = kith_time_min(c->kv_deadline_us, t->now_us + PROPOSER_RECOVER_AFTER);
}

/* Marks the accepted value as committed once the state includes all its rows. The records stay until they are
 * replaced, since hosts that missed them may still need them. */
static void detect_commit(struct acceptor *acc, struct turn *t)
{
    bool all = true;

    for (uint32_t i = 0; i < acc->records_n && all; i++)
        all = state_includes(t->state, acc->records[i]);
    if (!all)
        return;
    acc->committed = true;
    save_acceptor(acc, t);
}

/* Records a committed value, even if this acceptor missed the accept round. */
static void record_commit(struct acceptor *acc, struct turn *t, const struct paxos_request *request)
{
    int order = ballot_compare(&request->ballot, &acc->accepted);

    if (order < 0 || (order == 0 && request->number < acc->sequence) ||
        (order == 0 && request->number == acc->sequence && acc->committed))
        return;
    (void)promise_ballot(acc, &request->ballot);
    acc->accepted = request->ballot;
    acc->sequence = request->number;
    acc->committed = true;
    copy_records(acc, request->records, request->records_n);
    save_acceptor(acc, t);
}

/* Returns false if a row cannot be merged now, for example because its timestamp is far ahead. */
static bool handle_commit(struct acceptor *acc, struct turn *t, const struct paxos_request *request)
{
    for (uint32_t i = 0; i < request->records_n; i++) {
        int r = state_merge(t->state, request->records[i]);

        if (r != STATE_DONE && r != STATE_OLD)
            return false;
    }
    record_commit(acc, t, request);
    return true;
}

/* ---- the voter set ---- */

static const struct row *voter_set_row(struct turn *t)
{
    return state_get(t->state, TABLE_ID_VOTERS, bytes_str(VOTERS_KEY));
}

void acceptor_reload_voters(struct context *c, struct turn *t)
{
    const struct row *row = voter_set_row(t);

    if (row && row->version.minor != c->catalog.voters.version)
        voters_on_row(&c->catalog.voters, row);
}

void acceptor_learn_voters(struct context *c, struct turn *t, struct bytes record)
{
    if (record.len && state_merge(t->state, record) == STATE_DONE)
        acceptor_reload_voters(c, t);
}

/* Returns false if this member cannot respond under the request's voter set. The order of two sets is that of their
 * rows' versions, not of a clock. */
static bool sync_voter_set(struct context *c, struct turn *t, const struct paxos_request *request,
                           struct paxos_response *ret)
{
    const struct voters *own = &c->catalog.voters;

    if (request->voter_set != own->version)
        acceptor_learn_voters(c, t, request->voters);
    ret->voter_set = own->version;
    /* A commit is valid under any voter set. */
    if (request->phase == KEYS_PHASE_COMMIT)
        return true;
    ret->refused = own->version && request->voter_set != own->version &&
                   (!request->voters.len || state_includes(t->state, request->voters));
    if (ret->refused)
        ret->voters = voter_set_row(t)->record;
    return ret->refused ||
           (request->voter_set == own->version && voters_can_vote(&c->catalog, &c->self));
}

static void add_digests(const struct context *c, struct turn *t, struct paxos_response *ret,
                        struct arena *mem)
{
    static const enum table_id tables[] = {TABLE_ID_KEY, TABLE_ID_LOCK, TABLE_ID_JOB,
                                           TABLE_ID_LEASE, TABLE_ID_DECISION};
    uint64_t *digests = arena_array(mem, STATE_DIGESTS, sizeof(*digests));

    for (size_t i = 0; i < sizeof(tables) / sizeof(tables[0]); i++)
        state_digests(t->state, tables[i], digests);
    if (renewals_need_quorum(c)) /* the rows that end sessions must reach the next set too */
        state_digests(t->state, TABLE_ID_SESSION, digests);
    ret->digests = digests;
    ret->digests_n = STATE_DIGESTS;
}

bool acceptor_handle(struct key_store *store, struct context *c, struct turn *t,
                     const struct paxos_request *request, struct paxos_response *ret,
                     struct arena *mem)
{
    struct acceptor *acc = &store->acceptor;
    bool good = true;

    *ret = (struct paxos_response){0};
    if (!sync_voter_set(c, t, request, ret))
        return false;
    if (ret->refused) {
        ret->promised = acc->promised;
        return true;
    }
    switch (request->phase) {
    case KEYS_PHASE_PREPARE:
        handle_prepare(acc, t, request, ret, mem);
        if (!ret->refused)
            renewals_check_release(store, c, t, request, ret, mem);
        /* The proposer compares the digests before it changes the voter set. */
        if (request->want_digests && !ret->refused)
            add_digests(c, t, ret, mem);
        break;
    case KEYS_PHASE_ACCEPT:
        good = can_commit(t, request);
        if (good)
            handle_accept(acc, c, t, request, ret);
        break;
    case KEYS_PHASE_COMMIT:
        good = handle_commit(acc, t, request);
        break;
    default:
        return false;
    }
    ret->promised = acc->promised;
    ret->members = quorum_of(&c->catalog).total;
    return good;
}

void acceptor_receive(struct key_store *store, struct context *c, struct turn *t,
                      const struct incoming *in)
{
    struct paxos_request request;
    struct paxos_response response;
    struct arena mem = {0};
    struct wire_error err;
    struct buf out = {0};

    if (paxos_request_decode(&request, in->payload, &mem, &err) == 0 &&
        acceptor_handle(store, c, t, &request, &response, &mem)) {
        paxos_response_encode(&out, &response);
        turn_reply(t, in, WIRE_PAXOS_RESPONSE, buf_bytes(&out), state_unstored_token(t->state));
    }
    buf_deinit(&out);
    arena_deinit(&mem);
}

bool acceptor_has_pending_set(const struct acceptor *acc)
{
    struct arena mem = {0};
    struct record record;
    struct wire_error err;
    bool is_pending = !acc->committed && acc->records_n == 1 &&
                      record_decode(&record, acc->records[0], &mem, &err) == 0 &&
                      record.table == TABLE_ID_VOTERS;

    arena_deinit(&mem);
    return is_pending;
}

void acceptor_on_row(struct key_store *store, struct turn *t)
{
    if (!store->acceptor.committed && store->acceptor.records_n)
        detect_commit(&store->acceptor, t);
}
