#include "copy_cluster.h"
#include "core/control/catalog/copy_rows.h"
#include "core/control/placement/data_risks.h"
#include "core/wire/gen/backup.h"

#include "test.h"

#include <string.h>

#define FAILOVER (30 * KITH_SEC) /* the guaranteed failover time */
#define WAIT     (30 * KITH_SEC) /* before that, for a host that may return */

struct story {
    struct world *w;
    unsigned home, standby, third;
    size_t mark; /* the end of the log when the story's own part began */
};

static void apply(struct world *w, unsigned node, const char *names, uint32_t copies, bool manual)
{
    struct service_spec spec = cluster_spec(w, "db", names, copies, manual);

    world_apply(w, node, &spec, 1);
    assert_true(world_done(w));
}

static const char *problem(struct world *w, unsigned node)
{
    return arena_str(&w->kept, cluster_info(w, node, "aa")->problem);
}

static void assert_problem(struct world *w, unsigned node, const char *part)
{
    const char *text = problem(w, node);

    if (*part ? !strstr(text, part) : *text != '\0') {
        world_complain(w, "the problem is as expected");
        fail_msg("the problem is \"%s\", not \"%s\"", text, part);
    }
}

static void find_roles(struct story *s)
{
    s->home = world_host_of(s->w, "db");
    const struct volume *v = cluster_volume(s->w, s->home, "aa");

    s->standby = v->pool.standbys_n ? cluster_index(s->w, v->pool.standbys) : s->home;
    s->third = 0;
    while (s->third == s->home || s->third == s->standby)
        s->third++;
    s->mark = world_log_end(s->w);
}

static struct story begin_with(unsigned hosts, const char *names, uint32_t copies, bool manual)
{
    struct story s = {.w = cluster_new(hosts)};

    apply(s.w, 0, names, copies, manual);
    world_until(s.w, world_running(s.w, "db"), 5 * KITH_SEC);
    world_pass(s.w, 15 * KITH_SEC);
    find_roles(&s);
    assert_problem(s.w, s.home, "");
    return s;
}

static struct story begin(void)
{
    struct story s = begin_with(3, "a", 1, /* manual= */ false);

    pool_disks_settings(s.w)->max_loss_us = CLUSTER_MAX_LOSS;
    return s;
}

static unsigned count_logged(const struct story *s, const char *line)
{
    unsigned count = 0;

    for (size_t at = s->mark; (at = world_logged(s->w, line, at)) != 0;)
        count++;
    return count;
}

static bool runs_on(const struct story *s, unsigned host)
{
    return world_running_on(s->w, host, "db") == 1 && world_running(s->w, "db") == 1;
}

static bool change(const struct story *s, unsigned node, enum volume_action action,
                   const char *host)
{
    cluster_ask(s->w, node, action, "aa", host);
    world_until(s->w, s->w->reply_kind, 20 * KITH_SEC);
    return s->w->reply_kind == WIRE_DONE;
}

static bool is_pool_empty(const struct story *s, unsigned node)
{
    struct pool_usage usage = pool_disks_usage(s->w, node);

    return !usage.generations && !usage.snapshots;
}

/* ---- into and out of the pool ---- */

static void test_a_new_service_starts_once_in_the_pool(void **state)
{
    (void)state;
    struct story s = begin();

    world_pass(s.w, 10 * KITH_MIN);
    s.mark = 0;
    assert_int_equal(count_logged(&s, "start db"), 1);
    assert_int_equal(count_logged(&s, " failed"), 0);
    assert_in_range(count_logged(&s, "pool receive"), 60, 64);
    assert_int_equal(pool_disks_usage(s.w, s.home).directories, 0);
    assert_in_range(pool_disks_usage(s.w, s.home).snapshots, 1, 3);
    assert_in_range(pool_disks_usage(s.w, s.standby).snapshots, 1, 3);
    assert_true(is_pool_empty(&s, s.third));
    const struct volume_info *info = cluster_info(s.w, s.third, "aa");

    assert_true(bytes_equal_str(info->failover, "automatic"));
    assert_int_equal(info->copies_n, 1);
    assert_in_range(info->copies[0].age_ms, 0, CLUSTER_EVERY / KITH_MS + 1000);
    cluster_free(s.w);
}

static void test_a_service_gains_and_loses_copies_with_one_stop_each(void **state)
{
    (void)state;
    struct story s = begin_with(3, "ab", 0, /* manual= */ false);

    apply(s.w, 0, "ab", 1, /* manual= */ false);
    world_pass(s.w, KITH_MIN);
    assert_int_equal(count_logged(&s, "end db"), 1);
    assert_true(runs_on(&s, s.home) && cluster_info(s.w, 0, "bb")->copies_n == 1);
    assert_problem(s.w, 0, "");
    apply(s.w, 0, "ab", 0, /* manual= */ false);
    world_pass(s.w, KITH_MIN);
    assert_int_equal(count_logged(&s, "end db"), 2);
    assert_true(runs_on(&s, s.home));
    assert_int_equal(pool_disks_usage(s.w, s.home).directories, 2);
    for (unsigned k = 0; k < 3; k++)
        assert_true(is_pool_empty(&s, k));
    assert_null(state_first(s.w->nodes[0].state, TABLE_ID_COPY, (struct bytes){0}));
    cluster_isolate(s.w, s.home);
    world_pass(s.w, KITH_MIN);
    assert_true(runs_on(&s, s.home));
    cluster_free(s.w);
}

static void test_a_cluster_without_copies_does_nothing_for_them(void **state)
{
    (void)state;
    struct story s = begin_with(3, "a", 0, /* manual= */ false);
    size_t pushed = s.w->pushed_n;

    world_pass(s.w, 10 * KITH_MIN);
    assert_int_equal(s.w->pushed_n, pushed);
    assert_int_equal(pool_disks_counts(s.w).tasks, 0);
    assert_null(state_first(s.w->nodes[0].state, TABLE_ID_LEASE, (struct bytes){0}));
    assert_int_equal(s.w->nodes[s.home].processes->lease.until_us, 0);
    cluster_free(s.w);
}

/* ---- failover ---- */

static void test_a_standby_takes_over_and_the_home_returns_as_a_standby(void **state)
{
    (void)state;
    struct story s = begin();
    kith_time off_us = s.w->now_us;

    cluster_power_off(s.w, s.home);
    world_pass(s.w, 5 * KITH_SEC);
    assert_problem(s.w, s.third, "takes over when the lease");
    world_until(s.w, runs_on(&s, s.standby), 2 * KITH_SEC);
    print_message("failover after %lld ms\n", (long long)((s.w->now_us - off_us) / KITH_MS));
    assert_in_range(pool_disks_counts(s.w).lost_us, 0, CLUSTER_EVERY + KITH_SEC);
    assert_int_equal(world_events(s.w, s.third, "volume", "with a copy that was 1"), 1);
    world_pass(s.w, 5 * KITH_SEC);
    world_restart(s.w, s.home);
    world_pass(s.w, KITH_MIN);
    assert_true(runs_on(&s, s.standby));
    assert_int_equal(count_logged(&s, "start db"), 1);
    assert_problem(s.w, s.home, "");
    const struct volume_info *info = cluster_info(s.w, s.third, "aa");

    assert_true(info->copies_n == 1 &&
                bytes_equal_str(info->copies[0].host, s.w->nodes[s.home].name));
    assert_true(info->retained_on_n == 1 &&
                bytes_equal_str(info->retained_on[0], s.w->nodes[s.home].name));
    assert_int_equal(world_events(s.w, s.home, "data-aside", "keeps its data"), 1);
    cluster_power_off(s.w, s.standby);
    world_until(s.w, runs_on(&s, s.home), FAILOVER);
    cluster_free(s.w);
}

static void test_a_home_that_has_missed_the_failover_moves_the_volume_back(void **state)
{
    (void)state;
    struct story s = begin();

    cluster_power_off(s.w, s.home);
    world_until(s.w, runs_on(&s, s.standby), FAILOVER);
    world_restart(s.w, s.home);
    assert_int_equal(cluster_index(s.w, &cluster_volume(s.w, s.home, "aa")->home), s.home);
    assert_true(change(&s, s.home, VOLUME_ACTION_MOVE, s.w->nodes[s.home].name));
    world_until(s.w, runs_on(&s, s.home), KITH_MIN);
    s.mark = world_log_end(s.w);
    world_pass(s.w, 20 * KITH_SEC);
    assert_true(change(&s, s.third, VOLUME_ACTION_MOVE, s.w->nodes[s.home].name));
    world_pass(s.w, 20 * KITH_SEC);
    assert_int_equal(count_logged(&s, "end db"), 0);
    cluster_free(s.w);
}

static void test_a_writer_that_is_cut_off_stops_before_the_standby_starts(void **state)
{
    (void)state;
    for (int has_daemon = 0; has_daemon <= 1; has_daemon++) {
        struct story s = begin();
        struct service_spec spec = cluster_spec(s.w, "db", "a", 1, /* manual= */ false);

        spec.stop.grace_ms = 120000;
        world_apply(s.w, 0, &spec, 1);
        world_pass(s.w, 20 * KITH_SEC);
        world_trait(s.w, "db", TRAIT_DEAF);
        cluster_isolate(s.w, s.home);
        if (!has_daemon)
            world_crash(s.w, s.home);
        world_until(s.w, runs_on(&s, s.standby), FAILOVER);
        cluster_free(s.w);
    }
}

static void test_a_writer_that_was_running_before_the_lease_is_fenced_too(void **state)
{
    (void)state;
    struct story s = begin_with(3, "a", 1, /* manual= */ true);

    apply(s.w, 0, "a", 1, /* manual= */ false);
    world_until(s.w, cluster_volume(s.w, s.standby, "aa")->pool.fencing == VOLUME_FENCING_ON,
                10 * KITH_SEC);
    assert_int_equal(count_logged(&s, "end db"), 0);
    world_crash(s.w, s.home);
    world_until(s.w, runs_on(&s, s.standby), WAIT + FAILOVER);
    cluster_free(s.w);
}

static void test_a_restart_of_the_daemon_does_not_stop_the_writer(void **state)
{
    (void)state;
    struct story s = begin();
    struct service_spec spec = cluster_spec(s.w, "db", "a", 1, /* manual= */ false);
    struct copies_spec policy = *spec.copies;

    policy.lease_ms = 12000;
    spec.copies = &policy;
    world_apply(s.w, 0, &spec, 1);
    world_pass(s.w, 5 * KITH_SEC);
    for (kith_time away_us = 0; away_us <= 8 * KITH_SEC; away_us += 2 * KITH_SEC) {
        world_crash(s.w, s.home);
        world_pass(s.w, away_us);
        world_restart(s.w, s.home);
        world_pass(s.w, 20 * KITH_SEC + 700 * KITH_MS);
        world_pause(s.w, s.home, 15 * KITH_SEC);
        world_pass(s.w, away_us);
        world_restart(s.w, s.home);
        world_pass(s.w, 20 * KITH_SEC + 700 * KITH_MS);
    }
    assert_int_equal(count_logged(&s, "end db"), 0);
    assert_problem(s.w, s.home, "");
    cluster_free(s.w);
}

static void test_the_loss_of_any_other_host_does_not_stop_the_writer(void **state)
{
    (void)state;
    struct story s = begin();

    for (unsigned k = 1; k <= 2; k++) {
        cluster_power_off(s.w, (s.home + k) % 3);
        world_pass(s.w, 3 * KITH_MIN);
        assert_problem(s.w, s.home, "");
        world_restart(s.w, (s.home + k) % 3);
        world_pass(s.w, KITH_MIN);
    }
    assert_int_equal(count_logged(&s, "end db"), 0);
    assert_int_equal(cluster_info(s.w, s.home, "aa")->copies_n, 1);
    assert_true(is_pool_empty(&s, s.standby) != is_pool_empty(&s, s.third));
    cluster_free(s.w);
}

static void test_a_home_without_a_majority_resumes_with_all_its_data(void **state)
{
    (void)state;
    struct story s = begin();

    for (unsigned k = 0; k < 3; k++)
        cluster_isolate(s.w, k);
    world_pass(s.w, 5 * KITH_MIN);
    assert_int_equal(world_running(s.w, "db"), 0);
    cluster_heal(s.w);
    world_until(s.w, runs_on(&s, s.home), 10 * KITH_SEC);
    assert_int_equal(pool_disks_counts(s.w).failovers, 0);
    cluster_free(s.w);
}

static void fail_everywhere(const struct story *s, unsigned tasks)
{
    for (unsigned k = 0; k < s->w->nodes_n; k++)
        pool_disks_settings(s->w)->failing[k] = tasks;
}

static void test_only_an_operator_promotes_a_copy_that_is_too_old(void **state)
{
    (void)state;
    struct story s = begin_with(3, "a", 1, /* manual= */ false);

    fail_everywhere(&s, POOL_TASK_BIT(POOL_TASK_RECEIVE));
    world_pass(s.w, 2 * CLUSTER_MAX_LOSS);
    assert_false(change(&s, s.third, VOLUME_ACTION_PROMOTE, ""));
    assert_true(world_refused(s.w, "which is up"));
    cluster_power_off(s.w, s.home);
    world_pass(s.w, 5 * KITH_MIN);
    assert_int_equal(world_running(s.w, "db"), 0);
    assert_problem(s.w, s.third, "more than max_loss; see `kith volume promote aa`");
    assert_false(change(&s, s.third, VOLUME_ACTION_PROMOTE, s.w->nodes[s.third].name));
    assert_true(world_refused(s.w, "has no copy"));
    assert_true(change(&s, s.third, VOLUME_ACTION_PROMOTE, ""));
    world_until(s.w, runs_on(&s, s.standby), 5 * KITH_SEC);
    cluster_free(s.w);
}

/* Its snapshots are recent, but what they hold is as old as the failover. */
static void test_a_former_home_is_not_promoted_with_its_outdated_data(void **state)
{
    (void)state;
    struct story s = begin();

    cluster_isolate(s.w, s.home);
    world_until(s.w, runs_on(&s, s.standby), FAILOVER);
    fail_everywhere(&s, POOL_TASK_BIT(POOL_TASK_RECEIVE));
    world_pass(s.w, 10 * KITH_MIN);
    cluster_power_off(s.w, s.standby);
    cluster_heal(s.w);
    world_pass(s.w, 35 * KITH_SEC);
    assert_int_equal(world_running(s.w, "db"), 0);
    assert_problem(s.w, s.third, "no automatic failover");
    assert_true(cluster_info(s.w, s.third, "aa")->copies[0].age_ms >= 10 * KITH_MIN / KITH_MS);
    cluster_free(s.w);
}

static void test_a_standby_that_crashes_in_a_pass_still_has_its_copy(void **state)
{
    (void)state;
    for (kith_time after_us = 290 * KITH_MS; after_us < 360 * KITH_MS; after_us += 20 * KITH_MS) {
        struct story s = begin();

        world_until(s.w, pool_disks_running(s.w, s.standby), CLUSTER_EVERY + KITH_SEC);
        world_pass(s.w, after_us);
        cluster_power_off(s.w, s.home);
        world_restart(s.w, s.standby);
        world_until(s.w, runs_on(&s, s.standby), WAIT + FAILOVER);
        cluster_free(s.w);
    }
}

static void test_the_volumes_of_a_group_fail_over_together(void **state)
{
    (void)state;
    struct story s = begin_with(4, "ab", 2, /* manual= */ false);
    struct service_spec worker = cluster_spec(s.w, "worker", "bc", 0, /* manual= */ false);

    world_apply(s.w, 0, &worker, 1);
    world_pass(s.w, 15 * KITH_SEC);
    assert_problem(s.w, s.home, "");
    assert_int_equal(pool_disks_usage(s.w, s.home).generations, 1);
    assert_int_equal(pool_disks_usage(s.w, s.home).directories, 0);
    assert_int_equal(cluster_info(s.w, s.home, "cc")->copies_n, 2);
    cluster_power_off(s.w, s.home);
    world_until(s.w, world_running(s.w, "db") && world_running(s.w, "worker"), FAILOVER);
    assert_int_equal(world_host_of(s.w, "db"), world_host_of(s.w, "worker"));
    cluster_free(s.w);
}

static void test_a_copy_that_lacks_a_volume_is_not_promoted(void **state)
{
    (void)state;
    for (enum pool_task task = POOL_TASK_RECEIVE; task <= POOL_TASK_PREPARE; task += 2) {
        struct story s = begin();

        fail_everywhere(&s, POOL_TASK_BIT(task));
        apply(s.w, 0, "ab", 1, /* manual= */ false);
        world_pass(s.w, 10 * KITH_SEC);
        assert_true(runs_on(&s, s.home));
        cluster_power_off(s.w, s.home);
        world_pass(s.w, FAILOVER);
        assert_int_equal(cluster_index(s.w, &cluster_volume(s.w, s.third, "aa")->home), s.home);
        assert_problem(s.w, s.third, "no automatic failover");
        cluster_free(s.w);
    }
}

/* ---- short leases ---- */

static void test_a_writer_without_a_majority_is_frozen_and_not_restarted(void **state)
{
    (void)state;
    struct story s = begin();

    cluster_isolate(s.w, s.home);
    world_pass(s.w, 3 * KITH_SEC);
    cluster_heal(s.w);
    world_pass(s.w, FAILOVER);
    assert_true(runs_on(&s, s.home));
    for (unsigned k = 0; k < 3; k++)
        cluster_isolate(s.w, k);
    world_pass(s.w, FAILOVER);
    assert_int_equal(world_running(s.w, "db"), 0);
    assert_int_equal(service_count_healthy(&s.w->nodes[s.home].control->context.catalog,
                                           world_service(s.w, s.home, "db")),
                     0);
    cluster_heal(s.w);
    world_pass(s.w, FAILOVER);
    assert_true(runs_on(&s, s.home));
    assert_int_equal(service_count_healthy(&s.w->nodes[s.third].control->context.catalog,
                                           world_service(s.w, s.third, "db")),
                     1);
    assert_int_equal(count_logged(&s, "end db"), 0);
    cluster_free(s.w);
}

static void test_a_planned_restart_freezes_nothing_and_its_lease_is_honoured(void **state)
{
    (void)state;
    struct story s = begin();

    world_trait(s.w, "db", TRAIT_DEAF);
    world_pause(s.w, s.home, KITH_MIN);
    world_pass(s.w, 30 * KITH_SEC);
    world_restart(s.w, s.home);
    world_pass(s.w, 5 * KITH_SEC);
    assert_int_equal(count_logged(&s, "freeze db") + count_logged(&s, "end db"), 0);
    assert_problem(s.w, s.third, "");
    world_crash(s.w, s.home);
    world_until(s.w, runs_on(&s, s.standby), WAIT + FAILOVER);
    cluster_free(s.w);
}

static void test_a_daemon_that_stays_away_loses_no_commit(void **state)
{
    (void)state;
    struct story s = begin();

    world_pause(s.w, s.home, 15 * KITH_SEC);
    world_pass(s.w, 5 * KITH_MIN);
    assert_int_equal(world_running(s.w, "db"), 0);
    world_restart(s.w, s.home);
    world_until(s.w, runs_on(&s, s.home), FAILOVER);
    assert_int_equal(count_logged(&s, "end db"), 0);
    cluster_free(s.w);
}

static void test_a_writer_that_cannot_be_frozen_gets_its_grace(void **state)
{
    (void)state;
    struct story s = begin();
    struct service_spec spec = cluster_spec(s.w, "db", "a", 1, /* manual= */ false);

    spec.partition = PARTITION_QUORUM;
    spec.stop.grace_ms = 5000;
    world_apply(s.w, 0, &spec, 1);
    world_pass(s.w, 20 * KITH_SEC);
    assert_true(runs_on(&s, s.home));
    world_trait(s.w, "db", TRAIT_DEAF);
    world_crash(s.w, s.home);
    world_pass(s.w, 14 * KITH_SEC);
    assert_int_equal(cluster_index(s.w, &cluster_volume(s.w, s.third, "aa")->home), s.home);
    world_until(s.w, runs_on(&s, s.standby), WAIT + FAILOVER);
    cluster_free(s.w);
}

static void test_after_a_blackout_the_home_gets_time_to_return(void **state)
{
    (void)state;
    struct story s = begin();

    for (unsigned k = 0; k < 3; k++)
        cluster_power_off(s.w, k);
    world_pass(s.w, 10 * KITH_MIN);
    world_restart(s.w, s.standby);
    world_restart(s.w, s.third);
    world_pass(s.w, 50 * KITH_SEC);
    assert_int_equal(world_running(s.w, "db"), 0);
    world_until(s.w, runs_on(&s, s.standby), FAILOVER);
    cluster_free(s.w);
}

/* ---- faults of disks ---- */

static void test_a_failed_or_hung_disk_causes_a_failover(void **state)
{
    (void)state;
    for (enum disk_fault fault = DISK_FAILS; fault <= DISK_HANGS; fault++) {
        struct story s = begin();

        world_trait(s.w, "db", TRAIT_DEAF);
        pool_disks_settings(s.w)->faults[s.home] = fault;
        world_until(s.w, strstr(problem(s.w, s.third), "its disk"), 15 * KITH_SEC);
        world_until(s.w, runs_on(&s, s.standby), (fault == DISK_HANGS ? 21 : 8) * KITH_SEC);
        world_pass(s.w, FAILOVER);
        assert_int_equal(cluster_index(s.w, cluster_volume(s.w, s.third, "aa")->pool.standbys),
                         s.third);
        cluster_free(s.w);
    }
}

static void test_a_move_to_a_hung_disk_is_cancelled(void **state)
{
    (void)state;
    struct story s = begin();

    pool_disks_settings(s.w)->faults[s.standby] = DISK_HANGS;
    assert_true(change(&s, s.home, VOLUME_ACTION_MOVE, s.w->nodes[s.standby].name));
    world_pass(s.w, KITH_MIN);
    const struct volume *v = cluster_volume(s.w, s.third, "aa");

    assert_int_equal(v->state, VOLUME_STATE_READY);
    assert_non_null(strstr(arena_str(&s.w->kept, v->note), "was cancelled: its disk"));
    assert_int_equal(count_logged(&s, "end db"), 0);
    cluster_free(s.w);
}

static void test_a_host_that_returns_does_not_disturb_the_writer(void **state)
{
    (void)state;
    for (unsigned round = 0; round < 80; round++) {
        struct story s = {.w = cluster_new(3)};

        world_pass(s.w, round * KITH_MS);
        apply(s.w, round % 3, "0", round % 2, /* manual= */ false);
        world_until(s.w, world_running(s.w, "db"), 5 * KITH_SEC);
        apply(s.w, round % 3, "0", 1, /* manual= */ false);
        world_pass(s.w, 8 * KITH_SEC);
        unsigned former = world_host_of(s.w, "db");

        cluster_power_off(s.w, former);
        world_until(s.w, world_running(s.w, "db"), FAILOVER);
        s.home = world_host_of(s.w, "db");
        s.mark = world_log_end(s.w);
        world_pass(s.w, round * 10 * KITH_MS);
        cluster_isolate(s.w, former);
        world_restart(s.w, former);
        world_pass(s.w, round % 7 * 400 * KITH_MS);
        cluster_heal(s.w);
        world_pass(s.w, 10 * KITH_SEC);
        assert_true(runs_on(&s, s.home));
        assert_int_equal(count_logged(&s, "end db"), 0);
        cluster_free(s.w);
    }
}

static void test_a_removal_waits_for_an_unreported_start(void **state)
{
    (void)state;
    unsigned unreported = 0;

    for (unsigned round = 0; round < 24; round++) {
        struct world *w = cluster_new(3);
        unsigned muted = round % 3, asked = (muted + 1) % 3;

        world_pass(w, round * KITH_MS);
        for (unsigned k = 0; k < 3; k++)
            w->nodes[muted].cut_from[k] = k != muted;
        apply(w, asked, "0", 0, /* manual= */ false);
        world_pass(w, 200 * KITH_MS);
        if (world_running_on(w, muted, "db")) {
            const struct catalog *c = &w->nodes[asked].control->context.catalog;

            unreported += service_first_placement(catalog_find(c, bytes_str("db"))) != NULL;
            assert_non_null(world_question(
                w, asked, WIRE_CHANGE,
                &(struct change){.kind = COMMAND_KIND_RM, .service = bytes_str("db")}));
            world_pass(w, 200 * KITH_MS);
            assert_non_null(catalog_find(c, bytes_str("db")));
            cluster_heal(w);
            world_until(w, !catalog_find(c, bytes_str("db")), 10 * KITH_SEC);
        }
        cluster_free(w);
    }
    assert_true(unreported > 0);
}

static void test_a_disk_that_recovers_in_time_keeps_its_writer(void **state)
{
    (void)state;
    struct story s = begin();

    pool_disks_settings(s.w)->faults[s.home] = DISK_HANGS;
    world_until(s.w, count_logged(&s, "freeze db"), FAILOVER);
    world_pass(s.w, 8 * KITH_SEC);
    pool_disks_settings(s.w)->faults[s.home] = DISK_WORKS;
    world_pass(s.w, FAILOVER);
    assert_true(runs_on(&s, s.home));
    assert_int_equal(count_logged(&s, "end db"), 0);
    assert_problem(s.w, s.third, "");
    cluster_free(s.w);
}

static void test_with_manual_failover_an_operator_leaves_a_failed_disk(void **state)
{
    (void)state;
    struct story s = begin_with(3, "a", 1, /* manual= */ true);

    pool_disks_settings(s.w)->faults[s.home] = DISK_FAILS;
    world_pass(s.w, 2 * KITH_MIN);
    assert_true(runs_on(&s, s.home));
    assert_problem(s.w, s.third, "`kith volume promote aa`");
    assert_false(change(&s, s.third, VOLUME_ACTION_MOVE, ""));
    assert_true(change(&s, s.third, VOLUME_ACTION_PROMOTE, ""));
    world_until(s.w, runs_on(&s, s.standby), 5 * KITH_SEC);
    cluster_free(s.w);
}

static void test_a_promoted_copy_that_cannot_be_opened_passes_to_the_next(void **state)
{
    (void)state;
    struct story s = begin_with(4, "a", 2, /* manual= */ false);
    struct service_spec spec = cluster_spec(s.w, "other", "b", 1, /* manual= */ false);

    cluster_ask(s.w, 0, VOLUME_ACTION_CREATE, "bb", s.w->nodes[s.standby].name);
    world_pass(s.w, KITH_SEC);
    world_apply(s.w, 0, &spec, 1);
    world_pass(s.w, 20 * KITH_SEC);
    pool_disks_settings(s.w)->failing[s.standby] = POOL_TASK_BIT(POOL_TASK_OPEN);
    cluster_power_off(s.w, s.home);
    world_until(s.w, count_logged(&s, "pool open failed"), FAILOVER);
    world_until(s.w, world_running(s.w, "db"), FAILOVER);
    assert_int_equal(world_running_on(s.w, s.standby, "other"), 1);
    assert_int_equal(count_logged(&s, "freeze other") + count_logged(&s, "end other"), 0);
    cluster_free(s.w);
}

/* Only the home and the third host have room for the service afterwards. */
static struct story begin_with_full_standby(void)
{
    struct story s = begin();
    struct service_spec db = cluster_spec(s.w, "db", "a", 1, /* manual= */ false);
    struct service_spec other = cluster_spec(s.w, "other", "b", 0, /* manual= */ false);

    db.resources.memory_bytes = other.resources.memory_bytes =
        s.w->nodes[0].control->context.allocatable.memory_bytes / 3 * 2;
    world_apply(s.w, 0, &db, 1);
    cluster_ask(s.w, 0, VOLUME_ACTION_CREATE, "bb", s.w->nodes[s.standby].name);
    world_pass(s.w, 5 * KITH_SEC);
    world_apply(s.w, 0, &other, 1);
    world_until(s.w, world_running_on(s.w, s.standby, "other"), 5 * KITH_SEC);
    return s;
}

static void test_a_standby_without_room_is_replaced(void **state)
{
    (void)state;
    struct story s = begin_with_full_standby();

    world_pass(s.w, 12 * KITH_SEC);
    world_shut_down(s.w, s.home);
    world_until(s.w, runs_on(&s, s.third), KITH_SEC);
    cluster_free(s.w);
}

static void test_a_promoted_host_without_room_passes_the_volume_on(void **state)
{
    (void)state;
    struct story s = begin_with_full_standby();

    cluster_power_off(s.w, s.home);
    world_until(s.w, runs_on(&s, s.third), 15 * KITH_SEC);
    cluster_free(s.w);
}

static struct story begin_reverted(bool manual)
{
    struct story s = begin_with(3, "a", 1, manual);

    pool_disks_save(s.w, s.home);
    world_pass(s.w, 3 * CLUSTER_EVERY);
    cluster_power_off(s.w, s.home);
    pool_disks_revert(s.w, s.home);
    world_restart(s.w, s.home);
    return s;
}

static void test_a_reverted_home_yields_to_its_newer_standby(void **state)
{
    (void)state;
    struct story s = begin_reverted(/* manual= */ false);

    world_until(s.w, runs_on(&s, s.standby), FAILOVER);
    world_pass(s.w, KITH_MIN);
    assert_problem(s.w, s.third, "");
    cluster_free(s.w);
}

/* The other hosts send it the rows of the run that its disk has lost, and it then raises its incarnation. */
static void test_a_reverted_host_corrects_the_rows_of_its_instances(void **state)
{
    (void)state;
    struct story s = begin_with(3, "a", 1, /* manual= */ true);
    struct node *home = &s.w->nodes[s.home];
    const struct instance *i = service_first_instance(world_service(s.w, s.home, "db"));
    struct instance_row stale = *world_says(s.w, i);
    struct turn t = world_begin(home);
    struct buf key = {0}, value = {0};

    stale.state = INSTANCE_STATE_STOPPED;
    instance_row_encode(&value, &stale);
    instance_key_put(&key, &home->id, instance_id(i));
    assert_int_equal(state_put(t.state, TABLE_ID_INSTANCE, buf_bytes(&key), buf_bytes(&value),
                               /* major= */ 0, /* expires_ms= */ 0),
                     0);
    world_finish(home, &t);
    world_revive(s.w, s.home);
    world_pass(s.w, KITH_SEC);
    assert_int_equal(world_healthy(s.w, s.third, "db"), 1);
    buf_deinit(&key);
    buf_deinit(&value);
    cluster_free(s.w);
}

static void pass_with_future_ids(const struct story *s)
{
    cluster_advance_ids(s->w, s->home);
    world_pass(s->w, 3 * CLUSTER_EVERY);
}

static void restart_with_present_ids(const struct story *s)
{
    s->w->nodes[s->home].ulids = (struct ulid_source){0};
    world_restart(s->w, s->home);
    world_pass(s->w, KITH_MIN);
}

static void test_a_reverted_home_is_noticed_after_its_clock_was_ahead(void **state)
{
    (void)state;
    enum { FUTURE_DISK = 1, FUTURE_COPY = 2 };

    for (int ids = FUTURE_DISK; ids <= (FUTURE_DISK | FUTURE_COPY); ids++) {
        struct story s = begin_with(3, "a", 1, /* manual= */ true);

        if (ids & FUTURE_DISK)
            pass_with_future_ids(&s);
        pool_disks_save(s.w, s.home);
        if (ids & FUTURE_COPY)
            pass_with_future_ids(&s);
        else
            restart_with_present_ids(&s);
        assert_problem(s.w, s.third, "");
        cluster_power_off(s.w, s.home);
        pool_disks_revert(s.w, s.home);
        restart_with_present_ids(&s);
        assert_int_equal(world_running(s.w, "db"), 0);
        assert_problem(s.w, s.third, "went back in time");
        pool_disks_settings(s.w)->allows_two_writers = true; /* and a start on outdated data */
        assert_true(change(&s, s.third, VOLUME_ACTION_PROMOTE, s.w->nodes[s.home].name));
        world_pass(s.w, 2 * KITH_MIN);
        assert_true(runs_on(&s, s.home));
        assert_problem(s.w, s.third, "");
        cluster_free(s.w);
    }
}

static void test_with_manual_failover_an_operator_chooses_between_the_histories(void **state)
{
    (void)state;
    for (int keeps_older = 0; keeps_older <= 1; keeps_older++) {
        struct story s = begin_reverted(/* manual= */ true);
        unsigned chosen = keeps_older ? s.home : s.standby;

        world_pass(s.w, KITH_MIN);
        world_restart(s.w, s.home);
        world_pass(s.w, KITH_MIN);
        assert_int_equal(world_running(s.w, "db"), 0);
        assert_problem(s.w, s.third, "went back in time");
        pool_disks_settings(s.w)->allows_two_writers =
            keeps_older; /* and a start on outdated data */
        assert_true(change(&s, s.third, VOLUME_ACTION_PROMOTE, s.w->nodes[chosen].name));
        world_until(s.w, runs_on(&s, chosen), 5 * KITH_SEC);
        world_pass(s.w, KITH_MIN);
        assert_problem(s.w, s.third, "");
        assert_int_equal(cluster_info(s.w, s.third, "aa")->retained_on_n, 1);
        cluster_free(s.w);
    }
}

static void test_a_reverted_standby_is_not_promoted_with_a_copy_that_it_has_lost(void **state)
{
    (void)state;
    struct story s = begin();

    pool_disks_save(s.w, s.standby);
    world_pass(s.w, 3 * CLUSTER_EVERY);
    cluster_power_off(s.w, s.home);
    cluster_power_off(s.w, s.standby);
    pool_disks_revert(s.w, s.standby);
    world_restart(s.w, s.standby);
    world_pass(s.w, FAILOVER);
    assert_problem(s.w, s.third, "cannot take over, because its latest copy is missing");
    cluster_free(s.w);
}

static void test_a_disk_that_fails_after_a_restart_of_the_daemon_causes_a_failover(void **state)
{
    (void)state;
    struct story s = begin();

    world_pause(s.w, s.home, 2 * KITH_MIN);
    world_restart(s.w, s.home);
    world_pass(s.w, 5 * KITH_SEC);
    pool_disks_settings(s.w)->faults[s.home] = DISK_FAILS;
    world_until(s.w, runs_on(&s, s.standby), 2 * KITH_MIN);
    cluster_free(s.w);
}

/* ---- two hosts ---- */

static void test_with_two_hosts_a_dead_standby_stops_nothing(void **state)
{
    (void)state;
    struct story s = begin_with(2, "a", 1, /* manual= */ false);

    assert_true(bytes_equal_str(cluster_info(s.w, s.home, "aa")->failover, "manual"));
    cluster_power_off(s.w, s.standby);
    world_pass(s.w, 5 * KITH_MIN);
    assert_int_equal(count_logged(&s, "end db"), 0);
    assert_problem(s.w, s.home, "is down");
    cluster_power_off(s.w, s.home);
    world_restart(s.w, s.home);
    world_until(s.w, runs_on(&s, s.home), FAILOVER);
    cluster_free(s.w);
}

static void test_with_two_hosts_an_operator_promotes_the_copy(void **state)
{
    (void)state;
    struct story s = begin_with(2, "a", 1, /* manual= */ false);

    cluster_power_off(s.w, s.home);
    world_pass(s.w, 40 * KITH_SEC);
    assert_int_equal(world_running(s.w, "db"), 0);
    assert_problem(s.w, s.standby, "it needs three voters");
    assert_false(change(&s, s.standby, VOLUME_ACTION_PROMOTE, ""));
    assert_true(world_refused(s.w, "--force"));
    assert_non_null(
        world_question(s.w, s.standby, WIRE_RESET_VOTERS, &(struct reset_voters){.force = true}));
    assert_true(change(&s, s.standby, VOLUME_ACTION_PROMOTE, ""));
    world_until(s.w, runs_on(&s, s.standby), 5 * KITH_SEC);
    world_restart(s.w, s.home);
    world_pass(s.w, KITH_MIN);
    assert_int_equal(count_logged(&s, "start db"), 1);
    assert_problem(s.w, s.home, "");
    cluster_free(s.w);
}

static void test_a_single_host_says_that_it_has_no_standby(void **state)
{
    (void)state;
    struct world *w = cluster_new(1);

    apply(w, 0, "a", 1, /* manual= */ false);
    world_until(w, world_running(w, "db"), 5 * KITH_SEC);
    assert_problem(w, 0, "no other host can be a standby");
    cluster_free(w);
}

/* ---- shutdowns and moves ---- */

static void test_a_shutdown_loses_nothing(void **state)
{
    (void)state;
    for (kith_time away_us = KITH_SEC; away_us < 2 * KITH_MIN; away_us *= 4) {
        struct story s = begin();

        world_shut_down(s.w, s.home);
        cluster_power_off(s.w, s.home);
        world_pass(s.w, away_us);
        assert_true(runs_on(&s, s.standby));
        world_restart(s.w, s.home);
        world_pass(s.w, KITH_MIN);
        assert_int_equal(world_running(s.w, "db"), 1);
        assert_int_equal(pool_disks_counts(s.w).failovers, 0);
        assert_problem(s.w, s.home, "");
        cluster_free(s.w);
    }
}

/* On btrfs a snapshot counts as a change, and the host would keep its data aside. */
static void test_a_rebooted_home_takes_no_snapshot_before_it_has_its_lease(void **state)
{
    (void)state;
    struct story s = begin();

    cluster_power_off(s.w, s.third); /* which rules a handover out */
    world_pass(s.w, 2 * CLUSTER_DETECTION);
    world_shut_down(s.w, s.home);
    cluster_power_off(s.w, s.home);
    world_restart(s.w, s.third);
    world_until(s.w, runs_on(&s, s.standby), FAILOVER);
    assert_true(world_events(s.w, s.third, "volume", "after its services had stopped"));
    cluster_power_off(s.w, s.standby);
    cluster_power_off(s.w, s.third);
    world_restart(s.w, s.home);
    uint32_t tasks = pool_disks_counts(s.w).tasks;

    world_pass(s.w, 2 * CLUSTER_EVERY);
    assert_true(pool_disks_counts(s.w).tasks <= tasks + 1); /* it opens the pool */
    cluster_free(s.w);
}

static void test_the_services_wait_for_a_home_whose_final_pass_has_failed(void **state)
{
    (void)state;
    for (enum pool_task task = POOL_TASK_SNAPSHOT; task <= POOL_TASK_RECEIVE; task += 2) {
        struct story s = begin();

        fail_everywhere(&s, POOL_TASK_BIT(task));
        world_shut_down(s.w, s.home);
        cluster_power_off(s.w, s.home);
        fail_everywhere(&s, 0);
        world_pass(s.w, FAILOVER);
        assert_int_equal(world_running(s.w, "db"), 0);
        world_restart(s.w, s.home);
        world_until(s.w, runs_on(&s, s.home), FAILOVER);
        cluster_free(s.w);
    }
}

static struct pool_order snapshot_order;

static bool note_snapshot_order(struct node *n, const struct effect *e)
{
    struct backup_order order;
    struct wire_error err;

    if (e->kind != EFFECT_DATA_BACKUP)
        return false;
    assert_int_equal(backup_order_decode(&order, e->data_backup.order, &n->world->kept, &err), 0);
    if (order.pool.task == POOL_TASK_SNAPSHOT)
        snapshot_order = order.pool;
    return false;
}

static void test_older_snapshots_expire_by_the_time_of_the_cluster(void **)
{
    struct story s = begin();

    s.w->on_effect = note_snapshot_order;
    s.w->nodes[s.home].ahead_us = 100 * KITH_HOUR;
    world_pass(s.w, 2 * KITH_MIN);
    int64_t now_ms = s.w->now_us / KITH_MS;

    assert_true(snapshot_order.snapshot.time_ms > now_ms);
    assert_in_range(snapshot_order.now_ms, now_ms - KITH_MIN / KITH_MS, now_ms + 1000);
    cluster_free(s.w);
}

static void move_to(struct story *s, unsigned host)
{
    assert_true(change(s, s->third, VOLUME_ACTION_MOVE, s->w->nodes[host].name));
    world_until(s->w, !world_running(s->w, "db"), 10 * KITH_SEC);
    world_until(s->w, runs_on(s, host), 3 * KITH_SEC);
    world_until(s->w, cluster_volume(s->w, host, "aa")->state == VOLUME_STATE_READY, KITH_MIN);
    assert_null(strstr(problem(s->w, host), "no live standby has a copy"));
    world_pass(s->w, KITH_MIN);
    assert_problem(s->w, host, "");
    assert_int_equal(cluster_info(s->w, host, "aa")->retained_on_n, 0);
    assert_int_equal(cluster_info(s->w, host, "aa")->copies_n, 1);
    for (unsigned k = 0; k < 3; k++)
        assert_int_equal(pool_disks_usage(s->w, k).generations, k == host);
}

static void test_a_move_is_short_and_loses_nothing(void **state)
{
    (void)state;
    struct story s = begin();

    move_to(&s, s.standby);
    move_to(&s, s.third);
    move_to(&s, s.home);
    assert_int_equal(pool_disks_counts(s.w).failovers, 0);
    cluster_free(s.w);
}

/* The host that a volume leaves refuses its service, and placement backs off from hosts that refuse. */
static void test_many_moves_do_not_delay_a_failover(void **state)
{
    (void)state;
    for (unsigned from = 0; from < 3;
         from++) { /* the coordinator remembers, so it has to survive */
        struct story s = begin();
        unsigned to = (from + 1) % 3;

        for (unsigned k = 0; k < 18; k++) {
            if (!runs_on(&s, k % 2 ? from : to))
                move_to(&s, k % 2 ? from : to);
        }
        assert_true(change(&s, from, VOLUME_ACTION_MOVE, s.w->nodes[to].name));
        world_pass(s.w, 15 * KITH_SEC);
        assert_true(runs_on(&s, to));
        cluster_power_off(s.w, to);
        world_until(s.w, runs_on(&s, from), FAILOVER);
        cluster_free(s.w);
    }
}

static void test_a_move_ends_when_the_home_restarts_at_its_last_snapshot(void **state)
{
    (void)state;
    for (kith_time after_us = 0; after_us < 120 * KITH_MS; after_us += 3 * KITH_MS) {
        struct story s = begin();

        assert_true(change(&s, s.third, VOLUME_ACTION_MOVE, s.w->nodes[s.third].name));
        world_until(s.w, !world_running(s.w, "db"), 10 * KITH_SEC);
        world_pass(s.w, after_us);
        world_restart(s.w, s.home);
        world_until(s.w, runs_on(&s, s.third), 10 * KITH_SEC);
        cluster_free(s.w);
    }
}

static void test_a_shutdown_during_a_move_loses_nothing(void **state)
{
    (void)state;
    for (enum volume_state when = VOLUME_STATE_COPYING; when <= VOLUME_STATE_STOPPED; when++) {
        struct story s = begin();

        cluster_ask(s.w, s.third, VOLUME_ACTION_MOVE, "aa", s.w->nodes[s.third].name);
        world_until(s.w, cluster_volume(s.w, s.home, "aa")->state == when, 10 * KITH_SEC);
        world_shut_down(s.w, s.home);
        cluster_power_off(s.w, s.home);
        world_until(s.w, world_running(s.w, "db"), FAILOVER);
        assert_int_equal(pool_disks_counts(s.w).failovers, 0);
        cluster_free(s.w);
    }
}

static void drain(const struct story *s, unsigned host)
{
    assert_non_null(world_question(
        s->w, host, WIRE_CHANGE,
        &(struct change){.kind = COMMAND_KIND_DRAIN, .node = bytes_str(s->w->nodes[host].name)}));
    world_pass(s->w, 2 * KITH_MIN);
    assert_true(is_pool_empty(s, host));
    assert_problem(s->w, host, "");
}

static void test_a_drain_empties_a_home_and_a_standby(void **state)
{
    (void)state;
    struct story s = begin();

    drain(&s, s.home);
    assert_true(runs_on(&s, s.standby));
    cluster_free(s.w);
    s = begin();
    drain(&s, s.standby);
    assert_int_equal(count_logged(&s, "end db"), 0);
    cluster_free(s.w);
}

/* ---- removal, and failures of the pool ---- */

static void test_the_copies_last_until_the_volume_is_removed(void **state)
{
    (void)state;
    struct story s = begin();

    world_change(s.w, 0, COMMAND_KIND_RM, "db", 0, false);
    world_pass(s.w, 5 * KITH_MIN);
    assert_false(is_pool_empty(&s, s.standby));
    pool_disks_settings(s.w)->allows_deletion = true;
    cluster_power_off(s.w, s.standby);
    assert_true(change(&s, s.home, VOLUME_ACTION_REMOVE, ""));
    world_pass(s.w, KITH_MIN);
    assert_true(is_pool_empty(&s, s.home));
    world_restart(s.w, s.standby);
    world_pass(s.w, KITH_MIN);
    assert_true(is_pool_empty(&s, s.standby));
    assert_int_equal(s.w->nodes[0].control->context.catalog.volumes.count, 0);
    assert_null(state_first(s.w->nodes[0].state, TABLE_ID_COPY, (struct bytes){0}));
    cluster_free(s.w);
}

static void test_a_service_runs_without_copies_while_the_pool_fails(void **state)
{
    (void)state;
    for (enum pool_task task = POOL_TASK_PREPARE; task <= POOL_TASK_SWITCH; task++) {
        struct story s = {.w = cluster_new(3)};

        fail_everywhere(&s, POOL_TASK_BIT(task));
        apply(s.w, 0, "a", 1, /* manual= */ false);
        world_until(s.w, world_running(s.w, "db"), 20 * KITH_SEC);
        find_roles(&s);
        world_pass(s.w, 30 * KITH_MIN);
        assert_problem(s.w, 0, "no standby copies: no space left on device");
        assert_in_range(count_logged(&s, "end db"), 0, task == POOL_TASK_SWITCH ? 5 : 0);
        fail_everywhere(&s, 0);
        for (unsigned minutes = 0; minutes < 120 && *problem(s.w, 0); minutes++)
            world_pass(s.w, KITH_MIN);
        assert_problem(s.w, 0, "");
        cluster_free(s.w);
    }
}

static void test_failing_passes_are_shown_and_stop_nothing(void **state)
{
    (void)state;
    for (enum pool_task task = POOL_TASK_SNAPSHOT; task <= POOL_TASK_RECEIVE; task += 2) {
        struct story s = begin();

        fail_everywhere(&s, POOL_TASK_BIT(task));
        world_pass(s.w, 10 * KITH_MIN);
        assert_problem(s.w, s.third, "no space left on device");
        assert_false(is_pool_empty(&s, s.standby));
        assert_in_range(count_logged(&s, " failed"), 10, 80);
        fail_everywhere(&s, 0);
        world_pass(s.w, KITH_MIN);
        assert_problem(s.w, s.third, "");
        assert_int_equal(count_logged(&s, "end db"), 0);
        cluster_free(s.w);
    }
}

static void test_a_standby_that_cannot_start_the_service_is_replaced(void **state)
{
    (void)state;
    struct story s = begin();

    s.w->nodes[s.standby].fails_probes = true;
    world_restart(s.w, s.standby);
    world_pass(s.w, 5 * KITH_MIN);
    cluster_power_off(s.w, s.home);
    world_until(s.w, runs_on(&s, s.third), FAILOVER);
    cluster_free(s.w);
}

static void test_nothing_starts_on_a_pool_that_cannot_be_opened(void **state)
{
    (void)state;
    struct story s = begin_with(3, "a", 1, /* manual= */ true);

    fail_everywhere(&s, POOL_TASK_BIT(POOL_TASK_OPEN));
    cluster_power_off(s.w, s.home);
    world_restart(s.w, s.home);
    world_pass(s.w, 5 * KITH_MIN);
    assert_int_equal(world_running(s.w, "db"), 0);
    assert_problem(s.w, s.third, "no space left on device");
    fail_everywhere(&s, 0);
    world_until(s.w, runs_on(&s, s.home), KITH_MIN);
    cluster_free(s.w);
}

static void test_a_switch_that_is_killed_after_its_work_is_completed(void **state)
{
    (void)state;
    struct story s = begin();

    pool_disks_settings(s.w)->killed[s.home] = POOL_TASK_BIT(POOL_TASK_SWITCH);
    apply(s.w, 0, "a", 0, /* manual= */ false);
    world_until(s.w, count_logged(&s, "pool switch failed"), KITH_MIN);
    pool_disks_settings(s.w)->killed[s.home] = 0;
    world_pass(s.w, 10 * KITH_SEC);
    assert_false(volume_is_pooled(cluster_volume(s.w, s.home, "aa")));
    assert_true(runs_on(&s, s.home));
    cluster_free(s.w);
}

/* Its failure may have been decided meanwhile. */
static void test_a_failed_switch_is_not_repeated_after_a_restart(void **state)
{
    (void)state;
    struct story s = begin();

    fail_everywhere(&s, POOL_TASK_BIT(POOL_TASK_SWITCH));
    apply(s.w, 0, "a", 0, /* manual= */ false);
    world_until(s.w, count_logged(&s, "pool switch failed") == 2, KITH_MIN);
    cluster_isolate(s.w, s.home);
    world_pass(s.w, KITH_SEC);
    fail_everywhere(&s, 0);
    world_restart(s.w, s.home);
    world_pass(s.w, 3 * KITH_SEC);
    cluster_heal(s.w);
    world_until(s.w, runs_on(&s, s.home), FAILOVER);
    assert_int_equal(count_logged(&s, "pool switch@"), 0);
    cluster_free(s.w);
}

static void test_a_volume_does_not_join_a_set_that_has_failed_over(void **state)
{
    (void)state;
    struct story s = begin();

    apply(s.w, s.third, "ab", 1, /* manual= */ false);
    world_until(s.w, count_logged(&s, "pool prepare"), 10 * KITH_SEC);
    cluster_power_off(s.w, s.home);
    world_pass(s.w, FAILOVER);
    assert_true(change(&s, s.third, VOLUME_ACTION_PROMOTE, ""));
    world_pass(s.w, 5 * KITH_SEC);
    world_restart(s.w, s.home);
    world_pass(s.w, 10 * KITH_SEC);
    const struct volume *left = cluster_volume(s.w, s.home, "bb");

    assert_true(left->state == VOLUME_STATE_READY && !volume_is_pooled(left));
    cluster_free(s.w);
}

static void test_a_stop_of_the_cluster_sends_a_final_pass(void **state)
{
    (void)state;
    struct story s = begin();

    world_change(s.w, s.third, COMMAND_KIND_STOP_ALL, "", 0, /* cascade= */ true);
    world_until(s.w, !world_running(s.w, "db") && control_is_idle(s.w->nodes[s.home].control),
                10 * KITH_SEC);
    const struct volume *v = cluster_volume(s.w, s.home, "aa");

    assert_true(
        copy_row_clamped(s.w->nodes[s.home].state, v->pool.standbys, v, &s.w->kept).snapshot.final);
    cluster_free(s.w);
}

static void test_no_automatic_failover_while_a_volume_leaves_the_pool(void **state)
{
    (void)state;
    struct story s = begin();

    apply(s.w, 0, "a", 0, /* manual= */ false);
    world_until(s.w, count_logged(&s, "pool switch"), KITH_MIN);
    cluster_power_off(s.w, s.home);
    world_pass(s.w, FAILOVER);
    assert_int_equal(world_running(s.w, "db"), 0);
    assert_problem(s.w, s.third, "leaving the pool");
    world_restart(s.w, s.home);
    world_until(s.w, runs_on(&s, s.home), FAILOVER);
    cluster_free(s.w);
}

static void test_retained_data_is_listed_and_removed_with_its_volume(void **state)
{
    (void)state;
    struct story s = begin();

    cluster_power_off(s.w, s.home);
    world_until(s.w, runs_on(&s, s.standby), FAILOVER);
    world_restart(s.w, s.home);
    world_pass(s.w, KITH_MIN);
    apply(s.w, s.standby, "a", 0, /* manual= */ false);
    world_pass(s.w, KITH_MIN);
    assert_true(is_pool_empty(&s, s.standby));
    assert_int_equal(cluster_info(s.w, s.third, "aa")->retained_on_n, 1);
    pool_disks_settings(s.w)->allows_deletion = true;
    world_change(s.w, s.standby, COMMAND_KIND_RM, "db", 0, /* cascade= */ false);
    world_pass(s.w, KITH_MIN);
    assert_true(change(&s, s.third, VOLUME_ACTION_REMOVE, ""));
    world_until(s.w, is_pool_empty(&s, s.home), 10 * KITH_SEC);
    cluster_free(s.w);
}

static void test_a_stopped_service_is_copied_at_once_and_does_not_fail_over(void **state)
{
    (void)state;
    struct story s = begin();

    world_change(s.w, s.home, COMMAND_KIND_STOP, "db", 0, /* cascade= */ false);
    world_until(s.w, !world_running(s.w, "db"), 15 * KITH_SEC);
    world_pass(s.w, 3 * KITH_SEC);
    cluster_power_off(s.w, s.home);
    world_pass(s.w, FAILOVER);
    assert_problem(s.w, s.third, "no running service needs it");
    world_change(s.w, s.third, COMMAND_KIND_START, "db", 0, /* cascade= */ false);
    world_until(s.w, runs_on(&s, s.standby), FAILOVER);
    assert_int_equal(pool_disks_counts(s.w).failovers, 0); /* that lost commits */
    cluster_free(s.w);
}

static void test_nothing_starts_empty_while_there_is_a_copy(void **state)
{
    (void)state;
    struct story s = begin_with(3, "a", 1, /* manual= */ true);

    cluster_power_off(s.w, s.home);
    world_pass(s.w, FAILOVER);
    assert_false(change(&s, s.third, VOLUME_ACTION_REPLACE, ""));
    assert_true(world_refused(s.w, "kith volume promote"));
    cluster_free(s.w);
}

static void test_a_replaced_volume_raises_no_alert(void **state)
{
    (void)state;
    struct story s = begin_with(5, "a", 1, /* manual= */ true);
    const struct volume_risk *risks;

    cluster_power_off(s.w, s.home);
    cluster_power_off(s.w, s.standby);
    world_pass(s.w, FAILOVER);
    assert_true(change(&s, s.third, VOLUME_ACTION_REPLACE, ""));
    world_pass(s.w, FAILOVER);
    struct node *n = &s.w->nodes[s.third];
    struct turn t = world_begin(n);

    assert_int_equal(data_risks_list_volumes(&risks, &n->control->context.catalog, &t, &s.w->kept),
                     1);
    assert_false(risks->degraded);
    world_finish(n, &t);
    cluster_free(s.w);
}

static void test_a_drain_does_not_wait_after_a_failover(void **state)
{
    (void)state;
    struct story s = begin();

    cluster_power_off(s.w, s.home);
    world_until(s.w, runs_on(&s, s.standby), FAILOVER);
    world_pass(s.w, 15 * KITH_SEC);
    struct buf out = {0};

    change_encode(&out, &(struct change){.kind = COMMAND_KIND_DRAIN,
                                         .node = bytes_str(s.w->nodes[s.standby].name)});
    world_request(s.w, s.third, WIRE_CHANGE, buf_bytes(&out));
    buf_deinit(&out);
    world_until(s.w, runs_on(&s, s.third), 10 * KITH_SEC);
    cluster_free(s.w);
}

/* ---- data directories ---- */

static void test_a_data_directory_is_a_volume_while_it_has_copies(void **state)
{
    (void)state;
    struct story s = {.w = cluster_new(3)};
    struct service_spec spec = cluster_spec(s.w, "db", "0", 1, /* manual= */ false);

    apply(s.w, 0, "0", 0, /* manual= */ false);
    world_pass(s.w, 15 * KITH_SEC);
    s.home = world_host_of(s.w, "db");
    assert_null(cluster_volume(s.w, s.home, "db/0"));
    apply(s.w, 0, "0", 1, /* manual= */ false);
    world_pass(s.w, 30 * KITH_SEC);
    assert_int_equal(count_logged(&s, "start db"), 2);

    const struct volumes *all = &s.w->nodes[s.home].control->context.catalog.volumes;
    const struct mount_spec *first = volumes_next_use(all, &spec, NULL);

    assert_true(bytes_equal_str(first->volume, "db/0"));
    assert_null(volumes_next_use(all, &spec, first));
    s.standby = cluster_index(s.w, cluster_volume(s.w, s.home, "db/0")->pool.standbys);
    cluster_power_off(s.w, s.home);
    world_until(s.w, runs_on(&s, s.standby), FAILOVER);
    world_restart(s.w, s.home);
    apply(s.w, s.standby, "0", 0, /* manual= */ false);
    world_until(s.w, !cluster_volume(s.w, s.standby, "db/0"), KITH_MIN);
    world_until(s.w, runs_on(&s, s.standby), 5 * KITH_SEC);

    /* The placement binds it again, and to the new host. */
    cluster_power_off(s.w, s.standby);
    world_pass(s.w, 2 * KITH_MIN);
    assert_int_equal(world_running(s.w, "db"), 0);
    world_restart(s.w, s.standby);
    world_until(s.w, runs_on(&s, s.standby), KITH_MIN);
    cluster_free(s.w);
}

/* Only the table of volumes tells the former home that its data are outdated. */
static void
test_a_directory_stays_a_volume_until_its_former_home_knows_of_the_failover(void **state)
{
    (void)state;
    struct story s = {.w = cluster_new(3)};

    apply(s.w, 0, "0", 1, /* manual= */ false);
    world_pass(s.w, 30 * KITH_SEC);
    s.home = world_host_of(s.w, "db");
    s.standby = cluster_index(s.w, cluster_volume(s.w, s.home, "db/0")->pool.standbys);
    cluster_power_off(s.w, s.home);
    world_until(s.w, runs_on(&s, s.standby), FAILOVER);
    apply(s.w, s.standby, "0", 0, /* manual= */ false);
    world_pass(s.w, KITH_MIN);
    assert_non_null(cluster_volume(s.w, s.standby, "db/0"));
    assert_false(volume_is_pooled(cluster_volume(s.w, s.standby, "db/0")));
    assert_true(runs_on(&s, s.standby));

    world_restart(s.w, s.home);
    world_until(s.w, !cluster_volume(s.w, s.standby, "db/0"), KITH_MIN);
    world_pass(s.w, KITH_MIN);
    assert_true(runs_on(&s, s.standby));
    cluster_free(s.w);
}

/* ---- plain pools ---- */

static struct story begin_plain(uint32_t pause_ms)
{
    struct story s = begin();

    for (unsigned k = 0; k < s.w->nodes_n; k++)
        pool_disks_settings(s.w)->pause_ms[k] = pause_ms;
    world_pass(s.w, 2 * CLUSTER_EVERY);
    return s;
}

static uint32_t pauses_within(const struct story *s, kith_time span_us)
{
    uint32_t before = pool_disks_counts(s->w).pauses;

    world_pass(s->w, span_us);
    return pool_disks_counts(s->w).pauses - before;
}

static void await_pause(const struct story *s)
{
    uint32_t before = pool_disks_counts(s->w).pauses;

    world_until(s->w, pool_disks_counts(s->w).pauses > before, 2 * KITH_MIN);
}

static void test_a_plain_pool_is_shown_and_is_no_problem(void **state)
{
    (void)state;
    struct story s = begin_plain(100);

    assert_in_range(pauses_within(&s, 10 * CLUSTER_EVERY), 9, 10);
    assert_problem(s.w, s.third, "");
    assert_int_equal(cluster_info(s.w, s.third, "aa")->fallback_n, 2);
    cluster_power_off(s.w, s.home);
    world_until(s.w, runs_on(&s, s.standby), FAILOVER);
    cluster_free(s.w);
}

static void test_long_pauses_become_rare_also_if_they_fail(void **state)
{
    (void)state;
    struct story s = begin_plain(2000);

    assert_in_range(pauses_within(&s, 7 * KITH_MIN), 9, 10);
    await_pause(&s);
    pool_disks_settings(s.w)->failing[s.home] = POOL_TASK_BIT(POOL_TASK_SNAPSHOT);
    world_pass(s.w, 3 * KITH_SEC);
    assert_problem(s.w, s.home, "no space");
    pool_disks_settings(s.w)->failing[s.home] = 0;
    assert_int_equal(pauses_within(&s, 35 * KITH_SEC), 0);
    await_pause(&s);
    cluster_free(s.w);
}

static void test_nothing_starts_during_a_pause(void **state)
{
    (void)state;
    struct story s = begin_plain(2000);
    struct service_spec spec = cluster_spec(s.w, "second", "a", 0, /* manual= */ false);

    await_pause(&s);
    world_apply(s.w, s.home, &spec, 1);
    world_pass(s.w, KITH_SEC);
    assert_int_equal(world_running(s.w, "second"), 0);
    world_until(s.w, world_running(s.w, "second"), 3 * KITH_SEC);
    assert_true(pauses_within(&s, KITH_MIN) > 0);
    cluster_free(s.w);
}

static void test_a_host_with_btrfs_is_preferred_as_a_standby(void **state)
{
    (void)state;
    struct world *w = cluster_new(4);
    struct service_spec spec = cluster_spec(w, "first", "b", 1, /* manual= */ false);

    world_apply(w, 0, &spec, 1);
    world_pass(w, 15 * KITH_SEC);
    unsigned plain = cluster_index(w, cluster_volume(w, 0, "bb")->pool.standbys);

    pool_disks_settings(w)->pause_ms[plain] = 100;
    world_pass(w, 2 * CLUSTER_EVERY);
    for (char name[] = "c"; name[0] < 'i'; name[0]++) {
        const char *volume = arena_printf(&w->kept, "%s%s", name, name);

        spec = cluster_spec(w, volume, name, 1, /* manual= */ false);
        world_apply(w, 0, &spec, 1);
        world_pass(w, 15 * KITH_SEC);
        assert_int_not_equal(cluster_index(w, cluster_volume(w, 0, volume)->pool.standbys), plain);
    }
    cluster_free(w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_new_service_starts_once_in_the_pool),
        cmocka_unit_test(test_a_service_gains_and_loses_copies_with_one_stop_each),
        cmocka_unit_test(test_a_cluster_without_copies_does_nothing_for_them),
        cmocka_unit_test(test_a_standby_takes_over_and_the_home_returns_as_a_standby),
        cmocka_unit_test(test_a_home_that_has_missed_the_failover_moves_the_volume_back),
        cmocka_unit_test(test_a_writer_that_is_cut_off_stops_before_the_standby_starts),
        cmocka_unit_test(test_a_writer_that_was_running_before_the_lease_is_fenced_too),
        cmocka_unit_test(test_a_restart_of_the_daemon_does_not_stop_the_writer),
        cmocka_unit_test(test_the_loss_of_any_other_host_does_not_stop_the_writer),
        cmocka_unit_test(test_a_home_without_a_majority_resumes_with_all_its_data),
        cmocka_unit_test(test_only_an_operator_promotes_a_copy_that_is_too_old),
        cmocka_unit_test(test_a_former_home_is_not_promoted_with_its_outdated_data),
        cmocka_unit_test(test_a_standby_that_crashes_in_a_pass_still_has_its_copy),
        cmocka_unit_test(test_the_volumes_of_a_group_fail_over_together),
        cmocka_unit_test(test_a_copy_that_lacks_a_volume_is_not_promoted),
        cmocka_unit_test(test_a_writer_without_a_majority_is_frozen_and_not_restarted),
        cmocka_unit_test(test_a_planned_restart_freezes_nothing_and_its_lease_is_honoured),
        cmocka_unit_test(test_a_daemon_that_stays_away_loses_no_commit),
        cmocka_unit_test(test_a_writer_that_cannot_be_frozen_gets_its_grace),
        cmocka_unit_test(test_after_a_blackout_the_home_gets_time_to_return),
        cmocka_unit_test(test_a_failed_or_hung_disk_causes_a_failover),
        cmocka_unit_test(test_a_move_to_a_hung_disk_is_cancelled),
        cmocka_unit_test(test_a_host_that_returns_does_not_disturb_the_writer),
        cmocka_unit_test(test_a_removal_waits_for_an_unreported_start),
        cmocka_unit_test(test_a_disk_that_recovers_in_time_keeps_its_writer),
        cmocka_unit_test(test_with_manual_failover_an_operator_leaves_a_failed_disk),
        cmocka_unit_test(test_a_promoted_copy_that_cannot_be_opened_passes_to_the_next),
        cmocka_unit_test(test_a_standby_without_room_is_replaced),
        cmocka_unit_test(test_a_promoted_host_without_room_passes_the_volume_on),
        cmocka_unit_test(test_a_reverted_host_corrects_the_rows_of_its_instances),
        cmocka_unit_test(test_a_reverted_home_yields_to_its_newer_standby),
        cmocka_unit_test(test_a_reverted_home_is_noticed_after_its_clock_was_ahead),
        cmocka_unit_test(test_with_manual_failover_an_operator_chooses_between_the_histories),
        cmocka_unit_test(test_a_reverted_standby_is_not_promoted_with_a_copy_that_it_has_lost),
        cmocka_unit_test(test_a_disk_that_fails_after_a_restart_of_the_daemon_causes_a_failover),
        cmocka_unit_test(test_with_two_hosts_a_dead_standby_stops_nothing),
        cmocka_unit_test(test_with_two_hosts_an_operator_promotes_the_copy),
        cmocka_unit_test(test_a_single_host_says_that_it_has_no_standby),
        cmocka_unit_test(test_a_shutdown_loses_nothing),
        cmocka_unit_test(
            test_a_directory_stays_a_volume_until_its_former_home_knows_of_the_failover),
        cmocka_unit_test(test_a_rebooted_home_takes_no_snapshot_before_it_has_its_lease),
        cmocka_unit_test(test_the_services_wait_for_a_home_whose_final_pass_has_failed),
        cmocka_unit_test(test_a_move_is_short_and_loses_nothing),
        cmocka_unit_test(test_many_moves_do_not_delay_a_failover),
        cmocka_unit_test(test_a_move_ends_when_the_home_restarts_at_its_last_snapshot),
        cmocka_unit_test(test_a_shutdown_during_a_move_loses_nothing),
        cmocka_unit_test(test_a_drain_empties_a_home_and_a_standby),
        cmocka_unit_test(test_the_copies_last_until_the_volume_is_removed),
        cmocka_unit_test(test_a_service_runs_without_copies_while_the_pool_fails),
        cmocka_unit_test(test_failing_passes_are_shown_and_stop_nothing),
        cmocka_unit_test(test_a_standby_that_cannot_start_the_service_is_replaced),
        cmocka_unit_test(test_nothing_starts_on_a_pool_that_cannot_be_opened),
        cmocka_unit_test(test_a_switch_that_is_killed_after_its_work_is_completed),
        cmocka_unit_test(test_a_failed_switch_is_not_repeated_after_a_restart),
        cmocka_unit_test(test_a_volume_does_not_join_a_set_that_has_failed_over),
        cmocka_unit_test(test_a_stop_of_the_cluster_sends_a_final_pass),
        cmocka_unit_test(test_retained_data_is_listed_and_removed_with_its_volume),
        cmocka_unit_test(test_a_stopped_service_is_copied_at_once_and_does_not_fail_over),
        cmocka_unit_test(test_nothing_starts_empty_while_there_is_a_copy),
        cmocka_unit_test(test_a_replaced_volume_raises_no_alert),
        cmocka_unit_test(test_a_drain_does_not_wait_after_a_failover),
        cmocka_unit_test(test_a_data_directory_is_a_volume_while_it_has_copies),
        cmocka_unit_test(test_no_automatic_failover_while_a_volume_leaves_the_pool),
        cmocka_unit_test(test_a_plain_pool_is_shown_and_is_no_problem),
        cmocka_unit_test(test_long_pauses_become_rare_also_if_they_fail),
        cmocka_unit_test(test_nothing_starts_during_a_pause),
        cmocka_unit_test(test_a_host_with_btrfs_is_preferred_as_a_standby),
        cmocka_unit_test(test_older_snapshots_expire_by_the_time_of_the_cluster),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
