#include "core/control/storage/disk_watch.h"

#include "core/control/storage/copy_health.h"
#include "core/wire/fault_text.h"
#include "world.h"

#include "test.h"

#define TWO_PROBES (2 * DISK_WATCH_INTERVAL + 2 * KITH_SEC)

static struct mock_disk {
    const char *fault, *error; /* of the disk, and of the program that probes it */
    kith_time latency_us;
    unsigned probes;
} disk;

static bool on_effect(struct node *n, const struct effect *e)
{
    struct event done = {.kind = EVENT_DATA_MOVED};
    struct backup_order order;
    struct wire_error err;
    struct buf out = {0};

    if (e->kind != EFFECT_DATA_BACKUP)
        return false;
    assert_int_equal(backup_order_decode(&order, e->data_backup.order, &n->world->kept, &err), 0);
    disk.probes += order.pool.task == POOL_TASK_PROBE;
    if (order.inventory)
        inventory_encode(&out, &(struct inventory){0});
    else if (!*disk.error)
        pool_result_encode(&out, &(struct pool_result){.fault = bytes_str(disk.fault)});
    done.data_moved =
        (struct event_data_moved){.number = e->data_backup.number,
                                  .why = bytes_str(disk.error),
                                  .result = arena_bytes(&n->world->kept, buf_bytes(&out))};
    world_later(n->world, n->index, disk.latency_us,
                (struct pending){.kind = PENDING_EVENT, .event = done});
    buf_deinit(&out);
    return true;
}

static const struct alert_inputs *sample_for(struct world *w, kith_time duration_us)
{
    struct node *n = &w->nodes[0];

    for (kith_time end_us = w->now_us + duration_us; w->now_us < end_us; world_pass(w, KITH_SEC)) {
        struct turn t = world_begin(n);

        control_on_sample(n->control, &t);
        world_finish(n, &t);
    }
    return &n->control->alerts.inputs;
}

static struct world *run_service(enum data_kind data)
{
    struct world *w = world_new(1);
    struct service_spec spec = world_spec("db", 1, NULL);

    disk = (struct mock_disk){.fault = "", .error = "", .latency_us = LATENCY};
    w->on_effect = on_effect;
    spec.data = data;
    world_apply(w, 0, &spec, 1);
    assert_false(sample_for(w, KITH_MIN)->disk_failed);
    assert_int_equal(world_running(w, "db"), 1);
    return w;
}

static void test_only_a_host_with_data_is_probed(void **state)
{
    (void)state;
    world_free(run_service(DATA_KIND_CACHE));
    assert_int_equal(disk.probes, 0);
    world_free(run_service(DATA_KIND_PERSISTENT));
    assert_in_range(disk.probes, 4, KITH_MIN / DISK_WATCH_INTERVAL);
}

static void test_a_fault_lasts_until_a_probe_succeeds(void **state)
{
    (void)state;
    struct world *w = run_service(DATA_KIND_PERSISTENT);

    disk.fault = "its disk is full";
    assert_true(sample_for(w, TWO_PROBES)->disk_failed);
    disk.error = "out of memory";
    assert_true(sample_for(w, TWO_PROBES)->disk_failed);
    disk.fault = disk.error = "";
    assert_false(sample_for(w, TWO_PROBES)->disk_failed);
    world_free(w);
}

static void test_a_hung_disk_gets_one_probe(void **state)
{
    (void)state;
    struct world *w = run_service(DATA_KIND_PERSISTENT);

    disk.probes = 0;
    disk.latency_us = KITH_MIN;
    assert_false(sample_for(w, COPY_PROBE_TIMEOUT)->disk_failed);
    assert_true(sample_for(w, TWO_PROBES)->disk_failed);
    assert_int_equal(disk.probes, 1);
    disk.latency_us = LATENCY;
    assert_false(sample_for(w, KITH_MIN)->disk_failed);
    world_free(w);
}

static void test_hidden_data_are_not_a_failed_disk(void **state)
{
    (void)state;
    struct world *w = run_service(DATA_KIND_PERSISTENT);

    disk.fault = FAULT_TEXT_HIDDEN;
    const struct alert_inputs *inputs = sample_for(w, TWO_PROBES);

    assert_true(inputs->data_hidden && !inputs->disk_failed);
    disk.fault = "";
    assert_false(sample_for(w, TWO_PROBES)->data_hidden);
    world_free(w);
}

static void test_a_host_path_is_watched_only_for_mounts(void **state)
{
    (void)state;
    struct world *w = run_service(DATA_KIND_CACHE);
    struct service_spec spec = world_spec("files", 1, NULL);

    spec.container.image = bytes_str("app");
    spec.container.mounts = &(struct mount_spec){
        .kind = MOUNT_KIND_HOST, .target = bytes_str("/files"), .host = bytes_str("/srv/files")};
    spec.container.mounts_n = 1;
    world_apply(w, 0, &spec, 1);
    disk.fault = FAULT_TEXT_PATH_HIDDEN "/srv/files";
    const struct alert_inputs *inputs = sample_for(w, TWO_PROBES);

    assert_true(inputs->data_hidden && !inputs->disk_failed);
    disk.fault = FAULT_TEXT_DISK_FULL;
    inputs = sample_for(w, TWO_PROBES);
    assert_false(inputs->data_hidden || inputs->disk_failed);
    world_free(w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_host_path_is_watched_only_for_mounts),
        cmocka_unit_test(test_only_a_host_with_data_is_probed),
        cmocka_unit_test(test_a_fault_lasts_until_a_probe_succeeds),
        cmocka_unit_test(test_a_hung_disk_gets_one_probe),
        cmocka_unit_test(test_hidden_data_are_not_a_failed_disk),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
