#include "core/control/kv/sessions.h"

#include "world.h"

#include <string.h>

#include "test.h"

/* ---- requests ---- */

static struct ulid open_session(struct world *w, unsigned node, const struct session_row *row)
{
    struct open_session request = {.session = *row};
    struct session_response told;
    struct wire_error err;
    struct buf payload = {0};

    open_session_encode(&payload, &request);
    world_request(w, node, WIRE_OPEN_SESSION, buf_bytes(&payload));
    buf_deinit(&payload);
    if (w->reply_kind != WIRE_SESSION_RESPONSE)
        world_complain(w, "a session");
    assert_int_equal(w->reply_kind, WIRE_SESSION_RESPONSE);
    assert_int_equal(session_response_decode(&told, buf_bytes(&w->reply), &w->says, &err), 0);
    return told.id;
}

static void ask_renewal(struct world *w, unsigned node, const struct ulid *id)
{
    struct renew_session request = {.id = *id};
    struct buf payload = {0};

    renew_session_encode(&payload, &request);
    world_request(w, node, WIRE_RENEW_SESSION, buf_bytes(&payload));
    buf_deinit(&payload);
}

static bool renew(struct world *w, unsigned node, const struct ulid *id)
{
    ask_renewal(w, node, id);
    world_until(w, w->reply_kind != 0, 10 * KITH_SEC);
    return w->reply_kind == WIRE_SESSION_RESPONSE;
}

static bool end_session(struct world *w, unsigned node, const struct ulid *id)
{
    struct end_session request = {.id = *id};
    struct buf payload = {0};

    end_session_encode(&payload, &request);
    world_request(w, node, WIRE_END_SESSION, buf_bytes(&payload));
    buf_deinit(&payload);
    world_until(w, w->reply_kind != 0, 10 * KITH_SEC);
    return w->reply_kind == WIRE_SESSION_RESPONSE;
}

static struct keys_changed change(struct world *w, unsigned node, const struct key_op *ops,
                                  uint32_t n)
{
    struct change_keys request = {.ops = ops, .ops_n = n};
    struct keys_changed changed;
    struct wire_error err;
    struct buf payload = {0};

    change_keys_encode(&payload, &request);
    world_request(w, node, WIRE_CHANGE_KEYS, buf_bytes(&payload));
    buf_deinit(&payload);
    world_until(w, w->reply_kind != 0, 10 * KITH_SEC);
    if (w->reply_kind != WIRE_KEYS_CHANGED)
        world_complain(w, "an answer to change_keys");
    assert_int_equal(w->reply_kind, WIRE_KEYS_CHANGED);
    assert_int_equal(keys_changed_decode(&changed, buf_bytes(&w->reply), &w->says, &err), 0);
    return changed;
}

static bool lock(struct world *w, unsigned node, enum key_op_kind kind, const struct ulid *session)
{
    struct key_op op = {
        .kind = kind, .key = bytes_str("leader"), .value = bytes_str("me"), .session = *session};

    return change(w, node, &op, 1).succeeded;
}

/* Who has the lock, as that node sees it; zero: nobody. */
static struct ulid holder(struct world *w, unsigned node)
{
    const struct row *row = state_get(w->nodes[node].state, TABLE_ID_LOCK, bytes_str("leader"));
    struct lock_row says = {0};
    struct wire_error err;

    if (row)
        assert_int_equal(lock_row_decode(&says, row->value, &w->says, &err), 0);
    return says.session;
}

static bool is_free(struct world *w, unsigned node)
{
    struct ulid session = holder(w, node);

    return ulid_is_zero(&session);
}

static bool has_key(struct world *w, unsigned node)
{
    return state_get(w->nodes[node].state, TABLE_ID_KEY, bytes_str("leader")) != NULL;
}

/* ---- locks ---- */

static void one_of_two_sessions_gets_a_lock(void **state)
{
    (void)state;
    struct world *w = world_new(3);
    struct ulid a = open_session(w, 0, &(struct session_row){0});
    struct ulid b = open_session(w, 1, &(struct session_row){0});

    assert_true(
        lock(w, 0, KEY_OP_KIND_LOCK, &a)); /* at once, though others may not know the session yet */
    assert_false(lock(w, 1, KEY_OP_KIND_LOCK, &b));
    assert_true(lock(w, 2, KEY_OP_KIND_LOCK, &a)); /* the holder can acquire the lock again */
    assert_false(lock(w, 1, KEY_OP_KIND_UNLOCK, &b));
    assert_true(lock(w, 0, KEY_OP_KIND_UNLOCK, &a));
    assert_true(lock(w, 1, KEY_OP_KIND_LOCK, &b)); /* given back, it is free at once */
    world_free(w);
}

static void unknown_session_gets_no_lock(void **state)
{
    (void)state;
    struct world *w = world_new(1);
    struct key_op op = {
        .kind = KEY_OP_KIND_LOCK, .key = bytes_str("leader"), .session = {{1, 2, 3}}};
    struct keys_changed changed = change(w, 0, &op, 1);

    assert_false(changed.succeeded);
    assert_true(changed.errors[0].no_session);
    assert_false(renew(w, 0, &op.session));
    world_free(w);
}

/* The writer does not know about the lock. */
static void plain_writes_leave_locks_alone(void **state)
{
    (void)state;
    struct world *w = world_new(3);
    struct ulid a = open_session(w, 0, &(struct session_row){0});
    struct key_op set = {
        .kind = KEY_OP_KIND_SET, .key = bytes_str("leader"), .value = bytes_str("other")};
    struct key_op erase = {.kind = KEY_OP_KIND_DELETE, .key = bytes_str("leader")};

    assert_true(lock(w, 0, KEY_OP_KIND_LOCK, &a));
    assert_true(change(w, 1, &set, 1).succeeded);
    world_pass(w, 1 * KITH_SEC);
    struct ulid now = holder(w, 1);

    assert_true(ulid_equal(&now, &a));
    assert_true(change(w, 2, &erase, 1).succeeded); /* the lock goes with its key */
    world_pass(w, 1 * KITH_SEC);
    assert_true(is_free(w, 0) && !has_key(w, 0));
    world_free(w);
}

/* ---- ends ---- */

static void a_session_that_is_not_renewed_ends(void **state)
{
    (void)state;
    struct world *w = world_new(3);
    struct ulid a = open_session(w, 0, &(struct session_row){.ttl_ms = 2000, .delay_ms = 1000});
    struct ulid b = open_session(w, 1, &(struct session_row){0});

    assert_true(lock(w, 0, KEY_OP_KIND_LOCK, &a));
    for (int i = 0; i < 4; i++) {
        world_pass(w, 1500 * KITH_MS);
        assert_true(renew(w, 2, &a)); /* asked of another, which hands it on */
    }
    assert_false(is_free(w, 2));
    world_pass(w, 2500 * KITH_MS);
    assert_true(is_free(w, 2) && has_key(w, 2));
    assert_false(renew(w, 0, &a));
    assert_false(lock(w, 1, KEY_OP_KIND_LOCK, &b)); /* not yet: LockDelay */
    world_pass(w, 1 * KITH_SEC);
    assert_true(lock(w, 1, KEY_OP_KIND_LOCK, &b));
    world_free(w);
}

static void delete_behavior_removes_keys_with_their_session(void **state)
{
    (void)state;
    struct world *w = world_new(3);
    struct ulid a = open_session(w, 0, &(struct session_row){.delete_keys = true});

    assert_true(lock(w, 0, KEY_OP_KIND_LOCK, &a));
    world_pass(w, 100 * KITH_MS);
    assert_true(has_key(w, 2));
    assert_true(end_session(w, 1, &a));
    world_until(w, !has_key(w, 2) && is_free(w, 2), 2 * KITH_SEC);
    assert_true(lock(w, 0, KEY_OP_KIND_UNLOCK, &a) == false);
    world_free(w);
}

static void a_session_ends_with_its_node(void **state)
{
    (void)state;
    struct world *w = world_new(3);
    struct ulid a = open_session(w, 0, &(struct session_row){0});
    struct ulid b = open_session(w, 1, &(struct session_row){0});
    struct ulid alone = open_session(w, 0, &(struct session_row){.survives_host = true});
    struct key_op other = {.kind = KEY_OP_KIND_LOCK, .key = bytes_str("kept"), .session = alone};

    assert_true(lock(w, 0, KEY_OP_KIND_LOCK, &a));
    assert_true(change(w, 0, &other, 1).succeeded);
    world_pass(w, 100 * KITH_MS);
    world_kill(w, 0);
    world_until(w, is_free(w, 1), 3 * KITH_SEC);
    assert_true(lock(w, 1, KEY_OP_KIND_LOCK, &b));
    other.session = b;
    assert_false(
        change(w, 1, &other, 1).succeeded); /* one that does not hang on its node goes on */
    world_free(w);
}

/* Other hosts may have reassigned its locks meanwhile, so the session must not resume. */
static void host_declared_dead_ends_its_sessions(void **state)
{
    (void)state;
    struct world *w = world_new(3);
    struct ulid a = open_session(w, 0, &(struct session_row){0});

    assert_true(lock(w, 0, KEY_OP_KIND_LOCK, &a));
    world_pass(w, 100 * KITH_MS);
    world_dead(w, 0, 1);
    world_pass(w, 100 * KITH_MS);
    world_revive(w, 0);
    world_pass(w, 2 * KITH_SEC);
    assert_false(renew(w, 0, &a));
    assert_true(is_free(w, 0) && is_free(w, 2));
    world_free(w);
}

static void unnoticed_restart_ends_no_session(void **state)
{
    (void)state;
    struct world *w = world_new(1);
    struct ulid a = open_session(w, 0, &(struct session_row){.ttl_ms = 2000});

    assert_true(lock(w, 0, KEY_OP_KIND_LOCK, &a));
    world_crash(w, 0);
    world_restart(w, 0);
    assert_true(renew(w, 0, &a));
    struct ulid now = holder(w, 0);

    assert_true(ulid_equal(&now, &a));
    world_pass(w, 3 * KITH_SEC); /* its TTL counts on */
    assert_true(is_free(w, 0));
    world_free(w);
}

/* ---- peers that are away ---- */

static bool any_rows(struct world *w)
{
    bool any = false;

    for (unsigned k = 0; k < w->nodes_n; k++)
        any = any || state_first(w->nodes[k].state, TABLE_ID_SESSION, (struct bytes){0});
    return any;
}

static void a_session_outlasts_a_restart_of_its_peer(void **state)
{
    (void)state;
    struct world *w = world_new(3);
    struct ulid a = open_session(w, 0, &(struct session_row){.ttl_ms = 10000});

    assert_true(lock(w, 0, KEY_OP_KIND_LOCK, &a));
    world_pass(w, 100 * KITH_MS);
    for (int i = 0; i < 3; i++) {
        world_pause(w, 0, 60 * KITH_SEC);
        world_dead(w, 0, 1); /* by one who did not hear of it */
        world_pass(w, 5 * KITH_SEC);
        assert_false(is_free(w, 1));
        world_restart(w, 0);
        world_pass(w, 1 * KITH_SEC);
        assert_true(renew(w, 0, &a));
    }
    struct ulid now = holder(w, 2);

    assert_true(ulid_equal(&now, &a));
    world_pass(w, 11 * KITH_SEC);
    assert_true(is_free(w, 2));
    world_free(w);
}

/* The session depends on renewals, not on the health of its node. */
static void ttl_session_survives_the_death_of_its_peer(void **state)
{
    (void)state;
    struct world *w = world_new(4);
    struct session_row row = {.ttl_ms = 5000, .survives_host = true};
    struct ulid a = open_session(w, 0, &row);

    assert_true(lock(w, 0, KEY_OP_KIND_LOCK, &a));
    world_pass(w, 100 * KITH_MS);
    world_kill(w, 0);
    world_pass(w, 4 * KITH_SEC);
    assert_false(is_free(w, 1));
    for (unsigned k = 1; k < 4; k++) {
        assert_true(renew(w, k, &a)); /* at whichever peer */
        world_pass(w, 4 * KITH_SEC);
        assert_false(is_free(w, k));
    }
    world_pass(w, 2 * KITH_SEC);
    assert_true(is_free(w, 1) && is_free(w, 3));
    assert_false(renew(w, 2, &a));
    world_restart(w, 0);
    world_pass(w, 1 * KITH_SEC);
    assert_false(renew(w, 0, &a));
    world_pass(w, 1 * KITH_SEC);
    assert_false(any_rows(w));
    world_free(w);
}

static void unrenewed_session_expires_after_its_peer_dies(void **state)
{
    (void)state;
    struct world *w = world_new(3);
    struct session_row row = {.ttl_ms = 5000, .survives_host = true};
    struct ulid a = open_session(w, 0, &row);

    assert_true(lock(w, 0, KEY_OP_KIND_LOCK, &a));
    world_pass(w, 100 * KITH_MS);
    world_kill(w, 0);
    world_until(w, is_free(w, 1), 7 * KITH_SEC);
    world_restart(w, 0);
    world_pass(w, 2 * KITH_SEC);
    assert_false(any_rows(w));
    world_free(w);
}

static void any_peer_can_end_a_session_whose_owner_is_down(void **state)
{
    (void)state;
    struct world *w = world_new(4);
    struct ulid a = open_session(w, 0, &(struct session_row){.survives_host = true});

    assert_true(lock(w, 0, KEY_OP_KIND_LOCK, &a));
    world_pass(w, 100 * KITH_MS);
    world_kill(w, 0);
    world_pass(w, 20 * KITH_SEC);
    assert_false(is_free(w, 1));
    assert_true(end_session(w, 1, &a));
    world_until(w, is_free(w, 1) && is_free(w, 3), 2 * KITH_SEC);
    assert_false(end_session(w, 2, &a));
    world_restart(w, 0);
    world_pass(w, 2 * KITH_SEC);
    assert_true(is_free(w, 0));
    assert_false(any_rows(w));
    world_free(w);
}

/* A client that gets no response within its TTL assumes that it has lost its lock. */
static void request_to_a_dying_peer_gets_a_prompt_response(void **state)
{
    (void)state;
    struct world *w = world_new(4);
    struct session_row row = {.ttl_ms = 10000, .survives_host = true};
    struct ulid a = open_session(w, 0, &row);

    world_pass(w, 100 * KITH_MS);
    world_crash(w, 0);
    kith_time asked_us = w->now_us;

    ask_renewal(w, 1, &a);
    world_pass(w, 500 * KITH_MS);
    assert_int_equal(w->reply_kind, 0);
    world_dead(w, 0, 2);
    world_until(w, w->reply_kind != 0, 10 * KITH_SEC);
    assert_true(world_refused(w, "try again"));
    assert_true(w->now_us - asked_us < 2 * KITH_SEC);
    assert_true(renew(w, 1, &a));
    world_free(w);
}

/* The new owner keeps the session when the original peer returns, and that peer forwards requests. */
static void adopted_session_stays_with_its_new_peer(void **state)
{
    (void)state;
    struct world *w = world_new(4);
    struct session_row row = {.ttl_ms = 5000, .survives_host = true};
    struct ulid a = open_session(w, 0, &row);

    assert_true(lock(w, 0, KEY_OP_KIND_LOCK, &a));
    world_pass(w, 100 * KITH_MS);
    world_pause(w, 0, 60 * KITH_SEC);
    assert_true(renew(w, 1, &a));
    world_restart(w, 0);
    for (int i = 0; i < 4; i++) {
        world_pass(w, 3 * KITH_SEC);
        assert_true(renew(w, 0, &a));
        assert_false(is_free(w, 2));
    }
    assert_true(end_session(w, 3, &a));
    world_pass(w, 1 * KITH_SEC);
    assert_true(is_free(w, 0));
    assert_false(any_rows(w));
    world_free(w);
}

/* The majority may have ended the session, so the client must not conclude that it still holds the lock. */
static void minority_side_renews_no_session(void **state)
{
    (void)state;
    struct world *w = world_new(3);
    struct session_row row = {.ttl_ms = 20000, .survives_host = true};
    struct ulid a = open_session(w, 0, &row);

    assert_true(lock(w, 0, KEY_OP_KIND_LOCK, &a));
    world_pass(w, 100 * KITH_MS);
    world_isolate(w, 0);
    world_pass(w, 1 * KITH_SEC);
    assert_false(renew(w, 0, &a));
    assert_true(renew(w, 1, &a));
    for (unsigned k = 0; k < 3; k++)
        world_revive(w, k);
    world_heal(w, 0, 1);
    world_heal(w, 0, 2);
    world_pass(w, 1 * KITH_SEC);
    assert_true(renew(w, 0, &a));
    assert_false(is_free(w, 0));
    world_free(w);
}

/* ---- transactions ---- */

static void transaction_is_atomic(void **state)
{
    (void)state;
    struct world *w = world_new(3);
    struct ulid a = open_session(w, 0, &(struct session_row){0});
    struct key_op ops[] = {
        {.kind = KEY_OP_KIND_CHECK_NOT_EXISTS, .key = bytes_str("x")},
        {.kind = KEY_OP_KIND_SET, .key = bytes_str("x"), .value = bytes_str("1")},
        {.kind = KEY_OP_KIND_LOCK, .key = bytes_str("leader"), .session = a},
        {.kind = KEY_OP_KIND_GET, .key = bytes_str("x")},
    };
    struct keys_changed changed = change(w, 1, ops, 4);

    assert_true(changed.succeeded);
    assert_int_equal(changed.results_n, 3);
    assert_true(bytes_equal_str(changed.results[2].value, "1"));
    uint64_t index = changed.results[2].index;
    struct key_op wrong[] = {
        {.kind = KEY_OP_KIND_DELETE, .key = bytes_str("x")},
        {.kind = KEY_OP_KIND_CHECK_SESSION, .key = bytes_str("leader"), .session = {{9}}},
    };

    changed = change(w, 2, wrong, 2);
    assert_false(changed.succeeded);
    assert_int_equal(changed.errors[0].op, 1);
    struct key_op tree[] = {
        {.kind = KEY_OP_KIND_CHECK_INDEX, .key = bytes_str("x"), .index = index},
        {.kind = KEY_OP_KIND_CHECK_SESSION, .key = bytes_str("leader"), .session = a},
        {.kind = KEY_OP_KIND_GET_TREE},
        {.kind = KEY_OP_KIND_DELETE_TREE},
        {.kind = KEY_OP_KIND_GET_OR_EMPTY, .key = bytes_str("x")},
    };

    changed = change(w, 2, tree, 5);
    assert_true(changed.succeeded);
    assert_int_equal(changed.results_n, 4);
    world_pass(w, 1 * KITH_SEC);
    assert_false(has_key(w, 0) || !is_free(w, 1));
    world_free(w);
}

/* Its failure detector has not noticed anything yet, as after a restart or a pause. */
static void a_renewal_needs_the_voters(void **state)
{
    (void)state;
    struct world *w = world_new(3);
    struct ulid a =
        open_session(w, 0, &(struct session_row){.ttl_ms = 20000, .survives_host = true});

    assert_true(lock(w, 0, KEY_OP_KIND_LOCK, &a));
    w->nodes[0].cut_from[1] = w->nodes[1].cut_from[0] = true;
    assert_true(renew(w, 0, &a));
    w->nodes[0].cut_from[2] = w->nodes[2].cut_from[0] = true;
    assert_false(renew(w, 0, &a));
    assert_true(world_refused(w, "too few voters confirmed"));
    world_free(w);
}

/* A host that did not receive the renewals lets the session expire. */
static void a_lock_outlasts_a_mistaken_expiry(void **state)
{
    (void)state;
    struct world *w = world_new(3);
    struct session_row row = {.ttl_ms = 8000, .survives_host = true};
    struct ulid a = open_session(w, 0, &row);
    struct node *n = &w->nodes[1];

    assert_true(lock(w, 0, KEY_OP_KIND_LOCK, &a));
    world_pass(w, 6 * KITH_SEC);
    assert_true(renew(w, 0, &a));
    struct turn t = world_begin(n);

    row.takeovers = 1;
    row.ended = row.expired = true;
    assert_int_equal(sessions_write(&n->control->kv, &n->control->context, &t, &a, &row), 0);
    world_finish(n, &t);
    world_pass(w, 7900 * KITH_MS);
    assert_false(renew(w, 0, &a));
    assert_false(is_free(w, 0) || is_free(w, 1) || is_free(w, 2));
    world_until(w, is_free(w, 2) && !any_rows(w), 3 * KITH_SEC);
    world_free(w);
}

static void a_delete_wins_over_an_earlier_write_that_it_did_not_see(void **state)
{
    (void)state;
    struct key_op set = {
        .kind = KEY_OP_KIND_SET, .key = bytes_str("leader"), .value = bytes_str("1")};
    struct key_op erase = {.kind = KEY_OP_KIND_DELETE, .key = bytes_str("leader")};
    struct world *w = world_new(2);

    for (int round = 0; round < 2; round++) { /* first the host has nothing, then a tombstone */
        w->nodes[0].cut_from[1] = w->nodes[1].cut_from[0] = true;
        assert_true(change(w, 0, &set, 1).succeeded);
        world_pass(w, KITH_SEC);
        assert_true(change(w, 1, &erase, 1).succeeded);
        world_heal(w, 0, 1);
        world_pass(w, KITH_SEC);
        assert_false(has_key(w, 0) || has_key(w, 1));
    }
    world_free(w);
}

static void a_session_stays_ended_when_the_host_that_ended_it_is_forgotten(void **state)
{
    (void)state;
    struct world *w = world_new(5);
    struct ulid a =
        open_session(w, 0, &(struct session_row){.ttl_ms = 2000, .survives_host = true});
    unsigned ender = 0;

    assert_true(lock(w, 0, KEY_OP_KIND_LOCK, &a));
    world_pass(w, 100 * KITH_MS);
    world_kill(w, 0);
    world_until(w, is_free(w, 1) && is_free(w, 2), 5 * KITH_SEC);
    for (unsigned k = 1; k < 5; k++) {
        if (state_first(w->nodes[k].state, TABLE_ID_SESSION, ulid_bytes(&w->nodes[k].id)))
            ender = k;
    }
    assert_int_not_equal(ender, 0);
    world_kill(w, ender);
    world_forget(w, ender, ender % 4 + 1);
    world_pass(w, 100 * KITH_MS);
    world_restart(w, 0);
    world_pass(w, 100 * KITH_MS);
    assert_false(renew(w, 0, &a));
    world_free(w);
}

/* A session of host 0 that host 2 takes over when host 0 is away. */
static struct ulid open_for_takeover(struct world *w)
{
    struct ulid id, heir = {0};

    world_pass(w, KITH_SEC);
    do {
        id = open_session(w, 0, &(struct session_row){.ttl_ms = 60000, .survives_host = true});
        assert_true(coordinator_find_next(&w->nodes[0].control->context.catalog, &id,
                                          &w->nodes[0].id, 1, &heir));
    } while (!ulid_equal(&heir, &w->nodes[2].id));
    world_pass(w, KITH_SEC);
    return id;
}

/* No host notices it. */
static void drop_traffic_of(struct world *w, unsigned node, bool dropped)
{
    for (unsigned k = 0; k < w->nodes_n; k++)
        w->nodes[k].cut_from[node] = w->nodes[node].cut_from[k] = dropped && k != node;
}

/* An isolated host takes the session over, but its client goes on renewing at the original host. */
static void a_lock_outlasts_the_expiry_of_an_unconfirmed_takeover(void **state)
{
    (void)state;
    struct world *w = world_new(3);
    struct session_row row = {.ttl_ms = 8000, .survives_host = true};
    struct ulid a = open_session(w, 0, &row);
    struct node *n = &w->nodes[1];

    assert_true(lock(w, 0, KEY_OP_KIND_LOCK, &a));
    world_pass(w, KITH_SEC);
    drop_traffic_of(w, 1, true);
    struct turn t = world_begin(n);

    row.takeovers = 1;
    row.previous_node = w->nodes[0].id;
    assert_int_equal(sessions_write(&n->control->kv, &n->control->context, &t, &a, &row), 0);
    world_finish(n, &t);
    for (int i = 0; i < 2; i++) {
        world_pass(w, 5 * KITH_SEC);
        assert_true(renew(w, 0, &a));
    }
    world_heal(w, 0, 1);
    world_heal(w, 1, 2);
    world_pass(w, 7900 * KITH_MS);
    assert_false(renew(w, 0, &a));
    assert_false(is_free(w, 0) || is_free(w, 1) || is_free(w, 2));
    world_until(w, is_free(w, 2) && !any_rows(w), 3 * KITH_SEC);
    world_free(w);
}

static void a_host_that_missed_the_end_cannot_revive_a_session(void **state)
{
    (void)state;
    struct world *w = world_new(3);
    struct ulid id = open_for_takeover(w);

    w->nodes[0].cut_from[2] = w->nodes[2].cut_from[0] = true;
    assert_true(end_session(w, 0, &id));
    world_pass(w, KITH_SEC);
    world_kill(w, 0);
    world_pass(w, KITH_SEC);
    assert_false(renew(w, 2, &id));

    world_heal(w, 1, 2);
    world_pass(w, KITH_SEC);
    assert_false(renew(w, 2, &id));
    assert_true(world_refused(w, "it has ended")); /* so its client opens a new one */
    world_free(w);
}

static void a_host_that_missed_a_forget_cannot_revive_a_session(void **state)
{
    (void)state;
    struct world *w = world_new(5);
    struct ulid id = open_for_takeover(w);

    assert_true(lock(w, 0, KEY_OP_KIND_LOCK, &id));
    world_kill(w, 0);
    world_pass(w, KITH_SEC);
    drop_traffic_of(w, 2, true);
    world_forget(w, 0, 1);
    world_pass(w, KITH_SEC);
    drop_traffic_of(w, 2, false);
    assert_false(renew(w, 2, &id));
    world_free(w);
}

static void half_of_a_new_voter_set_confirms_nothing(void **state)
{
    (void)state;
    struct world *w = world_new(3);
    struct ulid a =
        open_session(w, 0, &(struct session_row){.ttl_ms = 20000, .survives_host = true});

    world_join(w);
    world_until(w, w->nodes[0].control->context.catalog.voters.n == 4, KITH_SEC);
    world_pass(w, 100 * KITH_MS);
    for (int proven = 0; proven < 2; proven++) {
        w->nodes[0].cut_from[1] = w->nodes[0].cut_from[2] = true;
        assert_int_equal(renew(w, 0, &a), proven);
        w->nodes[0].cut_from[1] = w->nodes[0].cut_from[2] = false;
        assert_true(renew(w, 0, &a));
    }
    world_free(w);
}

static void decode_error_of_a_forwarded_request_is_wrapped(void **state)
{
    (void)state;
    struct world *w = world_new(1);

    for (int i = 0; i < 2; i++) {
        struct forward request = {.kind = i ? WIRE_END_SESSION : WIRE_RENEW_SESSION,
                                  .payload = bytes_str("x"),
                                  .principal_kind = PRINCIPAL_KIND_OPERATOR};
        struct buf payload = {0};

        forward_encode(&payload, &request);
        world_request_as(w, 0, PRINCIPAL_KIND_NODE, WIRE_FORWARD, buf_bytes(&payload));
        buf_deinit(&payload);
        assert_int_equal(w->reply_kind, WIRE_FORWARDED);
    }
    world_free(w);
}

int main(void)
{
    static const struct CMUnitTest tests[] = {
        cmocka_unit_test(one_of_two_sessions_gets_a_lock),
        cmocka_unit_test(unknown_session_gets_no_lock),
        cmocka_unit_test(plain_writes_leave_locks_alone),
        cmocka_unit_test(a_session_that_is_not_renewed_ends),
        cmocka_unit_test(delete_behavior_removes_keys_with_their_session),
        cmocka_unit_test(a_session_ends_with_its_node),
        cmocka_unit_test(host_declared_dead_ends_its_sessions),
        cmocka_unit_test(unnoticed_restart_ends_no_session),
        cmocka_unit_test(a_session_outlasts_a_restart_of_its_peer),
        cmocka_unit_test(ttl_session_survives_the_death_of_its_peer),
        cmocka_unit_test(unrenewed_session_expires_after_its_peer_dies),
        cmocka_unit_test(any_peer_can_end_a_session_whose_owner_is_down),
        cmocka_unit_test(request_to_a_dying_peer_gets_a_prompt_response),
        cmocka_unit_test(adopted_session_stays_with_its_new_peer),
        cmocka_unit_test(minority_side_renews_no_session),
        cmocka_unit_test(transaction_is_atomic),
        cmocka_unit_test(a_renewal_needs_the_voters),
        cmocka_unit_test(a_lock_outlasts_a_mistaken_expiry),
        cmocka_unit_test(a_lock_outlasts_the_expiry_of_an_unconfirmed_takeover),
        cmocka_unit_test(a_delete_wins_over_an_earlier_write_that_it_did_not_see),
        cmocka_unit_test(a_session_stays_ended_when_the_host_that_ended_it_is_forgotten),
        cmocka_unit_test(a_host_that_missed_the_end_cannot_revive_a_session),
        cmocka_unit_test(a_host_that_missed_a_forget_cannot_revive_a_session),
        cmocka_unit_test(half_of_a_new_voter_set_confirms_nothing),
        cmocka_unit_test(decode_error_of_a_forwarded_request_is_wrapped),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
