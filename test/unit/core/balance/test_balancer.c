#include "core/balance/balancer.h"

#include "test.h"

#include <string.h>

#define MANY 500

struct market {
    struct balancer_cost offers[MANY];
    unsigned asked;
};

static struct balancer_cost ask(void *ctx, uint32_t i)
{
    struct market *m = ctx;

    m->asked++;
    return m->offers[i];
}

static void fill(struct market *m, uint32_t count, uint64_t cost)
{
    memset(m, 0, sizeof(*m));
    for (uint32_t i = 0; i < count; i++)
        m->offers[i].cost = cost;
}

static void cheapest_of_few_endpoints_is_picked(void **state)
{
    (void)state;
    struct market m;
    struct rng rng;

    rng_seed(&rng, 1);
    assert_int_equal(balancer_pick(0, ask, &m, &rng), BALANCER_NONE);
    for (uint32_t count = 1; count <= BALANCER_SCAN_MAX; count++) {
        fill(&m, count, 7);
        m.offers[count / 2].cost = 6;
        assert_int_equal(balancer_pick(count, ask, &m, &rng), count / 2);
        fill(&m, count, UINT64_MAX);
        assert_int_equal(balancer_pick(count, ask, &m, &rng), BALANCER_NONE);
    }
}

static void equal_endpoints_get_equal_traffic(void **state)
{
    (void)state;
    struct market m;
    struct rng rng;
    unsigned got[BALANCER_SCAN_MAX] = {0};

    rng_seed(&rng, 2);
    fill(&m, BALANCER_SCAN_MAX, 7);
    for (int i = 0; i < BALANCER_SCAN_MAX * 1000; i++)
        got[balancer_pick(BALANCER_SCAN_MAX, ask, &m, &rng)]++;
    for (int i = 0; i < BALANCER_SCAN_MAX; i++)
        assert_in_range(got[i], 850, 1150);
}

static void four_of_many_endpoints_are_sampled(void **state)
{
    (void)state;
    struct market m;
    struct rng rng;
    unsigned dear = 0;

    rng_seed(&rng, 3);
    fill(&m, MANY, 10);
    for (uint32_t i = 0; i < MANY; i += 2)
        m.offers[i].cost = 20;
    for (int i = 0; i < 10000; i++)
        dear += balancer_pick(MANY, ask, &m, &rng) % 2 == 0;
    assert_in_range(m.asked, 40000, 40400);
    assert_in_range(dear, 450, 800); /* all sampled endpoints are expensive in 1 of 16 draws */
    /* The one that can be had is found among all. */
    fill(&m, MANY, UINT64_MAX);
    m.offers[465].cost = 99;
    for (int i = 0; i < 100; i++)
        assert_int_equal(balancer_pick(MANY, ask, &m, &rng), 465);
}

static void ejected_endpoints_are_skipped_unless_too_many_are_ejected(void **state)
{
    (void)state;
    struct market m;
    struct rng rng;

    rng_seed(&rng, 4);
    fill(&m, 9, 50);
    for (uint32_t out = 1; out <= 9; out++) {
        m.offers[out - 1] = (struct balancer_cost){.cost = 1, .ejected = true};
        bool used = false;

        for (int i = 0; i < 50; i++)
            used |= balancer_pick(9, ask, &m, &rng) < out;
        assert_int_equal(used, out > 3);
    }
    fill(&m, 1, 50);
    m.offers[0].ejected = true;
    assert_int_equal(balancer_pick(1, ask, &m, &rng), 0); /* never the last */
}

static uint32_t holder(uint64_t key, uint32_t count, uint32_t without, const uint32_t *weights)
{
    uint64_t best = 0;
    uint32_t ret = 0;

    for (uint32_t i = 0; i < count; i++) {
        uint64_t claim =
            i == without ? 0
                         : balancer_affinity_score(key, 1000 + i * 3, weights ? weights[i] : 100);

        if (claim > best) {
            best = claim;
            ret = i;
        }
    }
    return ret;
}

static void only_keys_of_a_removed_endpoint_are_remapped(void **state)
{
    (void)state;
    uint32_t got[10] = {0}, weights[10] = {100, 100, 100, 100, 200, 100, 100, 100, 100, 0};
    uint32_t weighted[10] = {0};

    for (uint64_t n = 0; n < 20000; n++) {
        uint64_t key = balancer_hash(&n, sizeof(n));
        uint32_t before = holder(key, 10, 10, NULL), after = holder(key, 10, 4, NULL);

        if (before != 4)
            assert_int_equal(after, before);
        got[before]++;
        weighted[holder(key, 10, 10, weights)]++;
    }
    for (int i = 0; i < 10; i++)
        assert_in_range(got[i], 1800, 2200);
    assert_in_range(weighted[4], 3700, 4300);
    assert_int_equal(weighted[9], 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(cheapest_of_few_endpoints_is_picked),
        cmocka_unit_test(equal_endpoints_get_equal_traffic),
        cmocka_unit_test(four_of_many_endpoints_are_sampled),
        cmocka_unit_test(ejected_endpoints_are_skipped_unless_too_many_are_ejected),
        cmocka_unit_test(only_keys_of_a_removed_endpoint_are_remapped),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
