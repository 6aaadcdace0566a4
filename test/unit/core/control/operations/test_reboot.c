/* Rounds of reboots. The test plays the part of each host's init system. DNS is left to long_reboots.py. */
#include "copy_cluster.h"
#include "core/control/catalog/reboot_rows.h"
#include "core/control/operations/operation_rows.h"
#include "core/control/operations/reboot_window.h"

#include <string.h>

#include "test.h"

#define SETTLE     (20 * KITH_SEC)
#define BOOT_TIME  (20 * KITH_SEC)
#define ROUND_TIME (15 * KITH_MIN)
#define TICK       (100 * KITH_MS)
#define TIMEOUT_MS 240000
#define NOBODY     WORLD_NODES_MAX

static struct scene {
    struct world *w;
    struct ulid round;
    uint64_t ticks;
    bool is_ordered[WORLD_NODES_MAX];
    kith_time boots_us[WORLD_NODES_MAX]; /* when it comes back; 0: it is not rebooting */
    unsigned reboots[WORLD_NODES_MAX];
    unsigned stays_away, refuses; /* hosts */
    const char *always_up;        /* a service that has to run at all times; may be NULL */
} s;

static bool take_order(struct node *n, const struct effect *e)
{
    if (e->kind != EFFECT_REBOOT)
        return false;
    if (n->index == s.refuses)
        world_later(n->world, n->index, LATENCY,
                    (struct pending){.kind = PENDING_EVENT,
                                     .event = {.kind = EVENT_REBOOT_FAILED,
                                               .reboot_failed.why = bytes_str("access denied")}});
    else
        s.is_ordered[n->index] = true;
    return true;
}

static void set_up(unsigned hosts)
{
    s = (struct scene){.w = cluster_new(hosts), .stays_away = NOBODY, .refuses = NOBODY};
    s.w->on_effect = take_order;
    for (unsigned k = 0; k < hosts; k++) {
        s.w->nodes[k].kernel = 1;
        world_restart(s.w, k);
        control_on_caught_up(s.w->nodes[k].control);
    }
    world_pass(s.w, SETTLE);
}

static void deploy(struct service_spec spec)
{
    assert_non_null(
        world_question(s.w, 0, WIRE_APPLY, &(struct apply){.specs = &spec, .specs_n = 1}));
    world_pass(s.w, 2 * SETTLE);
}

static unsigned find_observer(void)
{
    unsigned k = 0;

    while (!s.w->nodes[k].up)
        assert_true(++k < s.w->nodes_n);
    return k;
}

static void shut_down(struct node *n)
{
    for (unsigned k = 0; k < s.w->nodes_n; k++)
        assert_int_equal(s.boots_us[k], 0);
    s.is_ordered[n->index] = false;
    s.reboots[n->index]++;
    world_shut_down(s.w, n->index);
    world_darken(s.w, n->index);
    s.boots_us[n->index] = n->index == s.stays_away ? KITH_NEVER : s.w->now_us + BOOT_TIME;
}

static void boot(struct node *n)
{
    s.boots_us[n->index] = 0;
    n->kernel++;
    n->needs_reboot = false;
    world_restart_empty(s.w, n->index);
    control_on_caught_up(n->control);
}

static void sample(struct node *n)
{
    struct turn t = world_begin(n);

    control_on_sample(n->control, &t);
    world_finish(n, &t);
}

static void pass(kith_time for_us)
{
    for (kith_time until_us = s.w->now_us + for_us; s.w->now_us < until_us;) {
        world_pass(s.w, TICK);
        s.ticks++;
        for (struct node *n = s.w->nodes; n < s.w->nodes + s.w->nodes_n; n++) {
            if (s.is_ordered[n->index])
                shut_down(n);
            else if (s.boots_us[n->index] && s.w->now_us >= s.boots_us[n->index])
                boot(n);
            else if (n->up && s.ticks % (KITH_SEC / TICK) == 0)
                sample(n);
        }
        if (s.always_up && !world_running(s.w, s.always_up)) {
            world_complain(s.w, "the service runs");
            fail();
        }
    }
}

static const struct operation_row *find_round(void)
{
    return operation_rows_find(s.w->nodes[find_observer()].state, &s.round, &s.w->kept);
}

static const struct operation_row *await_end(void)
{
    kith_time until_us = s.w->now_us + ROUND_TIME;

    while (pass(KITH_SEC), s.w->now_us < until_us) {
        bool is_anyone_up = false;

        for (unsigned k = 0; k < s.w->nodes_n; k++)
            is_anyone_up |= s.w->nodes[k].up;
        if (is_anyone_up && find_round() && !operation_is_open(find_round()->state))
            return find_round();
    }
    fail_msg("the round waits for: " BYTES_FMT, BYTES_ARG(find_round()->waiting_for));
    return NULL;
}

static void expect_success(void)
{
    const struct operation_row *row = await_end();

    assert_string_equal(arena_str(&s.w->kept, row->error), "");
    assert_int_equal(row->state, OPERATION_STATE_SUCCEEDED);
}

static void expect_failure(const char *part)
{
    const char *error = arena_str(&s.w->kept, await_end()->error);

    if (!strstr(error, part))
        fail_msg("\"%s\" is not in \"%s\"", part, error);
}

static void expect_reboots(const char *counts)
{
    char found[WORLD_NODES_MAX + 1] = "";

    for (unsigned k = 0; k < s.w->nodes_n; k++)
        found[k] = (char)('0' + s.reboots[k]);
    assert_string_equal(found, counts);
}

static bool is_reported(void)
{
    return reboot_rows_read_problem(&(struct reboot_problem){0}, s.w->nodes[find_observer()].state,
                                    REBOOT_STOPPED_KEY, &s.w->kept);
}

static bool is_firing(const char *rule)
{
    const struct alert_list *list =
        world_question(s.w, find_observer(), WIRE_GET_ALERTS, &(struct get_alerts){0});

    for (uint32_t k = 0; k < list->alerts_n; k++) {
        if (bytes_equal_str(list->alerts[k].rule, rule))
            return true;
    }
    return false;
}

/* Returns NULL if it is refused. */
static const struct operation_info *try_start(unsigned node, struct start_reboot request)
{
    request.id = (struct ulid){{1, s.round.b[1] + 1, 3}};
    request.timeout_ms = TIMEOUT_MS;
    s.round = request.id;
    const struct operation_list *list = world_question(s.w, node, WIRE_START_REBOOT, &request);

    return list ? list->operations : NULL;
}

static void start(struct start_reboot request)
{
    if (!try_start(0, request))
        fail_msg("refused: " BYTES_FMT, BYTES_ARG(buf_bytes(&s.w->reply)));
}

static void expect_refusal(struct start_reboot request, const char *part)
{
    assert_null(try_start(0, request));
    if (!world_refused(s.w, part))
        fail_msg("\"%s\" is not in " BYTES_FMT, part, BYTES_ARG(buf_bytes(&s.w->reply)));
}

static struct start_reboot name_host(const char *name)
{
    struct bytes *hosts = arena_alloc(&s.w->kept, sizeof(*hosts));

    *hosts = bytes_str(name);
    return (struct start_reboot){.hosts = hosts, .hosts_n = 1};
}

static void test_each_host_reboots_once_and_nothing_is_down(void **state)
{
    (void)state;
    set_up(3);
    deploy(world_spec("single", 1, NULL));
    deploy(world_spec("web", 3, NULL));
    deploy(cluster_spec(s.w, "db", "a", 1, /* manual= */ false));
    s.always_up = "single";
    start((struct start_reboot){.all = true});
    expect_success();
    expect_reboots("111");
    assert_false(is_reported());
    pass(SETTLE);
    for (unsigned k = 0; k < 3; k++)
        assert_int_equal(world_running_on(s.w, k, "web"), 1);
    assert_int_equal(world_running(s.w, "db"), 1);
    assert_int_equal(cluster_info(s.w, 0, "aa")->lost_writes_n, 0);
    cluster_free(s.w);
}

static void test_only_hosts_that_need_it_reboot_by_default(void **state)
{
    (void)state;
    set_up(3);
    expect_refusal((struct start_reboot){0}, "no host needs a reboot");
    s.w->nodes[1].needs_reboot = true;
    world_revive(s.w, 1);
    pass(KITH_SEC);
    start((struct start_reboot){0});
    expect_success();
    expect_reboots("010");
    cluster_free(s.w);
}

static void test_impossible_rounds_are_refused(void **state)
{
    (void)state;
    set_up(3);
    struct start_reboot both = name_host("a");

    both.all = true;
    expect_refusal(both, "either hosts or --all");
    expect_refusal(name_host("z"), "there is no host z");
    s.w->nodes[1].kernel = 0;
    world_revive(s.w, 1);
    pass(KITH_SEC);
    expect_refusal(name_host("b"), "cannot reboot its host");
    cluster_power_off(s.w, 2);
    pass(SETTLE);
    expect_refusal(name_host("c"), "c is down");
    s.w->nodes[1].kernel = 1;
    world_revive(s.w, 1);
    pass(KITH_SEC);
    const struct operation_info *plan =
        try_start(0, (struct start_reboot){.all = true, .dry_run = true});

    assert_string_equal(arena_str(&s.w->kept, plan->log->text), "note: c is down, and is left out");
    expect_reboots("000");
    cluster_free(s.w);
}

static void test_downtime_is_named_and_needs_consent(void **state)
{
    (void)state;
    set_up(3);
    deploy(cluster_spec(s.w, "db", "a", 0, /* manual= */ false));
    expect_refusal((struct start_reboot){.all = true}, "this would be down: db (on ");
    const struct operation_info *plan =
        try_start(0, (struct start_reboot){.all = true, .dry_run = true});

    assert_non_null(
        strstr(arena_str(&s.w->kept, plan->log[1].text), "reboots: db, because its data"));
    pass(3 * SETTLE);
    expect_reboots("000");
    start((struct start_reboot){.all = true, .allow_downtime = true});
    expect_success();
    expect_reboots("111");
    assert_int_equal(world_running(s.w, "db"), 1);
    cluster_free(s.w);
}

static void test_consent_does_not_cover_a_later_service(void **state)
{
    (void)state;
    set_up(3);
    struct service_spec db = cluster_spec(s.w, "db", "a", 0, /* manual= */ false);

    start((struct start_reboot){.all = true, .allow_downtime = true});
    pass(SETTLE);
    expect_reboots("010");
    assert_non_null(
        world_question(s.w, 0, WIRE_APPLY, &(struct apply){.specs = &db, .specs_n = 1}));
    expect_failure("down without consent: db");
    assert_int_equal(s.reboots[world_host_of(s.w, "db")], 0);
    cluster_free(s.w);
}

static void test_small_clusters(void **state)
{
    (void)state;
    set_up(1);
    start((struct start_reboot){.all = true});
    expect_success();
    expect_reboots("1");
    cluster_free(s.w);

    set_up(2);
    start((struct start_reboot){.all = true, .allow_downtime = true});
    expect_success();
    expect_reboots("11");
    cluster_free(s.w);
}

static void test_a_host_that_stays_away_stops_the_round(void **state)
{
    (void)state;
    set_up(3);
    s.stays_away = 1;
    start((struct start_reboot){.all = true});
    pass(TIMEOUT_MS * KITH_MS);
    assert_false(is_firing("host-gone"));
    expect_failure("stopped after 0 of 3 hosts: b has not returned");
    pass(5 * SETTLE);
    assert_true(is_firing("reboot-stopped") && is_firing("host-gone"));

    boot(&s.w->nodes[1]);
    pass(5 * SETTLE);
    expect_reboots("010");
    assert_non_null(
        world_question(s.w, 0, WIRE_CANCEL_OPERATION, &(struct cancel_operation){s.round}));
    pass(KITH_SEC);
    assert_false(is_reported());
    cluster_free(s.w);
}

static void test_the_majority_is_kept(void **state)
{
    (void)state;
    set_up(3);
    cluster_power_off(s.w, 2);
    pass(SETTLE);
    start(name_host("b"));
    expect_failure("no majority");
    expect_reboots("000");
    cluster_free(s.w);
}

static void test_a_plan_names_the_missing_majority_first(void **state)
{
    (void)state;
    set_up(3);
    deploy(cluster_spec(s.w, "db", "a", 2, /* manual= */ false));
    cluster_power_off(s.w, 2);
    pass(SETTLE);
    const struct operation_info *plan =
        try_start(0, (struct start_reboot){.all = true, .dry_run = true});
    const char *text = "";

    for (uint32_t k = 0; k < plan->log_n; k++)
        text = arena_printf(&s.w->kept, "%s" BYTES_FMT "\n", text, BYTES_ARG(plan->log[k].text));
    assert_non_null(strstr(text, "reboots: db, because its standby needs a majority"));
    assert_non_null(strstr(text, "it would wait first: without b, no majority"));
    cluster_free(s.w);
}

static void test_a_fault_during_the_hand_over_frees_the_host_soon(void **state)
{
    (void)state;
    set_up(3);
    start(name_host("b"));
    pass(3 * KITH_SEC);
    cluster_power_off(s.w, 2);
    kith_time failed_us = s.w->now_us;

    expect_failure("c is down, so without b no majority");
    assert_true(s.w->now_us - failed_us < KITH_MIN);
    expect_reboots("000");
    cluster_free(s.w);
}

static void test_a_failed_command_stops_the_round_and_frees_the_host(void **state)
{
    (void)state;
    set_up(3);
    s.refuses = 1;
    start((struct start_reboot){.all = true});
    expect_failure("b cannot reboot: access denied");
    assert_true(is_reported());
    deploy(world_spec("web", 3, NULL));
    assert_int_equal(world_running_on(s.w, 1, "web"), 1);

    s.refuses = NOBODY;
    start(name_host("b"));
    expect_success();
    assert_false(is_reported());
    cluster_free(s.w);
}

static void test_a_cancelled_round_reboots_no_further_host(void **state)
{
    (void)state;
    set_up(3);
    start((struct start_reboot){.all = true});
    pass(3 * KITH_SEC);
    assert_non_null(
        world_question(s.w, 2, WIRE_CANCEL_OPERATION, &(struct cancel_operation){s.round}));
    assert_true(await_end()->cancelled);
    pass(5 * SETTLE);
    expect_reboots("000");
    assert_false(is_reported());
    cluster_free(s.w);
}

/* shut_down() fails if two hosts are away at once. */
static void test_two_rounds_that_begin_together_become_one(void **state)
{
    (void)state;
    set_up(3);
    s.w->nodes[0].cut_from[2] = s.w->nodes[2].cut_from[0] = true;
    s.w->nodes[1].cut_from[2] = s.w->nodes[2].cut_from[1] = true;
    start(name_host("b"));
    struct ulid first = s.round;

    assert_non_null(try_start(2, name_host("a")));
    cluster_heal(s.w);
    expect_failure("another round");
    s.round = first;
    expect_success();
    expect_reboots("010");
    cluster_free(s.w);
}

/* A daemon restarts, crashes or is cut off at a random moment. The round may stop, but never reboots a host twice. */
static void test_random_faults_never_take_two_hosts_away(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 12; seed++) {
        struct rng rng;

        rng_seed(&rng, seed);
        set_up(3);
        deploy(world_spec("web", 2, NULL));
        deploy(cluster_spec(s.w, "db", "a", 1, /* manual= */ false));
        start((struct start_reboot){.all = true});
        pass((kith_time)rng_below(&rng, 1200) * TICK);
        unsigned victim = (unsigned)rng_below(&rng, 3);

        if (s.w->nodes[victim].up && seed % 2)
            world_restart(s.w, victim);
        else
            cluster_isolate(s.w, victim);
        pass((kith_time)rng_below(&rng, 900) * TICK);
        cluster_heal(s.w);
        bool has_succeeded = await_end()->state == OPERATION_STATE_SUCCEEDED;

        pass(5 * SETTLE);
        for (unsigned k = 0; k < 3; k++)
            assert_in_range(s.reboots[k], has_succeeded, 1);
        assert_int_equal(is_reported(), !has_succeeded);
        assert_int_equal(world_running(s.w, "web"), 2);
        assert_int_equal(world_running(s.w, "db"), 1);
        cluster_free(s.w);
    }
}

/* ---- the window ---- */

#define WORLD_BEGINS_MS INT64_C(1700000000000) /* Tuesday, 22:13:20 UTC */
#define HALF_PAST_MS    (WORLD_BEGINS_MS + 1000000)

static bool put_window(const char *cron, uint32_t length_ms)
{
    return world_question(
        s.w, 0, WIRE_PUT_REBOOT_WINDOW,
        &(struct put_reboot_window){.cron = bytes_str(cron), .length_ms = length_ms});
}

static void need_reboots(void)
{
    for (unsigned k = 0; k < s.w->nodes_n; k++) {
        s.w->nodes[k].needs_reboot = true;
        world_revive(s.w, k);
    }
}

static void pass_until(int64_t at_ms)
{
    pass(at_ms * KITH_MS - s.w->now_us);
}

static unsigned count_reboots(void)
{
    return s.reboots[0] + s.reboots[1] + s.reboots[2];
}

static void test_a_window_includes_its_start_and_not_its_end(void **state)
{
    (void)state;
    const struct reboot_window window = {.cron = bytes_str("30 22 * * *"), .length_ms = 60000};

    assert_int_equal(reboot_window_find_start_ms(&window, WORLD_BEGINS_MS), HALF_PAST_MS);
    assert_int_equal(reboot_window_find_start_ms(&window, HALF_PAST_MS), HALF_PAST_MS);
    assert_int_equal(reboot_window_find_start_ms(&window, HALF_PAST_MS + 59999), HALF_PAST_MS);
    assert_int_equal(reboot_window_find_start_ms(&window, HALF_PAST_MS + 60000),
                     HALF_PAST_MS + 86400000);
}

static void test_bad_windows_are_refused(void **state)
{
    (void)state;
    set_up(3);
    assert_false(put_window("sunday", 0));
    assert_true(world_refused(s.w, "crontab"));
    assert_false(put_window("0 0 30 2 *", 0));
    assert_false(put_window("0 3 * * *", 1000));
    deploy(cluster_spec(s.w, "db", "a", 0, /* manual= */ false));
    assert_false(put_window("0 3 * * *", 0));
    assert_true(world_refused(s.w, "this would be down: db"));
    assert_true(put_window("", 0));
    cluster_free(s.w);
}

static void test_hosts_reboot_only_within_the_window(void **state)
{
    (void)state;
    set_up(3);
    assert_true(put_window("30,40 22 * * *", 70000));
    need_reboots();
    pass_until(HALF_PAST_MS);
    expect_reboots("000");
    pass_until(HALF_PAST_MS + 590000);
    assert_in_range(count_reboots(), 1, 2);
    assert_true(put_window("40 22 * * *", 600000));
    pass_until(HALF_PAST_MS + 1200000);
    expect_reboots("111");
    assert_false(is_reported());
    cluster_free(s.w);
}

static void test_a_window_does_not_repeat_a_failed_round(void **state)
{
    (void)state;
    set_up(3);
    assert_true(put_window("15 22 * * *", 600000));
    s.w->nodes[2].kernel = 0;
    need_reboots();
    pass(8 * KITH_MIN);
    expect_reboots("000");
    assert_true(is_reported());
    assert_int_equal(
        operation_rows_list(s.w->nodes[0].state, /* open_only= */ false, &s.w->kept).count, 1);
    cluster_free(s.w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_each_host_reboots_once_and_nothing_is_down),
        cmocka_unit_test(test_only_hosts_that_need_it_reboot_by_default),
        cmocka_unit_test(test_impossible_rounds_are_refused),
        cmocka_unit_test(test_downtime_is_named_and_needs_consent),
        cmocka_unit_test(test_consent_does_not_cover_a_later_service),
        cmocka_unit_test(test_small_clusters),
        cmocka_unit_test(test_a_host_that_stays_away_stops_the_round),
        cmocka_unit_test(test_the_majority_is_kept),
        cmocka_unit_test(test_a_plan_names_the_missing_majority_first),
        cmocka_unit_test(test_a_fault_during_the_hand_over_frees_the_host_soon),
        cmocka_unit_test(test_a_failed_command_stops_the_round_and_frees_the_host),
        cmocka_unit_test(test_a_cancelled_round_reboots_no_further_host),
        cmocka_unit_test(test_two_rounds_that_begin_together_become_one),
        cmocka_unit_test(test_random_faults_never_take_two_hosts_away),
        cmocka_unit_test(test_a_window_includes_its_start_and_not_its_end),
        cmocka_unit_test(test_bad_windows_are_refused),
        cmocka_unit_test(test_hosts_reboot_only_within_the_window),
        cmocka_unit_test(test_a_window_does_not_repeat_a_failed_round),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
