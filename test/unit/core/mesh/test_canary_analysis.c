
#include "core/mesh/canary_analysis.h"
#include "lib/base/rng.h"

#include "test.h"

static const struct ulid one = {{1}}, two = {{2}}, three = {{3}};
static const struct request good = {.end = REQUEST_GOOD},
                            bad = {.end = REQUEST_FAILED, .said = true},
                            lost = {.end = REQUEST_FAILED};

static void ask(struct mesh_rollout *r, const struct ulid *version, const struct request *what,
                uint32_t times)
{
    for (; times; times--) {
        rollouts_note(r, version, what);
        rollouts_evaluate(r);
    }
}

/* The first of three instances has the new version, the others still the former one. */
static struct mesh_rollout changing(void)
{
    struct mesh_rollout r = {0};

    rollouts_take(&r, &one);
    ask(&r, &one, &good, ARM_REQUESTS);
    rollouts_take(&r, &two);
    return r;
}

static void one_that_answers_errors_is_found(void **state)
{
    (void)state;
    struct mesh_rollout r = changing();

    ask(&r, &one, &good, 100);
    ask(&r, &two, &bad, ROLLOUT_REQUESTS - 1);
    assert_false(r.fails);
    ask(&r, &two, &bad, 1);
    assert_true(r.fails);
    /* the former one is back, and the next one is compared with that */
    rollouts_take(&r, &one);
    assert_false(r.fails);
    ask(&r, &one, &good, 100);
    rollouts_take(&r, &three);
    ask(&r, &three, &bad, ROLLOUT_REQUESTS);
    assert_true(r.fails);
}

static void errors_of_before_are_no_news(void **state)
{
    (void)state;
    struct mesh_rollout r = {0};

    rollouts_take(&r, &one);
    for (int i = 0; i < 100; i++)
        ask(&r, &one, i % 4 ? &good : &bad, 1);
    assert_false(r.fails); /* there is none before it */
    rollouts_take(&r, &two);
    for (int i = 0; i < 100; i++)
        ask(&r, &two, i % 4 ? &good : &bad, 1);
    assert_false(r.fails);
}

/* Of a version that is as good as the one before it. */
static bool ever_fails(struct rng *rng, uint32_t errors_percent)
{
    struct mesh_rollout r = {0};
    const struct ulid *version = &one;

    rollouts_take(&r, version);
    for (uint32_t k = 0; k < 1000; k++) {
        if (k == 200)
            rollouts_take(&r, version = &two);
        ask(&r, version, rng_below(rng, 100) < errors_percent ? &bad : &good, 1);
        if (k % 20 == 0)
            rollouts_fade(&r);
    }
    return r.fails;
}

/* It is judged after each request, so what chance does once in a thousand would be found in each. */
static void chance_fails_nobody(void **state)
{
    (void)state;
    struct rng rng;

    rng_seed(&rng, 18);
    for (uint32_t percent = 1; percent <= 10; percent++) {
        for (uint32_t k = 0; k < 100; k++)
            assert_false(ever_fails(&rng, percent));
    }
}

static void one_that_cannot_be_reached_from_here_is_none(void **state)
{
    (void)state;
    struct mesh_rollout r = changing();

    ask(&r, &two, &lost, 100);
    assert_false(r.fails);
    ask(&r, &(struct ulid){{0}}, &bad, 100); /* nor what was registered */
    assert_false(r.fails);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(one_that_answers_errors_is_found),
        cmocka_unit_test(errors_of_before_are_no_news),
        cmocka_unit_test(chance_fails_nobody),
        cmocka_unit_test(one_that_cannot_be_reached_from_here_is_none),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
