#include "daemon/metrics/bus_sample.h"

#include "core/control/services/bus_series.h"
#include "core/wire/gen/history.h"
#include "lib/os/file.h"
#include "metrics/store/packed_value.h"
#include "test.h"
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define NOW_MS 1000000

static char data[] = "/tmp/kith-bus-sample-XXXXXX";
static const char *const dirs[] = {"/data/kith-nats/2", "/data/kith-nats", "/data", ""};
static char *path;
static struct arena mem;
static struct history_point points[BUS_SERIES_MAX];

static int setup_dirs(void **unused)
{
    (void)unused;
    if (mkdtemp(data) == NULL)
        return 1;
    path = arena_printf(&mem, "%s%s/" BUS_SERIES_FILE, data, dirs[0]);
    return file_make_directory(arena_printf(&mem, "%s%s", data, dirs[0]), 0700);
}

static int teardown_dirs(void **unused)
{
    (void)unused;
    int failed = unlink(path);
    for (size_t i = 0; i < sizeof dirs / sizeof *dirs; i++)
        failed |= rmdir(arena_printf(&mem, "%s%s", data, dirs[i]));
    arena_deinit(&mem);
    return failed;
}

static struct history_values_series one(const char *name, uint64_t kept)
{
    uint64_t *values = arena_alloc(&mem, sizeof *values);
    *values = kept;
    return (struct history_values_series){
        .series = bytes_str(name), .values = values, .values_n = 1};
}

static void leave(const struct history_values_series *series, uint32_t n)
{
    struct buf out = {0};
    history_values_encode(
        &out, &(struct history_values){.from_ms = NOW_MS, .series = series, .series_n = n});
    assert_int_equal(file_write(path, buf_bytes(&out), 0600), 0);
    buf_deinit(&out);
}

static size_t read_at(int64_t wall_ms)
{
    return bus_sample_read(points, data, bytes_str("instance/kith-nats/2"), wall_ms, &mem);
}

static void fresh_sample_yields_only_bus_series(void **unused)
{
    (void)unused;
    const struct history_values_series series[] = {one("queue/mail/waiting", 3001),
                                                   one("host/cpu", 1),
                                                   one("connections", 0),
                                                   {.series = bytes_str("queue/no/value")}};
    leave(series, 4);
    assert_int_equal(read_at(NOW_MS + 2000), 2);
    assert_true(bytes_equal_str(points[0].series, "queue/mail/waiting"));
    assert_int_equal(points[0].value, 3000);
    assert_true(bytes_equal_str(points[1].series, "instance/kith-nats/2/connections"));
    assert_int_equal(points[1].value, METRIC_NONE);
    assert_int_equal(read_at(NOW_MS + BUS_SAMPLE_FRESH_MS + 1), 0);
    assert_int_equal(read_at(NOW_MS - BUS_SAMPLE_FRESH_MS - 1), 0); /* the clock was set back */
    assert_int_equal(bus_sample_read(points, data, bytes_str("instance/web/2"), NOW_MS, &mem), 0);
}

static void a_wrong_file_does_no_harm(void **unused)
{
    (void)unused;
    struct history_values_series many[BUS_SERIES_MAX + 1];
    for (uint32_t i = 0; i <= BUS_SERIES_MAX; i++)
        many[i] = one(arena_printf(&mem, "queue/%u/in", i), 1);
    leave(many, BUS_SERIES_MAX + 1);
    assert_int_equal(read_at(NOW_MS), BUS_SERIES_MAX);
    assert_int_equal(truncate(path, 100), 0);
    assert_int_equal(read_at(NOW_MS), 0);
    assert_int_equal(unlink(path), 0);
    assert_int_equal(read_at(NOW_MS), 0);
    assert_int_equal(mkfifo(path, 0600), 0);
    assert_int_equal(read_at(NOW_MS), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(fresh_sample_yields_only_bus_series),
        cmocka_unit_test(a_wrong_file_does_no_harm),
    };
    return cmocka_run_group_tests(tests, setup_dirs, teardown_dirs);
}
