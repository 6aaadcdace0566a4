#include "copy_cluster.h"
#include "core/control/storage/snapshot_editor.h"
#include "core/control/storage/snapshot_requests.h"
#include "core/state/restore.h"

#include "test.h"

#include <string.h>

/* The model runs a snapshot_order as a pool_order without a task. */
#define SAVING POOL_TASK_BIT(POOL_TASK_GROW)

static void apply_with_rollback(struct world *w, const char *image, uint32_t rollback_ms)
{
    struct service_spec spec = cluster_spec(w, "db", "a", 1, /* manual= */ false);
    struct copies_spec policy = *spec.copies;

    policy.snapshots = 2;
    spec.copies = &policy;
    spec.rollback_ms = rollback_ms;
    spec.container.image = bytes_str(image);
    world_apply(w, 0, &spec, 1);
    assert_true(world_done(w));
    world_pass(w, KITH_MIN);
    assert_int_equal(world_running(w, "db"), 1);
}

static void apply(struct world *w, const char *image)
{
    apply_with_rollback(w, image, /* rollback_ms= */ 0);
}

static const struct service_spec *current_spec(struct world *w)
{
    return target_spec(&w->nodes[0].control->context.catalog, world_service(w, 0, "db"));
}

static bool runs_image(struct world *w, const char *image)
{
    const struct service *s = world_service(w, 0, "db");

    return world_running(w, "db") == 1 &&
           bytes_equal_str(current_spec(w)->container.image, image) &&
           ulid_equal(instance_spec(service_first_instance(s)), &s->row.spec);
}

static struct world *begin(void)
{
    struct world *w = cluster_new(3);

    pool_disks_settings(w)->allows_deletion = true;
    apply(w, "one");
    apply(w, "two");
    return w;
}

static bool roll_back(struct world *w, unsigned node)
{
    struct change request = {
        .kind = COMMAND_KIND_ROLLBACK, .service = bytes_str("db"), .with_data = true};
    struct buf out = {0};

    change_encode(&out, &request);
    world_request(w, node, WIRE_CHANGE, buf_bytes(&out));
    buf_deinit(&out);
    return world_done(w);
}

static uint32_t count_snapshots(struct world *w, const char *state)
{
    const struct volume_snapshot_list *list = world_question(
        w, 0, WIRE_GET_VOLUME_SNAPSHOTS, &(struct get_volume_snapshots){bytes_str("aa")});
    uint32_t count = 0;

    for (uint32_t k = 0; k < list->snapshots_n; k++)
        count += bytes_equal_str(list->snapshots[k].state, state);
    return count;
}

static void test_only_the_newest_snapshots_are_kept(void **state)
{
    (void)state;
    struct world *w = begin();

    assert_int_equal(count_snapshots(w, "ready"), 1);
    apply(w, "three");
    apply(w, "four");
    assert_int_equal(count_snapshots(w, "ready"), 2);
    assert_int_equal(count_snapshots(w, "removing"), 0);
    cluster_free(w);
}

/* Only a drop deletes the set's directory and the empty pool, so one has to begin after the snapshots are gone. */
static void test_the_set_is_dropped_after_its_last_snapshot(void **state)
{
    (void)state;
    struct world *w = begin();
    unsigned home = world_host_of(w, "db");
    struct service_spec spec = cluster_spec(w, "db", "a", 0, /* manual= */ false);

    world_apply(w, 0, &spec, 1);
    world_until(w, pool_disks_running(w, home) & POOL_TASK_BIT(POOL_TASK_DROP), KITH_MIN);
    pool_disks_settings(w)->late[home] = POOL_TASK_BIT(POOL_TASK_DROP) | SAVING;
    world_pass(w, KITH_MIN);
    assert_int_equal(pool_disks_running(w, home), POOL_TASK_BIT(POOL_TASK_DROP) | SAVING);
    uint32_t tasks = pool_disks_counts(w).tasks;

    pool_disks_settings(w)->late[home] = POOL_TASK_BIT(POOL_TASK_DROP);
    world_pass(w, 5 * KITH_SEC);
    pool_disks_settings(w)->late[home] = 0;
    world_pass(w, KITH_MIN);
    assert_int_equal(pool_disks_counts(w).tasks, tasks + 1);
    assert_int_equal(pool_disks_usage(w, home).snapshots, 0);
    cluster_free(w);
}

/* Returns the new home, which has not fetched any snapshot yet. */
static unsigned move_to_standby(struct world *w)
{
    unsigned target = cluster_index(w, cluster_volume(w, 0, "aa")->pool.standbys);

    cluster_ask(w, 0, VOLUME_ACTION_MOVE, "aa", w->nodes[target].name);
    world_until(w, cluster_index(w, &cluster_volume(w, target, "aa")->home) == target, KITH_MIN);
    return target;
}

static void assert_rollback_works(struct world *w, unsigned node)
{
    assert_true(roll_back(w, node));
    world_pass(w, KITH_MIN);
    assert_true(world_logged(w, "data replaced@", 0));
    assert_int_equal(world_running(w, "db"), 1);
}

static void test_a_move_ends_with_the_snapshots_whenever_the_daemon_restarts(void **state)
{
    (void)state;
    for (kith_time after_us = 0; after_us < 800 * KITH_MS; after_us += 130 * KITH_MS) {
        struct world *w = begin();
        unsigned previous = world_host_of(w, "db"), home = move_to_standby(w);

        world_pass(w, after_us);
        world_crash(w, home);
        world_restart(w, home);
        world_until(w, cluster_volume(w, home, "aa")->state == VOLUME_STATE_READY, KITH_MIN);
        cluster_power_off(w, previous);
        assert_rollback_works(w, home);
        cluster_free(w);
    }
}

static void test_snapshots_follow_a_failover_when_their_host_is_back(void **state)
{
    (void)state;
    struct world *w = begin();
    unsigned previous = world_host_of(w, "db");

    cluster_power_off(w, previous);
    world_pass(w, KITH_MIN);
    assert_false(roll_back(w, world_host_of(w, "db")));
    assert_true(world_refused(w, "when that host is back"));
    world_restart(w, previous);
    world_pass(w, KITH_MIN);
    assert_null(
        state_first(w->nodes[0].state, TABLE_ID_SNAPSHOT, ulid_bytes(&w->nodes[previous].id)));
    assert_rollback_works(w, 0);
    cluster_free(w);
}

static void test_a_snapshot_that_cannot_follow_stays_where_it_is(void **state)
{
    (void)state;
    struct world *w = begin();
    unsigned home = move_to_standby(w);

    pool_disks_settings(w)->failing[home] = POOL_TASK_BIT(POOL_TASK_RECEIVE);
    world_until(w, cluster_volume(w, home, "aa")->state == VOLUME_STATE_READY, KITH_MIN);
    assert_false(roll_back(w, home));
    assert_true(world_refused(w, "no space left"));
    pool_disks_settings(w)->failing[home] = 0;
    world_pass(w, KITH_MIN);
    assert_rollback_works(w, 0);
    cluster_free(w);
}

/* A backup of the cluster state has no rows of hosts. */
static void test_snapshots_are_listed_after_a_restore_of_the_state(void **state)
{
    (void)state;
    for (int moves = 0; moves < 2; moves++) {
        struct world *w = begin();
        unsigned host = world_host_of(w, "db");
        struct volume_pool pool = cluster_volume(w, host, "aa")->pool;
        struct snapshot_editor editor;

        if (moves)
            pool_disks_settings(w)->failing[move_to_standby(w)] = POOL_TASK_BIT(POOL_TASK_RECEIVE);
        world_pass(w, KITH_MIN);
        struct turn t = world_begin(&w->nodes[host]);

        pool_disks_settings(w)->stray_set = &pool.set;
        snapshot_editor_init(&editor, &w->nodes[host].control->context, &t, &pool.set);
        snapshot_editor_delete(&editor);
        snapshot_editor_deinit(&editor);
        assert_int_equal(restore_put_owner(t.state, &pool.set), 0);
        world_finish(&w->nodes[host], &t);
        world_restart(w, host);
        world_pass(w, KITH_MIN);
        assert_int_equal(count_snapshots(w, moves ? "unavailable" : "ready"), 1);
        /* The third host has reported the set too, as a replaced standby would. */
        size_t dropped = world_logged(w, "pool drop@", 0);

        assert_true(dropped && !world_logged(w, "pool drop@", dropped));
        cluster_free(w);
    }
}

static void test_a_failed_snapshot_fails_the_update(void **state)
{
    (void)state;
    struct world *w = begin();
    unsigned home = world_host_of(w, "db");

    pool_disks_settings(w)->failing[home] = SAVING;
    apply(w, "three");
    assert_int_equal(count_snapshots(w, "failed"), 1);
    assert_true(runs_image(w, "two"));
    apply_with_rollback(w, "three", UINT32_MAX);
    assert_true(runs_image(w, "three"));
    assert_false(roll_back(w, 0));
    assert_true(world_refused(w, "no space left"));
    world_change(w, 0, COMMAND_KIND_ROLLBACK, "db", 0, /* cascade= */ false);
    world_pass(w, KITH_MIN);
    assert_true(runs_image(w, "two"));
    cluster_free(w);
}

static void test_a_slow_snapshot_is_given_up(void **state)
{
    (void)state;
    struct world *w = begin();

    pool_disks_settings(w)->slowdown = 10000;
    apply(w, "three");
    assert_int_equal(count_snapshots(w, "failed"), 1);
    assert_true(runs_image(w, "two"));
    cluster_free(w);
}

static void test_a_restore_is_done_once_whenever_the_daemon_restarts(void **state)
{
    (void)state;
    for (kith_time after_us = 0; after_us < 600 * KITH_MS; after_us += 15 * KITH_MS) {
        struct world *w = begin();
        unsigned home = world_host_of(w, "db");
        size_t asked = world_log_end(w);

        assert_true(roll_back(w, (home + 1) % 3));
        world_pass(w, after_us);
        world_crash(w, home);
        world_restart(w, home);
        world_pass(w, KITH_MIN);

        size_t restored = world_logged(w, "data replaced@", asked);

        assert_true(restored && world_logged(w, "start db", asked) > restored);
        assert_int_equal(world_logged(w, "data replaced@", restored), 0);
        assert_int_equal(world_running(w, "db"), 1);
        assert_int_equal(count_snapshots(w, "ready"), 2);
        cluster_free(w);
    }
}

static void test_a_copy_from_before_the_restore_is_not_used(void **state)
{
    (void)state;
    struct world *w = begin();
    unsigned home = world_host_of(w, "db"), other = (home + 1) % 3;

    pool_disks_settings(w)->failing[home] = POOL_TASK_BIT(POOL_TASK_SNAPSHOT);
    assert_true(roll_back(w, other));
    world_pass(w, 5 * KITH_SEC);
    cluster_power_off(w, home);
    world_pass(w, 2 * KITH_MIN);
    assert_int_not_equal(cluster_index(w, &cluster_volume(w, other, "aa")->home), home);
    assert_int_equal(world_running(w, "db"), 0);
    world_change(w, other, COMMAND_KIND_ROLLBACK, "db", 0, /* cascade= */ false);
    world_until(w, world_running(w, "db") == 1, KITH_MIN);
    cluster_free(w);
}

static void test_a_copy_from_after_the_restore_takes_over(void **state)
{
    (void)state;
    struct world *w = begin();

    assert_true(roll_back(w, 0));
    world_pass(w, KITH_MIN);
    cluster_power_off(w, world_host_of(w, "db"));
    world_until(w, world_running(w, "db") == 1, KITH_MIN);
    cluster_free(w);
}

static void test_a_clone_needs_a_snapshot_of_its_source(void **state)
{
    (void)state;
    struct world *w = begin();
    struct change_volume request = {.name = bytes_str("bb"), .from = bytes_str("aa")};

    assert_null(world_question(w, 0, WIRE_CHANGE_VOLUME, &request));
    assert_true(world_refused(w, "aa has no snapshot"));
    request.name = request.from;
    assert_null(world_question(w, 0, WIRE_CHANGE_VOLUME, &request));
    assert_true(world_refused(w, "exists already"));
    cluster_free(w);
}

static void restore_newest(struct world *w)
{
    const struct volume_snapshot_list *list = world_question(
        w, 0, WIRE_GET_VOLUME_SNAPSHOTS, &(struct get_volume_snapshots){bytes_str("aa")});
    struct buf out = {0};

    change_volume_snapshot_encode(
        &out, &(struct change_volume_snapshot){.action = SNAPSHOT_ACTION_RESTORE,
                                               .volume = bytes_str("aa"),
                                               .snapshot = list->snapshots[0].id});
    world_request(w, 0, WIRE_CHANGE_VOLUME_SNAPSHOT, buf_bytes(&out));
    world_until(w, w->reply_kind == WIRE_VOLUME_SNAPSHOT_LIST, KITH_MIN);
    buf_deinit(&out);
}

static void test_a_rollback_behind_a_partition_waits_for_the_operator(void **state)
{
    (void)state;
    struct world *w = cluster_new(3);
    struct service_spec spec = cluster_spec(w, "db", "a", 1, /* manual= */ true);
    struct copies_spec policy = *spec.copies;

    pool_disks_settings(w)->allows_deletion = true;
    policy.snapshots = 2;
    spec.copies = &policy;
    for (int k = 0; k < 2; k++) {
        spec.container.image = bytes_str(k ? "two" : "one");
        world_apply(w, 0, &spec, 1);
        world_pass(w, KITH_MIN);
    }
    unsigned home = world_host_of(w, "db");

    cluster_isolate(w, home);
    assert_true(roll_back(w, (home + 1) % 3));
    world_pass(w, 30 * KITH_SEC);
    cluster_heal(w);
    world_pass(w, KITH_MIN);
    assert_false(world_logged(w, "data replaced@", 0));
    restore_newest(w);
    world_until(w, runs_image(w, "one"), KITH_MIN);
    cluster_free(w);
}

static void test_a_failover_does_not_undo_a_restore(void **state)
{
    (void)state;
    for (int copied = 0; copied <= 1; copied++) {
        struct world *w = begin();
        unsigned home = world_host_of(w, "db"), other = (home + 1) % 3;

        for (unsigned k = 0; k < 3 && !copied; k++)
            pool_disks_settings(w)->failing[k] = POOL_TASK_BIT(POOL_TASK_RECEIVE);
        restore_newest(w);
        world_pass(w, 3 * KITH_SEC);
        cluster_power_off(w, home);
        world_pass(w, 30 * KITH_SEC);
        assert_int_equal(world_running(w, "db"), copied);
        if (!copied)
            assert_non_null(strstr(arena_str(&w->kept, cluster_info(w, other, "aa")->problem),
                                   "restored data"));
        cluster_free(w);
    }
}

static void test_a_rollback_keeps_the_copies_unless_they_are_the_only_change(void **state)
{
    (void)state;
    struct world *w = cluster_new(3);
    struct service_spec spec = cluster_spec(w, "db", "a", 0, /* manual= */ false);

    spec.container.image = bytes_str("two");
    world_apply(w, 0, &spec, 1);
    world_pass(w, KITH_MIN);
    apply(w, "two");
    const struct changed *answer =
        world_question(w, 0, WIRE_CHANGE,
                       &(struct change){.kind = COMMAND_KIND_ROLLBACK, .service = bytes_str("db")});

    assert_non_null(
        strstr(arena_str(&w->kept, answer->text), "warning: that version has no standby copies"));
    world_pass(w, KITH_MIN);
    apply(w, "three");
    world_change(w, 0, COMMAND_KIND_ROLLBACK, "db", 0, /* cascade= */ false);
    world_pass(w, KITH_MIN);
    assert_true(runs_image(w, "two"));
    assert_non_null(current_spec(w)->copies);
    cluster_free(w);
}

static void request_snapshot(struct world *w, unsigned node)
{
    struct buf out = {0};

    change_volume_snapshot_encode(&out,
                                  &(struct change_volume_snapshot){.volume = bytes_str("aa")});
    world_request(w, node, WIRE_CHANGE_VOLUME_SNAPSHOT, buf_bytes(&out));
    buf_deinit(&out);
}

static void test_a_client_learns_the_outcome_of_its_own_snapshot(void **state)
{
    (void)state;
    struct world *w = begin();
    unsigned home = world_host_of(w, "db"), other = (home + 1) % 3;

    pool_disks_settings(w)->failing[home] = SAVING;
    request_snapshot(w, other);
    world_until(w, w->reply_kind, KITH_MIN);
    assert_true(world_refused(w, "no space left"));
    world_pass(w, KITH_MIN);
    pool_disks_settings(w)->failing[home] = 0;
    request_snapshot(w, other);
    world_until(w, w->reply_kind, 5 * KITH_SEC);
    assert_int_equal(w->reply_kind, WIRE_VOLUME_SNAPSHOT_LIST);
    world_pass(w, KITH_MIN);
    pool_disks_settings(w)->late[home] = SAVING;
    request_snapshot(w, other);
    world_until(w, w->reply_kind, SNAPSHOT_FINISH_TIMEOUT + KITH_SEC);
    assert_true(world_refused(w, "has not finished yet"));
    request_snapshot(w, other);
    world_until(w, w->reply_kind, SNAPSHOT_BEGIN_TIMEOUT + KITH_SEC);
    assert_true(world_refused(w, "has not begun in time"));
    assert_true(runs_image(w, "two"));
    cluster_free(w);
}

static void test_a_snapshot_that_a_failover_interrupts_does_not_stay_pending(void **state)
{
    (void)state;
    struct world *w = begin();
    unsigned home = world_host_of(w, "db");

    pool_disks_settings(w)->late[home] = SAVING;
    request_snapshot(w, home);
    world_pass(w, KITH_SEC);
    cluster_isolate(w, home);
    world_until(w, world_running(w, "db") && world_host_of(w, "db") != home, KITH_MIN);
    cluster_heal(w);
    world_pass(w, 10 * KITH_SEC);
    pool_disks_settings(w)->late[home] = 0;
    world_pass(w, 5 * KITH_MIN);
    assert_int_equal(count_snapshots(w, "creating"), 0);
    assert_int_equal(count_snapshots(w, "ready") + count_snapshots(w, "failed"), 2);
    assert_true(runs_image(w, "two"));
    cluster_free(w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_only_the_newest_snapshots_are_kept),
        cmocka_unit_test(test_the_set_is_dropped_after_its_last_snapshot),
        cmocka_unit_test(test_snapshots_are_listed_after_a_restore_of_the_state),
        cmocka_unit_test(test_a_move_ends_with_the_snapshots_whenever_the_daemon_restarts),
        cmocka_unit_test(test_snapshots_follow_a_failover_when_their_host_is_back),
        cmocka_unit_test(test_a_snapshot_that_cannot_follow_stays_where_it_is),
        cmocka_unit_test(test_a_failed_snapshot_fails_the_update),
        cmocka_unit_test(test_a_failover_does_not_undo_a_restore),
        cmocka_unit_test(test_a_rollback_behind_a_partition_waits_for_the_operator),
        cmocka_unit_test(test_a_rollback_keeps_the_copies_unless_they_are_the_only_change),
        cmocka_unit_test(test_a_slow_snapshot_is_given_up),
        cmocka_unit_test(test_a_restore_is_done_once_whenever_the_daemon_restarts),
        cmocka_unit_test(test_a_copy_from_before_the_restore_is_not_used),
        cmocka_unit_test(test_a_copy_from_after_the_restore_takes_over),
        cmocka_unit_test(test_a_clone_needs_a_snapshot_of_its_source),
        cmocka_unit_test(test_a_client_learns_the_outcome_of_its_own_snapshot),
        cmocka_unit_test(test_a_snapshot_that_a_failover_interrupts_does_not_stay_pending),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
