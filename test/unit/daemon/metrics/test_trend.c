#include "daemon/metrics/trend.h"

#include "lib/base/mem.h"
#include "memory_replay.h"
#include "metrics/store/packed_value.h"
#include "test.h"

#define GIB (UINT64_C(1) << 30)

/* Free space shrinks by `lost_an_hour` each hour, and ends at `free`. */
static uint64_t full_in_hours(uint64_t free, int64_t lost_an_hour, uint64_t hours)
{
    void *memory = mem_alloc(layout_bytes(&history_shape));
    struct history *h;
    struct disk_trend t = {0};
    layout_format(memory, &history_shape);
    assert_int_equal(history_open(&h, memory, layout_bytes(&history_shape)), 0);
    for (uint64_t s = NOW_S - hours * 3600; s < NOW_S; s += 60) {
        int64_t before = (int64_t)(NOW_S - s) * lost_an_hour / 3600;
        struct history_point p = {.series = bytes_str("host/disk_free"),
                                  .value = (uint64_t)((int64_t)free + before)};
        history_add(h, s, &p, 1);
    }
    uint64_t in = trend_disk_time_to_full(&t, h, NOW_S);
    history_close(h);
    mem_free(memory);
    return in == METRIC_NONE ? METRIC_NONE : in / 1000000 / 3600;
}

static void trend_extrapolates_the_last_day(void **unused)
{
    (void)unused;
    assert_in_range(full_in_hours(100 * GIB, GIB, 24), 98, 102);
    assert_in_range(full_in_hours(10 * GIB, GIB, 24), 9, 11);
    assert_int_equal(full_in_hours(10 * GIB, 0, 24), TREND_MAX_S / 3600);
    assert_int_equal(full_in_hours(100 * GIB, -(int64_t)GIB, 24), TREND_MAX_S / 3600);
}

static void an_hour_shows_no_trend(void **unused)
{
    (void)unused;
    assert_true(full_in_hours(10 * GIB, GIB, 1) == METRIC_NONE);
    assert_true(full_in_hours(10 * GIB, GIB, 0) == METRIC_NONE);
}

/* ---- memory ---- */

/* Stays at `from` until sample `begin`, and then grows by `rise` with each. */
static struct trace make_ramp(uint64_t from, unsigned begin, uint64_t rise)
{
    struct trace trace = {0};
    for (unsigned i = 0; i < SAMPLES; i++)
        trace.bytes[i] = from + (i > begin ? i - begin : 0) * rise;
    return trace;
}

static void a_late_leak_is_announced_once(void **unused)
{
    (void)unused;
    struct replay r = begin_replay();
    struct trace trace = make_ramp(GIB, 570, GIB / 25); /* takes the last hour of a day */
    struct outcome o = run_process(&r, &trace, DAY_S, 2 * GIB);
    assert_int_equal(o.warnings, 1);
    assert_in_range(o.killed_s - o.warned_s, 300, 900);
    end_replay(&r);
}

static void a_restart_forgets_the_trend(void **unused)
{
    (void)unused;
    struct replay r = begin_replay();
    struct trace leak = make_ramp(GIB, 0, GIB / 650),
                 level = make_ramp(leak.bytes[SAMPLES - 1], 0, 0);
    uint64_t first_s = run_process(&r, &leak, HOUR_S, 2 * GIB).warned_s;
    assert_true(first_s > 0);
    assert_int_equal(run_process(&r, &level, HOUR_S, 2 * GIB).warnings, 0);
    assert_in_range(run_process(&r, &leak, HOUR_S, 2 * GIB).warned_s, first_s - 120, first_s + 120);
    end_replay(&r);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(trend_extrapolates_the_last_day),
        cmocka_unit_test(an_hour_shows_no_trend),
        cmocka_unit_test(a_late_leak_is_announced_once),
        cmocka_unit_test(a_restart_forgets_the_trend),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
