/* The older snapshots of a standby in a plain pool, whose volume gets no passes while it is unchanged. */
#include "workload/storage/pool_older.h"

#include "../../daemon/store/temp_dir.h"
#include "test.h"

#include <string.h>
#include <unistd.h>

#define MINUTE_MS INT64_C(60000)

struct standby {
    struct temp_dir dir;
    struct backup_job job;
    struct pool_order order;
    struct pool_set set;
    struct ulid_source ulids;
    struct rng rng;
};

/* The previous copy was current until a second before. The snapshot has one directory, with the name `contents`. */
static void receive(struct standby *s, int64_t minute, const char *contents)
{
    struct ulid *id = &s->order.snapshot.id;

    s->order.previous.id = *id;
    s->order.previous.time_ms = ulid_is_zero(id) ? 0 : minute * MINUTE_MS - 1000;
    assert_int_equal(ulid_next(&s->ulids, id, minute * KITH_MIN, &s->rng), 0);
    s->order.snapshot.time_ms = minute * MINUTE_MS;
    assert_true(backup_job_mkdir(&s->job, pool_set_path(&s->set, "snap/%s", ulid_text(id).s)));
    assert_true(backup_job_mkdir(&s->job, pool_set_snapshot_path(&s->set, id)));
    assert_true(backup_job_mkdir(
        &s->job, pool_set_path(&s->set, "snap/%s/d/%s", ulid_text(id).s, contents)));
    pool_older_rotate(&s->set);
}

static bool keeps(struct standby *s, const char *contents)
{
    struct backup_entries all = backup_job_list(&s->job, s->set.directory);

    for (size_t i = 0; i < all.count; i++) {
        if (access(pool_set_path(&s->set, "%s/%s", all.items[i].name, contents), F_OK) == 0)
            return true;
    }
    return false;
}

static void set_up(struct standby *s)
{
    *s = (struct standby){.set = {.job = &s->job, .order = &s->order}};
    temp_dir_create(&s->dir);
    rng_seed(&s->rng, 1);
    /* Without a `parent_dir`, the free space of the machine plays no part. */
    s->set.pool =
        (struct pool){.job = &s->job,
                      .parent_dir = "",
                      .root = arena_printf(&s->job.mem, "%s", temp_dir_path(&s->dir, ".")),
                      .no_btrfs_reason = "a test"};
    s->set.directory =
        arena_printf(&s->job.mem, "%s/%s", s->set.pool.root, ulid_text(&s->order.set).s);
    assert_true(backup_job_mkdir(&s->job, s->set.directory));
    assert_true(backup_job_mkdir(&s->job, pool_set_path(&s->set, "snap")));
}

static void tear_down(struct standby *s)
{
    buf_deinit(&s->job.why);
    arena_deinit(&s->job.mem);
    temp_dir_remove(&s->dir);
}

/* A daemon's ids stay in the future after its clock is corrected. */
static void advance_ids(struct standby *s)
{
    struct ulid id;

    assert_int_equal(ulid_next(&s->ulids, &id, 1000 * KITH_HOUR, &s->rng), 0);
}

static void test_the_data_from_before_a_quiet_time_outlast_a_mistake(void **state)
{
    (void)state;
    struct standby s;

    for (int has_future_ids = 0; has_future_ids < 2; has_future_ids++) {
        set_up(&s);
        if (has_future_ids)
            advance_ids(&s);
        receive(&s, 31, "draft");
        receive(&s, 33, "final");
        assert_true(keeps(&s, "draft"));
        assert_false(keeps(&s, "final"));
        for (int64_t minute = 72; minute < 130; minute += 10) {
            receive(&s, minute, "mistake");
            assert_true(keeps(&s, "final"));
        }
        tear_down(&s);
    }
}

static void test_a_wrong_clock_does_not_change_the_expiry_on_a_new_home(void **)
{
    struct standby s;

    set_up(&s);
    receive(&s, 31, "files");
    advance_ids(&s);
    assert_int_equal(ulid_next(&s.ulids, &s.order.snapshot.id, 0, &s.rng), 0);
    s.order.snapshot.time_ms = ulid_ms(&s.order.snapshot.id);
    s.order.now_ms = 47 * 60 * MINUTE_MS;
    pool_older_expire(&s.set);
    assert_int_equal(backup_job_list(&s.job, s.set.directory).count, 2); /* and `snap` */
    s.order.now_ms = 49 * 60 * MINUTE_MS;
    pool_older_expire(&s.set);
    assert_int_equal(backup_job_list(&s.job, s.set.directory).count, 1);
    tear_down(&s);
}

static void test_snapshots_that_are_read_are_a_problem_only_after_a_while(void **state)
{
    (void)state;
    struct standby s;

    set_up(&s);
    for (int64_t minute = 31; minute < 38; minute++) {
        receive(&s, minute, "files");
        assert_true(pool_subvolume_pin(pool_set_snapshot_path(&s.set, &s.order.snapshot.id)));
    }
    pool_set_prune_snapshots(&s.set);
    assert_int_equal(s.set.result.warning.len, 0);
    receive(&s, 50, "files");
    pool_set_prune_snapshots(&s.set);
    assert_non_null(strstr(arena_str(&s.job.mem, s.set.result.warning), "it is being read"));
    tear_down(&s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_data_from_before_a_quiet_time_outlast_a_mistake),
        cmocka_unit_test(test_a_wrong_clock_does_not_change_the_expiry_on_a_new_home),
        cmocka_unit_test(test_snapshots_that_are_read_are_a_problem_only_after_a_while),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
