#include "core/control/host/health_probes.h"

#include "core/wire/text.h"
#include "world.h"

#include <string.h>

#include "test.h"

#define SOON (10 * KITH_SEC)

static const struct check_spec startup = {.kind = CHECK_KIND_HTTP,
                                          .path = {(const uint8_t *)"/started", 8},
                                          .interval_ms = 1000,
                                          .failure_threshold = 30,
                                          .success_threshold = 1};
static const struct check_spec liveness = {.kind = CHECK_KIND_HTTP,
                                           .path = {(const uint8_t *)"/alive", 6},
                                           .interval_ms = 1000,
                                           .failure_threshold = 3,
                                           .success_threshold = 1};

static struct service_spec with_all_three(uint32_t count)
{
    struct service_spec spec = world_spec("web", count, NULL);

    spec.startup = &startup;
    spec.liveness = &liveness;
    spec.restart.max = 0;
    return spec;
}

static struct world *serving(struct service_spec spec)
{
    struct world *w = world_new(2);

    world_apply(w, 0, &spec, 1);
    world_until(w, world_healthy(w, 0, "web") == spec.count, SOON);
    world_pass(w, SOON);
    return w;
}

static const struct instance_row *first(struct world *w)
{
    return world_says(w, service_first_instance(world_service(w, 0, "web")));
}

/* Requests the report from the host that does not run the instance. */
static const struct health_report *report(struct world *w)
{
    return world_question(w, 1 - world_host_of(w, "web"), WIRE_GET_HEALTH,
                          &(struct get_health){.subject = bytes_str("web/0")});
}

static void test_nothing_else_is_checked_until_startup_has_passed(void **state)
{
    struct world *w = world_new(2);
    struct service_spec spec = with_all_three(1);

    (void)state;
    spec.restart.unhealthy_ms = 2000;
    w->bad_path = "/started";
    world_apply(w, 0, &spec, 1);
    world_pass(w, 2 * SOON);
    assert_true(first(w)->state == INSTANCE_STATE_STARTING && first(w)->restarts == 0);
    const struct health_report *r = report(w);

    assert_in_range(r->results_n, 15, 25);
    for (uint32_t k = 0; k < r->results_n; k++)
        assert_true(r->results[k].role == CHECK_ROLE_STARTUP && !r->results[k].ok);
    w->bad_path = NULL;
    world_until(w, world_healthy(w, 0, "web") == 1, SOON);
    w->bad_path = "/started"; /* it is not asked again, also not by the next daemon */
    world_restart(w, world_host_of(w, "web"));
    world_pass(w, 6 * SOON);
    assert_true(world_healthy(w, 0, "web") == 1 && first(w)->restarts == 0);
    world_free(w);
}

static void test_instance_that_never_passes_startup_is_restarted(void **state)
{
    struct world *w = world_new(2);
    struct service_spec spec = with_all_three(1);

    (void)state;
    spec.check.kind = CHECK_KIND_NONE;
    w->bad_path = "/started";
    world_apply(w, 0, &spec, 1);
    world_pass(w, 4 * SOON);
    assert_int_equal(first(w)->restarts, 1);
    assert_int_equal(
        world_events(w, 0, "instance-stopping", "failed its startup check (30 in a row)"), 1);
    assert_int_equal(world_events(w, 0, "instance-running", ""), 0);
    world_free(w);
}

static void test_readiness_failure_unlists_and_liveness_failure_restarts(void **state)
{
    struct world *w = serving(with_all_three(1));

    (void)state;
    w->bad_path = "/";
    world_pass(w, 6 * SOON);
    assert_true(first(w)->state == INSTANCE_STATE_UNHEALTHY && first(w)->restarts == 0);
    w->bad_path = "/alive";
    world_until(w, first(w)->restarts == 1, SOON);
    w->bad_path = NULL;
    world_pass(w, 6 * SOON);
    assert_true(first(w)->state == INSTANCE_STATE_RUNNING && first(w)->restarts == 1);
    for (unsigned node = 0; node < 2; node++) { /* one event for each change, on each host */
        assert_int_equal(world_events(w, node, "instance-unhealthy", ""), 1);
        assert_int_equal(world_events(w, node, "instance-stopping", "failed its liveness check"),
                         1);
        assert_int_equal(world_events(w, node, "instance-running", ""), 3);
    }
    world_free(w);
}

static void test_liveness_does_not_end_a_slow_start(void **state)
{
    struct world *w = world_new(2);
    struct service_spec spec = with_all_three(1);

    (void)state;
    spec.startup = NULL;
    world_trait(w, "web", TRAIT_SICK);
    world_apply(w, 0, &spec, 1);
    world_pass(w, 6 * SOON);
    assert_int_equal(first(w)->restarts, 0);
    world_free(w);
}

static void test_liveness_alone_counts_after_min_up(void **state)
{
    struct world *w = world_new(2);
    struct service_spec spec = with_all_three(1);

    (void)state;
    spec.startup = NULL;
    spec.check.kind = CHECK_KIND_NONE;
    w->bad_path = "/alive";
    world_apply(w, 0, &spec, 1);
    world_pass(w, 6 * KITH_SEC);
    assert_true(first(w)->restarts == 0 && first(w)->below_min_up);
    world_until(w, first(w)->restarts == 1, SOON);
    world_free(w);
}

static void test_bad_liveness_check_hits_one_instance_and_rolls_back(void **state)
{
    struct service_spec spec = with_all_three(3);
    struct world *w = serving(spec);
    struct check_spec wrong = liveness;

    (void)state;
    wrong.path = bytes_str("/missing");
    spec.liveness = &wrong;
    spec.rollback_ms = 30000;
    world_apply(w, 0, &spec, 1);
    for (kith_time until_us = w->now_us + 6 * SOON; w->now_us < until_us; world_step(w))
        assert_true(world_healthy(w, 0, "web") >= 2);
    assert_int_equal(world_events(w, 0, "service-back", ""), 1);
    assert_int_equal(world_healthy(w, 0, "web"), 3);
    world_free(w);
}

static void flap_on(struct world *w, unsigned node, unsigned times)
{
    for (unsigned k = 0; k < times; k++) {
        world_sick(w, node, "web", true);
        world_pass(w, 5 * KITH_SEC);
        world_sick(w, node, "web", false);
        world_pass(w, 5 * KITH_SEC);
    }
}

static void test_flapping_instance_is_unlisted_until_stable(void **state)
{
    struct world *w = serving(world_spec("web", 2, NULL));

    (void)state;
    flap_on(w, 1, 20);
    assert_int_equal(world_events(w, 0, "instance-unhealthy", ""), FLAP_THRESHOLD);
    assert_int_equal(world_events(w, 0, "instance-unhealthy", "flapping"), 1);
    world_pass(w, 3 * SOON);
    assert_int_equal(world_healthy(w, 0, "web"), 1);
    world_until(w, world_healthy(w, 0, "web") == 2, 2 * SOON);
    world_pass(w, 3 * SOON);
    flap_on(w, 1, 1); /* all is forgotten */
    assert_int_equal(world_healthy(w, 0, "web"), 2);
    world_free(w);
}

static void test_last_instance_stays_listed_while_flapping(void **state)
{
    struct world *w = serving(world_spec("web", 2, NULL));

    (void)state;
    flap_on(w, 1, 6);
    assert_int_equal(world_healthy(w, 0, "web"), 1);
    world_sick(w, 0, "web", true);
    world_pass(w, 4 * KITH_SEC);
    assert_int_equal(world_healthy(w, 0, "web"), 1);
    assert_int_equal(world_events(w, 0, "instance-running", "no other instance is serving"), 1);
    world_free(w);
}

static void test_host_keeps_recent_results_and_uptime(void **state)
{
    struct world *w = serving(world_spec("web", 1, NULL));

    (void)state;
    world_pass(w, 10 * KITH_MIN);
    w->bad_path = "/";
    world_until(w, world_healthy(w, 0, "web") == 0, SOON);
    world_pass(w, KITH_MIN);
    const struct health_report *r = report(w);
    kith_time least_ms = KITH_NEVER, most_ms = 0;

    assert_int_equal(r->results_n, 100);
    assert_true(!r->results[0].ok && bytes_equal_str(r->results[0].output, "GET / -> 503"));
    assert_true(r->results[99].ok && bytes_equal_str(r->results[99].output, "GET / -> 200"));
    for (uint32_t k = 1; k < r->results_n; k++) {
        kith_time gap_ms = r->results[k - 1].at_ms - r->results[k].at_ms;

        least_ms = kith_time_min(least_ms, gap_ms);
        most_ms = gap_ms > most_ms ? gap_ms : most_ms;
    }
    assert_in_range(least_ms, 900, 930); /* jitter */
    assert_in_range(most_ms, 1070, 1102);
    assert_int_equal(r->uptime[0].observed_ms, 300000);
    assert_in_range(r->uptime[0].ready_ms, 239990, 240000);
    assert_in_range(r->uptime[1].observed_ms - r->uptime[1].ready_ms, 60000, 60010);
    assert_in_range(r->uptime[1].observed_ms, 670000, 680000);
    world_free(w);
}

static void test_outputs_are_kept_as_text_and_cut_short(void **state)
{
    struct check_log log = {0};
    struct arena mem = {0};
    char text[1000];

    (void)state;
    for (unsigned k = 0; k < 250; k++) {
        memset(text, k % 2 ? 0xff : 'x', sizeof(text));
        text[0] = (char)('0' + k % 10);
        check_log_add(&log, &(struct check_record){
                                .at_ms = k, .output = bytes_of(text, k % 7 ? sizeof(text) : 0)});
    }
    const struct check_record *all = check_log_read(&log, &mem);

    for (unsigned back = 0; back < CHECK_LOG_CAPACITY; back++) {
        unsigned k = 249 - back;

        assert_int_equal(all[back].at_ms, k);
        assert_true(wire_text_ok(all[back].output) &&
                    all[back].output.len <= CHECK_RECORD_OUTPUT_MAX);
        assert_true(k % 7 ? all[back].output.data[0] == '0' + k % 10 : !all[back].output.len);
    }
    check_log_deinit(&log);
    arena_deinit(&mem);
}

/* Compares with a count of every second, also after old outages are dropped. */
static void test_uptime_is_exact_for_what_it_has_observed(void **state)
{
    static bool ready[4000];
    struct uptime u = {0};
    struct rng rng;

    (void)state;
    rng_seed(&rng, 1);
    for (kith_time now = 0; now < 4000; now++) {
        struct uptime_share share = uptime_of(&u, rng_between(&rng, 1, 3000), now);
        kith_time counted = 0;

        for (kith_time at = now - share.observed_us; at < now; at++)
            counted += ready[at];
        assert_int_equal(share.ready_us, counted);
        ready[now] = now > 5 && rng_below(&rng, 3);
        uptime_record(&u, ready[now], now);
    }
    assert_int_equal(u.count, UPTIME_OUTAGES);
    assert_in_range(uptime_of(&u, 3000, 4000).observed_us, 2 * UPTIME_OUTAGES, 2999);
    uptime_deinit(&u);
}

static struct service_spec compose_service(const char *mode)
{
    struct service_spec spec = world_mode("app-db", 1, mode);

    spec.stack = (struct stack_member){.name = bytes_str("app"), .service = bytes_str("db")};
    spec.container.image = bytes_str("db:1");
    spec.order = UPDATE_ORDER_STOP_FIRST;
    spec.check = (struct check_spec){.kind = CHECK_KIND_EXEC,
                                     .argv = spec.argv,
                                     .argv_n = 1,
                                     .interval_ms = 30000,
                                     .start_interval_ms = 500,
                                     .failure_threshold = 3,
                                     .success_threshold = 1};
    return spec;
}

/* Applies the version, and returns the seconds from its start until it is healthy. */
static kith_time time_start(struct world *w, struct service_spec spec)
{
    size_t from = world_log_end(w);

    world_apply(w, 0, &spec, 1);
    assert_true(world_done(w));
    world_until(w, world_logged(w, "start app-db", from), KITH_MIN);
    kith_time started_us = w->now_us;

    world_until(w, world_healthy(w, 0, "app-db") == 1, 2 * KITH_MIN);
    kith_time took_us = w->now_us - started_us;

    world_pass(w, SOON);
    return took_us / KITH_SEC;
}

static void test_compose_check_is_early_only_once_it_has_passed(void **state)
{
    struct world *w = world_new(3);

    (void)state;
    assert_int_equal(time_start(w, compose_service("first")), 30);
    assert_int_equal(time_start(w, compose_service("closed")), 30); /* it does not listen */
    assert_int_equal(time_start(w, compose_service("third")), 0);
    unsigned host = world_host_of(w, "app-db"), other = (host + 1) % 3;

    world_kill(w, host);
    world_until(w, world_running(w, "app-db") == 1, KITH_MIN);
    world_pass(w, KITH_SEC);
    assert_int_equal(world_healthy(w, other, "app-db"), 1);
    world_free(w);
}

static void test_compose_check_waits_while_data_may_be_initialised(void **state)
{
    struct world *w = world_new(1);
    struct service_spec spec = compose_service("first");
    struct mount_spec mount = {
        .kind = MOUNT_KIND_SLOT, .target = bytes_str("/data"), .volume = bytes_str("data")};

    (void)state;
    spec.data = DATA_KIND_PERSISTENT;
    spec.check.start_period_ms = 60000;
    assert_int_equal(time_start(w, spec), 5);
    spec.container.mounts = &mount;
    spec.container.mounts_n = 1;
    assert_int_equal(time_start(w, spec), 5);
    spec.container.workdir = bytes_str("/data");
    assert_int_equal(time_start(w, spec), 0);
    spec.container.image = bytes_str("db:2");
    spec.check.start_period_ms = 0;
    spec.check.interval_ms = 3600000;
    spec.rollback_ms = 20000; /* counts from the first check */
    assert_int_equal(time_start(w, spec), 60);
    world_free(w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_nothing_else_is_checked_until_startup_has_passed),
        cmocka_unit_test(test_instance_that_never_passes_startup_is_restarted),
        cmocka_unit_test(test_readiness_failure_unlists_and_liveness_failure_restarts),
        cmocka_unit_test(test_liveness_does_not_end_a_slow_start),
        cmocka_unit_test(test_liveness_alone_counts_after_min_up),
        cmocka_unit_test(test_bad_liveness_check_hits_one_instance_and_rolls_back),
        cmocka_unit_test(test_flapping_instance_is_unlisted_until_stable),
        cmocka_unit_test(test_last_instance_stays_listed_while_flapping),
        cmocka_unit_test(test_host_keeps_recent_results_and_uptime),
        cmocka_unit_test(test_outputs_are_kept_as_text_and_cut_short),
        cmocka_unit_test(test_uptime_is_exact_for_what_it_has_observed),
        cmocka_unit_test(test_compose_check_is_early_only_once_it_has_passed),
        cmocka_unit_test(test_compose_check_waits_while_data_may_be_initialised),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
