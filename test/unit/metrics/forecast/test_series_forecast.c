#include "metrics/forecast/series_forecast.h"

#include "lib/base/mem.h"
#include "lib/base/rng.h"
#include "metrics/store/packed_value.h"
#include "test.h"

#define DAY_S 86400u
#define NOW_S (20000ull * DAY_S + 7 * 3600 + 30)

struct kept {
    struct history *history;
    void *memory;
    struct rng rng;
};

static void begin(struct kept *k)
{
    k->memory = mem_alloc(layout_bytes(&history_shape));
    layout_format(k->memory, &history_shape);
    assert_int_equal(history_open(&k->history, k->memory, layout_bytes(&history_shape)), 0);
    rng_seed(&k->rng, 1);
}

static void end(struct kept *k)
{
    history_close(k->history);
    mem_free(k->memory);
}

/* Between 100,000 and 110,000, and ten times that from 8 to 18 o'clock. */
static uint64_t course(struct kept *k, uint64_t at_s)
{
    uint64_t hour = at_s % DAY_S / 3600;

    return (hour >= 8 && hour < 18 ? 10 : 1) * (100000 + rng_below(&k->rng, 10000));
}

static void add(struct kept *k, const char *series, uint64_t at_s, uint64_t value)
{
    struct history_point p = {.series = bytes_str(series), .value = value};

    history_add(k->history, at_s, &p, 1);
}

static void live(struct kept *k, uint64_t from_s, uint64_t to_s)
{
    for (uint64_t s = from_s; s < to_s; s += 60)
        add(k, "web", s, course(k, s));
}

static struct series_forecast look(const struct kept *k, uint64_t now_s)
{
    struct series_forecast ret;
    struct history_series s;
    uint32_t at = 0;

    assert_true(history_next(k->history, &at, &s));
    series_forecast_read(k->history, &s.column, 1, now_s, &ret);
    return ret;
}

static void forecast_covers_minutes_and_days(void **unused)
{
    struct kept k;

    (void)unused;
    begin(&k);
    live(&k, NOW_S - 15 * DAY_S, NOW_S);
    struct series_forecast o = look(&k, NOW_S);

    assert_int_equal(o.minutes_n, SERIES_FORECAST_HORIZONS);
    assert_in_range(o.minutes[0], 100000, 112000);
    assert_in_range(o.high[0], o.minutes[0], 125000);
    assert_int_equal(o.hours_n, HOURS_AHEAD);
    assert_true(o.hours_from_s == NOW_S / 3600 * 3600);
    assert_in_range(o.hours[0], 80000, 150000);   /* 7 o'clock */
    assert_in_range(o.hours[5], 900000, 1200000); /* noon, */
    assert_in_range(o.hours[29], 900000, 1200000);
    assert_in_range(o.error, 1, 999); /* better than as the day before */
    assert_in_range(o.covered, 870, 930);
    end(&k);
}

static void a_restart_changes_nothing(void **unused)
{
    struct kept k;

    (void)unused;
    begin(&k);
    live(&k, NOW_S - 3 * DAY_S, NOW_S);
    struct series_forecast before = look(&k, NOW_S);

    history_close(k.history);
    assert_int_equal(history_open(&k.history, k.memory, layout_bytes(&history_shape)), 0);
    struct series_forecast after = look(&k, NOW_S);

    assert_memory_equal(before.minutes, after.minutes, sizeof(before.minutes));
    assert_memory_equal(before.hours, after.hours, sizeof(before.hours));
    assert_int_equal(before.error, after.error);
    end(&k);
}

static void forecast_resumes_after_a_gap(void **unused)
{
    struct kept k;

    (void)unused;
    begin(&k);
    live(&k, NOW_S - 15 * DAY_S, NOW_S - 7 * 3600);
    struct series_forecast o = look(&k, NOW_S);

    assert_int_equal(o.minutes_n, 0); /* nothing is known of now, */
    assert_int_equal(o.hours_n, HOURS_AHEAD);
    assert_in_range(o.hours[5], 900000, 1200000); /* but of the day */
    live(&k, NOW_S - 600, NOW_S);
    o = look(&k, NOW_S);
    assert_int_equal(o.minutes_n, SERIES_FORECAST_HORIZONS);
    assert_in_range(o.minutes[0], 95000, 125000);
    end(&k);
}

static void new_series_has_unknown_accuracy(void **unused)
{
    struct kept k;

    (void)unused;
    begin(&k);
    live(&k, NOW_S - 600, NOW_S);
    struct series_forecast o = look(&k, NOW_S);

    assert_int_equal(o.minutes_n, SERIES_FORECAST_HORIZONS);
    assert_int_equal(o.hours_n, 0);
    assert_true(o.error == SERIES_FORECAST_UNKNOWN && o.covered == SERIES_FORECAST_UNKNOWN &&
                o.hours_error == SERIES_FORECAST_UNKNOWN);
    end(&k);
}

static void zero_and_maximum_values_are_handled(void **unused)
{
    struct kept k;

    (void)unused;
    begin(&k);
    for (uint64_t s = NOW_S - 3 * DAY_S; s < NOW_S; s += 60)
        add(&k, "web", s, 0);
    struct series_forecast o = look(&k, NOW_S);

    assert_true(o.minutes[2] == 0 && o.hours[47] == 0 && o.error == SERIES_FORECAST_UNKNOWN);
    add(&k, "web", NOW_S - 30, UINT64_MAX - 1);
    o = look(&k, NOW_S + 60);
    assert_true(o.minutes[0] > 0 && o.high[2] >= o.minutes[2]);
    end(&k);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(forecast_covers_minutes_and_days),
        cmocka_unit_test(a_restart_changes_nothing),
        cmocka_unit_test(forecast_resumes_after_a_gap),
        cmocka_unit_test(new_series_has_unknown_accuracy),
        cmocka_unit_test(zero_and_maximum_values_are_handled),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
