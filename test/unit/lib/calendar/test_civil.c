#include "lib/calendar/civil.h"

#include "lib/base/rng.h"
#include "test.h"

#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#define YEAR_9999_S INT64_C(253370764800)

static void reads_the_times_that_libc_writes(void **state)
{
    (void)state;
    struct rng rng;

    rng_seed(&rng, 1);
    for (unsigned round = 0; round < 20000; round++) {
        int64_t seconds = rng_between(&rng, 0, YEAR_9999_S), ms = 0;
        int fraction_ms = (int)rng_below(&rng, 1000),
            zone_min = (int)rng_between(&rng, -1439, 1439);
        time_t local = seconds + 60 * (int64_t)zone_min;
        char text[64];
        struct tm tm;
        size_t len =
            strftime(text, sizeof(text), round % 2 ? "%FT%T" : "%F %T", gmtime_r(&local, &tm));

        snprintf(text + len, sizeof(text) - len, ".%03d99%c%02d:%02d", fraction_ms,
                 zone_min < 0 ? '-' : '+', abs(zone_min) / 60, abs(zone_min) % 60);
        assert_true(civil_read_time(bytes_str(text), &ms));
        assert_int_equal(ms, seconds * 1000 + fraction_ms);
        assert_false(civil_read_time(bytes_of(text, rng_below(&rng, len)), &ms));
    }
}

static void invalid_times_are_rejected(void **state)
{
    (void)state;
    static const char *const bad[] = {"2026-13-01T00:00:00Z",     "2026-01-32T00:00:00Z",
                                      "2026-01-01T24:00:00Z",     "2026-01-01X00:00:00Z",
                                      "2026-01-01T00:00:00+0100", "2026-01-01T00:00:00Z "};
    int64_t ms;

    for (size_t i = 0; i < sizeof(bad) / sizeof(*bad); i++)
        assert_false(civil_read_time(bytes_str(bad[i]), &ms));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(reads_the_times_that_libc_writes),
        cmocka_unit_test(invalid_times_are_rejected),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
