#include "core/state/rows_internal.h"
#include "core/state/sync_internal.h"
#include "lib/base/mem.h"

#include <string.h>

/* ---- task lists that are built from a response ---- */

struct key_list {
    uint64_t *v;
    uint32_t n, cap;
};

static void key_add(struct key_list *list, uint64_t key)
{
    MEM_RESERVE_ONE(list->v, list->n, list->cap);
    list->v[list->n++] = key;
}

/* Adds a task that takes ownership of the list, unless the list is empty. */
static void add_key_task(struct sync_session *session, enum sync_step step, struct key_list *list)
{
    if (list->n > 0)
        sync_add_task(session,
                      &(struct sync_task){.step = step, .keys = list->v, .keys_n = list->n});
    else
        mem_free(list->v);
    *list = (struct key_list){0};
}

/* Batches the nodes to compare into as few requests as possible. */
static void compare_add(struct sync_session *session, struct sync_task *task,
                        struct sync_subtree subtree)
{
    task->step = STEP_COMPARE;
    task->subtrees[task->subtrees_n++] = subtree;
    if (task->subtrees_n == SYNC_COMPARE_MAX) {
        sync_add_task(session, task);
        *task = (struct sync_task){0};
    }
}

static void compare_flush(struct sync_session *session, struct sync_task *task)
{
    if (task->subtrees_n > 0)
        sync_add_task(session, task);
}

/* ---- requests ---- */

static bool build_compare(struct turn *t, struct sync_request *req, struct arena *mem)
{
    const struct digest *digest = &state_table(t->state)->digest;
    struct sync_node *nodes = arena_array(mem, req->task.subtrees_n, sizeof(*nodes));

    for (uint32_t i = 0; i < req->task.subtrees_n; i++) {
        struct sync_subtree subtree = req->task.subtrees[i];
        struct digest_sum sum = digest_sum(digest, subtree.depth, subtree.prefix);

        nodes[i] = (struct sync_node){
            .depth = (uint8_t)subtree.depth,
            .prefix = subtree.prefix,
            .digest = sum.digest,
            .count = sum.count,
        };
    }
    req->kind = WIRE_SYNC_COMPARE;
    sync_compare_encode(&req->payload,
                        &(struct sync_compare){.nodes = nodes, .nodes_n = req->task.subtrees_n});
    return true;
}

static bool build_want(const struct sync *s, struct sync_request *req)
{
    uint32_t max = s->overload_us > 0 ? SYNC_SMALL_RECORDS : SYNC_WANT_MAX;
    uint32_t n = req->task.keys_n - req->task.at;

    if (n == 0)
        return false;
    struct sync_want want = {
        .keys = req->task.keys + req->task.at,
        .keys_n = n < max ? n : max,
    };
    req->kind = WIRE_SYNC_WANT;
    sync_want_encode(&req->payload, &want);
    return true;
}

static bool build_range(struct sync_request *req)
{
    struct sync_range range = {
        .depth = (uint8_t)req->task.subtrees[0].depth,
        .prefix = req->task.subtrees[0].prefix,
        .from = req->task.from,
    };

    req->kind = WIRE_SYNC_RANGE;
    sync_range_encode(&req->payload, &range);
    return true;
}

/* Adds the rows of the task's next keys until the frame is full, and advances task->at past them. */
static void collect_rows_by_key(struct turn *t, struct sync_task *task, struct sync_batch *batch)
{
    const struct table *table = state_table(t->state);

    for (; task->at < task->keys_n; task->at++) {
        struct digest_walk walk;
        struct digest_item *item = digest_find(&table->digest, task->keys[task->at], &walk);

        if (item && !sync_batch_add(batch, t->state, item, &walk))
            return;
    }
}

static bool build_push(struct sync *s, struct turn *t, struct sync_request *req, struct arena *mem)
{
    struct sync_task *task = &req->task;
    struct sync_batch batch;

    sync_batch_init(&batch, s, mem);
    if (task->step == STEP_PUSH)
        collect_rows_by_key(t, task, &batch);
    else if (!task->last)
        task->last =
            sync_batch_add_range(&batch, t->state, task->subtrees[0], task->from, &task->from);
    if (batch.n == 0)
        return false;
    s->counts.rows_out += batch.n;
    req->kind = WIRE_SYNC_PUSH;
    req->wait = batch.wait;
    sync_push_encode(&req->payload,
                     &(struct sync_push){.records = batch.records, .records_n = batch.n});
    return true;
}

bool sync_build_request(struct sync *s, struct turn *t, struct sync_request *req)
{
    struct arena mem = {0};
    bool built = false;

    switch (req->task.step) {
    case STEP_COMPARE:
        built = build_compare(t, req, &mem);
        break;
    case STEP_WANT:
        built = build_want(s, req);
        break;
    case STEP_RANGE:
        built = build_range(req);
        break;
    case STEP_PUSH:
    case STEP_PUSH_RANGE:
        built = build_push(s, t, req, &mem);
        break;
    }
    arena_deinit(&mem);
    return built;
}

/* ---- responses ---- */

/* Chooses from the row counts how to reconcile a child node: push it, stream it, or descend into it. */
static void compare_child(struct sync_session *session, struct sync_task *compare,
                          struct sync_subtree subtree, struct digest_sum local,
                          struct digest_sum remote)
{
    struct sync_task range_task = {.subtrees = {subtree}, .subtrees_n = 1, .from = subtree.prefix};

    if (local.digest == remote.digest && local.count == remote.count)
        return;
    if (remote.count == 0) {
        range_task.step = STEP_PUSH_RANGE;
        sync_add_task(session, &range_task);
    } else if (local.count * SYNC_STREAM_RATIO < remote.count) {
        range_task.step = STEP_RANGE;
        range_task.compare_after = local.count > 0;
        sync_add_task(session, &range_task);
    } else {
        compare_add(session, compare, subtree);
    }
}

static bool handle_split(struct turn *t, struct sync_session *session, struct sync_task *compare,
                         const struct sync_split *split)
{
    struct digest_sum local[DIGEST_FANOUT];

    if (split->depth >= DIGEST_DEPTH_MAX)
        return false;
    if (split->digests_n != DIGEST_FANOUT || split->counts_n != DIGEST_FANOUT)
        return false;
    digest_children(&state_table(t->state)->digest, split->depth, split->prefix, local);
    for (uint32_t i = 0; i < DIGEST_FANOUT; i++) {
        struct sync_subtree subtree = {
            .depth = (uint32_t)split->depth + 1,
            .prefix = digest_child(split->depth, split->prefix, i),
        };
        struct digest_sum remote = {split->digests[i], split->counts[i]};

        compare_child(session, compare, subtree, local[i], remote);
    }
    return true;
}

/* Sets *ret_key if the leaf lists this key hash, and *ret_same if the record hash matches too. */
static void find_in_leaf(const struct sync_leaf *leaf, uint64_t key, uint64_t hash, bool *ret_key,
                         bool *ret_same)
{
    *ret_key = *ret_same = false;
    for (uint32_t i = 0; i < leaf->keys_n; i++) {
        if (leaf->keys[i] == key) {
            *ret_key = true;
            *ret_same |= leaf->hashes[i] == hash;
        }
    }
}

static bool has_record(const struct digest *digest, uint64_t key, uint64_t hash)
{
    struct digest_walk walk;
    struct digest_item *item = digest_find(digest, key, &walk);

    for (; item && item->key_hash == key; item = digest_next(&walk)) {
        if (item->hash == hash)
            return true;
    }
    return false;
}

static bool handle_leaf(struct turn *t, struct sync_session *session, const struct sync_leaf *leaf,
                        struct key_list *want)
{
    const struct digest *digest = &state_table(t->state)->digest;
    struct sync_subtree subtree = {leaf->depth, leaf->prefix};
    struct key_list push = {0};
    bool listed, same;

    if (leaf->keys_n != leaf->hashes_n)
        return false;
    if (leaf->keys_n == 0) {
        sync_add_task(session, &(struct sync_task){.step = STEP_PUSH_RANGE,
                                                   .subtrees = {subtree},
                                                   .subtrees_n = 1,
                                                   .from = subtree.prefix});
        return true;
    }
    for (uint32_t i = 0; i < leaf->keys_n; i++) {
        if (!has_record(digest, leaf->keys[i], leaf->hashes[i]))
            key_add(want, leaf->keys[i]);
    }
    uint64_t last = digest_last(subtree.depth, subtree.prefix), before = 0;
    struct digest_walk walk;
    struct digest_item *item = digest_seek(digest, subtree.prefix, &walk);
    for (; item && item->key_hash <= last; item = digest_next(&walk)) {
        find_in_leaf(leaf, item->key_hash, item->hash, &listed, &same);
        /* List colliding key hashes only once. */
        if (!listed && (push.n == 0 || item->key_hash != before))
            key_add(&push, item->key_hash);
        before = item->key_hash;
    }
    add_key_task(session, STEP_PUSH, &push);
    return true;
}

/* Removes the node from the task, or returns false if it was not requested. Each node is thus accepted only once,
 * and a responder cannot create unbounded work. */
static bool take_requested_node(struct sync_task *task, uint32_t depth, uint64_t prefix)
{
    for (uint32_t i = 0; i < task->subtrees_n; i++) {
        if (task->subtrees[i].depth == depth && task->subtrees[i].prefix == prefix) {
            task->subtrees[i] = task->subtrees[--task->subtrees_n];
            return true;
        }
    }
    return false;
}

static bool handle_diff(struct turn *t, struct sync_session *session, struct sync_task *task,
                        struct bytes payload, struct arena *mem)
{
    struct sync_task compare = {0};
    struct key_list want = {0};
    struct sync_diff diff;
    struct wire_error err;
    bool ok = sync_diff_decode(&diff, payload, mem, &err) == 0;

    if (ok && diff.declined)
        session->declined = true;
    for (uint32_t i = 0; ok && i < diff.splits_n; i++)
        ok = take_requested_node(task, diff.splits[i].depth, diff.splits[i].prefix) &&
             handle_split(t, session, &compare, &diff.splits[i]);
    for (uint32_t i = 0; ok && i < diff.leaves_n; i++)
        ok = take_requested_node(task, diff.leaves[i].depth, diff.leaves[i].prefix) &&
             handle_leaf(t, session, &diff.leaves[i], &want);
    compare_flush(session, &compare);
    add_key_task(session, STEP_WANT, &want);
    return ok;
}

/* Merges the received records, and queues a push for each row whose local version wins. */
static void merge_records(struct sync *s, struct turn *t, struct sync_session *session,
                          const struct bytes *records, uint32_t n)
{
    struct key_list push = {0};

    s->counts.rows_in += n;
    for (uint32_t i = 0; i < n; i++) {
        int r = state_merge(t->state, records[i]);
        uint64_t key;

        if ((r == STATE_OLD || r == STATE_IMMUTABLE) &&
            state_has_other_version(t->state, records[i], &key))
            key_add(&push, key);
    }
    add_key_task(session, STEP_PUSH, &push);
}

static bool handle_rows(struct sync *s, struct turn *t, struct sync_session *session,
                        struct sync_task *task, struct bytes payload, struct arena *mem)
{
    struct sync_rows rows;
    struct wire_error err;

    if (sync_rows_decode(&rows, payload, mem, &err) != 0)
        return false;
    if (rows.done == 0 || rows.done > task->keys_n - task->at)
        return false;
    task->at += rows.done;
    if (task->at < task->keys_n) {
        sync_add_task(session, task);
        task->keys = NULL; /* now owned by the queued task */
    }
    merge_records(s, t, session, rows.records, rows.records_n);
    return true;
}

static bool handle_page(struct sync *s, struct turn *t, struct sync_session *session,
                        struct sync_task *task, struct bytes payload, struct arena *mem)
{
    struct sync_page page;
    struct wire_error err;
    struct sync_subtree subtree = task->subtrees[0];

    if (sync_page_decode(&page, payload, mem, &err) != 0)
        return false;
    if (!page.end &&
        (page.next <= task->from || page.next > digest_last(subtree.depth, subtree.prefix)))
        return false;
    if (!page.end) {
        task->from = page.next;
        sync_add_task(session, task);
    } else if (task->compare_after) {
        sync_add_task(session, &(struct sync_task){
                                   .step = STEP_COMPARE, .subtrees = {subtree}, .subtrees_n = 1});
    }
    merge_records(s, t, session, page.records, page.records_n);
    return true;
}

static bool handle_push_ack(struct sync_session *session, struct sync_task *task)
{
    sync_add_task(session, task);
    task->keys = NULL; /* now owned by the queued task */
    return true;
}

bool sync_handle_response(struct sync *s, struct turn *t, struct sync_session *session,
                          struct sync_request *req, const struct incoming *in)
{
    struct arena mem = {0};
    bool ok = false;

    if (in->envelope->kind == WIRE_SYNC_DIFF && req->kind == WIRE_SYNC_COMPARE)
        ok = handle_diff(t, session, &req->task, in->payload, &mem);
    else if (in->envelope->kind == WIRE_SYNC_ROWS && req->kind == WIRE_SYNC_WANT)
        ok = handle_rows(s, t, session, &req->task, in->payload, &mem);
    else if (in->envelope->kind == WIRE_SYNC_PAGE && req->kind == WIRE_SYNC_RANGE)
        ok = handle_page(s, t, session, &req->task, in->payload, &mem);
    else if (in->envelope->kind == WIRE_SYNC_PUSH_ACK && req->kind == WIRE_SYNC_PUSH)
        ok = handle_push_ack(session, &req->task);
    arena_deinit(&mem);
    return ok;
}
