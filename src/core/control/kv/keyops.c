#include "core/control/kv/keyops.h"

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

static struct key_view *find_view(const struct keyops *o, struct bytes key)
{
    for (uint32_t i = 0; i < o->views_n; i++) {
        if (bytes_equal(o->views[i].key, key))
            return &o->views[i];
    }
    return NULL;
}

/* Pointers to views are valid until the next view is added. */
static struct key_view *load_view(struct keyops *o, struct bytes key)
{
    struct key_view *v = find_view(o, key);

    if (v)
        return v;
    if (o->views_n == o->views_cap) {
        struct key_view *more =
            arena_array(o->mem, o->views_cap ? 2 * (size_t)o->views_cap : 16, sizeof(*more));

        if (o->views_n)
            memcpy(more, o->views, o->views_n * sizeof(*more));
        o->views = more;
        o->views_cap = o->views_cap ? 2 * o->views_cap : 16;
    }
    v = &o->views[o->views_n++];
    *v = key_view_read(o->turn, arena_bytes(o->mem, key), o->mem);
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

bool keyops_has_conflict(const struct keyops *o, const struct key_op *ops, uint32_t n)
{
    for (uint32_t k = 0; k < o->views_n; k++) {
        const struct key_view *v = &o->views[k];

        if ((v->changed || v->lock_changed || grants_count_changes(v->grants)) &&
            is_touched(v, ops, n))
            return true;
    }
    return false;
}

/* ---- one operation ---- */

struct op_context {
    struct keyops *o;
    const struct key_op *op;
    uint32_t op_index;
    struct keyops_outcome *out;
};

static void fail_op(struct op_context *ctx, const char *text)
{
    ctx->out->errors[ctx->out->errors_n++] =
        (struct key_error){.op = ctx->op_index, .text = bytes_str(text)};
}

static void add_result(struct op_context *ctx, const struct key_view *v, bool value)
{
    struct keyops_outcome *out = ctx->out;

    out->value_bytes += value ? v->row.value.len : 0;
    if (out->results_n == KEYS_CHANGED_RESULTS_MAX_ITEMS || out->value_bytes > KEYOPS_VALUES_MAX) {
        fail_op(ctx, "these keys are too many, or too long, for one transaction");
        return;
    }
    if (out->results_n == out->results_cap) {
        uint32_t cap = out->results_cap ? 2 * out->results_cap : 64;
        struct key_result *more = arena_array(ctx->o->mem, cap, sizeof(*more));

        if (out->results_n)
            memcpy(more, out->results, out->results_n * sizeof(*more));
        out->results = more;
        out->results_cap = cap;
    }
    out->results[out->results_n++] =
        (struct key_result){.view = (uint32_t)(v - ctx->o->views), .with_value = value};
}

static void set_key(struct op_context *ctx, struct key_view *v)
{
    uint64_t created = 0;

    if (v->exists)
        created = v->row.created ? v->row.created : v->stamp;
    v->row = (struct key_row){.value = arena_bytes(ctx->o->mem, ctx->op->value),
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

static bool has_index(const struct op_context *ctx, const struct key_view *v)
{
    if (ctx->op->index == 0)
        return !v->exists;
    return !v->changed && key_view_has_index(v, ctx->op->index);
}

static void acquire_lock(struct op_context *ctx, struct key_view *v)
{
    struct session_row session;
    struct ulid node;

    if (!sessions_read_live(ctx->o->store, ctx->o->context, ctx->o->turn, &ctx->op->session, &node,
                            &session)) {
        fail_op(ctx, "there is no such session");
        ctx->out->errors[ctx->out->errors_n - 1].no_session = true;
        return;
    }
    if (!ulid_is_zero(&v->lock.session) && !ulid_equal(&v->lock.session, &ctx->op->session)) {
        fail_op(ctx, "another session holds the lock");
        return;
    }
    if (ulid_is_zero(&v->lock.session)) {
        if (v->lock.free_ms > ctx->o->turn->wall_us / KITH_MS) {
            fail_op(ctx, "the lock is in its lock delay: the session that held it has just ended");
            return;
        }
        v->lock = (struct lock_row){.session = ctx->op->session,
                                    .node = node,
                                    .count = v->lock.count + 1,
                                    .deletes = session.deletes,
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
    bool deletes = v->lock.deletes;

    if (!has_lock(ctx, v))
        return;
    v->lock.session = v->lock.node = (struct ulid){0};
    v->lock.free_ms = ctx->o->turn->wall_us / KITH_MS + v->lock.delay_ms;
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
    struct grants *all = arena_alloc(ctx->o->mem, sizeof(*all));

    if (v->grants)
        *all = *v->grants;
    v->grants = all;
    const char *why = grants_apply(all, ctx->o->turn, ctx->op, ctx->o->mem);

    if (why)
        fail_op(ctx, why);
}

/* ---- trees: all keys with a prefix ---- */

/* Loads all keys with this prefix into the views. */
static void load_tree(struct keyops *o, struct bytes prefix)
{
    const struct state *state = o->turn->state;
    const struct row *row = state_first(state, TABLE_ID_KEY, prefix);

    for (; row; row = state_next(state, row, prefix))
        (void)load_view(o, row->key);
}

static void get_tree(struct op_context *ctx)
{
    load_tree(ctx->o, ctx->op->key);
    for (uint32_t i = 0; i < ctx->o->views_n; i++) {
        const struct key_view *v = &ctx->o->views[i];

        if (v->exists && bytes_starts(v->key, ctx->op->key) && !ctx->out->errors_n)
            add_result(ctx, v, /* value= */ true);
    }
}

static void delete_tree(struct op_context *ctx)
{
    load_tree(ctx->o, ctx->op->key);
    for (uint32_t i = 0; i < ctx->o->views_n; i++) {
        struct key_view *v = &ctx->o->views[i];

        if (v->exists && bytes_starts(v->key, ctx->op->key))
            erase_key(v);
    }
}

/* ---- transactions ---- */

static void compare_and_set(struct op_context *ctx, struct key_view *v)
{
    if (has_index(ctx, v))
        set_key(ctx, v);
    else
        fail_op(ctx, "the key's index does not match");
}

static void compare_and_delete(struct op_context *ctx, struct key_view *v)
{
    if (!v->exists)
        return; /* succeeds, as in Consul */
    if (has_index(ctx, v))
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
    bool good = ctx->op->kind == KEY_OP_KIND_CHECK_INDEX ? v->exists && has_index(ctx, v)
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
        apply_to_key(ctx, load_view(ctx->o, ctx->op->key));
}

struct saved_view { /* for rolling back a failed transaction */
    const struct saved_view *next;
    uint32_t at;
    struct key_view view;
};

static const struct saved_view *save_views(const struct keyops *o, const struct key_op *ops,
                                           uint32_t n)
{
    struct saved_view *first = NULL;

    for (uint32_t i = 0; i < o->views_n; i++) {
        if (!is_touched(&o->views[i], ops, n))
            continue;
        struct saved_view *one = arena_alloc(o->mem, sizeof(*one));

        *one = (struct saved_view){.next = first, .at = i, .view = o->views[i]};
        first = one;
    }
    return first;
}

void keyops_apply(struct keyops *o, const struct key_op *ops, uint32_t n,
                  struct keyops_outcome *ret)
{
    uint32_t before_n = o->views_n;
    const struct saved_view *before = save_views(o, ops, n);

    *ret = (struct keyops_outcome){0};
    for (uint32_t i = 0; i < n && !ret->errors_n; i++) {
        struct op_context ctx = {.o = o, .op = &ops[i], .op_index = i, .out = ret};

        apply_op(&ctx);
    }
    if (!ret->errors_n)
        return;
    ret->results_n = 0;
    o->views_n = before_n;
    for (; before; before = before->next)
        o->views[before->at] = before->view;
}

/* ---- encoding the rows ---- */

struct drafting {
    struct keyops *o;
    struct bytes *records;
    uint32_t n;
};

/* An empty value deletes the row. Returns the new record's timestamp in *ret_stamp. */
static int draft_row(struct drafting *ctx, enum table_id table, struct bytes key,
                     const struct buf *value, uint64_t *ret_stamp)
{
    struct buf out = {0};
    struct record record;
    struct wire_error err;
    int r = state_draft(ctx->o->turn->state, table, key, buf_bytes(value), &out);

    if (r == STATE_OLD && value->len == 0)
        r = 0; /* nothing to delete: the transaction both created and deleted it */
    else if (r == 0) {
        struct bytes bytes = arena_bytes(ctx->o->mem, buf_bytes(&out));

        ctx->records[ctx->n++] = bytes;
        r = record_decode(&record, bytes, ctx->o->mem, &err) == 0 ? 0 : STATE_BAD;
        *ret_stamp = record.version.minor;
    }
    buf_deinit(&out);
    return r;
}

static int draft_grants(struct drafting *ctx, const struct key_view *v)
{
    struct grant_row rows[GRANTS_ROWS];
    uint32_t n = v->grants ? grants_encode_rows(v->grants, rows) : 0;
    uint64_t stamp;
    int r = 0;

    for (uint32_t i = 0; i < n; i++) {
        if (r == 0)
            r = draft_row(ctx, rows[i].table, v->key, &rows[i].value, &stamp);
        buf_deinit(&rows[i].value);
    }
    return r;
}

static int draft_view(struct drafting *ctx, struct key_view *v)
{
    struct buf value = {0}, lock_value = {0};
    int r = 0;

    if (v->exists)
        key_row_encode(&value, &v->row);
    if (v->has_lock)
        lock_row_encode(&lock_value, &v->lock);
    if (v->changed)
        r = draft_row(ctx, TABLE_ID_KEY, v->key, &value, &v->stamp);
    if (r == 0 && v->lock_changed)
        r = draft_row(ctx, TABLE_ID_LOCK, v->key, &lock_value, &v->lock_stamp);
    buf_deinit(&value);
    buf_deinit(&lock_value);
    if (r == 0)
        r = draft_grants(ctx, v);
    return r;
}

int keyops_draft(struct keyops *o, struct bytes **ret, uint32_t *ret_n)
{
    size_t max_rows = 2 + GRANTS_ROWS; /* rows per view */
    struct drafting ctx = {
        .o = o, .records = arena_array(o->mem, max_rows * o->views_n, sizeof(*ctx.records))};
    int r = 0;

    for (uint32_t i = 0; i < o->views_n && r == 0; i++)
        r = draft_view(&ctx, &o->views[i]);
    *ret = ctx.records;
    *ret_n = ctx.n;
    return r;
}
