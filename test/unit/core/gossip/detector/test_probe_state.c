#include "core/gossip/detector/probe_state.h"

#include "test.h"

static const struct ulid ann = {"ann"}, bob = {"bob"}, eve = {"eve"};

static void watches_are_made_kept_in_order_and_dropped(void **unused)
{
    (void)unused;
    struct probe_state_tree tree = {0};
    assert_null(probe_state_find(&tree, &bob));
    struct probe_state *b = probe_state_get(&tree, &bob);
    struct probe_state *a = probe_state_get(&tree, &ann);
    assert_ptr_equal(probe_state_get(&tree, &bob), b);
    assert_ptr_equal(probe_state_first(&tree), a);
    assert_ptr_equal(probe_state_next(a), b);
    probe_state_drop(&tree, a);
    assert_null(probe_state_find(&tree, &ann));
    probe_state_clear(&tree);
    assert_null(probe_state_first(&tree));
}

static void who_was_seated_keeps_what_it_said(void **unused)
{
    (void)unused;
    struct probe_state w = {.id = ann};
    const struct ulid two[] = {bob, eve};
    const struct ulid later[] = {eve, ann};
    probe_state_seat(&w, two, 2, &bob, KITH_SEC);
    assert_int_equal(w.seats_n, 1); /* oneself has no seat */
    probe_state_seat_of(&w, &eve)->says = SAYS_MISSING;
    probe_state_seat(&w, later, 2, &bob, 2 * KITH_SEC);
    assert_int_equal(w.seats_n, 2);
    assert_int_equal(probe_state_seat_of(&w, &eve)->says, SAYS_MISSING);
    assert_null(probe_state_seat_of(&w, &bob));
    w.missed = true;
    w.owed_us = KITH_SEC;
    probe_state_calm(&w); /* it answers this peer, and eve may miss it all the same */
    assert_false(w.missed);
    assert_int_equal(w.owed_us, 0);
    assert_int_equal(probe_state_seat_of(&w, &eve)->says, SAYS_MISSING);
    probe_state_hush(&w);
    assert_int_equal(probe_state_seat_of(&w, &eve)->says, SAYS_NOTHING);
}

static void patience_follows_the_shortest_round_trips(void **unused)
{
    (void)unused;
    struct probe_state w = {0};
    assert_int_equal(probe_state_timeout(&w, KITH_SEC), PROBE_STATE_TIMEOUT_FIRST * KITH_SEC);
    for (int i = 0; i < 100; i++)
        probe_state_round_trip(
            &w, i % 2 ? 100 * KITH_MS : 900 * KITH_MS, /* half of them were repeated */
            true);
    assert_in_range(probe_state_timeout(&w, KITH_SEC), 1400 * KITH_MS, 1460 * KITH_MS);
    for (int i = 0; i < 1000; i++)
        probe_state_round_trip(&w, 900 * KITH_MS, true); /* it moved far away */
    assert_in_range(probe_state_timeout(&w, KITH_SEC), 2700 * KITH_MS, 2800 * KITH_MS);
    probe_state_round_trip(&w, KITH_MS, true);
    assert_int_equal(probe_state_timeout(&w, KITH_SEC), 1004 * KITH_MS);
}

/* The first probe after a start waits for its connection, which may be made after several attempts. */
static void what_making_a_connection_took_is_not_shown(void **unused)
{
    (void)unused;
    struct probe_state w = {0};
    probe_state_round_trip(&w, 740 * KITH_MS, false);
    assert_int_equal(w.srtt_us, 0);
    assert_true(w.base_us > 0); /* it has answered: patience knows */
    probe_state_round_trip(&w, KITH_MS, true);
    assert_int_equal(w.srtt_us, KITH_MS);
    assert_int_equal(w.base_us, KITH_MS);
}

static void late_answers_count_for_a_while(void **unused)
{
    (void)unused;
    struct probe_state w = {0};
    assert_false(probe_state_nonce_is_recent(&w, 0));
    for (uint64_t n = 1; n <= 20; n++)
        w.nonces[w.probes++ % PROBE_STATE_NONCES] = n;
    assert_true(probe_state_nonce_is_recent(&w, 20));
    assert_true(probe_state_nonce_is_recent(&w, 5));
    assert_false(probe_state_nonce_is_recent(&w, 4));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(watches_are_made_kept_in_order_and_dropped),
        cmocka_unit_test(who_was_seated_keeps_what_it_said),
        cmocka_unit_test(patience_follows_the_shortest_round_trips),
        cmocka_unit_test(what_making_a_connection_took_is_not_shown),
        cmocka_unit_test(late_answers_count_for_a_while),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
