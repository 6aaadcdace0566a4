#include "metrics/forecast/profile.h"

#include "test.h"

#include <math.h>

#define HOUR_S 3600u
#define DAY_S  (24 * HOUR_S)

static void days(struct profile *p, uint64_t from_s, int n, float by_day, float by_hour)
{
    for (uint64_t s = from_s; s < from_s + (uint64_t)n * DAY_S; s += 600)
        profile_add(p, s, by_day + by_hour * (float)(s % DAY_S / HOUR_S));
}

static float at(const struct profile *p, uint64_t at_s)
{
    float value = NAN;

    assert_true(profile_read(p, at_s, &value));
    return value;
}

static void profile_learns_the_daily_pattern(void **unused)
{
    struct profile p;

    (void)unused;
    profile_init(&p, DAY_S, 24, 3, .3f);
    days(&p, 0, 2, 100, 1);
    assert_true(fabsf(at(&p, 5 * DAY_S + 10 * HOUR_S + HOUR_S / 2) - 110) < .01f);
    assert_true(fabsf(at(&p, 5 * DAY_S + 11 * HOUR_S) - 110.5f) < .01f); /* in between */
    assert_true(fabsf(at(&p, 5 * DAY_S) - 111.5f) < .01f); /* the last hour, then the first */
}

static void unobserved_times_are_unknown(void **unused)
{
    struct profile p;
    float value;

    (void)unused;
    profile_init(&p, DAY_S, 24, 3, .3f);
    assert_false(profile_read(&p, 0, &value));
    for (uint64_t s = 0; s < 6 * HOUR_S; s += 600)
        profile_add(&p, s, 1);
    assert_true(profile_read(&p, 3 * HOUR_S, &value));
    assert_false(profile_read(&p, 12 * HOUR_S, &value));
}

static void profile_adapts_to_changes(void **unused)
{
    struct profile p;

    (void)unused;
    profile_init(&p, DAY_S, 24, 3, .3f);
    days(&p, 0, 10, 100, 0);
    days(&p, 10 * DAY_S, 10, 200, 0);
    assert_true(at(&p, HOUR_S) > 190 && at(&p, HOUR_S) < 200);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(profile_learns_the_daily_pattern),
        cmocka_unit_test(unobserved_times_are_unknown),
        cmocka_unit_test(profile_adapts_to_changes),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
