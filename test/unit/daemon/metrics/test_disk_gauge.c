#include "daemon/metrics/disk_gauge.h"

#include "test.h"

#define GIB (UINT64_C(1) << 30)

static struct disk_level sample(struct disk_gauge *g, uint64_t free_gib, int64_t second)
{
    struct disk_space disk = {
        .total = 100 * GIB, .free = free_gib * GIB, .reserve = GIB, .usable = (free_gib - 1) * GIB};

    return disk_gauge_update(g, disk, second * KITH_SEC);
}

static void test_levels_follow_the_free_space(void **state)
{
    (void)state;
    struct disk_gauge g = {0};

    assert_false(sample(&g, 10, 100).low);
    assert_true(sample(&g, 9, 200).low);
    assert_false(sample(&g, 2, 300).critical);
    assert_true(sample(&g, 1, 400).critical);
    assert_false(disk_gauge_update(&g, (struct disk_space){.error = 1}, 500 * KITH_SEC).low);
}

static void test_only_a_steady_writer_is_critical_early(void **state)
{
    (void)state;
    struct disk_gauge g = {0};

    sample(&g, 90, 1);
    assert_false(sample(&g, 40, 2).critical);
    assert_false(sample(&g, 40, 3).critical);
    assert_false(sample(&g, 30, 4).critical);
    assert_true(sample(&g, 20, 5).critical);
}

static void test_loss_is_forgotten_after_the_window(void **state)
{
    (void)state;
    struct disk_gauge g = {0};

    sample(&g, 90, 1);
    assert_int_equal(sample(&g, 50, 599).lost, 40 * GIB);
    assert_int_equal(sample(&g, 45, 600).lost, 5 * GIB);
    assert_int_equal(sample(&g, 40, 100000).lost, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_levels_follow_the_free_space),
        cmocka_unit_test(test_only_a_steady_writer_is_critical_early),
        cmocka_unit_test(test_loss_is_forgotten_after_the_window),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
