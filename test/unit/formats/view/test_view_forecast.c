#include "formats/view/view_forecast.h"

#include "test.h"

#include <string.h>

#define NOW_MS 1800000000000 /* 08:00 */

static const struct forecast_point minutes[] = {{.ahead_s = 60, .value = 800000, .p90 = 905000},
                                                {.ahead_s = 900, .value = 840000, .p90 = 1000000}};
static const uint64_t hours[] = {700000, 1200000, 900000};
static const struct forecast known = {.from_ms = NOW_MS,
                                      .minutes = minutes,
                                      .minutes_n = 2,
                                      .hours_from_ms = NOW_MS,
                                      .hours = hours,
                                      .hours_n = 3,
                                      .error = 226,
                                      .coverage = 901};
static const struct history_values_series web = {
    .series = {(const uint8_t *)"service/web/requests", 20},
    .unit = METRIC_UNIT_PER_SECOND,
    .forecast = &known};

static void chart_has_a_forecast_line(void **unused)
{
    struct buf out = {0};

    (void)unused;
    forecast_print_summary(&out, web.unit, &known);
    assert_string_equal(buf_cstr(&out),
                        "            expected: 840/s in 15 min, p90 1000/s; "
                        "at most 1200/s in the next 2 days, 2027-01-15T09:00 UTC\n");
    buf_deinit(&out);
}

static void forecasts_are_shown_with_their_accuracy(void **unused)
{
    struct buf out = {0};

    (void)unused;
    forecast_show(&out, &web, /* columns= */ 0, /* blocks= */ false);
    assert_string_equal(
        buf_cstr(&out),
        "service/web/requests\n"
        "IN            EXPECTED   9 OF 10 BELOW\n"
        " 1 min           800/s           905/s\n"
        "15 min           840/s          1000/s\n"
        "TIME                  service/web/requests\n"
        "2027-01-15T08:00:00Z                 700/s\n"
        "2027-01-15T09:00:00Z                1200/s\n"
        "2027-01-15T10:00:00Z                 900/s\n"
        "Over the last day, the next-minute forecast error was 0.22 times that of using the "
        "previous day's value; 90 % of values were below the p90.\n");
    buf_deinit(&out);
}

static void json_has_numbers_and_null(void **unused)
{
    struct buf out = {0};

    (void)unused;
    forecast_write_json(&out, web.unit, &known);
    assert_string_equal(
        buf_cstr(&out),
        "{\"from_ms\": 1800000000000, \"minutes\": [{\"ahead_s\": 60, \"value\": 800, \"high\": 905}, "
        "{\"ahead_s\": 900, \"value\": 840, \"high\": 1000}], \"hours_from_ms\": 1800000000000, "
        "\"hours\": [700, 1200, 900], \"error\": 0.225, \"covered\": 0.9, \"hours_error\": null}");
    buf_deinit(&out);
}

static void unknown_values_are_omitted(void **unused)
{
    const struct forecast empty = {.from_ms = NOW_MS};
    struct history_values_series s = web;
    struct buf out = {0};

    (void)unused;
    assert_true(forecast_is_empty(NULL) && forecast_is_empty(&empty) && !forecast_is_empty(&known));
    s.forecast = &empty;
    forecast_show(&out, &s, 0, false);
    assert_non_null(strstr(buf_cstr(&out), "no forecast: there is no data"));
    buf_deinit(&out);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(chart_has_a_forecast_line),
        cmocka_unit_test(forecasts_are_shown_with_their_accuracy),
        cmocka_unit_test(json_has_numbers_and_null),
        cmocka_unit_test(unknown_values_are_omitted),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
