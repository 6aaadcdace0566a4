/* HAProxy reloads are batched, however many changes occur. */
#include "core/mesh/reloads.h"

#include "test.h"

static void consecutive_changes_share_a_reload(void **state)
{
    (void)state;
    struct reloads r = {0};
    uint32_t first = 0, all = 0;

    /* 500 hosts join within a minute. */
    for (kith_time at_us = KITH_MIN; at_us < 2 * KITH_MIN; at_us += 120 * KITH_MS) {
        if (!reloads_is_allowed(&r, at_us))
            continue;
        reloads_record(&r, at_us);
        first += at_us < KITH_MIN + KITH_SEC;
        all++;
    }
    assert_int_equal(first, RELOADS_BURST);
    assert_in_range(all, 15, RELOADS_BURST + KITH_MIN / RELOADS_INTERVAL);
}

static void reload_budget_refills_over_time(void **state)
{
    (void)state;
    struct reloads r = {0};
    kith_time now_us = KITH_SEC;

    while (reloads_is_allowed(&r, now_us))
        reloads_record(&r, now_us);
    assert_false(reloads_is_allowed(&r, now_us + RELOADS_INTERVAL - 1));
    assert_true(reloads_is_allowed(&r, now_us + RELOADS_INTERVAL));
    now_us += KITH_MIN;
    for (int i = 0; i < RELOADS_BURST; i++) {
        assert_true(reloads_is_allowed(&r, now_us));
        reloads_record(&r, now_us);
    }
    assert_false(reloads_is_allowed(&r, now_us));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(consecutive_changes_share_a_reload),
        cmocka_unit_test(reload_budget_refills_over_time),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
