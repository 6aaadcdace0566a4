#include "core/gossip/common/transports.h"

#include "cluster.h"
#include "test.h"

#include <stdio.h>

static struct cluster *running(size_t n, size_t ways)
{
    struct cluster *c = cluster_new(n);
    c->ways = ways;
    cluster_start_all(c);
    assert_true(cluster_agrees(c, 10 * KITH_SEC));
    cluster_run(c, 5 * KITH_SEC);
    return c;
}

/* Whether all other nodes reach node `i` over this transport. */
static bool all_use(struct cluster *c, size_t i, size_t way)
{
    for (size_t by = 0; by < c->n; by++) {
        if (by != i && node_uses(c, by, i) != way)
            return false;
    }
    return true;
}

/* How long until all do; -1: not in time. */
static kith_time until_all_use(struct cluster *c, size_t i, size_t way, kith_time within_us)
{
    kith_time start_us = c->now_us;
    while (!all_use(c, i, way)) {
        if (c->now_us - start_us > within_us)
            return -1;
        cluster_run(c, 10 * KITH_MS);
    }
    return c->now_us - start_us;
}

static void preferred_transport_is_used_while_it_responds(void **unused)
{
    (void)unused;
    struct cluster *c = running(4, 3);
    cluster_run(c, 60 * KITH_SEC);
    for (size_t i = 0; i < c->n; i++) {
        assert_true(all_use(c, i, 0));
        assert_int_equal(node_logged(c, i, "is now reached over"), 0);
    }
    cluster_free(c);
}

static void transport_fails_over_within_two_probe_periods_and_back(void **unused)
{
    (void)unused;
    struct cluster *c = running(5, 2);
    uint64_t verdicts = cluster_count(c, "verdicts_written");
    node_way(c, 2, 0, /* open= */ false);
    kith_time took_us = until_all_use(c, 2, 1, 10 * KITH_SEC);
    assert_in_range(took_us, 1, 2 * KITH_SEC);
    cluster_run(c, 30 * KITH_SEC);
    assert_true(all_use(c, 2, 1));
    assert_true(cluster_agrees(c, KITH_SEC));
    assert_int_equal(cluster_count(c, "verdicts_written"), verdicts);
    assert_int_equal(node_incarnation(c, 2), 1);

    node_way(c, 2, 0, /* open= */ true);
    took_us = until_all_use(c, 2, 0, 20 * KITH_SEC);
    assert_in_range(took_us, 1, TRANSPORTS_BACKOFF + KITH_SEC);
    cluster_free(c);
}

/* Subscriptions switch to the new transport, so a row of node 2 reaches all nodes. */
static void subscriptions_follow_the_active_transport(void **unused)
{
    (void)unused;
    struct cluster *c = running(4, 2);
    node_way(c, 2, 0, /* open= */ false);
    assert_true(until_all_use(c, 2, 1, 3 * KITH_SEC) >= 0);
    cluster_run(c, KITH_SEC);
    for (size_t i = 0; i < c->n; i++)
        assert_int_equal(node_subscriptions(c, i), 3);
    node_leave(c, 2);
    kith_time took_us = cluster_sees(c, 2, MEMBER_STATE_LEFT, 2 * KITH_SEC);
    assert_in_range(took_us, 0, 100 * KITH_MS); /* published, not repaired */
    cluster_free(c);
}

static void two_of_three_transports_may_fail(void **unused)
{
    (void)unused;
    struct cluster *c = running(4, 3);
    node_way(c, 1, 0, false);
    node_way(c, 1, 1, false);
    assert_true(until_all_use(c, 1, 2, 2 * KITH_SEC) >= 0);
    node_way(c, 1, 1, true); /* better than nothing, and then the best again */
    assert_true(until_all_use(c, 1, 1, 10 * KITH_SEC) >= 0);
    node_way(c, 1, 0, true);
    assert_true(until_all_use(c, 1, 0, 10 * KITH_SEC) >= 0);
    cluster_free(c);
}

static void multiple_transports_do_not_delay_failure_detection(void **unused)
{
    (void)unused;
    struct cluster *c = running(5, 2);
    node_vanish(c, 3);
    assert_true(cluster_sees(c, 3, MEMBER_STATE_DEAD, 4 * KITH_SEC) >= 0);
    cluster_free(c);
}

/* When the partition heals, only the less preferred transport works. */
static void dead_members_are_probed_on_all_transports(void **unused)
{
    (void)unused;
    struct cluster *c = running(4, 2);
    cluster_split(c, 2, true);
    cluster_run(c, 30 * KITH_SEC);
    assert_int_equal(node_sees(c, 0, 3), MEMBER_STATE_DEAD);
    for (size_t i = 0; i < c->n; i++)
        node_way(c, i, 0, false);
    cluster_split(c, 2, false);
    assert_true(cluster_agrees(c, 60 * KITH_SEC));
    cluster_free(c);
}

static void failing_transport_is_retried_with_backoff(void **unused)
{
    (void)unused;
    struct cluster *c = running(3, 2);
    for (int i = 0; i < 4; i++) {
        node_way(c, 0, 0, false);
        assert_true(until_all_use(c, 0, 1, 3 * KITH_SEC) >= 0);
        node_way(c, 0, 0, true);
        kith_time took_us = until_all_use(c, 0, 0, 120 * KITH_SEC);
        assert_in_range(took_us, 0, (TRANSPORTS_BACKOFF << i) + KITH_SEC);
        if (i == 3)
            assert_true(took_us > (TRANSPORTS_BACKOFF << i) / 2);
    }
    cluster_free(c);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(preferred_transport_is_used_while_it_responds),
        cmocka_unit_test(transport_fails_over_within_two_probe_periods_and_back),
        cmocka_unit_test(subscriptions_follow_the_active_transport),
        cmocka_unit_test(two_of_three_transports_may_fail),
        cmocka_unit_test(multiple_transports_do_not_delay_failure_detection),
        cmocka_unit_test(dead_members_are_probed_on_all_transports),
        cmocka_unit_test(failing_transport_is_retried_with_backoff),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
