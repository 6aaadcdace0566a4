
#include "core/mesh/canary_analysis.h"
#include "lib/base/rng.h"

#include "test.h"

static const struct ulid one = {{1}}, two = {{2}}, three = {{3}};
static const struct request good = {.outcome = REQUEST_GOOD},
                            bad = {.outcome = REQUEST_FAILED, .endpoint_5xx = true},
                            lost = {.outcome = REQUEST_FAILED};

static void ask(struct mesh_rollout *r, const struct ulid *version, const struct request *what,
                uint32_t times)
{
    for (; times; times--) {
        rollouts_record(r, version, what);
        rollouts_evaluate(r);
    }
}

/* The first of three instances has the new version, the others still the former one. */
static struct mesh_rollout changing(void)
{
    struct mesh_rollout r = {0};

    rollouts_set_version(&r, &one);
    ask(&r, &one, &good, ARM_MIN_REQUESTS);
    rollouts_set_version(&r, &two);
    return r;
}

static void version_that_returns_errors_is_detected(void **state)
{
    (void)state;
    struct mesh_rollout r = changing();

    ask(&r, &one, &good, 100);
    ask(&r, &two, &bad, ROLLOUT_REQUESTS - 1);
    assert_false(r.failed);
    ask(&r, &two, &bad, 1);
    assert_true(r.failed);
    /* the former one is back, and the next one is compared with that */
    rollouts_set_version(&r, &one);
    assert_false(r.failed);
    ask(&r, &one, &good, 100);
    rollouts_set_version(&r, &three);
    ask(&r, &three, &bad, ROLLOUT_REQUESTS);
    assert_true(r.failed);
}

static void preexisting_error_rate_does_not_fail_the_canary(void **state)
{
    (void)state;
    struct mesh_rollout r = {0};

    rollouts_set_version(&r, &one);
    for (int i = 0; i < 100; i++)
        ask(&r, &one, i % 4 ? &good : &bad, 1);
    assert_false(r.failed); /* there is none before it */
    rollouts_set_version(&r, &two);
    for (int i = 0; i < 100; i++)
        ask(&r, &two, i % 4 ? &good : &bad, 1);
    assert_false(r.failed);
}

/* Of a version that is as good as the one before it. */
static bool ever_fails(struct rng *rng, uint32_t errors_percent)
{
    struct mesh_rollout r = {0};
    const struct ulid *version = &one;

    rollouts_set_version(&r, version);
    for (uint32_t k = 0; k < 1000; k++) {
        if (k == 200)
            rollouts_set_version(&r, version = &two);
        ask(&r, version, rng_below(rng, 100) < errors_percent ? &bad : &good, 1);
        if (k % 20 == 0)
            rollouts_decay(&r);
    }
    return r.failed;
}

/* The canary is evaluated after each request, so a 1-in-1,000 fluke would occur in every rollout. */
static void random_noise_does_not_fail_the_canary(void **state)
{
    (void)state;
    struct rng rng;

    rng_seed(&rng, 18);
    for (uint32_t percent = 1; percent <= 10; percent++) {
        for (uint32_t k = 0; k < 100; k++)
            assert_false(ever_fails(&rng, percent));
    }
}

static void unreachable_instance_does_not_fail_the_canary(void **state)
{
    (void)state;
    struct mesh_rollout r = changing();

    ask(&r, &two, &lost, 100);
    assert_false(r.failed);
    ask(&r, &(struct ulid){{0}}, &bad, 100); /* nor what was registered */
    assert_false(r.failed);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(version_that_returns_errors_is_detected),
        cmocka_unit_test(preexisting_error_rate_does_not_fail_the_canary),
        cmocka_unit_test(random_noise_does_not_fail_the_canary),
        cmocka_unit_test(unreachable_instance_does_not_fail_the_canary),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
