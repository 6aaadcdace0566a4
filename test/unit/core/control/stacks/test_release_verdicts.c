/* What the assessment of services makes of a release, and what the release says that it has changed. */
#include "core/control/alerts/alert_inputs.h"
#include "core/control/placement/assessment.h"

#include "shop.h"

#define SHOP(...) ((struct shop){__VA_ARGS__})

static const struct release_info *newest(struct world *w)
{
    const struct release_list *all = world_question(
        w, !w->nodes[0].up, WIRE_GET_RELEASES, &(struct get_releases){.stack = bytes_str("shop")});

    return all->releases;
}

static const struct stack_service *first_service(struct world *w)
{
    const struct stack_list *all =
        world_question(w, 0, WIRE_GET_STACKS, &(struct get_stacks){bytes_str("shop")});

    return all->stacks->services;
}

static void expect_release(struct world *w, enum release_stage stage, enum blocker blocker)
{
    assert_string_equal(release_stage_name(newest(w)->stage), release_stage_name(stage));
    assert_string_equal(blocker_name(newest(w)->blocker), blocker_name(blocker));
}

static bool alerts_of_crashes(struct world *w)
{
    struct turn t = world_begin(w->nodes);
    bool found = false;
    uint32_t count;
    const struct metric_value *all = alert_inputs_collect(
        &(struct alert_inputs){0}, &w->nodes->control->context, &t, &w->kept, &count);

    for (uint32_t k = 0; k < count; k++)
        found |= bytes_equal_str(all[k].series, "service/shop-app/crash_loop");
    world_finish(w->nodes, &t);
    return found;
}

/* `mode` is that of struct process. */
static struct service_spec app(struct world *w, unsigned version, const char *mode, bool has_check)
{
    struct service_spec spec = shop_spec(w, "app", version, false);
    struct pair *env = arena_array(&w->kept, 2, sizeof(*env));

    env[0] = (struct pair){bytes_str("MODE"), bytes_str(mode)};
    env[1] = spec.env[1];
    spec.env = env;
    spec.min_up_ms = 1000;
    if (!has_check)
        spec.check = (struct check_spec){0};
    return spec;
}

static struct service_spec database(struct world *w, unsigned version, const char *mode)
{
    struct service_spec spec = app(w, version, mode, false);

    spec.container.image = bytes_str(arena_printf(&w->kept, "mongo:%u", version));
    shop_mount(w, &spec, "shop_rows");
    return spec;
}

static void deploy_with(struct world *w, struct service_spec spec, struct bundle bundle)
{
    struct deployment deployment = {.stack = bytes_str("shop"), .bundles = &bundle, .bundles_n = 1};

    ask(w, 0, WIRE_APPLY, &(struct apply){.specs = &spec, .specs_n = 1, .deployment = &deployment});
    accepted(w, "");
}

static void deploy_for(struct world *w, struct service_spec spec, kith_time duration_us)
{
    deploy_with(w, spec, (struct bundle){0});
    world_pass(w, duration_us);
}

static void exit_repeatedly(struct world *w, unsigned times, int status)
{
    for (unsigned k = 0; k < times; k++) {
        world_until(w, world_running(w, "shop-app"), SOON);
        world_pass(w, 4 * KITH_SEC);
        end_processes(w, "shop-app", status);
        world_pass(w, 10 * LATENCY);
    }
    world_pass(w, 2 * KITH_SEC);
}

static void deploy_beside_app(struct world *w, struct service_spec spec, unsigned side_version,
                              bool is_partial)
{
    struct service_spec specs[] = {shop_spec(w, "side", side_version, false), spec};
    uint32_t n = is_partial ? 1 : 2;
    struct deployment deployment = {.stack = bytes_str("shop"),
                                    .bundles = arena_array(&w->kept, n, sizeof(struct bundle)),
                                    .bundles_n = n};

    ask(w, 0, WIRE_APPLY, &(struct apply){.specs = specs, .specs_n = n, .deployment = &deployment});
    accepted(w, "");
    world_pass(w, SOON);
}

static void a_later_release_does_not_prevent_the_rollback_of_a_crash_loop(void **state)
{
    (void)state;
    for (int is_partial = 0; is_partial <= 1; is_partial++) {
        struct world *w = world_new(3);

        deploy_beside_app(w, app(w, 1, "good", true), 1, /* is_partial= */ false);
        deploy_beside_app(w, app(w, 2, "good", true), 1, /* is_partial= */ false);
        deploy_beside_app(w, app(w, 2, "good", true), 2, is_partial);
        exit_repeatedly(w, 8, 62);
        assert_false(runs(w, "shop-app", 1));
        exit_repeatedly(w, 1, 62);
        world_until(w, runs(w, "shop-app", 1) && !runs(w, "shop-app", 2), SOON);
        world_pass(w, KITH_MIN);
        expect_release(w, RELEASE_STAGE_LIVE, BLOCKER_NONE);
        assert_true(runs(w, "shop-app", 1) && runs(w, "shop-side", 2));
        assert_int_equal(first_service(w)->blocker, BLOCKER_ROLLED_BACK);
        world_free(w);
    }
}

static void a_later_release_does_not_get_a_database_downgraded(void **state)
{
    (void)state;
    struct world *w = world_new(3);

    deploy_beside_app(w, database(w, 1, "good"), 1, /* is_partial= */ false);
    deploy_beside_app(w, database(w, 2, "good"), 1, /* is_partial= */ false);
    deploy_beside_app(w, database(w, 2, "good"), 2, /* is_partial= */ false);
    exit_repeatedly(w, 9, 62);
    world_until(w, runs(w, "shop-app", 2), KITH_MIN);
    assert_false(runs(w, "shop-app", 1));
    world_free(w);
}

static void crashes_fail_a_live_release_with_or_without_a_check(void **state)
{
    (void)state;
    for (int has_check = 0; has_check <= 1; has_check++) {
        struct world *w = world_new(3);

        deploy_for(w, app(w, 1, "good", has_check), SOON);
        deploy_for(w, app(w, 2, "good", has_check), SOON);
        exit_repeatedly(w, 8, 62);
        expect_release(w, RELEASE_STAGE_LIVE, BLOCKER_NONE);
        assert_int_equal(first_service(w)->blocker, BLOCKER_RESTARTING);
        exit_repeatedly(w, 1, 62);
        expect_release(w, RELEASE_STAGE_FAILED, BLOCKER_CRASH_LOOP);
        assert_has(newest(w)->failure, "exited with status 62");
        world_until(w, runs(w, "shop-app", 1) && !runs(w, "shop-app", 2), SOON);
        world_free(w);
    }
}

static void later_crashes_alert_until_a_process_stays_up(void **state)
{
    (void)state;
    struct world *w = world_new(1);

    deploy_for(w, app(w, 1, "good", false), ROLLBACK_DEFAULT_TIMEOUT + SOON);
    exit_repeatedly(w, 9, 1);
    assert_true(world_running(w, "shop-app") && alerts_of_crashes(w));
    assert_has(first_service(w)->state, "failed");
    expect_release(w, RELEASE_STAGE_LIVE, BLOCKER_NONE);
    world_pass(w, SOON);
    assert_false(alerts_of_crashes(w));
    assert_int_equal(first_service(w)->phase, PROGRESS_PHASE_COMPLETE);
    world_free(w);
}

static const struct service_info *listed_service(struct world *w)
{
    const struct services *all = world_question(w, 0, WIRE_GET_SERVICES, &(struct get_services){0});

    return all->services;
}

static void a_service_is_not_healthy_between_its_crashes(void **state)
{
    (void)state;
    struct world *w = world_new(1);

    deploy_for(w, app(w, 1, "good", false), SOON);
    exit_repeatedly(w, 2, 62);
    for (unsigned crashes = 3; crashes <= 10; crashes++) {
        exit_repeatedly(w, 1, 62);
        world_until(w, listed_service(w)->healthy == 1, SOON);
        assert_int_equal(listed_service(w)->condition, SERVICE_CONDITION_DEGRADED);
        assert_has(listed_service(w)->problem, "exited with status 62");
    }
    world_pass(w, SOON);
    assert_int_equal(listed_service(w)->condition, SERVICE_CONDITION_HEALTHY);
    assert_int_equal(listed_service(w)->problem.len, 0);
    world_free(w);
}

static void a_stack_that_keeps_crashing_is_no_release_to_return_to(void **state)
{
    (void)state;
    for (int recovers = 0; recovers <= 1; recovers++) {
        struct world *w = world_new(1);

        deploy_for(w, app(w, 1, "good", false), 0);
        exit_repeatedly(w, 9, 1);
        expect_release(w, RELEASE_STAGE_FAILED, BLOCKER_CRASH_LOOP);
        world_until(w, first_service(w)->ready == 1, SOON);
        world_pass(w, recovers ? SOON : 2 * KITH_SEC);
        deploy_for(w, app(w, 2, "good", false), 0);
        assert_int_equal(newest(w)->fallback, recovers ? 2 : 0);
        world_pass(w, SOON);
        expect_release(w, RELEASE_STAGE_LIVE, BLOCKER_NONE);
        world_free(w);
    }
}

static void a_service_that_serves_after_its_rollback_has_not_failed(void **state)
{
    (void)state;
    struct world *w = world_new(1);

    deploy_for(w, app(w, 1, "good", true), SOON);
    deploy_for(w, app(w, 2, "crash", true), 4 * SOON);
    expect_release(w, RELEASE_STAGE_FAILED, BLOCKER_ROLLED_BACK);
    assert_true(first_service(w)->settled);
    assert_int_equal(first_service(w)->phase, PROGRESS_PHASE_COMPLETE);
    assert_int_equal(first_service(w)->blocker, BLOCKER_ROLLED_BACK);
    assert_has(first_service(w)->failure, "rolled back");
    world_free(w);
}

static void status_0_is_no_crash(void **state)
{
    (void)state;
    struct world *w = world_new(1);

    deploy_for(w, app(w, 1, "good", false), 0);
    exit_repeatedly(w, 20, 0);
    expect_release(w, RELEASE_STAGE_LIVE, BLOCKER_NONE);
    assert_false(alerts_of_crashes(w));
    world_free(w);
}

static void crashes_before_a_deploy_do_not_count(void **state)
{
    (void)state;
    struct world *w = world_new(1);

    deploy_for(w, app(w, 1, "good", false), 0);
    exit_repeatedly(w, 12, 1);
    expect_release(w, RELEASE_STAGE_FAILED, BLOCKER_CRASH_LOOP);
    deploy_for(w, app(w, 1, "good", false), 0);
    assert_int_equal(first_service(w)->phase, PROGRESS_PHASE_PROGRESSING);
    exit_repeatedly(w, 2, 1);
    world_pass(w, SOON);
    expect_release(w, RELEASE_STAGE_LIVE, BLOCKER_NONE);
    world_free(w);
}

static void a_database_that_never_listens_is_never_live(void **state)
{
    (void)state;
    struct world *w = world_new(1);

    deploy_for(w, database(w, 7, "good"), SOON);
    deploy_for(w, database(w, 8, "closed"), 0);
    world_until(w, runs(w, "shop-app", 8), SOON);
    exit_repeatedly(w, 6, 62);
    expect_release(w, RELEASE_STAGE_ROLLING, BLOCKER_NONE);
    exit_repeatedly(w, 1, 62);
    expect_release(w, RELEASE_STAGE_FAILED, BLOCKER_ROLLED_BACK);
    world_until(w, runs(w, "shop-app", 7), SOON);
    /* A version that stays up may be meant to stop listening. */
    deploy_for(w, database(w, 9, "closed"), 2 * SOON);
    expect_release(w, RELEASE_STAGE_LIVE, BLOCKER_NONE);
    world_free(w);
}

static void crashes_revert_neither_an_upgraded_database_nor_a_paused_update(void **state)
{
    (void)state;
    for (int pauses = 0; pauses <= 1; pauses++) {
        struct world *w = world_new(1);

        for (unsigned version = 7; version <= 8; version++) {
            struct service_spec spec =
                pauses ? app(w, version, "good", false) : database(w, version, "good");

            spec.rollback_ms = pauses ? UINT32_MAX : 0;
            deploy_for(w, spec, SOON);
        }
        exit_repeatedly(w, 9, 1);
        expect_release(w, RELEASE_STAGE_FAILED, BLOCKER_CRASH_LOOP);
        assert_true(alerts_of_crashes(w));
        world_pass(w, SOON);
        assert_true(runs(w, "shop-app", 8));
        world_free(w);
    }
}

static void a_service_without_a_host_fails_the_whole_release(void **state)
{
    (void)state;
    struct world *w = world_new(3);

    shop_release(w, SHOP(.web = 1));
    shop_deploy(w, SHOP(.web = 2, .cache = 1, .unplaceable = true));
    world_pass(w, ASSESSMENT_TIMEOUT - 2 * KITH_SEC);
    expect_release(w, RELEASE_STAGE_ROLLING, BLOCKER_NONE);
    assert_int_equal(first_service(w)->phase, PROGRESS_PHASE_BLOCKED);
    world_pass(w, 4 * KITH_SEC);
    expect_release(w, RELEASE_STAGE_FAILED, BLOCKER_UNSCHEDULABLE);
    world_until(w, runs(w, "shop-web", 1) && !runs(w, "shop-web", 2), SOON);
    world_free(w);
}

static void a_new_site_must_listen_on_its_routed_port(void **state)
{
    (void)state;
    for (int opens = 0; opens <= 1; opens++) {
        struct world *w = world_new(1);
        struct service_spec spec = app(w, 1, "closed", false);
        struct route_spec route = {.names =
                                       &(struct ingress_name){.host = bytes_str("shop.example")},
                                   .names_n = 1,
                                   .compress = true};

        spec.mesh = (struct mesh_spec){
            .kind = MESH_KIND_HTTP, .port = spec.ports->name, .routes = &route, .routes_n = 1};
        deploy_for(w, spec, ROLLBACK_DEFAULT_TIMEOUT - SOON);
        expect_release(w, RELEASE_STAGE_ROLLING, BLOCKER_NONE);
        w->opened = opens;
        world_pass(w, 2 * SOON);
        expect_release(w, opens ? RELEASE_STAGE_LIVE : RELEASE_STAGE_FAILED,
                       opens ? BLOCKER_NONE : BLOCKER_NOT_LISTENING);
        world_free(w);
    }
}

static void a_maintenance_page_outlasts_the_outage_that_it_is_for(void **state)
{
    (void)state;
    static const struct {
        unsigned trait;
        bool changes_check;
        enum release_stage stage;
    } cases[] = {{TRAIT_SICK, false, RELEASE_STAGE_LIVE},
                 {TRAIT_CRASHES, false, RELEASE_STAGE_LIVE},
                 {TRAIT_SICK, true, RELEASE_STAGE_FAILED}};

    for (size_t k = 0; k < sizeof(cases) / sizeof(*cases); k++) {
        struct world *w = world_new(1);
        struct service_spec spec = app(w, 1, "good", true);
        struct route_spec route = {.names =
                                       &(struct ingress_name){.host = bytes_str("shop.example")},
                                   .names_n = 1,
                                   .compress = true};

        spec.mesh = (struct mesh_spec){
            .kind = MESH_KIND_HTTP, .port = spec.ports->name, .routes = &route, .routes_n = 1};
        deploy_for(w, spec, ROLLBACK_DEFAULT_TIMEOUT + SOON);
        world_trait(w, "shop-app", cases[k].trait);
        if (cases[k].trait == TRAIT_CRASHES)
            end_processes(w, "shop-app", 1);
        world_pass(w, 4 * SOON);
        route.maintenance.enabled = true;
        spec.check.interval_ms += cases[k].changes_check;
        deploy_for(w, spec, 4 * ROLLBACK_DEFAULT_TIMEOUT);
        assert_int_equal(newest(w)->stage, cases[k].stage);
        assert_int_equal(routes_at(w->nodes, "shop-app", &w->kept).spec.routes->maintenance.enabled,
                         cases[k].stage == RELEASE_STAGE_LIVE);
        world_free(w);
    }
}

static const char *list_changes(struct world *w)
{
    const struct release_info *r = newest(w);
    const char *text = "";

    for (const struct release_change *c = r->changes; c && c < r->changes + r->changes_n; c++) {
        for (uint32_t k = 0; k < c->changes_n; k++)
            text = arena_printf(&w->kept, "%s" BYTES_FMT " " BYTES_FMT "; ", text,
                                BYTES_ARG(c->service), BYTES_ARG(c->changes[k]));
    }
    return text;
}

static void a_release_lists_its_changes(void **state)
{
    (void)state;
    struct world *w = world_new(1);

    shop_release(w, SHOP(.web = 1, .db = 15, .worker = 1, .cache = 1));
    assert_string_equal(list_changes(w), "cache added; db added; web added; worker added; ");
    shop_release(w, SHOP(.web = 1, .db = 16, .worker = 1, .extra_workers = 1, .published = true));
    assert_string_equal(
        list_changes(w),
        "cache removed; db image postgres:15 -> postgres:16; db env; web publish; worker replicas 1 -> 2; ");
    world_free(w);
}

static void a_migration_is_compared_with_the_live_release(void **state)
{
    (void)state;
    for (unsigned version = 1; version <= 2; version++) {
        struct world *w = world_new(1);

        shop_release(w, SHOP(.web = 1, .migration = 1));
        shop_deploy(w, SHOP(.web = 1, .migration = 2));
        run_migration(w, 2, 1);
        shop_release(w, SHOP(.web = 1, .migration = version));
        assert_int_equal(strstr(list_changes(w), "migrate ") != NULL, version == 2);
        world_free(w);
    }
}

static void changes_beyond_the_size_of_the_list_are_counted(void **state)
{
    (void)state;
    enum { COUNT = 2000 };
    struct world *w = world_new(1);
    struct bundle_entry *env = arena_array(&w->kept, COUNT, sizeof(*env));

    for (unsigned k = 0; k < COUNT; k++)
        env[k] = (struct bundle_entry){bytes_str(arena_printf(&w->kept, "V%04u", k)),
                                       bytes_str("hidden")};
    deploy_for(w, app(w, 1, "good", false), SOON);
    deploy_with(w, app(w, 1, "good", false), (struct bundle){.env = env, .env_n = COUNT});
    const struct release_info *r = newest(w);

    assert_true(bytes_equal_str(r->changes->changes[0], "+$V0000"));
    assert_true(r->omitted_changes > 0);
    assert_int_equal(r->changes->changes_n + r->omitted_changes, COUNT);
    world_free(w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_later_release_does_not_prevent_the_rollback_of_a_crash_loop),
        cmocka_unit_test(a_later_release_does_not_get_a_database_downgraded),
        cmocka_unit_test(crashes_fail_a_live_release_with_or_without_a_check),
        cmocka_unit_test(later_crashes_alert_until_a_process_stays_up),
        cmocka_unit_test(a_service_is_not_healthy_between_its_crashes),
        cmocka_unit_test(a_stack_that_keeps_crashing_is_no_release_to_return_to),
        cmocka_unit_test(a_service_that_serves_after_its_rollback_has_not_failed),
        cmocka_unit_test(status_0_is_no_crash),
        cmocka_unit_test(crashes_before_a_deploy_do_not_count),
        cmocka_unit_test(a_database_that_never_listens_is_never_live),
        cmocka_unit_test(crashes_revert_neither_an_upgraded_database_nor_a_paused_update),
        cmocka_unit_test(a_service_without_a_host_fails_the_whole_release),
        cmocka_unit_test(a_new_site_must_listen_on_its_routed_port),
        cmocka_unit_test(a_maintenance_page_outlasts_the_outage_that_it_is_for),
        cmocka_unit_test(a_release_lists_its_changes),
        cmocka_unit_test(a_migration_is_compared_with_the_live_release),
        cmocka_unit_test(changes_beyond_the_size_of_the_list_are_counted),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
