#include "core/control/storage/backup_runs.h"

#include "backup_model.h"
#include "copy_cluster.h"
#include "core/control/catalog/restore_holds.h"
#include "core/control/placement/data_risks.h"

#include <string.h>

#include "test.h"

#define SETTLE (8 * KITH_SEC)

static const struct backup_info *info_at(struct world *w, unsigned node)
{
    const struct backup_list *all =
        world_question(w, node, WIRE_GET_BACKUPS, &(struct get_backups){bytes_str("db")});

    assert_true(all && all->backups_n == 1);
    return all->backups;
}

static struct world *with_backup(const char *volumes, uint32_t copies)
{
    struct world *w = cluster_new(3);
    struct service_spec spec = cluster_spec(w, "db", volumes, copies, /* manual= */ false);

    backup_model_enable(w, &spec, KITH_HOUR);
    world_apply(w, 0, &spec, 1);
    assert_true(world_done(w));
    world_pass(w, 2 * SETTLE);
    assert_int_equal(info_at(w, 0)->state, BACKUP_STATE_OK);
    return w;
}

static const struct backup_info *manage(struct world *w, enum backup_action action)
{
    assert_non_null(
        world_question(w, 0, WIRE_MANAGE_BACKUPS,
                       &(struct manage_backups){.service = bytes_str("db"), .action = action}));
    world_pass(w, SETTLE);
    return info_at(w, 0);
}

static bool hold(struct world *w, unsigned node, struct hold_for_restore request)
{
    return world_question(w, node, WIRE_HOLD_FOR_RESTORE, &request) != NULL;
}

static struct backup_risk risk_of(struct world *w)
{
    struct turn t = world_begin(w->nodes);
    struct backup_risk risk = data_risks_assess_backup(&w->nodes->control->context.catalog, &t,
                                                       world_service(w, 0, "db"));

    world_finish(w->nodes, &t);
    return risk;
}

static void a_snapshot_of_the_pool_needs_no_pause(void **state)
{
    (void)state;
    struct world *w = with_backup("a", 1);
    size_t mark = world_log_end(w);

    assert_true(world_logged(w, "backup capture", 0));
    backup_model_settings(w)->from_pool = true;
    assert_true(backup_model_request_backup(w, 0, "db"));
    world_pass(w, SETTLE);
    assert_true(world_logged(w, "backup upload", mark));
    assert_false(world_logged(w, "backup capture", mark));
    cluster_free(w);
}

static void a_restore_survives_a_crash_at_any_time(void **state)
{
    (void)state;
    struct world *w = with_backup("0a", 1);

    for (kith_time after_us = 0; after_us < 2 * KITH_SEC; after_us += 150 * KITH_MS) {
        unsigned home = world_host_of(w, "db");
        size_t mark = world_log_end(w);

        assert_true(backup_model_request_restore(w, home, "db"));
        world_pass(w, after_us);
        world_crash(w, home);
        world_restart(w, home);
        world_pass(w, 2 * SETTLE);
        assert_int_equal(info_at(w, 0)->outcome, world_logged(w, "backup replace", mark)
                                                     ? BACKUP_OUTCOME_SUCCEEDED
                                                     : BACKUP_OUTCOME_FAILED);
        assert_int_equal(world_running(w, "db"), 1);
    }
    cluster_free(w);
}

static void restore_after_loss(const char *volumes)
{
    struct world *w = with_backup(volumes, 0);
    struct service_spec reader = cluster_spec(w, "reader", "a", 0, /* manual= */ false);
    struct change move = {.kind = COMMAND_KIND_MOVE, .service = bytes_str("db"), .empty = true};
    unsigned home = world_host_of(w, "db"), other = (home + 1) % 3;

    cluster_power_off(w, home);
    world_pass(w, SETTLE);
    const struct backup_info *lost = info_at(w, other);

    assert_false(backup_model_request_restore(w, other, "db"));
    assert_true(
        hold(w, other, (struct hold_for_restore){.service = lost->service, .slot = lost->slot}));
    if (lost->lost_volume.len) {
        assert_true(bytes_equal_str(lost->lost_volume, "aa"));
        world_apply(w, other, &reader, 1);
        cluster_ask(w, other, VOLUME_ACTION_REPLACE, "aa", "");
        world_pass(w, SETTLE);
    }
    if (lost->lost_directory)
        assert_non_null(world_question(w, other, WIRE_CHANGE, &move));
    world_pass(w, 4 * SETTLE);
    assert_true(info_at(w, other)->held && !info_at(w, other)->settling);
    assert_true(backup_model_request_restore(w, other, "db"));
    world_pass(w, SETTLE);
    assert_int_equal(info_at(w, other)->outcome, BACKUP_OUTCOME_SUCCEEDED);
    assert_int_equal(world_running(w, "db") + world_running(w, "reader"), 0);
    assert_true(
        hold(w, other, (struct hold_for_restore){.service = lost->service, .release = true}));
    world_until(w, world_running(w, "db"), SETTLE);
    cluster_free(w);
}

static void nothing_starts_on_the_empty_successor_of_lost_data(void **state)
{
    (void)state;
    restore_after_loss("ba");
    restore_after_loss("0");
    restore_after_loss("0a");
}

static void a_held_slot_without_a_host_is_listed(void **state)
{
    (void)state;
    struct world *w = cluster_new(3);
    struct service_spec spec = cluster_spec(w, "db", "0", 0, /* manual= */ false);

    backup_model_enable(w, &spec, KITH_HOUR);
    spec.count = 2;
    spec.resources.memory_bytes = UINT64_C(1) << 50;
    world_apply(w, 0, &spec, 1);
    world_pass(w, SETTLE);
    assert_true(
        hold(w, 0, (struct hold_for_restore){.service = spec.name, .slot = bytes_str("1")}));
    const struct backup_info *info = info_at(w, 0);

    assert_true(info->held && info->settling && bytes_equal_str(info->slot, "1"));
    cluster_free(w);
}

static void a_missing_pool_counts_as_lost_before_the_next_inventory(void **state)
{
    (void)state;
    struct world *w = with_backup("a", 1);
    unsigned home = world_host_of(w, "db");

    for (unsigned k = 0; k < w->nodes_n; k++)
        pool_disks_settings(w)->faults[k] = DISK_LACKS_POOL;
    world_pass(w, 12 * KITH_SEC);
    assert_true(bytes_equal_str(info_at(w, home)->lost_volume, "aa"));
    cluster_free(w);
}

static void a_restore_into_a_lost_pool_fails_at_once(void **state)
{
    (void)state;
    struct world *w = with_backup("a", 1);
    unsigned home = world_host_of(w, "db");

    cluster_power_off(w, cluster_index(w, cluster_volume(w, home, "aa")->pool.standbys));
    cluster_power_off(w, home);
    pool_disks_settings(w)->faults[home] = DISK_FAILS;
    world_restart(w, home);
    world_pass(w, 4 * SETTLE);
    assert_true(backup_model_request_restore(w, home, "db"));
    world_pass(w, 2 * KITH_SEC);
    assert_int_equal(info_at(w, home)->outcome, BACKUP_OUTCOME_FAILED);
    assert_non_null(strstr(arena_str(&w->kept, info_at(w, home)->result), "--lost"));
    assert_int_equal(info_at(w, home)->state, BACKUP_STATE_FAILED);
    pool_disks_settings(w)->faults[home] = DISK_WORKS;
    world_until(w, world_running(w, "db"), KITH_MIN);
    world_pass(w, SETTLE);
    assert_false(world_logged(w, "backup fetch", 0));
    cluster_free(w);
}

/* The restore's date is then higher than the ids of all later snapshots. */
static void copies_count_again_after_a_restore_with_future_ids(void **)
{
    for (int standby_is_away = 0; standby_is_away <= 1; standby_is_away++) {
        struct world *w = with_backup("a", 1);
        unsigned home = world_host_of(w, "db");
        unsigned standby = cluster_index(w, cluster_volume(w, home, "aa")->pool.standbys);

        cluster_advance_ids(w, home);
        world_pass(w, 3 * CLUSTER_EVERY);
        if (standby_is_away)
            cluster_power_off(w, standby);
        assert_true(backup_model_request_restore(w, home, "db"));
        world_until(w, backup_model_count_restores(w), KITH_MIN);
        world_pass(w, 3 * CLUSTER_EVERY);
        world_crash(w, home);
        w->nodes[home].ulids = (struct ulid_source){0};
        world_restart(w, home);
        world_pass(w, KITH_MIN);
        const struct volume *v = cluster_volume(w, home, "aa");
        const struct state *state = w->nodes[home].state;
        struct copy_row own = copy_row_of(state, &v->home, &v->pool.set, &w->kept);
        struct copy_row copy = copy_row_of(state, &w->nodes[standby].id, &v->pool.set, &w->kept);

        assert_false(ulid_is_zero(&copy.snapshot.id));
        assert_int_equal(copy_is_before_restore(&own, &copy.snapshot), standby_is_away);
        if (standby_is_away)
            world_restart(w, standby);
        world_pass(w, 3 * KITH_MIN);
        assert_string_equal(arena_str(&w->kept, cluster_info(w, home, "aa")->problem), "");
        cluster_power_off(w, home);
        world_until(w, world_running(w, "db"), 2 * KITH_MIN);
        cluster_free(w);
    }
}

static void a_restore_ends_the_failure_of_earlier_backups(void **state)
{
    (void)state;
    struct world *w = with_backup("a", 0);
    struct hold_for_restore request = {.service = bytes_str("db"), .slot = bytes_str("0")};

    backup_model_settings(w)->failing = 1u << BACKUP_TASK_PREPARE;
    assert_int_equal(manage(w, BACKUP_ACTION_SAVE)->state, BACKUP_STATE_FAILED);
    assert_true(hold(w, 0, request)); /* delays the next backup */
    assert_true(backup_model_request_restore(w, 0, "db"));
    world_pass(w, SETTLE);
    assert_int_equal(info_at(w, 0)->state, BACKUP_STATE_PENDING);
    assert_false(risk_of(w).failed);
    request.release = true;
    assert_true(hold(w, 0, request));
    world_pass(w, SETTLE);
    assert_int_equal(info_at(w, 0)->state, BACKUP_STATE_FAILED);
    assert_true(risk_of(w).failed);
    cluster_free(w);
}

static void a_hold_neither_saves_nor_replaces_the_data_of_a_running_service(void **state)
{
    (void)state;
    struct world *w = with_backup("a", 0);

    assert_true(
        hold(w, 0, (struct hold_for_restore){.service = bytes_str("db"), .slot = bytes_str("0")}));
    const struct backup_info *info = manage(w, BACKUP_ACTION_ACCEPT);

    assert_int_equal(info->outcome, BACKUP_OUTCOME_FAILED);
    assert_false(info->held);
    cluster_free(w);
}

static void a_stack_remembers_when_it_was_held(void **state)
{
    (void)state;
    struct world *w = cluster_new(1);
    struct bytes shop = bytes_str("shop");

    assert_false(hold(w, 0, (struct hold_for_restore){0}));
    assert_true(hold(w, 0, (struct hold_for_restore){.stack = shop}));
    world_pass(w, KITH_MIN);
    assert_true(hold(w, 0, (struct hold_for_restore){.stack = shop, .release = true}));
    world_pass(w, SETTLE);
    struct turn t = world_begin(w->nodes);

    assert_int_equal((t.now_us - restore_holds_last_held_us(&t, shop)) / KITH_SEC,
                     SETTLE / KITH_SEC);
    assert_int_equal(restore_holds_last_held_us(&t, bytes_str("other")), 0);
    world_finish(w->nodes, &t);
    cluster_free(w);
}

static void the_expiry_is_suspended_until_the_data_are_accepted(void **state)
{
    (void)state;
    struct world *w = with_backup("a", 0);

    backup_model_settings(w)->emptied = true;
    assert_true(manage(w, BACKUP_ACTION_SAVE)->expiry_suspended);
    assert_true(risk_of(w).expiry_suspended);
    assert_false(manage(w, BACKUP_ACTION_ACCEPT)->expiry_suspended);
    cluster_free(w);
}

static void a_volume_without_backups_reports_that_it_has_emptied(void **state)
{
    (void)state;
    struct world *w = cluster_new(3);
    struct service_spec spec = cluster_spec(w, "db", "a", 1, /* manual= */ false);

    w->written = 50 << 20;
    world_apply(w, 0, &spec, 1);
    world_pass(w, SETTLE);
    assert_false(cluster_info(w, 0, "aa")->emptied);
    w->written = 4096;
    world_pass(w, KITH_MIN);
    assert_true(cluster_info(w, 0, "aa")->emptied);
    assert_int_equal(manage(w, BACKUP_ACTION_ACCEPT)->outcome, BACKUP_OUTCOME_SUCCEEDED);
    world_pass(w, KITH_MIN);
    assert_false(cluster_info(w, 0, "aa")->emptied);
    cluster_free(w);
}

/* Saves simulating a day. */
static void make_verification_due(struct world *w)
{
    const struct ulid *id = &world_service(w, 0, "db")->id;
    const struct slot slot = slot_ordinal(0);
    struct backup_key key = backup_key(BACKUP_KEY_STATUS, id, &slot);
    struct turn t = world_begin(w->nodes);
    struct backup_status_row status = backup_status_of(t.state, id, &slot, &w->kept);
    struct buf value = {0};

    status.verify_due_ms -= BACKUP_VERIFY_INTERVAL_MS;
    backup_status_row_encode(&value, &status);
    assert_int_equal(
        state_put(t.state, TABLE_ID_BACKUP, bytes_of(key.b, key.len), buf_bytes(&value), 0, 0), 0);
    world_finish(w->nodes, &t);
    buf_deinit(&value);
}

static void a_failed_verification_outlasts_successful_backups(void **state)
{
    (void)state;
    struct world *w = with_backup("a", 0);

    backup_model_settings(w)->failing = 1u << BACKUP_TASK_VERIFY;
    assert_false(manage(w, BACKUP_ACTION_SAVE)->verify_error.len);
    make_verification_due(w);
    assert_int_equal(manage(w, BACKUP_ACTION_SAVE)->outcome, BACKUP_OUTCOME_SUCCEEDED);
    backup_model_settings(w)->failing = 0;
    assert_true(manage(w, BACKUP_ACTION_SAVE)->verify_error.len);
    assert_int_equal(info_at(w, 0)->state, BACKUP_STATE_FAILED);
    assert_true(risk_of(w).verify_failed);
    assert_true(manage(w, BACKUP_ACTION_VERIFY)->verified_ms);
    assert_false(risk_of(w).verify_failed);
    assert_int_equal(manage(w, BACKUP_ACTION_REKEY)->outcome, BACKUP_OUTCOME_SUCCEEDED);
    cluster_free(w);
}

static void a_restore_is_listed_before_its_host_accepts_it(void **state)
{
    (void)state;
    struct world *w = with_backup("a", 1);
    unsigned home = world_host_of(w, "db");

    cluster_power_off(w, cluster_index(w, cluster_volume(w, home, "aa")->pool.standbys));
    cluster_power_off(w, home);
    pool_disks_settings(w)->faults[home] = DISK_HANGS;
    world_restart(w, home);
    world_pass(w, SETTLE);
    assert_true(backup_model_request_restore(w, home, "db"));
    assert_int_equal(info_at(w, home)->state, BACKUP_STATE_RESTORING);
    world_pass(w, BACKUP_REQUEST_TTL_MS * KITH_MS);
    assert_int_not_equal(info_at(w, home)->state, BACKUP_STATE_RESTORING);
    cluster_free(w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_snapshot_of_the_pool_needs_no_pause),
        cmocka_unit_test(a_restore_survives_a_crash_at_any_time),
        cmocka_unit_test(nothing_starts_on_the_empty_successor_of_lost_data),
        cmocka_unit_test(a_held_slot_without_a_host_is_listed),
        cmocka_unit_test(a_missing_pool_counts_as_lost_before_the_next_inventory),
        cmocka_unit_test(a_restore_into_a_lost_pool_fails_at_once),
        cmocka_unit_test(copies_count_again_after_a_restore_with_future_ids),
        cmocka_unit_test(a_restore_ends_the_failure_of_earlier_backups),
        cmocka_unit_test(a_hold_neither_saves_nor_replaces_the_data_of_a_running_service),
        cmocka_unit_test(a_stack_remembers_when_it_was_held),
        cmocka_unit_test(the_expiry_is_suspended_until_the_data_are_accepted),
        cmocka_unit_test(a_volume_without_backups_reports_that_it_has_emptied),
        cmocka_unit_test(a_failed_verification_outlasts_successful_backups),
        cmocka_unit_test(a_restore_is_listed_before_its_host_accepts_it),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
