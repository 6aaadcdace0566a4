#include "core/control/kv/kv_server.h"

#include "core/control/catalog/realm_rows.h"
#include "core/control/catalog/service_status.h"
#include "core/control/common/context.h"
#include "core/control/kv/key_store.h"
#include "core/control/kv/keyfeed.h"
#include "core/control/kv/kv_forward.h"
#include "core/control/kv/kv_txn.h"
#include "core/control/kv/paxos/proposer_batch.h"
#include "core/control/placement/scheduler.h"
#include "core/state/owners.h"
#include "core/wire/text.h"
#include "lib/base/mem.h"
#include "lib/base/plant.h"

#include <string.h>

/* The proposer is the first live voter by rendezvous hashing of this id. All keys share one id, so that any
 * transaction is a single decision. */
static const struct ulid proposer_id = {
    .b = {'k', 'e', 'y', 's', ' ', 'a', 'n', 'd', ' ', 'l', 'o', 'c', 'k', 's', ' ', ' '}};

struct key_lock {
    struct bytes key; /* owned */
    struct ulid session, node;
    kith_time missing_since_us; /* since when the session's row is missing; otherwise KITH_NEVER */
    TREE_ENTRY(key_lock) by_key;
};

static inline int compare_locks(const struct key_lock *a, const struct key_lock *b)
{
    return bytes_compare(a->key, b->key);
}

TREE_FUNCTIONS(key_locks, key_lock, by_key, compare_locks)

static void remove_lock(struct kv_server *k, struct key_lock *l)
{
    TREE_REMOVE(key_locks, &k->locks, l);
    mem_free((void *)(uintptr_t)l->key.data);
    mem_free(l);
}

void kv_server_deinit(struct kv_server *k)
{
    struct key_lock *l, *next;

    TREE_FOREACH_SAFE(l, key_locks, &k->locks, next)
    remove_lock(k, l);
}

/* ---- the index of locks ---- */

static void index_lock(struct kv_server *k, const struct row *row)
{
    struct key_lock wanted = {.key = row->key};
    struct key_lock *lock = TREE_FIND(key_locks, &k->locks, &wanted);
    struct lock_row value = {0};
    struct wire_error err;
    struct arena mem = {0};
    bool bad = (row->flags & ROW_TOMBSTONE) || lock_row_decode(&value, row->value, &mem, &err);

    if (bad || ulid_is_zero(&value.session)) {
        if (lock)
            remove_lock(k, lock);
    } else {
        if (!lock) {
            lock = mem_alloc(sizeof(*lock));
            lock->key = bytes_of(mem_copy(row->key.data, row->key.len), row->key.len);
            TREE_INSERT(key_locks, &k->locks, lock);
        }
        lock->session = value.session;
        lock->node = value.node;
        lock->missing_since_us = KITH_NEVER;
    }
    arena_deinit(&mem);
}

void kv_server_on_row(struct key_store *store, struct context *c, struct turn *t,
                      const struct row *row)
{
    struct kv_server *k = &store->server;
    size_t bytes = row->value.len + row->key.len;

    if (row->table == TABLE_ID_LOCK)
        index_lock(k, row);
    else {
        k->free_keys -= k->free_keys > 0;
        k->free_bytes -= bytes < k->free_bytes ? bytes : k->free_bytes;
    }
    acceptor_on_row(store, t);
    keyfeed_mark_changed(&store->keyfeed, TABLE_ID_KEY, row->key);
    k->dirty = c->dirty = true;
}

void kv_server_start(struct key_store *store, struct turn *t)
{
    struct row row = {0};

    while (state_walk(t->state, TABLE_ID_LOCK, &row))
        index_lock(&store->server, &row);
    store->server.dirty = true;
    if (store->keyfeed.enabled)
        keyfeed_queue_snapshot(store, t);
}

void kv_server_on_member(struct key_store *store, struct turn *t, const struct ulid *node)
{
    const struct row *row = state_first(t->state, TABLE_ID_SESSION, ulid_bytes(node));

    for (; row; row = state_next(t->state, row, ulid_bytes(node)))
        keyfeed_mark_changed(&store->keyfeed, TABLE_ID_SESSION, row->key);
    store->server.dirty = store->sessions.dirty = true;
    store->reconfig.up_to_date = false;
}

/* ---- locks whose session has ended ---- */

static bool has_session_ended(struct key_store *store, struct context *c, struct turn *t,
                              struct key_lock *l)
{
    struct buf key = {0};
    struct session_row value;
    struct ulid node;
    const struct session_entry *winner =
        session_index_find(&store->sessions.index, &l->session, &c->self).winner;

    /* The voters need a row that ends the session. It follows soon after the death of the session's host
     * (orphan_sessions.h). */
    if (sessions_read_live(store, c, t, &l->session, &node, &value) ||
        (winner && !winner->ended && renewals_need_quorum(c))) {
        l->missing_since_us = KITH_NEVER;
        return false;
    }
    instance_key_put(&key, &l->node, &l->session);
    bool has_row = state_get_any(t->state, TABLE_ID_SESSION, buf_bytes(&key)) != NULL;

    buf_deinit(&key);
    if (has_row)
        return true;
    if (l->missing_since_us == KITH_NEVER)
        l->missing_since_us = t->now_us;
    return t->now_us >= l->missing_since_us + SESSION_UNKNOWN_GRACE;
}

bool kv_server_is_proposer(const struct context *c)
{
    struct ulid node;

    return c->catalog.voters.version
               ? kv_server_find_proposer(c, &node) && ulid_equal(&node, &c->self)
               : coordinator_is_self(&c->catalog, &proposer_id);
}

bool kv_server_find_proposer(const struct context *c, struct ulid *ret)
{
    return coordinator_find_voter(&c->catalog, &proposer_id, ret);
}

/* The request carries the rows that prove to the voters that the session has ended (renewals.h). */
static void propose_release(struct key_store *store, struct context *c, struct turn *t,
                            const struct key_lock *l)
{
    struct key_op op = {.kind = KEY_OP_KIND_END_LOCK, .key = l->key, .session = l->session};
    struct bytes records[2];
    struct change_keys request = {
        .ops = &op, .ops_n = 1, .strict = renewals_need_quorum(c), .records = records};
    struct buf payload = {0}, key = {0};

    instance_key_put(&key, &l->node, &l->session);
    owners_sign(t->state);
    const struct row *rows[] = {state_get_any(t->state, TABLE_ID_SESSION, buf_bytes(&key)),
                                sessions_find(store, c, t, &l->session)};

    for (size_t i = 0; i < 2; i++) {
        if (rows[i])
            records[request.records_n++] = rows[i]->record;
    }
    change_keys_encode(&payload, &request);
    proposer_submit(store, c, t, /* in= */ NULL, /* forwarded= */ false, buf_bytes(&payload));
    buf_deinit(&payload);
    buf_deinit(&key);
}

kith_time kv_server_reconcile(struct key_store *store, struct context *c, struct turn *t)
{
    struct kv_server *k = &store->server;
    struct key_lock *l;
    bool must_recheck = false;

    if (TREE_EMPTY(&k->locks))
        return KITH_NEVER;
    if (!k->dirty && t->now_us < k->check_us)
        return k->check_us;
    /* Do not propose a pending release again for every row that arrives. */
    if (t->now_us < k->check_us && k->check_us != KITH_NEVER)
        return k->check_us;
    k->dirty = false;
    k->check_us = KITH_NEVER;
    if (!kv_server_is_proposer(c))
        return KITH_NEVER;
    TREE_FOREACH (l, key_locks, &k->locks) {
        if (has_session_ended(store, c, t, l)) {
            propose_release(store, c, t, l);
            must_recheck = true;
        }
        must_recheck = must_recheck || l->missing_since_us != KITH_NEVER;
    }
    if (must_recheck)
        k->check_us = t->now_us + KEYS_RELEASE_RETRY;
    return k->check_us;
}

/* ---- capacity ---- */

static void count_capacity(struct key_store *store, struct turn *t)
{
    struct row row = {0};
    uint32_t keys = 0;
    size_t bytes = 0;

    while (state_walk(t->state, TABLE_ID_KEY, &row)) {
        keys++;
        bytes += row.value.len + row.key.len;
    }
    store->server.free_keys = keys < KEYS_MAX ? KEYS_MAX - keys : 0;
    store->server.free_bytes = bytes < KEYS_BYTES_MAX ? KEYS_BYTES_MAX - bytes : 0;
    store->server.counted_us = t->now_us;
}

static bool has_capacity(struct key_store *store, struct turn *t, const struct change_keys *request)
{
    struct kv_server *k = &store->server;
    size_t bytes = 0;
    bool adds = false;

    for (uint32_t i = 0; i < request->ops_n; i++) {
        const struct key_op *op = &request->ops[i];

        adds = adds || op->kind == KEY_OP_KIND_SET || op->kind == KEY_OP_KIND_CAS ||
               op->kind == KEY_OP_KIND_LOCK;
        bytes += op->value.len + op->key.len;
    }
    if (!adds)
        return true;
    bool fits = k->free_keys > request->ops_n && k->free_bytes > bytes;

    if (!fits && (k->counted_us == 0 || t->now_us >= k->counted_us + KEYS_RECOUNT_INTERVAL)) {
        count_capacity(store, t);
        fits = k->free_keys > request->ops_n && k->free_bytes > bytes;
    }
    return fits;
}

/* ---- plain writes ---- */

static int write_key(struct turn *t, const struct key_op *op, struct arena *mem)
{
    struct key_view current = key_view_read(t, op->key, mem);
    struct key_row row = {.value = op->value, .flags = op->flags};
    struct buf value = {0};

    if (current.exists)
        row.created = current.row.created ? current.row.created : current.stamp;
    key_row_encode(&value, &row);
    int r = state_put(t->state, TABLE_ID_KEY, op->key, buf_bytes(&value), /* major= */ 0,
                      /* expires_ms= */ 0);

    buf_deinit(&value);
    return r;
}

/* Also deletes a key that this host lacks: an earlier write of it may not have arrived yet. */
static int erase_key(struct turn *t, struct bytes key)
{
    if (PLANTED(PLANT_DELETE_SKIPPED) && !state_get(t->state, TABLE_ID_KEY, key))
        return 0;
    return state_delete_unseen(t->state, TABLE_ID_KEY, key);
}

static int erase_tree(struct turn *t, struct bytes prefix)
{
    const struct row *row = state_first(t->state, TABLE_ID_KEY, prefix), *next;
    int r = 0;

    for (; r == 0 && row; row = next) {
        next = state_next(t->state, row, prefix); /* a deleted row cannot continue the iteration */
        r = erase_key(t, row->key);
    }
    return r;
}

static int apply_plain_op(struct turn *t, const struct key_op *op, struct arena *mem)
{
    switch (op->kind) {
    case KEY_OP_KIND_SET:
        return write_key(t, op, mem);
    case KEY_OP_KIND_DELETE:
        return erase_key(t, op->key);
    default:
        return erase_tree(t, op->key);
    }
}

static void write_locally(struct key_store *store, struct turn *t, const struct incoming *in,
                          const struct key_op *op, struct arena *mem)
{
    /* `keys_seq` is the number of the keyfeed update that makes the change visible over HTTP. */
    struct keys_changed changed = {.succeeded = true, .keys_seq = keyfeed_reserve_sequence(store)};
    struct buf out = {0};
    struct key_info info;

    if (apply_plain_op(t, op, mem) != 0) {
        turn_fail(
            t, in, FAIL_CODE_NOT_READY,
            "this host cannot write now (is its clock ahead?): try again, or use another host");
        return;
    }
    if (op->kind == KEY_OP_KIND_SET) {
        struct key_view now = key_view_read(t, op->key, mem);

        info = key_view_info(&now, /* value= */ false);
        changed.results = &info;
        changed.results_n = 1;
    }
    keys_changed_encode(&out, &changed);
    turn_reply(t, in, WIRE_KEYS_CHANGED, buf_bytes(&out), state_unstored_token(t->state));
    buf_deinit(&out);
}

/* ---- requests ---- */

static bool is_locked(const struct key_store *store, const struct key_op *op)
{
    struct key_lock wanted = {.key = op->key};
    const struct key_lock *l =
        TREE_FROM(key_locks, (struct key_locks *)(uintptr_t)&store->server.locks, &wanted);

    if (!l || op->kind == KEY_OP_KIND_SET)
        return false;
    return op->kind == KEY_OP_KIND_DELETE_TREE ? bytes_starts(l->key, op->key)
                                               : bytes_equal(l->key, op->key);
}

/* Whether the request is a single unconditional write. A locked key must be deleted together with its lock, by the
 * proposer. */
static bool is_plain_write(const struct key_store *store, const struct change_keys *request)
{
    const struct key_op *op = request->ops;

    return request->ops_n == 1 && !request->strict && !is_locked(store, op) &&
           (op->kind == KEY_OP_KIND_SET || op->kind == KEY_OP_KIND_DELETE ||
            op->kind == KEY_OP_KIND_DELETE_TREE);
}

/* Returns an error message, or NULL if the request is valid. */
static const char *validate_request(const struct context *c, const struct change_keys *request)
{
    size_t bytes = 0, value_max = KEY_OP_VALUE_MAX;

    if (members_feature_level(c->catalog.members) < FEATURE_VALUES)
        value_max = KEYS_VALUE_MAX_LEGACY;

    for (uint32_t i = 0; i < request->ops_n; i++) {
        const struct key_op *op = &request->ops[i];
        bool tree = op->kind == KEY_OP_KIND_GET_TREE || op->kind == KEY_OP_KIND_DELETE_TREE;

        bytes += op->value.len;
        if (op->value.len > value_max)
            return "hosts with an earlier version of Kith accept values of at most 64 KiB: upgrade them first";
        if ((op->key.len == 0 && !tree) || !wire_text_ok(op->key))
            return "a key is 1 to 255 bytes of UTF-8";
        if (op->kind == 0 || op->kind >= KEY_OP_KIND_END_LOCK)
            return "there is no such operation on keys";
    }
    if (request->ops_n == 0)
        return "the transaction has no operations";
    if (bytes > KEY_OP_VALUE_MAX)
        return "all values of one transaction are 512 KiB at most";
    return NULL;
}

/* Returns an error message if the request writes a key of a realm that is not active here (catalog/realm_rows.h), or
 * NULL. */
static const char *check_realm_active(const struct turn *t, const struct change_keys *request,
                                      struct arena *mem)
{
    struct realm realm;

    for (uint32_t i = 0; i < request->ops_n; i++) {
        const struct key_op *op = &request->ops[i];
        bool reads = op->kind >= KEY_OP_KIND_GET && op->kind <= KEY_OP_KIND_CHECK_NOT_EXISTS;

        if (!reads && realm_is_standby_key(t->state, op->key, op->kind == KEY_OP_KIND_DELETE_TREE,
                                           &realm, mem))
            return arena_printf(mem,
                                "these keys belong to the realm " BYTES_FMT
                                ", which is now active in the cluster " BYTES_FMT,
                                BYTES_ARG(realm.name), BYTES_ARG(realm.row.bridge));
    }
    return NULL;
}

/* The proposer may not yet have the row of a session that was just opened. */
static void attach_session_rows(struct key_store *store, struct context *c, struct turn *t,
                                struct change_keys *request, struct arena *mem)
{
    struct bytes *records = arena_array(mem, request->ops_n, sizeof(*records));

    request->records_n = 0;
    for (uint32_t i = 0; i < request->ops_n; i++) {
        const struct ulid *id = &request->ops[i].session;

        if (ulid_is_zero(id))
            continue;
        owners_sign(t->state);
        const struct row *row = sessions_find(store, c, t, id);

        if (row)
            records[request->records_n++] = row->record;
    }
    request->records = records;
}

/* A proposer of an older release accepts indexes only as raw HLC timestamps. */
static void convert_indexes(struct turn *t, struct change_keys *request, struct arena *mem)
{
    struct key_op *ops = arena_array(mem, request->ops_n, sizeof(*ops));

    memcpy(ops, request->ops, request->ops_n * sizeof(*ops));
    for (uint32_t i = 0; i < request->ops_n; i++) {
        struct key_view current;

        if (!ops[i].index)
            continue;
        current = key_view_read(t, ops[i].key, mem);
        if (key_view_has_index(&current, ops[i].index))
            ops[i].index = key_view_info(&current, /* value= */ false).index;
    }
    request->ops = ops;
}

static void send_to_proposer(struct key_store *store, struct context *c, struct turn *t,
                             const struct incoming *in, struct change_keys *request,
                             struct arena *mem)
{
    struct buf payload = {0};
    struct ulid node;

    attach_session_rows(store, c, t, request, mem);
    convert_indexes(t, request, mem);
    change_keys_encode(&payload, request);
    /* While a new cluster waits for its seed hosts, its founder handles the request itself: only the founder can
     * list the missing seeds. */
    bool founding = voters_start_stage(&c->catalog) == FIRST_START_WAITS && t->first_start->founder;

    if (founding || !kv_server_find_proposer(c, &node) || ulid_equal(&node, &c->self))
        proposer_submit(store, c, t, in, /* forwarded= */ false, buf_bytes(&payload));
    else
        kv_forward_send(store, c, t, in, &node, WIRE_CHANGE_KEYS, buf_bytes(&payload));
    buf_deinit(&payload);
}

static void fail_request(struct turn *t, const struct incoming *in, bool forwarded,
                         enum fail_code code, const char *text)
{
    proposer_reply_error(t, in->route, in->envelope->correlation, forwarded, code, text);
}

void kv_server_handle_txn(struct key_store *store, struct context *c, struct turn *t,
                          const struct incoming *in, bool forwarded)
{
    struct arena mem = {0};
    struct change_keys request;
    struct wire_error err;
    const char *why = NULL;

    if (change_keys_decode(&request, in->payload, &mem, &err))
        fail_request(t, in, forwarded, FAIL_CODE_BAD_REQUEST, err.field);
    else if ((why = validate_request(c, &request)) != NULL)
        fail_request(t, in, forwarded, FAIL_CODE_BAD_REQUEST, why);
    else if (ulid_is_zero(&t->post->cluster))
        fail_request(t, in, forwarded, FAIL_CODE_NOT_READY,
                     "this host has not joined a cluster yet");
    else if ((why = check_realm_active(t, &request, &mem)) != NULL)
        fail_request(t, in, forwarded, FAIL_CODE_REJECTED, why);
    else if (!has_capacity(store, t, &request))
        fail_request(t, in, forwarded, FAIL_CODE_REJECTED,
                     "the key-value store is full: delete some keys");
    else if (forwarded)
        proposer_submit(store, c, t, in, forwarded, in->payload);
    else if (is_plain_write(store, &request))
        write_locally(store, t, in, request.ops, &mem);
    else
        send_to_proposer(store, c, t, in, &request, &mem);
    arena_deinit(&mem);
}
