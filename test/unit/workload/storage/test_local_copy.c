/* Directories that change places between two passes. Their files have the same names, sizes and times. */
#include "workload/storage/local_copy.h"

#include "../../daemon/store/temp_dir.h"
#include "lib/os/file.h"
#include "test.h"
#include "workload/storage/pool_mirror.h"

#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

struct site {
    struct temp_dir dir;
    struct backup_job job;
    struct backup_part part;
    const char *files;
};

static const char *join_path(struct site *v, const char *directory, const char *name)
{
    return arena_printf(&v->job.mem, "%s/%s", directory, name);
}

static void add_release(struct site *v, const char *name, const char *contents)
{
    const char *directory = join_path(v, join_path(v, v->files, name), "lib");
    const char *file = join_path(v, directory, "version");

    assert_int_equal(file_make_directory(directory, 0700), 0);
    assert_int_equal(file_write(file, bytes_str(contents), 0600), 0);
    assert_int_equal(utimensat(AT_FDCWD, file, (struct timespec[]){{1, 0}, {1, 0}}, 0), 0);
}

static void set_up(struct site *v)
{
    *v = (struct site){.part.name = bytes_str("volume-site")};
    temp_dir_create(&v->dir);
    v->job.data = v->job.root = v->job.workspace =
        arena_printf(&v->job.mem, "%s", temp_dir_path(&v->dir, "."));
    v->job.order.parts = &v->part;
    v->job.order.parts_n = 1;
    v->files = backup_job_source(&v->job, &v->part);
    add_release(v, "current", "one");
    add_release(v, "new", "two");
    add_release(v, "other", "six");
    sleep(3); /* more recent files are copied anyway */
}

static void tear_down(struct site *v)
{
    buf_deinit(&v->job.why);
    arena_deinit(&v->job.mem);
    temp_dir_remove(&v->dir);
}

static void swap_releases(struct site *v)
{
    assert_int_equal(renameat2(AT_FDCWD, join_path(v, v->files, "new"), AT_FDCWD,
                               join_path(v, v->files, "current"), RENAME_EXCHANGE),
                     0);
}

static void assert_current(struct site *v, const char *copy, const char *expected)
{
    struct buf found = {0};

    assert_int_equal(file_read(&found, join_path(v, copy, "current/lib/version"), 16), 0);
    assert_string_equal(buf_cstr(&found), expected);
    buf_deinit(&found);
}

/* The second name shows whether a later pass has replaced the copy of a file that has not moved. */
static void link_other(struct site *v, const char *copy)
{
    assert_int_equal(
        link(join_path(v, copy, "other/lib/version"), join_path(v, v->job.root, "link")), 0);
}

static void assert_other_is_kept(struct site *v)
{
    struct stat st;

    assert_int_equal(stat(join_path(v, v->job.root, "link"), &st), 0);
    assert_int_equal(st.st_nlink, 2);
}

static void test_a_backup_follows_swapped_directories(void **state)
{
    (void)state;
    struct site v;

    set_up(&v);
    const char *copy = backup_job_path(&v.job, BACKUP_COPY "/volume-site");

    assert_true(local_copy_update(&v.job, /* strict= */ true));
    link_other(&v, copy);
    swap_releases(&v);
    assert_true(local_copy_update(&v.job, /* strict= */ true));
    assert_current(&v, copy, "two");
    swap_releases(&v);
    assert_true(local_copy_complete(&v.job));
    assert_current(&v, copy, "one");
    swap_releases(&v); /* back to the order at the last live pass */
    assert_true(local_copy_update(&v.job, /* strict= */ true));
    assert_current(&v, copy, "two");
    assert_other_is_kept(&v);
    tear_down(&v);
}

static void test_a_mirror_follows_swapped_directories(void **state)
{
    (void)state;
    struct site v;

    set_up(&v);
    struct pool pool = {.job = &v.job};
    const char *mirror = join_path(&v, v.job.root, "mirror"), *copy = join_path(&v, mirror, "d");

    assert_true(pool_mirror_update(&pool, v.files, mirror));
    link_other(&v, copy);
    swap_releases(&v);
    pool.writers_stopped = true;
    assert_true(pool_mirror_update(&pool, v.files, mirror));
    assert_current(&v, copy, "two");
    assert_other_is_kept(&v);
    tear_down(&v);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_backup_follows_swapped_directories),
        cmocka_unit_test(test_a_mirror_follows_swapped_directories),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
