#include "core/control/placement/device_packing.h"

#include "lib/base/rng.h"

#include "device_release.h"
#include "test.h"

static struct free_resources host(uint64_t cpu, uint8_t units)
{
    struct free_resources h = {
        .cpu_millis = cpu, .memory_bytes = 1000, .units_n = units, .model = 1};

    for (uint8_t k = 0; k < units; k++)
        h.units[k] = DEVICE_WHOLE;
    return h;
}

static struct device_demand gpu(uint32_t devices)
{
    return (struct device_demand){.cpu_millis = 1000, .memory_bytes = 1, .devices = devices};
}

static void demand_fits_only_within_free_devices(void **state)
{
    (void)state;
    struct free_resources h = host(4000, 2);

    assert_true(device_packing_fits(&h, &(struct device_demand){.cpu_millis = 4000}));
    assert_false(device_packing_fits(&h, &(struct device_demand){.cpu_millis = 4001}));
    assert_false(device_packing_fits(&h, &(struct device_demand){.memory_bytes = 1001}));
    assert_true(device_packing_fits(&h, &(struct device_demand){.devices = 2000, .models = 3}));
    assert_false(device_packing_fits(&h, &(struct device_demand){.devices = 3000}));
    assert_false(device_packing_fits(&h, &(struct device_demand){.devices = 100, .models = 2}));
    h.units[0] = h.units[1] = 400;
    assert_true(device_packing_fits(&h, &(struct device_demand){.devices = 400}));
    /* A fractional request cannot span two devices. */
    assert_false(device_packing_fits(&h, &(struct device_demand){.devices = 500}));
}

static void fractions_are_packed_onto_a_partly_used_device(void **state)
{
    (void)state;
    struct free_resources h = host(8000, 3);
    struct demand_mix mix = {0};
    struct device_demand half = gpu(500), whole = gpu(1000);
    uint32_t first, second;

    demand_mix_add(&mix, &half, 1);
    demand_mix_add(&mix, &whole, 1);
    device_packing_reserve(&h, &half, &mix, &first);
    device_packing_reserve(&h, &half, &mix, &second);
    assert_int_equal(first, second);
    assert_true(device_packing_fits(&h, &(struct device_demand){.devices = 2000}));
}

static void devices_without_free_cpu_are_stranded(void **state)
{
    (void)state;
    struct free_resources h = host(1000, 2);
    struct demand_mix mix = {0};
    struct device_demand whole = gpu(1000);
    uint32_t units;

    demand_mix_add(&mix, &whole, 3);
    assert_int_equal(device_fragmentation(&h, &mix), 0);
    assert_int_equal(device_packing_reserve(&h, &whole, &mix, &units),
                     3 * 1000); /* the other one */
}

/* In any order of allocations and releases, nothing is allocated twice or leaked. */
static void releasing_everything_restores_the_capacity(void **state)
{
    (void)state;
    struct rng rng;

    for (uint64_t seed = 1; seed <= 200; seed++) {
        struct free_resources all = host(32000, 8), h = all;
        struct demand_mix mix = {0};
        struct device_demand wants[40];
        uint32_t units[40], n = 0;

        rng_seed(&rng, seed);
        for (unsigned step = 0; step < 120; step++) {
            uint32_t whole = (uint32_t)rng_below(&rng, 4);
            struct device_demand want =
                gpu(whole ? whole * 1000 : 50 + (uint32_t)rng_below(&rng, 900));

            demand_mix_add(&mix, &want, 1);
            if (n < 40 && device_packing_fits(&h, &want)) {
                (void)device_packing_reserve(&h, &want, &mix, &units[n]);
                assert_int_equal(__builtin_popcount(units[n]), whole ? whole : 1);
                wants[n++] = want;
            } else if (n > 0) {
                uint32_t k = (uint32_t)rng_below(&rng, n--);

                device_packing_release(&h, &wants[k], units[k]);
                wants[k] = wants[n];
                units[k] = units[n];
            }
            for (uint8_t k = 0; k < h.units_n; k++)
                assert_true(h.units[k] <= DEVICE_WHOLE);
        }
        while (n-- > 0)
            device_packing_release(&h, &wants[n], units[n]);
        assert_memory_equal(&h, &all, sizeof(h));
    }
}

static void frequent_demand_kinds_are_not_evicted(void **state)
{
    (void)state;
    struct demand_mix mix = {0};
    struct device_demand usual = gpu(500);

    for (uint32_t k = 0; k < 1000; k++) {
        struct device_demand odd = gpu(1 + k % 400);

        demand_mix_add(&mix, &usual, 1);
        demand_mix_add(&mix, &odd, 1);
    }
    assert_int_equal(mix.n, DEMAND_KINDS_MAX);
    assert_int_equal(mix.kinds[0].devices, 500);
    assert_int_equal(mix.counts[0], 1000);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(demand_fits_only_within_free_devices),
        cmocka_unit_test(fractions_are_packed_onto_a_partly_used_device),
        cmocka_unit_test(devices_without_free_cpu_are_stranded),
        cmocka_unit_test(releasing_everything_restores_the_capacity),
        cmocka_unit_test(frequent_demand_kinds_are_not_evicted),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
