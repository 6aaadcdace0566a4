/* A worse flag value is detected quickly. An equally good one is not rolled back, however often it is evaluated. */
#include "core/flags/flag_guard.h"

#include "lib/base/rng.h"
#include "test.h"

#include <string.h>

struct service {
    uint32_t errors_ppm;
    uint64_t took_us; /* between this and twice this; 0: not reported */
};

static struct buf why;

static int end(void **state)
{
    (void)state;
    buf_deinit(&why);
    return 0;
}

/* One request in 20 gets the new value. Returns after how many looks, 500 requests apart, it is worse; 0: never. */
static unsigned play(uint64_t seed, struct service old, struct service new, unsigned looks)
{
    struct flag_tally arms[2] = {0};
    struct rng rng;

    rng_seed(&rng, seed);
    for (unsigned look = 1; look <= looks; look++) {
        for (unsigned i = 0; i < 500; i++) {
            uint64_t dice = rng_u64(&rng);
            bool arm = (dice >> 40) % 20 == 0;
            const struct service *s = arm ? &new : &old;

            flag_tally_count(
                &arms[arm],
                &(struct flag_report){
                    .failed = (uint32_t)dice % 1000000 < s->errors_ppm,
                    .duration_us = s->took_us ? s->took_us + rng_u64(&rng) % s->took_us : 0});
        }
        buf_reset(&why);
        if (flag_guard_compare(&arms[1], &arms[0], &why) == FLAG_VERDICT_WORSE)
            return look;
    }
    return 0;
}

static void test_doubled_error_rate_is_detected(void **state)
{
    (void)state;
    unsigned looks = 0;

    for (uint64_t seed = 1; seed <= 40; seed++) {
        unsigned found = play(seed, (struct service){20000, 0}, (struct service){40000, 0}, 300);

        assert_int_not_equal(found, 0);
        looks += found;
        assert_int_equal(play(seed, (struct service){0, 0}, (struct service){1000000, 0}, 1), 1);
    }
    assert_in_range(looks * 500 / 40, 15000,
                    25000); /* requests, as docs/guides/deploy/feature-flags.md says */
    assert_non_null(strstr(buf_cstr(&why), "requests failed, against 0 of"));
}

static void test_random_noise_rarely_causes_a_rollback(void **state)
{
    (void)state;
    struct service same = {50000, 4000};
    unsigned withdrawn = 0;

    for (uint64_t seed = 1; seed <= 200; seed++)
        withdrawn += play(seed, same, same, 40) != 0;
    assert_in_range(withdrawn, 0, 1);
}

static void test_only_a_large_slowdown_causes_a_rollback(void **state)
{
    (void)state;
    assert_in_range(play(1, (struct service){0, 10000}, (struct service){0, 20000}, 5), 1, 5);
    assert_non_null(strstr(buf_cstr(&why), "the p50 of requests was"));
    assert_int_equal(play(1, (struct service){0, 10000}, (struct service){0, 11500}, 100), 0);
    assert_int_equal(play(1, (struct service){0, 100}, (struct service){0, 300}, 100), 0);
    assert_int_equal(play(1, (struct service){50000, 20000}, (struct service){0, 10000}, 100), 0);
}

static void test_counts_of_any_size_are_evaluated(void **state)
{
    (void)state;
    struct flag_tally many = {.requests = UINT64_MAX, .errors = UINT64_MAX / 100};
    struct flag_tally worse = {.requests = UINT64_MAX / 20, .errors = UINT64_MAX / 1000};
    struct flag_tally few = {.requests = 4, .errors = 4}, empty = {0};

    assert_int_equal(flag_guard_compare(&worse, &many, &why), FLAG_VERDICT_WORSE);
    assert_int_equal(flag_guard_compare(&many, &many, &why), FLAG_VERDICT_FINE);
    assert_int_equal(flag_guard_compare(&few, &(struct flag_tally){.requests = 100}, &why),
                     FLAG_VERDICT_DOUBTFUL);
    assert_int_equal(flag_guard_compare(&few, &empty, &why), FLAG_VERDICT_FINE);
    flag_tally_decay(&worse);
    assert_int_equal(worse.errors, UINT64_MAX / 2000);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_doubled_error_rate_is_detected),
        cmocka_unit_test(test_random_noise_rarely_causes_a_rollback),
        cmocka_unit_test(test_only_a_large_slowdown_causes_a_rollback),
        cmocka_unit_test(test_counts_of_any_size_are_evaluated),
    };

    return cmocka_run_group_tests(tests, NULL, end);
}
