#include "core/gossip/detector/probe_state.h"

#include "test.h"

static const struct ulid ann = {"ann"}, bob = {"bob"}, eve = {"eve"};

static void probe_states_are_created_ordered_and_dropped(void **unused)
{
    (void)unused;
    struct probe_state_tree tree = {0};
    assert_null(probe_state_find(&tree, &bob));
    struct probe_state *b = probe_state_get_or_add(&tree, &bob);
    struct probe_state *a = probe_state_get_or_add(&tree, &ann);
    assert_ptr_equal(probe_state_get_or_add(&tree, &bob), b);
    assert_ptr_equal(probe_state_first(&tree), a);
    assert_ptr_equal(probe_state_next(a), b);
    probe_state_drop(&tree, a);
    assert_null(probe_state_find(&tree, &ann));
    probe_state_clear(&tree);
    assert_null(probe_state_first(&tree));
}

static void remaining_observer_keeps_its_report(void **unused)
{
    (void)unused;
    struct probe_state w = {.id = ann};
    const struct ulid two[] = {bob, eve};
    const struct ulid later[] = {eve, ann};
    probe_state_set_observers(&w, two, 2, &bob, KITH_SEC);
    assert_int_equal(w.observers_n, 1); /* the local peer has no observer slot */
    probe_state_find_observer(&w, &eve)->report = OBSERVED_FAILED;
    probe_state_set_observers(&w, later, 2, &bob, 2 * KITH_SEC);
    assert_int_equal(w.observers_n, 2);
    assert_int_equal(probe_state_find_observer(&w, &eve)->report, OBSERVED_FAILED);
    assert_null(probe_state_find_observer(&w, &bob));
    w.suspected = true;
    w.unanswered_since_us = KITH_SEC;
    probe_state_clear_suspicion(&w); /* it answers this peer, and eve may miss it all the same */
    assert_false(w.suspected);
    assert_int_equal(w.unanswered_since_us, 0);
    assert_int_equal(probe_state_find_observer(&w, &eve)->report, OBSERVED_FAILED);
    probe_state_clear_reports(&w);
    assert_int_equal(probe_state_find_observer(&w, &eve)->report, OBSERVED_NOTHING);
}

static void timeout_follows_the_shortest_round_trips(void **unused)
{
    (void)unused;
    struct probe_state w = {0};
    assert_int_equal(probe_state_timeout(&w, KITH_SEC), PROBE_STATE_TIMEOUT_FIRST * KITH_SEC);
    for (int i = 0; i < 100; i++)
        probe_state_record_rtt(
            &w, i % 2 ? 100 * KITH_MS : 900 * KITH_MS, /* half of them were repeated */
            true);
    assert_in_range(probe_state_timeout(&w, KITH_SEC), 1400 * KITH_MS, 1460 * KITH_MS);
    for (int i = 0; i < 1000; i++)
        probe_state_record_rtt(&w, 900 * KITH_MS, true); /* it moved far away */
    assert_in_range(probe_state_timeout(&w, KITH_SEC), 2700 * KITH_MS, 2800 * KITH_MS);
    probe_state_record_rtt(&w, KITH_MS, true);
    assert_int_equal(probe_state_timeout(&w, KITH_SEC), 1004 * KITH_MS);
}

/* The first probe after a start waits for its connection, which may be made after several attempts. */
static void reported_rtt_excludes_connection_setup(void **unused)
{
    (void)unused;
    struct probe_state w = {0};
    probe_state_record_rtt(&w, 740 * KITH_MS, false);
    assert_int_equal(w.srtt_us, 0);
    assert_true(w.base_rtt_us > 0); /* the response still counts for the timeout */
    probe_state_record_rtt(&w, KITH_MS, true);
    assert_int_equal(w.srtt_us, KITH_MS);
    assert_int_equal(w.base_rtt_us, KITH_MS);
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
        cmocka_unit_test(probe_states_are_created_ordered_and_dropped),
        cmocka_unit_test(remaining_observer_keeps_its_report),
        cmocka_unit_test(timeout_follows_the_shortest_round_trips),
        cmocka_unit_test(reported_rtt_excludes_connection_setup),
        cmocka_unit_test(late_answers_count_for_a_while),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
