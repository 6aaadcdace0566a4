#include "core/control/alerts/alert_text.h"

#include "test.h"

static void assert_value(uint64_t value, enum metric_unit unit, const char *expected)
{
    struct buf out = {0};

    alert_text_print_value(&out, value, unit);
    assert_string_equal(buf_cstr(&out), expected);
    buf_deinit(&out);
}

static void test_values_have_units(void **state)
{
    (void)state;
    assert_value(3000, METRIC_UNIT_COUNT, "3");
    assert_value(95240, METRIC_UNIT_PERCENT, "95.2 %");
    assert_value(12000, METRIC_UNIT_PER_SECOND, "12/s");
    assert_value(250000, METRIC_UNIT_MS, "250 ms");
    assert_value(3 * 24 * 3600 * UINT64_C(1000000), METRIC_UNIT_MS, "72h");
    assert_value(512, METRIC_UNIT_BYTES, "512 B");
    assert_value(1536, METRIC_UNIT_BYTES, "1.5 KiB");
    assert_value(UINT64_C(20) << 30, METRIC_UNIT_BYTES, "20 GiB");
}

static void assert_subject(const char *series, const char *expected)
{
    struct arena mem = {0};

    assert_true(
        bytes_equal_str(alert_text_subject(bytes_str(series), bytes_str("h1"), &mem), expected));
    arena_deinit(&mem);
}

static void test_subjects_have_readable_names(void **state)
{
    (void)state;
    assert_subject("host/disk", "h1");
    assert_subject("kith/unstored", "h1");
    assert_subject("member/h3/gone", "h3");
    assert_subject("service/web/missing", "web");
    assert_subject("instance/web/0/cpu", "web/0");
}

static void test_text_states_the_problem_and_the_remedy(void **state)
{
    (void)state;
    const struct alert_rule rule = {.name = bytes_str("short"),
                                    .summary = bytes_str("{subject} is short"),
                                    .advice = bytes_str("kith why {subject}, {sub}"),
                                    .condition = bytes_str("missing > 0")};
    const struct metric_value figure = {.series = bytes_str("service/web/missing"), .value = 2000};
    struct alert_row row = {0};
    struct arena mem = {0};

    alert_text_fill(&row, &(struct alert_match){.rule = &rule, .metric = &figure}, bytes_str("h1"),
                    &mem);
    assert_true(bytes_equal_str(row.text, "web is short: missing is 2, the rule is missing > 0"));
    assert_true(bytes_equal_str(row.advice, "kith why web, {sub}"));
    const struct metric_value odd = {.series = bytes_str("host/odd_cpu"),
                                     .value = 2000,
                                     .why = bytes_str("cpu is 80 %, and was never above 40 %")};

    alert_text_fill(&row, &(struct alert_match){.rule = &rule, .metric = &odd}, bytes_str("h1"),
                    &mem);
    assert_true(bytes_equal_str(row.text, "h1 is short: cpu is 80 %, and was never above 40 %, "
                                          "the rule is missing > 0"));
    arena_deinit(&mem);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_values_have_units),
        cmocka_unit_test(test_subjects_have_readable_names),
        cmocka_unit_test(test_text_states_the_problem_and_the_remedy),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
