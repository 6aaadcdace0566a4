#include "core/control/alerts/alert_inputs.h"
#include "core/control/catalog/stack_holds.h"
#include "core/control/endpoints/discovery_mesh.h"
#include "core/control/stacks/stack_rows.h"
#include "core/wire/gen/source.h"
#include "core/wire/ingress_names.h"

#include "copy_cluster.h"
#include "shop.h"

#define SHOP(...) ((struct shop){__VA_ARGS__})
#define ROLL_BACK(w, ...)                                                                          \
    ask(w, 0, WIRE_ROLL_BACK_RELEASE,                                                              \
        &(struct roll_back_release){.stack = bytes_str("shop"), __VA_ARGS__})

static const struct release_list *list_releases(struct world *w)
{
    return world_question(w, !w->nodes[0].up, WIRE_GET_RELEASES,
                          &(struct get_releases){.stack = bytes_str("shop")});
}

/* Such as "2 failed, 1 live". */
static const char *history(struct world *w)
{
    const struct release_list *all = list_releases(w);
    const char *text = "";

    for (uint32_t k = 0; k < all->releases_n; k++)
        text = arena_printf(&w->kept, "%s%s" BYTES_FMT " " BYTES_FMT, text, k ? ", " : "",
                            BYTES_ARG(all->releases[k].name), BYTES_ARG(all->releases[k].state));
    return text;
}

static bool reports(struct world *w, const char *series)
{
    bool found = false;

    for (struct node *n = w->nodes; n < w->nodes + w->nodes_n; n++) {
        struct turn t = world_begin(n);
        uint32_t count;
        const struct metric_value *all = alert_inputs_collect(
            &(struct alert_inputs){0}, &n->control->context, &t, &w->kept, &count);

        for (uint32_t k = 0; k < count; k++)
            found |= bytes_equal_str(all[k].series, series);
        world_finish(n, &t);
    }
    return found;
}

static struct world *start(unsigned hosts, struct shop shop)
{
    struct world *w = world_new(hosts);

    shop_release(w, shop);
    assert_string_equal(history(w), "1 live");
    return w;
}

static void a_crash_reverts_every_service_and_alerts(void **state)
{
    (void)state;
    struct world *w = start(3, SHOP(.web = 1, .worker = 1));
    struct ulid id = shop_release(
        w, SHOP(.web = 2, .worker = 2, .extra_workers = 2, .cache = 2, .crashes = true));

    assert_string_equal(history(w), "2 failed, 1 live");
    assert_true(runs(w, "shop-web", 1) && runs(w, "shop-worker", 1));
    assert_int_equal(world_running(w, "shop-worker") + world_running(w, "shop-cache"), 1);
    assert_int_equal(state_of(w, 0, id), COMMAND_STATE_FAILED);
    assert_true(reports(w, "service/shop-web/release_failed"));
    shop_release(w, SHOP(.web = 3, .worker = 3, .cache = 2));
    shop_release(w, SHOP(.web = 3, .worker = 3, .cache = 2));
    assert_string_equal(history(w), "3 live, 2 failed, 1 replaced");
    assert_true(runs(w, "shop-cache", 2) && !reports(w, "service/shop-web/release_failed"));
    world_free(w);
}

static void failure_action_pause_reverts_nothing(void **state)
{
    (void)state;
    struct world *w = start(1, SHOP(.web = 1, .worker = 1));

    shop_release(w, SHOP(.web = 2, .worker = 2, .crashes = true, .pauses = true));
    world_pass(w, RELEASE_PROGRESS_DEADLINE);
    assert_string_equal(history(w), "2 failed, 1 live");
    assert_true(runs(w, "shop-worker", 2));
    world_free(w);
}

static void a_failed_migration_is_visible_to_clients_without_releases(void **state)
{
    (void)state;
    struct world *w = start(3, SHOP(.migration = 1, .web = 1));
    struct ulid id = shop_deploy(w, SHOP(.migration = 2, .web = 1));

    run_migration(w, 2, 1);
    const struct stack_list *all =
        world_question(w, 0, WIRE_GET_STACKS, &(struct get_stacks){bytes_str("shop")});

    assert_has(all->stacks->services[0].failure, "exited with status 1");
    assert_true(all->stacks->release_withdrawn);
    assert_int_equal(state_of(w, 0, id), COMMAND_STATE_FAILED);
    struct ulid restart = change(w, CHANGE(RESTART, "shop-web", ));

    world_until(w, state_of(w, 0, restart) == COMMAND_STATE_DONE, SOON);
    assert_int_equal(times_logged(w, "start shop-migrate"), 2);
    world_free(w);
}

static void a_rollback_of_the_migration_alone_fails_the_release(void **state)
{
    (void)state;
    struct world *w = start(3, SHOP(.migration = 1, .web = 1));

    shop_deploy(w, SHOP(.migration = 2, .web = 2));
    world_pass(w, SOON);
    change(w, CHANGE(ROLLBACK, "shop-migrate", ));
    world_pass(w, SOON);
    assert_string_equal(history(w), "2 failed, 1 live");
    assert_true(runs(w, "shop-web", 1));
    world_free(w);
}

static void a_renamed_service_serves_until_its_successor_is_due(void **state)
{
    (void)state;
    struct world *w = start(3, SHOP(.migration = 1, .web = 1, .worker = 1, .uploads = true));
    struct shop next = {.migration = 2, .web = 2, .worker = 1, .uploads = true, .renamed = true};

    shop_deploy(w, next);
    run_migration(w, 2, 1);
    assert_true(runs(w, "shop-web", 1) && times_logged(w, "start shop-web") == 1);
    next.crashes = true;
    shop_release(w, next);
    world_pass(w, 10 * KITH_MIN);
    assert_true(runs(w, "shop-web", 1) && !world_service(w, 0, "shop-site"));
    next.crashes = false;
    shop_release(w, next);
    assert_true(runs(w, "shop-site", 2) && !world_service(w, 0, "shop-web"));
    ROLL_BACK(w, );
    accepted(w, "rolls back to release 1, migrate does not run again");
    world_pass(w, SOON);
    assert_true(runs(w, "shop-web", 1) && !world_service(w, 0, "shop-site"));
    assert_string_equal(history(w), "5 live, 4 replaced, 3 failed, 2 failed, 1 replaced");
    world_free(w);
}

static void a_failed_release_does_not_undo_the_removal_of_its_orphan(void **state)
{
    (void)state;
    struct world *w = start(3, SHOP(.migration = 1, .web = 1, .cache = 1));

    shop_deploy(w, SHOP(.migration = 2, .web = 2));
    run_migration(w, 2, 1);
    change(w, CHANGE(RM, "shop-cache", ));
    world_pass(w, SOON);
    assert_null(world_service(w, 0, "shop-cache"));
    world_free(w);
}

static void a_database_is_downgraded_only_on_request(void **state)
{
    (void)state;
    struct world *w = start(3, SHOP(.db = 15, .web = 1));
    struct bytes keep[] = {bytes_str("db"), bytes_str("bd")};

    shop_release(w, SHOP(.db = 16, .web = 2, .crashes = true));
    assert_true(runs(w, "shop-db", 16) && runs(w, "shop-web", 1));
    assert_int_equal(list_releases(w)->releases[0].kept_n, 1);
    assert_int_equal(list_releases(w)->releases[1].drifted_n, 1);
    shop_release(w, SHOP(.db = 16, .web = 3));
    ROLL_BACK(w, .release = bytes_str("2"));
    assert_true(world_refused(w, "never succeeded"));
    ROLL_BACK(w, );
    assert_true(world_refused(w, "--keep db, or"));
    ROLL_BACK(w, .keep = keep, .keep_n = 2);
    assert_true(world_refused(w, "no service bd"));
    ROLL_BACK(w, .keep = keep, .keep_n = 1);
    world_pass(w, SOON);
    assert_true(runs(w, "shop-db", 16) && runs(w, "shop-web", 1));
    ROLL_BACK(w, .release = bytes_str("1"), .downgrade = true);
    world_until(w, runs(w, "shop-db", 15), SOON);
    world_free(w);
}

static void an_undo_skips_the_migration(void **state)
{
    (void)state;
    struct world *w = start(3, SHOP(.migration = 1, .web = 1));
    struct ulid id = shop_release(w, SHOP(.migration = 2, .web = 2));

    change(w, CHANGE(UNDO, "", .command = id));
    world_pass(w, SOON);
    assert_true(runs(w, "shop-web", 1));
    assert_int_equal(times_logged(w, "start shop-migrate"), 2);
    assert_string_equal(history(w), "3 live, 2 replaced, 1 replaced");
    world_free(w);
}

static void report_routes(struct world *w, unsigned node, bool loaded)
{
    struct mesh_info web = {.service = bytes_str("shop-web"),
                            .listening = true,
                            .loaded_version = loaded ? world_service(w, node, "shop-web")->row.spec
                                                     : (struct ulid){{0}}};
    struct turn t = world_begin(&w->nodes[node]);
    struct buf status = {0};

    mesh_status_encode(&status, &(struct mesh_status){.services = &web, .services_n = 1});
    control_on_mesh_status(w->nodes[node].control, &t, buf_bytes(&status));
    control_on_sample(w->nodes[node].control, &t);
    world_finish(&w->nodes[node], &t);
    buf_deinit(&status);
    world_pass(w, 3 * KITH_SEC);
}

static void expect_stale_hosts(struct world *w, bool live, bool dead)
{
    const struct stack_list *all =
        world_question(w, 0, WIRE_GET_STACKS, &(struct get_stacks){bytes_str("shop")});

    assert_int_equal(all->stacks->stale_ingress.len > 0, live);
    assert_int_equal(all->stacks->unreachable_ingress.len > 0, dead);
}

static void hosts_with_earlier_routes_are_named(void **state)
{
    struct world *w = start(3, SHOP(.web = 1, .routed = true));

    (void)state;
    for (unsigned node = 0; node < 3; node++) {
        report_routes(w, node, /* loaded= */ false);
        expect_stale_hosts(w, true, false);
        report_routes(w, node, /* loaded= */ true);
    }
    world_kill(w, 2);
    world_pass(w, SOON);
    expect_stale_hosts(w, false, false);
    shop_release(w, SHOP(.web = 2, .routed = true));
    expect_stale_hosts(w, true, true);
    report_routes(w, 0, /* loaded= */ true);
    report_routes(w, 1, /* loaded= */ true);
    expect_stale_hosts(w, false, true);
    world_free(w);
}

static void cancel_ends_a_migration_that_hangs(void **state)
{
    (void)state;
    struct world *w = start(3, SHOP(.migration = 1, .web = 1, .worker = 1));
    struct cancel_release cancel = {.stack = bytes_str("shop")};

    shop_deploy(w, SHOP(.migration = 2, .web = 2, .worker = 2));
    world_pass(w, SOON);
    shop_deploy(w, SHOP(.migration = 3, .web = 3, .worker = 2));
    world_pass(w, RELEASE_PROGRESS_DEADLINE + KITH_MIN);
    assert_string_equal(history(w), "3 migrating, 2 superseded, 1 live");
    assert_true(reports(w, "service/shop-migrate/migrating"));
    ask(w, 1, WIRE_CANCEL_RELEASE, &cancel);
    accepted(w, "returns to release 1");
    world_pass(w, SOON);
    assert_true(runs(w, "shop-web", 1) && runs(w, "shop-worker", 1) &&
                !world_running(w, "shop-migrate"));
    ask(w, 1, WIRE_CANCEL_RELEASE, &cancel);
    assert_true(world_refused(w, "no release is in progress"));
    world_free(w);
}

static void set_variable(struct world *w, unsigned host, const char *name, const char *value)
{
    ask(w, host, WIRE_CHANGE_VARIABLES,
        &(struct change_variables){
            .stack = bytes_str("shop"),
            .set = &(struct variable_value){bytes_str(name), bytes_str(value), true},
            .set_n = 1});
    world_pass(w, KITH_SEC);
}

/* Such as "A=1 B=2! ", where B has a conflict. */
static const char *list_variables(struct world *w, unsigned host)
{
    const struct variable_list *all =
        world_question(w, host, WIRE_GET_VARIABLES, &(struct get_variables){bytes_str("shop")});
    const char *text = "";

    for (uint32_t k = 0; k < all->variables_n; k++)
        text = arena_printf(&w->kept, "%s" BYTES_FMT "=" BYTES_FMT "%s ", text,
                            BYTES_ARG(all->variables[k].name), BYTES_ARG(all->variables[k].value),
                            all->variables[k].conflict ? "!" : "");
    return text;
}

static void variables_of_a_partition_merge_or_conflict(void **state)
{
    (void)state;
    struct world *w = start(3, SHOP(.web = 1));

    /* This world has no admissions to seal keys by. */
    for (unsigned k = 1; k < 3; k++)
        w->nodes[k].control->context.host_key_pair = w->nodes[0].control->context.host_key_pair;
    world_isolate(w, 2);
    set_variable(w, 0, "A", "left");
    set_variable(w, 0, "C", "left");
    set_variable(w, 2, "B", "right");
    set_variable(w, 2, "C", "right");
    heal_partition(w);
    world_pass(w, 2 * SOON);
    assert_string_equal(list_variables(w, 0), "A=left B=right C=right! ");
    set_variable(w, 1, "C", "agreed");
    assert_string_equal(list_variables(w, 0), "A=left B=right C=agreed ");
    shop_send(w, 0, SHOP(.web = 2));
    assert_true(world_refused(w, "too old to use them"));
    world_free(w);
}

/* Deploys the stack `staging`, whose site asks for shop.example and, if it is not NULL, a second name. */
static void deploy_staging(struct world *w, const char *clone_of, const char *second)
{
    struct service_spec spec = shop_spec(w, "web", 1, /* crashes= */ false);
    struct ingress_name names[] = {{.host = bytes_str("shop.example")},
                                   {.host = bytes_str(second ? second : "")}};
    struct route_spec route = {.names = names, .names_n = second ? 2 : 1, .compress = true};
    struct deployment deployment = {.stack = bytes_str("staging"),
                                    .clone_of = bytes_str(clone_of),
                                    .bundles = &(struct bundle){0},
                                    .bundles_n = 1};

    spec.stack.name = deployment.stack;
    spec.name = bytes_str("staging-web");
    spec.mesh = (struct mesh_spec){
        .kind = MESH_KIND_HTTP, .port = spec.ports->name, .routes = &route, .routes_n = 1};
    ask(w, 0, WIRE_APPLY, &(struct apply){.specs = &spec, .specs_n = 1, .deployment = &deployment});
}

static const struct mesh_spec *mesh_of(struct world *w, const char *service)
{
    const struct catalog *c = &w->nodes[0].control->context.catalog;

    world_pass(w, SOON);
    return &target_spec(c, catalog_find_current(c, bytes_str(service)))->mesh;
}

static void a_clone_leaves_its_routes_to_the_source(void **state)
{
    (void)state;
    struct world *w = start(1, SHOP(.web = 1, .routed = true));

    deploy_staging(w, "", NULL);
    assert_true(world_refused(w, "belongs to the service shop-web"));
    deploy_staging(w, "blog", NULL);
    assert_true(world_refused(w, "belongs to the service shop-web"));
    deploy_staging(w, "shop", NULL);
    assert_int_equal(ingress_names_count(mesh_of(w, "staging-web")), 0);
    deploy_staging(w, "", "staging.example");
    assert_int_equal(ingress_names_count(mesh_of(w, "staging-web")), 1);
    assert_true(
        bytes_equal_str(ingress_names_get(mesh_of(w, "staging-web"), 0).host, "staging.example"));
    assert_int_equal(ingress_names_count(mesh_of(w, "shop-web")), 1);
    world_free(w);
}

static void the_later_of_two_deploys_in_a_partition_wins_whole(void **state)
{
    (void)state;
    struct world *w = start(3, SHOP(.web = 1, .worker = 1));

    world_isolate(w, 2);
    shop_release(w, SHOP(.web = 2, .worker = 1));
    shop_send(w, 2, SHOP(.web = 1, .worker = 3));
    world_pass(w, SOON);
    heal_partition(w);
    world_pass(w, 2 * SOON);
    assert_true(runs(w, "shop-web", 1) && !runs(w, "shop-web", 2) && runs(w, "shop-worker", 3));
    assert_string_equal(history(w), "2.2 live, 2 replaced, 1 replaced");
    const struct conflict_list *lost =
        world_question(w, 0, WIRE_GET_CONFLICTS, &(struct get_conflicts){0});

    assert_true(lost->conflicts_n == 1 && bytes_equal_str(lost->conflicts->lost, "release 2"));
    change(w, CHANGE(STOP, "shop-web", ));
    world_pass(w, SOON);
    assert_int_equal(world_running(w, "shop-web"), 0);
    assert_int_equal(list_releases(w)->releases[0].drifted_n, 1);
    world_free(w);
}

static void one_of_two_hosts_migrates_and_one_of_three_needs_force(void **state)
{
    (void)state;
    for (unsigned hosts = 2; hosts <= 3; hosts++) {
        struct world *w = start(hosts, SHOP(.migration = 1, .web = 1));

        for (unsigned k = 1; k < hosts; k++)
            world_power_off(w, k);
        shop_deploy(w, SHOP(.migration = 2, .web = 2));
        world_pass(w, 2 * SOON);
        assert_int_equal(world_running(w, "shop-migrate"), hosts == 2);
        if (hosts == 3)
            change(w, CHANGE(RESTART, "shop-migrate", ));
        run_migration(w, 2, 0);
        assert_string_equal(history(w), "2 live, 1 replaced");
        world_free(w);
    }
}

static void what_runs_after_an_upgrade_becomes_release_1(void **state)
{
    (void)state;
    struct world *w = world_new(2);

    w->nodes[1].older = FEATURE_LEVEL - FEATURE_RELEASES + 1;
    world_restart(w, 1);
    world_pass(w, SOON);
    shop_release(w, SHOP(.migration = 1, .web = 1, .worker = 1));
    assert_string_equal(history(w), "");
    w->nodes[1].older = 0;
    world_restart(w, 1);
    world_pass(w, SOON);
    shop_deploy(w, SHOP(.migration = 2, .web = 2, .worker = 2));
    run_migration(w, 2, 1);
    assert_string_equal(history(w), "2 failed, 1 live");
    assert_true(runs(w, "shop-worker", 1) && times_logged(w, "start shop-web") == 1);
    world_free(w);
}

static void old_releases_and_their_removed_services_are_deleted(void **state)
{
    (void)state;
    struct world *w = start(1, SHOP(.web = 1, .cache = 1));
    struct ulid cache = world_service(w, 0, "shop-cache")->id;

    for (unsigned number = 2; number <= RELEASES_MAX + 2; number++) {
        shop_deploy(w, SHOP(.web = number, .worker = number == RELEASES_MAX));
        world_pass(w, 10 * KITH_SEC);
        assert_int_equal(state_first(w->nodes[0].state, TABLE_ID_SPEC, ulid_bytes(&cache)) != NULL,
                         number <= RELEASES_PROTECTED + 1);
    }
    assert_int_equal(list_releases(w)->releases_n, RELEASES_MAX);
    ask(w, 0, WIRE_REMOVE_STACK, &(struct remove_stack){.stack = bytes_str("shop")});
    world_pass(w, SOON);
    assert_null(state_first(w->nodes[0].state, TABLE_ID_SPEC, (struct bytes){0}));
    assert_null(state_first(w->nodes[0].state, TABLE_ID_RELEASE, (struct bytes){0}));
    world_free(w);
}

static void a_failover_never_leaves_new_code_on_the_old_schema(void **state)
{
    (void)state;
    for (int was_live = 0; was_live <= 1; was_live++) {
        struct world *w = cluster_new(3);

        shop_release(w, SHOP(.db = 15, .copies = true, .migration = 1, .web = 1));
        shop_deploy(w, SHOP(.db = 15, .copies = true, .migration = 2, .web = 2));
        world_pass(w, 3 * KITH_SEC);
        end_processes(w, "shop-migrate", 0);
        world_pass(w, 10 * LATENCY);
        world_until(w, !was_live || strcmp(history(w), "2 live, 1 replaced") == 0, SOON);
        cluster_power_off(w, world_host_of(w, "shop-db"));
        world_pass(w, 2 * KITH_MIN);
        assert_string_equal(history(w), was_live ? "2 live, 1 replaced" : "2 failed, 1 live");
        assert_true(runs(w, "shop-db", 15) && runs(w, "shop-web", was_live ? 2 : 1));
        cluster_free(w);
    }
}

/* A daemon's ids stay in the future after its clock is corrected. */
static void a_past_clock_error_neither_hides_nor_invents_a_lost_migration(void **)
{
    enum { FUTURE_HOME = 1, FUTURE_OTHERS = 2 };

    for (int ids = FUTURE_HOME; ids <= (FUTURE_HOME | FUTURE_OTHERS); ids++) {
        struct world *w = cluster_new(3);

        shop_release(w, SHOP(.db = 15, .copies = true, .migration = 1, .web = 1));
        unsigned home = world_host_of(w, "shop-db");

        for (unsigned k = 0; k < w->nodes_n; k++) {
            if (ids & (k == home ? FUTURE_HOME : FUTURE_OTHERS))
                cluster_advance_ids(w, k);
        }
        world_pass(w, 3 * CLUSTER_EVERY);
        shop_deploy(w, SHOP(.db = 15, .copies = true, .migration = 2, .web = 2));
        world_pass(w, 3 * KITH_SEC);
        end_processes(w, "shop-migrate", 0);
        world_pass(w, 10 * LATENCY);
        cluster_power_off(w, home);
        world_pass(w, 2 * KITH_MIN);
        assert_string_equal(history(w), "2 failed, 1 live");
        world_restart(w, home);
        world_pass(w, KITH_MIN);
        shop_release(w, SHOP(.db = 15, .copies = true, .migration = 3, .web = 3));
        assert_string_equal(history(w), "3 live, 2 failed, 1 replaced");
        cluster_free(w);
    }
}

static struct shop with_snapshots(unsigned db, unsigned code)
{
    return SHOP(.db = db, .copies = true, .snapshots = 2, .migration = code, .web = code);
}

static struct world *start_with_snapshots(void)
{
    struct world *w = cluster_new(3);

    pool_disks_settings(w)->allows_deletion = true;
    shop_release(w, with_snapshots(15, 1));
    return w;
}

static void a_migration_starts_only_after_its_snapshot(void **state)
{
    (void)state;
    struct world *w = start_with_snapshots();
    size_t since = world_log_end(w);

    /* The model counts a snapshot as this task. */
    pool_disks_settings(w)->failing[world_host_of(w, "shop-db")] = POOL_TASK_BIT(POOL_TASK_GROW);
    shop_deploy(w, with_snapshots(15, 2));
    world_pass(w, SOON);
    assert_string_equal(history(w), "2 failed, 1 live");
    assert_int_equal(world_logged(w, "start shop-migrate", since), 0);
    ROLL_BACK(w, .with_data = true);
    assert_true(world_refused(w, "no later release has taken a snapshot"));
    assert_true(world_refused(w, "roll back without --with-data"));
    cluster_free(w);
}

static void a_rollback_with_data_undoes_a_failed_migration(void **state)
{
    (void)state;
    struct world *w = start_with_snapshots();

    shop_deploy(w, with_snapshots(15, 2));
    world_until(w, runs(w, "shop-migrate", 2), 2 * KITH_SEC);
    world_pass(w, KITH_SEC);
    ROLL_BACK(w, .with_data = true);
    assert_true(world_refused(w, "a migration is running"));
    run_migration(w, 2, 1);
    ROLL_BACK(w, .with_data = true);
    accepted(w, "db returns to its data from before release 2");
    world_until(w, strcmp(history(w), "3 live, 2 failed, 1 replaced") == 0, SOON);
    assert_true(world_logged(w, "data replaced@", 0) && runs(w, "shop-db", 15));
    cluster_free(w);
}

static void a_renamed_database_starts_after_a_snapshot_of_its_stopped_predecessor(void **state)
{
    (void)state;
    struct world *w = cluster_new(3);
    struct shop shop = SHOP(.db = 15, .web = 1, .copies = true, .snapshots = 3);

    pool_disks_settings(w)->allows_deletion = true;
    world_trait(w, "shop-db", TRAIT_DEAF); /* it takes long to stop */
    shop_release(w, shop);
    size_t since = world_log_end(w);

    shop.renamed_db = true;
    shop.db = 16;
    shop_release(w, shop);
    size_t snapshot =
        world_logged(w, "pool grow", since); /* the model counts a snapshot as this task */

    assert_true(runs(w, "shop-store", 16));
    assert_in_range(snapshot, world_logged(w, "end shop-db", since),
                    world_logged(w, "start shop-store", since));
    cluster_free(w);
}

/* A raised request has overcommitted it while the service ran. */
static void a_renamed_service_and_its_revert_may_overcommit_the_host_of_their_volume(void **state)
{
    (void)state;
    struct world *w = start(3, SHOP(.web = 1, .uploads = true));
    struct shop next =
        SHOP(.web = 2, .uploads = true, .renamed = true, .crashes = true, .web_memory = 2000);

    shop_release(w, SHOP(.web = 1, .uploads = true, .web_memory = 2000));
    shop_release(w, next);
    world_pass(w, SOON);
    assert_true(times_logged(w, "start shop-site") && runs(w, "shop-web", 1));
    next.crashes = false;
    shop_release(w, next);
    assert_true(runs(w, "shop-site", 2) && !world_service(w, 0, "shop-web"));
    world_free(w);
}

/* The other hosts have room for the second replica. */
static void a_full_host_of_a_volume_is_named(void **state)
{
    (void)state;
    struct world *w = start(3, SHOP(.web = 1, .uploads = true, .web_memory = 600));

    shop_deploy(w, SHOP(.web = 1, .uploads = true, .web_memory = 600, .extra_sites = 1));
    world_pass(w, 2 * SOON);
    const struct release_row *r =
        release_read_newest(w->nodes[0].state, bytes_str("shop"), &w->kept);

    assert_int_equal(r->blocker, BLOCKER_UNSCHEDULABLE);
    assert_has(r->failure, "it needs 600 B of memory");
    assert_has(r->failure, "which has its volume shop_uploads");
    world_free(w);
}

static void a_refused_downgrade_offers_the_snapshot(void **state)
{
    (void)state;
    struct world *w = start_with_snapshots();

    shop_release(w, with_snapshots(16, 1));
    ROLL_BACK(w, );
    assert_true(world_refused(w, "restore its snapshot with --with-data"));
    ROLL_BACK(w, .with_data = true);
    accepted(w, "db returns to its data from before release 2");
    cluster_free(w);
}

static void fail_migrations(struct world *w, unsigned first, unsigned last)
{
    for (unsigned version = first; version <= last; version++) {
        shop_deploy(w, with_snapshots(15, version));
        run_migration(w, version, 1);
    }
}

static void a_rollback_with_data_undoes_every_retry_of_a_migration(void **state)
{
    (void)state;
    struct world *w = start_with_snapshots();

    fail_migrations(w, 2, 6);
    for (int repeats = 0; repeats <= 1; repeats++) {
        ROLL_BACK(w, .release = bytes_str("1"), .with_data = true);
        accepted(w, "db returns to its data from before release 2");
        world_pass(w, 2 * SOON);
    }
    fail_migrations(w, 9, 12);
    ROLL_BACK(w, .release = bytes_str("1"), .with_data = true);
    assert_true(world_refused(w, "no snapshot is left from before release 2"));
    ROLL_BACK(w, .with_data = true);
    accepted(w, "db returns to its data from before release 9");
    cluster_free(w);
}

static void a_repeated_rollback_discards_no_further_writes(void **state)
{
    (void)state;
    struct world *w = start_with_snapshots();

    fail_migrations(w, 2, 2);
    ROLL_BACK(w, .with_data = true);
    accepted(w, "db returns to its data from before release 2");
    world_pass(w, 2 * SOON);
    ROLL_BACK(w, .with_data = true);
    assert_true(world_refused(w, "already returned to before release 2"));
    cluster_free(w);
}

static void a_rollback_of_a_successful_retry_names_the_failed_migration(void **state)
{
    (void)state;
    struct world *w = start_with_snapshots();

    fail_migrations(w, 2, 2);
    shop_release(w, with_snapshots(15, 3));
    ROLL_BACK(w, .with_data = true);
    accepted(
        w,
        "before release 3, db keeps what migrations have changed before that, beginning with release 2");
    cluster_free(w);
}

static void a_rollback_with_data_names_a_pruned_release(void **state)
{
    (void)state;
    /* The snapshot is that of the newest release, or of an earlier failed one. */
    for (unsigned last = 3; last <= 4; last++) {
        struct world *w = start_with_snapshots();

        fail_migrations(w, 2, 3);
        struct turn t = world_begin(w->nodes);

        t.wall_us += RELEASE_KEEP_TIME;
        releases_prune(&w->nodes->control->context, &t, bytes_str("shop"));
        t.wall_us -= RELEASE_KEEP_TIME;
        world_finish(w->nodes, &t);
        assert_string_equal(history(w), "3 failed, 1 live");
        fail_migrations(w, 4, last);
        ROLL_BACK(w, .with_data = true);
        accepted(w, "before release 3, db keeps what a failed migration of the pruned release 2");
        cluster_free(w);
    }
}

static void a_rollback_that_would_change_nothing_says_so(void **state)
{
    (void)state;
    struct world *w = start_with_snapshots();
    struct shop next = with_snapshots(15, 1);

    next.snapshots++;
    shop_release(w, next);
    ROLL_BACK(w, );
    assert_true(world_refused(w, "use `kith service rollback shop-db "));
    next.cache = 1;
    shop_release(w, next);
    ROLL_BACK(w, .release = bytes_str("1"));
    accepted(w, "db keeps its current settings for backups, copies and snapshots");
    cluster_free(w);
}

static void the_plan_names_the_protection_that_it_removes(void **state)
{
    (void)state;
    struct world *w = start_with_snapshots();
    struct service_spec db = shop_spec(w, "db", 15, /* crashes= */ false);
    struct get_plan request = {
        .specs = &db,
        .specs_n = 1,
        .deployment = {.stack = db.stack.name, .bundles = &(struct bundle){0}, .bundles_n = 1}};

    shop_mount(w, &db, "shop_orders");
    shop_release(w, with_snapshots(15, 2));
    const struct deploy_plan *plan = world_question(w, 0, WIRE_GET_PLAN, &request);
    const struct bytes *end = plan->steps->changes + plan->steps->changes_n;

    assert_true(plan->steps->changes_n >= 3);
    assert_has(end[-3], "removes its standby copies");
    assert_has(end[-2], "stops taking snapshots");
    assert_has(end[-1], "its snapshots can no longer be restored");
    cluster_free(w);
}

static void a_stack_lists_no_volume_of_which_only_the_name_is_left(void **state)
{
    (void)state;
    struct world *w = start(1, SHOP(.web = 1, .uploads = true));
    struct stack_row owner = {.name = bytes_str("shop")};
    struct turn t = world_begin(w->nodes);

    stack_row_put(&w->nodes->control->context, &t, STACK_VOLUME, bytes_str("shop_deleted"), &owner);
    world_finish(w->nodes, &t);
    assert_int_equal(stack_list_owned(w->nodes->state, STACK_VOLUME, owner.name, &w->kept).count,
                     2);
    const struct stack_list *all =
        world_question(w, 0, WIRE_GET_STACKS, &(struct get_stacks){owner.name});

    assert_int_equal(all->stacks->volumes_n, 1);
    assert_has(all->stacks->volumes[0], "shop_uploads");
    world_free(w);
}

static void a_rollback_with_data_needs_the_snapshot_of_the_next_release(void **state)
{
    (void)state;
    struct world *w = start_with_snapshots();

    shop_release(w, with_snapshots(15, 2));
    shop_release(w, with_snapshots(16, 3));
    ROLL_BACK(w, .release = bytes_str("1"), .with_data = true);
    assert_true(world_refused(w, "no snapshot is left from before release 2"));
    for (unsigned back = 1; back <= 2; back++) { /* the second undoes the first */
        size_t since = world_log_end(w);

        ROLL_BACK(w, .with_data = true);
        accepted(w, back == 1 ? "from before release 3" : "from before release 4");
        world_pass(w, 2 * SOON);
        size_t restored = world_logged(w, "data replaced@", since);

        assert_true(restored && world_logged(w, "start shop-db", since) > restored);
        assert_true(runs(w, "shop-db", 14 + back) && runs(w, "shop-web", 1 + back));
    }
    cluster_free(w);
}

static void a_snapshot_from_a_later_image_or_schema_is_not_used(void **state)
{
    (void)state;
    struct world *w = start_with_snapshots();

    shop_deploy(w, with_snapshots(16, 2));
    run_migration(w, 2, 1);
    shop_release(w, with_snapshots(16, 3));
    ROLL_BACK(w, .with_data = true);
    assert_true(world_refused(w, "is from a later image"));
    shop_deploy(w, with_snapshots(16, 4));
    world_pass(w, SOON);
    shop_deploy(w, with_snapshots(16, 5));
    run_migration(w, 4, 0);
    run_migration(w, 5, 0);
    ROLL_BACK(w, .with_data = true);
    accepted(w, "db returns to its data from before release 4");
    cluster_free(w);
}

static void a_restore_that_a_failover_has_lost_can_be_given_up(void **state)
{
    (void)state;
    struct world *w = start_with_snapshots();
    unsigned home = world_host_of(w, "shop-db"), other = (home + 1) % 3;
    struct change_volume_snapshot request = {.id = {{1}}, .volume = bytes_str("shop_orders")};

    shop_release(w, with_snapshots(15, 2));
    ROLL_BACK(w, .with_data = true);
    world_pass(w, 3 * LATENCY);
    cluster_power_off(w, home);
    world_pass(w, 2 * KITH_MIN);
    assert_int_equal(world_running(w, "shop-db"), 0);
    for (int restores = 0; restores <= 1; restores++) {
        struct buf payload = {0};

        request.action = restores ? SNAPSHOT_ACTION_RESTORE : SNAPSHOT_ACTION_CREATE;
        change_volume_snapshot_encode(&payload, &request);
        world_request(w, other, WIRE_CHANGE_VOLUME_SNAPSHOT, buf_bytes(&payload));
        buf_deinit(&payload);
        world_pass(w, SOON);
        request.snapshot = request.id;
        request.id.b[0]++;
    }
    assert_true(runs(w, "shop-db", 15));
    cluster_free(w);
}

static void a_service_that_is_being_removed_leaves_its_route_to_the_other(void **state)
{
    (void)state;
    struct world *w = world_new(1);
    struct port_spec port = {.name = bytes_str("p"), .container_port = 80};
    struct lookup_service names[] = {{.name = bytes_str("shop-site")},
                                     {.name = bytes_str("shop-web")}};
    struct effect_lookup published = {.services = names, .services_n = 2};

    world_trait(w, "shop-site", TRAIT_DEAF);
    for (int renamed = 0; renamed <= 1; renamed++) {
        struct service_spec spec = shop_spec(w, renamed ? "web" : "site", 1, /* crashes= */ false);
        struct deployment deployment = {.stack = spec.stack.name,
                                        .remove_orphans = true,
                                        .bundles = &(struct bundle){0},
                                        .bundles_n = 1};

        spec.ports = &port;
        spec.ports_n = 1;
        spec.mesh = (struct mesh_spec){
            .kind = MESH_KIND_HTTP, .port = port.name, .host = bytes_str("shop.example")};
        world_pass(w, SOON);
        ask(w, 0, WIRE_APPLY,
            &(struct apply){.specs = &spec, .specs_n = 1, .deployment = &deployment});
        accepted(w, "");
    }
    world_until(w, world_service(w, 0, "shop-site")->row.desired == DESIRED_REMOVED, SOON);
    struct turn t = world_begin(w->nodes);

    discovery_mesh_fill(&w->nodes->control->endpoints, &w->nodes->control->context, &t, &published,
                        &w->kept);
    assert_int_equal(published.mesh_n, 2);
    assert_true(!published.mesh[0].spec.host.len && published.mesh[1].spec.host.len);
    world_finish(w->nodes, &t);
    world_free(w);
}

static void later_code_never_returns_to_restored_data(void **state)
{
    (void)state;
    struct world *w = start_with_snapshots();

    shop_release(w, with_snapshots(15, 2));
    ROLL_BACK(w, .with_data = true);
    for (int crashes = 0; crashes < 12; crashes++) {
        world_until(w, runs(w, "shop-web", 1), SOON);
        end_processes(w, "shop-web", 1);
    }
    world_pass(w, SOON);
    assert_true(runs(w, "shop-web", 1));
    assert_string_equal(history(w), "3 failed, 2 live, 1 replaced");
    cluster_free(w);
}

static void the_container_of_kith_run_is_in_no_release(void **state)
{
    (void)state;
    struct world *w = start(1, SHOP(.web = 1));
    struct service_spec run = shop_spec(w, "web-run-0a", 1, /* crashes= */ false);

    run.count = 0;
    run.job.kind = JOB_KIND_MANUAL;
    run.on_exit = ON_EXIT_NEVER;
    run.container.attached = true;
    world_apply(w, 0, &run, 1);
    assert_true(world_done(w));
    ask(w, 0, WIRE_RUN_JOB, &(struct run_job){run.name});
    world_until(w, world_running(w, "shop-web-run-0a"), SOON);
    shop_release(w, SHOP(.web = 2));
    assert_int_equal(release_read_newest(w->nodes->state, run.stack.name, &w->kept)->services_n, 1);
    ROLL_BACK(w, );
    world_pass(w, SOON);
    assert_true(runs(w, "shop-web", 1) && world_running(w, "shop-web-run-0a"));
    world_free(w);
}

/* `volumes` is as in cluster_spec(). A site that reserves memory has priority 1. */
static void deploy_reserving(struct world *w, unsigned version, const char *volumes,
                             uint32_t copies, uint64_t memory_bytes)
{
    struct start_dependency after = {bytes_str("shop-migrate"), START_CONDITION_COMPLETED, false};
    struct service_spec specs[] = {shop_spec(w, "web", version, false),
                                   shop_spec(w, "migrate", version, false)};
    struct bundle bundles[2] = {0};
    struct deployment deployment = {.stack = bytes_str("shop"), .bundles = bundles, .bundles_n = 2};
    struct service_spec with_data =
        cluster_spec(w, "web", volumes, *volumes ? copies : 0, /* manual= */ false);

    specs[0].container = with_data.container;
    specs[0].copies = with_data.copies;
    specs[0].data = with_data.data;
    specs[0].resources.memory_bytes = memory_bytes;
    specs[0].priority = memory_bytes ? 1 : 0;
    specs[0].depends_on = &after;
    specs[0].depends_on_n = 1;
    specs[1].on_exit = ON_EXIT_NEVER;
    ask(w, 0, WIRE_APPLY, &(struct apply){.specs = specs, .specs_n = 2, .deployment = &deployment});
    accepted(w, "");
}

static void deploy_volumes(struct world *w, unsigned version, const char *volumes, uint32_t copies)
{
    deploy_reserving(w, version, volumes, copies, /* memory_bytes= */ 0);
}

static void a_site_fails_over_while_a_version_with_other_volumes_waits(void **state)
{
    (void)state;
    static const char *const edits[][2] = {{"a", "ab"}, {"a", "ba"}, {"ab", "a"}, {"a", "b"},
                                           {"a", ""},   {"0", "a"},  {"0", ""},   {"", "a"}};

    for (size_t k = 0; k < sizeof(edits) / sizeof(*edits); k++) {
        struct world *w = cluster_new(3);

        deploy_volumes(w, 1, edits[k][0], /* copies= */ 1);
        run_migration(w, 1, 0);
        deploy_volumes(w, 2, edits[k][1], /* copies= */ 1);
        world_pass(w, SOON);
        cluster_power_off(w, world_host_of(w, "shop-web"));
        world_pass(w, 2 * KITH_MIN);
        if (!runs(w, "shop-web", 1))
            fail_msg("no failover from \"%s\" to \"%s\"", edits[k][0], edits[k][1]);
        cluster_free(w);
    }
}

static void copies_end_only_after_the_migration(void **state)
{
    (void)state;
    struct world *w = cluster_new(3);
    const struct volumes *volumes = &w->nodes->control->context.catalog.volumes;

    deploy_volumes(w, 1, "a", /* copies= */ 1);
    run_migration(w, 1, 0);
    deploy_volumes(w, 2, "a", /* copies= */ 0);
    world_pass(w, 2 * KITH_MIN);
    assert_int_equal(volumes->pooled_n, 1);
    run_migration(w, 2, 0);
    world_pass(w, 2 * KITH_MIN);
    assert_int_equal(volumes->pooled_n, 0);
    assert_string_equal(history(w), "2 live, 1 replaced");
    cluster_free(w);
}

static void the_previous_version_never_starts_without_its_data(void **state)
{
    (void)state;
    static const char *const edits[][2] = {{"0", ""}, {"0", "b"}, {"a", ""}, {"a", "b"}};

    for (size_t k = 0; k < sizeof(edits) / sizeof(*edits); k++) {
        struct world *w = cluster_new(3);

        deploy_volumes(w, 1, edits[k][0], /* copies= */ 0);
        run_migration(w, 1, 0);
        deploy_volumes(w, 2, edits[k][1], /* copies= */ 0);
        world_pass(w, SOON);
        assert_int_not_equal(world_host_of(w, "shop-web"), world_host_of(w, "shop-migrate"));
        cluster_power_off(w, world_host_of(w, "shop-web"));
        world_pass(w, 2 * KITH_MIN);
        assert_int_equal(world_running(w, "shop-web"), 0);
        run_migration(w, 2, 0);
        assert_true(runs(w, "shop-web", 2));
        cluster_free(w);
    }
}

static void a_rollback_returns_to_the_data_that_a_version_left_behind(void **state)
{
    (void)state;
    static const char *const edits[][2] = {{"0", ""}, {"0", "b"}, {"a", ""}, {"a", "b"}};

    for (size_t k = 0; k < sizeof(edits) / sizeof(*edits); k++) {
        struct world *w = cluster_new(3);

        deploy_volumes(w, 1, edits[k][0], /* copies= */ 0);
        run_migration(w, 1, 0);
        unsigned home = world_host_of(w, "shop-web");

        deploy_volumes(w, 2, edits[k][1], /* copies= */ 0);
        world_pass(w, SOON);
        if (*edits[k][0] == 'a')
            assert_int_equal(cluster_info(w, 0, "aa")->services_n, 1);
        cluster_power_off(w, home);
        world_pass(w, KITH_MIN);
        run_migration(w, 2, 0);
        ask(w, (home + 1) % 3, WIRE_ROLL_BACK_RELEASE,
            &(struct roll_back_release){.stack = bytes_str("shop")});
        accepted(w, "");
        world_pass(w, KITH_MIN);
        assert_true(runs(w, "shop-web", 2));
        const struct rollout *rollout = world_question(
            w, (home + 1) % 3, WIRE_GET_ROLLOUT, &(struct get_rollout){bytes_str("shop-web")});

        assert_non_null(strstr(arena_str(&w->kept, rollout->waiting_for), "its data is on"));
        ask(w, (home + 1) % 3, WIRE_GET_WHY, &(struct get_why){.target = bytes_str("shop-web")});
        assert_non_null(
            memmem(w->reply.data, w->reply.len, "version waits", strlen("version waits")));
        world_restart_empty(w, home);
        world_pass(w, 2 * KITH_MIN);
        if (!runs(w, "shop-web", 1) || world_host_of(w, "shop-web") != home)
            fail_msg("no return from \"%s\" to \"%s\"", edits[k][1], edits[k][0]);
        cluster_free(w);
    }
}

/* The source of a move keeps its directory until it learns that the move has ended. */
static void a_rollback_chooses_the_newer_of_two_directories(void **state)
{
    (void)state;
    struct world *w = cluster_new(3);

    deploy_volumes(w, 1, "0", /* copies= */ 0);
    run_migration(w, 1, 0);
    unsigned from = world_host_of(w, "shop-web"), to = (from + 1) % 3, third = (from + 2) % 3;

    ask(w, 0, WIRE_CHANGE,
        &(struct change){.kind = COMMAND_KIND_MOVE,
                         .service = bytes_str("shop-web"),
                         .node = bytes_str(w->nodes[to].name)});
    world_until(w, world_running_on(w, to, "shop-web"), KITH_MIN);
    cluster_isolate(w, from);
    world_pass(w, KITH_MIN);
    assert_int_not_equal(from, 0); /* it receives the deploys */
    deploy_volumes(w, 2, "", /* copies= */ 0);
    run_migration(w, 2, 0);
    ask(w, 0, WIRE_CHANGE,
        &(struct change){.kind = COMMAND_KIND_MOVE,
                         .service = bytes_str("shop-web"),
                         .node = bytes_str(w->nodes[third].name)});
    world_pass(w, KITH_MIN);
    assert_int_equal(world_host_of(w, "shop-web"), third);
    ask(w, 0, WIRE_ROLL_BACK_RELEASE, &(struct roll_back_release){.stack = bytes_str("shop")});
    world_pass(w, 2 * KITH_MIN);
    world_until(w, runs(w, "shop-web", 1), KITH_MIN);
    assert_int_equal(world_host_of(w, "shop-web"), to);
    cluster_free(w);
}

static void a_site_stops_for_its_data_only_if_it_can_preempt_there(void **state)
{
    (void)state;
    for (uint32_t priority = 0; priority < 2; priority++) {
        struct world *w = cluster_new(3);
        struct service_spec other = cluster_spec(w, "other", "b", 0, /* manual= */ false);

        other.resources.memory_bytes =
            w->nodes[0].control->context.allocatable.memory_bytes / 3 * 2;
        other.priority = priority;
        deploy_reserving(w, 1, "0", /* copies= */ 0, other.resources.memory_bytes);
        run_migration(w, 1, 0);
        unsigned home = world_host_of(w, "shop-web");

        deploy_volumes(w, 2, "", /* copies= */ 0);
        world_pass(w, SOON);
        cluster_power_off(w, home);
        world_pass(w, KITH_MIN);
        run_migration(w, 2, 0);
        world_restart_empty(w, home);
        world_pass(w, KITH_MIN);
        cluster_ask(w, 0, VOLUME_ACTION_CREATE, "bb", w->nodes[home].name);
        world_pass(w, SOON);
        world_apply(w, 0, &other, 1);
        world_until(w, world_running_on(w, home, "other"), KITH_MIN);
        ask(w, 0, WIRE_ROLL_BACK_RELEASE, &(struct roll_back_release){.stack = bytes_str("shop")});
        accepted(w, "");
        world_pass(w, KITH_MIN);
        const struct services *listed = world_question(
            w, 0, WIRE_GET_SERVICES, &(struct get_services){.service = bytes_str("shop-web")});

        assert_true(runs(w, "shop-web", priority ? 2 : 1));
        assert_int_equal(listed->services->condition,
                         priority ? SERVICE_CONDITION_MISPLACED : SERVICE_CONDITION_HEALTHY);
        cluster_free(w);
    }
}

static void a_rollback_goes_on_once_those_data_are_given_up(void **state)
{
    (void)state;
    struct world *w = cluster_new(3);

    deploy_volumes(w, 1, "0", /* copies= */ 0);
    run_migration(w, 1, 0);
    unsigned home = world_host_of(w, "shop-web"), other = (home + 1) % 3;

    deploy_volumes(w, 2, "", /* copies= */ 0);
    world_pass(w, SOON);
    cluster_power_off(w, home);
    world_pass(w, KITH_MIN);
    run_migration(w, 2, 0);
    ask(w, other, WIRE_ROLL_BACK_RELEASE, &(struct roll_back_release){.stack = bytes_str("shop")});
    world_pass(w, SOON);
    assert_true(runs(w, "shop-web", 2));
    ask(w, other, WIRE_CHANGE,
        &(struct change){
            .kind = COMMAND_KIND_MOVE, .service = bytes_str("shop-web"), .empty = true});
    accepted(w, "without the data");
    world_pass(w, KITH_MIN);
    assert_true(runs(w, "shop-web", 1));
    assert_int_equal(times_logged(w, "a data directory that was written to begins again"), 1);
    assert_int_equal(times_logged(w, "WRONG"), 1); /* that loss was requested */
    world_free(w);
}

static void a_refused_slot_follows_its_replaced_volume(void **state)
{
    (void)state;
    struct world *w = cluster_new(3);

    deploy_volumes(w, 1, "a", /* copies= */ 0);
    run_migration(w, 1, 0);
    unsigned home = world_host_of(w, "shop-web"), other = (home + 1) % 3;

    deploy_volumes(w, 2, "b", /* copies= */ 0);
    world_pass(w, SOON);
    cluster_power_off(w, home);
    world_pass(w, KITH_MIN);
    run_migration(w, 2, 0);
    ask(w, other, WIRE_ROLL_BACK_RELEASE, &(struct roll_back_release){.stack = bytes_str("shop")});
    world_pass(w, KITH_SEC);
    end_processes(w, "shop-web", 1);
    world_pass(w, SOON);
    assert_int_equal(world_running(w, "shop-web"), 0);
    cluster_ask(w, other, VOLUME_ACTION_REPLACE, "aa", "");
    world_pass(w, SOON);
    assert_true(runs(w, "shop-web", 1));
    cluster_free(w);
}

static void a_first_volume_does_not_pin_the_previous_version(void **state)
{
    (void)state;
    struct world *w = start(3, SHOP(.migration = 1, .web = 1));

    shop_deploy(w, SHOP(.migration = 2, .web = 2, .uploads = true));
    world_pass(w, SOON);
    world_power_off(w, world_host_of(w, "shop-web"));
    world_until(w, runs(w, "shop-web", 1), SOON);
    run_migration(w, 2, 0);
    assert_true(runs(w, "shop-web", 2));
    world_free(w);
}

static void a_renamed_site_serves_until_its_successor_is_healthy(void **state)
{
    (void)state;
    struct world *w = start(3, SHOP(.web = 1, .published = true));

    shop_release(w, SHOP(.web = 2, .published = true, .renamed = true, .crashes = true));
    assert_string_equal(history(w), "2 failed, 1 live");
    assert_int_equal(times_logged(w, "end shop-web"), 0);
    shop_deploy(w, SHOP(.web = 3, .published = true, .renamed = true));
    world_until(w, world_service(w, 0, "shop-web")->row.desired == DESIRED_REMOVED, SOON);
    assert_int_equal(world_healthy(w, 0, "shop-site"), 1);
    world_free(w);
}

static void a_database_that_was_removed_is_not_downgraded_either(void **state)
{
    (void)state;
    struct world *w = start(1, SHOP(.db = 15, .web = 1));

    change(w, CHANGE(RM, "shop-db", ));
    world_pass(w, SOON);
    shop_release(w, SHOP(.db = 16, .web = 2, .crashes = true));
    assert_true(runs(w, "shop-db", 16));
    shop_release(w, SHOP(.web = 3));
    ROLL_BACK(w, );
    assert_true(world_refused(w, "--downgrade"));
    world_free(w);
}

static void a_version_that_a_user_rolls_back_never_becomes_live(void **state)
{
    (void)state;
    struct world *w = start(1, SHOP(.web = 1, .worker = 1));

    shop_deploy(w, SHOP(.web = 2, .worker = 2, .crashes = true));
    world_pass(w, KITH_SEC);
    change(w, CHANGE(ROLLBACK, "shop-web", ));
    world_pass(w, SOON);
    assert_string_equal(history(w), "2 failed, 1 live");
    assert_true(runs(w, "shop-web", 1) && runs(w, "shop-worker", 1));
    world_free(w);
}

static void an_undo_stops_what_an_unfinished_deploy_has_started(void **state)
{
    (void)state;
    struct world *w = start(1, SHOP(.web = 1, .worker = 1));

    change(w, CHANGE(STOP, "shop-worker", ));
    struct ulid id = shop_deploy(w, SHOP(.web = 2, .worker = 1, .crashes = true));

    change(w, CHANGE(UNDO, "", .command = id));
    world_pass(w, SOON);
    assert_int_equal(world_running(w, "shop-worker"), 0);
    world_free(w);
}

static void a_deploy_after_a_downgrade_awaits_its_migration(void **state)
{
    (void)state;
    struct world *w = start(3, SHOP(.migration = 1, .web = 1));

    shop_deploy(w, SHOP(.migration = 2, .web = 2));
    w->nodes[1].older = FEATURE_LEVEL - FEATURE_RELEASES + 1;
    world_restart(w, 1);
    world_pass(w, SOON);
    shop_deploy(w, SHOP(.migration = 3, .web = 3));
    run_migration(w, 2, 0);
    assert_false(runs(w, "shop-web", 3));
    run_migration(w, 3, 0);
    assert_true(runs(w, "shop-web", 3));
    world_free(w);
}

static void hold_shop(struct world *w, enum stack_hold hold)
{
    struct turn t = world_begin(w->nodes);

    assert_int_equal(
        stack_holds_put(t.state, &(struct stack_hold_row){bytes_str("shop"), hold,
                                                          w->nodes->control->context.self}),
        0);
    world_finish(w->nodes, &t);
    world_pass(w, SOON);
}

static void test_an_export_refuses_releases(void **state)
{
    (void)state;
    struct world *w = world_new(1);

    for (unsigned version = 1; version <= 2; version++) {
        shop_send(w, 0, (struct shop){.web = version});
        world_pass(w, SOON);
    }
    for (enum stack_hold hold = STACK_HOLD_EXPORTING; hold <= STACK_HOLD_EXPORTED; hold++) {
        hold_shop(w, hold);
        shop_send(w, 0, (struct shop){.web = 3});
        assert_true(world_refused(w, "`kith export cancel shop`"));
        ask(w, 0, WIRE_ROLL_BACK_RELEASE, &(struct roll_back_release){.stack = bytes_str("shop")});
        assert_true(world_refused(w, "`kith export cancel shop`"));
    }
    hold_shop(w, STACK_HOLD_IMPORTING);
    shop_send(w, 0, (struct shop){.web = 3});
    hold_shop(w, STACK_HOLD_NONE);
    assert_true(runs(w, "shop-web", 3));
    world_free(w);
}

static void a_rollback_with_data_says_why_it_has_no_snapshot(void **state)
{
    (void)state;
    struct world *w = start(3, SHOP(.db = 15, .migration = 1, .web = 1));

    shop_release(w, SHOP(.db = 15, .migration = 2, .web = 2));
    ROLL_BACK(w, .with_data = true);
    assert_true(world_refused(w, "{snapshots: N}"));
    assert_string_equal(history(w), "2 live, 1 replaced");
    world_free(w);
}

static void a_rollback_with_data_leaves_a_kept_database_alone(void **state)
{
    (void)state;
    struct world *w = start_with_snapshots();
    struct bytes db = bytes_str("db");

    shop_release(w, with_snapshots(15, 2));
    ROLL_BACK(w, .with_data = true, .keep = &db, .keep_n = 1);
    assert_true(world_refused(w, "roll back without --with-data"));
    world_pass(w, SOON);
    assert_true(!world_logged(w, "data replaced@", 0) && runs(w, "shop-web", 2));
    cluster_free(w);
}

static void cancelling_the_first_release_stops_its_migration(void **state)
{
    (void)state;
    struct world *w = world_new(3);

    shop_deploy(w, SHOP(.migration = 1, .web = 1));
    world_until(w, runs(w, "shop-migrate", 1), SOON);
    ask(w, 0, WIRE_CANCEL_RELEASE, &(struct cancel_release){.stack = bytes_str("shop")});
    accepted(w, "no release to return to");
    world_pass(w, 2 * SOON);
    assert_int_equal(world_running(w, "shop-migrate") + world_running(w, "shop-web"), 0);
    shop_release(w, SHOP(.migration = 2, .web = 2));
    assert_string_equal(history(w), "2 live, 1 cancelled");
    world_free(w);
}

/* Deploys a site, and a worker with a volume, from one image. */
static void deploy_site_and_worker(struct world *w, unsigned version, bool site_awaits_worker)
{
    struct start_dependency worker = {bytes_str("shop-worker"), START_CONDITION_STARTED, false};
    struct service_spec specs[] = {shop_spec(w, "web", version, false),
                                   shop_spec(w, "worker", version, false)};
    struct bundle bundles[2] = {0};

    specs[0].container.image = specs[1].container.image =
        bytes_str(arena_printf(&w->kept, "app:%u", version));
    specs[0].network.publish = &(struct published_port){.port = 8080, .container_port = 80};
    specs[0].network.publish_n = 1;
    specs[0].depends_on = &worker;
    specs[0].depends_on_n = site_awaits_worker;
    shop_mount(w, &specs[1], "shop_queue");
    ask(w, 0, WIRE_APPLY,
        &(struct apply){.specs = specs,
                        .specs_n = 2,
                        .deployment = &(struct deployment){
                            .stack = bytes_str("shop"), .bundles = bundles, .bundles_n = 2}});
    accepted(w, "");
    world_pass(w, 3 * SOON);
}

static void a_worker_rolls_back_with_its_site_unless_the_site_is_its_client(void **state)
{
    (void)state;
    for (int is_client = 0; is_client < 2; is_client++) {
        struct world *w = world_new(1);

        deploy_site_and_worker(w, 1, is_client);
        deploy_site_and_worker(w, 2, is_client);
        ROLL_BACK(w, );
        assert_int_equal(world_refused(w, "--keep worker"), is_client);
        world_pass(w, 2 * SOON);
        assert_true(runs(w, "shop-worker", is_client ? 2 : 1));
        world_free(w);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_an_export_refuses_releases),
        cmocka_unit_test(a_deploy_after_a_downgrade_awaits_its_migration),
        cmocka_unit_test(an_undo_stops_what_an_unfinished_deploy_has_started),
        cmocka_unit_test(a_version_that_a_user_rolls_back_never_becomes_live),
        cmocka_unit_test(a_database_that_was_removed_is_not_downgraded_either),
        cmocka_unit_test(a_migration_starts_only_after_its_snapshot),
        cmocka_unit_test(a_rollback_with_data_undoes_a_failed_migration),
        cmocka_unit_test(a_renamed_database_starts_after_a_snapshot_of_its_stopped_predecessor),
        cmocka_unit_test(a_renamed_service_and_its_revert_may_overcommit_the_host_of_their_volume),
        cmocka_unit_test(a_full_host_of_a_volume_is_named),
        cmocka_unit_test(a_refused_downgrade_offers_the_snapshot),
        cmocka_unit_test(a_rollback_with_data_undoes_every_retry_of_a_migration),
        cmocka_unit_test(a_repeated_rollback_discards_no_further_writes),
        cmocka_unit_test(a_rollback_of_a_successful_retry_names_the_failed_migration),
        cmocka_unit_test(a_rollback_with_data_names_a_pruned_release),
        cmocka_unit_test(a_rollback_that_would_change_nothing_says_so),
        cmocka_unit_test(the_plan_names_the_protection_that_it_removes),
        cmocka_unit_test(a_stack_lists_no_volume_of_which_only_the_name_is_left),
        cmocka_unit_test(a_rollback_with_data_needs_the_snapshot_of_the_next_release),
        cmocka_unit_test(a_snapshot_from_a_later_image_or_schema_is_not_used),
        cmocka_unit_test(a_restore_that_a_failover_has_lost_can_be_given_up),
        cmocka_unit_test(a_service_that_is_being_removed_leaves_its_route_to_the_other),
        cmocka_unit_test(later_code_never_returns_to_restored_data),
        cmocka_unit_test(the_container_of_kith_run_is_in_no_release),
        cmocka_unit_test(a_site_fails_over_while_a_version_with_other_volumes_waits),
        cmocka_unit_test(the_previous_version_never_starts_without_its_data),
        cmocka_unit_test(copies_end_only_after_the_migration),
        cmocka_unit_test(a_rollback_returns_to_the_data_that_a_version_left_behind),
        cmocka_unit_test(a_rollback_chooses_the_newer_of_two_directories),
        cmocka_unit_test(a_site_stops_for_its_data_only_if_it_can_preempt_there),
        cmocka_unit_test(a_rollback_goes_on_once_those_data_are_given_up),
        cmocka_unit_test(a_refused_slot_follows_its_replaced_volume),
        cmocka_unit_test(a_first_volume_does_not_pin_the_previous_version),
        cmocka_unit_test(a_renamed_site_serves_until_its_successor_is_healthy),
        cmocka_unit_test(a_failover_never_leaves_new_code_on_the_old_schema),
        cmocka_unit_test(a_past_clock_error_neither_hides_nor_invents_a_lost_migration),
        cmocka_unit_test(a_crash_reverts_every_service_and_alerts),
        cmocka_unit_test(failure_action_pause_reverts_nothing),
        cmocka_unit_test(a_failed_migration_is_visible_to_clients_without_releases),
        cmocka_unit_test(a_rollback_of_the_migration_alone_fails_the_release),
        cmocka_unit_test(a_renamed_service_serves_until_its_successor_is_due),
        cmocka_unit_test(a_failed_release_does_not_undo_the_removal_of_its_orphan),
        cmocka_unit_test(a_database_is_downgraded_only_on_request),
        cmocka_unit_test(an_undo_skips_the_migration),
        cmocka_unit_test(hosts_with_earlier_routes_are_named),
        cmocka_unit_test(cancel_ends_a_migration_that_hangs),
        cmocka_unit_test(variables_of_a_partition_merge_or_conflict),
        cmocka_unit_test(a_clone_leaves_its_routes_to_the_source),
        cmocka_unit_test(the_later_of_two_deploys_in_a_partition_wins_whole),
        cmocka_unit_test(one_of_two_hosts_migrates_and_one_of_three_needs_force),
        cmocka_unit_test(what_runs_after_an_upgrade_becomes_release_1),
        cmocka_unit_test(old_releases_and_their_removed_services_are_deleted),
        cmocka_unit_test(a_rollback_with_data_says_why_it_has_no_snapshot),
        cmocka_unit_test(a_rollback_with_data_leaves_a_kept_database_alone),
        cmocka_unit_test(cancelling_the_first_release_stops_its_migration),
        cmocka_unit_test(a_worker_rolls_back_with_its_site_unless_the_site_is_its_client),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
