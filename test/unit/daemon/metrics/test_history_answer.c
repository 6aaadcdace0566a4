#include "daemon/metrics/history_answer.h"

#include "core/wire/wire_metric.h"
#include "lib/base/mem.h"
#include "test.h"

#define NOW_S 1800000000u /* a whole hour */

struct answered {
    struct history *history;
    void *memory;
    struct arena mem;
    struct history_values values;
    const char *why;
};

static void add(struct answered *a, const char *series, uint64_t at_s, uint64_t value)
{
    struct history_point p = {
        .series = bytes_str(series), .value = value, .unit = METRIC_UNIT_PERCENT};
    assert_int_equal(history_add(a->history, at_s, &p, 1), 0);
}

static struct answered begin(void)
{
    struct answered a = {0};
    a.memory = mem_alloc(layout_bytes(&history_shape));
    layout_format(a.memory, &history_shape);
    assert_int_equal(history_open(&a.history, a.memory, layout_bytes(&history_shape)), 0);
    for (uint64_t s = NOW_S - 600; s < NOW_S; s += 10) {
        add(&a, "host/cpu", s, s % 1000);
        add(&a, "instance/web/0/cpu", s, 7);
        add(&a, "instance/web/10/cpu", s, 8);
    }
    return a;
}

static void ask(struct answered *a, const char *series, struct get_history q)
{
    struct bytes one = bytes_str(series);
    q.series = &one;
    q.series_n = series[0] != '\0';
    a->why = history_answer_query(a->history, &q, NOW_S * 1000ll + 1500, &a->values, &a->mem);
}

static void end(struct answered *a)
{
    history_close(a->history);
    mem_free(a->memory);
    arena_deinit(&a->mem);
}

static void star_matches_one_name_segment(void **unused)
{
    (void)unused;
    const struct bytes series = bytes_str("instance/web/0/cpu");
    assert_true(metric_matches(series, series));
    assert_true(metric_matches(bytes_str("instance/*/0/*"), series));
    assert_false(metric_matches(bytes_str("instance/*"), series));
    assert_false(metric_matches(bytes_str("*/*/*/*/*"), series));
    assert_false(metric_matches(bytes_str("instance/w*/0/cpu"), series));
    assert_false(metric_matches(bytes_str(""), series));
}

static void query_without_names_lists_the_series(void **unused)
{
    (void)unused;
    struct answered a = begin();
    ask(&a, "", (struct get_history){0});
    assert_null(a.why);
    assert_int_equal(a.values.series_n, 3);
    assert_int_equal(a.values.steps, 0);
    assert_true(bytes_equal_str(a.values.series[0].series, "host/cpu"));
    assert_int_equal(a.values.series[0].unit, METRIC_UNIT_PERCENT);
    end(&a);
}

static void last_hour_uses_the_finest_resolution(void **unused)
{
    (void)unused;
    struct answered a = begin();
    ask(&a, "host/cpu", (struct get_history){0});
    assert_int_equal(a.values.step_ms, 10000);
    assert_int_equal(a.values.steps, 360);
    assert_int_equal(a.values.from_ms, (NOW_S - 3600) * 1000ll);
    assert_int_equal(a.values.series[0].values[0], 0); /* a gap */
    assert_int_equal(a.values.series[0].values[359], (NOW_S - 10) % 1000 + 1);
    ask(&a, "instance/*/*/cpu", (struct get_history){.from_ms = (NOW_S - 60) * 1000ll});
    assert_int_equal(a.values.series_n, 2);
    assert_int_equal(a.values.steps, 6);
    end(&a);
}

static void older_ranges_use_a_coarser_resolution(void **unused)
{
    (void)unused;
    struct answered a = begin();
    ask(&a, "host/cpu",
        (struct get_history){.from_ms = (NOW_S - 86400) * 1000ll, .step_ms = 10000});
    assert_int_equal(a.values.step_ms, 60000);
    assert_int_equal(a.values.steps, 1440);
    ask(&a, "host/cpu", (struct get_history){.from_ms = 1});
    assert_in_range(a.values.steps, 1, HISTORY_STEPS);
    end(&a);
}

static void invalid_queries_are_reported(void **unused)
{
    (void)unused;
    struct answered a = begin();
    ask(&a, "host/cpu", (struct get_history){.from_ms = 2000, .to_ms = 1000});
    assert_non_null(a.why);
    ask(&a, "host/cpu", (struct get_history){.from_ms = INT64_MAX});
    assert_non_null(a.why);
    ask(&a, "host/cpu", (struct get_history){.to_ms = INT64_MAX, .step_ms = UINT32_MAX});
    assert_null(a.why);
    ask(&a, "host/cpu", (struct get_history){.to_ms = -5, .from_ms = -7});
    assert_null(a.why);
    end(&a);
}

static void forecast_is_returned_on_request(void **unused)
{
    (void)unused;
    struct answered a = begin();
    ask(&a, "host/cpu", (struct get_history){0});
    assert_null(a.values.series[0].forecast);
    ask(&a, "host/cpu", (struct get_history){.forecast = true});
    const struct forecast *f = a.values.series[0].forecast;
    assert_non_null(f);
    assert_int_equal(f->minutes_n, 3);
    assert_in_range(f->minutes[0].p90, f->minutes[0].value, 100000); /* percent of a whole */
    assert_int_equal(f->hours_n, 0);
    assert_int_equal(f->error, 0);
    end(&a);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(star_matches_one_name_segment),
        cmocka_unit_test(query_without_names_lists_the_series),
        cmocka_unit_test(last_hour_uses_the_finest_resolution),
        cmocka_unit_test(older_ranges_use_a_coarser_resolution),
        cmocka_unit_test(invalid_queries_are_reported),
        cmocka_unit_test(forecast_is_returned_on_request),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
