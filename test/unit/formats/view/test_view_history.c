#include "formats/view/view_history.h"

#include "test.h"
#include <string.h>

static const char *figure(enum metric_unit unit, uint64_t value)
{
    static struct buf out;
    buf_reset(&out);
    view_print_metric(&out, unit, value);
    return buf_cstr(&out);
}

static void trailing_zeros_are_omitted(void **unused)
{
    (void)unused;
    assert_string_equal(figure(METRIC_UNIT_PERCENT, 12500), "12.5");
    assert_string_equal(figure(METRIC_UNIT_COUNT, 3000), "3");
    assert_string_equal(figure(METRIC_UNIT_MS, 7), "0.007");
    assert_string_equal(figure(METRIC_UNIT_MS, 1050), "1.05");
    assert_string_equal(figure(METRIC_UNIT_BYTES, 1050), "1050");
}

static const uint64_t some[] = {1001, 0};
static const struct history_values_series series[] = {
    {.series = {(const uint8_t *)"a,\"b", 4}, .values = some, .values_n = 2}};
static const struct history_values values = {
    .from_ms = 1800000000000, .step_ms = 10000, .steps = 2, .series = series, .series_n = 1};

static void gaps_are_null_or_nothing(void **unused)
{
    (void)unused;
    struct buf out = {0};
    view_history_write_json(&out, &values);
    assert_non_null(
        strstr(buf_cstr(&out), "\"a,\\\"b\", \"unit\": \"count\", \"values\": [1, null]"));
    buf_reset(&out);
    view_history_write_csv(&out, &values);
    assert_string_equal(buf_cstr(&out), "time,\"a,\"\"b\"\r\n2027-01-15T08:00:00Z,1\r\n"
                                        "2027-01-15T08:00:10Z,\r\n");
    buf_deinit(&out);
}

static void series_name_is_not_a_spreadsheet_formula(void **state)
{
    (void)state;
    struct history_values_series formula = series[0];
    struct history_values h = values;
    struct buf out = {0};
    formula.series = bytes_str("=1+1");
    h.series = &formula;
    view_history_write_csv(&out, &h);
    assert_non_null(strstr(buf_cstr(&out), "time,\"'=1+1\"\r\n"));
    buf_deinit(&out);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(trailing_zeros_are_omitted),
        cmocka_unit_test(gaps_are_null_or_nothing),
        cmocka_unit_test(series_name_is_not_a_spreadsheet_formula),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
