#include "cluster.h"
#include "core/gossip/common/newcomers.h"
#include "core/gossip/membership/seeds.h"
#include "test.h"

static void a_founder_is_a_cluster_of_one(void **unused)
{
    (void)unused;
    struct cluster *c = cluster_new(1);
    node_start(c, 0);
    assert_int_equal(node_sees(c, 0, 0), MEMBER_STATE_ALIVE);
    cluster_run(c, 10 * KITH_SEC);
    assert_true(cluster_agrees(c, 0));
    assert_int_equal(node_incarnation(c, 0), 1);
    cluster_free(c);
}

static void others_join_by_any_seed_that_answers(void **unused)
{
    (void)unused;
    for (size_t seed = 0; seed < 3; seed++) {
        struct cluster *c = cluster_new(4);
        static const char *const only[] = {"0", "1", "2"};
        for (size_t i = 0; i < 3; i++) {
            node_start(c, i);
            assert_true(cluster_agrees(c, 5 * KITH_SEC));
        }
        node_seeds(c, 3, only[seed]);
        node_start(c, 3);
        assert_true(cluster_agrees(c, 2 * KITH_SEC));
        assert_true(cluster_same_tables(c, 5 * KITH_SEC));
        cluster_free(c);
    }
}

static void twenty_started_at_once_see_each_other_within_two_seconds(void **unused)
{
    (void)unused;
    struct cluster *c = cluster_new(20);
    cluster_start_all(c);
    assert_true(cluster_agrees(c, 2 * KITH_SEC));
    cluster_run(c, 20 * KITH_SEC);
    for (size_t i = 0; i < 20; i++)
        assert_in_range(node_count(c, i, "neighbours"), 3, 8);
    assert_true(cluster_agrees(c, 0));
    assert_true(cluster_same_tables(c, 0));
    assert_int_equal(cluster_count(c, "suspicions"), 0);
    cluster_free(c);
}

static void two_founders_that_start_at_the_same_moment_are_one_cluster(void **unused)
{
    (void)unused;
    struct cluster *c = cluster_new(3);
    for (size_t i = 0; i < 3; i++)
        node_token(c, i, /* founder= */ true, cluster_wall(c) + KITH_HOUR);
    cluster_start_all(c);
    for (size_t i = 0; i < 3; i++)
        assert_int_equal(node_sees(c, i, i), MEMBER_STATE_ALIVE);
    assert_true(cluster_agrees(c, 2 * KITH_SEC));
    assert_true(cluster_same_tables(c, 5 * KITH_SEC));
    cluster_free(c);
}

static void hosts_started_early_wait_for_the_founder(void **unused)
{
    (void)unused;
    struct cluster *c = cluster_new(5);
    for (size_t i = 1; i < 5; i++)
        node_start(c, i);
    cluster_run(c, KITH_MIN);
    assert_int_equal(node_sees(c, 1, 1), MEMBER_STATE_UNKNOWN);
    node_start(c, 0);
    assert_true(cluster_agrees(c, 8 * KITH_SEC));
    cluster_free(c);
}

static void a_restart_needs_no_token_and_no_seed(void **unused)
{
    (void)unused;
    struct cluster *c = cluster_new(4);
    cluster_start_all(c);
    assert_true(cluster_agrees(c, 5 * KITH_SEC));
    cluster_run(c, 2 * KITH_SEC);
    node_kill(c, 3);
    cluster_run(c, KITH_MIN);
    node_no_token(c, 3);
    node_seeds(c, 3, "");
    node_start(c, 3);
    assert_true(cluster_agrees(c, 5 * KITH_SEC));
    cluster_free(c);
}

static void all_restarted_at_once_are_one_cluster_again(void **unused)
{
    (void)unused;
    struct cluster *c = cluster_new(10);
    cluster_start_all(c);
    assert_true(cluster_agrees(c, 5 * KITH_SEC));
    cluster_run(c, 2 * KITH_SEC);
    for (size_t i = 0; i < 10; i++)
        node_kill(c, i);
    cluster_run(c, KITH_SEC);
    cluster_start_all(c);
    cluster_run(c, KITH_SEC);
    assert_true(cluster_agrees(c, 20 * KITH_SEC));
    assert_true(cluster_same_tables(c, 5 * KITH_SEC));
    cluster_free(c);
}

static void seeds_may_all_be_down_and_come_back(void **unused)
{
    (void)unused;
    struct cluster *c = cluster_new(7);
    for (size_t i = 0; i < 6; i++)
        node_start(c, i);
    assert_true(cluster_agrees(c, 5 * KITH_SEC));
    for (size_t i = 0; i < 3; i++)
        node_kill(c, i);
    cluster_run(c, KITH_MIN);
    assert_true(cluster_agrees(c, 0));
    node_start(c, 6); /* knows no other member */
    cluster_run(c, KITH_MIN);
    assert_int_equal(node_sees(c, 4, 6), MEMBER_STATE_UNKNOWN);
    for (size_t i = 0; i < 3; i++)
        node_start(c, i);
    assert_true(cluster_agrees(c, 10 * KITH_SEC));
    cluster_free(c);
}

static void joining_gets_through_loss(void **unused)
{
    (void)unused;
    struct cluster *c = cluster_new(10);
    c->loss_permille = 200;
    c->delay_us = 20 * KITH_MS;
    c->wan = true;
    cluster_start_all(c);
    assert_true(cluster_agrees(c, 20 * KITH_SEC));
    cluster_free(c);
}

/* Every host has a new address, so all stored addresses are useless. */
static void hosts_that_all_moved_find_each_other_by_name(void **unused)
{
    (void)unused;
    for (int given = 0; given < 2;
         given++) { /* the names come from the token once, or with every start */
        struct cluster *c = cluster_new(5);
        for (size_t i = 0; i < 5; i++) {
            node_seeds(c, i, given ? "n0 n1" : "");
            if (!given)
                node_token_names(c, i, "n0 n1");
        }
        cluster_start_all(c);
        assert_true(cluster_agrees(c, 5 * KITH_SEC));
        cluster_run(c, 2 * KITH_SEC);
        for (size_t i = 0; i < 5; i++) {
            node_kill(c, i);
            node_no_token(c, i);
        }
        c->net = 7;
        cluster_start_all(c);
        cluster_run(c, KITH_SEC);
        assert_true(cluster_agrees(c, 10 * KITH_SEC));
        assert_true(cluster_same_tables(c, 5 * KITH_SEC));
        cluster_free(c);
    }
}

static void seed_that_responded_gets_no_more_hellos(void **unused)
{
    (void)unused;
    struct cluster *c = cluster_new(3);
    for (size_t i = 0; i < 3; i++)
        node_seeds(c, i, "n0 n1");
    cluster_start_all(c);
    assert_true(cluster_agrees(c, 5 * KITH_SEC));
    cluster_run(c, 20 * KITH_SEC);
    uint64_t before = cluster_count(c, "hellos_sent");
    cluster_run(c, 5 * KITH_MIN);
    /* Not even from hosts that are seeds themselves. */
    assert_int_equal(cluster_count(c, "hellos_sent"), before);
    node_kill(c, 0);
    cluster_run(c, KITH_MIN);
    assert_true(cluster_count(c, "hellos_sent") > before);
    cluster_free(c);
}

static void a_host_whose_seeds_are_silent_says_so(void **unused)
{
    (void)unused;
    struct cluster *c = cluster_new(2);
    node_seeds(c, 0, "1");
    node_start(c, 0); /* a founder */
    node_start(c, 1); /* whose seeds answer */
    cluster_run(c, KITH_MIN);
    assert_int_equal(node_logged(c, 0, "none of the seeds answers"), 0);
    node_kill(c, 0);
    node_kill(c, 1);
    node_start(c, 0);
    cluster_run(c, 50 * KITH_MIN);
    assert_int_equal(
        node_logged(c, 0, "this host is alone: none of the seeds answers (tcp://127.0.0.2:5484)"),
        1);
    cluster_free(c);

    c = cluster_new(2);
    node_seeds(c, 1, "0");
    node_start(c, 1);
    cluster_run(c, KITH_MIN);
    assert_int_equal(node_logged(c, 1, "cannot join yet: none of the seeds answers"), 1);
    cluster_free(c);

    c = cluster_new(2);
    node_seeds(c, 1, "1"); /* a new machine with the address of the one that the token names */
    node_start(c, 1);
    cluster_run(c, KITH_MIN);
    assert_int_equal(node_logged(c, 1, "cannot join yet: this host is its only seed"), 1);
    cluster_free(c);
}

/* By the host's own clock the token has expired, or all rows are from the future. The other hosts' clocks decide. */
static void host_with_a_wrong_clock_joins_and_is_warned(void **unused)
{
    (void)unused;
    static const struct {
        kith_time by_us;
        const char *says;
    } clocks[] = {{-120 * KITH_SEC, "clock is 120s behind most others'"},
                  {-24 * KITH_HOUR, "clock is 24h behind most others'"},
                  {3 * KITH_HOUR, "clock is 180m ahead of most others'"}};
    for (size_t k = 0; k < 3; k++) {
        struct cluster *c = cluster_new(4);
        c->clock_us[3] = clocks[k].by_us;
        for (size_t i = 0; i < 3; i++)
            node_start(c, i);
        cluster_run(c, 2 * KITH_SEC);
        node_start(c, 3);
        assert_true(cluster_agrees(c, 2 * KITH_SEC));
        for (int s = 0; s < 30; s++) {
            cluster_run(c, KITH_SEC);
            assert_true(cluster_agrees(c, 0));
        }
        assert_true(cluster_same_tables(c, 5 * KITH_SEC));
        assert_int_equal(node_logged(c, 3, clocks[k].says), 1);
        for (size_t i = 0; i < 4; i++) { /* everybody can show it */
            int64_t off_ms = node_member(c, i, 3)->row->clock_offset_ms;
            assert_in_range(off_ms - clocks[k].by_us / KITH_MS + 1000, 0, 2000);
        }
        assert_int_equal(node_member(c, 0, 1)->row->clock_offset_ms, 0);

        c->clock_us[3] = 0;
        cluster_run(c, 30 * KITH_SEC);
        assert_int_equal(node_logged(c, 3, "clock agrees with the others' again"), 1);
        assert_int_equal(node_member(c, 0, 3)->row->clock_offset_ms, 0);
        assert_true(cluster_agrees(c, 0));
        assert_true(cluster_same_tables(c, 5 * KITH_SEC));
        cluster_free(c);
    }
}

/* The first host's clock is wrong, and all others are let in by it. */
static void a_founder_with_a_wrong_clock_keeps_nobody_out(void **unused)
{
    (void)unused;
    for (int sign = -1; sign < 2; sign += 2) {
        struct cluster *c = cluster_new(4);
        c->clock_us[0] = sign * 20 * KITH_MIN;
        for (size_t i = 0; i < 4; i++) {
            node_seeds(c, i, "0");
            node_start(c, i);
            cluster_run(c, 2 * KITH_SEC);
        }
        assert_true(cluster_agrees(c, 5 * KITH_SEC));
        cluster_run(c, 20 * KITH_SEC);
        assert_true(cluster_agrees(c, 0));
        assert_int_equal(cluster_count(c, "verdicts_written"), 0);
        cluster_free(c);
    }
}

static void a_large_cluster_does_not_flood_a_seed_that_returns(void **unused)
{
    (void)unused;
    struct cluster *c = cluster_new(80);
    for (size_t i = 0; i < c->n; i++) {
        node_token(c, i, /* founder= */ i == 0, cluster_wall(c) + KITH_HOUR);
        node_seeds(c, i, "0");
    }
    cluster_start_all(c);
    assert_true(cluster_agrees(c, 20 * KITH_SEC));
    cluster_run(c, 10 * KITH_SEC);
    node_kill(c, 0);
    assert_true(cluster_sees(c, 0, MEMBER_STATE_DEAD, 10 * KITH_SEC) > 0);
    uint64_t before = cluster_count(c, "hellos_sent");
    cluster_run(c, 40 * KITH_SEC);
    /* Every member that asks does so 12 times. */
    assert_in_range(cluster_count(c, "hellos_sent") - before, 6 * SEEDS_RETRYING_PEERS,
                    18 * SEEDS_RETRYING_PEERS);

    node_seeds(c, 0, "");
    node_start(c, 0);
    assert_true(cluster_agrees(c, 5 * KITH_SEC));
    cluster_free(c);
}

/* The time from the start of node 1 until its first probe, while so many others join 200 ms apart. */
static kith_time first_probe_us(size_t followers)
{
    struct cluster *c = cluster_new(2 + followers);
    for (size_t i = 1; i < c->n; i++) {
        node_token(c, i, /* founder= */ false, cluster_wall(c) + KITH_HOUR);
        node_seeds(c, i, "0");
    }
    node_seeds(c, 0, "");
    node_start(c, 0);
    cluster_run(c, KITH_SEC);
    kith_time begin_us = c->now_us;
    node_start(c, 1);
    for (size_t step = 1; step < 300 && node_count(c, 1, "probes_sent") == 0; step++) {
        cluster_run(c, 10 * KITH_MS);
        if (step % 20 == 0 && step / 20 <= followers)
            node_start(c, 1 + step / 20);
    }
    kith_time took_us = c->now_us - begin_us;
    cluster_free(c);
    return took_us;
}

static void a_newcomer_waits_with_its_connections_while_others_join(void **unused)
{
    (void)unused;
    assert_in_range(first_probe_us(0), NEWCOMERS_CONNECT_DELAY,
                    NEWCOMERS_CONNECT_DELAY + 400 * KITH_MS);
    assert_in_range(first_probe_us(12), NEWCOMERS_CONNECT_DELAY_MAX,
                    NEWCOMERS_CONNECT_DELAY_MAX + 400 * KITH_MS);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_founder_is_a_cluster_of_one),
        cmocka_unit_test(others_join_by_any_seed_that_answers),
        cmocka_unit_test(twenty_started_at_once_see_each_other_within_two_seconds),
        cmocka_unit_test(two_founders_that_start_at_the_same_moment_are_one_cluster),
        cmocka_unit_test(hosts_started_early_wait_for_the_founder),
        cmocka_unit_test(a_restart_needs_no_token_and_no_seed),
        cmocka_unit_test(hosts_that_all_moved_find_each_other_by_name),
        cmocka_unit_test(seed_that_responded_gets_no_more_hellos),
        cmocka_unit_test(a_host_whose_seeds_are_silent_says_so),
        cmocka_unit_test(host_with_a_wrong_clock_joins_and_is_warned),
        cmocka_unit_test(a_founder_with_a_wrong_clock_keeps_nobody_out),
        cmocka_unit_test(all_restarted_at_once_are_one_cluster_again),
        cmocka_unit_test(seeds_may_all_be_down_and_come_back),
        cmocka_unit_test(a_large_cluster_does_not_flood_a_seed_that_returns),
        cmocka_unit_test(joining_gets_through_loss),
        cmocka_unit_test(a_newcomer_waits_with_its_connections_while_others_join),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
