#include "formats/view/rfc3339.h"

#include "test.h"

#include <stdlib.h>

static void times_are_utc_with_milliseconds(void **state)
{
    (void)state;
    assert_string_equal(rfc3339_text(0).s, "1970-01-01T00:00:00.000Z");
    assert_string_equal(rfc3339_text(1795255445678).s, "2026-11-21T10:04:05.678Z");
    assert_string_equal(rfc3339_text(-1).s, "1969-12-31T23:59:59.999Z");
    assert_string_equal(rfc3339_text(-1000).s, "1969-12-31T23:59:59.000Z");
}

static void out_of_range_time_is_handled(void **state)
{
    (void)state;
    assert_string_equal(rfc3339_text(INT64_MAX).s, "292278994-08-17T07:12:55.807Z");
    assert_true(rfc3339_text(INT64_MIN).s[0] != '\0');
}

static void times_are_read_in_their_zone(void **state)
{
    (void)state;
    static const char *const same[] = {"2026-11-21T10:04:00Z", "2026-11-21 10:04 UTC",
                                       "2026-11-21T11:04:00.0004+01:00", "2026-11-21 12:04"};
    static const char *const wrong[] = {"", "2026-11-21", "2026-02-30 10:00", "2026-11-21 25:00",
                                        "2026-11-21 10:04 pm"};
    int64_t ms;

    setenv("TZ", "EET-2", /* overwrite= */ 1);
    for (size_t i = 0; i < sizeof(same) / sizeof(*same); i++) {
        assert_true(rfc3339_read(same[i], &ms));
        assert_int_equal(ms, 1795255440000);
    }
    for (size_t i = 0; i < sizeof(wrong) / sizeof(*wrong); i++)
        assert_false(rfc3339_read(wrong[i], &ms));
    for (int64_t wall_ms = 1; wall_ms < 4000000000000; wall_ms += 7919000003) {
        assert_true(rfc3339_read(rfc3339_text(wall_ms).s, &ms));
        assert_int_equal(ms, wall_ms);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(times_are_utc_with_milliseconds),
        cmocka_unit_test(out_of_range_time_is_handled),
        cmocka_unit_test(times_are_read_in_their_zone),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
