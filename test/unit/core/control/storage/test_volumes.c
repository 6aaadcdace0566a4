#include "core/control/host/host.h"
#include "core/control/network/attachment.h"
#include "core/control/storage/stored_rows.h"
#include "core/control/storage/volume_move.h"
#include "lib/base/rng.h"
#include "volume_disks.h"
#include "world.h"

#include "test.h"

#include <stdlib.h>
#include <string.h>

#define HOSTS 3
#define SEEDS 20 /* KITH_SEEDS overrides it */

/* `names`: one letter for each volume. */
static struct service_spec mounting(struct world *w, const char *service, uint32_t count,
                                    const char *names)
{
    struct service_spec spec = world_spec(service, count, NULL);
    struct mount_spec *mounts = arena_array(&w->kept, strlen(names), sizeof(*mounts));

    spec.container = (struct container_spec){
        .image = bytes_str("image"), .mounts = mounts, .mounts_n = (uint32_t)strlen(names)};
    spec.env_n = spec.ports_n = 0;
    spec.argv_n = 1;
    spec.check = (struct check_spec){.kind = CHECK_KIND_NONE};
    for (uint32_t k = 0; names[k]; k++)
        mounts[k] = (struct mount_spec){
            .kind = MOUNT_KIND_VOLUME,
            .target = bytes_str(arena_printf(&w->kept, "/%c", names[k])),
            .volume = bytes_str(arena_printf(&w->kept, "%c%c", names[k], names[k]))};
    return spec;
}

static const struct volume *volume(struct world *w, unsigned node, const char *name)
{
    return volumes_find(&w->nodes[node].control->context.catalog.volumes, bytes_str(name));
}

static bool is_in(struct world *w, unsigned node, const char *name, enum volume_state state)
{
    return volume(w, node, name) && volume(w, node, name)->state == state;
}

/* Two replicas share aa, db has bb, and the worker ties the two. */
static void apply_group(struct world *w, unsigned node)
{
    struct service_spec specs[] = {mounting(w, "web", 2, "a"), mounting(w, "db", 1, "b"),
                                   mounting(w, "worker", 1, "ab")};

    world_apply(w, node, specs, 3);
}

static bool runs_on(struct world *w, unsigned host)
{
    return world_running_on(w, host, "web") == 2 && world_running_on(w, host, "db") == 1 &&
           world_running_on(w, host, "worker") == 1 &&
           world_running(w, "web") + world_running(w, "db") + world_running(w, "worker") == 4 &&
           is_in(w, host, "aa", VOLUME_STATE_READY);
}

static struct world *with_group(unsigned *ret_home)
{
    struct world *w = world_new(HOSTS);

    apply_group(w, 0);
    assert_true(world_done(w));
    world_until(w, world_running(w, "db") && runs_on(w, world_host_of(w, "db")), 20 * KITH_SEC);
    world_pass(w, 15 * KITH_SEC);
    *ret_home = world_host_of(w, "db");
    return w;
}

static void finish(struct world *w)
{
    if (strstr(buf_cstr(&w->log), "WRONG"))
        world_complain(w, "no rule of volumes is broken");
    assert_null(strstr(buf_cstr(&w->log), "WRONG"));
    world_free(w);
}

static bool change(struct world *w, unsigned node, enum volume_action action, const char *name,
                   const char *host)
{
    return world_question(w, node, WIRE_CHANGE_VOLUME,
                          &(struct change_volume){
                              .action = action, .name = bytes_str(name), .host = bytes_str(host)});
}

static bool has_note(struct world *w, unsigned node, const char *part)
{
    return strstr(arena_str(&w->kept, volume(w, node, "aa")->note), part);
}

static void test_a_running_service_follows_a_new_mount(void **state)
{
    (void)state;
    static const enum update_order orders[] = {UPDATE_ORDER_DEFAULT, UPDATE_ORDER_STOP_FIRST};

    for (size_t k = 0; k < 2; k++) {
        unsigned home;
        struct world *w = with_group(&home);
        struct service_spec before = mounting(w, "cron", 1, ""),
                            after = mounting(w, "cron", 1, "a");

        before.ports = after.ports = &(struct port_spec){.name = bytes_str("http")};
        before.ports_n = after.ports_n = 1;
        after.order = orders[k];
        world_apply(w, 0, &before, 1);
        world_pass(w, 20 * KITH_SEC);
        assert_int_not_equal(world_host_of(w, "cron"), home);
        world_apply(w, 0, &after, 1);
        world_until(w, world_running_on(w, home, "cron") == 1, 30 * KITH_SEC);
        assert_int_equal(world_running(w, "cron"), orders[k] == UPDATE_ORDER_DEFAULT ? 2 : 1);
        world_until(w, world_running(w, "cron") == 1, 30 * KITH_SEC);
        finish(w);
    }
}

static void test_a_group_moves_together_and_leaves_no_copy(void **state)
{
    (void)state;
    unsigned home;
    struct world *w = with_group(&home);

    for (unsigned k = 1; k <= 2 * HOSTS; k++) {
        unsigned to = (home + k) % HOSTS;

        assert_true(change(w, k % 2, VOLUME_ACTION_MOVE, k % 2 ? "aa" : "bb", w->nodes[to].name));
        world_until(w, runs_on(w, to), 20 * KITH_SEC);
        world_pass(w, 15 * KITH_SEC);
        assert_int_equal(volume_disks_copies(w), 2);
    }
    finish(w);
}

static void test_nothing_stops_for_a_host_that_cannot_start_it(void **state)
{
    (void)state;
    unsigned home;
    struct world *w = with_group(&home);
    struct node *to = &w->nodes[(home + 1) % HOSTS];
    size_t before = world_log_end(w);

    to->fails_probes = true;
    assert_true(change(w, home, VOLUME_ACTION_MOVE, "aa", to->name));
    world_pass(w, 30 * KITH_SEC);
    assert_true(runs_on(w, home) && has_note(w, home, "was cancelled"));
    assert_int_equal(world_logged(w, "end db", before), 0);
    finish(w);
}

static void test_a_group_that_does_not_come_up_moves_back(void **state)
{
    (void)state;
    unsigned home;
    struct world *w = with_group(&home);
    struct node *to = &w->nodes[(home + 1) % HOSTS];

    to->breaks = "worker";
    assert_true(change(w, home, VOLUME_ACTION_MOVE, "aa", to->name));
    world_until(w, world_running_on(w, to->index, "db"), 20 * KITH_SEC);
    world_until(w, runs_on(w, home), 60 * KITH_SEC);
    assert_true(has_note(w, home, "worker did not become healthy"));
    finish(w);
}

static void test_the_services_resume_when_the_target_dies(void **state)
{
    (void)state;
    for (enum volume_state when = VOLUME_STATE_COPYING; when <= VOLUME_STATE_STOPPED; when++) {
        unsigned home;
        struct world *w = with_group(&home);
        unsigned to = (home + 1) % HOSTS;

        assert_true(change(w, home, VOLUME_ACTION_MOVE, "aa", w->nodes[to].name));
        world_until(w, is_in(w, home, "aa", when), 20 * KITH_SEC);
        world_power_off(w, to);
        world_until(w, runs_on(w, home), 20 * KITH_SEC);
        world_restart(w, to);
        world_pass(w, 30 * KITH_SEC);
        assert_int_equal(volume_disks_copies(w), 2);
        finish(w);
    }
}

static void test_a_drain_takes_the_volumes_along(void **state)
{
    (void)state;
    unsigned home;
    struct world *w = with_group(&home);

    assert_true(change(w, home, VOLUME_ACTION_CREATE, "unused", w->nodes[home].name));
    assert_non_null(world_question(
        w, home, WIRE_CHANGE,
        &(struct change){.kind = COMMAND_KIND_DRAIN, .node = bytes_str(w->nodes[home].name)}));
    world_pass(w, 60 * KITH_SEC);
    assert_int_not_equal(world_host_of(w, "db"), home);
    assert_true(runs_on(w, world_host_of(w, "db")));
    assert_false(ulid_equal(&volume(w, home, "unused")->home, &w->nodes[home].id));
    assert_int_equal(volume_disks_copies(w), 3);
    finish(w);
}

static void test_a_drain_leaves_what_writes_to_a_host_path(void **state)
{
    (void)state;
    for (uint32_t mounts_n = 1; mounts_n <= 2; mounts_n++) {
        struct world *w = world_new(HOSTS);
        struct service_spec spec = mounting(w, "db", 1, "a");
        const struct mount_spec mounts[] = {
            {.kind = MOUNT_KIND_HOST, .target = bytes_str("/rows"), .host = bytes_str("/srv/rows")},
            spec.container.mounts[0]};

        spec.data = DATA_KIND_PERSISTENT;
        spec.container.mounts = mounts;
        spec.container.mounts_n = mounts_n;
        world_apply(w, 0, &spec, 1);
        world_until(w, world_running(w, "db"), 20 * KITH_SEC);
        unsigned home = world_host_of(w, "db");
        const struct changed *answer = world_question(
            w, home, WIRE_CHANGE,
            &(struct change){.kind = COMMAND_KIND_DRAIN, .node = bytes_str(w->nodes[home].name)});

        assert_non_null(
            strstr(arena_str(&w->kept, answer->text), "db stays, because it writes to /srv/rows"));
        world_pass(w, 2 * KITH_MIN);
        assert_int_equal(world_running_on(w, home, "db"), 1);
        finish(w);
    }
}

static void test_services_wait_for_a_lost_home_until_told_otherwise(void **state)
{
    (void)state;
    unsigned home;
    struct world *w = with_group(&home);
    unsigned other = (home + 1) % HOSTS;

    assert_false(change(w, other, VOLUME_ACTION_REPLACE, "aa", ""));
    assert_true(world_refused(w, "which is up"));
    world_power_off(w, home);
    world_pass(w, 30 * KITH_MIN);
    assert_int_equal(world_running(w, "db") + world_running(w, "web"), 0);
    assert_false(change(w, other, VOLUME_ACTION_MOVE, "aa", ""));
    assert_true(world_refused(w, "--empty"));
    assert_true(change(w, other, VOLUME_ACTION_REPLACE, "aa", w->nodes[other].name));
    world_until(w, runs_on(w, other), 30 * KITH_SEC);
    world_restart(w, home);
    world_pass(w, 60 * KITH_SEC);
    assert_true(runs_on(w, other));
    assert_int_equal(volume_disks_copies(w), 4);
    finish(w);
}

static void test_a_returning_home_does_not_start_on_replaced_volumes(void **state)
{
    (void)state;
    unsigned home;
    struct world *w = with_group(&home);
    unsigned other = (home + 1) % HOSTS;

    w->repairs = true;
    world_power_off(w, home);
    world_pass(w, KITH_MIN);
    assert_true(change(w, other, VOLUME_ACTION_REPLACE, "aa", w->nodes[other].name));
    world_until(w, runs_on(w, other), 30 * KITH_SEC);
    size_t before = world_log_end(w);

    world_restart(w, home);
    world_pass(w, HOST_CATCH_UP_TIMEOUT - KITH_SEC);
    world_repair(w);
    world_pass(w, KITH_MIN);
    assert_int_equal(
        world_logged(w, arena_printf(&w->kept, "start db 0@%s", w->nodes[home].name), before), 0);
    assert_true(runs_on(w, other));
    finish(w);
}

/* How long its database takes to start after a reboot. `repair_us`: when the missed rows arrive. */
static kith_time start_after_reboot(unsigned hosts, kith_time repair_us)
{
    struct world *w = world_new(hosts);
    struct service_spec spec = mounting(w, "db", 1, "b");

    world_apply(w, 0, &spec, 1);
    world_until(w, world_running(w, "db"), 20 * KITH_SEC);
    world_pass(w, 15 * KITH_SEC);
    unsigned home = world_host_of(w, "db");

    w->repairs = true;
    world_power_off(w, home);
    world_restart(w, home);
    kith_time rebooted_us = w->now_us;

    if (repair_us != KITH_NEVER) {
        world_pass(w, repair_us);
        world_repair(w);
    }
    world_until(w, world_running(w, "db"), KITH_MIN);
    kith_time took_us = w->now_us - rebooted_us;

    world_free(w);
    return took_us;
}

static void test_a_rebooted_home_waits_only_as_long_as_needed(void **state)
{
    (void)state;
    kith_time slack_us = 100 * KITH_MS, late_us = 4 * KITH_SEC;

    assert_in_range(start_after_reboot(HOSTS, KITH_MS), HOST_RESTART_DELAY,
                    HOST_RESTART_DELAY + slack_us);
    assert_in_range(start_after_reboot(HOSTS, late_us), late_us, late_us + slack_us);
    assert_in_range(start_after_reboot(HOSTS, KITH_NEVER), HOST_CATCH_UP_TIMEOUT,
                    HOST_CATCH_UP_TIMEOUT + slack_us);
    assert_in_range(start_after_reboot(1, KITH_NEVER), HOST_RESTART_DELAY,
                    HOST_RESTART_DELAY + slack_us);
}

static void test_a_new_replica_waits_for_a_lost_home(void **state)
{
    (void)state;
    unsigned home;
    struct world *w = with_group(&home);

    world_power_off(w, home);
    world_pass(w, KITH_MIN);
    world_change(w, (home + 1) % HOSTS, COMMAND_KIND_SCALE, "web", 3, false);
    world_pass(w, KITH_MIN);
    assert_int_equal(world_running(w, "web"), 0);
    world_restart(w, home);
    world_until(w, world_running_on(w, home, "web") == 3, KITH_MIN);
    world_free(w);
}

static void test_a_home_needs_no_majority_and_a_change_does(void **state)
{
    (void)state;
    unsigned home;
    struct world *w = with_group(&home);

    world_isolate(w, home);
    world_change(w, home, COMMAND_KIND_RESTART, "db", 0, false);
    world_pass(w, 2 * KITH_MIN);
    assert_true(runs_on(w, home));
    assert_false(change(w, home, VOLUME_ACTION_CREATE, "cc", ""));
    assert_true(world_refused(w, "majority"));
    finish(w);
}

static void test_only_an_unmounted_volume_is_removed(void **state)
{
    (void)state;
    unsigned home;
    struct world *w = with_group(&home);

    world_change(w, 0, COMMAND_KIND_RM, "worker", 0, false);
    world_change(w, 0, COMMAND_KIND_STOP, "db", 0, false);
    assert_false(change(w, 0, VOLUME_ACTION_REMOVE, "bb", ""));
    assert_true(world_refused(w, "the service db mounts"));
    world_change(w, 0, COMMAND_KIND_RM, "db", 0, false);
    assert_true(change(w, 0, VOLUME_ACTION_REMOVE, "bb", ""));
    world_pass(w, 20 * KITH_SEC);
    assert_int_equal(volume_disks_copies(w), 1);
    assert_int_equal(w->nodes[0].control->context.catalog.volumes.count, 1);
    assert_false(change(w, 0, VOLUME_ACTION_REMOVE, "bb", ""));
    finish(w);
}

static void test_a_service_cannot_mount_volumes_of_two_hosts(void **state)
{
    (void)state;
    struct world *w = world_new(HOSTS);

    assert_true(change(w, 0, VOLUME_ACTION_CREATE, "aa", w->nodes[1].name));
    assert_true(change(w, 0, VOLUME_ACTION_CREATE, "bb", w->nodes[2].name));
    apply_group(w, 0);
    assert_true(world_refused(w, "bring them to one host"));
    finish(w);
}

static void test_a_volume_goes_only_to_a_host_that_can_take_it(void **state)
{
    (void)state;
    struct world *w = world_new(HOSTS);
    struct service_spec db = mounting(w, "db", 1, "a");

    assert_false(change(w, 0, VOLUME_ACTION_CREATE, "aa", "nowhere"));
    assert_true(world_refused(w, "there is no host \"nowhere\""));
    world_power_off(w, 2);
    world_pass(w, 20 * KITH_SEC);
    assert_false(change(w, 0, VOLUME_ACTION_CREATE, "aa", w->nodes[2].name));
    assert_true(world_refused(w, "c is down"));
    assert_null(volume(w, 0, "aa"));

    db.resources.memory_bytes = w->nodes[0].capacity.memory_bytes / 2;
    w->nodes[2].capacity.memory_bytes /= 4;
    world_restart(w, 2);
    assert_true(change(w, 0, VOLUME_ACTION_CREATE, "aa", w->nodes[0].name));
    world_apply(w, 0, &db, 1);
    world_until(w, world_running_on(w, 0, "db"), KITH_MIN);
    assert_false(change(w, 0, VOLUME_ACTION_MOVE, "aa", w->nodes[2].name));
    assert_true(world_refused(w, "c cannot run db"));
    assert_true(world_running_on(w, 0, "db") && is_in(w, 0, "aa", VOLUME_STATE_READY));
    finish(w);
}

static bool sync_files(struct world *w, unsigned node, const char *name)
{
    return world_question(
        w, node, WIRE_CHANGE_VOLUME,
        &(struct change_volume){.action = VOLUME_ACTION_SYNC,
                                .name = bytes_str(name),
                                .seed = bytes_str(arena_printf(&w->kept, "%064d", 1))});
}

/* No host has the files in this world, so the sync stays pending for a while, and then fails. */
static void test_a_sync_excludes_other_changes_until_it_has_failed(void **state)
{
    (void)state;
    unsigned home;
    struct world *w = with_group(&home);
    unsigned other = (home + 1) % HOSTS;

    assert_true(sync_files(w, other, "aa"));
    assert_true(!sync_files(w, other, "aa") && world_refused(w, "is being synced"));
    assert_false(change(w, other, VOLUME_ACTION_MOVE, "bb", w->nodes[other].name));
    assert_true(world_refused(w, "aa is being synced"));
    world_until(w, !volume(w, other, "aa")->incoming.len, 5 * KITH_MIN);
    assert_true(volume(w, other, "aa")->note.len && runs_on(w, home));
    world_power_off(w, home);
    world_pass(w, 20 * KITH_SEC);
    assert_true(!sync_files(w, other, "aa") && world_refused(w, "which is down"));
    finish(w);
}

static void test_a_volume_stays_while_a_previous_version_runs_with_it(void **state)
{
    (void)state;
    struct world *w = world_new(1);
    struct service_spec before = mounting(w, "db", 1, "a"), after = mounting(w, "db", 1, "");

    before.stop.grace_ms = after.stop.grace_ms = 60000;
    world_trait(w, "db", TRAIT_DEAF);
    world_apply(w, 0, &before, 1);
    world_pass(w, 20 * KITH_SEC);
    world_apply(w, 0, &after, 1);
    assert_false(change(w, 0, VOLUME_ACTION_REMOVE, "aa", ""));
    assert_true(world_refused(w, "a previous version of db still runs"));
    world_pass(w, 2 * KITH_MIN);
    assert_true(change(w, 0, VOLUME_ACTION_REMOVE, "aa", ""));
    finish(w);
}

static void test_a_move_to_a_host_that_shuts_down_stops_nothing(void **state)
{
    (void)state;
    unsigned home;
    struct world *w = with_group(&home);
    unsigned to = (home + 1) % HOSTS;
    size_t before = world_log_end(w);

    assert_true(change(w, home, VOLUME_ACTION_MOVE, "aa", w->nodes[to].name));
    world_shut_down(w, to);
    world_pass(w, 2 * KITH_MIN);
    assert_true(runs_on(w, home) && has_note(w, home, "was cancelled"));
    assert_int_equal(world_logged(w, "end db", before), 0);
    finish(w);
}

static void test_changes_that_an_older_host_would_ignore_are_refused(void **state)
{
    (void)state;
    struct world *w = world_new(HOSTS);

    assert_true(change(w, 0, VOLUME_ACTION_CREATE, "aa", w->nodes[0].name));
    world_downgrade(w, 2, FEATURE_DURABILITY - 1);
    assert_false(change(w, 0, VOLUME_ACTION_VERIFY, "aa", ""));
    assert_true(world_refused(w, "cannot verify copies"));
    world_downgrade(w, 2, FEATURE_STORAGE - 1);
    assert_false(change(w, 0, VOLUME_ACTION_CREATE, "bb", ""));
    assert_true(world_refused(w, "a version without volumes") && !volume(w, 0, "bb"));
    finish(w);
}

/* ---- whatever happens ---- */

static void heal(struct world *w)
{
    for (unsigned a = 0; a < HOSTS; a++) {
        for (unsigned b = a + 1; b < HOSTS; b++) {
            if (w->nodes[a].cut_from[b])
                world_heal(w, a, b);
        }
    }
    world_pass(w, 5 * LATENCY);
    for (unsigned k = 0; k < HOSTS; k++) {
        if (w->nodes[k].up)
            world_revive(w, k);
    }
}

static void disturb(struct world *w, struct rng *rng)
{
    struct node *n = &w->nodes[rng_below(rng, HOSTS)];
    struct buf out = {0};

    if (!n->up) {
        world_restart(w, n->index);
        return;
    }
    switch (rng_below(rng, 10)) {
    case 0:
        world_kill(w, n->index);
        break;
    case 1:
        world_crash(w, n->index);
        break;
    case 2:
        heal(w);
        if (w->nodes[n->index ? 0 : 1].up) /* it gives the verdict */
            world_isolate(w, n->index);
        break;
    case 3:
    case 4:
        heal(w);
        break;
    case 5:
        w->no_room = rng_below(rng, 3) == 0;
        break;
    default:
        change_volume_encode(
            &out, &(struct change_volume){.action = VOLUME_ACTION_MOVE,
                                          .name = bytes_str("aa"),
                                          .host = bytes_str(w->nodes[rng_below(rng, HOSTS)].name)});
        world_request(w, n->index, WIRE_CHANGE_VOLUME, buf_bytes(&out));
    }
    buf_deinit(&out);
}

static void run_seed(uint64_t seed)
{
    struct world *w = world_new(HOSTS);
    struct rng rng;

    rng_seed(&rng, seed);
    world_pass(w, KITH_SEC);
    apply_group(w, 0);
    world_pass(w, (kith_time)rng_below(&rng, 8 * LATENCY));
    for (unsigned k = 0; k < 40; k++) {
        disturb(w, &rng);
        world_pass(w,
                   (kith_time)rng_below(&rng, rng_below(&rng, 3) ? 700 * KITH_MS : 12 * KITH_SEC));
    }
    w->no_room = false;
    for (unsigned k = 0; k < HOSTS; k++) {
        if (!w->nodes[k].up)
            world_restart(w, k);
    }
    heal(w);
    world_pass(w, 2 * KITH_MIN);
    bool recovered =
        world_running(w, "db") && runs_on(w, world_host_of(w, "db")) && volume_disks_copies(w) == 2;

    if (!recovered || strstr(buf_cstr(&w->log), "WRONG")) {
        world_complain(w, "the group runs on its only copy");
        fail_msg("seed %llu", (unsigned long long)seed);
    }
    finish(w);
}

static void test_a_volume_never_has_two_homes_or_loses_a_write(void **state)
{
    (void)state;
    const char *seeds = getenv("KITH_SEEDS"), *from = getenv("KITH_SEED");
    uint64_t first = from ? strtoull(from, NULL, 10) : 1;

    for (uint64_t k = 0; k < (seeds ? strtoull(seeds, NULL, 10) : SEEDS); k++)
        run_seed(first + k);
}

static void test_the_sweep_keeps_the_files_that_a_version_ships(void **state)
{
    (void)state;
    struct world *w = world_new(1);
    struct context *c = &w->nodes[0].control->context;
    struct bytes used = bytes_str(arena_printf(&w->kept, "%064d", 1));
    struct bytes unused = bytes_str(arena_printf(&w->kept, "%064d", 2));
    struct service_spec spec = mounting(w, "web", 1, "");
    struct turn t = world_begin(&w->nodes[0]);
    struct stored_row row = {.bytes = 1};

    stored_rows_write(c, &t, used, &row);
    stored_rows_write(c, &t, unused, &row);
    world_finish(&w->nodes[0], &t);
    spec.container.mounts = &(struct mount_spec){
        .kind = MOUNT_KIND_CONTENT, .target = bytes_str("/a"), .content = used};
    spec.container.mounts_n = 1;
    world_apply(w, 0, &spec, 1);
    assert_true(world_done(w));
    world_pass(w, BLOBS_KEEP + 3 * BLOBS_GC_INTERVAL);
    t = world_begin(&w->nodes[0]);
    assert_false(stored_rows_read(&t, &c->self, unused, &row));
    assert_true(stored_rows_read(&t, &c->self, used, &row));
    world_finish(&w->nodes[0], &t);
    finish(w);
}

static const char *host_name_of(struct world *w, const char *service, uint32_t number)
{
    struct slot slot = slot_ordinal(number);
    const struct placement *p = catalog_placement(world_service(w, 0, service), &slot);

    return arena_str(&w->kept, attachment_hostname(&p->row.instance, &w->kept));
}

static void test_host_names_survive_a_move(void **state)
{
    (void)state;
    struct world *w = world_new(HOSTS);
    struct service_spec specs[] = {mounting(w, "new", 2, "a"), mounting(w, "old", 1, "a"),
                                   mounting(w, "slot", 1, "a")};
    const char *services[] = {"new", "old", "slot"}, *names[3];

    /* The others begin on the host's network, so their ids are random, like those of version 0.3.0. */
    specs[0].network.mode = NETWORK_MODE_NONE;
    specs[2].data = DATA_KIND_PERSISTENT;
    world_apply(w, 0, specs, 3);
    world_pass(w, 20 * KITH_SEC);
    for (unsigned k = 0; k < 3; k++) {
        names[k] = host_name_of(w, services[k], 0);
        specs[k].network.mode = NETWORK_MODE_NONE;
    }
    /* Restored data depends on every later version deriving the same name. */
    assert_string_equal(names[0], "jfcsvrxgv1kj");
    assert_string_not_equal(names[0], host_name_of(w, "new", 1));
    world_apply(w, 0, specs, 3);
    world_pass(w, 20 * KITH_SEC);
    unsigned to = (world_host_of(w, "new") + 1) % HOSTS;

    assert_true(change(w, 0, VOLUME_ACTION_MOVE, "aa", w->nodes[to].name));
    for (unsigned k = 0; k < 3; k++) {
        world_until(w, world_running_on(w, to, services[k]) == specs[k].count, KITH_MIN);
        assert_string_equal(host_name_of(w, services[k], 0), names[k]);
    }
    finish(w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_running_service_follows_a_new_mount),
        cmocka_unit_test(test_a_group_moves_together_and_leaves_no_copy),
        cmocka_unit_test(test_nothing_stops_for_a_host_that_cannot_start_it),
        cmocka_unit_test(test_a_group_that_does_not_come_up_moves_back),
        cmocka_unit_test(test_the_services_resume_when_the_target_dies),
        cmocka_unit_test(test_a_drain_takes_the_volumes_along),
        cmocka_unit_test(test_a_drain_leaves_what_writes_to_a_host_path),
        cmocka_unit_test(test_services_wait_for_a_lost_home_until_told_otherwise),
        cmocka_unit_test(test_a_returning_home_does_not_start_on_replaced_volumes),
        cmocka_unit_test(test_a_rebooted_home_waits_only_as_long_as_needed),
        cmocka_unit_test(test_a_new_replica_waits_for_a_lost_home),
        cmocka_unit_test(test_a_home_needs_no_majority_and_a_change_does),
        cmocka_unit_test(test_only_an_unmounted_volume_is_removed),
        cmocka_unit_test(test_a_service_cannot_mount_volumes_of_two_hosts),
        cmocka_unit_test(test_the_sweep_keeps_the_files_that_a_version_ships),
        cmocka_unit_test(test_a_volume_never_has_two_homes_or_loses_a_write),
        cmocka_unit_test(test_host_names_survive_a_move),
        cmocka_unit_test(test_a_volume_goes_only_to_a_host_that_can_take_it),
        cmocka_unit_test(test_a_sync_excludes_other_changes_until_it_has_failed),
        cmocka_unit_test(test_a_volume_stays_while_a_previous_version_runs_with_it),
        cmocka_unit_test(test_a_move_to_a_host_that_shuts_down_stops_nothing),
        cmocka_unit_test(test_changes_that_an_older_host_would_ignore_are_refused),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
