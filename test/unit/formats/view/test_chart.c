#include "formats/view/chart.h"

#include "test.h"
#include <string.h>

static const char *figure(enum metric_unit unit, uint64_t value)
{
    static struct buf out;
    buf_reset(&out);
    chart_print_value(&out, unit, value);
    return buf_cstr(&out);
}

static void values_are_short_and_have_a_unit(void **unused)
{
    (void)unused;
    assert_string_equal(figure(METRIC_UNIT_PERCENT, 12499), "12.5 %");
    assert_string_equal(figure(METRIC_UNIT_PERCENT, 99999), "100 %");
    assert_string_equal(figure(METRIC_UNIT_PERCENT, 699), "0.7 %");
    assert_string_equal(figure(METRIC_UNIT_COUNT, 3000), "3");
    assert_string_equal(figure(METRIC_UNIT_MS, 234), "0.234 ms");
    assert_string_equal(figure(METRIC_UNIT_BYTES, 1000), "1000 B");
    assert_string_equal(figure(METRIC_UNIT_BYTES, 1536), "1.5 KiB");
    assert_string_equal(figure(METRIC_UNIT_BYTES_PER_SECOND, 20 << 20), "20.0 MiB/s");
    assert_string_equal(figure(METRIC_UNIT_BYTES, UINT64_MAX - 1), "819 PiB");
}

static const uint64_t some[] = {1, 0, 500001, 1000001};
static const struct history_values_series series[] = {
    {.series = {(const uint8_t *)"host/cpu", 8},
     .unit = METRIC_UNIT_PERCENT,
     .values = some,
     .values_n = 4},
    {.series = {(const uint8_t *)"a\x1b[2J", 5}, .values = some + 1, .values_n = 1}};
static const struct history_values values = {
    .from_ms = 1800000000000, .step_ms = 60000, .steps = 4, .series = series, .series_n = 2};

static void gaps_differ_from_zero_and_names_are_escaped(void **unused)
{
    (void)unused;
    struct buf out = {0};
    chart_draw(&out, &values, 33, /* blocks= */ false);
    assert_string_equal(buf_cstr(&out), "host/cpu  now 1000 %, mean 500 %, largest 1000 %\n"
                                        "     1000 %                #####\n"
                                        "                           #####\n"
                                        "                           #####\n"
                                        "                      ##########\n"
                                        "                      ##########\n"
                                        "        0 %      .....##########\n"
                                        "            08:00      08:04 UTC\n"
                                        "a\\x1b[2J  no data in this period\n");
    buf_deinit(&out);
}

static void a_table_has_the_steps_that_were_measured(void **unused)
{
    (void)unused;
    struct buf out = {0};
    struct history_values one = values;
    one.series_n = 1;
    chart_print_table(&out, &one);
    assert_string_equal(buf_cstr(&out), "TIME                  host/cpu\n"
                                        "2027-01-15T08:00:00Z       0 %\n"
                                        "2027-01-15T08:02:00Z     500 %\n"
                                        "2027-01-15T08:03:00Z    1000 %\n");
    buf_deinit(&out);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(values_are_short_and_have_a_unit),
        cmocka_unit_test(gaps_differ_from_zero_and_names_are_escaped),
        cmocka_unit_test(a_table_has_the_steps_that_were_measured),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
