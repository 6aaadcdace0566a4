#include "core/control/storage/inventory.h"

#include "core/control/catalog/inventory_rows.h"
#include "core/control/placement/slot_data.h"
#include "world.h"

#include "backup_model.h"
#include "copy_cluster.h"
#include "test.h"

/* A database with either a named volume or a data directory, and the disk of its host. */
static struct story {
    struct world *w;
    struct service_spec spec;
    unsigned home, other;
    const char *name;
    struct data_ref data;
    struct retained_data retained;
    bool has_retained;
    kith_time restore_us; /* how long a restore takes */
} s;

static void run_order(struct node *n, const struct effect_data_backup *e)
{
    struct backup_order wrapper;
    struct wire_error err;
    struct inventory found = {.faults = &s.data, .retained = &s.retained};
    struct buf out = {0};

    assert_int_equal(backup_order_decode(&wrapper, e->order, &s.w->kept, &err), 0);
    const struct inventory_order *order = wrapper.inventory;

    if (order->action == DATA_ACTION_RESTORE)
        assert_int_equal(world_running(s.w, "db"), 0);
    if (!ulid_is_zero(&order->target.id))
        s.data.fault = DATA_FAULT_NONE;
    if (order->action == DATA_ACTION_DISCARD || order->purged_n)
        s.has_retained = false;
    for (uint32_t k = 0; k < order->expected_n; k++)
        found.faults_n |=
            s.data.fault != DATA_FAULT_NONE && ulid_equal(&order->expected[k].id, &s.data.id);
    found.retained_n = s.has_retained;
    if (order->action == DATA_ACTION_EXPORT)
        archive_part_encode(&out, &(struct archive_part){bytes_str("tar")});
    else
        inventory_encode(&out, &found);
    struct event done = {
        .kind = EVENT_DATA_MOVED,
        .data_moved = {.number = e->number, .result = arena_bytes(&s.w->kept, buf_bytes(&out))}};

    world_later(s.w, n->index, LATENCY + (order->action == DATA_ACTION_RESTORE ? s.restore_us : 0),
                (struct pending){.kind = PENDING_EVENT, .event = done});
    buf_deinit(&out);
}

static bool on_effect(struct node *n, const struct effect *e)
{
    if (e->kind == EFFECT_DATA_BACKUP) {
        run_order(n, &e->data_backup);
        return true;
    }
    if (e->kind != EFFECT_START || s.data.fault == DATA_FAULT_NONE ||
        !(s.data.directory.len
              ? ulid_equal(&e->start.lineage, &s.data.id)
              : bytes_equal_str(e->start.container.mounts[0].volume, ulid_text(&s.data.id).s)))
        return false;
    struct event refused = {.kind = EVENT_STARTED,
                            .started = {.instance = e->start.instance,
                                        .why = bytes_str("refused"),
                                        .lineage = s.data.id,
                                        .data_fault = s.data.fault}};

    world_later(s.w, n->index, LATENCY, (struct pending){.kind = PENDING_EVENT, .event = refused});
    return true;
}

static void pass_seconds(unsigned seconds)
{
    for (unsigned k = 0; k < seconds; k++) {
        struct node *n = &s.w->nodes[s.home];
        struct turn t = world_begin(n);

        inventory_tick(&n->control->storage.inventory, &n->control->context, &t);
        world_finish(n, &t);
        world_pass(s.w, KITH_SEC);
    }
}

static void begin_story(bool has_volume)
{
    s = (struct story){
        .w = world_new(3), .spec = world_spec("db", 1, NULL), .name = has_volume ? "rows" : "db/0"};
    struct mount_spec *mount = arena_alloc(&s.w->kept, sizeof(*mount));

    *mount = (struct mount_spec){
        .kind = MOUNT_KIND_VOLUME, .target = bytes_str("/data"), .volume = bytes_str("rows")};
    s.spec.env_n = s.spec.ports_n = 0;
    s.spec.argv_n = 1;
    s.spec.check = (struct check_spec){.kind = CHECK_KIND_NONE};
    if (has_volume)
        s.spec.container =
            (struct container_spec){.image = bytes_str("image"), .mounts = mount, .mounts_n = 1};
    else
        s.spec.data = DATA_KIND_PERSISTENT;
    world_apply(s.w, 0, &s.spec, 1);
    world_pass(s.w, 30 * KITH_SEC);
    s.home = world_host_of(s.w, "db");
    s.other = (s.home + 1) % 3;
    const struct catalog *c = &s.w->nodes[0].control->context.catalog;

    s.data.id =
        has_volume
            ? c->volumes.items[0].id
            : slot_data_locate(c, service_first_placement(world_service(s.w, 0, "db"))).lineage;
    s.data.directory = bytes_str(has_volume ? "" : "db/0");
    s.retained = (struct retained_data){.id = {{7}},
                                        .reason = RETAINED_REASON_FAILOVER,
                                        .origin.id = s.data.id,
                                        .path = bytes_str("_pool/x")};
    s.w->on_effect = on_effect;
}

static void reboot_with(enum data_fault fault)
{
    world_power_off(s.w, s.home);
    s.data.fault = fault;
    world_restart(s.w, s.home);
    pass_seconds(60);
    assert_int_equal(world_running(s.w, "db"), 0);
    assert_int_equal(
        inventory_find_fault(s.w->nodes[s.other].state, &s.w->nodes[s.home].id, &s.data.id), fault);
}

static void expect_running(void)
{
    pass_seconds(20);
    assert_int_equal(world_running(s.w, "db"), 1);
}

static bool manage(enum data_action action, const char *name)
{
    return world_question(s.w, s.other, WIRE_MANAGE_DATA,
                          &(struct manage_data){.action = action,
                                                .name = bytes_str(name),
                                                .retained = s.retained.id}) != NULL;
}

static bool move_data(bool empty)
{
    if (s.data.directory.len)
        return world_question(s.w, s.other, WIRE_CHANGE,
                              &(struct change){.kind = COMMAND_KIND_MOVE,
                                               .service = bytes_str("db"),
                                               .empty = empty}) != NULL;
    return world_question(
               s.w, s.other, WIRE_CHANGE_VOLUME,
               &(struct change_volume){.action = empty ? VOLUME_ACTION_REPLACE : VOLUME_ACTION_MOVE,
                                       .name = bytes_str(s.name)}) != NULL;
}

static void test_a_service_waits_for_each_remedy(void **state)
{
    (void)state;
    for (int has_volume = 0; has_volume < 2; has_volume++) {
        begin_story(has_volume);
        assert_false(move_data(/* empty= */ true));
        reboot_with(DATA_FAULT_MISSING);
        if (has_volume)
            assert_false(move_data(/* empty= */ false));
        s.data.fault = DATA_FAULT_NONE;
        expect_running();
        reboot_with(DATA_FAULT_DAMAGED);
        assert_false(manage(DATA_ACTION_ADOPT, "db/1"));
        assert_true(manage(DATA_ACTION_ADOPT, s.name));
        expect_running();
        reboot_with(DATA_FAULT_MISSING);
        assert_true(move_data(/* empty= */ true));
        expect_running();
        world_free(s.w);
    }
}

static void test_retained_data_are_managed_through_any_host(void **state)
{
    (void)state;
    for (int has_volume = 0; has_volume < 2; has_volume++) {
        begin_story(has_volume);
        s.has_retained = true;
        pass_seconds(2);
        const struct retained_list *list =
            world_question(s.w, s.other, WIRE_GET_RETAINED, &(struct get_retained){0});

        assert_int_equal(list->retained_n, 1);
        assert_true(bytes_equal_str(list->retained[0].name, s.name));
        assert_true(manage(DATA_ACTION_EXPORT, ""));
        assert_true(manage(DATA_ACTION_RESTORE, s.name));
        expect_running();
        assert_true(manage(DATA_ACTION_DISCARD, ""));
        assert_false(s.has_retained || manage(DATA_ACTION_EXPORT, ""));
        s.has_retained = true;
        assert_true(move_data(/* empty= */ false));
        pass_seconds(70);
        assert_false(manage(DATA_ACTION_RESTORE, s.name));
        assert_non_null(world_question(
            s.w, s.other, WIRE_CHANGE,
            &(struct change){.kind = COMMAND_KIND_RM, .service = bytes_str("db"), .purge = true}));
        pass_seconds(20);
        if (has_volume)
            assert_non_null(world_question(s.w, s.other, WIRE_CHANGE_VOLUME,
                                           &(struct change_volume){.action = VOLUME_ACTION_REMOVE,
                                                                   .name = bytes_str(s.name)}));
        pass_seconds(10);
        assert_false(s.has_retained);
        assert_int_equal(s.w->nodes[0].control->context.catalog.volumes.count, 0);
        world_free(s.w);
    }
}

static void test_a_move_waits_for_a_restore_of_retained_data(void **state)
{
    (void)state;
    for (int has_volume = 0; has_volume < 2; has_volume++) {
        struct buf request = {0};

        begin_story(has_volume);
        s.has_retained = true;
        s.restore_us = 25 * KITH_SEC;
        pass_seconds(2);
        manage_data_encode(&request, &(struct manage_data){.action = DATA_ACTION_RESTORE,
                                                           .name = bytes_str(s.name),
                                                           .retained = s.retained.id});
        world_request(s.w, s.home, WIRE_MANAGE_DATA, buf_bytes(&request));
        buf_deinit(&request);
        pass_seconds(2);
        assert_true(move_data(/* empty= */ false));
        pass_seconds(20);
        assert_int_equal(world_running(s.w, "db"), 0);
        pass_seconds(60);
        expect_running();
        assert_int_not_equal(world_host_of(s.w, "db"), s.home);
        world_free(s.w);
    }
}

/* Leaves the other tasks to the model of the pools. */
static bool on_inventory_effect(struct node *n, const struct effect *e)
{
    struct backup_order order;
    struct wire_error err;

    return e->kind == EFFECT_DATA_BACKUP &&
           backup_order_decode(&order, e->data_backup.order, &s.w->kept, &err) == 0 &&
           order.inventory && on_effect(n, e);
}

/* `other` is the standby. */
static void begin_story_with_copy(void)
{
    s = (struct story){.w = cluster_new(3), .name = "aa"};
    s.spec = cluster_spec(s.w, "db", "a", 1, /* manual= */ false);
    backup_model_enable(s.w, &s.spec, KITH_HOUR);
    world_apply(s.w, 0, &s.spec, 1);
    world_pass(s.w, 30 * KITH_SEC);
    s.home = world_host_of(s.w, "db");
    s.other = cluster_index(s.w, cluster_volume(s.w, 0, s.name)->pool.standbys);
    s.data.id = cluster_volume(s.w, 0, s.name)->id;
    s.w->on_effect = on_inventory_effect;
}

static void test_a_volume_is_lost_with_its_pool_and_its_standby(void **state)
{
    (void)state;
    begin_story_with_copy();
    cluster_power_off(s.w, s.other);
    cluster_power_off(s.w, s.home);
    pool_disks_settings(s.w)->faults[s.home] = DISK_FAILS;
    s.data.fault = DATA_FAULT_MISSING;
    world_restart(s.w, s.home);
    pass_seconds(60);
    s.other = 3 - s.home - s.other;
    const struct backup_list *all =
        world_question(s.w, s.other, WIRE_GET_BACKUPS, &(struct get_backups){0});

    assert_true(bytes_equal_str(all->backups->lost_volume, s.name));
    assert_true(move_data(/* empty= */ true));
    cluster_free(s.w);
}

static int64_t retained_ms(void)
{
    pass_seconds(INVENTORY_INTERVAL / KITH_SEC + 10);
    const struct retained_list *list =
        world_question(s.w, s.other, WIRE_GET_RETAINED, &(struct get_retained){0});

    assert_int_equal(list->retained_n, 1);
    return list->retained->time_ms;
}

static void test_retained_writes_have_the_time_of_their_failover(void **state)
{
    (void)state;
    begin_story_with_copy();
    cluster_power_off(s.w, s.home);
    world_until(s.w, world_running(s.w, "db"), KITH_MIN);
    int64_t failover_ms = ulid_ms(&cluster_volume(s.w, s.other, s.name)->pool.generation);

    world_restart(s.w, s.home);
    world_pass(s.w, KITH_MIN);
    s.has_retained = true;
    s.retained = (struct retained_data){.id = {{7}},
                                        .reason = RETAINED_REASON_FAILOVER,
                                        .origin.id = s.data.id,
                                        .time_ms = 1000,
                                        .path = bytes_str("_pool/x")};
    assert_int_equal(retained_ms(), failover_ms);
    assert_true(move_data(/* empty= */ false));
    world_pass(s.w, KITH_MIN);
    cluster_power_off(s.w, s.home);
    world_restart(s.w, s.home);
    assert_int_equal(retained_ms(), failover_ms);
    cluster_free(s.w);
}

static void test_a_service_that_is_applied_again_returns_to_its_data(void **state)
{
    (void)state;
    begin_story(/* has_volume= */ false);
    world_change(s.w, 0, COMMAND_KIND_RM, "db", 0, false);
    pass_seconds(90);
    world_power_off(s.w, s.home);
    world_apply(s.w, s.other, &s.spec, 1);
    world_pass(s.w, KITH_MIN);
    assert_int_equal(world_running(s.w, "db"), 0);
    world_restart(s.w, s.home);
    expect_running();
    assert_int_equal(world_host_of(s.w, "db"), s.home);
    world_free(s.w);
}

static void test_an_isolated_home_waits_if_a_standby_may_have_been_promoted(void **state)
{
    (void)state;
    struct world *w = cluster_new(3);
    struct service_spec spec = cluster_spec(w, "db", "a", 1, /* manual= */ true);

    world_apply(w, 0, &spec, 1);
    world_pass(w, 30 * KITH_SEC);
    unsigned home = world_host_of(w, "db");

    for (unsigned k = 0; k < 3; k++)
        cluster_power_off(w, k);
    world_restart(w, home);
    world_pass(w, KITH_MIN);
    assert_int_equal(world_running(w, "db"), 0);
    world_change(w, home, COMMAND_KIND_RESTART, "db", 0, false);
    world_until(w, world_running(w, "db"), KITH_MIN);
    cluster_free(w);
}

static void test_an_isolated_host_waits_if_its_data_may_have_been_replaced(void **state)
{
    (void)state;
    for (int has_timeout = 0; has_timeout < 2; has_timeout++) {
        begin_story(/* has_volume= */ false);
        s.spec.data_wait_ms = has_timeout ? 60000 : 0;
        world_apply(s.w, 0, &s.spec, 1);
        pass_seconds(10);
        s.w->repairs = true;
        world_power_off(s.w, s.home);
        world_power_off(s.w, s.other);
        world_power_off(s.w, (s.other + 1) % 3);
        world_restart(s.w, s.home);
        pass_seconds(120);
        assert_int_equal(world_running(s.w, "db"), !has_timeout);
        world_change(s.w, s.home, COMMAND_KIND_RESTART, "db", 0, false);
        expect_running();
        world_free(s.w);
    }
}

static void test_the_directory_of_a_running_service_is_checked(void **state)
{
    (void)state;
    begin_story(/* has_volume= */ false);
    const struct node *home = &s.w->nodes[s.home];

    pass_seconds(5);
    s.data.fault = DATA_FAULT_MISSING;
    pass_seconds(INVENTORY_INTERVAL / KITH_SEC);
    assert_int_equal(inventory_find_fault(home->state, &home->id, &s.data.id), DATA_FAULT_MISSING);
    s.data.fault = DATA_FAULT_NONE;
    expect_running();
    assert_int_equal(inventory_find_fault(home->state, &home->id, &s.data.id), DATA_FAULT_NONE);
    world_free(s.w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_service_waits_for_each_remedy),
        cmocka_unit_test(test_retained_data_are_managed_through_any_host),
        cmocka_unit_test(test_a_move_waits_for_a_restore_of_retained_data),
        cmocka_unit_test(test_a_volume_is_lost_with_its_pool_and_its_standby),
        cmocka_unit_test(test_retained_writes_have_the_time_of_their_failover),
        cmocka_unit_test(test_a_service_that_is_applied_again_returns_to_its_data),
        cmocka_unit_test(test_an_isolated_home_waits_if_a_standby_may_have_been_promoted),
        cmocka_unit_test(test_an_isolated_host_waits_if_its_data_may_have_been_replaced),
        cmocka_unit_test(test_the_directory_of_a_running_service_is_checked),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
