/* Services that a partition must not duplicate: `partition: quorum` and `partition: owner`. */
#include "core/control/host/lease.h"

#include "core/control/host/host.h"
#include "core/control/host/launch.h"
#include "world.h"

#include <stdlib.h>
#include <string.h>

#include "test.h"

static struct world *with_redis(enum partition partition, unsigned *ret_host)
{
    struct world *w = world_new(3);
    struct service_spec spec = world_spec("redis", 1, NULL);

    spec.partition = partition;
    world_apply(w, 0, &spec, 1);
    assert_true(world_done(w));
    world_until(w, world_healthy(w, 0, "redis") == 1, 5 * KITH_SEC);
    world_run(w, 5 * KITH_SEC);
    *ret_host = world_host_of(w, "redis");
    return w;
}

/* So long, and never two of it. */
static void pass_alone(struct world *w, kith_time for_us)
{
    kith_time until_us = w->now_us + for_us;

    while (w->now_us < until_us) {
        world_pass(w, 10 * KITH_MS);
        assert_in_range(world_running(w, "redis"), 0, 1);
    }
}

static uint64_t fence(struct world *w)
{
    const char *env = strstr(world_env(w, "redis"), LAUNCH_FENCE_ENV "=");

    assert_non_null(env);
    return strtoull(env + strlen(LAUNCH_FENCE_ENV "="), NULL, 10);
}

static void heal(struct world *w, unsigned node)
{
    for (unsigned k = 0; k < w->nodes_n; k++)
        world_revive(w, k);
    for (unsigned k = 0; k < w->nodes_n; k++) {
        if (k != node)
            world_heal(w, node, k);
    }
}

static void move(struct world *w, unsigned to)
{
    struct change change = {.kind = COMMAND_KIND_MOVE,
                            .service = bytes_str("redis"),
                            .node = bytes_str(w->nodes[to].name)};
    struct buf out = {0};

    change_encode(&out, &change);
    world_request(w, 0, WIRE_CHANGE, buf_bytes(&out));
    buf_deinit(&out);
}

static void drain(struct world *w, unsigned node)
{
    struct change change = {.kind = COMMAND_KIND_DRAIN, .node = bytes_str(w->nodes[node].name)};
    struct buf out = {0};

    change_encode(&out, &change);
    world_request(w, node, WIRE_CHANGE, buf_bytes(&out));
    buf_deinit(&out);
}

static void test_only_the_majority_side_runs_the_service(void **state)
{
    (void)state;
    unsigned host;
    struct world *w = with_redis(PARTITION_QUORUM, &host);
    uint64_t before = fence(w);

    world_isolate(w, host);
    pass_alone(w, LEASE_TERM / 2);
    assert_int_equal(world_running_on(w, host, "redis"), 1); /* until its lease is over */
    pass_alone(w, LEASE_TERM / 2 + KITH_SEC);
    assert_int_equal(world_running(w, "redis"), 0);
    pass_alone(w, 30 * KITH_SEC);
    assert_int_equal(world_running(w, "redis"), 1);
    assert_int_equal(world_running_on(w, host, "redis"), 0);
    assert_true(fence(w) > before);

    heal(w, host);
    pass_alone(w, 60 * KITH_SEC);
    assert_int_equal(world_running_on(w, host, "redis"), 0);
    assert_int_equal(world_healthy(w, host, "redis"), 1);
    world_until(w, world_agree(w), KITH_SEC); /* of its renewals, too */
    world_free(w);
}

static void test_missing_majority_is_reported(void **state)
{
    (void)state;
    unsigned host;
    struct world *w = with_redis(PARTITION_QUORUM, &host);

    world_power_off(w, (host + 1) % 3);
    world_power_off(w, (host + 2) % 3);
    world_run(w, LEASE_TERM + 10 * KITH_SEC);
    assert_int_equal(world_running(w, "redis"), 0);
    const struct instance_row *says =
        world_says(w, service_first_instance(world_service(w, host, "redis")));

    assert_true(
        bytes_starts(says->reason, bytes_str("waits for its lease, which a majority of the voters "
                                             "must grant: 1 of 3 voters are alive: ")));
    world_restart(w, (host + 1) % 3);
    world_until(w, world_healthy(w, host, "redis") == 1, 10 * KITH_SEC);
    world_free(w);
}

/* The process keeps running, and keeps its lease. */
static void test_a_daemon_may_restart(void **state)
{
    (void)state;
    unsigned host;
    struct world *w = with_redis(PARTITION_QUORUM, &host);
    uint32_t pid = w->nodes[host].processes->pid;

    for (unsigned round = 0; round < 5; round++) {
        world_crash(w, host);
        pass_alone(w, 3 * KITH_SEC);
        world_restart(w, host);
        pass_alone(w, 10 * KITH_SEC);
        assert_int_equal(w->nodes[host].processes->pid, pid);
        assert_int_equal(world_healthy(w, 0, "redis"), 1);
    }
    world_free(w);
}

/* Nobody waits for a lease that is given back; and at no time are there two. */
static void moves_at_once(enum partition partition)
{
    unsigned host;
    struct world *w = with_redis(partition, &host);

    for (unsigned round = 0; round < 2; round++) {
        unsigned to = (host + 1) % 3;
        kith_time from_us = w->now_us;

        move(w, to);
        while (world_running_on(w, to, "redis") == 0 && w->now_us < from_us + 3 * KITH_SEC)
            pass_alone(w, 1);
        assert_int_equal(world_running_on(w, to, "redis"), 1);
        pass_alone(w, 5 * KITH_SEC);
        assert_int_equal(world_healthy(w, 0, "redis"), 1);
        host = to;
    }
    world_free(w);
}

static void hands_over_as_it_leaves(enum partition partition)
{
    unsigned host;
    struct world *w = with_redis(partition, &host);
    kith_time from_us = w->now_us;

    world_leave(w, host);
    world_until(w, world_running(w, "redis") == 1, 3 * KITH_SEC);
    assert_true(w->now_us < from_us + 3 * KITH_SEC);
    world_free(w);
}

static void test_leased_slot_moves_without_delay(void **state)
{
    (void)state;
    moves_at_once(PARTITION_QUORUM);
    moves_at_once(PARTITION_OWNER);
    hands_over_as_it_leaves(PARTITION_QUORUM);
    hands_over_as_it_leaves(PARTITION_OWNER);
}

static void test_another_version_keeps_its_slot(void **state)
{
    (void)state;
    unsigned host;
    struct world *w = with_redis(PARTITION_QUORUM, &host);
    struct service_spec spec = world_mode("redis", 1, "new");
    uint64_t before = fence(w);

    spec.partition = PARTITION_QUORUM;
    world_apply(w, 0, &spec, 1);
    pass_alone(w, 5 * KITH_SEC);
    assert_int_equal(world_with(w, "redis", "MODE=new"), 1);
    assert_int_equal(world_host_of(w, "redis"), host);
    assert_true(fence(w) > before);
    world_free(w);
}

/* A process that was started without a lease could not be stopped by lease expiry. */
static void test_the_policy_changes_with_a_restart(void **state)
{
    (void)state;
    unsigned host;
    struct world *w = with_redis(PARTITION_AVAILABLE, &host);
    struct service_spec spec = world_spec("redis", 1, NULL);

    assert_null(strstr(world_env(w, "redis"), LAUNCH_FENCE_ENV));
    spec.partition = PARTITION_QUORUM;
    world_apply(w, 0, &spec, 1);
    world_run(w, 10 * KITH_SEC);
    assert_true(fence(w) > 0);
    world_free(w);
}

static void forget(struct world *w, unsigned about, unsigned by)
{
    struct node *n = &w->nodes[by];
    struct verdict_row row = {.observers = &n->id, .observers_n = 1, .forgotten = true};
    struct buf value = {0};
    struct turn t = world_begin(n);

    verdict_row_encode(&value, &row);
    assert_int_equal(state_put(n->state, TABLE_ID_VERDICT, ulid_bytes(&w->nodes[about].id),
                               buf_bytes(&value), w->nodes[about].incarnation, 0),
                     0);
    buf_deinit(&value);
    world_finish(n, &t);
}

static void test_a_slot_waits_for_its_owner(void **state)
{
    (void)state;
    unsigned host;
    struct world *w = with_redis(PARTITION_OWNER, &host);
    unsigned other = (host + 1) % 3;

    world_isolate(w, host);
    pass_alone(w, 10 * KITH_MIN);
    assert_int_equal(world_running_on(w, host, "redis"), 1);
    heal(w, host);
    pass_alone(w, 20 * KITH_SEC);
    assert_int_equal(world_running_on(w, host, "redis"), 1);
    assert_int_equal(world_healthy(w, other, "redis"), 1);

    world_power_off(w, host);
    pass_alone(w, 10 * KITH_MIN);
    assert_int_equal(world_running(w, "redis"), 0);
    forget(w, host, other);
    world_until(w, world_healthy(w, other, "redis") == 1, 5 * KITH_SEC);
    world_free(w);
}

/* kith-run knows that the lease expired during the suspend. The daemon notices at whichever timer fires first. */
static void test_resumed_host_notices_lease_expiry_immediately(void **state)
{
    (void)state;
    unsigned host;
    struct world *w = with_redis(PARTITION_QUORUM, &host);
    struct node *n = &w->nodes[host];

    world_run(w, LEASE_RENEW_INTERVAL); /* nothing is due now */
    assert_true(control_deadline(n->control) > w->now_us);
    n->slept_us = 2 * LEASE_TERM;
    struct turn t = world_begin(n);

    control_on_timer(n->control, &t);
    world_finish(n, &t);
    const struct instance_row *says =
        world_says(w, service_first_instance(world_service(w, host, "redis")));

    assert_int_equal(says->state, INSTANCE_STATE_STOPPING);
    world_until(w, world_healthy(w, host, "redis") == 1, 30 * KITH_SEC);
    world_free(w);
}

static void apply_redis(struct world *w, unsigned node)
{
    struct service_spec spec = world_spec("redis", 1, NULL);

    spec.partition = PARTITION_QUORUM;
    world_apply(w, node, &spec, 1);
    assert_true(world_done(w));
}

static void test_a_recreated_service_waits_for_its_predecessor(void **state)
{
    (void)state;
    unsigned host;
    struct world *w = with_redis(PARTITION_QUORUM, &host);
    unsigned other = (host + 1) % 3;

    world_isolate(w, host);
    world_change(w, other, COMMAND_KIND_RM, "redis", 0, false);
    world_until(w, !world_service(w, other, "redis"), 8 * KITH_SEC);
    apply_redis(w, other);
    assert_int_equal(world_running_on(w, host, "redis"), 1);
    pass_alone(w, 40 * KITH_SEC);
    assert_int_equal(world_healthy(w, other, "redis"), 1);
    world_free(w);
}

static void test_recreated_service_does_not_wait_for_a_stopped_predecessor(void **state)
{
    (void)state;
    unsigned host;
    struct world *w = with_redis(PARTITION_QUORUM, &host);

    for (unsigned k = 0; k < 3; k++) {
        world_change(w, k, COMMAND_KIND_RM, "redis", 0, false);
        world_until(w, !world_service(w, k, "redis"), 5 * KITH_SEC);
        apply_redis(w, k);
        world_until(w, world_healthy(w, k, "redis") == 1, 3 * KITH_SEC);
    }
    world_free(w);
}

static void test_a_forgotten_host_does_not_delay_its_successor(void **state)
{
    (void)state;
    unsigned host;
    struct world *w = with_redis(PARTITION_QUORUM, &host);
    struct node *forgotten = &w->nodes[host];

    for (unsigned k = 0; k < 3; k++)
        w->nodes[k].cut_from[host] = forgotten->cut_from[k] = k != host;
    world_forget(w, host, (host + 1) % 3);
    pass_alone(w, KITH_SEC);
    for (unsigned k = 0; k < 3; k++) /* it has missed the news, and asks for its lease */
        w->nodes[k].cut_from[host] = forgotten->cut_from[k] = false;
    pass_alone(w, LEASE_TERM + KITH_SEC);
    assert_int_equal(world_running_on(w, host, "redis"), 0);
    world_until(w, world_running(w, "redis") == 1, 15 * KITH_SEC);
    assert_int_equal(world_running_on(w, host, "redis"), 0);
    world_free(w);
}

static void test_a_restarted_daemon_does_not_wait_for_an_expired_lease(void **state)
{
    (void)state;
    unsigned host;
    struct world *w = with_redis(PARTITION_QUORUM, &host);
    unsigned other = (host + 1) % 3;

    world_power_off(w, host);
    world_change(w, other, COMMAND_KIND_STOP, "redis", 0, false); /* so no host takes the lease */
    world_pass(w, 40 * KITH_SEC);
    for (unsigned k = 1; k < 3; k++) {
        world_crash(w, (host + k) % 3);
        world_restart(w, (host + k) % 3);
    }
    world_change(w, other, COMMAND_KIND_START, "redis", 0, false);
    world_until(w, world_running(w, "redis") == 1, LEASE_TERM / 2);
    world_free(w);
}

static void test_a_new_host_waits_no_longer_for_a_lease_than_the_others(void **state)
{
    (void)state;
    unsigned host;
    struct world *w = with_redis(PARTITION_QUORUM, &host);
    unsigned other = (host + 1) % 3;

    world_power_off(w, host);
    world_change(w, other, COMMAND_KIND_RM, "redis", 0, false);
    pass_alone(w, 15 * KITH_SEC);
    world_join(w);
    for (unsigned k = 1; k < 3; k++)
        drain(w, (host + k) % 3);
    apply_redis(w, other);
    world_until(w, world_running_on(w, 3, "redis") == 1, 12 * KITH_SEC);
    world_free(w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_only_the_majority_side_runs_the_service),
        cmocka_unit_test(test_missing_majority_is_reported),
        cmocka_unit_test(test_a_daemon_may_restart),
        cmocka_unit_test(test_leased_slot_moves_without_delay),
        cmocka_unit_test(test_another_version_keeps_its_slot),
        cmocka_unit_test(test_the_policy_changes_with_a_restart),
        cmocka_unit_test(test_a_slot_waits_for_its_owner),
        cmocka_unit_test(test_resumed_host_notices_lease_expiry_immediately),
        cmocka_unit_test(test_a_recreated_service_waits_for_its_predecessor),
        cmocka_unit_test(test_recreated_service_does_not_wait_for_a_stopped_predecessor),
        cmocka_unit_test(test_a_forgotten_host_does_not_delay_its_successor),
        cmocka_unit_test(test_a_restarted_daemon_does_not_wait_for_an_expired_lease),
        cmocka_unit_test(test_a_new_host_waits_no_longer_for_a_lease_than_the_others),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
