#include "core/control/scaling/vertical_scale.h"

#include "test.h"

#define MIB (UINT64_C(1) << 20)

static const struct service_spec web = {
    .resources = {.cpu_millis = 1000, .memory_bytes = 512 * MIB},
    .scale = {.min = 2,
              .max = 2,
              .cpu_min = 100,
              .cpu_max = 2000,
              .memory_min = 64 * MIB,
              .memory_max = 1024 * MIB}};

static void size_follows_usage_within_bounds(void **unused)
{
    struct instance_size to;

    (void)unused;
    assert_true(vertical_scale_recommend(
        &web, &(struct instance_size){.cpu_millis = 303, .memory_bytes = 100 * MIB + 1}, &to));
    assert_true(to.cpu_millis == 310 && to.memory_bytes == 101 * MIB);
    assert_true(vertical_scale_recommend(
        &web, &(struct instance_size){.cpu_millis = 9000, .memory_bytes = MIB}, &to));
    assert_true(to.cpu_millis == 2000 && to.memory_bytes == 64 * MIB);
}

static void small_or_unknown_differences_change_nothing(void **unused)
{
    struct instance_size to;

    (void)unused;
    assert_false(vertical_scale_recommend(
        &web, &(struct instance_size){.cpu_millis = 1090, .memory_bytes = 470 * MIB}, &to));
    assert_false(vertical_scale_recommend(&web, &(struct instance_size){0}, &to));
    assert_true(vertical_scale_recommend(&web, &(struct instance_size){.cpu_millis = 500}, &to));
    assert_true(to.cpu_millis == 500 && to.memory_bytes == 512 * MIB);
}

static void only_resources_with_bounds_are_resized(void **unused)
{
    struct service_spec spec = web;
    struct instance_size to;

    (void)unused;
    spec.scale.cpu_min = spec.scale.cpu_max = 0;
    assert_false(vertical_scale_recommend(&spec, &(struct instance_size){.cpu_millis = 100}, &to));
    spec.scale.memory_max = 0;
    assert_false(vertical_scale_is_enabled(&spec.scale));
}

/* Usage cannot exceed the limit, so demand above the limit is not observable. */
static void a_limit_holds(void **unused)
{
    struct service_spec spec = web;
    struct instance_size to;

    (void)unused;
    spec.limits.memory_bytes = 600 * MIB;
    assert_true(
        vertical_scale_recommend(&spec, &(struct instance_size){.memory_bytes = 690 * MIB}, &to));
    assert_int_equal(to.memory_bytes, 600 * MIB);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(size_follows_usage_within_bounds),
        cmocka_unit_test(small_or_unknown_differences_change_nothing),
        cmocka_unit_test(only_resources_with_bounds_are_resized),
        cmocka_unit_test(a_limit_holds),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
