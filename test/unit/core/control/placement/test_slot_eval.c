#include "core/control/placement/slot_eval.h"

#include "core/control/host/step_down.h"
#include "core/control/placement/scheduler.h"
#include "world.h"

#include <string.h>

#include "test.h"

/* Hosts are partitioned, killed and powered off. Instances on other hosts must not be disturbed. */

#define SERVICES 3

/* Three services of three on so many hosts, all healthy since a while. */
static struct world *busy(unsigned nodes, const char *needs)
{
    static const char *const names[SERVICES] = {"s0", "s1", "s2"};
    struct service_spec specs[SERVICES];
    struct world *w = world_new(nodes);

    for (unsigned k = 0; k < SERVICES; k++)
        specs[k] = world_spec(names[k], 3, needs);
    world_apply(w, 0, specs, SERVICES);
    for (unsigned k = 0; k < SERVICES; k++)
        world_until(w, world_healthy(w, 0, names[k]) == 3, 5 * KITH_SEC);
    world_run(w, 10 * KITH_SEC);
    return w;
}

static bool all_healthy(struct world *w, unsigned seen_by)
{
    return world_healthy(w, seen_by, "s0") == 3 && world_healthy(w, seen_by, "s1") == 3 &&
           world_healthy(w, seen_by, "s2") == 3;
}

static void heal_all(struct world *w)
{
    for (unsigned k = 0; k < w->nodes_n; k++)
        world_revive(w, k);
    for (unsigned a = 0; a < w->nodes_n; a++) {
        for (unsigned b = 0; b < a; b++)
            world_heal(w, a, b);
    }
}

/* The processes that ran when this was called, and still do. */
struct census {
    uint32_t pids[64];
    unsigned count;
};

static struct census count_processes(struct world *w, unsigned from, unsigned to)
{
    struct census c = {0};

    for (unsigned k = from; k < to; k++) {
        for (struct process *p = w->nodes[k].processes; p; p = p->next) {
            if (p->running)
                c.pids[c.count++] = p->pid;
        }
    }
    return c;
}

static unsigned still_there(struct world *w, const struct census *before)
{
    struct census now = count_processes(w, 0, w->nodes_n);
    unsigned count = 0;

    for (unsigned k = 0; k < before->count; k++) {
        for (unsigned n = 0; n < now.count; n++)
            count += now.pids[n] == before->pids[k];
    }
    return count;
}

/* Scales s0 to 6, of which one host reports nothing. *ret_sees: a third host. */
static struct world *with_a_still_host(kith_time surge_us, unsigned *ret_sees)
{
    struct world *w = world_new(3);
    struct service_spec spec = world_spec("s0", 3, NULL);
    struct ulid decides;

    world_apply(w, 0, &spec, 1);
    world_until(w, world_healthy(w, 0, "s0") == 3, 5 * KITH_SEC);
    assert_true(coordinator_find(&w->nodes[0].control->context.catalog,
                                 &world_service(w, 0, "s0")->id, &decides));
    unsigned still = decides.b[2] == w->nodes[1].id.b[2] ? 2 : 1, sees = 3 - still;

    w->nodes[still].still = true;
    for (unsigned k = 0; k < w->nodes_n; k++)
        control_on_report_surge(w->nodes[k].control, w->now_us + surge_us);
    world_change(w, sees, COMMAND_KIND_SCALE, "s0", 6, false);
    *ret_sees = sees;
    return w;
}

static void test_host_that_ignores_placements_is_skipped(void **state)
{
    (void)state;
    unsigned sees;
    struct world *w = with_a_still_host(0, &sees);

    world_until(w, world_healthy(w, sees, "s0") == 6, 30 * KITH_SEC);
    world_free(w);
}

static void test_a_placement_from_a_clock_that_is_ahead_times_out(void **state)
{
    (void)state;
    unsigned sees;
    struct world *w = with_a_still_host(0, &sees);

    world_pass(w, KITH_SEC);
    for (unsigned k = 0; k < w->nodes_n; k++)
        w->nodes[k].ahead_us = -KITH_HOUR;
    world_until(w, world_healthy(w, sees, "s0") == 6, 30 * KITH_SEC);
    world_free(w);
}

static void test_a_late_report_is_awaited_until_the_surge_ends_or_the_limit(void **state)
{
    (void)state;
    static const kith_time surges_us[] = {KITH_MIN, KITH_HOUR};

    for (unsigned k = 0; k < sizeof surges_us / sizeof *surges_us; k++) {
        unsigned sees;
        struct world *w = with_a_still_host(surges_us[k], &sees);

        world_pass(w, kith_time_min(surges_us[k] + SLOT_REPORT_WAIT, SLOT_SURGE_WAIT) - KITH_SEC);
        assert_true(world_healthy(w, sees, "s0") < 6);
        world_until(w, world_healthy(w, sees, "s0") == 6, 15 * KITH_SEC);
        world_free(w);
    }
}

/* The host's instances are gone, but other hosts see it alive before its new daemon reports that. */
static void test_lost_instances_are_not_healthy_when_their_host_returns(void **state)
{
    (void)state;
    struct world *w = world_new(3);
    struct service_spec spec = world_spec("s0", 3, NULL);

    spec.data = DATA_KIND_PERSISTENT;
    world_apply(w, 0, &spec, 1);
    world_until(w, world_healthy(w, 0, "s0") == 3, 5 * KITH_SEC);
    world_pass(w, KITH_SEC);
    world_power_off(w, 1);
    world_until(w, world_healthy(w, 0, "s0") == 2, 10 * KITH_SEC);
    world_pass(w, 100 * KITH_SEC);
    size_t back = world_log_end(w);

    world_restart(w, 1);
    world_until(w, world_healthy(w, 0, "s0") == 3, 20 * KITH_SEC);
    assert_true(world_logged(w, "start s0", back));
    world_pass(w, KITH_SEC);
    assert_true(world_logged(w, "told s0 3@a", back) > world_logged(w, "start s0", back));
    world_free(w);
}

static void test_probe_result_from_an_earlier_outage_is_not_reused(void **state)
{
    (void)state;
    struct world *w = world_new(3);
    struct service_spec spec = world_spec("s0", 3, NULL);

    spec.data = DATA_KIND_PERSISTENT;
    world_apply(w, 0, &spec, 1);
    world_pass(w, 10 * KITH_SEC);
    world_crash(w, 1);
    world_dead(w, 1, 0);
    world_pass(w, 10 * KITH_SEC);
    world_restart(w, 1);
    world_pass(w, 10 * KITH_SEC);
    world_power_off(w, 1);
    world_pass(w, 10 * KITH_SEC);
    size_t back = world_log_end(w);

    world_restart(w, 1);
    world_pass(w, 10 * KITH_SEC);
    assert_true(world_logged(w, "start s0", back));
    assert_true(world_logged(w, "told s0 3@a", back) > world_logged(w, "start s0", back));
    world_free(w);
}

/* Only the daemon was down, and the instances kept running. */
static void test_surviving_instances_stay_healthy_throughout(void **state)
{
    (void)state;
    struct world *w = busy(3, NULL);
    size_t since = world_log_end(w);

    world_crash(w, 1);
    world_dead(w, 1, 0);
    world_pass(w, 30 * KITH_SEC);
    size_t back = world_log_end(w);

    world_restart(w, 1);
    world_pass(w, 30 * KITH_SEC);
    assert_false(world_logged(w, "told s0 2@a", back));
    assert_false(world_logged(w, "told s1 2@a", back));
    assert_false(world_logged(w, "end ", since));
    assert_true(all_healthy(w, 0));
    world_free(w);
}

/* As a peer does that takes a daemon which is away for the end of its host. */
static void place_as_of_old(struct world *w, unsigned by, unsigned on)
{
    struct node *n = &w->nodes[by];
    const struct slot slot = slot_ordinal(0);

    n->older = FEATURE_LEVEL - FEATURE_HOST_QUERY + 1;
    world_revive(w, by);
    struct turn t = world_begin(n);
    struct placement_row row = {.node = w->nodes[on].id, .instance = turn_ulid(&t)};

    assert_true(scheduler_write_placement(&n->control->context, &t, world_service(w, by, "s0"),
                                          &slot, &row));
    world_finish(n, &t);
}

static void test_placement_by_old_release_waits_for_responding_instance(void **state)
{
    (void)state;
    struct world *w = world_new(3);
    struct service_spec spec = world_spec("s0", 1, NULL);

    world_apply(w, 0, &spec, 1);
    world_until(w, world_healthy(w, 0, "s0") == 1, 5 * KITH_SEC);
    unsigned host = world_host_of(w, "s0"), by = (host + 1) % 3, on = (host + 2) % 3;
    size_t since = world_log_end(w);

    for (unsigned k = 0; k < 2; k++) {
        world_crash(w, host);
        world_dead(w, host, by);
        world_pass(w, KITH_SEC);
        place_as_of_old(w, by, on);
        world_pass(w, 20 * KITH_SEC);
        assert_false(world_logged(w, "start s0", since));
        if (k == 0)
            world_restart(w, host);
        world_pass(w, 10 * KITH_SEC);
        assert_false(world_logged(w, "start s0", since));
        assert_int_equal(world_running_on(w, host, "s0"), 1);
    }
    shell_free(&w->nodes[host]);
    world_until(w, world_running_on(w, on, "s0") == 1, 10 * KITH_SEC);
    world_free(w);
}

static void test_return_of_an_isolated_host_disturbs_nothing(void **state)
{
    (void)state;
    static const kith_time lasts[] = {5 * KITH_SEC, 12 * KITH_SEC, 30 * KITH_SEC, 120 * KITH_SEC};

    for (unsigned k = 0; k < sizeof(lasts) / sizeof(lasts[0]); k++) {
        struct world *w = busy(6, NULL);
        struct census before = count_processes(w, 0, 6);

        world_isolate(w, 4);
        world_until(w, all_healthy(w, 0), 5 * KITH_SEC);
        world_run(w, lasts[k]);
        heal_all(w);
        world_until(w,
                    world_running(w, NULL) == 9 && all_healthy(w, 0) && all_healthy(w, 4) &&
                        world_agree(w),
                    10 * KITH_SEC);
        assert_int_equal(still_there(w, &before), before.count);
        world_free(w);
    }
}

static void test_original_instances_survive_an_even_partition(void **state)
{
    (void)state;
    struct world *w = busy(6, NULL);
    struct census before = count_processes(w, 0, 6);

    world_split(w, 3);
    world_until(w, all_healthy(w, 0) && all_healthy(w, 5), 5 * KITH_SEC);
    world_run(w, 30 * KITH_SEC);
    heal_all(w);
    world_until(w, world_running(w, NULL) == 9 && all_healthy(w, 0) && all_healthy(w, 5),
                10 * KITH_SEC);
    assert_int_equal(still_there(w, &before), before.count);
    world_free(w);
}

static void test_of_two_hosts_the_older_copy_stays(void **state)
{
    (void)state;
    struct world *w = world_new(2);
    struct service_spec spec = world_spec("redis", 1, NULL);

    world_apply(w, 0, &spec, 1);
    world_until(w, world_healthy(w, 0, "redis") == 1, 5 * KITH_SEC);
    world_run(w, 5 * KITH_SEC);
    unsigned host = world_host_of(w, "redis");

    world_cut(w, 0, 1);
    world_until(w, world_running(w, "redis") == 2, 5 * KITH_SEC); /* the other may be gone */
    world_run(w, 20 * KITH_SEC);
    heal_all(w);
    world_until(w, world_running(w, "redis") == 1, 10 * KITH_SEC);
    world_run(w, 10 * KITH_SEC);
    assert_int_equal(world_running_on(w, host, "redis"), 1);
    world_free(w);
}

static void test_daemon_outage_moves_nothing(void **state)
{
    (void)state;
    struct world *w = busy(3, NULL);
    struct census before = count_processes(w, 0, 3);
    size_t at = world_log_end(w);

    world_crash(w, 1);
    world_dead(w, 1, 0);
    world_run(w, 200 * KITH_SEC);
    assert_true(all_healthy(w, 0)); /* its instances answer, so others use them */
    assert_true(all_healthy(w, 2));
    assert_false(world_logged(w, "start", at));
    world_restart(w, 1);
    world_run(w, 20 * KITH_SEC);
    assert_true(all_healthy(w, 1));
    assert_false(world_logged(w, "start", at));
    assert_int_equal(still_there(w, &before), before.count);
    world_free(w);
}

static uint64_t placements_written(struct world *w)
{
    uint64_t n = 0;

    for (unsigned k = 0; k < w->nodes_n; k++)
        n += w->nodes[k].up ? w->nodes[k].control->context.counters.placements_written : 0;
    return n;
}

/* With an announced restart, the instance never leaves lookups, and no row is needed for that. */
static void test_announced_daemon_restart_is_waited_for(void **state)
{
    (void)state;
    struct world *w = busy(3, NULL);
    struct census before = count_processes(w, 0, 3);
    size_t at = world_log_end(w);

    world_pause(w, 1, 60 * KITH_SEC);
    uint64_t written = placements_written(w);

    world_dead(w, 1, 0);
    for (int k = 0; k < 30; k++) {
        world_pass(w, KITH_SEC);
        assert_true(all_healthy(w, 0) && all_healthy(w, 2));
    }
    world_restart(w, 1);
    world_run(w, 20 * KITH_SEC);
    assert_true(all_healthy(w, 1));
    for (unsigned k = 0; k < SERVICES; k++) {
        char line[] = "told s0 2";

        line[6] = (char)('0' + k);
        assert_false(world_logged(w, line, at)); /* never fewer than three */
    }
    assert_false(world_logged(w, "start", at));
    assert_int_equal(placements_written(w), written);
    assert_int_equal(still_there(w, &before), before.count);
    world_free(w);
}

/* The daemon does not return in time, but the instance responds. Its placement records that. */
static void test_overdue_daemon_restart_moves_nothing(void **state)
{
    (void)state;
    struct world *w = busy(3, NULL);
    size_t at = world_log_end(w);

    world_pause(w, 1, 5 * KITH_SEC);
    world_run(w, 30 * KITH_SEC);
    assert_true(all_healthy(w, 0) && all_healthy(w, 2));
    assert_false(world_logged(w, "start", at));
    world_free(w);
}

static void test_exit_during_an_announced_restart_is_replaced(void **state)
{
    (void)state;
    struct world *w = busy(3, NULL);

    world_pause(w, 1, 60 * KITH_SEC);
    world_run(w, 5 * KITH_SEC);
    shell_free(&w->nodes[1]);
    world_until(w, all_healthy(w, 0) && world_running(w, NULL) == 9, 3 * KITH_SEC);
    world_free(w);
}

static void test_exit_during_a_daemon_outage_is_replaced(void **state)
{
    (void)state;
    struct world *w = busy(3, NULL);

    world_crash(w, 1);
    world_dead(w, 1, 0);
    world_run(w, 10 * KITH_SEC);
    shell_free(&w->nodes[1]);
    world_until(w, all_healthy(w, 0) && world_running(w, NULL) == 9, 3 * KITH_SEC);
    world_free(w);
}

/* Without a port only the daemon can be probed, and its absence does not show that the instance is gone. */
static void test_instance_without_a_port_is_waited_for(void **state)
{
    (void)state;
    struct world *w = world_new(3);
    struct service_spec spec = world_spec("job", 1, NULL);

    spec.ports_n = 0;
    spec.check = (struct check_spec){0};
    spec.argv_n = 1;
    world_apply(w, 0, &spec, 1);
    world_until(w, world_healthy(w, 0, "job") == 1, 5 * KITH_SEC);
    unsigned host = world_host_of(w, "job");

    world_kill(w, host);
    world_run(w, SLOT_HOST_RETURN_WAIT - 5 * KITH_SEC);
    assert_int_equal(world_running(w, "job"), 0);
    world_until(w, world_running(w, "job") == 1, 10 * KITH_SEC);
    world_free(w);
}

static void test_a_host_without_power_is_replaced_at_once(void **state)
{
    (void)state;
    struct world *w = busy(3, NULL);

    world_power_off(w, 1);
    world_until(w, all_healthy(w, 0) && all_healthy(w, 2), 2 * KITH_SEC);
    world_free(w);
}

/* It has all of its cluster against it, and waits: it may be the one that is cut off. */
/* The first host that it sees again would already give it a majority. */
static void test_isolated_host_waits_until_it_sees_all_members_again(void **state)
{
    struct world *w = busy(3, NULL);
    size_t at = world_log_end(w);

    (void)state;
    w->nodes[2].cut_from[0] = w->nodes[2].cut_from[1] = true;
    w->nodes[0].cut_from[2] = w->nodes[1].cut_from[2] = true;
    world_dead(w, 0, 2);
    world_dead(w, 1, 2);
    world_pass(w, 12 * KITH_SEC);
    world_heal(w, 1, 2);
    world_revive(w, 1);
    world_pass(w, 1500 * KITH_MS);
    heal_all(w);
    world_pass(w, 10 * KITH_SEC);
    assert_false(world_logged(w, "start", at));
    world_free(w);
}

static void test_minority_waits_before_replacing_instances(void **state)
{
    (void)state;
    struct world *w = busy(3, NULL);

    world_power_off(w, 1);
    world_power_off(w, 2);
    world_run(w, SLOT_MINORITY_WAIT - 5 * KITH_SEC);
    uint32_t meanwhile = world_running(w, NULL);

    assert_true(meanwhile < 9);
    world_until(w, world_healthy(w, 0, "s0") == 3, 10 * KITH_SEC);
    world_free(w);
}

static void test_healthy_duplicate_wins_even_if_younger(void **state)
{
    (void)state;
    struct world *w = world_new(2);
    struct service_spec spec = world_spec("redis", 1, NULL);

    world_apply(w, 0, &spec, 1);
    world_until(w, world_healthy(w, 0, "redis") == 1, 5 * KITH_SEC);
    world_run(w, 5 * KITH_SEC);
    unsigned host = world_host_of(w, "redis");

    world_cut(w, 0, 1);
    world_until(w, world_running(w, "redis") == 2, 5 * KITH_SEC);
    world_run(w, 5 * KITH_SEC);
    world_sick(w, host, "redis", true);
    world_run(w, 5 * KITH_SEC);
    heal_all(w);
    world_until(w, world_running(w, "redis") == 1, 10 * KITH_SEC);
    assert_int_equal(world_running_on(w, 1 - host, "redis"), 1);
    world_free(w);
}

/* While both instances run, lookups return the surviving one or both, never none. The other leaves lookups before it
 * stops. */
static void test_losing_duplicate_leaves_lookups_before_it_stops(void **state)
{
    (void)state;
    struct world *w = busy(2, NULL);

    world_cut(w, 0, 1);
    world_run(w, 20 * KITH_SEC);
    heal_all(w);
    size_t at = world_log_end(w);

    world_until(w, world_logged(w, "signal 15 s0", at) != 0, 10 * KITH_SEC);
    assert_false(world_logged(w, "told s0 0", at));
    assert_true(all_healthy(w, 0));
    assert_true(all_healthy(w, 1));
    world_free(w);
}

/* The service declares a port, but its program listens only locally, and has no health check. */
static void test_instance_that_never_listened_is_not_presumed_dead(void **state)
{
    (void)state;
    struct world *w = world_new(3);
    struct service_spec spec = world_spec("app", 1, NULL);
    struct pair at = {.key = bytes_str("AT"), .value = bytes_str("127.0.0.1")};

    spec.check.kind = CHECK_KIND_NONE;
    spec.env = &at;
    spec.env_n = 1;
    world_apply(w, 0, &spec, 1);
    world_until(w, world_running(w, "app") == 1, 5 * KITH_SEC);
    world_run(w, 10 * KITH_SEC);
    size_t log = world_log_end(w);
    unsigned host = world_host_of(w, "app");

    world_pause(w, host, 10 * KITH_SEC);
    world_run(w, 5 * KITH_SEC);
    world_restart(w, host);
    world_run(w, 20 * KITH_SEC);
    assert_false(world_logged(w, "start", log));
    assert_int_equal(world_running(w, "app"), 1);
    assert_int_equal(world_host_of(w, "app"), host);
    world_free(w);
}

/* The count goes down and up again, before or after the surplus process is signalled. */
static void test_scaling_down_and_up_keeps_the_running_instance(void **state)
{
    (void)state;
    struct world *w = busy(3, NULL);
    struct census before = count_processes(w, 0, 3);
    size_t log = world_log_end(w);

    world_change(w, 0, COMMAND_KIND_SCALE, "s0", 2, false);
    world_pass(w, 300 * KITH_MS);
    assert_int_equal(world_healthy(w, 0, "s0"), 2);
    world_change(w, 1, COMMAND_KIND_SCALE, "s0", 3, false);
    world_pass(w, 300 * KITH_MS);
    assert_int_equal(world_healthy(w, 0, "s0"), 3);
    world_run(w, 10 * KITH_SEC);
    assert_int_equal(still_there(w, &before), 9);
    assert_false(world_logged(w, "signal 15 s0", log));
    assert_false(world_logged(w, "start", log));

    world_change(w, 0, COMMAND_KIND_SCALE, "s0", 2, false);
    world_until(w, world_logged(w, "signal 15 s0", log), 5 * KITH_SEC);
    world_change(w, 1, COMMAND_KIND_SCALE, "s0", 3, false);
    world_until(w, world_healthy(w, 0, "s0") == 3, 5 * KITH_SEC);
    world_run(w, 10 * KITH_SEC);
    assert_int_equal(still_there(w, &before), 8);
    assert_int_equal(world_running(w, "s0"), 3);
    world_free(w);
}

static void test_a_second_instance_of_a_slot_stops_although_responses_are_slow(void **state)
{
    (void)state;
    for (kith_time delay_us = 0; delay_us <= 10 * KITH_SEC; delay_us += 700 * KITH_MS) {
        struct world *w = busy(3, NULL);

        world_isolate(w, 2);
        world_until(w, world_running(w, "s0") > 3, 2 * KITH_MIN);
        world_pass(w, 10 * KITH_SEC);
        w->reply_delay_us = delay_us;
        heal_all(w);
        world_until(w, world_running(w, "s0") == 3, 2 * KITH_MIN);
        world_free(w);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_host_that_ignores_placements_is_skipped),
        cmocka_unit_test(test_a_placement_from_a_clock_that_is_ahead_times_out),
        cmocka_unit_test(test_a_late_report_is_awaited_until_the_surge_ends_or_the_limit),
        cmocka_unit_test(test_lost_instances_are_not_healthy_when_their_host_returns),
        cmocka_unit_test(test_probe_result_from_an_earlier_outage_is_not_reused),
        cmocka_unit_test(test_surviving_instances_stay_healthy_throughout),
        cmocka_unit_test(test_placement_by_old_release_waits_for_responding_instance),
        cmocka_unit_test(test_return_of_an_isolated_host_disturbs_nothing),
        cmocka_unit_test(test_original_instances_survive_an_even_partition),
        cmocka_unit_test(test_of_two_hosts_the_older_copy_stays),
        cmocka_unit_test(test_daemon_outage_moves_nothing),
        cmocka_unit_test(test_announced_daemon_restart_is_waited_for),
        cmocka_unit_test(test_overdue_daemon_restart_moves_nothing),
        cmocka_unit_test(test_exit_during_an_announced_restart_is_replaced),
        cmocka_unit_test(test_exit_during_a_daemon_outage_is_replaced),
        cmocka_unit_test(test_instance_without_a_port_is_waited_for),
        cmocka_unit_test(test_a_host_without_power_is_replaced_at_once),
        cmocka_unit_test(test_isolated_host_waits_until_it_sees_all_members_again),
        cmocka_unit_test(test_minority_waits_before_replacing_instances),
        cmocka_unit_test(test_healthy_duplicate_wins_even_if_younger),
        cmocka_unit_test(test_losing_duplicate_leaves_lookups_before_it_stops),
        cmocka_unit_test(test_instance_that_never_listened_is_not_presumed_dead),
        cmocka_unit_test(test_scaling_down_and_up_keeps_the_running_instance),
        cmocka_unit_test(test_a_second_instance_of_a_slot_stops_although_responses_are_slow),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
