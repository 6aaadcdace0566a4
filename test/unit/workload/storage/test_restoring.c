/* A restore replaces all volumes of a service or none, also if it fails halfway or is repeated after a crash. */
#include "workload/storage/restoring.h"

#include "../../daemon/store/temp_dir.h"
#include "lib/os/file.h"
#include "test.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define PARTS 3

struct site {
    struct temp_dir dir;
    struct backup_job job;
    struct backup_part parts[PARTS];
    const char *live[PARTS], *fetched[PARTS], *previous[PARTS];
};

static const char *join_path(struct site *s, const char *directory, const char *name)
{
    return arena_printf(&s->job.mem, "%s/%s", directory, name);
}

static void put_rows(struct site *s, const char *directory, const char *rows)
{
    assert_int_equal(file_make_directory(directory, 0700), 0);
    assert_int_equal(file_write(join_path(s, directory, "rows"), bytes_str(rows), 0600), 0);
}

static void assert_rows(struct site *s, const char *directory, const char *expected)
{
    struct buf found = {0};

    assert_int_equal(file_read(&found, join_path(s, directory, "rows"), 16), 0);
    assert_string_equal(buf_cstr(&found), expected);
    buf_deinit(&found);
}

/* The state after a complete download. */
static int set_up(void **state)
{
    static struct site site;
    struct site *s = *state = &site;
    struct backup_job *job = &s->job;

    *s = (struct site){0};
    temp_dir_create(&s->dir);
    job->data = job->root = job->workspace =
        arena_printf(&job->mem, "%s", temp_dir_path(&s->dir, "."));
    job->order = (struct backup_order){.slot = bytes_str("0"), .parts = s->parts, .parts_n = PARTS};
    const char *replaced = arena_printf(&job->mem, "%s/" BACKUP_REPLACED "/%s.0", job->root,
                                        ulid_text(&job->order.request).s);

    assert_int_equal(file_make_directory(replaced, 0700), 0);
    for (uint8_t k = 0; k < PARTS; k++) {
        const char *name = arena_printf(&job->mem, "volume-%u", k);

        s->parts[k] = (struct backup_part){.name = bytes_str(name), .id = {{1, k}}};
        s->live[k] = backup_job_source(job, &s->parts[k]);
        s->fetched[k] = join_path(s, backup_job_path(job, BACKUP_RESTORE), name);
        s->previous[k] = join_path(s, replaced, name);
        put_rows(s, s->live[k], "present");
        put_rows(s, s->fetched[k], "backup");
    }
    return 0;
}

static int tear_down(void **state)
{
    struct site *s = *state;

    buf_deinit(&s->job.why);
    arena_deinit(&s->job.mem);
    temp_dir_remove(&s->dir);
    return 0;
}

static void a_failure_at_the_last_volume_brings_the_others_back(void **state)
{
    struct site *s = *state;

    assert_true(backup_job_remove(&s->job, s->fetched[PARTS - 1]));
    assert_false(restoring_replace(&s->job));
    assert_non_null(strstr(buf_cstr(&s->job.why), "is gone; the former data are in place"));
    for (unsigned k = 0; k < PARTS; k++)
        assert_rows(s, s->live[k], "present");

    put_rows(s, s->fetched[PARTS - 1], "backup");
    assert_true(restoring_replace(&s->job));
    for (unsigned k = 0; k < PARTS; k++) {
        assert_rows(s, s->live[k], "backup");
        assert_rows(s, s->previous[k], "present");
    }
}

/* A database would initialize itself in an empty directory. */
static void missing_data_stay_missing_after_a_failure(void **state)
{
    struct site *s = *state;

    assert_true(backup_job_remove(&s->job, s->live[0]));
    assert_true(backup_job_remove(&s->job, s->fetched[1]));
    assert_false(restoring_replace(&s->job));
    assert_int_equal(access(s->live[0], F_OK), -1);
    assert_rows(s, s->fetched[0], "backup");
}

static void a_repetition_after_a_crash_keeps_the_former_data(void **state)
{
    struct site *s = *state;

    assert_int_equal(rename(s->live[0], s->previous[0]), 0);
    assert_int_equal(rename(s->fetched[0], s->live[0]), 0);
    assert_int_equal(rename(s->live[1], s->previous[1]), 0);
    for (int attempt = 0; attempt < 2; attempt++) {
        assert_true(restoring_replace(&s->job));
        for (unsigned k = 0; k < PARTS; k++) {
            assert_rows(s, s->live[k], "backup");
            assert_rows(s, s->previous[k], "present");
        }
    }
}

static void a_failed_rollback_says_where_the_former_data_are(void **state)
{
    struct site *s = *state;

    assert_int_equal(rename(s->live[1], s->previous[1]), 0);
    put_rows(s, s->live[1], "in the way");
    assert_false(restoring_replace(&s->job));
    assert_non_null(strstr(buf_cstr(&s->job.why), "the former data are partly in "));
    assert_rows(s, s->live[0], "present");
    assert_rows(s, s->previous[1], "present");
    assert_rows(s, s->live[2], "present");
}

#define STORY(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        STORY(a_failure_at_the_last_volume_brings_the_others_back),
        STORY(missing_data_stay_missing_after_a_failure),
        STORY(a_repetition_after_a_crash_keeps_the_former_data),
        STORY(a_failed_rollback_says_where_the_former_data_are),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
