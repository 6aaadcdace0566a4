#include "core/balance/draw.h"

#include "test.h"

#include <string.h>

#define MANY 500

struct market {
    struct draw_offer offers[MANY];
    unsigned asked;
};

static struct draw_offer ask(void *ctx, uint32_t i)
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

static void the_cheapest_of_few_gets_it(void **state)
{
    (void)state;
    struct market m;
    struct rng rng;

    rng_seed(&rng, 1);
    assert_int_equal(draw_cheapest(0, ask, &m, &rng), DRAW_NONE);
    for (uint32_t count = 1; count <= DRAW_ALL; count++) {
        fill(&m, count, 7);
        m.offers[count / 2].cost = 6;
        assert_int_equal(draw_cheapest(count, ask, &m, &rng), count / 2);
        fill(&m, count, UINT64_MAX);
        assert_int_equal(draw_cheapest(count, ask, &m, &rng), DRAW_NONE);
    }
}

static void equals_get_as_much(void **state)
{
    (void)state;
    struct market m;
    struct rng rng;
    unsigned got[DRAW_ALL] = {0};

    rng_seed(&rng, 2);
    fill(&m, DRAW_ALL, 7);
    for (int i = 0; i < DRAW_ALL * 1000; i++)
        got[draw_cheapest(DRAW_ALL, ask, &m, &rng)]++;
    for (int i = 0; i < DRAW_ALL; i++)
        assert_in_range(got[i], 850, 1150);
}

static void of_many_four_are_looked_at(void **state)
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
        dear += draw_cheapest(MANY, ask, &m, &rng) % 2 == 0;
    assert_in_range(m.asked, 40000, 40400);
    assert_in_range(dear, 450, 800); /* all that were drawn were dear: a sixteenth */
    /* The one that can be had is found among all. */
    fill(&m, MANY, UINT64_MAX);
    m.offers[465].cost = 99;
    for (int i = 0; i < 100; i++)
        assert_int_equal(draw_cheapest(MANY, ask, &m, &rng), 465);
}

static void who_is_out_gets_nothing_unless_too_many_are(void **state)
{
    (void)state;
    struct market m;
    struct rng rng;

    rng_seed(&rng, 4);
    fill(&m, 9, 50);
    for (uint32_t out = 1; out <= 9; out++) {
        m.offers[out - 1] = (struct draw_offer){.cost = 1, .out = true};
        bool used = false;

        for (int i = 0; i < 50; i++)
            used |= draw_cheapest(9, ask, &m, &rng) < out;
        assert_int_equal(used, out > 3);
    }
    fill(&m, 1, 50);
    m.offers[0].out = true;
    assert_int_equal(draw_cheapest(1, ask, &m, &rng), 0); /* never the last */
}

static uint32_t holder(uint64_t key, uint32_t count, uint32_t without, const uint32_t *weights)
{
    uint64_t best = 0;
    uint32_t ret = 0;

    for (uint32_t i = 0; i < count; i++) {
        uint64_t claim =
            i == without ? 0 : draw_claim(key, 1000 + i * 3, weights ? weights[i] : 100);

        if (claim > best) {
            best = claim;
            ret = i;
        }
    }
    return ret;
}

static void only_keys_of_the_lost_one_move(void **state)
{
    (void)state;
    uint32_t got[10] = {0}, weights[10] = {100, 100, 100, 100, 200, 100, 100, 100, 100, 0};
    uint32_t weighted[10] = {0};

    for (uint64_t n = 0; n < 20000; n++) {
        uint64_t key = draw_hash(&n, sizeof(n));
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
        cmocka_unit_test(the_cheapest_of_few_gets_it),
        cmocka_unit_test(equals_get_as_much),
        cmocka_unit_test(of_many_four_are_looked_at),
        cmocka_unit_test(who_is_out_gets_nothing_unless_too_many_are),
        cmocka_unit_test(only_keys_of_the_lost_one_move),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
