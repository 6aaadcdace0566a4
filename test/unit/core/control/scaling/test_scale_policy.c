#include "core/control/scaling/scale_policy.h"

#include "test.h"

static const struct scale_spec spec = {.min = 1, .max = 20};

struct life {
    struct scale_history past;
    kith_time now_us;
    uint32_t is, turns; /* turns: reversals from scaling up to scaling down */
    bool grew;
};

/* So much to do for so long, looked at every 10 seconds. */
static struct scale_decision live(struct life *l, const struct scale_spec *s, uint64_t load,
                                  kith_time for_us)
{
    const struct scale_load has = {.now = load};
    struct scale_decision d = {0};

    for (kith_time end_us = l->now_us + for_us; l->now_us < end_us; l->now_us += 10 * KITH_SEC) {
        d = scale_decide(&l->past, s, &has, l->is, l->now_us);
        l->turns += d.count < l->is && l->grew;
        l->grew = d.count == l->is ? l->grew : d.count > l->is;
        l->is = d.count;
    }
    return d;
}

static struct life begin(uint32_t is)
{
    return (struct life){.now_us = 1000 * KITH_MIN, .is = is};
}

static void headroom_grows_with_the_square_root_of_load(void **unused)
{
    (void)unused;
    assert_int_equal(scale_count_for_load(0, false), 0);
    assert_int_equal(scale_count_for_load(100, false), 1);
    assert_int_equal(scale_count_for_load(1000, false), 2);
    assert_int_equal(scale_count_for_load(10000, false), 12);
    assert_int_equal(scale_count_for_load(100000, false), 105);
    assert_int_equal(scale_count_for_load(100000, true), 108);
    assert_true(scale_count_for_load(UINT64_MAX, true) > 1000000);
}

static void scales_up_immediately_and_down_after_a_delay(void **unused)
{
    struct life l = begin(1);

    (void)unused;
    live(&l, &spec, 5000, 10 * KITH_SEC);
    assert_int_equal(l.is, 7);
    live(&l, &spec, 500, 4 * KITH_MIN);
    assert_int_equal(l.is, 7);
    live(&l, &spec, 500, 8 * KITH_MIN);
    assert_int_equal(l.is, 1);
}

static void forecast_load_counts_like_current_load(void **unused)
{
    struct life l = begin(3);
    const struct scale_load load = {.now = 1000, .expected = 9000};
    struct scale_decision d = scale_decide(&l.past, &spec, &load, l.is, l.now_us);

    (void)unused;
    assert_true(d.count == 11 && d.why == SCALE_GROWS);
}

static void count_is_clamped_and_the_desired_count_is_reported(void **unused)
{
    struct life l = begin(1);
    struct scale_decision d = live(&l, &spec, 50000, KITH_MIN);

    (void)unused;
    assert_true(l.is == 20 && d.desired_count > 50);
    l = begin(3);
    live(&l, &(struct scale_spec){.min = 2, .max = 4}, 0, 30 * KITH_MIN);
    assert_int_equal(l.is, 2);
    l = begin(1); /* fewer than its file allows */
    live(&l, &(struct scale_spec){.min = 2, .max = 4}, 0, 10 * KITH_SEC);
    assert_int_equal(l.is, 2);
}

/* With a 10-minute peak every hour, reversals are limited and there are never too few instances. */
static void direction_changes_have_a_budget(void **unused)
{
    struct life l = begin(1);

    (void)unused;
    for (unsigned hour = 0; hour < 5 * 24; hour++) {
        live(&l, &spec, 8000, 10 * KITH_MIN);
        assert_true(l.is >= 10);
        live(&l, &spec, 1000, 50 * KITH_MIN);
    }
    assert_in_range(l.turns, 5 * SCALE_REVERSALS_PER_DAY - SCALE_REVERSALS_BURST,
                    5 * SCALE_REVERSALS_PER_DAY + SCALE_REVERSALS_BURST);
}

static void scales_to_zero_and_back(void **unused)
{
    const struct scale_spec zero = {.min = 0, .max = 5};
    struct life l = begin(2);

    (void)unused;
    live(&l, &zero, 0, 9 * KITH_MIN);
    assert_int_equal(l.is, 1);
    live(&l, &zero, 0, 5 * KITH_MIN);
    assert_int_equal(l.is, 0);
    live(&l, &zero, 1, 10 * KITH_SEC);
    assert_int_equal(l.is, 1);
    live(&l, &zero, 5000, 5 * KITH_MIN);
    assert_int_equal(l.is, 5);
    live(&l, &zero, 0, 40 * KITH_MIN);
    assert_int_equal(l.is, 0);
}

/* A service that is called hourly cold-starts each time. One that is called every 9 minutes keeps running. */
static void idle_timeout_minimizes_cost(void **unused)
{
    const struct scale_spec zero = {.min = 0, .max = 5};

    (void)unused;
    for (unsigned seldom = 0; seldom < 2; seldom++) {
        struct life l = begin(1);
        kith_time up_us = 0;

        for (unsigned i = 0; i < 40; i++) {
            live(&l, &zero, 100, 20 * KITH_SEC);
            for (unsigned minute = 0; minute < (seldom ? 60 : 9); minute++) {
                live(&l, &zero, 0, KITH_MIN);
                up_us += i >= 20 && l.is ? KITH_MIN : 0;
            }
        }
        assert_in_range(up_us / KITH_MIN / 20, seldom ? 0 : 8, seldom ? 2 : 9);
    }
}

static void high_latency_adds_instances_gradually(void **unused)
{
    struct life l = begin(4);
    const struct scale_load slow = {.now = 1000, .misses_slo = true};

    (void)unused;
    l.is = scale_decide(&l.past, &spec, &slow, l.is, l.now_us).count;
    assert_int_equal(l.is, 6);
    assert_int_equal(scale_decide(&l.past, &spec, &slow, l.is, l.now_us + KITH_SEC).count, 6);
    l.is = scale_decide(&l.past, &spec, &slow, l.is, l.now_us + SCALE_LATENCY_COOLDOWN).count;
    assert_int_equal(l.is, 9);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(headroom_grows_with_the_square_root_of_load),
        cmocka_unit_test(scales_up_immediately_and_down_after_a_delay),
        cmocka_unit_test(forecast_load_counts_like_current_load),
        cmocka_unit_test(count_is_clamped_and_the_desired_count_is_reported),
        cmocka_unit_test(direction_changes_have_a_budget),
        cmocka_unit_test(scales_to_zero_and_back),
        cmocka_unit_test(idle_timeout_minimizes_cost),
        cmocka_unit_test(high_latency_adds_instances_gradually),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
