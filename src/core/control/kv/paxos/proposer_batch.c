#include "core/control/kv/paxos/proposer_batch.h"

#include "core/control/kv/key_store.h"
#include "core/control/kv/kv_txn.h"
#include "core/state/state.h"
#include "lib/base/hlc.h"
#include "lib/base/mem.h"

#include <string.h>

struct batch_evaluation {
    struct change_keys *requests; /* in batch order; a malformed request has no operations */
    struct kv_txn_outcome *outcomes;
    struct kv_txn_batch txns;
    /* The keys of the proposed records, needed for forwarded requests; NULL: not decoded yet. */
    struct bytes *keys;
    struct ulid ended_sessions[PROPOSER_BATCH_OPS]; /* sessions whose locks are to be released */
    bool vetoed[PROPOSER_BATCH_OPS]; /* a voter objects to that release (renewals.h) */
    uint32_t ended_sessions_n;
};

/* ---- batching ---- */

static bool is_prefix_op(const struct key_op *op)
{
    return op->kind == KEY_OP_KIND_GET_TREE || op->kind == KEY_OP_KIND_DELETE_TREE;
}

static bool has_prefix_op(const struct change_keys *request)
{
    for (uint32_t i = 0; i < request->ops_n; i++) {
        if (is_prefix_op(&request->ops[i]))
            return true;
    }
    return false;
}

static void add_once(struct bytes *list, uint32_t *n, struct bytes key)
{
    for (uint32_t i = 0; i < *n; i++) {
        if (bytes_equal(list[i], key))
            return;
    }
    list[(*n)++] = key;
}

static void add_keys_to_read(struct paxos_request *prepare, struct bytes *keys, struct bytes *trees,
                             const struct change_keys *request)
{
    for (uint32_t i = 0; i < request->ops_n; i++) {
        if (is_prefix_op(&request->ops[i]))
            add_once(trees, &prepare->prefixes_n, request->ops[i].key);
        else
            add_once(keys, &prepare->keys_n, request->ops[i].key);
    }
}

#define RECORDS_PER_RELEASE 2u /* session rows per release; see kv_server.c */

/* The release of a lock is always a request of its own. */
static bool is_release(const struct change_keys *request)
{
    return request->ops_n == 1 && request->ops[0].kind == KEY_OP_KIND_END_LOCK;
}

static void add_ending_sessions(struct proposer *p, struct paxos_request *prepare)
{
    struct batch_evaluation *eval = p->eval;
    struct bytes *records = NULL;

    for (uint32_t i = 0; i < p->batch_n; i++) {
        const struct change_keys *request = &eval->requests[i];

        if (!is_release(request) || !request->strict)
            continue;
        if (!records)
            records =
                arena_array(&p->mem, (size_t)RECORDS_PER_RELEASE * p->batch_n, sizeof(*records));
        eval->ended_sessions[eval->ended_sessions_n++] = request->ops[0].session;
        for (uint32_t j = 0; j < request->records_n && j < RECORDS_PER_RELEASE; j++)
            records[prepare->records_n++] = request->records[j];
    }
    prepare->records = records;
    prepare->ending_sessions = eval->ended_sessions;
    prepare->ending_sessions_n = eval->ended_sessions_n;
}

void proposer_note_vetoes(struct proposer *p, const struct paxos_response *response)
{
    for (uint32_t i = 0; p->eval && i < p->eval->ended_sessions_n; i++) {
        for (uint32_t j = 0; j < response->live_sessions_n; j++)
            p->eval->vetoed[i] = p->eval->vetoed[i] || ulid_equal(&p->eval->ended_sessions[i],
                                                                  &response->live_sessions[j]);
    }
}

static bool is_vetoed(const struct batch_evaluation *eval, const struct change_keys *request)
{
    for (uint32_t i = 0; is_release(request) && i < eval->ended_sessions_n; i++) {
        if (eval->vetoed[i] && ulid_equal(&eval->ended_sessions[i], &request->ops[0].session))
            return true;
    }
    return false;
}

struct batch_size {
    uint32_t ops;
    size_t bytes;     /* of requests */
    size_t row_bytes; /* bytes of the rows that they touch */
    bool tree;
};

static struct batch_size measure_request(const struct state *state,
                                         const struct change_keys *request, size_t bytes)
{
    struct batch_size size = {
        .ops = request->ops_n, .bytes = bytes, .tree = has_prefix_op(request)};

    for (uint32_t i = 0; i < request->ops_n; i++) {
        const struct row *row = state_get_any(state, TABLE_ID_KEY, request->ops[i].key);

        size.row_bytes += row ? row->record.len : 0;
    }
    return size;
}

/* Whether the next request can join the batch. */
static bool fits_batch(const struct batch_size *all, const struct batch_size *next)
{
    if (all->ops == 0)
        return true;
    return !all->tree && !next->tree && all->ops + next->ops <= PROPOSER_BATCH_OPS &&
           all->bytes + next->bytes <= PROPOSER_BATCH_BYTES &&
           all->row_bytes + next->row_bytes <= PROPOSER_READ_BYTES;
}

void proposer_take_batch(struct proposer *p, const struct state *state,
                         struct paxos_request *prepare)
{
    struct batch_evaluation *eval = arena_alloc(&p->mem, sizeof(*eval));
    struct bytes *keys = arena_array(&p->mem, PROPOSER_BATCH_OPS, sizeof(*keys));
    struct bytes *trees = arena_array(&p->mem, PROPOSER_BATCH_OPS, sizeof(*trees));
    struct batch_size all = {0};

    p->eval = eval;
    eval->requests = arena_array(&p->mem, p->queue_n, sizeof(*eval->requests));
    while (p->batch_n < p->queue_n) {
        struct change_keys *request = &eval->requests[p->batch_n];
        struct bytes payload = p->queue[p->batch_n].payload;
        struct wire_error err;

        if (change_keys_decode(request, payload, &p->mem, &err))
            *request = (struct change_keys){0};
        struct batch_size next = measure_request(state, request, payload.len);

        if (!fits_batch(&all, &next))
            break;
        add_keys_to_read(prepare, keys, trees, request);
        all.ops += next.ops;
        all.bytes += next.bytes;
        all.row_bytes += next.row_bytes;
        all.tree = next.tree;
        p->batch[p->batch_n] = p->queue[p->batch_n];
        p->batch_n++;
    }
    p->queue_n -= p->batch_n;
    memmove(p->queue, p->queue + p->batch_n, p->queue_n * sizeof(*p->queue));
    prepare->keys = keys;
    prepare->prefixes = trees;
    add_ending_sessions(p, prepare);
}

/* ---- responses ---- */

static struct incoming reply_target(const struct proposer_request *r, struct envelope *envelope)
{
    *envelope = (struct envelope){.correlation = r->correlation};
    return (struct incoming){.envelope = envelope, .route = r->route};
}

static void send_response(struct turn *t, const struct proposer_request *r, enum wire_kind kind,
                          struct bytes payload, uint64_t wait)
{
    struct envelope envelope;
    struct incoming in = reply_target(r, &envelope);
    struct buf out = {0};

    if (r->internal)
        return;
    if (!r->forwarded) {
        turn_reply(t, &in, kind, payload, wait);
        return;
    }
    forwarded_encode(&out, &(struct forwarded){.kind = (uint16_t)kind, .payload = payload});
    turn_reply(t, &in, WIRE_FORWARDED, buf_bytes(&out), wait);
    buf_deinit(&out);
}

void proposer_reply_error(struct turn *t, uint64_t route, uint64_t correlation, bool forwarded,
                          enum fail_code code, const char *text)
{
    struct proposer_request r = {
        .route = route, .correlation = correlation, .forwarded = forwarded};
    struct failed failed = {.code = code, .text = bytes_str(text)};
    struct buf out = {0};

    failed_encode(&out, &failed);
    send_response(t, &r, WIRE_FAILED, buf_bytes(&out), 0);
    buf_deinit(&out);
}

static void fail_batch(struct proposer *p, struct turn *t, enum fail_code code, const char *text)
{
    for (uint32_t i = 0; i < p->batch_n; i++) {
        const struct proposer_request *r = &p->batch[i];

        if (!r->internal)
            proposer_reply_error(t, r->route, r->correlation, r->forwarded, code, text);
        mem_free((void *)(uintptr_t)r->payload.data);
    }
    p->batch_n = 0;
}

static bool touches_key(const struct change_keys *request, struct bytes key)
{
    for (uint32_t i = 0; i < request->ops_n; i++) {
        const struct key_op *op = &request->ops[i];

        if (is_prefix_op(op) ? bytes_starts(key, op->key) : bytes_equal(key, op->key))
            return true;
    }
    return false;
}

static void read_keys(struct proposer *p)
{
    struct record record;
    struct wire_error err;

    p->eval->keys = arena_array(&p->mem, p->records_n, sizeof(*p->eval->keys));
    for (uint32_t i = 0; i < p->records_n; i++) {
        if (record_decode(&record, p->records[i], &p->mem, &err) == 0)
            p->eval->keys[i] = record.key;
    }
}

/* Adds the rows of the request's keys, so that the forwarding host has them before it answers the client. */
static void add_records(struct proposer *p, const struct change_keys *request,
                        struct keys_changed *response)
{
    struct bytes *list = arena_array(&p->mem, p->records_n, sizeof(*list));

    if (!p->eval->keys && p->records_n)
        read_keys(p);
    for (uint32_t i = 0; i < p->records_n; i++) {
        if (touches_key(request, p->eval->keys[i]))
            list[response->records_n++] = p->records[i];
    }
    response->records = list;
}

static void reply_outcome(struct key_store *store, struct turn *t, uint32_t index)
{
    struct proposer *p = &store->proposer;
    const struct kv_txn_outcome *outcome = &p->eval->outcomes[index];
    struct key_info *infos = arena_array(&p->mem, outcome->results_n, sizeof(*infos));
    struct keys_changed changed = {.succeeded = outcome->errors_n == 0,
                                   .results = infos,
                                   .results_n = outcome->results_n,
                                   .errors = outcome->errors,
                                   .errors_n = outcome->errors_n};
    struct buf out = {0};

    for (uint32_t i = 0; i < outcome->results_n; i++)
        infos[i] = key_view_info(&p->eval->txns.views[outcome->results[i].view_index],
                                 outcome->results[i].with_value);
    if (p->batch[index].forwarded)
        add_records(p, &p->eval->requests[index], &changed);
    else
        changed.keys_seq = keyfeed_reserve_sequence(store);
    keys_changed_encode(&out, &changed);
    send_response(t, &p->batch[index], WIRE_KEYS_CHANGED, buf_bytes(&out),
                  state_unstored_token(t->state));
    buf_deinit(&out);
}

void proposer_reply_batch(struct key_store *store, struct turn *t)
{
    for (uint32_t i = 0; i < store->proposer.batch_n; i++)
        reply_outcome(store, t, i);
}

/* ---- evaluating requests ---- */

static uint32_t count_changes(const struct kv_txn_batch *o)
{
    uint32_t n = 0;

    for (uint32_t i = 0; i < o->views_n; i++)
        n += (uint32_t)o->views[i].changed + o->views[i].lock_changed +
             grants_count_changes(o->views[i].grants);
    return n;
}

enum disposition { REQUEST_REQUEUED, REQUEST_ANSWERED, REQUEST_WRITES };

static enum disposition evaluate_request(struct key_store *store, struct turn *t, uint32_t index)
{
    struct proposer *p = &store->proposer;
    struct batch_evaluation *eval = p->eval;
    const struct change_keys *request = &eval->requests[index];
    uint32_t before = count_changes(&eval->txns);

    if (kv_txn_has_conflict(&eval->txns, request->ops, request->ops_n))
        return REQUEST_REQUEUED;
    if (is_vetoed(eval, request))
        return REQUEST_ANSWERED; /* no client waits, and the release is proposed again later */
    if (p->too_many_rows) {
        proposer_reply_error(t, p->batch[index].route, p->batch[index].correlation,
                             p->batch[index].forwarded, FAIL_CODE_BAD_REQUEST,
                             "these keys are too many, or too long, for one transaction");
        return REQUEST_ANSWERED;
    }
    for (uint32_t i = 0; i < request->records_n; i++)
        (void)state_merge(t->state, request->records[i]);
    kv_txn_apply(&eval->txns, request->ops, request->ops_n, &eval->outcomes[index]);
    if (count_changes(&eval->txns) > before)
        return REQUEST_WRITES;
    reply_outcome(store, t, index);
    return REQUEST_ANSWERED;
}

static void evaluate_batch(struct key_store *store, struct turn *t)
{
    struct proposer *p = &store->proposer;
    struct batch_evaluation *eval = p->eval;
    uint32_t kept = 0, requeued_n = 0;
    struct proposer_request *requeued = arena_array(&p->mem, p->batch_n, sizeof(*requeued));

    for (uint32_t i = 0; i < p->batch_n; i++) {
        enum disposition result = evaluate_request(store, t, i);

        if (result == REQUEST_REQUEUED) {
            requeued[requeued_n++] = p->batch[i];
        } else if (result == REQUEST_ANSWERED) {
            mem_free((void *)(uintptr_t)p->batch[i].payload.data);
        } else {
            p->batch[kept] = p->batch[i];
            eval->requests[kept] = eval->requests[i];
            eval->outcomes[kept++] = eval->outcomes[i];
        }
    }
    p->batch_n = kept;
    if (!requeued_n)
        return;
    memmove(p->queue + requeued_n, p->queue, p->queue_n * sizeof(*p->queue));
    memcpy(p->queue, requeued, requeued_n * sizeof(*requeued));
    p->queue_n += requeued_n;
}

static size_t sum_lengths(const struct bytes *list, uint32_t n)
{
    size_t bytes = 0;

    for (uint32_t i = 0; i < n; i++)
        bytes += list[i].len;
    return bytes;
}

bool proposer_evaluate_batch(struct key_store *store, struct context *c, struct turn *t)
{
    struct proposer *p = &store->proposer;
    struct batch_evaluation *eval = p->eval;

    eval->txns = (struct kv_txn_batch){.store = store, .context = c, .turn = t, .mem = &p->mem};
    eval->outcomes = arena_array(&p->mem, p->batch_n, sizeof(*eval->outcomes));
    evaluate_batch(store, t);
    if (!p->batch_n)
        return false;
    int r = kv_txn_encode_rows(&eval->txns, &p->records, &p->records_n);

    if (r == 0 && (p->records_n > PAXOS_REQUEST_RECORDS_MAX_ITEMS ||
                   sum_lengths(p->records, p->records_n) > 2 * PROPOSER_BATCH_BYTES))
        fail_batch(p, t, FAIL_CODE_BAD_REQUEST, "the transaction is too large");
    else if (r != 0)
        fail_batch(
            p, t, FAIL_CODE_NOT_READY,
            "the host that coordinates keys cannot write now (is its clock ahead?): try again");
    return p->batch_n > 0;
}

/* Whether the record predates the last tombstone collection, and its key is absent here. */
static bool was_collected(struct turn *t, struct bytes bytes, struct arena *mem)
{
    struct record record;
    struct wire_error err;

    if (record_decode(&record, bytes, mem, &err))
        return true;
    return hlc_wall_us(record.version.minor) / KITH_MS <= state_collected_ms(t->state) &&
           !state_get_any(t->state, record.table, record.key);
}

/* Redrafts the record with this host's clock. A deletion of a missing row becomes empty. Returns false if this host
 * cannot write now. */
static bool restamp_record(struct turn *t, struct bytes *bytes, struct arena *mem)
{
    struct record record;
    struct wire_error err;
    struct buf out = {0};
    int r = record_decode(&record, *bytes, mem, &err);

    if (r == 0)
        r = state_draft(t->state, record.table, record.key, record.value, &out);
    bool nothing = r == STATE_OLD && record.value.len == 0;

    *bytes = r == 0 ? arena_bytes(mem, buf_bytes(&out)) : (struct bytes){0};
    buf_deinit(&out);
    return r == 0 || nothing;
}

bool proposer_recover_value(struct proposer *p, struct turn *t)
{
    uint32_t kept = 0;

    for (uint32_t i = 0; i < p->records_n; i++) {
        struct bytes record = p->records[i];

        if (was_collected(t, record, &p->mem))
            continue;
        if (state_is_record_ahead(t->state, record) && !restamp_record(t, &record, &p->mem))
            return false;
        if (record.len)
            p->records[kept++] = record;
    }
    p->records_n = kept;
    return true;
}
