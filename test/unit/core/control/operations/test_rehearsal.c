#include "core/control/commands/rehearsal_gate.h"
#include "core/control/operations/operation_rows.h"
#include "core/control/operations/rehearsal_spec.h"
#include "core/control/stacks/stack_rows.h"
#include "core/wire/gen/snapshot.h"
#include "lib/base/rehearsal_names.h"

#include "../stacks/shop.h"
#include "copy_cluster.h"

#define HOSTS 3
#define COPY  "shop--rehearsal-00002a-"

static const struct ulid rehearsal_id = {.b = {1, [15] = 0x2a}};

enum { DB, MIGRATE, WEB, SERVICES };

struct release {
    struct service_spec specs[SERVICES];
    struct bundle bundles[SERVICES];
    struct start_dependency after;
    struct copies_spec snapshots;
    struct deployment deployment;
};

static struct release *make_release(struct world *w, unsigned version)
{
    struct release *r = arena_alloc(&w->kept, sizeof(*r));

    *r = (struct release){.specs = {shop_spec(w, "db", 1, false),
                                    shop_spec(w, "migrate", version, false),
                                    shop_spec(w, "web", version, false)},
                          .after = {bytes_str("shop-migrate"), START_CONDITION_COMPLETED, false},
                          .snapshots = {.snapshots = 2},
                          .deployment = {.stack = bytes_str("shop"),
                                         .bundles = r->bundles,
                                         .bundles_n = SERVICES,
                                         .requires_rehearsal = true}};
    shop_mount(w, &r->specs[DB], "shop_orders");
    r->specs[DB].copies = &r->snapshots;
    r->specs[MIGRATE].on_exit = ON_EXIT_NEVER;
    r->specs[WEB].depends_on = &r->after;
    r->specs[WEB].depends_on_n = 1;
    return r;
}

static bool deploy(struct world *w, const struct release *r)
{
    return world_question(
        w, 0, WIRE_APPLY,
        &(struct apply){.specs = r->specs, .specs_n = SERVICES, .deployment = &r->deployment});
}

static bool rehearse(struct world *w, unsigned node, const struct release *r)
{
    return world_question(w, node, WIRE_START_REHEARSAL,
                          &(struct start_rehearsal){.id = rehearsal_id,
                                                    .specs = r->specs,
                                                    .specs_n = SERVICES,
                                                    .deployment = r->deployment});
}

static struct world *start_shop(void)
{
    struct world *w = cluster_new(HOSTS);

    pool_disks_settings(w)->allows_deletion = true; /* of the clone */
    assert_true(deploy(w, make_release(w, 1)));
    run_migration(w, 1, 0);
    world_trait(w, COPY "migrate", TRAIT_FINISHES);
    return w;
}

static const struct operation_row *read_row(struct world *w, unsigned node)
{
    const struct operation_row *row =
        operation_rows_find(w->nodes[node].state, &rehearsal_id, &w->kept);
    struct operation_row *copy = row ? arena_alloc(&w->kept, sizeof(*copy)) : NULL;

    if (copy) /* the row's texts belong to the state */
        wire_copy(&w->kept, &operation_row_struct, copy, row);
    return copy;
}

static void assert_nothing_left(struct world *w, unsigned node)
{
    const struct volume_snapshot_list *all =
        world_question(w, node, WIRE_GET_VOLUME_SNAPSHOTS,
                       &(struct get_volume_snapshots){bytes_str("shop_orders")});

    for (uint32_t k = 0; k < all->snapshots_n; k++)
        assert_int_not_equal(all->snapshots[k].reason, SNAPSHOT_REASON_REQUEST);
    for (struct row row = {0}; state_walk(w->nodes[node].state, TABLE_ID_STACK, &row);)
        assert_false(rehearsal_name_matches(row.key));
    assert_int_equal(w->nodes[node].control->context.catalog.with_row_n, SERVICES);
    assert_int_equal(w->nodes[node].control->context.catalog.volumes.count, 1);
    assert_int_equal(world_running(w, COPY "db") + world_running(w, COPY "web"), 0);
    assert_true(runs(w, "shop-web", 1) && runs(w, "shop-db", 1));
}

/* Returns the error. */
static const char *await_end(struct world *w)
{
    world_pass(w, KITH_SEC);
    for (unsigned k = 0; k < 600 && operation_is_open(read_row(w, 0)->state); k++)
        world_pass(w, KITH_SEC);
    assert_string_equal(arena_str(&w->kept, read_row(w, 0)->waiting_for), "");
    assert_false(operation_is_open(read_row(w, 0)->state));
    world_pass(w, 10 * KITH_SEC);
    assert_nothing_left(w, 0);
    return arena_str(&w->kept, read_row(w, 0)->error);
}

static void a_pass_admits_only_that_release(void **state)
{
    (void)state;
    struct world *w = start_shop();

    assert_false(deploy(w, make_release(w, 2)));
    assert_true(world_refused(w, "requires a rehearsal"));
    assert_true(rehearse(w, 1, make_release(w, 2)) && rehearse(w, 1, make_release(w, 2)));
    assert_string_equal(await_end(w), "");
    assert_int_equal(times_logged(w, "start " COPY "migrate"), 1);
    assert_false(deploy(w, make_release(w, 3)));
    assert_true(deploy(w, make_release(w, 2)));
    assert_false(deploy(w, make_release(w, 2)));
    cluster_free(w);
}

static const struct operation_list *rehearse_again(struct world *w, unsigned version)
{
    const struct release *r = make_release(w, version);

    return world_question(w, 1, WIRE_START_REHEARSAL,
                          &(struct start_rehearsal){
                              .specs = r->specs, .specs_n = SERVICES, .deployment = r->deployment});
}

static void a_repeated_command_joins_it(void **state)
{
    (void)state;
    struct world *w = start_shop();

    assert_true(rehearse(w, 0, make_release(w, 2)));
    world_pass(w, KITH_SEC);
    const struct operation_list *same = rehearse_again(w, 2);

    assert_true(same && ulid_equal(&same->operations->id, &rehearsal_id));
    assert_null(rehearse_again(w, 3));
    assert_true(world_refused(w, "is under way"));
    assert_string_equal(await_end(w), "");
    same = rehearse_again(w, 2);
    assert_true(same && !ulid_equal(&same->operations->id, &rehearsal_id));
    cluster_free(w);
}

static void a_service_that_does_not_work_fails_it(void **state)
{
    (void)state;
    static const unsigned traits[] = {TRAIT_CRASHES, TRAIT_BROKEN, TRAIT_SICK};

    for (size_t k = 0; k < sizeof(traits) / sizeof(*traits); k++) {
        struct world *w = start_shop();
        struct release *r = make_release(w, 2);

        r->specs[WEB].rollback_ms = 60000;
        world_trait(w, COPY "web", traits[k]);
        assert_true(rehearse(w, 0, r));
        assert_has(bytes_str(await_end(w)), "the rehearsal failed: web");
        assert_false(deploy(w, r));
        cluster_free(w);
    }
}

static void the_copy_has_no_way_to_production(void **state)
{
    (void)state;
    struct world *w = start_shop();
    struct service_spec *specs = make_release(w, 2)->specs, *web = &specs[WEB];
    struct rehearsal_members all = {specs, SERVICES, bytes_str("shop--rehearsal-00002a"), &w->kept};
    struct operation op = {.mem = &w->kept};
    struct bytes needs[] = {bytes_str("mail"), bytes_str("shop-db")};
    struct pair env = {bytes_str("TO"), bytes_str("${mesh.shop-db},${mesh.mail},${token},${addr}")};

    web->needs = web->tags = needs;
    web->needs_n = web->tags_n = web->count = web->priority = 2;
    web->env = &env;
    web->env_n = 1;
    web->mesh = (struct mesh_spec){.kind = MESH_KIND_HTTP, .host = bytes_str("shop.example")};
    web->bus.enabled = true;
    struct service_spec copy = rehearsal_spec_make(&op, &all, web);

    assert_has(copy.env->value,
               "${endpoint." COPY "db},blocked.invalid:1,blocked.invalid:1,${addr}");
    assert_true(copy.needs_n == 1 && bytes_equal_str(*copy.needs, COPY "db"));
    assert_true(copy.network.networks_n == 1 && copy.network.networks->internal);
    assert_true(wire_is_zero(&mesh_spec_struct, &copy.mesh) && !copy.bus.enabled);
    assert_true(copy.count == 1 && !copy.tags_n && !copy.priority);
    assert_has(op.row.log->text, "the service mail, ${mesh.mail}, ${token}");
    web->network = (struct network_spec){.mode = NETWORK_MODE_SERVICE, .service = needs[0]};
    (void)rehearsal_spec_make(&op, &all, web);
    assert_has(op.row.error, "shares the network of mail");
    cluster_free(w);
}

static void a_read_only_disk_of_the_host_is_refused(void **state)
{
    (void)state;
    struct world *w = start_shop();
    struct release *r = make_release(w, 2);
    struct mount_spec mount = {.kind = MOUNT_KIND_DEVICE,
                               .target = bytes_str("/srv"),
                               .host = bytes_str("/dev/sdb1"),
                               .type = bytes_str("ext4"),
                               .read_only = true};

    r->specs[WEB].container.mounts = &mount;
    r->specs[WEB].container.mounts_n = 1;
    assert_false(rehearse(w, 0, r));
    assert_true(world_refused(w, "device of its host through /dev/sdb1"));
    mount.host = bytes_str(":/export");
    mount.type = bytes_str("nfs");
    assert_true(rehearse(w, 0, r));
    cluster_free(w);
}

/* ---- faults ---- */

enum fault {
    RESTART,
    POWER_LOSS,
    PARTITION,
    LOSS_OF_DATA_HOST,
    LOW_MEMORY,
    CANCELLATION,
    LOW_MEMORY_IN_PARTITION,
    FAULTS
};

/* Returns false if the rehearsal ends before its row has changed so often. */
static bool await_writes(struct world *w, unsigned node, unsigned count)
{
    const struct operation_row *last = read_row(w, node);

    while (count && operation_is_open(last->state)) {
        world_pass(w, 10 * KITH_MS);
        const struct operation_row *row = read_row(w, node);

        count -= !wire_equal(&operation_row_struct, row, last);
        last = row;
    }
    return operation_is_open(last->state);
}

static void run_short_of_memory(struct world *w, unsigned node)
{
    struct turn t = world_begin(&w->nodes[node]);

    control_on_pressure(w->nodes[node].control, &t,
                        &(struct event_pressure){
                            .memory_short = true, .disks = &(struct disk_level){0}, .disks_n = 1});
    world_finish(&w->nodes[node], &t);
    world_pass(w, 100 * KITH_MS);
    assert_int_equal(world_running(w, COPY "db"), 0);
}

static void inject_fault(struct world *w, enum fault fault, unsigned node)
{
    if (fault == LOW_MEMORY) {
        run_short_of_memory(w, node);
    } else if (fault == LOW_MEMORY_IN_PARTITION) {
        cluster_isolate(w, node);
        world_pass(w, KITH_MIN);
        run_short_of_memory(w, node);
        cluster_heal(w);
    } else if (fault == CANCELLATION) {
        assert_true(world_question(w, node, WIRE_CANCEL_OPERATION,
                                   &(struct cancel_operation){rehearsal_id}));
    } else if (fault == PARTITION) {
        cluster_isolate(w, node);
        world_pass(w, KITH_MIN);
        cluster_heal(w);
    } else {
        (fault == RESTART ? world_crash : cluster_power_off)(w, node);
        world_pass(w, fault == RESTART ? KITH_SEC : KITH_MIN);
        world_restart(w, node);
    }
    world_pass(w, 10 * KITH_SEC);
}

static bool run_with_fault(enum fault fault, unsigned writes)
{
    struct world *w = start_shop();
    unsigned home = world_host_of(w, "shop-db");
    unsigned coordinator = fault == LOSS_OF_DATA_HOST ? home : (home + 1) % HOSTS;
    struct release *r = make_release(w, 2);

    shop_mount(w, &r->specs[MIGRATE], "shop_added"); /* its host creates this one */
    assert_true(rehearse(w, coordinator, r));
    world_pass(w, 2 * LATENCY);
    bool is_open = await_writes(w, coordinator, writes);
    bool is_decided = read_row(w, coordinator)->state != OPERATION_STATE_RUNNING;

    inject_fault(w, fault,
                 fault == LOW_MEMORY || fault == LOW_MEMORY_IN_PARTITION ? home : coordinator);
    const char *error = await_end(w);

    if (fault == RESTART)
        assert_string_equal(error, "");
    if (fault == LOW_MEMORY && !is_decided)
        assert_has(bytes_str(error), "short of memory");
    assert_int_equal(operation_summarize(read_row(w, coordinator)).cancelled,
                     strstr(error, "was cancelled") != NULL);
    cluster_free(w);
    return is_open;
}

static void it_ends_and_is_removed_after_a_fault_at_any_step(void **state)
{
    (void)state;
    for (enum fault fault = 0; fault < FAULTS; fault++) {
        unsigned writes = 0;

        while (run_with_fault(fault, writes))
            writes++;
        print_message("fault %u: %u steps\n", (unsigned)fault, writes);
        assert_true(writes >= 10);
    }
}

static void only_a_migration_may_take_the_whole_timeout(void **state)
{
    (void)state;
    struct world *w = start_shop();
    unsigned home = world_host_of(w, "shop-db"), other = (home + 1) % HOSTS;

    assert_true(rehearse(w, other, make_release(w, 2)));
    cluster_power_off(w, home);
    world_pass(w, 6 * KITH_MIN);
    assert_has(read_row(w, other)->error, "which is down");
    cluster_free(w);
    w = start_shop();
    world_trait(w, COPY "migrate", 0);
    assert_true(rehearse(w, 0, make_release(w, 2)));
    world_pass(w, 6 * KITH_MIN);
    end_processes(w, COPY "migrate", 0);
    assert_string_equal(await_end(w), "");
    cluster_free(w);
}

static void a_lost_host_is_named_beside_the_failure_that_it_causes(void **state)
{
    (void)state;
    struct world *w = start_shop();
    unsigned home = world_host_of(w, "shop-db"), other = (home + 1) % HOSTS;

    world_trait(w, COPY "migrate", 0);
    assert_true(rehearse(w, other, make_release(w, 2)));
    world_until(w, world_running(w, COPY "migrate") && world_running(w, COPY "db"), KITH_MIN);
    world_pass(w, 2 * KITH_SEC);
    cluster_power_off(w, home);
    end_processes(w, COPY "migrate", 1);
    world_pass(w, KITH_MIN);
    const struct operation_row *row = read_row(w, other);
    unsigned warnings = 0;

    assert_has(row->error, "migrate failed");
    for (uint32_t k = 0; k < row->log_n; k++)
        warnings += has(row->log[k].text, "went down while it ran db");
    assert_int_equal(warnings, 1);
    cluster_free(w);
}

static void a_pass_counts_while_the_clone_is_being_removed(void **state)
{
    (void)state;
    struct world *w = start_shop();

    assert_true(rehearse(w, 0, make_release(w, 2)));
    while (read_row(w, 0)->state == OPERATION_STATE_RUNNING)
        assert_true(await_writes(w, 0, 1));
    assert_int_equal(read_row(w, 0)->state, OPERATION_STATE_CLEANING);
    assert_true(deploy(w, make_release(w, 2)));
    cluster_free(w);
}

static bool is_required(struct world *w)
{
    return rehearsal_gate_is_on(w->nodes[1].state, bytes_str("shop"), &w->kept);
}

static void the_requirement_changes_only_with_a_live_release(void **state)
{
    (void)state;
    struct world *w = start_shop();

    /* Removes it, and then adds it. Each succeeds at the second attempt. */
    for (unsigned version = 2; version <= 5; version++) {
        struct release *r = make_release(w, version);
        bool adds = version >= 4, fails = version % 2 == 0;

        r->deployment.requires_rehearsal = adds;
        r->deployment.skip_rehearsal = true;
        assert_true(deploy(w, r));
        world_pass(w, KITH_SEC);
        assert_int_equal(is_required(w), !adds);
        run_migration(w, version, fails);
        world_pass(w, KITH_MIN);
        assert_int_equal(is_required(w), adds != fails);
    }
    assert_true(world_question(w, 0, WIRE_ROLL_BACK_RELEASE,
                               &(struct roll_back_release){.stack = bytes_str("shop")}));
    world_pass(w, KITH_MIN);
    assert_true(runs(w, "shop-web", 3) && is_required(w));
    cluster_free(w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_pass_admits_only_that_release),
        cmocka_unit_test(a_repeated_command_joins_it),
        cmocka_unit_test(a_service_that_does_not_work_fails_it),
        cmocka_unit_test(the_copy_has_no_way_to_production),
        cmocka_unit_test(a_read_only_disk_of_the_host_is_refused),
        cmocka_unit_test(only_a_migration_may_take_the_whole_timeout),
        cmocka_unit_test(a_lost_host_is_named_beside_the_failure_that_it_causes),
        cmocka_unit_test(a_pass_counts_while_the_clone_is_being_removed),
        cmocka_unit_test(it_ends_and_is_removed_after_a_fault_at_any_step),
        cmocka_unit_test(the_requirement_changes_only_with_a_live_release),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
