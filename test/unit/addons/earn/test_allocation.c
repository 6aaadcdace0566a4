#include "addons/earn/allocation.h"

#include "lib/base/rng.h"
#include "test.h"

static struct pool linear(int64_t now, worth hourly, int64_t least, int64_t most)
{
    struct pool p = {.current = now, .min = least, .max = most, .size = 1};

    curve_add(&p.curve, now, hourly);
    return p;
}

static void has(struct allocation a, int64_t first, int64_t second, int64_t third)
{
    assert_int_equal(a.units[0], first);
    assert_int_equal(a.units[1], second);
    assert_int_equal(a.units[2], third);
}

/* 3.0, 4.0 and 2.5 an hour at 30, 40 and 30 points. The first two earn the same for a point. */
static void test_three_protocols(void **state)
{
    struct pool pools[PROTOCOLS] = {linear(30, 3000000, 10, 45),
                                    linear(40, 4000000, 10, 50),
                                    linear(30, 2500000, 10, 50),
                                    {.size = 1}};
    struct allocation greedy = allocation_greedy(pools), best = allocation_best(pools, 100);

    (void)state;
    has(greedy, 33, 40, 27);              /* the tie goes by name */
    assert_int_equal(greedy.gain, 50000); /* the improvement, not the total of 9.55 */
    has(best, 45, 45, 10);
    assert_int_equal(best.gain, 333333);
    has(allocation_between(pools, 2, 1), 30, 50, 20);
    assert_true(allocation_between(pools, 0, 2).gain < 0);
}

static void test_nothing_moves_without_a_gain(void **state)
{
    struct pool pools[PROTOCOLS] = {
        linear(3, 300, 0, 9), linear(4, 400, 0, 9), linear(2, 200, 0, 9), {.size = 1}};

    (void)state;
    has(allocation_best(pools, 9), 3, 4, 2);
    assert_int_equal(allocation_greedy(pools).moved, 0);
}

static void test_a_curve_is_concave(void **state)
{
    struct curve c = {0};

    (void)state;
    curve_add(&c, 1, 1);
    curve_add(&c, 2, 100);
    curve_add(&c, 4, 120);
    assert_int_equal(curve_at(&c, 0), 0);
    assert_int_equal(curve_at(&c, 1), 50);
    assert_int_equal(curve_at(&c, 3), 110);
    assert_int_equal(curve_at(&c, 5), 130);
}

static struct pool any_pool(struct rng *r)
{
    struct pool p = {.min = rng_between(r, 0, 3), .size = rng_between(r, 1, 4)};

    p.max = p.min + rng_between(r, 0, 6);
    p.current = rng_between(r, p.min, p.max);
    for (int64_t units = 0; (units += rng_between(r, 1, 4)) < 10;)
        curve_add(&p.curve, units, rng_between(r, 0, 5 * MILLION));
    if (rng_below(r, 2)) {
        p.startup_loss_ppm = rng_between(r, 0, MILLION);
        p.removal_cost = rng_between(r, 0, MILLION / 4);
        p.restart_cost = rng_between(r, 0, MILLION / 4);
    }
    return p;
}

/* By trying all, and by the definition in the header. */
static worth exact_optimum(const struct pool *p, size_t n, int64_t capacity)
{
    worth best = INT64_MIN / 2;

    if (!n)
        return 0;
    for (int64_t units = p->min; units <= p->max && units * p->size <= capacity; units++) {
        worth net = curve_at(&p->curve, units) - curve_at(&p->curve, p->current);

        net -= units > p->current && net > 0 ? net * p->startup_loss_ppm / MILLION : 0;
        net -= units < p->current ? (p->current - units) * p->removal_cost : 0;
        net -= units != p->current ? p->restart_cost : 0;
        net += exact_optimum(p + 1, n - 1, capacity - units * p->size);
        best = net > best ? net : best;
    }
    return best;
}

static void assert_within(const struct pool *pools, const struct allocation *a, int64_t capacity)
{
    for (size_t i = 0; i < PROTOCOLS; i++) {
        assert_in_range(a->units[i], pools[i].min, pools[i].max);
        capacity -= a->units[i] * pools[i].size;
    }
    assert_true(capacity >= 0 && a->gain >= a->cost);
}

static void test_a_thousand_cases_against_the_exact_optimum(void **state)
{
    int moved = 0, beaten = 0;

    (void)state;
    for (uint64_t seed = 0; seed < 1000; seed++) {
        struct pool pools[PROTOCOLS];
        struct rng r;

        rng_seed(&r, seed);
        int64_t capacity = rng_below(&r, 2) ? rng_between(&r, 0, 10) : 0;

        for (size_t i = 0; i < PROTOCOLS; i++) {
            pools[i] = any_pool(&r);
            capacity += pools[i].current * pools[i].size;
        }
        struct allocation best = allocation_best(pools, capacity),
                          greedy = allocation_greedy(pools);

        if (best.gain - best.cost != exact_optimum(pools, PROTOCOLS, capacity))
            fail_msg("seed %d: it is not the optimum", (int)seed);
        assert_within(pools, &best, capacity);
        assert_within(pools, &greedy, capacity);
        moved += best.moved > 0;
        beaten += best.gain - best.cost > greedy.gain - greedy.cost;
    }
    print_message("%d moved, %d better than the greedy step\n", moved, beaten);
    assert_true(moved > 500 && beaten > 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_three_protocols), cmocka_unit_test(test_nothing_moves_without_a_gain),
        cmocka_unit_test(test_a_curve_is_concave),
        cmocka_unit_test(test_a_thousand_cases_against_the_exact_optimum)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
