/* Who is evicted from a full disk, and who is named when a host runs out. */
#include "core/control/host/eviction.h"
#include "core/control/host/eviction_setting.h"
#include "core/wire/gen/heal.h"
#include "core/wire/gen/run.h"
#include "core/wire/oom_scores.h"
#include "world.h"

#include <string.h>

#include "test.h"

#define MIB (UINT64_C(1) << 20)
#define GIB (UINT64_C(1) << 30)

static struct {
    uint64_t bytes, recent_bytes; /* of each layer */
    unsigned measurements, discards;
    struct ranked_process rank;
} host;

static bool on_effect(struct node *n, const struct effect *e)
{
    struct pending result = {.kind = PENDING_EVENT, .event.kind = EVENT_DISK_MEASURED};

    host.discards += e->kind == EFFECT_DISCARD;
    if (e->kind == EFFECT_RANK_MEMORY && e->rank_memory.processes_n)
        host.rank = e->rank_memory.processes[0];
    if (e->kind != EFFECT_MEASURE_DISK)
        return false;
    if (e->measure_disk.scope == MEASURE_SCOPE_LAYER) {
        host.measurements++;
        result.event.disk_measured.bytes = host.bytes;
        result.event.disk_measured.recent_bytes = host.recent_bytes;
    }
    result.event.disk_measured.instance = e->measure_disk.id;
    result.event.disk_measured.scope = e->measure_disk.scope;
    world_later(n->world, n->index, KITH_MS, result);
    return true;
}

static struct world *begin(struct service_spec spec, bool evicts)
{
    struct world *w = world_new(1);

    memset(&host, 0, sizeof(host));
    w->on_effect = on_effect;
    spec.container.image = bytes_str("example.org/app:1");
    if (evicts)
        world_question(w, 0, WIRE_PUT_EVICTION, &(struct put_eviction){.enabled = true});
    world_apply(w, 0, &spec, 1);
    world_until(w, world_healthy(w, 0, "app") == 1, 10 * KITH_SEC);
    return w;
}

/* Takes a second. */
static void report(struct world *w, struct event_pressure e)
{
    struct node *n = &w->nodes[0];
    struct turn t = world_begin(n);

    control_on_pressure(n->control, &t, &e);
    world_finish(n, &t);
    world_pass(w, KITH_SEC);
    t = world_begin(n);
    control_on_sample(n->control, &t);
    world_finish(n, &t);
}

static void report_disk(struct world *w, uint64_t free, uint64_t lost)
{
    struct disk_level disk = {.total = 100 * GIB,
                              .free = free,
                              .reserve = GIB,
                              .lost = lost,
                              .low = free < 10 * GIB,
                              .critical = free < 2 * GIB};

    report(w, (struct event_pressure){.disks = &disk, .disks_n = 1, .window_s = 600});
}

static const char *cause(struct world *w, int shortage)
{
    return buf_cstr(&w->nodes[0].control->alerts.inputs.shortages[shortage]);
}

static void test_only_a_low_disk_that_changes_is_measured(void **state)
{
    (void)state;
    struct world *w = begin(world_spec("app", 1, NULL), /* evicts= */ true);

    host.bytes = host.recent_bytes = 50 * GIB;
    report_disk(w, 20 * GIB, 0);
    assert_int_equal(host.measurements, 0);
    for (uint64_t k = 0; k < 100; k++)
        report_disk(w, 9 * GIB - k * MIB, k * MIB);
    assert_int_equal(host.measurements, 1);
    report_disk(w, 5 * GIB, 4 * GIB);
    assert_int_equal(host.measurements, 2);
    assert_int_equal(host.discards, 0);
    world_free(w);
}

static void test_only_a_stateless_filler_is_evicted(void **state)
{
    (void)state;
    static const struct {
        uint64_t bytes, recent_bytes, free, lost;
        bool is_off, has_data, is_evicted;
    } cases[] = {
        {9 * GIB, 9 * GIB, GIB, 9 * GIB, .is_evicted = true},
        {9 * GIB, 9 * GIB, GIB, 9 * GIB, .is_off = true},
        {9 * GIB, 9 * GIB, GIB, 9 * GIB, .has_data = true},
        {9 * GIB, 5 * MIB, GIB, 6 * MIB, .is_evicted = true},   /* slowly */
        {9 * GIB, 4096, 0, 0, .is_evicted = false},             /* at rest */
        {99 * MIB, 99 * MIB, 0, 99 * MIB, .is_evicted = false}, /* too small to help */
        {GIB, GIB, GIB, 9 * GIB, .is_evicted = false},          /* something else fills the disk */
        {GIB, GIB, 9 * MIB, 9 * GIB, .is_evicted = true},       /* the last resort */
    };

    for (size_t k = 0; k < sizeof(cases) / sizeof(*cases); k++) {
        struct service_spec spec = world_spec("app", 1, NULL);

        if (cases[k].has_data)
            spec.data = DATA_KIND_PERSISTENT;
        struct world *w = begin(spec, !cases[k].is_off);

        host.bytes = cases[k].bytes;
        host.recent_bytes = cases[k].recent_bytes;
        report_disk(w, cases[k].free, cases[k].lost);
        assert_int_equal(host.discards, cases[k].is_evicted);
        if (!cases[k].is_evicted)
            assert_int_equal(host.rank.is_evictable, !cases[k].is_off && !cases[k].has_data);
        assert_int_equal(world_running(w, "app"), !cases[k].is_evicted);
        assert_int_equal(*cause(w, SHORTAGE_EVICTION) != '\0', cases[k].is_evicted);
        assert_non_null(strstr(cause(w, SHORTAGE_DISK), "the writable layer of app"));
        world_free(w);
    }
}

static void fill_and_recover(struct world *w)
{
    host.bytes = host.recent_bytes = 50 * GIB;
    report_disk(w, 0, 50 * GIB);
    report_disk(w, 50 * GIB, 0);
}

static void test_delay_grows_until_a_manual_restart(void **state)
{
    (void)state;
    struct world *w = begin(world_spec("app", 1, NULL), /* evicts= */ true);

    for (kith_time delay_us = EVICTION_FIRST_DELAY; delay_us < KITH_HOUR;
         delay_us *= EVICTION_DELAY_FACTOR) {
        fill_and_recover(w);
        world_pass(w, delay_us - 3 * KITH_SEC);
        assert_int_equal(world_running(w, "app"), 0);
        world_until(w, world_healthy(w, 0, "app") == 1, 10 * KITH_SEC);
    }
    fill_and_recover(w);
    world_change(w, 0, COMMAND_KIND_RESTART, "app", 0, false);
    world_pass(w, 10 * KITH_SEC);
    assert_int_equal(world_healthy(w, 0, "app"), 1);
    world_free(w);
}

static void test_founder_of_an_existing_cluster_leaves_eviction_off(void **state)
{
    (void)state;
    struct first_start first = {.founder = true, .stage = FIRST_START_OVER};

    for (int is_new = 0; is_new < 2; is_new++) {
        struct world *w = begin(world_spec("app", 1, NULL), /* evicts= */ false);
        struct node *n = &w->nodes[0];

        if (!is_new) {
            world_crash(w, 0);
            world_restart(w, 0);
        }
        struct turn t = world_begin(n);

        t.first_start = &first;
        control_on_sample(n->control, &t);
        world_finish(n, &t);
        assert_int_equal(eviction_setting_is_on(n->state), is_new);
        world_free(w);
    }
}

static void test_kill_names_the_users_from_before_it(void **state)
{
    (void)state;
    struct service_spec spec = world_spec("app", 1, NULL);

    spec.resources.memory_bytes = 10;
    struct world *w = begin(spec, /* evicts= */ false);
    struct metric_usage usage = {.instance = w->nodes[0].processes->instance,
                                 .memory_bytes = 3 * GIB};
    struct event_pressure e = {
        .usages = &usage, .usages_n = 1, .other_bytes = GIB, .oom_victims = &usage.instance};

    report(w, e);
    assert_int_equal(host.rank.score_within, OOM_SCORE_RESERVED);
    assert_int_equal(host.rank.score_beyond, OOM_SCORE_OTHER);
    assert_string_equal(cause(w, SHORTAGE_MEMORY), "");
    world_pass(w, KITH_MIN); /* the host thrashes, and takes no sample */
    usage.memory_bytes = MIB;
    e.host_oom = true;
    e.oom_victims_n = 1;
    report(w, e);
    assert_string_equal(
        cause(w, SHORTAGE_MEMORY),
        "a process of app was killed; the largest users are app (3 GiB), the rest of the host (1 GiB)");
    world_pass(w, 10 * KITH_MIN);
    report_disk(w, 50 * GIB, 0);
    assert_string_equal(cause(w, SHORTAGE_MEMORY), "");
    world_free(w);
}

static void test_memory_that_a_kill_is_freeing_is_not_blamed_on_the_host(void **state)
{
    (void)state;
    struct world *w = begin(world_spec("app", 1, NULL), /* evicts= */ false);
    struct metric_usage usage = {.instance = w->nodes[0].processes->instance,
                                 .memory_bytes = 3 * GIB};
    struct event_pressure e = {
        .usages = &usage, .usages_n = 1, .other_bytes = GIB, .oom_victims = &usage.instance};

    report(w, e);
    usage.memory_bytes = MIB;
    e.other_bytes = 5 * GIB;
    e.host_oom = true;
    e.oom_victims_n = 1;
    report(w, e);
    assert_non_null(strstr(cause(w, SHORTAGE_MEMORY), "app (3 GiB), the rest of the host (1 GiB)"));
    usage.memory_bytes = 5 * GIB; /* a leak in many workers outgrows the kills */
    e.other_bytes = GIB;
    report(w, e);
    assert_non_null(strstr(cause(w, SHORTAGE_MEMORY), "app (5 GiB), the rest of the host (1 GiB)"));
    world_free(w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_only_a_low_disk_that_changes_is_measured),
        cmocka_unit_test(test_only_a_stateless_filler_is_evicted),
        cmocka_unit_test(test_delay_grows_until_a_manual_restart),
        cmocka_unit_test(test_founder_of_an_existing_cluster_leaves_eviction_off),
        cmocka_unit_test(test_kill_names_the_users_from_before_it),
        cmocka_unit_test(test_memory_that_a_kill_is_freeing_is_not_blamed_on_the_host),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
