#include "copy_cluster.h"
#include "core/control/placement/data_risks.h"
#include "core/wire/gen/copy.h"
#include "lib/base/copy_limits.h"

#include "core/wire/task_flags.h"
#include "test.h"

#include <string.h>

struct story {
    struct world *w;
    struct pool_settings *disks;
    unsigned home, standby, third;
};

static struct story begin(uint32_t copies)
{
    struct story s = {.w = cluster_new(3)};
    struct service_spec spec = cluster_spec(s.w, "db", "a", copies, /* manual= */ false);

    world_apply(s.w, 0, &spec, 1);
    world_pass(s.w, 20 * KITH_SEC);
    s.disks = pool_disks_settings(s.w);
    s.home = world_host_of(s.w, "db");
    s.standby = cluster_index(s.w, cluster_volume(s.w, s.home, "aa")->pool.standbys);
    s.third = 3 - s.home - s.standby;
    return s;
}

static const struct volume_info *get_info(const struct story *s)
{
    return cluster_info(s->w, s->third, "aa");
}

static bool contains(const struct story *s, struct bytes text, const char *part)
{
    return strstr(arena_str(&s->w->kept, text), part) != NULL;
}

static void request(const struct story *s, enum volume_action action, const char *host)
{
    cluster_ask(s->w, s->third, action, "aa", host);
    world_until(s->w, s->w->reply_kind == WIRE_DONE, 20 * KITH_SEC);
}

static void test_a_damaged_copy_is_reported_and_replaced(void **state)
{
    (void)state;
    struct story s = begin(1);

    assert_true(get_info(&s)->copies[0].verified_ms > 0);
    s.disks->damaged[s.standby] = 1;
    request(&s, VOLUME_ACTION_VERIFY, "");
    world_until(s.w, contains(&s, get_info(&s)->problem, "is damaged"), KITH_SEC);
    world_until(s.w, !get_info(&s)->problem.len, 3 * KITH_SEC);
    assert_int_equal(s.disks->damaged[s.standby], 0);
    assert_int_equal(world_events(s.w, s.standby, "copy-repaired", "sound"), 1);
    size_t mark = world_log_end(s.w);

    world_pass(s.w, KITH_MIN);
    assert_false(world_logged(s.w, "pool verify", mark));
    cluster_free(s.w);
}

static void test_a_move_waits_for_a_sound_copy(void **state)
{
    (void)state;
    struct story s = begin(1);

    s.disks->damaged[s.standby] = 1;
    request(&s, VOLUME_ACTION_MOVE, s.w->nodes[s.standby].name);
    world_until(s.w, !world_running(s.w, "db"), 10 * KITH_SEC);
    assert_int_equal(s.disks->damaged[s.standby], 0);
    world_until(s.w, world_running_on(s.w, s.standby, "db"), 5 * KITH_SEC);
    cluster_free(s.w);
}

static void test_a_bad_disk_cancels_a_move_and_loses_its_role(void **state)
{
    (void)state;
    struct story s = begin(1);
    size_t mark = world_log_end(s.w);

    s.disks->damaged[s.standby] = 100;
    s.disks->failing[s.third] = POOL_TASK_BIT(POOL_TASK_VERIFY);
    request(&s, VOLUME_ACTION_MOVE, s.w->nodes[s.standby].name);
    world_pass(s.w, 30 * KITH_SEC);
    assert_true(contains(&s, get_info(&s)->note, "cancelled: its copy is damaged again"));
    assert_false(world_logged(s.w, "end db", mark));
    assert_int_equal(s.disks->damaged[s.standby], 98);
    assert_int_equal(get_info(&s)->copies_n, 2); /* the replacement is not verified yet */
    s.disks->failing[s.third] = 0;
    world_pass(s.w, 40 * KITH_SEC);
    assert_int_equal(get_info(&s)->copies_n, 1);
    assert_true(bytes_equal_str(get_info(&s)->copies[0].host, s.w->nodes[s.third].name));
    cluster_free(s.w);
}

static void test_only_an_operator_promotes_a_damaged_copy(void **state)
{
    (void)state;
    for (unsigned both = 0; both <= 1; both++) {
        struct story s = begin(2);

        s.disks->damaged[s.standby] = 100;
        s.disks->damaged[s.third] = 100 * both;
        request(&s, VOLUME_ACTION_VERIFY, "");
        world_pass(s.w, 5 * KITH_SEC);
        cluster_power_off(s.w, s.home);
        world_pass(s.w, 30 * KITH_SEC);
        assert_int_equal(world_running(s.w, "db"), !both);
        if (both) {
            assert_true(
                contains(&s, get_info(&s)->problem, "damaged; see `kith volume promote aa`"));
            request(&s, VOLUME_ACTION_PROMOTE, s.w->nodes[s.third].name);
        }
        world_until(s.w, world_running_on(s.w, s.third, "db"), 30 * KITH_SEC);
        cluster_free(s.w);
    }
}

static void test_a_full_pool_degrades_its_volumes(void **state)
{
    (void)state;
    struct story s = begin(1);
    const struct node *other = &s.w->nodes[s.third];
    struct pending full = {.kind = PENDING_EVENT, .event.kind = EVENT_DATA_MOVED};
    const struct volume_risk *risks;

    assert_false(get_info(&s)->pool_was_full);
    full.event.data_moved.number = TASK_FLAG(POOL_FULL);
    world_later(s.w, s.home, LATENCY, full);
    world_pass(s.w, KITH_SEC);
    assert_int_equal(world_events(s.w, s.home, "pool-full", "ran out of space"), 1);
    assert_true(get_info(&s)->pool_was_full);
    struct turn now = {.state = other->state, .wall_us = get_info(&s)->copies[0].time_ms * KITH_MS};

    assert_int_equal(
        data_risks_list_volumes(&risks, &other->control->context.catalog, &now, &s.w->kept), 1);
    assert_true(risks[0].degraded && contains(&s, risks[0].why, "ran out of space"));
    cluster_free(s.w);
}

static void test_an_unknown_set_is_reported_once_and_retained(void **state)
{
    (void)state;
    struct story s = begin(1);
    static const struct ulid unknown = {{1}};
    size_t mark = world_log_end(s.w);

    s.disks->stray_set = &unknown;
    world_crash(s.w, s.standby);
    world_restart(s.w, s.standby);
    world_pass(s.w, KITH_MIN);
    assert_int_equal(world_events(s.w, s.standby, "data-aside", "no volume uses"), 1);
    assert_false(world_logged(s.w, "pool drop", mark));
    cluster_free(s.w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_damaged_copy_is_reported_and_replaced),
        cmocka_unit_test(test_a_move_waits_for_a_sound_copy),
        cmocka_unit_test(test_a_bad_disk_cancels_a_move_and_loses_its_role),
        cmocka_unit_test(test_only_an_operator_promotes_a_damaged_copy),
        cmocka_unit_test(test_a_full_pool_degrades_its_volumes),
        cmocka_unit_test(test_an_unknown_set_is_reported_once_and_retained),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
