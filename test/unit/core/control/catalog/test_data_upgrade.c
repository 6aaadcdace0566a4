/* What the daemon tells a database about its data, and how releases and rollbacks treat an upgrade. */
#include "core/control/catalog/data_upgrade.h"

#include "core/control/catalog/versions.h"

#include "../stacks/app_stack.h"

/* Stands in for kith-run. */
static struct runner {
    bool refuses;                   /* probes */
    bool holds;                     /* starts that convert data */
    struct effect held;             /* the last of those */
    struct upgrade_options started; /* of the last start of the database */
    unsigned starts;
    const char *data; /* further entries of the database */
} runner;

static void respond(struct node *n, struct event event)
{
    world_later(n->world, n->index, LATENCY,
                (struct pending){.kind = PENDING_EVENT, .event = event});
}

static bool intercept(struct node *n, const struct effect *e)
{
    struct arena *mem = &n->world->kept;

    if (e->kind == EFFECT_MOVE_DATA && e->move_data.probe.len && runner.refuses) {
        respond(n, (struct event){.kind = EVENT_DATA_MOVED,
                                  .data_moved = {.number = e->move_data.number,
                                                 .why = bytes_str("use the flag"),
                                                 .is_refused = true}});
        return true;
    }
    if (e->kind != EFFECT_START || !bytes_equal_str(e->start.upgrade.service, "db"))
        return false;
    runner.starts++;
    wire_copy(mem, &upgrade_options_struct, &runner.started, &e->start.upgrade);
    if (!runner.holds || runner.started.action != DATA_UPGRADE_CONVERT)
        return false;
    runner.held = (struct effect){.kind = EFFECT_START,
                                  .start = {.instance = e->start.instance,
                                            .service = arena_bytes(mem, e->start.service),
                                            .slot = arena_bytes(mem, e->start.slot)}};
    respond(n, (struct event){.kind = EVENT_STARTED,
                              .started = {.instance = e->start.instance,
                                          .why = bytes_str("upgrades its data"),
                                          .pulling = true}});
    return true;
}

/* `mode` is that of the site's process. The database is built, so a failed release would normally take it back. */
static void deploy(struct world *w, unsigned version, const char *upgrades, const char *mode)
{
    struct app app = {0};
    struct bundle bundles[2] = {0};
    struct rollback_policy policies[2] = {{.built = true}};
    struct bytes name = bytes_str(upgrades);

    app_add(w, &app, "db",
            arena_printf(&w->kept, "%s run: {image: 'pg:%u'}, mounts: [{volume: rows, at: /data}]",
                         runner.data, version));
    app_add(w, &app, "web",
            arena_printf(&w->kept, "run: {image: web}, env: {MODE: %s}, min_up: 20s", mode));
    assert_null(app.error);
    ask(w, 0, WIRE_APPLY,
        &(struct apply){.specs = app.specs,
                        .specs_n = app.count,
                        .upgrade_data = &name,
                        .upgrade_data_n = name.len > 0,
                        .deployment = &(struct deployment){.stack = bytes_str("app"),
                                                           .bundles = bundles,
                                                           .bundles_n = 2,
                                                           .policies = policies,
                                                           .policies_n = 2}});
}

static struct world *start_version_15(void)
{
    struct world *w = cluster_new(1);

    runner = (struct runner){.data = ""};
    w->on_effect = intercept;
    deploy(w, 15, "", "ok");
    world_until(w, app_stage(w) == RELEASE_STAGE_LIVE, KITH_MIN);
    return w;
}

static void expect_image(struct world *w, const char *image)
{
    const struct service_spec *spec =
        target_spec(&w->nodes->control->context.catalog, world_service(w, 0, "app-db"));

    assert_string_equal(arena_str(&w->kept, spec->container.image), image);
    assert_int_equal(world_healthy(w, 0, "app-db"), 1);
}

static void a_refusal_fails_the_release_at_once(void **state)
{
    (void)state;
    struct world *w = start_version_15();

    runner.refuses = true;
    deploy(w, 18, "", "ok");
    world_until(w, app_stage(w) == RELEASE_STAGE_FAILED, 2 * KITH_SEC);
    world_pass(w, APP_SETTLE);
    expect_image(w, "pg:15");
    assert_int_equal(runner.starts, 1);
    deploy(w, 18, "cache", "ok");
    assert_true(world_refused(w, "not among the services"));
    world_free(w);
}

static void a_refused_version_converts_no_volume(void **state)
{
    (void)state;
    struct world *w = start_version_15();

    runner.refuses = true;
    runner.data = "data: {sync: postgres},";
    deploy(w, 18, "", "ok");
    world_pass(w, APP_SETTLE);
    assert_int_equal(app_stage(w), RELEASE_STAGE_FAILED);
    assert_int_equal(runner.starts, 1);
    assert_null(
        target_spec(&w->nodes->control->context.catalog, world_service(w, 0, "app-db"))->copies);
    world_free(w);
}

static void an_upgrade_has_no_deadline(void **state)
{
    (void)state;
    struct world *w = start_version_15();

    runner.holds = true;
    deploy(w, 18, "db", "ok");
    world_pass(w, 25 * KITH_MIN);
    assert_int_equal(app_stage(w), RELEASE_STAGE_ROLLING);
    assert_true(bytes_equal_str(runner.started.image, "pg:15"));
    w->on_effect = NULL;
    shell_do(w->nodes, &runner.held);
    world_pass(w, APP_SETTLE);
    assert_int_equal(app_stage(w), RELEASE_STAGE_LIVE);
    expect_image(w, "pg:18");
    world_free(w);
}

static void only_a_failed_upgrade_lets_retained_data_return(void **state)
{
    (void)state;
    struct world *w = start_version_15();
    struct ulid service = world_service(w, 0, "app-db")->id,
                first = world_service(w, 0, "app-db")->row.spec;

    runner.holds = true;
    deploy(w, 17, "db", "ok");
    world_until(w, runner.starts == 2, KITH_MIN);
    assert_false(runner.started.follows_failure);
    respond(w->nodes, (struct event){.kind = EVENT_STARTED,
                                     .started = {.instance = runner.held.start.instance,
                                                 .why = bytes_str("no such extension")}});
    world_pass(w, APP_SETTLE);
    expect_image(w, "pg:15");
    assert_true(runner.started.follows_failure);

    runner.holds = false;
    deploy(w, 18, "app-db", "ok");
    world_pass(w, APP_SETTLE);
    assert_true(bytes_equal_str(runner.started.image, "pg:15"));
    assert_false(
        data_upgrade_make_options(w->nodes->state, &service, &first,
                                  version_spec(w->nodes->state, &service, &first, &w->kept),
                                  /* has_worked= */ false, &w->kept)
            .follows_failure);
    deploy(w, 15, "", "ok");
    world_pass(w, APP_SETTLE);
    assert_false(runner.started.follows_failure || runner.started.action);
    world_free(w);
}

static void another_failure_leaves_the_database_upgraded(void **state)
{
    (void)state;
    struct world *w = start_version_15();

    deploy(w, 18, "db", "crash");
    world_until(w, app_stage(w) == RELEASE_STAGE_FAILED, 10 * KITH_MIN);
    world_pass(w, APP_SETTLE);
    expect_image(w, "pg:18");
    assert_int_equal(runner.starts, 2);

    runner.data = "env: {TUNED: 'yes'},";
    deploy(w, 18, "", "crash");
    world_pass(w, 10 * KITH_MIN);
    assert_int_equal(app_stage(w), RELEASE_STAGE_FAILED);
    expect_image(w, "pg:18");
    assert_false(runner.started.follows_failure);
    world_free(w);
}

static void a_rollback_with_data_needs_no_snapshot_after_an_upgrade(void **state)
{
    (void)state;
    struct world *w = start_version_15();
    struct change rollback = {
        .kind = COMMAND_KIND_ROLLBACK, .service = bytes_str("app-db"), .with_data = true};

    deploy(w, 16, "", "ok");
    world_pass(w, APP_SETTLE);
    ask(w, 0, WIRE_CHANGE, &rollback);
    assert_true(world_refused(w, "no volume with snapshots"));
    deploy(w, 18, "db", "ok");
    world_pass(w, APP_SETTLE);
    ask(w, 0, WIRE_CHANGE, &rollback);
    world_pass(w, APP_SETTLE);
    expect_image(w, "pg:16");
    assert_int_equal(runner.started.action, DATA_UPGRADE_RESTORE);
    world_change(w, 0, COMMAND_KIND_RESTART, "app-db", /* count= */ 0, /* cascade= */ false);
    world_pass(w, APP_SETTLE);
    assert_false(runner.started.action || runner.started.follows_failure);

    world_change(w, 0, COMMAND_KIND_STOP, "app-db", /* count= */ 0, /* cascade= */ false);
    world_pass(w, APP_SETTLE);
    world_crash(w, 0);
    world_restart(w, 0);
    world_pass(w, APP_SETTLE);
    world_change(w, 0, COMMAND_KIND_START, "app-db", /* count= */ 0, /* cascade= */ false);
    world_pass(w, APP_SETTLE);
    expect_image(w, "pg:16");
    assert_int_equal(runner.started.action, DATA_UPGRADE_NONE);
    world_free(w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_refusal_fails_the_release_at_once),
        cmocka_unit_test(a_refused_version_converts_no_volume),
        cmocka_unit_test(an_upgrade_has_no_deadline),
        cmocka_unit_test(only_a_failed_upgrade_lets_retained_data_return),
        cmocka_unit_test(another_failure_leaves_the_database_upgraded),
        cmocka_unit_test(a_rollback_with_data_needs_no_snapshot_after_an_upgrade),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
