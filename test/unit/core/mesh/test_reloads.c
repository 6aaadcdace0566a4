/* HAProxy reads its file in batches, however much changes. */
#include "core/mesh/reloads.h"

#include "test.h"

static void changes_in_a_row_are_taken_together(void **state)
{
    (void)state;
    struct reloads r = {0};
    uint32_t first = 0, all = 0;

    /* 500 hosts join within a minute. */
    for (kith_time at_us = KITH_MIN; at_us < 2 * KITH_MIN; at_us += 120 * KITH_MS) {
        if (!reloads_may(&r, at_us))
            continue;
        reloads_note(&r, at_us);
        first += at_us < KITH_MIN + KITH_SEC;
        all++;
    }
    assert_int_equal(first, RELOADS_AT_ONCE);
    assert_in_range(all, 15, RELOADS_AT_ONCE + KITH_MIN / RELOADS_EVERY);
}

static void after_a_while_nobody_waits(void **state)
{
    (void)state;
    struct reloads r = {0};
    kith_time now_us = KITH_SEC;

    while (reloads_may(&r, now_us))
        reloads_note(&r, now_us);
    assert_false(reloads_may(&r, now_us + RELOADS_EVERY - 1));
    assert_true(reloads_may(&r, now_us + RELOADS_EVERY));
    now_us += KITH_MIN;
    for (int i = 0; i < RELOADS_AT_ONCE; i++) {
        assert_true(reloads_may(&r, now_us));
        reloads_note(&r, now_us);
    }
    assert_false(reloads_may(&r, now_us));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(changes_in_a_row_are_taken_together),
        cmocka_unit_test(after_a_while_nobody_waits),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
