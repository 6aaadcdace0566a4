/* When a standby takes over, what that reports, and the forced thaw. pool_disks.h has the invariants. */
#include "copy_cluster.h"
#include "core/control/catalog/incidents.h"
#include "core/control/catalog/service_status.h"
#include "core/control/common/image_rows.h"
#include "core/control/storage/stored_rows.h"

#include "test.h"

#include <string.h>

#define RECOVERY      (8 * KITH_SEC)
#define FAST_FAILOVER (8 * KITH_SEC)
#define SLOW_FAILOVER (40 * KITH_SEC)

static struct world *w;
static unsigned home, standby, third;

static void begin_with(unsigned hosts, uint32_t max_loss_ms, uint32_t wait_ms)
{
    w = cluster_new(hosts);
    struct service_spec spec = cluster_spec(w, "db", "a", 1, /* manual= */ false);
    struct copies_spec policy = *spec.copies;

    policy.max_loss_ms = max_loss_ms;
    policy.failover_wait_ms = wait_ms;
    spec.copies = &policy;
    world_apply(w, 0, &spec, 1);
    world_pass(w, 18 * KITH_SEC);
    home = world_host_of(w, "db");
    standby = cluster_index(w, cluster_volume(w, home, "aa")->pool.standbys);
    for (third = 0; third == home || third == standby;)
        third++;
    pool_disks_settings(w)->max_loss_us = max_loss_ms * KITH_MS;
}

static void begin(void)
{
    begin_with(3, CLUSTER_MAX_LOSS / KITH_MS, 0);
}

static bool runs_on(unsigned host)
{
    return world_running_on(w, host, "db") == 1 && world_running(w, "db") == 1;
}

static uint32_t count_incidents(void)
{
    return cluster_info(w, third, "aa")->lost_writes_n;
}

static void isolate_all(void)
{
    for (unsigned k = 0; k < w->nodes_n; k++)
        cluster_isolate(w, k);
}

static void expect_no_failover(void)
{
    world_until(w, runs_on(home), RECOVERY);
    world_pass(w, 2 * KITH_MIN);
    assert_true(runs_on(home));
    assert_int_equal(world_logged(w, "end db", 0), 0);
    assert_int_equal(count_incidents(), 0);
}

/* ---- the wait ---- */

static void test_short_faults_cause_no_failover(void **state)
{
    (void)state;
    begin();
    for (kith_time fault_us = 3 * KITH_SEC; fault_us <= 28 * KITH_SEC; fault_us += 3100 * KITH_MS) {
        world_crash(w, home);
        world_pass(w, fault_us);
        world_restart(w, home);
        expect_no_failover();

        pool_disks_settings(w)->faults[home] = DISK_HANGS;
        world_pass(w, fault_us);
        pool_disks_settings(w)->faults[home] = DISK_WORKS;
        expect_no_failover();

        isolate_all();
        world_pass(w, 3 * fault_us);
        cluster_heal(w);
        cluster_isolate(w, home);
        world_pass(w, fault_us);
        cluster_heal(w);
        expect_no_failover();
    }
    cluster_free(w);
}

static void test_a_restart_during_a_disk_stall_loses_nothing(void **state)
{
    (void)state;
    begin();
    pool_disks_settings(w)->faults[home] = DISK_HANGS;
    world_pass(w, 16 * KITH_SEC);
    world_crash(w, home);
    world_pass(w, 6 * KITH_SEC);
    world_restart(w, home);
    world_pass(w, 3 * KITH_SEC);
    pool_disks_settings(w)->faults[home] = DISK_WORKS;
    expect_no_failover();
    cluster_free(w);
}

static void test_the_wait_runs_once_although_the_symptom_changes(void **state)
{
    (void)state;
    begin();
    pool_disks_settings(w)->faults[home] = DISK_HANGS;
    world_pass(w, 16 * KITH_SEC);
    world_crash(w, home);
    world_pass(w, 4 * KITH_SEC);
    world_restart(w, home);
    world_pass(w, 5 * KITH_SEC);
    world_crash(w, home);
    world_until(w, runs_on(standby), SLOW_FAILOVER - 25 * KITH_SEC);
    cluster_free(w);
}

static void test_frozen_time_does_not_count_against_max_loss(void **state)
{
    (void)state;
    for (int has_daemon = 0; has_daemon <= 1; has_daemon++) {
        begin_with(3, 40000, 120000);
        if (has_daemon)
            pool_disks_settings(w)->faults[home] = DISK_HANGS;
        else
            world_crash(w, home);
        world_pass(w, 115 * KITH_SEC);
        assert_int_equal(world_running(w, "db"), 0);
        assert_non_null(
            strstr(arena_str(&w->kept, cluster_info(w, third, "aa")->problem), "within 120 s"));
        world_until(w, runs_on(standby), 15 * KITH_SEC);
        cluster_free(w);
    }
}

static void test_a_silent_host_or_a_failed_disk_is_not_waited_for(void **state)
{
    (void)state;
    begin(); /* not even shortly after the majority has formed, if it had its lease again */
    isolate_all();
    world_pass(w, 10 * KITH_SEC);
    cluster_heal(w);
    world_pass(w, 6 * KITH_SEC);
    cluster_power_off(w, home);
    world_until(w, runs_on(standby), FAST_FAILOVER);
    cluster_free(w);

    begin();
    world_crash(w, home);
    world_pass(w, 10 * KITH_SEC);
    world_darken(w, home);
    world_until(w, runs_on(standby), 3 * KITH_SEC);
    cluster_free(w);

    begin();
    pool_disks_settings(w)->faults[home] = DISK_FAILS;
    world_until(w, runs_on(standby), 12 * KITH_SEC);
    cluster_free(w);
}

static void test_a_container_in_a_plain_pool_fails_over_as_fast(void **state)
{
    (void)state;
    w = cluster_new(3);
    struct service_spec spec = cluster_spec(w, "db", "a", 1, /* manual= */ false);

    for (unsigned k = 0; k < w->nodes_n; k++)
        pool_disks_settings(w)->pause_ms[k] = 100;
    world_apply(w, 0, &spec, 1);
    world_pass(w, 30 * KITH_SEC);
    home = world_host_of(w, "db");
    standby = cluster_index(w, cluster_volume(w, home, "aa")->pool.standbys);
    assert_int_equal(cluster_info(w, home, "aa")->fallback_n, 2);
    cluster_power_off(w, home);
    world_until(w, runs_on(standby), FAST_FAILOVER);
    cluster_free(w);
}

static void test_a_full_disk_gets_a_last_pass(void **state)
{
    (void)state;
    begin_with(3, 60000, 1000);
    pool_disks_settings(w)->is_full[home] = true;
    world_until(w, runs_on(standby), 15 * KITH_SEC);
    assert_int_equal(pool_disks_counts(w).failovers, 0);
    world_pass(w, KITH_SEC);
    assert_int_equal(count_incidents(), 0);
    cluster_free(w);
}

static void test_a_frozen_instance_is_not_healthy_although_its_port_is_open(void **state)
{
    (void)state;
    begin();
    struct service_spec spec = world_spec("store", 1, NULL);

    spec.data = DATA_KIND_PERSISTENT;
    spec.copies = cluster_spec(w, "store", "0", 1, /* manual= */ false).copies;
    world_apply(w, 0, &spec, 1);
    world_pass(w, 30 * KITH_SEC);
    unsigned host = world_host_of(w, "store"), other = (host + 1) % 3;

    world_crash(w, host);
    world_pass(w, 3500 * KITH_MS);
    assert_int_equal(world_healthy(w, other, "store"), 1);
    world_pass(w, 5 * KITH_SEC);
    assert_int_equal(world_healthy(w, other, "store"), 0);
    world_restart(w, host);
    world_until(w, world_healthy(w, other, "store"), RECOVERY);
    assert_int_equal(world_logged(w, "end store", 0), 0);
    cluster_free(w);
}

static void test_callers_beside_a_replaced_instance_are_placed_elsewhere(void **state)
{
    (void)state;
    begin();
    struct service_spec specs[] = {world_edges(w, "web", 3, "db?"), world_spec("other", 3, NULL)};

    world_apply(w, 0, specs, 2);
    world_pass(w, 10 * KITH_SEC);
    assert_true(world_running_on(w, home, "web") && world_running_on(w, home, "other"));
    world_crash(w, home);
    world_pass(w, 30 * KITH_SEC);
    assert_int_equal(world_running(w, "web"), 3);
    world_until(w, runs_on(standby), 10 * KITH_SEC);
    world_pass(w, 3 * KITH_SEC);
    assert_int_equal(world_running(w, "web") - world_running_on(w, home, "web"), 3);
    assert_int_equal(world_running(w, "other"), 3);
    cluster_free(w);
}

/* ---- incidents ---- */

static bool manage(unsigned node, struct manage_data request)
{
    request.name = bytes_str("aa");
    return world_question(w, node, WIRE_MANAGE_DATA, &request) != NULL;
}

static bool acknowledge(void)
{
    return manage(third, (struct manage_data){.action = DATA_ACTION_ACKNOWLEDGE});
}

static int64_t read_wall_ms(void)
{
    struct turn t = world_begin(&w->nodes[third]);

    world_finish(&w->nodes[third], &t);
    return t.wall_us / KITH_MS;
}

static void test_lost_writes_are_reported_until_they_are_acknowledged(void **state)
{
    (void)state;
    begin();
    int64_t off_ms = read_wall_ms();

    cluster_power_off(w, home);
    world_pass(w, SLOW_FAILOVER);
    assert_int_equal(count_incidents(), 1);
    struct incident_info loss = cluster_info(w, third, "aa")->lost_writes[0];

    assert_true(bytes_equal_str(loss.host, w->nodes[home].name));
    assert_in_range(off_ms - loss.from_ms, pool_disks_counts(w).lost_us / KITH_MS, 11000);
    assert_in_range(loss.until_ms - off_ms, 0, 5000);
    world_restart(w, home);
    world_pass(w, KITH_MIN);
    cluster_power_off(w, standby);
    world_pass(w, KITH_MIN);
    assert_int_equal(count_incidents(), 2);
    assert_true(acknowledge());
    world_restart(w, standby);
    world_pass(w, KITH_MIN);
    assert_int_equal(cluster_info(w, standby, "aa")->lost_writes_n, 0);
    cluster_free(w);
}

/* Another host is down meanwhile, so the home sends a final snapshot instead of moving the volume. */
static void shut_down_without_handover(void)
{
    cluster_power_off(w, third);
    world_pass(w, 2 * CLUSTER_DETECTION);
    world_shut_down(w, home);
    cluster_power_off(w, home);
}

static void test_writes_after_a_reboot_are_reported_even_if_the_clock_went_back(void **state)
{
    (void)state;
    for (kith_time ahead_us = 0; ahead_us <= KITH_HOUR; ahead_us += KITH_HOUR) {
        begin();
        struct node *n = &w->nodes[home];
        struct ulid id;

        assert_int_equal(ulid_next(&n->ulids, &id, read_wall_ms() * KITH_MS + ahead_us, &n->rng),
                         0);
        shut_down_without_handover();
        n->ulids = (struct ulid_source){0};
        pool_disks_settings(w)->failing[home] = POOL_TASK_BIT(POOL_TASK_SNAPSHOT);
        world_restart(w, home);
        world_until(w, runs_on(home), SLOW_FAILOVER);
        world_restart(w, third);
        world_pass(w, 5 * KITH_SEC);
        cluster_power_off(w, home);
        world_until(w, runs_on(standby), SLOW_FAILOVER);
        world_pass(w, KITH_SEC);
        assert_int_equal(pool_disks_counts(w).failovers, 1);
        assert_int_equal(count_incidents(), 1);
        cluster_free(w);
    }
}

/* Without a lease, a standby cannot tell a home that stayed off from one that returned in a partition. */
static void test_a_manual_promotion_after_a_shutdown_reports_possible_writes(void **state)
{
    (void)state;
    for (int has_returned = 1; has_returned >= 0; has_returned--) {
        begin_with(2, CLUSTER_MAX_LOSS / KITH_MS, 0);
        third = standby; /* the host that is asked */
        world_shut_down(w, home);
        cluster_power_off(w, home);
        if (has_returned) {
            cluster_isolate(w, home);
            world_restart(w, home);
            world_until(w, runs_on(home), KITH_MIN);
            world_pass(w, 5 * KITH_SEC);
            cluster_power_off(w, home);
        }
        world_pass(w, 2 * CLUSTER_DETECTION);
        assert_non_null(
            world_question(w, standby, WIRE_RESET_VOTERS, &(struct reset_voters){.force = true}));
        cluster_ask(w, standby, VOLUME_ACTION_PROMOTE, "aa", "");
        world_until(w, runs_on(standby), SLOW_FAILOVER);
        world_pass(w, KITH_SEC);
        assert_int_equal(pool_disks_counts(w).failovers, has_returned);
        assert_int_equal(count_incidents(), 1);
        cluster_heal(w);
        world_restart(w, home);
        world_pass(w, KITH_MIN);
        assert_int_equal(cluster_info(w, third, "aa")->retained_on_n, has_returned);
        assert_int_equal(count_incidents(), has_returned);
        cluster_free(w);
    }
}

static unsigned count_rows_after_sweep(void)
{
    struct node *n = &w->nodes[third];
    struct turn t = world_begin(n), later = t;
    unsigned count = 0;

    later.wall_us += 48 * KITH_HOUR;
    incidents_sweep(&n->control->context.catalog, &later);
    for (const struct row *row = state_first(n->state, TABLE_ID_ALERT, bytes_str("lost")); row;
         row = state_next(n->state, row, bytes_str("lost")))
        count++;
    world_finish(n, &t);
    return count;
}

static void test_only_the_rows_of_closed_incidents_are_deleted(void **state)
{
    (void)state;
    begin();
    for (int k = 0; k < 2; k++) {
        unsigned host = world_host_of(w, "db");

        cluster_power_off(w, host);
        world_pass(w, 15 * KITH_SEC);
        world_restart(w, host);
        world_pass(w, KITH_MIN);
    }
    assert_int_equal(count_rows_after_sweep(), 2);
    assert_true(acknowledge());
    /* The volume's table still has the last failover, which needs its record and its closure. */
    assert_int_equal(count_rows_after_sweep(), 2);
    world_pass(w, KITH_MIN);
    assert_int_equal(count_incidents(), 0);
    cluster_free(w);
}

/* ---- the forced thaw ---- */

#define HOST(k) (1u << (k))

/* `named` is a set of HOST(). */
static bool thaw(unsigned via, unsigned named, bool force)
{
    struct bytes hosts[WORLD_NODES_MAX];
    struct manage_data request = {.action = DATA_ACTION_THAW, .hosts = hosts, .force = force};

    for (unsigned k = 0; k < w->nodes_n; k++) {
        if (named & HOST(k))
            hosts[request.hosts_n++] = bytes_str(w->nodes[k].name);
    }
    return manage(via, request);
}

static struct service_spec in_stack(struct service_spec spec, const char *service)
{
    spec.stack = (struct stack_member){.name = bytes_str("shop"), .service = bytes_str(service)};
    return spec;
}

static void store_files_and_image(unsigned host, struct bytes files, struct bytes image)
{
    struct context *c = &w->nodes[host].control->context;
    struct turn t = world_begin(&w->nodes[host]);

    stored_rows_write(c, &t, files, &(struct stored_row){.bytes = 1});
    image_rows_write(c, &t,
                     &(struct image_inventory){.images = &(struct image_row){.reference = image},
                                               .images_n = 1});
    world_finish(&w->nodes[host], &t);
}

/* The other hosts have enough copies for a failover. */
static void test_only_a_home_that_can_thaw_fetches_the_files_and_images_of_its_stack(void **state)
{
    (void)state;
    for (int is_manual = 0; is_manual < 2; is_manual++) {
        w = cluster_new(4);
        struct bytes files = bytes_str(arena_printf(&w->kept, "%064d", 1));
        struct service_spec specs[] = {
            in_stack(cluster_spec(w, "shop-db", "a", 1, is_manual), "db"),
            in_stack(cluster_spec(w, "shop-web", "", 0, /* manual= */ false), "web")};
        struct bundle bundles[2] = {0};
        struct deployment deployment = {
            .stack = bytes_str("shop"), .bundles = bundles, .bundles_n = 2};
        struct apply request = {.specs = specs, .specs_n = 2, .deployment = &deployment};

        specs[1].container.digest = bytes_str(arena_printf(&w->kept, "sha256:%064d", 2));
        specs[1].container.mounts = &(struct mount_spec){
            .kind = MOUNT_KIND_CONTENT, .target = bytes_str("/a"), .content = files};
        specs[1].container.mounts_n = 1;
        specs[1].count = 0;
        assert_non_null(world_question(w, 0, WIRE_APPLY, &request));
        world_pass(w, 30 * KITH_SEC);
        home = world_host_of(w, "shop-db");
        for (unsigned k = 0; k < w->nodes_n; k++) {
            if (k != home)
                store_files_and_image(k, files,
                                      bytes_str(arena_printf(&w->kept, "image@sha256:%064d", 2)));
        }
        world_change(w, 0, COMMAND_KIND_SCALE, "shop-web", 1, /* cascade= */ false);
        world_pass(w, 30 * KITH_SEC);
        assert_int_not_equal(world_host_of(w, "shop-web"), home);
        struct control *c = w->nodes[home].control;
        struct turn t = world_begin(&w->nodes[home]);

        /* This world has no image store that would respond to the first catalog. */
        image_copies_on_result(
            &c->storage.images, &c->context, &t,
            &(struct event_data_moved){.number = c->storage.images.catalog_task_id,
                                       .why = bytes_str("no store")});
        (void)image_copies_reconcile(&c->storage.images, &c->local_instances, &c->context, &t);
        struct stored_row row;

        assert_int_equal(stored_rows_read(&t, &w->nodes[home].id, files, &row), !is_manual);
        assert_int_equal(c->storage.images.prefetches != NULL, !is_manual);
        world_finish(&w->nodes[home], &t);
        cluster_free(w);
    }
}

static void test_a_thaw_needs_force_and_all_missing_hosts(void **state)
{
    (void)state;
    begin();
    assert_false(thaw(home, ~HOST(home), /* force= */ true));
    assert_true(world_refused(w, "needs no thaw"));
    cluster_power_off(w, standby);
    cluster_power_off(w, third);
    world_pass(w, 20 * KITH_SEC);
    assert_false(thaw(home, ~HOST(home), /* force= */ false));
    assert_false(thaw(home, HOST(standby), /* force= */ true));
    assert_true(world_refused(w, "Make sure that they are off"));
    assert_false(thaw(home, ~0u, /* force= */ true));
    assert_true(world_refused(w, "is up"));
    world_pass(w, 20 * KITH_SEC);
    assert_int_equal(world_running(w, "db"), 0);
    cluster_free(w);
}

static void test_a_thaw_lasts_through_a_reboot_and_ends_with_the_majority(void **state)
{
    (void)state;
    begin_with(5, 60000, 0);
    for (unsigned k = 0; k < 5; k++) {
        if (k != home && k != third)
            cluster_power_off(w, k);
    }
    world_pass(w, 20 * KITH_SEC);
    assert_true(thaw(third, ~(HOST(home) | HOST(third)), /* force= */ true));
    world_until(w, runs_on(home), 2 * KITH_SEC);
    size_t mark = world_log_end(w);

    world_pass(w, 5 * KITH_MIN);
    assert_int_equal(world_logged(w, "freeze db", mark), 0);
    cluster_power_off(w, home);
    world_restart(w, home);
    world_until(w, runs_on(home), 2 * KITH_MIN);
    for (unsigned k = 0; k < 5; k++) {
        if (!w->nodes[k].up)
            world_restart(w, k);
    }
    world_pass(w, KITH_MIN);
    assert_true(runs_on(home));
    assert_int_equal(count_incidents() + cluster_info(w, third, "aa")->problem.len, 0);
    isolate_all();
    world_pass(w, 6 * KITH_SEC);
    assert_int_equal(world_running(w, "db"), 0);
    cluster_free(w);
}

static void test_a_thawed_side_that_was_replaced_stops_and_retains_its_writes(void **state)
{
    (void)state;
    begin();
    pool_disks_settings(w)->allows_two_writers = true;
    cluster_isolate(w, home);
    world_pass(w, 20 * KITH_SEC);
    assert_true(acknowledge() && thaw(home, ~HOST(home), /* force= */ true));
    world_pass(w, 5 * KITH_MIN);
    assert_int_equal(world_running(w, "db"), 2);
    int64_t healed_ms = read_wall_ms();

    cluster_heal(w);
    world_until(w, runs_on(standby), 2 * KITH_SEC);
    world_pass(w, KITH_MIN);
    assert_int_equal(count_incidents(), 1);
    const struct volume_info *info = cluster_info(w, third, "aa");

    assert_int_equal(info->retained_on_n, 1);
    assert_true(info->lost_writes[0].from_ms < healed_ms - 320000 &&
                info->lost_writes[0].until_ms > healed_ms);
    assert_true(acknowledge());
    assert_int_equal(count_incidents(), 0);
    cluster_free(w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_short_faults_cause_no_failover),
        cmocka_unit_test(test_a_restart_during_a_disk_stall_loses_nothing),
        cmocka_unit_test(test_the_wait_runs_once_although_the_symptom_changes),
        cmocka_unit_test(test_frozen_time_does_not_count_against_max_loss),
        cmocka_unit_test(test_a_silent_host_or_a_failed_disk_is_not_waited_for),
        cmocka_unit_test(test_a_container_in_a_plain_pool_fails_over_as_fast),
        cmocka_unit_test(test_a_full_disk_gets_a_last_pass),
        cmocka_unit_test(test_a_frozen_instance_is_not_healthy_although_its_port_is_open),
        cmocka_unit_test(test_callers_beside_a_replaced_instance_are_placed_elsewhere),
        cmocka_unit_test(test_lost_writes_are_reported_until_they_are_acknowledged),
        cmocka_unit_test(test_writes_after_a_reboot_are_reported_even_if_the_clock_went_back),
        cmocka_unit_test(test_a_manual_promotion_after_a_shutdown_reports_possible_writes),
        cmocka_unit_test(test_only_the_rows_of_closed_incidents_are_deleted),
        cmocka_unit_test(test_only_a_home_that_can_thaw_fetches_the_files_and_images_of_its_stack),
        cmocka_unit_test(test_a_thaw_needs_force_and_all_missing_hosts),
        cmocka_unit_test(test_a_thaw_lasts_through_a_reboot_and_ends_with_the_majority),
        cmocka_unit_test(test_a_thawed_side_that_was_replaced_stops_and_retains_its_writes),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
