#include "core/control/kv/paxos/proposer_decide.h"

#include "core/control/kv/key_store.h"
#include "core/control/kv/keyops.h"
#include "core/state/state.h"
#include "lib/base/hlc.h"
#include "lib/base/mem.h"

#include <string.h>

struct proposer_work {
    struct change_keys *requests; /* in batch order; a malformed request has no operations */
    struct keyops_outcome *outcomes;
    struct keyops ops;
    /* The keys of the proposed records, needed for forwarded requests; NULL: not decoded yet. */
    struct bytes *keys;
    struct ulid ending[PROPOSER_BATCH_OPS]; /* sessions whose locks are to be released */
    bool vetoed[PROPOSER_BATCH_OPS];        /* a voter objects to that release (renewals.h) */
    uint32_t ending_n;
};

/* ---- batching ---- */

static bool is_tree(const struct key_op *op)
{
    return op->kind == KEY_OP_KIND_GET_TREE || op->kind == KEY_OP_KIND_DELETE_TREE;
}

static bool has_tree(const struct change_keys *request)
{
    for (uint32_t i = 0; i < request->ops_n; i++) {
        if (is_tree(&request->ops[i]))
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

static void add_keys_to_read(struct keys_ask *prepare, struct bytes *keys, struct bytes *trees,
                             const struct change_keys *request)
{
    for (uint32_t i = 0; i < request->ops_n; i++) {
        if (is_tree(&request->ops[i]))
            add_once(trees, &prepare->trees_n, request->ops[i].key);
        else
            add_once(keys, &prepare->keys_n, request->ops[i].key);
    }
}

#define ENDING_RECORDS 2u /* session rows per release; see control_keys.c */

/* The release of a lock is always a request of its own. */
static bool is_release(const struct change_keys *request)
{
    return request->ops_n == 1 && request->ops[0].kind == KEY_OP_KIND_END_LOCK;
}

static void add_ending_sessions(struct proposer *p, struct keys_ask *prepare)
{
    struct proposer_work *work = p->work;
    struct bytes *records = NULL;

    for (uint32_t i = 0; i < p->batch_n; i++) {
        const struct change_keys *request = &work->requests[i];

        if (!is_release(request) || !request->strict)
            continue;
        if (!records)
            records = arena_array(&p->mem, (size_t)ENDING_RECORDS * p->batch_n, sizeof(*records));
        work->ending[work->ending_n++] = request->ops[0].session;
        for (uint32_t j = 0; j < request->records_n && j < ENDING_RECORDS; j++)
            records[prepare->records_n++] = request->records[j];
    }
    prepare->records = records;
    prepare->ending = work->ending;
    prepare->ending_n = work->ending_n;
}

void proposer_note_vetoes(struct proposer *p, const struct keys_told *response)
{
    for (uint32_t i = 0; p->work && i < p->work->ending_n; i++) {
        for (uint32_t j = 0; j < response->kept_n; j++)
            p->work->vetoed[i] =
                p->work->vetoed[i] || ulid_equal(&p->work->ending[i], &response->kept[j]);
    }
}

static bool is_vetoed(const struct proposer_work *work, const struct change_keys *request)
{
    for (uint32_t i = 0; is_release(request) && i < work->ending_n; i++) {
        if (work->vetoed[i] && ulid_equal(&work->ending[i], &request->ops[0].session))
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
    struct batch_size size = {.ops = request->ops_n, .bytes = bytes, .tree = has_tree(request)};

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

void proposer_take_batch(struct proposer *p, const struct state *state, struct keys_ask *prepare)
{
    struct proposer_work *work = arena_alloc(&p->mem, sizeof(*work));
    struct bytes *keys = arena_array(&p->mem, PROPOSER_BATCH_OPS, sizeof(*keys));
    struct bytes *trees = arena_array(&p->mem, PROPOSER_BATCH_OPS, sizeof(*trees));
    struct batch_size all = {0};

    p->work = work;
    work->requests = arena_array(&p->mem, p->queue_n, sizeof(*work->requests));
    while (p->batch_n < p->queue_n) {
        struct change_keys *request = &work->requests[p->batch_n];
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
    prepare->trees = trees;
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

        if (is_tree(op) ? bytes_starts(key, op->key) : bytes_equal(key, op->key))
            return true;
    }
    return false;
}

static void read_keys(struct proposer *p)
{
    struct record record;
    struct wire_error err;

    p->work->keys = arena_array(&p->mem, p->records_n, sizeof(*p->work->keys));
    for (uint32_t i = 0; i < p->records_n; i++) {
        if (record_decode(&record, p->records[i], &p->mem, &err) == 0)
            p->work->keys[i] = record.key;
    }
}

/* Adds the rows of the request's keys, so that the forwarding host has them before it answers the client. */
static void add_records(struct proposer *p, const struct change_keys *request,
                        struct keys_changed *response)
{
    struct bytes *list = arena_array(&p->mem, p->records_n, sizeof(*list));

    if (!p->work->keys && p->records_n)
        read_keys(p);
    for (uint32_t i = 0; i < p->records_n; i++) {
        if (touches_key(request, p->work->keys[i]))
            list[response->records_n++] = p->records[i];
    }
    response->records = list;
}

static void reply_outcome(struct key_store *store, struct turn *t, uint32_t index)
{
    struct proposer *p = &store->proposer;
    const struct keyops_outcome *outcome = &p->work->outcomes[index];
    struct key_info *infos = arena_array(&p->mem, outcome->results_n, sizeof(*infos));
    struct keys_changed changed = {.done = outcome->errors_n == 0,
                                   .results = infos,
                                   .results_n = outcome->results_n,
                                   .errors = outcome->errors,
                                   .errors_n = outcome->errors_n};
    struct buf out = {0};

    for (uint32_t i = 0; i < outcome->results_n; i++)
        infos[i] = key_view_info(&p->work->ops.views[outcome->results[i].view],
                                 outcome->results[i].with_value);
    if (p->batch[index].forwarded)
        add_records(p, &p->work->requests[index], &changed);
    else
        changed.told = keyfeed_promise_next(store);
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

static uint32_t count_changes(const struct keyops *o)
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
    struct proposer_work *work = p->work;
    const struct change_keys *request = &work->requests[index];
    uint32_t before = count_changes(&work->ops);

    if (keyops_has_conflict(&work->ops, request->ops, request->ops_n))
        return REQUEST_REQUEUED;
    if (is_vetoed(work, request))
        return REQUEST_ANSWERED; /* no client waits, and the release is proposed again later */
    if (p->too_many_rows) {
        proposer_reply_error(t, p->batch[index].route, p->batch[index].correlation,
                             p->batch[index].forwarded, FAIL_CODE_BAD_REQUEST,
                             "these keys are too many, or too long, for one transaction");
        return REQUEST_ANSWERED;
    }
    for (uint32_t i = 0; i < request->records_n; i++)
        (void)state_merge(t->state, request->records[i]);
    keyops_apply(&work->ops, request->ops, request->ops_n, &work->outcomes[index]);
    if (count_changes(&work->ops) > before)
        return REQUEST_WRITES;
    reply_outcome(store, t, index);
    return REQUEST_ANSWERED;
}

static void evaluate_batch(struct key_store *store, struct turn *t)
{
    struct proposer *p = &store->proposer;
    struct proposer_work *work = p->work;
    uint32_t kept = 0, later_n = 0;
    struct proposer_request *later = arena_array(&p->mem, p->batch_n, sizeof(*later));

    for (uint32_t i = 0; i < p->batch_n; i++) {
        enum disposition result = evaluate_request(store, t, i);

        if (result == REQUEST_REQUEUED) {
            later[later_n++] = p->batch[i];
        } else if (result == REQUEST_ANSWERED) {
            mem_free((void *)(uintptr_t)p->batch[i].payload.data);
        } else {
            p->batch[kept] = p->batch[i];
            work->requests[kept] = work->requests[i];
            work->outcomes[kept++] = work->outcomes[i];
        }
    }
    p->batch_n = kept;
    if (!later_n)
        return;
    memmove(p->queue + later_n, p->queue, p->queue_n * sizeof(*p->queue));
    memcpy(p->queue, later, later_n * sizeof(*later));
    p->queue_n += later_n;
}

static size_t sum_lengths(const struct bytes *list, uint32_t n)
{
    size_t bytes = 0;

    for (uint32_t i = 0; i < n; i++)
        bytes += list[i].len;
    return bytes;
}

bool proposer_decide(struct key_store *store, struct context *c, struct turn *t)
{
    struct proposer *p = &store->proposer;
    struct proposer_work *work = p->work;

    work->ops = (struct keyops){.store = store, .context = c, .turn = t, .mem = &p->mem};
    work->outcomes = arena_array(&p->mem, p->batch_n, sizeof(*work->outcomes));
    evaluate_batch(store, t);
    if (!p->batch_n)
        return false;
    int r = keyops_draft(&work->ops, &p->records, &p->records_n);

    if (r == 0 && (p->records_n > KEYS_ASK_RECORDS_MAX_ITEMS ||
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

bool proposer_adopt(struct proposer *p, struct turn *t)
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
