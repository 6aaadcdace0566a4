/* An experiment's confidence interval contains the true difference in 95 % of cases. */
#include "formats/view/flag_outcome.h"

#include "core/flags/flag_tally.h"
#include "lib/base/rng.h"
#include "test.h"

/* Of so many users some score `score` above `base`, and the others `base`. */
static struct flag_arm play(struct flag_tally *t, struct rng *rng, unsigned users, unsigned percent,
                            int64_t base, int64_t score)
{
    *t = (struct flag_tally){0};
    for (unsigned i = 0; i < users; i++)
        flag_tally_count(
            t, &(struct flag_report){.scored = true,
                                     .score = base + (rng_u64(rng) % 100 < percent ? score : 0)});
    return flag_tally_to_arm(t);
}

static unsigned covered(int64_t base, int64_t score)
{
    double truth = 0.05 * (double)score / 1000;
    struct flag_tally tallies[2];
    unsigned count = 0;
    struct rng rng;

    rng_seed(&rng, 3);
    for (unsigned round = 0; round < 1000; round++) {
        struct flag_arm a = play(&tallies[0], &rng, 300, 20, base, score);
        struct flag_arm b = play(&tallies[1], &rng, 200, 25, base, score);
        struct flag_outcome o;

        assert_true(flag_outcome_compare(&b, &a, &o));
        count += o.low <= truth && truth <= o.high;
    }
    return count;
}

static void test_interval_coverage_for_conversions_and_maximum_scores(void **state)
{
    (void)state;
    assert_in_range(covered(0, 1000), 930, 970);
    assert_in_range(covered(-FLAG_SCORE_MAX, 5000), 930, 970);
}

static void test_few_or_equal_scores_are_inconclusive(void **state)
{
    (void)state;
    struct flag_tally tallies[2];
    struct flag_outcome o;
    struct rng rng;

    rng_seed(&rng, 3);
    struct flag_arm few = play(&tallies[0], &rng, 29, 50, 0, 1000);
    struct flag_arm equal = play(&tallies[1], &rng, 100, 0, 0, 1000);

    assert_false(flag_outcome_compare(&few, &equal, &o));
    assert_false(flag_outcome_compare(&equal, &equal, &o));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_interval_coverage_for_conversions_and_maximum_scores),
        cmocka_unit_test(test_few_or_equal_scores_are_inconclusive),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
