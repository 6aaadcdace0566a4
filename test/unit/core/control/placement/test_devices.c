#include "core/control/placement/devices.h"

#include "core/control/placement/ranking_internal.h"
#include "world.h"

#include <string.h>

#include "test.h"

static struct resources gpus(uint32_t devices, struct bytes *model)
{
    return (struct resources){
        .device = bytes_str("gpu"), .devices = devices, .models = model, .models_n = model ? 1 : 0};
}

/* Creates two hosts. The second has `count` GPUs of `model`. */
static struct world *begin(uint32_t count, struct bytes *model)
{
    struct world *w = world_new(2);

    w->nodes[1].capacity = gpus(count * DEVICE_WHOLE, model);
    world_crash(w, 1);
    world_restart(w, 1);
    return w;
}

static void apply(struct world *w, const char *name, uint32_t count, struct resources resources)
{
    struct pair env = {bytes_str("GPUS"), bytes_str("${devices}")};
    struct service_spec spec = world_spec(name, count, NULL);

    spec.resources = resources;
    spec.env = &env;
    spec.env_n = 1;
    world_apply(w, 0, &spec, 1);
    assert_true(world_done(w));
}

static void each_instance_gets_its_own_device(void **state)
{
    (void)state;
    struct world *w = begin(3, NULL);

    apply(w, "half", 2, gpus(500, NULL));
    world_until(w, world_healthy(w, 0, "half") == 2, 10 * KITH_SEC);
    apply(w, "pair", 1, gpus(2000, NULL));
    world_until(w, world_healthy(w, 0, "pair") == 1, 10 * KITH_SEC);
    assert_int_equal(world_host_of(w, "half"), 1);
    assert_int_equal(world_with(w, "half", "GPUS=0"), 2);
    assert_int_equal(world_with(w, "pair", "GPUS=1,2"), 1);
    apply(w, "more", 1, gpus(250, NULL)); /* all are given away */
    world_run(w, 5 * KITH_SEC);
    assert_int_equal(world_running(w, "more"), 0);
    world_change(w, 0, COMMAND_KIND_STOP, "pair", 0, false);
    world_until(w, world_healthy(w, 0, "more") == 1, 60 * KITH_SEC);
    world_free(w);
}

static void only_matching_device_models_are_used(void **state)
{
    (void)state;
    struct bytes a100 = bytes_str("A100"), t4 = bytes_str("T4");
    struct world *w = begin(2, &a100);

    apply(w, "other", 1, gpus(1000, &t4));
    apply(w, "this", 1, gpus(1000, &a100));
    world_until(w, world_healthy(w, 0, "this") == 1, 10 * KITH_SEC);
    assert_int_equal(world_running(w, "other"), 0);
    world_free(w);
}

static void device_hosts_are_kept_for_device_workloads(void **state)
{
    (void)state;
    struct world *w = begin(1, NULL);
    struct service_spec spec = world_spec("plain", 1, NULL);
    struct resources user = gpus(300, NULL);

    w->nodes[1].capacity.cpu_millis = 1000;
    world_crash(w, 1);
    world_restart(w, 1);
    user.cpu_millis = 300;
    spec.resources.cpu_millis = 500; /* what is left then is too little for another user */
    apply(w, "user", 1, user);
    world_until(w, world_healthy(w, 0, "user") == 1, 10 * KITH_SEC);
    spec.strategy = STRATEGY_PACK;
    world_apply(w, 0, &spec, 1);
    world_until(w, world_healthy(w, 0, "plain") == 1, 10 * KITH_SEC);
    assert_int_equal(world_host_of(w, "plain"), 0);
    world_free(w);
}

static void excluding_a_host_keeps_the_devices_of_the_others(void **state)
{
    (void)state;
    struct world *w = begin(3, NULL);
    struct ranking tally = {.mem = &w->kept};

    apply(w, "user", 1, gpus(1000, NULL));
    world_until(w, world_healthy(w, 0, "user") == 1, 10 * KITH_SEC);
    const struct catalog *c = &w->nodes[0].control->context.catalog;
    const struct service *s = world_service(w, 0, "user");

    ranking_select_service(&tally, c, s);
    ranking_exclude_host(&tally, &w->nodes[0].id);
    assert_int_equal(tally.count, 1);
    ranking_reserve(&tally, &w->nodes[1].id, target_spec(c, s));
    assert_false(tally.hosts[0].lacks_devices);
    world_free(w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(excluding_a_host_keeps_the_devices_of_the_others),
        cmocka_unit_test(each_instance_gets_its_own_device),
        cmocka_unit_test(only_matching_device_models_are_used),
        cmocka_unit_test(device_hosts_are_kept_for_device_workloads),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
