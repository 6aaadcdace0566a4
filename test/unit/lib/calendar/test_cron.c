#include "lib/calendar/cron.h"

#include "lib/base/rng.h"
#include "lib/calendar/civil.h"
#include "test.h"
#include "zones.h"

#include <stdio.h>
#include <string.h>

static int64_t utc(int64_t year, uint32_t month, uint32_t day, int64_t hour, int64_t minute)
{
    return civil_to_days((struct civil){year, month, day}) * CIVIL_DAY + hour * 3600 + minute * 60;
}

static struct cron parse(const char *line)
{
    struct cron c;
    const char *wrong = cron_parse(&c, bytes_str(line));

    if (wrong)
        fail_msg("\"%s\" %s", line, wrong);
    return c;
}

static void next_is(const char *line, const struct tz *z, int64_t after_s, int64_t next_s)
{
    struct cron c = parse(line);
    int64_t got_s = cron_next(&c, z, after_s);

    if (got_s != next_s)
        fail_msg("\"%s\" after %lld: %+lld s, not %+lld s", line, (long long)after_s,
                 (long long)(got_s - after_s), (long long)(next_s - after_s));
}

static void test_lines(void **state)
{
    (void)state;
    int64_t wednesday = utc(2026, 12, 23, 21, 30);

    next_is("* * * * *", NULL, wednesday, wednesday + 60);
    next_is("* * * * *", NULL, wednesday + 59, wednesday + 60);
    next_is("*/5 * * * *", NULL, wednesday, wednesday + 300);
    next_is("0 3 * * *", NULL, wednesday, utc(2026, 12, 24, 3, 0));
    next_is("30 21 * * *", NULL, wednesday, utc(2026, 12, 24, 21, 30));
    next_is("30 21 * * *", NULL, wednesday - 1, wednesday);
    next_is("0 9 * * mon-fri", NULL, utc(2026, 12, 25, 9, 0), utc(2026, 12, 28, 9, 0));
    next_is("0 9 * * FRI-sun", NULL, utc(2026, 12, 25, 9, 0), utc(2026, 12, 26, 9, 0));
    next_is("0 0 * * 7", NULL, wednesday, utc(2026, 12, 27, 0, 0));
    /* Either the day of the month or the weekday matches. */
    next_is("0 0 13 * fri", NULL, wednesday, utc(2026, 12, 25, 0, 0));
    next_is("0 0 29 2 *", NULL, wednesday, utc(2028, 2, 29, 0, 0));
    next_is("  5,10-20/5\t8/6 1 jan,Jul * ", NULL, utc(2027, 1, 1, 8, 20), utc(2027, 1, 1, 14, 5));
    next_is("@monthly", NULL, wednesday, utc(2027, 1, 1, 0, 0));
}

static void test_invalid_lines_are_rejected(void **state)
{
    (void)state;
    static const char *const bad[][2] = {
        {"", "must have five fields"},
        {"0 3 * *", "must have five fields"},
        {"0 0 3 * * *", "must have five fields"},
        {"60 * * * *", "the minute must be"},
        {"* 24 * * *", "the hour must be"},
        {"* * 0 * *", "the day of the month must be"},
        {"* * L * *", "the day of the month must be"},
        {"* * ? * *", "the day of the month must be"},
        {"* * * 13 *", "the month must be 1 to 12"},
        {"* * * january *", "the month must be 1 to 12"},
        {"* * * * 8", "the day of the week must be"},
        {"*/0 * * * *", "the minute must be"},
        {"5-1 * * * *", "the minute must be"},
        {"1, * * * *", "the minute must be"},
        {"-1 * * * *", "the minute must be"},
        {"99999999999999999999 * * * *", "the minute must be"},
        {"0 0 30 2 *", "names a day that no year has"},
        {"@reboot", "supports only the macros"},
    };
    struct cron c;

    for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++) {
        const char *wrong = cron_parse(&c, bytes_str(bad[i][0]));

        if (!wrong || strncmp(wrong, bad[i][1], strlen(bad[i][1])) != 0)
            fail_msg("\"%s\": %s", bad[i][0], wrong ? wrong : "taken");
    }
}

static void test_clocks_that_are_put_forward(void **state)
{
    (void)state;
    struct tz *z = zones_load("Europe/Berlin");
    int64_t change = utc(2027, 3, 28, 1, 0); /* 2:00 becomes 3:00 */

    next_is("30 2 * * *", z, change - 3600, change); /* not left out */
    next_is("30 2 * * *", z, change, change + 23 * 3600 + 1800);
    next_is("0 3 * * *", z, change - 1, change);
    next_is("0,30 2,3 * * *", z, change - 1, change); /* once for all that come together */
    next_is("0,30 2,3 * * *", z, change, change + 1800);
    next_is("15 * * * *", z, change - 2700, change + 900);
    tz_free(z);
}

static void test_clocks_that_are_put_back(void **state)
{
    (void)state;
    struct tz *z = zones_load("Europe/Berlin");
    int64_t change = utc(2027, 10, 31, 1, 0); /* 3:00 becomes 2:00 */

    next_is("30 2 * * *", z, change - 3600, change - 1800);
    next_is("30 2 * * *", z, change - 1800, change + 24 * 3600 + 1800); /* not a second time */
    next_is("30 2 * * *", z, change + 60, change + 24 * 3600 + 1800);
    next_is("30 * * * *", z, change - 1800, change + 1800); /* every hour is every hour */
    tz_free(z);
}

/* The same, minute by minute. */
static bool is_due(const struct cron *c, const struct tz *z, int64_t at_s)
{
    struct tz_span span = tz_span(z, at_s), before = tz_span(z, at_s - 60);
    int64_t from_s = at_s + span.offset_s, to_s = from_s;
    bool fixed = c->hours != 0xffffff;

    if (fixed && at_s == span.from_s && span.offset_s > before.offset_s)
        from_s = at_s + before.offset_s; /* with all that is left out */
    for (int64_t local_s = from_s; local_s <= to_s; local_s += 60) {
        int64_t day = civil_floor_div(local_s, CIVIL_DAY),
                minute = (local_s - day * CIVIL_DAY) / 60;
        struct civil date = civil_from_days(day);
        bool in_month = c->days >> date.day & 1, in_week = c->weekdays >> civil_weekday(day) & 1;
        bool today = c->any_day || c->any_weekday ? in_month && in_week : in_month || in_week;
        bool again = fixed && tz_local_to_utc(z, local_s) != at_s;

        if (today && !again && (c->months >> date.month & 1) && (c->hours >> minute / 60 & 1) &&
            (c->minutes >> minute % 60 & 1))
            return true;
    }
    return false;
}

/* Any line, in any of these zones, around one of its changes. */
static void test_each_time_comes_once(void **state)
{
    (void)state;
    static const char *const names[] = {"Europe/Berlin",       "America/New_York",  "Europe/Dublin",
                                        "Australia/Sydney",    "Africa/Casablanca", "Asia/Kolkata",
                                        "Australia/Lord_Howe", "America/St_Johns",  "Pacific/Apia"};
    struct rng rng;

    rng_seed(&rng, 3);
    for (int round = 0; round < 600; round++) {
        const char *name = names[rng_below(&rng, sizeof(names) / sizeof(names[0]))];
        struct tz *z = zones_load(name);
        char line[64];

        snprintf(line, sizeof(line), "%u,%u %s%u %s * %s", (unsigned)rng_below(&rng, 60),
                 (unsigned)rng_below(&rng, 60), rng_below(&rng, 3) ? "" : "*/",
                 1 + (unsigned)rng_below(&rng, 4), rng_below(&rng, 4) ? "*" : "1-20",
                 rng_below(&rng, 4) ? "*" : "sun");
        struct cron c = parse(line);
        int64_t some_s = 1300000000 + (int64_t)rng_below(&rng, 1u << 30);
        int64_t change_s = tz_span(z, some_s).until_s;
        int64_t at_s = civil_floor_div(change_s == INT64_MAX ? some_s : change_s, 60) * 60 - 86400;
        int64_t next_s = cron_next(&c, z, at_s);

        for (int64_t end_s = at_s + 3 * 86400; (at_s += 60) < end_s;) {
            if (is_due(&c, z, at_s) != (next_s == at_s))
                fail_msg("\"%s\" in %s at %lld: next is %+lld s", line, name, (long long)at_s,
                         (long long)(next_s - at_s));
            if (next_s == at_s)
                next_s = cron_next(&c, z, at_s);
        }
        tz_free(z);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_lines),
        cmocka_unit_test(test_invalid_lines_are_rejected),
        cmocka_unit_test(test_clocks_that_are_put_forward),
        cmocka_unit_test(test_clocks_that_are_put_back),
        cmocka_unit_test(test_each_time_comes_once),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
