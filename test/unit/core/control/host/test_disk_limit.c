#include "core/control/host/disk_limit.h"
#include "world.h"

#include <string.h>

#include "test.h"

#define MIB (UINT64_C(1) << 20)

static struct world *begin(uint64_t written, uint64_t grows)
{
    struct world *w = world_new(1);
    struct service_spec spec = world_spec("redis", 1, NULL);

    w->written = written;
    w->grows = grows;
    spec.limits.disk_bytes = 100 * MIB;
    world_apply(w, 0, &spec, 1);
    world_until(w, world_healthy(w, 0, "redis") == 1, 10 * KITH_SEC);
    return w;
}

static unsigned looks(struct world *w)
{
    unsigned n = 0;

    for (size_t at = 0; (at = world_logged(w, "size@a", at)) != 0; n++)
        ;
    return n;
}

static const struct instance *only(struct world *w)
{
    return service_first_instance(world_service(w, 0, "redis"));
}

static void test_small_directory_is_measured_rarely(void **state)
{
    (void)state;
    struct world *w = begin(10 * MIB, 0);

    world_pass(w, 10 * KITH_MIN);
    assert_in_range(looks(w), 3, 5);
    assert_int_equal(world_running(w, "redis"), 1);
    world_free(w);
}

static void test_growing_directory_warns_and_then_stops_the_instance(void **state)
{
    (void)state;
    struct world *w = begin(60 * MIB, 8 * MIB);

    world_until(w, only(w)->state == INSTANCE_STATE_FAILED, 5 * KITH_MIN);
    assert_int_equal(looks(w), 6); /* 108 MiB */
    assert_non_null(
        strstr((const char *)world_says(w, only(w))->reason.data,
               "its directory uses 108 of the 100 MiB that resources.limits.disk allows"));
    size_t at = world_log_end(w);

    /* A person has made room. */
    w->written = MIB;
    w->grows = 0;
    world_change(w, 0, COMMAND_KIND_RESTART, "redis", 0, false);
    world_until(w, world_logged(w, "start redis", at) && world_healthy(w, 0, "redis") == 1,
                10 * KITH_SEC);
    world_free(w);
}

static void test_nothing_is_measured_without_a_limit(void **state)
{
    (void)state;
    struct world *w = world_new(1);
    struct service_spec spec = world_spec("redis", 1, NULL);

    world_apply(w, 0, &spec, 1);
    world_pass(w, 10 * KITH_MIN);
    assert_int_equal(looks(w), 0);
    world_free(w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_small_directory_is_measured_rarely),
        cmocka_unit_test(test_growing_directory_warns_and_then_stops_the_instance),
        cmocka_unit_test(test_nothing_is_measured_without_a_limit),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
