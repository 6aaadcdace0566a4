#include "copy_cluster.h"
#include "core/control/catalog/copy_rows.h"

#include "test.h"

#define QUIET (3 * CLUSTER_MAX_LOSS)

struct story {
    struct world *w;
    struct pool_settings *disks;
    unsigned home, standby, third;
};

static void deploy(struct world *w, const char *service, const char *names)
{
    struct service_spec spec = cluster_spec(w, service, names, 1, /* manual= */ false);

    world_apply(w, 0, &spec, 1);
    world_pass(w, 13 * KITH_SEC);
}

static bool skips_passes(const struct story *s)
{
    world_pass(s->w, 3 * CLUSTER_EVERY);
    size_t mark = world_log_end(s->w);

    world_pass(s->w, 2 * CLUSTER_EVERY);
    return !world_logged(s->w, "pool snapshot", mark) && !world_logged(s->w, "pool receive", mark);
}

static struct story begin(void)
{
    struct story s = {.w = cluster_new(3)};

    deploy(s.w, "db", "a");
    s.disks = pool_disks_settings(s.w);
    s.disks->idle = true;
    s.home = world_host_of(s.w, "db");
    s.standby = cluster_index(s.w, cluster_volume(s.w, s.home, "aa")->pool.standbys);
    s.third = 3 - s.home - s.standby;
    assert_true(skips_passes(&s));
    world_pass(s.w, QUIET);
    return s;
}

static kith_time copy_age_us(const struct story *s)
{
    return (kith_time)cluster_info(s->w, s->third, "aa")->copies[0].age_ms * KITH_MS;
}

static void assert_current(const struct story *s)
{
    assert_in_range(copy_age_us(s), 0, CLUSTER_EVERY + KITH_SEC);
    assert_int_equal(cluster_info(s->w, s->third, "aa")->problem.len, 0);
}

static void await_logged(const struct story *s, const char *line, kith_time timeout_us)
{
    size_t mark = world_log_end(s->w);

    world_until(s->w, world_logged(s->w, line, mark), timeout_us);
}

static void expect_failover(const struct story *s)
{
    cluster_power_off(s->w, s->home);
    world_until(s->w, world_running_on(s->w, s->standby, "db"), 10 * KITH_SEC);
}

static void test_an_unchanged_copy_is_current_and_takes_over(void **state)
{
    (void)state;
    struct story s = begin();

    assert_current(&s);
    expect_failover(&s);
    assert_int_equal(pool_disks_counts(s.w).failovers, 0); /* with lost commits */
    cluster_free(s.w);
}

static void test_a_copy_keeps_its_time_until_the_next_one_arrives(void **state)
{
    (void)state;
    struct story s = begin();

    s.disks->idle = false;
    await_logged(&s, "pool snapshot", CLUSTER_EVERY + KITH_SEC);
    world_pass(s.w, 50 * KITH_MS);
    assert_in_range(copy_age_us(&s), CLUSTER_EVERY, CLUSTER_EVERY + KITH_SEC);
    expect_failover(&s);
    cluster_free(s.w);
}

static void test_a_copy_that_lacks_one_write_ages(void **state)
{
    (void)state;
    struct story s = begin();

    s.disks->late[s.standby] = s.disks->late[s.third] = POOL_TASK_BIT(POOL_TASK_RECEIVE);
    s.disks->idle = false;
    pool_disks_commit(&s.w->nodes[s.home]);
    s.disks->idle = true;
    world_pass(s.w, QUIET);
    assert_in_range(copy_age_us(&s), QUIET, QUIET + CLUSTER_EVERY + KITH_SEC);
    cluster_free(s.w);
}

/* Its copy stays current, but protects nothing. A short absence, as in a reboot, causes no transfer. */
static void test_a_dead_standby_is_replaced(void **state)
{
    (void)state;
    struct story s = begin();

    cluster_power_off(s.w, s.standby);
    world_pass(s.w, CLUSTER_MAX_LOSS / 2);
    assert_false(copy_is_standby(cluster_volume(s.w, s.home, "aa"), &s.w->nodes[s.third].id));
    world_pass(s.w, CLUSTER_MAX_LOSS);
    assert_true(copy_is_standby(cluster_volume(s.w, s.home, "aa"), &s.w->nodes[s.third].id));
    assert_int_equal(cluster_info(s.w, s.third, "aa")->problem.len, 0);
    cluster_free(s.w);
}

static void test_a_comparison_that_fails_or_hangs_leads_to_a_pass(void **state)
{
    (void)state;
    struct story s = begin();

    s.disks->failing[s.home] = POOL_TASK_BIT(POOL_TASK_COMPARE);
    assert_false(skips_passes(&s));
    assert_current(&s);
    s.disks->failing[s.home] = 0;
    s.disks->late[s.home] = POOL_TASK_BIT(POOL_TASK_COMPARE);
    assert_false(skips_passes(&s));
    s.disks->late[s.home] = 0;
    assert_true(skips_passes(&s));
    cluster_free(s.w);
}

static void test_passes_continue_while_a_host_has_an_older_version(void **state)
{
    (void)state;
    struct story s = begin();

    s.w->nodes[s.standby].older = FEATURE_LEVEL - FEATURE_RESILIENCE + 1;
    world_crash(s.w, s.standby);
    world_restart(s.w, s.standby);
    assert_false(skips_passes(&s));
    cluster_free(s.w);
}

static void test_passes_continue_while_the_clock_of_the_home_is_ahead(void **state)
{
    (void)state;
    struct story s = begin();

    s.w->nodes[s.home].ahead_us = 40 * KITH_SEC;
    assert_false(skips_passes(&s));
    assert_true(cluster_info(s.w, s.third, "aa")->copies[0].time_ms <= s.w->now_us / KITH_MS);
    s.w->nodes[s.home].ahead_us = 0;
    assert_true(skips_passes(&s));
    assert_current(&s);
    cluster_free(s.w);
}

static void test_an_idle_copy_is_repaired_and_moved_to(void **state)
{
    (void)state;
    struct story s = begin();

    s.disks->damaged[s.standby] = 1;
    cluster_ask(s.w, s.third, VOLUME_ACTION_VERIFY, "aa", "");
    world_until(s.w, world_events(s.w, s.standby, "copy-repaired", "sound"), 5 * KITH_SEC);
    assert_true(skips_passes(&s));
    cluster_ask(s.w, s.third, VOLUME_ACTION_MOVE, "aa", s.w->nodes[s.standby].name);
    world_until(s.w, world_running_on(s.w, s.standby, "db"), 10 * KITH_SEC);
    assert_true(skips_passes(&s));
    assert_current(&s);
    cluster_free(s.w);
}

static void test_helpers_and_rows_are_per_host(void **state)
{
    (void)state;
    static const char *const names[] = {"b", "c", "d", "e", "f", "g"};
    struct story s = begin();

    for (size_t k = 0; k < sizeof(names) / sizeof(*names); k++)
        deploy(s.w, names[k], names[k]);
    assert_true(skips_passes(&s));
    struct pool_counts before = pool_disks_counts(s.w);

    world_pass(s.w, KITH_MIN);
    assert_in_range(pool_disks_counts(s.w).tasks - before.tasks, 6, 3 * 6);
    assert_in_range(pool_disks_counts(s.w).probes - before.probes, 15, 3 * 15);
    const struct state *rows = s.w->nodes[s.third].state;
    const struct volume *v = cluster_volume(s.w, s.third, "aa");

    for (unsigned k = 0; k < 2; k++) {
        const struct ulid *node = k ? v->pool.standbys : &v->home;

        assert_true(copy_row_stored(rows, node, &v->pool.set, &s.w->kept).snapshot.time_ms +
                        QUIET / KITH_MS <
                    copy_row_of(rows, node, &v->pool.set, &s.w->kept).snapshot.time_ms);
    }
    cluster_free(s.w);
}

static void test_a_renewal_of_the_lease_visits_no_volume(void **state)
{
    (void)state;
    struct story s = begin();
    struct storage *storage = &s.w->nodes[s.home].control->storage;
    uint64_t first_seq = storage->lease.granted_seq;
    unsigned steps = 0;

    for (kith_time until_us = s.w->now_us + KITH_MIN; s.w->now_us < until_us;) {
        storage->delays_shutdown = true; /* a reconcile step clears it */
        world_step(s.w);
        steps += !storage->delays_shutdown;
        assert_false(s.w->nodes[s.home].processes->lease.frozen);
    }
    assert_in_range(storage->lease.granted_seq - first_seq, 59, 61);
    assert_in_range(steps, 15, 25);
    cluster_free(s.w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_an_unchanged_copy_is_current_and_takes_over),
        cmocka_unit_test(test_a_copy_keeps_its_time_until_the_next_one_arrives),
        cmocka_unit_test(test_a_copy_that_lacks_one_write_ages),
        cmocka_unit_test(test_a_dead_standby_is_replaced),
        cmocka_unit_test(test_a_comparison_that_fails_or_hangs_leads_to_a_pass),
        cmocka_unit_test(test_passes_continue_while_a_host_has_an_older_version),
        cmocka_unit_test(test_passes_continue_while_the_clock_of_the_home_is_ahead),
        cmocka_unit_test(test_an_idle_copy_is_repaired_and_moved_to),
        cmocka_unit_test(test_helpers_and_rows_are_per_host),
        cmocka_unit_test(test_a_renewal_of_the_lease_visits_no_volume),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
