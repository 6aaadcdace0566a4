#include "core/control/kv/paxos/voter_reconfig.h"

#include "core/control/kv/kv_server.h"
#include "world.h"

#include <string.h>

#include "test.h"

static const struct voters *set_at(struct world *w, unsigned node)
{
    return &w->nodes[node].control->context.catalog.voters;
}

/* Whether all live nodes have the same voter set, of size `n`. */
static bool all_have(struct world *w, uint32_t n)
{
    const struct voters *first = NULL;

    for (unsigned k = 0; k < w->nodes_n; k++) {
        if (!w->nodes[k].up)
            continue;
        first = first ? first : set_at(w, k);
        if (set_at(w, k)->n != n || set_at(w, k)->version != first->version)
            return false;
    }
    return true;
}

static bool has_vote(struct world *w, unsigned at, unsigned node)
{
    return voters_can_vote(&w->nodes[at].control->context.catalog, &w->nodes[node].id);
}

/* Whether a key that is not there can be set, by compare and set. */
static bool decides(struct world *w, unsigned node, const char *key)
{
    struct key_op op = {.kind = KEY_OP_KIND_CAS, .key = bytes_str(key), .value = bytes_str("1")};
    struct change_keys request = {.ops = &op, .ops_n = 1};
    struct buf payload = {0};

    change_keys_encode(&payload, &request);
    world_request(w, node, WIRE_CHANGE_KEYS, buf_bytes(&payload));
    buf_deinit(&payload);
    world_until(w, w->reply_kind != 0, 10 * KITH_SEC);
    return w->reply_kind == WIRE_KEYS_CHANGED;
}

static bool reset(struct world *w, unsigned node, bool force)
{
    return world_question(w, node, WIRE_RESET_VOTERS, &(struct reset_voters){.force = force}) !=
           NULL;
}

static void cut(struct world *w, unsigned a, unsigned b, bool on)
{
    w->nodes[a].cut_from[b] = w->nodes[b].cut_from[a] = on;
}

/* ---- who has a vote ---- */

static void voter_set_is_created_with_the_second_host(void **state)
{
    (void)state;
    struct world *w = world_new(1);

    assert_true(decides(w, 0, "a"));
    assert_int_equal(set_at(w, 0)->version, 0);
    world_join(w);
    world_until(w, all_have(w, 2), 1 * KITH_SEC);
    world_join(w);
    assert_true(decides(w, 2, "b")); /* succeeds immediately, whichever hosts are voters by now */
    world_until(w, all_have(w, 3), 1 * KITH_SEC);
    for (unsigned n = 4; n <= 8; n++) {
        world_join(w);
        world_until(w, all_have(w, n), 1 * KITH_SEC);
    }
    world_free(w);
}

/* The host has a join token but knows no members yet. It must not consider itself a majority of one. */
static void unadmitted_host_has_no_vote(void **state)
{
    (void)state;
    struct members *members = members_new();
    struct catalog c = {.members = members, .self = {.b = {1}}};

    assert_false(voters_can_vote(&c, &c.self));
    assert_false(quorum_has_majority(quorum_of(&c)));
    members_free(members);
}

static void replaced_hosts_lose_their_votes(void **state)
{
    (void)state;
    struct world *w = world_new(5);

    world_until(w, all_have(w, 5), 1 * KITH_SEC);
    for (unsigned old = 0; old < 3; old++) { /* nobody forgets them */
        world_kill(w, old);
        world_join(w);
        world_until(w, all_have(w, 6), 1 * KITH_SEC);
        world_until(w, all_have(w, 5), VOTER_DOWN_LIMIT + 1 * KITH_SEC);
        assert_false(has_vote(w, 4, old));
    }
    world_kill(w, 3); /* five of eight that are known are away, */
    world_kill(w, 4);
    world_pass(w, 100 * KITH_MS);
    assert_true(decides(w, 7, "a")); /* and three of five votes there */
    world_restart(w, 0);             /* a host that returns becomes a voter again */
    world_until(w, all_have(w, 5) && has_vote(w, 7, 0), VOTER_DOWN_LIMIT + 1 * KITH_SEC);
    world_free(w);
}

/* As many hosts as there are votes join, run for some minutes and die. The three permanent hosts can still decide. */
static void short_lived_hosts_do_not_break_the_quorum(void **state)
{
    (void)state;
    struct world *w = world_new(3);

    world_until(w, all_have(w, 3), 1 * KITH_SEC);
    for (unsigned n = 3; n < 8; n++) {
        world_join(w);
        world_pass(w, 1 * KITH_MIN);
        world_kill(w, n);
        world_pass(w, 1 * KITH_SEC);
        assert_true(decides(w, 0, w->nodes[n].name));
    }
    world_pass(w, 2 * VOTER_DOWN_LIMIT);
    assert_true(all_have(w, 3) && has_vote(w, 0, 0) && has_vote(w, 0, 1) && has_vote(w, 0, 2));
    world_free(w);
}

/* After a partition, lost hosts count as alive for some seconds. With a fourth voter, two would be no majority. */
static void no_voter_is_added_while_one_of_three_only_seems_alive(void **state)
{
    (void)state;
    struct world *w = world_new(3);

    world_until(w, all_have(w, 3), 1 * KITH_SEC);
    unsigned proposer = 0;

    while (!kv_server_is_proposer(&w->nodes[proposer].control->context))
        proposer++;
    unsigned silent = (proposer + 1) % 3;

    cut(w, silent, proposer, true);
    cut(w, silent, (proposer + 2) % 3, true);
    world_join(w);
    for (char key[] = "a"; key[0] <= 't'; key[0]++) { /* the attempts do not starve requests */
        assert_true(decides(w, proposer, key));
        world_pass(w, 700 * KITH_MS);
    }
    assert_int_equal(set_at(w, proposer)->n, 3);

    world_heal(w, silent, proposer);
    world_heal(w, silent, (proposer + 2) % 3);
    world_until(w, all_have(w, 4), VOTER_RECONFIG_PAUSE + 2 * KITH_SEC);
    world_free(w);
}

static void one_of_three_keeps_its_vote(void **state)
{
    (void)state;
    struct world *w = world_new(3);

    world_until(w, all_have(w, 3), 1 * KITH_SEC);
    world_kill(w, 0);
    world_pass(w, 2 * VOTER_DOWN_LIMIT);
    assert_true(all_have(w, 3)); /* of two both would be needed, as two of three are */
    world_restart(w, 0);
    world_pass(w, 100 * KITH_MS);
    world_kill(w, 1);
    world_pass(w, 100 * KITH_MS);
    assert_true(decides(w, 2, "a"));
    world_free(w);
}

static void sole_survivor_of_two_voters_decides_nothing(void **state)
{
    (void)state;
    struct world *w = world_new(2);

    world_until(w, all_have(w, 2), 1 * KITH_SEC);
    world_kill(w, 0);
    world_pass(w, 4 * VOTER_DOWN_LIMIT);
    assert_false(decides(w, 1, "a"));
    assert_true(world_refused(w, "no majority: 1 of 2 voters are alive: b; unreachable: a"));
    world_forget(w, 0, 1);
    assert_false(decides(w, 1, "a"));
    assert_false(reset(w, 1, /* force= */ false));
    assert_true(world_refused(w, "reduce the voters to b,") && world_refused(w, "second majority"));
    assert_false(decides(w, 1, "a"));
    assert_true(reset(w, 1, /* force= */ true));
    assert_true(decides(w, 1, "a") && all_have(w, 1));
    assert_int_equal(world_events(w, 1, "voters-reset", "now b"), 1);
    assert_false(reset(w, 1, /* force= */ true));
    assert_true(world_refused(w, "no reset is needed"));
    world_join(w);
    world_until(w, all_have(w, 2), 1 * KITH_SEC); /* a set of one grows immediately */
    world_free(w);
}

static void departed_voter_is_not_waited_for(void **state)
{
    (void)state;
    struct world *w = world_new(4);

    world_until(w, all_have(w, 4), 1 * KITH_SEC);
    for (unsigned n = 0; n < 3; n++) {
        world_leave(w, n);
        assert_true(decides(w, 3, n == 0 ? "a" : n == 1 ? "b" : "c"));
        world_until(w, all_have(w, 3 - n), 1 * KITH_SEC);
    }
    world_free(w);
}

/* ---- earlier sets ---- */

/* Whom this node takes for the one who decides. */
static unsigned keeper_at(struct world *w, unsigned node)
{
    struct ulid id;
    unsigned k = 0;

    assert_true(kv_server_find_proposer(&w->nodes[node].control->context, &id));
    while (!ulid_equal(&w->nodes[k].id, &id))
        k++;
    return k;
}

/* Two of five hosts were isolated for so long that they lost their votes without knowing. They now reach a third
 * host, which makes a majority of their outdated voter set. */
static void majority_of_an_outdated_voter_set_decides_nothing(void **state)
{
    (void)state;
    struct world *w = world_new(5);

    world_until(w, all_have(w, 5), 1 * KITH_SEC);
    unsigned first = keeper_at(w, 0), second = (first + 1) % 5, between = (first + 2) % 5;

    for (unsigned k = 0; k < 5; k++) {
        if (k == first || k == second)
            continue;
        cut(w, first, k, true);
        cut(w, second, k, true);
        world_dead(w, first, k); /* as they say; those two have not noticed */
        world_dead(w, second, k);
    }
    unsigned last = (first + 3) % 5;

    world_until(w, set_at(w, last)->n == 3, VOTER_DOWN_LIMIT + 2 * KITH_SEC);
    assert_int_equal(set_at(w, first)->n, 5);
    cut(w, first, between, false);
    assert_false(decides(w, first, "a"));
    assert_true(set_at(w, first)->version == set_at(w, last)->version); /* it was told */
    assert_false(has_vote(w, first, first));
    assert_true(decides(w, first, "a")); /* by those who have one */
    world_free(w);
}

/* An older release counts all members, sends no voter set, and is refused. */
static void proposer_without_a_voter_set_is_refused(void **state)
{
    (void)state;
    struct world *w = world_new(3);
    struct paxos_request ask = {.phase = KEYS_PHASE_PREPARE, .ballot = {.round = 1000}};
    struct paxos_response told;
    struct arena mem = {0};

    world_until(w, all_have(w, 3), 1 * KITH_SEC);
    for (unsigned phase = KEYS_PHASE_PREPARE; phase <= KEYS_PHASE_ACCEPT; phase++) {
        struct node *n = &w->nodes[0];
        struct turn t = world_begin(n);

        ask.phase = (enum keys_phase)phase;
        assert_true(acceptor_handle(&n->control->kv, &n->control->context, &t, &ask, &told, &mem));
        assert_true(told.refused && told.voters.len > 0);
        assert_true(told.promised.round < 1000);
        world_finish(n, &t);
    }
    arena_deinit(&mem);
    world_free(w);
}

static void no_voter_set_while_an_older_release_is_running(void **state)
{
    (void)state;
    struct world *w = world_new(1);

    w->nodes[0].older = FEATURE_LEVEL - FEATURE_VOTERS + 1;
    world_revive(w, 0);
    world_join(w);
    world_join(w);
    world_pass(w, 5 * KITH_SEC);
    assert_int_equal(set_at(w, 1)->version, 0);
    assert_true(decides(w, 1, "a"));
    w->nodes[0].older = 0;
    world_revive(w, 0);
    world_until(w, all_have(w, 3), 1 * KITH_SEC);
    world_free(w);
}

static void a_voter_of_an_earlier_version_is_not_asked_to_decide(void **state)
{
    (void)state;
    for (unsigned old = 0; old < 3; old++) {
        struct world *w = world_new(3);
        struct ulid keeper;

        world_until(w, all_have(w, 3), 1 * KITH_SEC);
        w->nodes[old].older = FEATURE_LEVEL - FEATURE_VOTERS + 1;
        world_revive(w, old);
        world_pass(w, KITH_SEC);
        assert_true(kv_server_find_proposer(&w->nodes[(old + 1) % 3].control->context, &keeper));
        assert_false(ulid_equal(&keeper, &w->nodes[old].id));
        world_free(w);
    }
}

/* ---- rows first ---- */

/* Two of four voters have stored a lock. A majority of the three remaining voters could miss it. */
static void voter_change_waits_until_a_majority_has_all_decisions(void **state)
{
    (void)state;
    struct world *w = world_new(4);
    struct lock_row lock = {.count = 1};
    struct buf value = {0};

    world_until(w, all_have(w, 4), 1 * KITH_SEC);
    world_kill(w, 0);
    world_pass(w, 1 * KITH_SEC);
    for (unsigned k = 1; k < 4; k++)
        cut(w, 1, k, k != 1);
    struct turn t = world_begin(&w->nodes[1]);

    lock_row_encode(&value, &lock);
    assert_int_equal(
        state_put(w->nodes[1].state, TABLE_ID_LOCK, bytes_str("l"), buf_bytes(&value), 0, 0), 0);
    world_finish(&w->nodes[1], &t);
    world_pass(w, 1 * KITH_SEC); /* what it told is lost */
    for (unsigned k = 1; k < 4; k++)
        cut(w, 1, k, false);
    world_pass(w, VOTER_DOWN_LIMIT + 10 * KITH_SEC);
    assert_true(all_have(w, 4));
    t = world_begin(&w->nodes[1]);
    assert_int_equal(
        state_put(w->nodes[1].state, TABLE_ID_LOCK, bytes_str("l"), buf_bytes(&value), 0, 0), 0);
    world_finish(&w->nodes[1], &t);
    world_until(w, all_have(w, 3), 2 * KITH_SEC);
    buf_deinit(&value);
    world_free(w);
}

/* ---- only a majority changes the set ---- */

static void hosts_that_shut_down_keep_their_votes(void **state)
{
    (void)state;
    struct world *w = world_new(3);

    world_until(w, all_have(w, 3), 1 * KITH_SEC);
    uint64_t stamp = set_at(w, 2)->version;

    world_shut_down(w, 0);
    world_shut_down(w, 1);
    world_pass(w, 2 * VOTER_DOWN_LIMIT);
    assert_false(decides(w, 2, "a"));
    cut(w, 0, 2, true);
    cut(w, 1, 2, true);
    world_restart(w, 0);
    world_restart(w, 1);
    world_dead(w, 2, 0);
    world_pass(w, KITH_SEC);
    assert_true(decides(w, 0, "a"));
    assert_true(all_have(w, 3) && set_at(w, 0)->version == stamp);
    world_free(w);
}

static void a_minority_gains_nothing_by_forgetting(void **state)
{
    (void)state;
    struct world *w = world_new(3);

    world_until(w, all_have(w, 3), 1 * KITH_SEC);
    world_isolate(w, 0);
    world_forget(w, 1, 0);
    world_forget(w, 2, 0);
    world_pass(w, KITH_SEC);
    assert_false(decides(w, 0, "a"));
    assert_true(decides(w, 1, "a"));
    world_free(w);
}

static void forgotten_voters_are_removed_one_at_a_time(void **state)
{
    (void)state;
    struct world *w = world_new(5);

    world_until(w, all_have(w, 5), 1 * KITH_SEC);
    uint64_t number = set_at(w, 4)->sequence;

    world_kill(w, 0);
    world_kill(w, 1);
    world_forget(w, 0, 4);
    world_forget(w, 1, 4);
    world_until(w, all_have(w, 3), 3 * KITH_SEC);
    assert_int_equal(set_at(w, 4)->sequence, number + 2);
    world_free(w);
}

/* It has its id, and neither its promises nor its rows. */
static void a_host_with_a_new_registry_is_another_voter(void **state)
{
    (void)state;
    struct world *w = world_new(1);

    w->nodes[0].store = 1;
    world_revive(w, 0);
    world_join(w);
    world_join(w);
    world_until(w, all_have(w, 3), 2 * KITH_SEC);
    world_kill(w, 1);
    w->nodes[0].store = 2;
    world_restart(w, 0);
    world_pass(w, KITH_SEC);
    assert_false(decides(w, 2, "a"));
    world_restart(w, 1);
    world_until(w, all_have(w, 3) && has_vote(w, 2, 0), 3 * KITH_SEC);
    world_free(w);
}

static void the_override_works_without_any_voter(void **state)
{
    (void)state;
    struct world *w = world_new(3);

    world_until(w, all_have(w, 3), 1 * KITH_SEC);
    for (unsigned n = 0; n < 3; n++)
        world_kill(w, n);
    world_join(w);
    world_join(w);
    world_pass(w, KITH_SEC);
    for (unsigned n = 0; n < 3; n++)
        world_forget(w, n, 3);
    world_pass(w, KITH_SEC);
    assert_false(decides(w, 3, "a"));
    assert_true(world_refused(w, "0 of 3 voters") && world_refused(w, "kith cluster voters reset"));
    assert_true(reset(w, 3, /* force= */ true));
    world_until(w, all_have(w, 2), KITH_SEC);
    assert_true(decides(w, 4, "a"));
    world_free(w);
}

int main(void)
{
    static const struct CMUnitTest tests[] = {
        cmocka_unit_test(voter_set_is_created_with_the_second_host),
        cmocka_unit_test(unadmitted_host_has_no_vote),
        cmocka_unit_test(replaced_hosts_lose_their_votes),
        cmocka_unit_test(short_lived_hosts_do_not_break_the_quorum),
        cmocka_unit_test(no_voter_is_added_while_one_of_three_only_seems_alive),
        cmocka_unit_test(one_of_three_keeps_its_vote),
        cmocka_unit_test(sole_survivor_of_two_voters_decides_nothing),
        cmocka_unit_test(departed_voter_is_not_waited_for),
        cmocka_unit_test(majority_of_an_outdated_voter_set_decides_nothing),
        cmocka_unit_test(proposer_without_a_voter_set_is_refused),
        cmocka_unit_test(a_voter_of_an_earlier_version_is_not_asked_to_decide),
        cmocka_unit_test(no_voter_set_while_an_older_release_is_running),
        cmocka_unit_test(voter_change_waits_until_a_majority_has_all_decisions),
        cmocka_unit_test(hosts_that_shut_down_keep_their_votes),
        cmocka_unit_test(a_minority_gains_nothing_by_forgetting),
        cmocka_unit_test(forgotten_voters_are_removed_one_at_a_time),
        cmocka_unit_test(a_host_with_a_new_registry_is_another_voter),
        cmocka_unit_test(the_override_works_without_any_voter),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
