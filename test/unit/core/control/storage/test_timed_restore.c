/* The window of a PostgreSQL with `data.sync`, and the requests to restore it to a time. */
#include "core/control/storage/timed_restore.h"

#include "backup_model.h"
#include "copy_cluster.h"
#include "core/control/storage/wal_watch.h"
#include "sync_model.h"

#include <string.h>

#include "test.h"

#define SETTLE (8 * KITH_SEC)
#define EARLY  (BACKUP_EARLY_MS * KITH_MS + SETTLE)

enum { WITH_KEY = 1, WITH_BACKUP = 2, WITH_BOTH = 3 };

static void deploy(struct world *w, const char *name, const char *volumes, unsigned with)
{
    struct service_spec spec = cluster_spec(w, name, volumes, 0, /* manual= */ false);
    struct copies_spec policy = {.snapshots = 1,
                                 .sync = with & WITH_KEY ? SYNC_ENGINE_POSTGRES : 0};

    spec.copies = &policy;
    if (with & WITH_BACKUP)
        backup_model_enable(w, &spec, KITH_HOUR);
    world_apply(w, 0, &spec, 1);
    assert_true(world_done(w));
    world_pass(w, 2 * SETTLE);
}

static struct world *with_database(unsigned with)
{
    struct world *w = cluster_new(3);

    (void)sync_model_new(w);
    deploy(w, "db", "a", with);
    return w;
}

static const struct backup_info *info_of(struct world *w, const char *name)
{
    unsigned node = !w->nodes[0].up;
    const struct backup_list *all =
        world_question(w, node, WIRE_GET_BACKUPS, &(struct get_backups){bytes_str(name)});

    assert_true(all && all->backups_n == 1);
    return all->backups;
}

static int64_t now_ms(struct world *w)
{
    struct turn t = world_begin(w->nodes);

    world_finish(w->nodes, &t);
    return t.wall_us / KITH_MS;
}

static const struct backup_info *restore(struct world *w, const char *name, const char *from,
                                         int64_t at_ms)
{
    struct restore_backup request = {
        .service = bytes_str(name), .from = bytes_str(from), .at_ms = at_ms};

    assert_non_null(world_question(w, 0, WIRE_RESTORE_BACKUP, &request));
    world_pass(w, 2 * SETTLE);
    assert_int_equal(info_of(w, name)->outcome, BACKUP_OUTCOME_SUCCEEDED);
    return info_of(w, name);
}

static void the_window_ends_now_while_the_host_has_all_wal(void **state)
{
    (void)state;
    struct world *w = with_database(WITH_BOTH);
    int64_t from_ms = info_of(w, "db")->windows->from_ms;

    assert_true(backup_model_request_backup(w, 0, "db"));
    world_pass(w, KITH_MIN);
    const struct backup_info *info = info_of(w, "db");

    assert_true(info->window_is_open && info->windows_n == 1 && info->windows->from_ms == from_ms);
    assert_true(from_ms % 1000 == 0 && info->windows->until_ms > now_ms(w) - 2000);
    cluster_power_off(w, world_host_of(w, "db"));
    world_pass(w, SETTLE);
    info = info_of(w, "db");
    assert_true(!info->window_is_open && info->windows_n == 1 &&
                info->windows->until_ms <= info->saved_ms);
    cluster_free(w);
}

static void a_gap_closes_the_window_until_an_early_backup(void **state)
{
    (void)state;
    struct world *w = with_database(WITH_BOTH);
    int64_t gap_ms = now_ms(w);

    backup_model_settings(w)->failing = 1u << BACKUP_TASK_PREPARE;
    backup_model_settings(w)->wal = WAL_STATE_BROKEN;
    world_pass(w, EARLY);
    assert_true(!info_of(w, "db")->window_is_open &&
                info_of(w, "db")->state == BACKUP_STATE_FAILED);
    size_t mark = world_log_end(w);

    world_pass(w, SETTLE);
    assert_false(world_logged(w, "backup prepare", mark)); /* a failure keeps its backoff */
    backup_model_settings(w)->failing = 0;
    world_pass(w, KITH_MIN + SETTLE);
    assert_true(info_of(w, "db")->window_is_open && info_of(w, "db")->windows->from_ms > gap_ms);
    cluster_free(w);
}

static void change_snapshot(struct world *w, enum snapshot_action action, struct ulid snapshot)
{
    struct change_volume_snapshot request = {
        .action = action, .volume = bytes_str("aa"), .snapshot = snapshot};
    struct buf out = {0};

    change_volume_snapshot_encode(&out, &request);
    world_request(w, 0, WIRE_CHANGE_VOLUME_SNAPSHOT, buf_bytes(&out));
    world_until(w, w->reply_kind == WIRE_VOLUME_SNAPSHOT_LIST, KITH_MIN);
    buf_deinit(&out);
}

static void the_restore_of_a_snapshot_begins_a_new_window(void **state)
{
    (void)state;
    struct world *w = with_database(WITH_BOTH);
    int64_t before_ms = now_ms(w);

    pool_disks_settings(w)->idle = true; /* the model would report the discarded commits */
    change_snapshot(w, SNAPSHOT_ACTION_CREATE, (struct ulid){0});
    world_pass(w, EARLY);
    assert_true(info_of(w, "db")->window_is_open && info_of(w, "db")->saved_ms < before_ms);
    const struct volume_snapshot_list *list = world_question(
        w, 0, WIRE_GET_VOLUME_SNAPSHOTS, &(struct get_volume_snapshots){bytes_str("aa")});

    before_ms = now_ms(w);
    change_snapshot(w, SNAPSHOT_ACTION_RESTORE, list->snapshots->id);
    world_pass(w, 2 * EARLY);
    assert_true(info_of(w, "db")->window_is_open &&
                info_of(w, "db")->windows->from_ms >= before_ms);
    cluster_free(w);
}

static void another_volume_begins_a_new_window(void **state)
{
    (void)state;
    for (int is_stopped = 0; is_stopped < 2; is_stopped++) {
        struct world *w = with_database(WITH_BOTH);

        if (is_stopped) {
            world_change(w, 0, COMMAND_KIND_STOP, "db", /* count= */ 0, /* cascade= */ false);
            world_pass(w, SETTLE);
            assert_true(backup_model_request_backup(w, 0, "db"));
            world_pass(w, SETTLE);
        }
        int64_t before_ms = now_ms(w);

        deploy(w, "db", "ab", WITH_BOTH);
        world_change(w, 0, COMMAND_KIND_START, "db", /* count= */ 0, /* cascade= */ false);
        world_pass(w, EARLY);
        assert_true(info_of(w, "db")->window_is_open && info_of(w, "db")->saved_ms > before_ms);
        cluster_free(w);
    }
}

static void much_wal_brings_one_backup_forward(void **state)
{
    (void)state;
    struct world *w = with_database(WITH_BOTH);
    struct backup_info before = *info_of(w, "db");

    backup_model_settings(w)->wal = WAL_STATE_FILLING;
    world_pass(w, EARLY);
    assert_true(info_of(w, "db")->saved_ms > before.saved_ms);
    assert_int_equal(info_of(w, "db")->windows->from_ms, before.windows->from_ms);
    size_t mark = world_log_end(w);

    world_pass(w, 2 * EARLY);
    assert_false(world_logged(w, "backup prepare", mark) || world_logged(w, "keep WAL", mark));
    cluster_free(w);
}

static void the_watch_follows_the_keys_and_outlasts_failures(void **state)
{
    (void)state;
    struct world *w = with_database(WITH_BACKUP);

    assert_false(world_logged(w, "keep WAL", 0) || info_of(w, "db")->windows_n);
    deploy(w, "db", "a", WITH_BOTH);
    world_pass(w, EARLY);
    assert_true(info_of(w, "db")->window_is_open);
    backup_model_settings(w)->failing = 1u << BACKUP_TASK_WATCH;
    world_pass(w, SETTLE);
    backup_model_settings(w)->failing = 0;
    size_t mark = world_log_end(w);

    world_pass(w, WAL_WATCH_RETRY + SETTLE);
    assert_true(world_logged(w, "keep WAL", mark));
    deploy(w, "db", "a", WITH_KEY);
    assert_true(world_logged(w, "drop WAL", mark));
    assert_int_equal(info_of(w, "db")->windows_n, 0);
    cluster_free(w);
}

static void only_a_time_and_the_key_cause_a_replay(void **state)
{
    (void)state;
    struct world *w = with_database(WITH_BOTH);

    deploy(w, "other", "b", WITH_BACKUP);
    (void)restore(w, "other", "", now_ms(w));
    (void)restore(w, "db", "other", now_ms(w));
    (void)restore(w, "db", "", 0);
    assert_false(world_logged(w, "replay", 0));
    int64_t at_ms = now_ms(w);
    const struct backup_info *info = restore(w, "db", "", at_ms);

    assert_true(bytes_starts(info->result, bytes_str("restored the database to")));
    assert_true(info->window_is_open && info->windows[info->windows_n - 1].from_ms > at_ms);
    cluster_free(w);
}

static void a_clone_waits_for_a_backup_of_its_source_only_if_it_needs_one(void **state)
{
    (void)state;
    struct world *w = with_database(WITH_BOTH);

    deploy(w, "clone", "b", 0);
    int64_t at_ms = now_ms(w);

    assert_non_null(world_question(w, 0, WIRE_RESTORE_BACKUP,
                                   &(struct restore_backup){.service = bytes_str("clone"),
                                                            .from = bytes_str("db"),
                                                            .at_ms = at_ms}));
    for (int step = 0; step < 200 && !world_logged(w, "replay", 0); step++)
        world_pass(w, 50 * KITH_MS);
    int64_t saved_ms = info_of(w, "db")->saved_ms;

    assert_true(world_logged(w, "replay", 0) && saved_ms >= at_ms);
    world_pass(w, SETTLE);
    (void)restore(w, "clone", "db", at_ms);
    assert_int_equal(info_of(w, "db")->saved_ms, saved_ms);
    backup_model_settings(w)->failing = 1u << BACKUP_TASK_PREPARE;
    (void)restore(w, "clone", "db", now_ms(w)); /* the repository decides */
    cluster_free(w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_window_ends_now_while_the_host_has_all_wal),
        cmocka_unit_test(a_gap_closes_the_window_until_an_early_backup),
        cmocka_unit_test(the_restore_of_a_snapshot_begins_a_new_window),
        cmocka_unit_test(another_volume_begins_a_new_window),
        cmocka_unit_test(much_wal_brings_one_backup_forward),
        cmocka_unit_test(the_watch_follows_the_keys_and_outlasts_failures),
        cmocka_unit_test(only_a_time_and_the_key_cause_a_replay),
        cmocka_unit_test(a_clone_waits_for_a_backup_of_its_source_only_if_it_needs_one),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
