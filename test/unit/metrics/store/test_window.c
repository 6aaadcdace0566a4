#include "metrics/store/window.h"

#include "rings.h"
#include "test.h"

static void finest_ring_that_covers_the_range_is_chosen(void **unused)
{
    (void)unused;
    struct rings r;
    rings_new(&r, &rings_shape);
    struct window w = window_fit(r.history, 990, 1000, 1, 100, 1000);
    assert_int_equal(w.step_s, 1);
    assert_int_equal(w.from_s, 990);
    assert_int_equal(w.steps, 10);
    w = window_fit(r.history, 961, 1000, 1, 100, 1000); /* 39 s ago: the first ring has 23 */
    assert_int_equal(w.step_s, 2);
    assert_int_equal(w.from_s, 960);
    assert_int_equal(w.steps, 20);
    w = window_fit(r.history, 0, 1000, 1, 100, 1000); /* no ring has it: the longest */
    assert_int_equal(w.step_s, 12);
    rings_free(&r);
}

static void never_more_steps_than_wanted(void **unused)
{
    (void)unused;
    struct rings r;
    rings_new(&r, &rings_shape);
    for (uint64_t from_s = 700; from_s < 1000; from_s += 7) {
        for (uint32_t max = 2; max < 30; max++) {
            struct window w = window_fit(r.history, from_s, 1000, 1, max, 1000);
            assert_in_range(w.steps, 1, max);
            assert_true(w.from_s <= from_s);
            assert_true(w.from_s + (uint64_t)w.steps * w.step_s >= 1000);
            assert_int_equal(w.from_s % w.step_s, 0);
        }
    }
    rings_free(&r);
}

static void degenerate_ranges_have_one_step(void **unused)
{
    (void)unused;
    struct rings r;
    rings_new(&r, &rings_shape);
    struct window w = window_fit(r.history, 1000, 900, 0, 100, 1000); /* to before from */
    assert_int_equal(w.steps, 1);
    w = window_fit(r.history, 1u << 31, 1u << 31, UINT32_MAX, 100, 1000);
    assert_int_equal(w.steps, 1);
    rings_free(&r);
}

static void longer_steps_have_the_mean_or_the_sum(void **unused)
{
    (void)unused;
    struct rings r;
    rings_new(&r, &rings_shape);
    for (uint64_t s = 120; s < 132; s++) {
        const struct history_point points[] = {
            {.series = bytes_str("busy"), .value = s},
            {.series = bytes_str("ends"), .value = s % 3 == 0, .adds_up = true},
        };
        history_add(r.history, s, points, 2);
    }
    /* Out of the first ring, then out of the last. */
    for (uint64_t now_s = 131; now_s < 400; now_s += 200) {
        assert_int_equal(rings_value(&r, "busy", 120, 12, now_s), 126);
        assert_int_equal(rings_value(&r, "ends", 120, 12, now_s), 4);
    }
    rings_free(&r);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(finest_ring_that_covers_the_range_is_chosen),
        cmocka_unit_test(never_more_steps_than_wanted),
        cmocka_unit_test(degenerate_ranges_have_one_step),
        cmocka_unit_test(longer_steps_have_the_mean_or_the_sum),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
