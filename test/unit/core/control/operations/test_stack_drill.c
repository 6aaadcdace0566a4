/* Drills of whole stacks, and their schedule. */
#include "core/control/catalog/realm_rows.h"
#include "core/control/operations/operation_rows.h"
#include "core/control/operations/stack_drill.h"
#include "core/control/placement/data_risks.h"
#include "core/control/stacks/drill_schedule.h"
#include "core/control/stacks/stack_rows.h"
#include "lib/base/rehearsal_names.h"

#include "../stacks/shop.h"
#include "backup_model.h"
#include "copy_cluster.h"

#define HOSTS   3
#define COPY    "shop--rehearsal-00002a-"
#define WEEK_MS (7 * DRILL_SCHEDULE_DAY_MS)

static const struct ulid drill_id = {.b = {1, [15] = 0x2a}};

enum { DB, WEB, EXTRA };

struct project {
    struct service_spec specs[3];
    uint32_t count;
    struct backup_spec backups[2];
    struct start_dependency after;
};

/* Both services have backups, and the site waits for the database. */
static struct project *make_project(struct world *w, uint32_t drill_ms)
{
    struct project *p = arena_alloc(&w->kept, sizeof(*p));

    *p = (struct project){.specs = {shop_spec(w, "db", 1, false), shop_spec(w, "web", 1, false),
                                    shop_spec(w, "extra", 1, false)},
                          .count = 2,
                          .after = {bytes_str("shop-db"), START_CONDITION_HEALTHY, false}};
    shop_mount(w, &p->specs[DB], "shop_orders");
    shop_mount(w, &p->specs[WEB], "shop_uploads");
    p->specs[WEB].depends_on = &p->after;
    p->specs[WEB].depends_on_n = 1;
    for (unsigned k = DB; k <= WEB; k++) {
        backup_model_enable(w, &p->specs[k], KITH_HOUR);
        p->backups[k] = *p->specs[k].backup;
        p->specs[k].backup = &p->backups[k];
        p->specs[k].rollback_ms = 60000;
    }
    p->backups[DB].drill_ms = drill_ms;
    return p;
}

static bool deploy(struct world *w, const struct project *p)
{
    struct bundle bundles[3] = {0};
    struct deployment d = {.stack = bytes_str("shop"), .bundles = bundles, .bundles_n = p->count};
    bool is_accepted =
        world_question(w, 0, WIRE_APPLY,
                       &(struct apply){.specs = p->specs, .specs_n = p->count, .deployment = &d});

    world_pass(w, is_accepted ? SOON : 0);
    return is_accepted;
}

static struct world *make_world(void)
{
    struct world *w = cluster_new(HOSTS);

    pool_disks_settings(w)->allows_deletion = true; /* of the copy's volumes */
    return w;
}

static struct world *start_shop(uint32_t drill_ms)
{
    struct world *w = make_world();

    assert_true(deploy(w, make_project(w, drill_ms)));
    return w;
}

static bool start_drill(struct world *w, unsigned node)
{
    return world_question(w, node, WIRE_START_STACK_DRILL,
                          &(struct start_stack_drill){.id = drill_id, .stack = bytes_str("shop")});
}

static struct operation_rows list_drills(struct world *w, unsigned node, bool open_only)
{
    return operation_rows_list(w->nodes[node].state, open_only, &w->kept);
}

/* The world takes no samples, which drive the schedule in a daemon. Returns whether a drill has started. */
static bool check_schedule(struct world *w)
{
    struct turn t = world_begin(w->nodes);

    stack_drill_start_due(w->nodes->control, &t);
    world_finish(w->nodes, &t);
    return list_drills(w, 0, /* open_only= */ true).count > 0;
}

static const struct catalog *catalog_of(struct world *w)
{
    return &w->nodes->control->context.catalog;
}

static const struct drill_status *read_status(struct world *w)
{
    return drill_schedule_describe(catalog_of(w), bytes_str("shop"), &w->kept);
}

static const char *find_problem(struct world *w)
{
    return arena_str(&w->kept,
                     drill_schedule_find_problem(catalog_of(w), bytes_str("shop"), &w->kept));
}

/* Returns the newest drill, once nothing of it is left. */
static const struct operation_row *await_end(struct world *w)
{
    world_pass(w, KITH_SEC);
    for (unsigned k = 0; k < 600 && list_drills(w, 0, /* open_only= */ true).count; k++)
        world_pass(w, KITH_SEC);
    world_pass(w, 5 * KITH_SEC);
    struct operation_rows all = list_drills(w, 0, /* open_only= */ false);
    struct operation_row *row = arena_alloc(&w->kept, sizeof(*row));

    for (uint32_t k = 0; k < all.count; k++) {
        if (all.items[k].started_ms > row->started_ms)
            wire_copy(&w->kept, &operation_row_struct, row, &all.items[k]);
    }
    assert_string_equal(arena_str(&w->kept, row->waiting_for), "");
    assert_false(operation_is_open(row->state));
    for (struct row r = {0}; state_walk(w->nodes->state, TABLE_ID_STACK, &r);)
        assert_false(rehearsal_name_matches(r.key));
    assert_int_equal(catalog_of(w)->volumes.count, 2);
    return row;
}

static void assert_passes(struct world *w)
{
    assert_string_equal(arena_str(&w->kept, await_end(w)->error), "");
    assert_int_equal(read_status(w)->error.len, 0);
}

static bool has_logged(const struct operation_row *row, const char *part)
{
    bool found = false;

    for (uint32_t k = 0; k < row->log_n; k++)
        found |= has(row->log[k].text, part);
    return found;
}

static void cancel_drill(struct world *w)
{
    struct ulid id = list_drills(w, 0, /* open_only= */ true).items->id;

    assert_true(world_question(w, 0, WIRE_CANCEL_OPERATION, &(struct cancel_operation){id}));
    assert_true(await_end(w)->cancelled);
}

static void a_drill_restores_each_backup_and_leaves_production_alone(void **state)
{
    (void)state;
    struct world *w = start_shop(0);

    assert_null(read_status(w));
    assert_false(check_schedule(w));
    assert_true(start_drill(w, 1) && start_drill(w, 1));
    assert_passes(w);
    assert_int_equal(backup_model_count_restores(w), 2);
    assert_int_equal(times_logged(w, "start " COPY "db"), 1);
    assert_int_equal(times_logged(w, "start shop-db") + times_logged(w, "start shop-web"), 2);
    assert_true(read_status(w)->passed_ms && read_status(w)->duration_ms);
    assert_int_equal(read_status(w)->next_ms, 0);
    cluster_free(w);
}

static void the_shortest_interval_sets_the_schedule(void **state)
{
    (void)state;
    struct world *w = make_world();
    struct project *p = make_project(w, WEEK_MS);

    p->backups[WEB].drill_ms = 60000;
    assert_true(deploy(w, p) && check_schedule(w));
    assert_passes(w);
    assert_int_equal(read_status(w)->next_ms, read_status(w)->passed_ms + 60000);
    assert_false(check_schedule(w));
    world_pass(w, KITH_MIN);
    assert_true(check_schedule(w));
    cluster_free(w);
}

static void the_first_drill_waits_for_the_first_backups(void **state)
{
    (void)state;
    struct world *w = make_world();
    struct project *p = make_project(w, WEEK_MS);

    backup_model_settings(w)->failing = 1u << BACKUP_TASK_UPLOAD;
    assert_true(deploy(w, p));
    assert_false(check_schedule(w));
    assert_string_equal(find_problem(w), "");
    backup_model_settings(w)->failing = 0;
    world_pass(w, 2 * KITH_MIN);
    assert_true(check_schedule(w));
    cluster_free(w);
}

static void a_failure_is_reported_until_a_drill_passes(void **state)
{
    (void)state;
    struct world *w = start_shop(WEEK_MS);

    backup_model_settings(w)->failing = 1u << BACKUP_TASK_FETCH;
    assert_true(check_schedule(w));
    assert_has(await_end(w)->error, "cannot be restored");
    assert_has(read_status(w)->error, "input/output error");
    assert_string_equal(find_problem(w), "the last one has failed");
    assert_int_equal(read_status(w)->next_ms, read_status(w)->tried_ms + DRILL_SCHEDULE_DAY_MS);
    assert_false(check_schedule(w));
    backup_model_settings(w)->failing = 0;
    assert_true(start_drill(w, 0));
    (void)await_end(w);
    assert_string_equal(find_problem(w), "");
    assert_int_equal(read_status(w)->next_ms, read_status(w)->passed_ms + WEEK_MS);
    cluster_free(w);
}

static const struct backup_info *read_backup(struct world *w, const char *service)
{
    const struct backup_list *all =
        world_question(w, 0, WIRE_GET_BACKUPS, &(struct get_backups){bytes_str(service)});

    assert_true(all && all->backups_n == 1);
    return all->backups;
}

static void drill_database(struct world *w, const char *snapshot, bool passes)
{
    backup_model_settings(w)->failing = passes ? 0 : 1u << BACKUP_TASK_FETCH;
    assert_true(world_question(
        w, 0, WIRE_START_DRILL,
        &(struct start_drill){.service = bytes_str("shop-db"), .snapshot = bytes_str(snapshot)}));
    assert_int_equal(await_end(w)->error.len == 0, passes);
}

static void the_backups_are_failed_until_a_later_drill_passes(void **state)
{
    (void)state;
    struct world *w = start_shop(WEEK_MS);

    backup_model_settings(w)->failing = 1u << BACKUP_TASK_FETCH;
    assert_true(check_schedule(w));
    (void)await_end(w);
    assert_int_equal(read_backup(w, "shop-db")->state, BACKUP_STATE_FAILED);
    assert_has(read_backup(w, "shop-web")->message, "drill of its stack has failed");
    drill_database(w, "", /* passes= */ true);
    drill_database(w, "0123abcd", /* passes= */ false);
    assert_int_equal(read_backup(w, "shop-db")->state, BACKUP_STATE_OK);
    assert_int_equal(read_backup(w, "shop-web")->state, BACKUP_STATE_FAILED);
    drill_database(w, "", /* passes= */ false);
    assert_int_equal(read_backup(w, "shop-db")->state, BACKUP_STATE_FAILED);
    assert_has(read_backup(w, "shop-db")->message, "its last restore drill has failed");
    backup_model_settings(w)->failing = 0;
    assert_true(start_drill(w, 0));
    assert_passes(w);
    assert_int_equal(read_backup(w, "shop-db")->state, BACKUP_STATE_OK);
    assert_int_equal(read_backup(w, "shop-web")->state, BACKUP_STATE_OK);
    cluster_free(w);
}

static void backdate_result(struct world *w, int64_t by_ms)
{
    struct drill_status status = *read_status(w);
    struct turn t = world_begin(w->nodes);

    status.passed_ms = status.tried_ms -= by_ms;
    stack_row_put(&w->nodes->control->context, &t, STACK_DRILL_STATUS, bytes_str("shop"),
                  &(struct stack_row){.name = bytes_str("shop"), .drill = &status});
    world_finish(w->nodes, &t);
}

static void a_new_interval_is_overdue_only_if_no_drill_follows(void **state)
{
    (void)state;
    struct world *w = start_shop(0);
    struct project *p = make_project(w, WEEK_MS);

    assert_true(start_drill(w, 0));
    assert_passes(w);
    backdate_result(w, 2 * WEEK_MS);
    assert_true(deploy(w, p));
    assert_string_equal(find_problem(w), "");
    world_pass(w, 10 * KITH_MIN);
    assert_string_equal(find_problem(w), "it has been due for more than a day");
    assert_true(check_schedule(w));
    assert_string_equal(find_problem(w), "");
    cluster_free(w);
}

static void a_standby_cluster_neither_runs_nor_misses_a_drill(void **state)
{
    (void)state;
    struct world *w = start_shop(WEEK_MS);
    struct bytes services = bytes_str("shop-*");
    struct buf value = {0};

    assert_true(start_drill(w, 0));
    assert_passes(w);
    backdate_result(w, 2 * WEEK_MS);
    world_pass(w, 10 * KITH_MIN);
    assert_string_not_equal(find_problem(w), "");
    struct turn t = world_begin(w->nodes);

    realm_row_encode(
        &value, &(struct realm_row){
                    .bridge = bytes_str("eu"), .epoch = 1, .services = &services, .services_n = 1});
    assert_int_equal(state_put(t.state, TABLE_ID_REALM, bytes_str("shop"), buf_bytes(&value), 0, 0),
                     0);
    world_finish(w->nodes, &t);
    assert_string_equal(find_problem(w), "");
    assert_false(check_schedule(w));
    buf_deinit(&value);
    cluster_free(w);
}

static void the_result_is_deleted_with_the_stack(void **state)
{
    (void)state;
    struct world *w = start_shop(0);
    struct remove_stack request = {.stack = bytes_str("shop"), .volumes = true};

    assert_true(start_drill(w, 0));
    assert_passes(w);
    assert_true(world_question(w, 0, WIRE_REMOVE_STACK, &request));
    world_pass(w, SOON);
    assert_true(world_question(
        w, 0, WIRE_CHANGE_VOLUME,
        &(struct change_volume){.action = VOLUME_ACTION_REMOVE, .stack = request.stack}));
    world_pass(w, SOON);
    assert_true(world_question(w, 0, WIRE_REMOVE_STACK, &request));
    assert_false(state_walk(w->nodes->state, TABLE_ID_STACK, &(struct row){0}));
    cluster_free(w);
}

static void a_copy_that_does_not_work_fails_it(void **state)
{
    (void)state;
    static const unsigned traits[] = {TRAIT_CRASHES, TRAIT_BROKEN, TRAIT_SICK};

    for (size_t k = 0; k < sizeof(traits) / sizeof(*traits); k++) {
        struct world *w = start_shop(0);

        world_trait(w, COPY "web", traits[k]);
        assert_true(start_drill(w, 0));
        assert_has(await_end(w)->error, "the drill failed: web");
        assert_int_equal(read_status(w)->passed_ms, 0);
        cluster_free(w);
    }
}

static void what_cannot_be_isolated_is_left_out_unless_it_has_a_backup(void **state)
{
    (void)state;
    struct world *w = make_world();
    struct project *p = make_project(w, 0);

    p->count = 3;
    p->specs[EXTRA].container.privileged = true;
    assert_true(deploy(w, p) && start_drill(w, 0));
    assert_true(has_logged(await_end(w), "extra is left out, because it is privileged"));
    assert_int_equal(times_logged(w, "start " COPY "extra"), 0);
    assert_int_equal(read_status(w)->error.len, 0);
    cluster_free(w);

    w = make_world();
    p = make_project(w, WEEK_MS);
    p->specs[DB].container.privileged = true;
    assert_true(deploy(w, p));
    assert_false(check_schedule(w));
    assert_has(read_status(w)->error, "db is privileged");
    cluster_free(w);
}

static void assert_drill_refused(struct world *w, const struct project *p, const char *why)
{
    assert_true(!p || deploy(w, p));
    assert_false(start_drill(w, 0));
    assert_true(world_refused(w, why));
    assert_null(read_status(w));
    cluster_free(w);
}

static void a_drill_that_would_prove_nothing_is_refused(void **state)
{
    (void)state;
    assert_drill_refused(make_world(), /* p= */ NULL, "it is not deployed");
    struct world *w = make_world();
    struct project *p = make_project(w, 0);

    p->specs[DB].backup = p->specs[WEB].backup = NULL;
    assert_drill_refused(w, p, "none of its services has a backup");
    p = make_project(w = make_world(), 0);
    p->specs[DB].check = p->specs[WEB].check = (struct check_spec){0};
    p->specs[WEB].depends_on_n = 0;
    assert_drill_refused(w, p, "none of its services has a health check");
    w = start_shop(0);
    cluster_isolate(w, 0);
    world_pass(w, SOON);
    assert_drill_refused(w, /* p= */ NULL, "needs a majority");
}

static void a_cancelled_drill_fails_only_if_it_was_due(void **state)
{
    (void)state;
    struct world *w = start_shop(WEEK_MS);

    assert_true(check_schedule(w));
    cancel_drill(w);
    assert_has(read_status(w)->error, "was cancelled");
    assert_false(check_schedule(w));
    cluster_free(w);

    w = start_shop(WEEK_MS);
    assert_true(check_schedule(w));
    assert_passes(w);
    assert_true(start_drill(w, 0));
    cancel_drill(w);
    assert_string_equal(find_problem(w), "");
    cluster_free(w);
}

static void removing_the_stack_cancels_its_drill(void **state)
{
    (void)state;
    for (kith_time delay = 0; delay <= 6 * KITH_SEC; delay += 3 * KITH_SEC) {
        struct world *w = start_shop(WEEK_MS);

        world_trait(w, COPY "web", TRAIT_SICK);
        assert_true(start_drill(w, 0));
        world_pass(w, delay);
        assert_true(world_question(w, 0, WIRE_REMOVE_STACK,
                                   &(struct remove_stack){.stack = bytes_str("shop")}));
        assert_has(await_end(w)->error, "was removed");
        assert_true(deploy(w, make_project(w, WEEK_MS)));
        assert_string_equal(find_problem(w), "");
        cluster_free(w);
    }
}

static void a_deploy_that_drops_a_backup_restarts_the_drill(void **state)
{
    (void)state;
    struct world *w = start_shop(WEEK_MS);
    struct project *p = make_project(w, WEEK_MS);

    p->specs[WEB].backup = NULL;
    assert_true(check_schedule(w) && deploy(w, p));
    assert_true(await_end(w)->cancelled);
    assert_string_equal(find_problem(w), "");
    assert_true(check_schedule(w));
    assert_passes(w);
    cluster_free(w);
}

/* Returns a host other than the first, preferably without production's data. */
static unsigned choose_coordinator(struct world *w)
{
    return world_host_of(w, "shop-db") == 1 || world_host_of(w, "shop-web") == 1 ? 2 : 1;
}

static void it_passes_although_its_coordinator_restarts(void **state)
{
    (void)state;
    for (kith_time delay = 100 * KITH_MS; delay < 15 * KITH_SEC; delay += 1300 * KITH_MS) {
        struct world *w = start_shop(0);
        unsigned coordinator = choose_coordinator(w);

        assert_true(start_drill(w, coordinator));
        world_pass(w, delay);
        world_crash(w, coordinator);
        world_pass(w, 20 * KITH_SEC);
        world_restart(w, coordinator);
        assert_passes(w);
        assert_int_equal(backup_model_count_restores(w), 2);
        cluster_free(w);
    }
}

static void assert_only_production_is_at_risk(struct world *w)
{
    const struct volume_risk *risks;
    struct turn t = world_begin(w->nodes);

    for (uint32_t k = 0, n = data_risks_list_volumes(&risks, catalog_of(w), &t, &w->kept); k < n;
         k++)
        assert_false(rehearsal_name_matches(risks[k].volume->name));
    world_finish(w->nodes, &t);
}

static void lose_host_during_drill(struct world *w)
{
    assert_true(check_schedule(w));
    struct bytes stack = list_drills(w, 0, /* open_only= */ true).items->clone.stack;
    const char *db = arena_printf(&w->kept, BYTES_FMT "-db", BYTES_ARG(stack));

    world_until(w, world_running(w, db), 2 * KITH_MIN);
    unsigned host = world_host_of(w, db);

    cluster_power_off(w, host);
    for (unsigned k = 0; k < 120; k++) {
        world_pass(w, KITH_SEC);
        assert_only_production_is_at_risk(w);
    }
    world_pass(w, 18 * KITH_MIN);
    world_restart(w, host);
    world_pass(w, KITH_MIN);
    assert_true(await_end(w)->error.len);
}

static void a_drill_that_loses_a_host_is_repeated_once(void **state)
{
    (void)state;
    struct world *w = make_world();
    struct project *p = make_project(w, WEEK_MS);

    assert_true(world_question(
        w, 0, WIRE_CHANGE, &(struct change){.kind = COMMAND_KIND_DRAIN, .node = bytes_str("a")}));
    p->specs[WEB].min_up_ms = 30000; /* so that the drill lasts */
    assert_true(deploy(w, p));
    world_pass(w, 2 * KITH_MIN);
    lose_host_during_drill(w);
    assert_string_equal(find_problem(w), "");
    lose_host_during_drill(w);
    assert_string_equal(find_problem(w), "the last one has failed");
    cluster_free(w);
}

static void it_waits_for_a_host_that_has_shut_down(void **state)
{
    (void)state;
    struct world *w = start_shop(WEEK_MS);

    world_pass(w, 2 * KITH_MIN);
    world_shut_down(w, HOSTS - 1);
    world_pass(w, KITH_MIN);
    assert_false(check_schedule(w));
    world_restart(w, HOSTS - 1);
    world_pass(w, KITH_MIN);
    assert_true(check_schedule(w));
    cluster_free(w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_drill_restores_each_backup_and_leaves_production_alone),
        cmocka_unit_test(the_shortest_interval_sets_the_schedule),
        cmocka_unit_test(the_first_drill_waits_for_the_first_backups),
        cmocka_unit_test(a_failure_is_reported_until_a_drill_passes),
        cmocka_unit_test(the_backups_are_failed_until_a_later_drill_passes),
        cmocka_unit_test(a_new_interval_is_overdue_only_if_no_drill_follows),
        cmocka_unit_test(a_standby_cluster_neither_runs_nor_misses_a_drill),
        cmocka_unit_test(the_result_is_deleted_with_the_stack),
        cmocka_unit_test(a_copy_that_does_not_work_fails_it),
        cmocka_unit_test(what_cannot_be_isolated_is_left_out_unless_it_has_a_backup),
        cmocka_unit_test(a_drill_that_would_prove_nothing_is_refused),
        cmocka_unit_test(a_cancelled_drill_fails_only_if_it_was_due),
        cmocka_unit_test(removing_the_stack_cancels_its_drill),
        cmocka_unit_test(a_deploy_that_drops_a_backup_restarts_the_drill),
        cmocka_unit_test(a_drill_that_loses_a_host_is_repeated_once),
        cmocka_unit_test(it_waits_for_a_host_that_has_shut_down),
        cmocka_unit_test(it_passes_although_its_coordinator_restarts),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
