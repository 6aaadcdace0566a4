#include "core/control/kv/paxos/acceptor.h"

#include "core/control/common/context.h"
#include "core/control/kv/control_keys.h"
#include "core/control/kv/key_store.h"
#include "core/control/kv/paxos/proposer.h"

#include <string.h>

int ballot_compare(const struct ballot *a, const struct ballot *b)
{
    if (a->round != b->round)
        return a->round < b->round ? -1 : 1;
    return ulid_compare(&a->node, &b->node);
}

void acceptor_deinit(struct acceptor *h)
{
    arena_deinit(&h->mem);
}

/* ---- persistence ---- */

static void save_acceptor(const struct acceptor *h, struct turn *t)
{
    struct buf value = {0};
    /* In rows and messages, `held` means accepted and `shown` means committed. */
    struct held_row row = {.promised = h->promised,
                           .held = h->accepted,
                           .number = h->number,
                           .shown = h->committed,
                           .records = h->records,
                           .records_n = h->records_n};

    held_row_encode(&value, &row);
    state_put_local(t->state, bytes_str(ACCEPTOR_LOCAL), buf_bytes(&value));
    buf_deinit(&value);
}

static void copy_records(struct acceptor *h, const struct bytes *records, uint32_t n)
{
    arena_reset(&h->mem);
    h->records = arena_array(&h->mem, n, sizeof(*h->records));
    h->records_n = n;
    for (uint32_t i = 0; i < n; i++)
        h->records[i] = arena_bytes(&h->mem, records[i]);
}

static void load_acceptor(struct acceptor *h, struct turn *t, struct bytes value)
{
    struct arena mem = {0};
    struct held_row row;
    struct wire_error err;

    if (held_row_decode(&row, value, &mem, &err) == 0) {
        h->promised = row.promised;
        h->accepted = row.held;
        h->number = row.number;
        h->committed = row.shown;
        h->since_us = t->now_us;
        copy_records(h, row.records, row.records_n);
        for (uint32_t i = 0; i < row.records_n; i++)
            state_observe_draft(t->state, row.records[i]);
    }
    arena_deinit(&mem);
}

void acceptor_start(struct key_store *store, struct turn *t, const struct event_start *start)
{
    for (size_t i = 0; i < start->locals_n; i++) {
        if (bytes_equal_str(start->locals[i].name, ACCEPTOR_LOCAL))
            load_acceptor(&store->acceptor, t, start->locals[i].value);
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
    if (r->n == KEYS_TOLD_RECORDS_MAX_ITEMS || r->bytes > ACCEPTOR_READ_BYTES) {
        r->too_many = true;
        return;
    }
    if (r->n == r->cap)
        grow_records(r);
    r->records[r->n++] = row->record;
}

static void add_tree(struct row_reader *r, enum table_id table, struct bytes prefix)
{
    const struct row *row = state_first_held(r->state, table, prefix);
    uint32_t from = r->n;
    size_t from_bytes = r->bytes;

    for (; row && !r->too_many; row = state_next_held(r->state, row, prefix)) {
        add_row(r, row);
        r->too_many = r->too_many || r->n - from > ACCEPTOR_TREE_ROWS ||
                      r->bytes - from_bytes > ACCEPTOR_TREE_BYTES;
    }
}

static void read_rows(const struct state *state, const struct keys_ask *request,
                      struct keys_told *ret, struct arena *mem)
{
    struct row_reader r = {.state = state, .mem = mem};

    for (uint32_t i = 0; i < request->keys_n; i++) {
        add_row(&r, state_held(state, TABLE_ID_KEY, request->keys[i]));
        add_row(&r, state_held(state, TABLE_ID_LOCK, request->keys[i]));
        add_row(&r, state_held(state, TABLE_ID_JOB, request->keys[i]));
        add_row(&r, state_held(state, TABLE_ID_LEASE, request->keys[i]));
        add_row(&r, state_held(state, TABLE_ID_DECISION, request->keys[i]));
        add_row(&r, state_held(state, TABLE_ID_BRIDGE, request->keys[i]));
    }
    for (uint32_t i = 0; i < request->trees_n && !r.too_many; i++) {
        add_tree(&r, TABLE_ID_KEY, request->trees[i]);
        add_tree(&r, TABLE_ID_LOCK, request->trees[i]);
    }
    ret->records = r.records;
    ret->records_n = r.n;
    ret->too_many = r.too_many;
}

/* ---- prepare, accept and commit ---- */

/* Returns false if a higher ballot was already promised. */
static bool promise_ballot(struct acceptor *h, const struct ballot *b)
{
    int order = ballot_compare(b, &h->promised);

    if (order > 0)
        h->promised = *b;
    return order >= 0;
}

static void handle_prepare(struct acceptor *h, struct turn *t, const struct keys_ask *request,
                           struct keys_told *ret, struct arena *mem)
{
    bool known = ballot_compare(&request->ballot, &h->promised) == 0;

    ret->refused = !promise_ballot(h, &request->ballot);
    if (ret->refused)
        return;
    if (!known)
        save_acceptor(h, t);
    ret->held = h->accepted;
    ret->number = h->number;
    ret->shown = h->committed;
    if (ballot_compare(&request->ballot, &h->accepted) != 0 || request->number != h->number) {
        ret->held_records = h->records;
        ret->held_records_n = h->records_n;
    }
    read_rows(t->state, request, ret, mem);
}

/* Whether a later value of the same ballot is already accepted. False for a duplicate request. */
static bool is_late(const struct acceptor *h, const struct keys_ask *request)
{
    return ballot_compare(&request->ballot, &h->accepted) == 0 && request->number < h->number;
}

/* Do not accept rows stamped too far in the future to merge: a majority that accepts a value must be able to commit
 * it. */
static bool can_commit(struct turn *t, const struct keys_ask *request)
{
    for (uint32_t i = 0; i < request->records_n; i++) {
        if (state_is_ahead(t->state, request->records[i]))
            return false;
    }
    return true;
}

static void handle_accept(struct acceptor *h, struct context *c, struct turn *t,
                          const struct keys_ask *request, struct keys_told *ret)
{
    bool same = ballot_compare(&request->ballot, &h->accepted) == 0 && request->number == h->number;

    ret->refused = !promise_ballot(h, &request->ballot) || is_late(h, request);
    if (ret->refused || same)
        return;
    h->since_us = t->now_us;
    h->accepted = request->ballot;
    h->number = request->number;
    h->committed = false;
    copy_records(h, request->records, request->records_n);
    save_acceptor(h, t);
    /* This host completes the value if its proposer does not (proposer.c). */
    if (control_keys_is_proposer(c))
        c->keys_us = kith_time_min(c->keys_us, t->now_us + PROPOSER_RECOVER_AFTER);
}

/* Marks the accepted value as committed once the state includes all its rows. The records stay until they are
 * replaced, since hosts that missed them may still need them. */
static void detect_commit(struct acceptor *h, struct turn *t)
{
    bool all = true;

    for (uint32_t i = 0; i < h->records_n && all; i++)
        all = state_includes(t->state, h->records[i]);
    if (!all)
        return;
    h->committed = true;
    save_acceptor(h, t);
}

/* Records a committed value, even if this acceptor missed the accept round. */
static void record_commit(struct acceptor *h, struct turn *t, const struct keys_ask *request)
{
    int order = ballot_compare(&request->ballot, &h->accepted);

    if (order < 0 || (order == 0 && request->number < h->number) ||
        (order == 0 && request->number == h->number && h->committed))
        return;
    (void)promise_ballot(h, &request->ballot);
    h->accepted = request->ballot;
    h->number = request->number;
    h->committed = true;
    copy_records(h, request->records, request->records_n);
    save_acceptor(h, t);
}

/* Returns false if a row cannot be merged now, for example because its timestamp is far ahead. */
static bool handle_commit(struct acceptor *h, struct turn *t, const struct keys_ask *request)
{
    for (uint32_t i = 0; i < request->records_n; i++) {
        int r = state_merge(t->state, request->records[i]);

        if (r != STATE_DONE && r != STATE_OLD)
            return false;
    }
    record_commit(h, t, request);
    return true;
}

/* ---- the voter set ---- */

static const struct row *voter_set_row(struct turn *t)
{
    return state_get(t->state, TABLE_ID_VOTERS, bytes_str(VOTERS_KEY));
}

void acceptor_read_set(struct context *c, struct turn *t)
{
    const struct row *row = voter_set_row(t);

    if (row && row->version.minor != c->catalog.voters.stamp)
        voters_row(&c->catalog.voters, row);
}

void acceptor_learn_set(struct context *c, struct turn *t, struct bytes record)
{
    if (record.len && state_merge(t->state, record) == STATE_DONE)
        acceptor_read_set(c, t);
}

/* Returns false if this member cannot respond under the request's voter set. The order of two sets is that of their
 * rows' versions, not of a clock. */
static bool agree_on_set(struct context *c, struct turn *t, const struct keys_ask *request,
                         struct keys_told *ret)
{
    const struct voters *own = &c->catalog.voters;

    if (request->set != own->stamp)
        acceptor_learn_set(c, t, request->voters);
    ret->set = own->stamp;
    /* A commit is valid under any voter set. */
    if (request->phase == KEYS_PHASE_SHOW)
        return true;
    ret->refused = own->stamp && request->set != own->stamp &&
                   (!request->voters.len || state_includes(t->state, request->voters));
    if (ret->refused)
        ret->voters = voter_set_row(t)->record;
    return ret->refused || (request->set == own->stamp && voters_can_vote(&c->catalog, &c->self));
}

static void add_digests(const struct context *c, struct turn *t, struct keys_told *ret,
                        struct arena *mem)
{
    static const enum table_id tables[] = {TABLE_ID_KEY, TABLE_ID_LOCK, TABLE_ID_JOB,
                                           TABLE_ID_LEASE, TABLE_ID_DECISION};
    uint64_t *digests = arena_array(mem, STATE_DIGESTS, sizeof(*digests));

    for (size_t i = 0; i < sizeof(tables) / sizeof(tables[0]); i++)
        state_digests(t->state, tables[i], digests);
    if (renewals_are_confirmed(c)) /* the rows that end sessions must reach the next set too */
        state_digests(t->state, TABLE_ID_SESSION, digests);
    ret->digests = digests;
    ret->digests_n = STATE_DIGESTS;
}

bool acceptor_handle(struct key_store *store, struct context *c, struct turn *t,
                     const struct keys_ask *request, struct keys_told *ret, struct arena *mem)
{
    struct acceptor *h = &store->acceptor;
    bool good = true;

    *ret = (struct keys_told){0};
    if (!agree_on_set(c, t, request, ret))
        return false;
    if (ret->refused) {
        ret->promised = h->promised;
        return true;
    }
    /* The phases READ, HOLD and SHOW are Paxos prepare, accept and commit. */
    switch (request->phase) {
    case KEYS_PHASE_READ:
        handle_prepare(h, t, request, ret, mem);
        if (!ret->refused)
            renewals_check_ending(store, c, t, request, ret, mem);
        /* `level` requests digests, which the proposer compares before changing the voter set. */
        if (request->level && !ret->refused)
            add_digests(c, t, ret, mem);
        break;
    case KEYS_PHASE_HOLD:
        good = can_commit(t, request);
        if (good)
            handle_accept(h, c, t, request, ret);
        break;
    case KEYS_PHASE_SHOW:
        good = handle_commit(h, t, request);
        break;
    default:
        return false;
    }
    ret->promised = h->promised;
    ret->members = quorum_of(&c->catalog).known;
    return good;
}

void acceptor_receive(struct key_store *store, struct context *c, struct turn *t,
                      const struct incoming *in)
{
    struct keys_ask request;
    struct keys_told response;
    struct arena mem = {0};
    struct wire_error err;
    struct buf out = {0};

    if (keys_ask_decode(&request, in->payload, &mem, &err) == 0 &&
        acceptor_handle(store, c, t, &request, &response, &mem)) {
        keys_told_encode(&out, &response);
        turn_reply(t, in, WIRE_KEYS_TOLD, buf_bytes(&out), state_unstored(t->state));
    }
    buf_deinit(&out);
    arena_deinit(&mem);
}

bool acceptor_has_pending_set(const struct acceptor *h)
{
    struct arena mem = {0};
    struct record record;
    struct wire_error err;
    bool holds = !h->committed && h->records_n == 1 &&
                 record_decode(&record, h->records[0], &mem, &err) == 0 &&
                 record.table == TABLE_ID_VOTERS;

    arena_deinit(&mem);
    return holds;
}

void acceptor_row(struct key_store *store, struct turn *t)
{
    if (!store->acceptor.committed && store->acceptor.records_n)
        detect_commit(&store->acceptor, t);
}
