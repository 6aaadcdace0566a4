/* The estimate of load, against a model of instances that each serve one request at a time. */
#include "core/mesh/concurrency.h"

#include "lib/base/rng.h"
#include "test.h"

#define SERVICE_MS 100u
#define INSTANCES  8u

struct model {
    struct concurrency estimate;
    struct rng rng;
    uint32_t now_ms, completed, instances;
    uint32_t open[INSTANCES], worked_ms[INSTANCES];
};

static void arrive(struct model *m)
{
    uint32_t shortest = 0;

    for (uint32_t i = 1; i < m->instances; i++)
        shortest = m->open[i] < m->open[shortest] ? i : shortest;
    m->open[shortest]++;
}

static void take_sample(struct model *m)
{
    struct concurrency_sample s = {
        .at_ms = m->now_ms, .completed = m->completed, .endpoints = m->instances};

    for (uint32_t i = 0; i < m->instances; i++)
        concurrency_count_open(&s, m->open[i], 1);
    concurrency_add_sample(&m->estimate, &s);
}

/* Random arrivals at `rate` a second. With `callers`, each of so many waits for its response instead. */
static uint32_t load_after(struct model *m, uint32_t seconds, uint32_t rate, uint32_t callers)
{
    for (uint32_t ms = 0; ms < seconds * 1000; ms++) {
        uint32_t open = 0;

        for (uint32_t i = 0; i < m->instances; i++) {
            if (m->open[i] && ++m->worked_ms[i] == SERVICE_MS) {
                m->worked_ms[i] = 0;
                m->open[i]--;
                m->completed++;
            }
            open += m->open[i];
        }
        for (; open < callers; open++)
            arrive(m);
        if (rng_below(&m->rng, 1000) < rate)
            arrive(m);
        if (++m->now_ms % CONCURRENCY_EVERY_MS == 0)
            take_sample(m);
    }
    return concurrency_load(&m->estimate, 1, m->now_ms).load;
}

static void a_growing_queue_is_not_taken_for_load(void **state)
{
    (void)state;
    for (uint64_t seed = 0; seed < 50; seed++) {
        struct model m = {.instances = 1};

        rng_seed(&m.rng, seed);
        assert_in_range(load_after(&m, 12, 4, 0), 100, 800);
        for (int i = 0; i < 4;
             i++) /* 4.4 instances are needed, and hundreds of requests are open */
            assert_in_range(load_after(&m, 3, 44, 0), 2000, 6500);
        m.instances = 6;
        assert_in_range(load_after(&m, 12, 44, 0), 3000, 5800);
    }
}

static void callers_that_wait_get_more_instances(void **state)
{
    (void)state;
    struct model m = {.instances = 1};

    rng_seed(&m.rng, 1);
    assert_int_equal(load_after(&m, 12, 0, 40), 1000);
    m.instances = 2;
    assert_int_equal(load_after(&m, 12, 0, 40), 3000);
}

static void streams_count_while_they_are_open(void **state)
{
    (void)state;
    struct concurrency c = {0};
    uint32_t now_ms = UINT32_MAX - 5000; /* the clock wraps */

    assert_int_equal(concurrency_load(&c, 10, now_ms).load, 0);
    for (int i = 0; i < 60; i++) {
        struct concurrency_sample s = {.at_ms = now_ms += CONCURRENCY_EVERY_MS, .endpoints = 2};

        concurrency_count_open(&s, 10, 10);
        concurrency_count_open(&s, 5, 10);
        concurrency_add_sample(&c, &s);
    }
    assert_int_equal(concurrency_load(&c, 10, now_ms).load, 1500);
    assert_int_equal(concurrency_load(&c, 10, now_ms).ceiling, 2000);
    assert_int_equal(concurrency_load(&c, 100000, now_ms).load, 1); /* not idle */
    assert_int_equal(concurrency_load(&c, 10, now_ms + CONCURRENCY_WINDOW_MS + 1).load, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_growing_queue_is_not_taken_for_load),
        cmocka_unit_test(callers_that_wait_get_more_instances),
        cmocka_unit_test(streams_count_while_they_are_open),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
