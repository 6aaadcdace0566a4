#include "lib/base/hlc.h"

#include "test.h"

#define NOON (INT64_C(1700000000) * KITH_SEC)

static void test_follows_the_wall_clock(void **state)
{
    (void)state;
    struct hlc h = {0};
    uint64_t stamp = hlc_now(&h, NOON + 123456);

    assert_true(hlc_wall_us(stamp) == NOON + 123000);
    assert_true(stamp == hlc_from_wall(NOON + 123456));
    assert_true(hlc_now(&h, NOON + KITH_SEC) == hlc_from_wall(NOON + KITH_SEC));
}

static void test_strictly_increases_when_the_clock_steps_back(void **state)
{
    (void)state;
    struct hlc h = {0};
    uint64_t last = hlc_now(&h, NOON);

    for (int i = 0; i < 70000; i++) { /* more than the counter holds */
        uint64_t stamp = hlc_now(&h, i % 2 ? NOON : NOON - KITH_HOUR);

        assert_true(stamp > last);
        last = stamp;
    }
    assert_true(hlc_wall_us(last) == NOON + 70000 / (HLC_COUNT_MAX + 1) * KITH_MS);
}

static void test_each_stamp_has_an_index_that_a_double_holds(void **state)
{
    (void)state;
    struct hlc h = {0};
    uint64_t last = 0;

    for (int i = 0; i < 5000; i++) {
        uint64_t index = hlc_index(hlc_now(&h, NOON));

        assert_true(index > last);
        assert_true(index < UINT64_C(1) << 53);
        last = index;
    }
    /* what another release counted further is followed by a larger one */
    uint64_t theirs = hlc_from_wall(NOON + KITH_SEC) + 40000;

    assert_int_equal(hlc_observe(&h, theirs, NOON), 0);
    assert_true(hlc_index(hlc_now(&h, NOON)) > hlc_index(theirs));
    assert_true(hlc_index(7) == 7);
}

static void test_stamp_is_later_than_observed_stamps(void **state)
{
    (void)state;
    struct hlc mine = {0}, other = {0};
    uint64_t theirs = hlc_now(&other, NOON + 5 * KITH_SEC);

    assert_int_equal(hlc_observe(&mine, theirs, NOON), 0);
    assert_true(hlc_now(&mine, NOON) > theirs);
    /* an older one changes nothing */
    uint64_t before = mine.last;

    assert_int_equal(hlc_observe(&mine, theirs - 1, NOON), 0);
    assert_true(mine.last == before);
}

static void test_stamp_is_corrected_by_the_clock_offset(void **state)
{
    (void)state;
    uint64_t stamp = hlc_from_wall(KITH_HOUR) + 3;

    assert_true(hlc_earlier(stamp, KITH_MIN) == hlc_from_wall(KITH_HOUR - KITH_MIN) + 3);
    assert_true(hlc_earlier(stamp, 2 * KITH_HOUR) == 1);
}

static void test_refuses_the_far_future(void **state)
{
    (void)state;
    struct hlc h = {0};
    uint64_t last = hlc_now(&h, NOON);

    assert_int_equal(hlc_observe(&h, hlc_from_wall(NOON + HLC_MAX_AHEAD), NOON), 0);
    h.last = last;
    assert_int_equal(hlc_observe(&h, hlc_from_wall(NOON + HLC_MAX_AHEAD + KITH_MS), NOON),
                     HLC_AHEAD);
    assert_int_equal(hlc_observe(&h, UINT64_MAX, NOON), HLC_AHEAD);
    assert_true(h.last == last);
}

static void test_clocks_outside_of_48_bits_are_clamped(void **state)
{
    (void)state;
    assert_true(hlc_from_wall(-1) == 0);
    assert_true(hlc_from_wall(INT64_MAX) == UINT64_MAX << 16);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_follows_the_wall_clock),
        cmocka_unit_test(test_strictly_increases_when_the_clock_steps_back),
        cmocka_unit_test(test_each_stamp_has_an_index_that_a_double_holds),
        cmocka_unit_test(test_stamp_is_later_than_observed_stamps),
        cmocka_unit_test(test_stamp_is_corrected_by_the_clock_offset),
        cmocka_unit_test(test_refuses_the_far_future),
        cmocka_unit_test(test_clocks_outside_of_48_bits_are_clamped),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
