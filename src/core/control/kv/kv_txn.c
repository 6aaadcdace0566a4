#include "core/control/kv/kv_txn.h"

#include "core/control/kv/sessions.h"
#include "core/state/state.h"
#include "lib/base/hlc.h"
#include "lib/base/mem.h"

#include <string.h>

/* ---- views ---- */

static uint64_t key_view_index(const struct key_view *v)
{
    return v->lock_stamp > v->stamp ? v->lock_stamp : v->stamp;
}

bool key_view_has_index(const struct key_view *v, uint64_t index)
{
    uint64_t current = key_view_index(v);

    return v->exists && (index == current || index == hlc_index(current));
}

struct key_info key_view_info(const struct key_view *v, bool value)
{
    return (struct key_info){.key = v->key,
                             .value = value ? v->row.value : (struct bytes){0},
                             .flags = v->row.flags,
                             .created = v->row.created ? v->row.created : v->stamp,
                             .index = key_view_index(v),
                             .locks = v->lock.count,
                             .session = v->lock.session};
}

struct key_view key_view_read(struct turn *t, struct bytes key, struct arena *mem)
{
    struct key_view v = {.key = key};
    struct wire_error err;
    const struct row *row = state_get(t->state, TABLE_ID_KEY, key);
    const struct row *lock = state_get(t->state, TABLE_ID_LOCK, key);

    if (row && key_row_decode(&v.row, row->value, mem, &err) == 0) {
        v.exists = true;
        v.stamp = row->version.minor;
    }
    if (lock && lock_row_decode(&v.lock, lock->value, mem, &err) == 0) {
        v.has_lock = true;
        v.lock_stamp = lock->version.minor;
    }
    return v;
}

static struct key_view *find_view(const struct kv_txn_batch *batch, struct bytes key)
{
    for (uint32_t i = 0; i < batch->views_n; i++) {
        if (bytes_equal(batch->views[i].key, key))
            return &batch->views[i];
    }
    return NULL;
}

/* Pointers to views are valid until the next view is added. */
static struct key_view *load_view(struct kv_txn_batch *batch, struct bytes key)
{
    struct key_view *v = find_view(batch, key);

    if (v)
        return v;
    if (batch->views_n == batch->views_cap) {
        struct key_view *more = arena_array(
            batch->mem, batch->views_cap ? 2 * (size_t)batch->views_cap : 16, sizeof(*more));

        if (batch->views_n)
            memcpy(more, batch->views, batch->views_n * sizeof(*more));
        batch->views = more;
        batch->views_cap = batch->views_cap ? 2 * batch->views_cap : 16;
    }
    v = &batch->views[batch->views_n++];
    *v = key_view_read(batch->turn, arena_bytes(batch->mem, key), batch->mem);
    return v;
}

static bool is_touched(const struct key_view *v, const struct key_op *ops, uint32_t n)
{
    for (uint32_t i = 0; i < n; i++) {
        bool tree = ops[i].kind == KEY_OP_KIND_GET_TREE || ops[i].kind == KEY_OP_KIND_DELETE_TREE;

        if (tree ? bytes_starts(v->key, ops[i].key) : bytes_equal(v->key, ops[i].key))
            return true;
    }
    return false;
}

bool kv_txn_has_conflict(const struct kv_txn_batch *batch, const struct key_op *ops, uint32_t n)
{
    for (uint32_t k = 0; k < batch->views_n; k++) {
        const struct key_view *v = &batch->views[k];

        if ((v->changed || v->lock_changed || grants_count_changes(v->grants)) &&
            is_touched(v, ops, n))
            return true;
    }
    return false;
}

/* ---- one operation ---- */

struct op_context {
    struct kv_txn_batch *batch;
    const struct key_op *op;
    uint32_t op_index;
    struct kv_txn_outcome *out;
};

static void fail_op(struct op_context *ctx, const char *text)
{
    ctx->out->errors[ctx->out->errors_n++] =
        (struct key_error){.op = ctx->op_index, .text = bytes_str(text)};
}

static void add_result(struct op_context *ctx, const struct key_view *v, bool value)
{
    struct kv_txn_outcome *out = ctx->out;

    out->value_bytes += value ? v->row.value.len : 0;
    if (out->results_n == KEYS_CHANGED_RESULTS_MAX_ITEMS ||
        out->value_bytes > KV_TXN_VALUE_BYTES_MAX) {
        fail_op(ctx, "these keys are too many, or too long, for one transaction");
        return;
    }
    if (out->results_n == out->results_cap) {
        uint32_t cap = out->results_cap ? 2 * out->results_cap : 64;
        struct key_result *more = arena_array(ctx->batch->mem, cap, sizeof(*more));

        if (out->results_n)
            memcpy(more, out->results, out->results_n * sizeof(*more));
        out->results = more;
        out->results_cap = cap;
    }
    out->results[out->results_n++] =
        (struct key_result){.view_index = (uint32_t)(v - ctx->batch->views), .with_value = value};
}

static void set_key(struct op_context *ctx, struct key_view *v)
{
    uint64_t created = 0;

    if (v->exists)
        created = v->row.created ? v->row.created : v->stamp;
    v->row = (struct key_row){.value = arena_bytes(ctx->batch->mem, ctx->op->value),
                              .flags = ctx->op->flags,
                              .created = created};
    v->exists = v->changed = true;
    add_result(ctx, v, /* value= */ false);
}

static void erase_key(struct key_view *v)
{
    v->changed = v->changed || v->exists;
    v->exists = false;
    v->row = (struct key_row){0};
    v->lock_changed = v->lock_changed || v->has_lock;
    v->has_lock = false;
    v->lock = (struct lock_row){0};
}

static bool matches_index(const struct op_context *ctx, const struct key_view *v)
{
    if (ctx->op->index == 0)
        return !v->exists;
    return !v->changed && key_view_has_index(v, ctx->op->index);
}

static void acquire_lock(struct op_context *ctx, struct key_view *v)
{
    struct session_row session;
    struct ulid node;

    if (!sessions_read_live(ctx->batch->store, ctx->batch->context, ctx->batch->turn,
                            &ctx->op->session, &node, &session)) {
        fail_op(ctx, "there is no such session");
        ctx->out->errors[ctx->out->errors_n - 1].no_session = true;
        return;
    }
    if (!ulid_is_zero(&v->lock.session) && !ulid_equal(&v->lock.session, &ctx->op->session)) {
        fail_op(ctx, "another session holds the lock");
        return;
    }
    if (ulid_is_zero(&v->lock.session)) {
        if (v->lock.delay_until_ms > ctx->batch->turn->wall_us / KITH_MS) {
            fail_op(ctx, "the lock is in its lock delay: the session that held it has just ended");
            return;
        }
        v->lock = (struct lock_row){.session = ctx->op->session,
                                    .node = node,
                                    .count = v->lock.count + 1,
                                    .delete_keys = session.delete_keys,
                                    .delay_ms = session.delay_ms};
        v->has_lock = v->lock_changed = true;
    }
    set_key(ctx, v);
}

static bool has_lock(const struct op_context *ctx, const struct key_view *v)
{
    return !ulid_is_zero(&ctx->op->session) && ulid_equal(&v->lock.session, &ctx->op->session);
}

static void release_lock(struct op_context *ctx, struct key_view *v)
{
    if (!has_lock(ctx, v)) {
        fail_op(ctx, "this session does not hold the lock");
        return;
    }
    v->lock.session = v->lock.node = (struct ulid){0};
    v->lock_changed = true;
    set_key(ctx, v);
}

/* Releases the lock of an ended session. The lock stays unavailable for the session's lock delay. */
static void end_lock(struct op_context *ctx, struct key_view *v)
{
    bool deletes = v->lock.delete_keys;

    if (!has_lock(ctx, v))
        return;
    v->lock.session = v->lock.node = (struct ulid){0};
    v->lock.delay_until_ms = ctx->batch->turn->wall_us / KITH_MS + v->lock.delay_ms;
    v->lock_changed = true;
    if (!deletes || !v->exists)
        return;
    v->exists = false;
    v->row = (struct key_row){0};
    v->changed = true;
}

/* Modifies a copy of the grants, since a failed transaction restores the previous view. */
static void apply_grant(struct op_context *ctx, struct key_view *v)
{
    struct grants *all = arena_alloc(ctx->batch->mem, sizeof(*all));

    if (v->grants)
        *all = *v->grants;
    v->grants = all;
    const char *why = grants_apply(all, ctx->batch->turn, ctx->op, ctx->batch->mem);

    if (why)
        fail_op(ctx, why);
}

/* ---- trees: all keys with a prefix ---- */

/* Loads all keys with this prefix into the views. */
static void load_tree(struct kv_txn_batch *batch, struct bytes prefix)
{
    const struct state *state = batch->turn->state;
    const struct row *row = state_first(state, TABLE_ID_KEY, prefix);

    for (; row; row = state_next(state, row, prefix))
        (void)load_view(batch, row->key);
}

static void get_tree(struct op_context *ctx)
{
    load_tree(ctx->batch, ctx->op->key);
    for (uint32_t i = 0; i < ctx->batch->views_n; i++) {
        const struct key_view *v = &ctx->batch->views[i];

        if (v->exists && bytes_starts(v->key, ctx->op->key) && !ctx->out->errors_n)
            add_result(ctx, v, /* value= */ true);
    }
}

static void delete_tree(struct op_context *ctx)
{
    load_tree(ctx->batch, ctx->op->key);
    for (uint32_t i = 0; i < ctx->batch->views_n; i++) {
        struct key_view *v = &ctx->batch->views[i];

        if (v->exists && bytes_starts(v->key, ctx->op->key))
            erase_key(v);
    }
}

/* ---- transactions ---- */

static void compare_and_set(struct op_context *ctx, struct key_view *v)
{
    if (matches_index(ctx, v))
        set_key(ctx, v);
    else
        fail_op(ctx, "the key's index does not match");
}

static void compare_and_delete(struct op_context *ctx, struct key_view *v)
{
    if (!v->exists)
        return; /* succeeds, as in Consul */
    if (matches_index(ctx, v))
        erase_key(v);
    else
        fail_op(ctx, "the key's index does not match");
}

static void get_key(struct op_context *ctx, const struct key_view *v)
{
    if (v->exists)
        add_result(ctx, v, /* value= */ true);
    else if (ctx->op->kind == KEY_OP_KIND_GET)
        fail_op(ctx, "there is no such key");
}

static void check_condition(struct op_context *ctx, const struct key_view *v)
{
    if (ctx->op->kind == KEY_OP_KIND_CHECK_NOT_EXISTS) {
        if (v->exists)
            fail_op(ctx, "the key exists");
        return;
    }
    bool good = ctx->op->kind == KEY_OP_KIND_CHECK_INDEX ? v->exists && matches_index(ctx, v)
                                                         : has_lock(ctx, v);

    if (!v->exists)
        fail_op(ctx, "there is no such key");
    else if (!good)
        fail_op(ctx, ctx->op->kind == KEY_OP_KIND_CHECK_INDEX
                         ? "the key's index does not match"
                         : "this session does not hold the lock");
    else
        add_result(ctx, v, /* value= */ false);
}

static void apply_to_key(struct op_context *ctx, struct key_view *v)
{
    switch (ctx->op->kind) {
    case KEY_OP_KIND_SET:
        set_key(ctx, v);
        break;
    case KEY_OP_KIND_CAS:
        compare_and_set(ctx, v);
        break;
    case KEY_OP_KIND_LOCK:
        acquire_lock(ctx, v);
        break;
    case KEY_OP_KIND_UNLOCK:
        release_lock(ctx, v);
        break;
    case KEY_OP_KIND_DELETE:
        erase_key(v);
        break;
    case KEY_OP_KIND_DELETE_CAS:
        compare_and_delete(ctx, v);
        break;
    case KEY_OP_KIND_END_LOCK:
        end_lock(ctx, v);
        break;
    case KEY_OP_KIND_CLAIM:
    case KEY_OP_KIND_LEASE:
    case KEY_OP_KIND_DECIDE:
    case KEY_OP_KIND_JOIN:
        apply_grant(ctx, v);
        break;
    case KEY_OP_KIND_GET:
    case KEY_OP_KIND_GET_OR_EMPTY:
        get_key(ctx, v);
        break;
    default:
        check_condition(ctx, v);
    }
}

static void apply_op(struct op_context *ctx)
{
    if (ctx->op->kind == KEY_OP_KIND_GET_TREE)
        get_tree(ctx);
    else if (ctx->op->kind == KEY_OP_KIND_DELETE_TREE)
        delete_tree(ctx);
    else
        apply_to_key(ctx, load_view(ctx->batch, ctx->op->key));
}

struct saved_view { /* for rolling back a failed transaction */
    const struct saved_view *next;
    uint32_t at;
    struct key_view view;
};

static const struct saved_view *save_views(const struct kv_txn_batch *batch,
                                           const struct key_op *ops, uint32_t n)
{
    struct saved_view *first = NULL;

    for (uint32_t i = 0; i < batch->views_n; i++) {
        if (!is_touched(&batch->views[i], ops, n))
            continue;
        struct saved_view *one = arena_alloc(batch->mem, sizeof(*one));

        *one = (struct saved_view){.next = first, .at = i, .view = batch->views[i]};
        first = one;
    }
    return first;
}

void kv_txn_apply(struct kv_txn_batch *batch, const struct key_op *ops, uint32_t n,
                  struct kv_txn_outcome *ret)
{
    uint32_t before_n = batch->views_n;
    const struct saved_view *before = save_views(batch, ops, n);

    *ret = (struct kv_txn_outcome){0};
    for (uint32_t i = 0; i < n && !ret->errors_n; i++) {
        struct op_context ctx = {.batch = batch, .op = &ops[i], .op_index = i, .out = ret};

        apply_op(&ctx);
    }
    if (!ret->errors_n)
        return;
    ret->results_n = 0;
    batch->views_n = before_n;
    for (; before; before = before->next)
        batch->views[before->at] = before->view;
}

/* ---- encoding the rows ---- */

struct row_encoder {
    struct kv_txn_batch *batch;
    struct bytes *records;
    uint32_t n;
};

/* An empty value deletes the row. Returns the new record's timestamp in *ret_stamp. */
static int encode_row(struct row_encoder *ctx, enum table_id table, struct bytes key,
                      const struct buf *value, uint64_t *ret_stamp)
{
    struct buf out = {0};
    struct record record;
    struct wire_error err;
    int r = state_draft(ctx->batch->turn->state, table, key, buf_bytes(value), &out);

    if (r == STATE_OLD && value->len == 0)
        r = 0; /* nothing to delete: the transaction both created and deleted it */
    else if (r == 0) {
        struct bytes bytes = arena_bytes(ctx->batch->mem, buf_bytes(&out));

        ctx->records[ctx->n++] = bytes;
        r = record_decode(&record, bytes, ctx->batch->mem, &err) == 0 ? 0 : STATE_BAD;
        *ret_stamp = record.version.minor;
    }
    buf_deinit(&out);
    return r;
}

static int encode_grants(struct row_encoder *ctx, const struct key_view *v)
{
    struct grant_row rows[GRANTS_ROWS];
    uint32_t n = v->grants ? grants_encode_rows(v->grants, rows) : 0;
    uint64_t stamp;
    int r = 0;

    for (uint32_t i = 0; i < n; i++) {
        if (r == 0)
            r = encode_row(ctx, rows[i].table, v->key, &rows[i].value, &stamp);
        buf_deinit(&rows[i].value);
    }
    return r;
}

static int encode_view(struct row_encoder *ctx, struct key_view *v)
{
    struct buf value = {0}, lock_value = {0};
    int r = 0;

    if (v->exists)
        key_row_encode(&value, &v->row);
    if (v->has_lock)
        lock_row_encode(&lock_value, &v->lock);
    if (v->changed)
        r = encode_row(ctx, TABLE_ID_KEY, v->key, &value, &v->stamp);
    if (r == 0 && v->lock_changed)
        r = encode_row(ctx, TABLE_ID_LOCK, v->key, &lock_value, &v->lock_stamp);
    buf_deinit(&value);
    buf_deinit(&lock_value);
    if (r == 0)
        r = encode_grants(ctx, v);
    return r;
}

int kv_txn_encode_rows(struct kv_txn_batch *batch, struct bytes **ret, uint32_t *ret_n)
{
    size_t max_rows = 2 + GRANTS_ROWS; /* rows per view */
    struct row_encoder ctx = {
        .batch = batch,
        .records = arena_array(batch->mem, max_rows * batch->views_n, sizeof(*ctx.records))};
    int r = 0;

    for (uint32_t i = 0; i < batch->views_n && r == 0; i++)
        r = encode_view(&ctx, &batch->views[i]);
    *ret = ctx.records;
    *ret_n = ctx.n;
    return r;
}
