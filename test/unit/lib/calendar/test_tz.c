#include "lib/calendar/tz.h"

#include "lib/base/rng.h"
#include "lib/calendar/civil.h"
#include "lib/calendar/tz_rule.h"
#include "test.h"
#include "zones.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

/* Against libc, which can do one zone at a time. */
static unsigned compare(const char *name, struct rng *rng)
{
    struct tz *z = zones_load(name);

    setenv("TZ", name, 1);
    tzset();
    for (int i = 0; i < 200; i++) {
        int64_t at_s = (int64_t)rng_below(rng, 6u << 30) - (1 << 30); /* 1936 to 2140 */
        struct tz_span span = tz_span(z, at_s);
        time_t at = at_s;
        struct tm tm;

        localtime_r(&at, &tm);
        if (span.offset_s != tm.tm_gmtoff)
            fail_msg("%s at %lld: %d, libc has %ld", name, (long long)at_s, span.offset_s,
                     tm.tm_gmtoff);
        assert_true(span.from_s <= at_s && at_s < span.until_s);
    }
    tz_free(z);
    return 1;
}

static void test_every_zone_agrees_with_libc(void **state)
{
    (void)state;
    FILE *f = fopen("/usr/share/zoneinfo/tzdata.zi", "r");
    char line[512], name[256];
    unsigned n = 0;
    struct rng rng;

    if (!f)
        skip();
    rng_seed(&rng, 1);
    while (fgets(line, sizeof(line), f)) {
        if (sscanf(line, "Z %255s", name) == 1 || sscanf(line, "L %*s %255s", name) == 1)
            n += compare(name, &rng);
    }
    fclose(f);
    assert_in_range(n, 400, 1000);
}

static void test_skipped_and_ambiguous_local_times(void **state)
{
    (void)state;
    struct tz *z = zones_load("Europe/Berlin");
    int64_t spring = civil_to_days((struct civil){2027, 3, 28}) * CIVIL_DAY;
    int64_t autumn = civil_to_days((struct civil){2027, 10, 31}) * CIVIL_DAY;

    assert_int_equal(tz_local_to_utc(z, spring + 2 * 3600 + 1800), spring + 3600);
    assert_int_equal(tz_local_to_utc(z, spring + 3 * 3600), spring + 3600);
    assert_int_equal(tz_local_to_utc(z, spring + 3600 + 3599), spring + 3599);
    assert_int_equal(tz_local_to_utc(z, autumn + 2 * 3600 + 1800), autumn + 1800);
    assert_int_equal(tz_local_to_utc(z, autumn + 3 * 3600), autumn + 2 * 3600);
    assert_int_equal(tz_local_to_utc(NULL, 12345), 12345);
    tz_free(z);
}

static void test_rules(void **state)
{
    (void)state;
    static const char *const bad[] = {"",       "CET",
                                      "-1",     "CET-1CEST,M3.5.0",
                                      "CET-x",  "CET-1CEST,M13.5.0,M10.5.0",
                                      "<+01-1", "CET-1CEST,M3.5.0,M10.5.0/999",
                                      "CET-1 ", "CET-1CEST"};
    struct tz_rule r;

    assert_true(tz_rule_parse(&r, bytes_str("<+0330>-3:30")));
    assert_int_equal(tz_rule_span(&r, 0).offset_s, 12600);
    assert_true(tz_rule_parse(&r, bytes_str("EST5EDT,0/0,J365/25"))); /* summer for ever */
    for (int64_t at_s = 0; at_s < 900 * CIVIL_DAY; at_s += 1800)
        assert_int_equal(tz_rule_span(&r, at_s).offset_s, -4 * 3600);
    for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++) {
        if (tz_rule_parse(&r, bytes_str(bad[i])))
            fail_msg("\"%s\" was taken", bad[i]);
    }
}

static void test_dates(void **state)
{
    (void)state;
    struct civil last = {1599, 12, 31};

    assert_int_equal(civil_to_days((struct civil){1970, 1, 1}), 0);
    assert_int_equal(civil_weekday(0), 4);
    for (int64_t day = civil_to_days((struct civil){1600, 1, 1}); day < 300000; day++) {
        struct civil date = civil_from_days(day);

        assert_int_equal(civil_to_days(date), day);
        assert_true(date.day == last.day + 1 || (date.day == 1 && last.day >= 28));
        last = date;
    }
}

static void test_invalid_zone_files_are_rejected(void **state)
{
    (void)state;
    uint8_t bytes[4096];
    FILE *f = fopen("/usr/share/zoneinfo/Europe/Berlin", "rb");

    if (!f)
        skip();
    size_t len = fread(bytes, 1, sizeof(bytes), f);

    fclose(f);
    for (size_t cut = 0; cut < len - 1; cut++) {
        struct tz *z = tz_new(bytes_of(bytes, cut));

        assert_null(z);
    }
    assert_null(tz_new(bytes_str("TZif1")));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_dates),
        cmocka_unit_test(test_rules),
        cmocka_unit_test(test_every_zone_agrees_with_libc),
        cmocka_unit_test(test_skipped_and_ambiguous_local_times),
        cmocka_unit_test(test_invalid_zone_files_are_rejected),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
