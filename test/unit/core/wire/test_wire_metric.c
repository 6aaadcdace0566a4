#include "core/wire/wire_metric.h"

#include "test.h"

#include <string.h>

static bool fits(const char *pattern, const char *series)
{
    return metric_matches(bytes_str(pattern), bytes_str(series));
}

static void test_a_star_stands_for_one_part(void **state)
{
    (void)state;
    assert_true(fits("host/cpu", "host/cpu"));
    assert_true(fits("instance/*/*/cpu", "instance/web/0/cpu"));
    assert_true(fits("*", "web"));
    assert_false(fits("instance/*/cpu", "instance/web/0/cpu"));
    assert_false(fits("instance/*/*/*/*", "instance/web/0/cpu"));
    assert_false(fits("instance/w*/0/cpu", "instance/web/0/cpu"));
    assert_false(fits("host/cpu", "host/cpu_pressure"));
    assert_false(fits("host", "host/cpu"));
    assert_false(fits("", "host"));
    assert_false(metric_matches((struct bytes){0}, bytes_str("host")));
}

static bool fits_part_by_part(const char *pattern, const char *series)
{
    size_t wanted = strcspn(pattern, "/"), part = strcspn(series, "/");

    if (!(wanted == 1 && pattern[0] == '*') && (wanted != part || memcmp(pattern, series, part)))
        return false;
    if (!pattern[wanted] || !series[part])
        return !pattern[wanted] && !series[part];
    return fits_part_by_part(pattern + wanted + 1, series + part + 1);
}

/* The numbers below TEXTS give every text of up to four of these characters. */
#define TEXTS (1 + 4 + 16 + 64 + 256)

static void text_of(unsigned number, char ret[5])
{
    for (; number > 0; number = (number - 1) / 4)
        *ret++ = "ab*/"[(number - 1) % 4];
    *ret = '\0';
}

static void test_all_short_names_match_part_by_part(void **state)
{
    (void)state;
    char pattern[5], series[5];

    for (unsigned pair = 0; pair < TEXTS * TEXTS; pair++) {
        text_of(pair / TEXTS, pattern);
        text_of(pair % TEXTS, series);
        if (fits(pattern, series) != fits_part_by_part(pattern, series))
            fail_msg("pattern \"%s\", series \"%s\"", pattern, series);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_star_stands_for_one_part),
        cmocka_unit_test(test_all_short_names_match_part_by_part),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
