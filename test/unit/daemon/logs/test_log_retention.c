#include "test.h"

#include "daemon/logs/log_retention.h"
#include "stored_output.h"
#include "workload/runtime/outlog_reader.h"

#include <string.h>
#include <unistd.h>

#define SIZE (64 << 10)

/* Instance `n` has exited n milliseconds after STORED_T0. */
static void store(const char *run, unsigned n, const char *service, const char *slot,
                  struct logs_spec logs, size_t kib)
{
    struct outlog *o = stored_open(
        run, n,
        &(struct run_source){.service = bytes_str(service), .slot = bytes_str(slot), .logs = logs});
    char line[1024];

    memset(line, 'x', sizeof(line));
    line[sizeof(line) - 1] = '\n';
    for (size_t i = 0; i < kib; i++)
        outlog_write(o, LOG_STREAM_STDOUT, bytes_of(line, sizeof(line)), STORED_T0 + n);
    outlog_close(o);
}

/* -1: its directory is gone. */
static int kept_kib(const char *run, unsigned n)
{
    struct outlog_reader r;

    if (!outlog_reader_open(&r, stored_dir(run, n)))
        return access(stored_dir(run, n), F_OK);
    outlog_reader_close(&r);
    return (int)((r.end - r.first) >> 10);
}

static void former_instances_share_the_size_of_their_service(void **state)
{
    const struct logs_spec logs = {.size_bytes = SIZE};

    for (unsigned n = 1; n <= 4; n++)
        store(*state, n, "web", "0", logs, 40);
    store(*state, 5, "quiet", "0", logs, 1);
    log_retention_sweep(*state, STORED_T0 + 10);
    assert_int_equal(kept_kib(*state, 4), 40); /* the last of its slot */
    assert_int_equal(kept_kib(*state, 3), 40);
    assert_in_range(kept_kib(*state, 2), 16, 24);
    assert_int_equal(kept_kib(*state, 1), -1);
    assert_int_equal(kept_kib(*state, 5), 1);
}

static void a_frequent_job_displaces_no_other_service(void **state)
{
    store(*state, 1, "db", "0", (struct logs_spec){0}, 1);
    store(*state, 2, "db", "0", (struct logs_spec){0}, 1);
    for (unsigned n = 3; n <= 4 + LOG_EXITED_PER_SERVICE; n++)
        store(*state, n, "tick", "0", (struct logs_spec){0}, 1);
    log_retention_sweep(*state, STORED_T0 + 1000);
    assert_int_equal(kept_kib(*state, 1), 1);
    assert_int_equal(kept_kib(*state, 3), -1);
    assert_int_equal(kept_kib(*state, 4), 1);
}

static void output_expires_when_the_sweep_has_announced(void **state)
{
    store(*state, 1, "short", "0", (struct logs_spec){.age_us = 60 * KITH_SEC}, 1);
    store(*state, 2, "usual", "0", (struct logs_spec){0}, 1);
    store(*state, 3, "running", "0", (struct logs_spec){.age_us = 60 * KITH_SEC}, 1);
    assert_int_equal(rundir_write(stored_dir(*state, 3), "intent", bytes_str("x"), false), 0);
    int64_t due_ms = log_retention_sweep(*state, STORED_T0 + 60001);

    assert_int_equal(due_ms, STORED_T0 + 60002);
    assert_int_equal(kept_kib(*state, 1), 1);
    due_ms = log_retention_sweep(*state, due_ms);
    assert_int_equal(kept_kib(*state, 1), -1);
    assert_int_equal(kept_kib(*state, 2), 1);
    assert_int_equal(due_ms, STORED_T0 + 3 + LOG_EXITED_AGE_MS);
    assert_int_equal(log_retention_sweep(*state, due_ms), INT64_MAX);
    assert_int_equal(kept_kib(*state, 2), -1);
    assert_int_equal(kept_kib(*state, 3), 1);
}

static void directories_of_earlier_releases_keep_their_limit(void **state)
{
    for (unsigned n = 1; n <= LOG_EXITED_UNNAMED + 1; n++)
        store(*state, n, "", "", (struct logs_spec){0}, 1);
    log_retention_sweep(*state, STORED_T0 + 2 * LOG_EXITED_AGE_MS);
    assert_int_equal(kept_kib(*state, 1), -1);
    assert_int_equal(kept_kib(*state, 2), 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        WITH_RUN(former_instances_share_the_size_of_their_service),
        WITH_RUN(a_frequent_job_displaces_no_other_service),
        WITH_RUN(output_expires_when_the_sweep_has_announced),
        WITH_RUN(directories_of_earlier_releases_keep_their_limit),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
