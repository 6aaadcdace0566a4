#include "core/control/telemetry/telemetry_agent.h"

#include "world.h"

#include "test.h"

static void pass(struct world *w, kith_time us)
{
    for (; us > 0; us -= KITH_SEC) {
        world_pass(w, KITH_SEC);
        for (struct node *n = w->nodes; n < w->nodes + w->nodes_n; n++) {
            if (!n->up)
                continue;
            struct turn t = world_begin(n);

            control_on_sample(n->control, &t);
            world_finish(n, &t);
        }
    }
}

/* As the host's daemon does. */
static void report(struct world *w, unsigned node, uint64_t sent, bool failing)
{
    const struct export_status status = {.sink = TELEMETRY_SINK_OTLP_METRICS,
                                         .delivered = sent > 0,
                                         .sent = sent,
                                         .failing_ms = failing};

    telemetry_agent_on_status(&w->nodes[node].control->telemetry,
                              &(struct telemetry_status){.exports = &status, .exports_n = 1});
    pass(w, TELEMETRY_STATE_INTERVAL + 2 * KITH_SEC);
}

static struct world *exporting_world(unsigned nodes)
{
    struct world *w = world_new(nodes);
    const struct put_telemetry request = {
        {.endpoint = bytes_str("http://collector.example"), .metrics_interval_ms = 1000}};

    assert_non_null(world_question(w, 0, WIRE_PUT_TELEMETRY, &request));
    pass(w, 2 * KITH_SEC);
    return w;
}

static struct export_info shown(struct world *w, unsigned asked, unsigned about)
{
    const struct telemetry_info *info =
        world_question(w, asked, WIRE_GET_TELEMETRY, &(struct get_telemetry){0});
    uint32_t i = 0;

    while (!bytes_equal_str(info->exports[i].host, w->nodes[about].name))
        assert_true(++i < info->exports_n);
    return info->exports[i];
}

static bool has_row(struct world *w, unsigned about)
{
    return telemetry_agent_read_status(w->nodes[0].state, &w->nodes[about].id, &w->kept).exports_n >
           0;
}

static void a_failure_is_replicated_soon_and_counts_rarely(void **state)
{
    (void)state;
    struct world *w = exporting_world(2);

    assert_true(bytes_equal_str(shown(w, 0, 1).state, "unknown"));
    report(w, 1, 0, false);
    assert_true(bytes_equal_str(shown(w, 0, 1).state, "idle"));
    report(w, 1, 5, false);
    report(w, 1, 9, false);
    assert_true(bytes_equal_str(shown(w, 0, 1).state, "ok"));
    assert_int_equal(shown(w, 0, 1).sent, 5);
    assert_int_equal(shown(w, 1, 1).sent, 9);
    pass(w, TELEMETRY_COUNTS_INTERVAL);
    assert_int_equal(shown(w, 0, 1).sent, 9);
    report(w, 1, 9, true);
    assert_true(bytes_equal_str(shown(w, 0, 1).state, "failing"));
    world_free(w);
}

static bool reports_cluster(struct node *n)
{
    struct turn t = world_begin(n);
    bool reports = telemetry_agent_is_cluster_reporter(&n->control->context, &t);

    world_finish(n, &t);
    return reports;
}

static void a_host_that_cannot_export_is_passed_over(void **state)
{
    (void)state;
    struct world *w = exporting_world(2);
    unsigned first = ulid_compare(&w->nodes[0].id, &w->nodes[1].id) > 0;

    assert_true(reports_cluster(&w->nodes[!first])); /* the first may run an older version */
    report(w, first, 1, false);
    report(w, !first, 1, false);
    assert_true(reports_cluster(&w->nodes[first]) && !reports_cluster(&w->nodes[!first]));
    report(w, first, 1, true);
    assert_true(reports_cluster(&w->nodes[!first]));
    world_free(w);
}

static void no_row_outlives_its_host_or_the_settings(void **state)
{
    (void)state;
    struct world *w = exporting_world(3);

    report(w, 1, 1, false);
    report(w, 2, 1, false);
    world_kill(w, 2);
    world_dead(w, 2, 0);
    pass(w, 10 * KITH_SEC);
    world_forget(w, 2, 0);
    report(w, 0, 1, false);
    assert_true(has_row(w, 2));
    world_pass(w, KITH_HOUR);
    report(w, 0, 2, false);
    assert_true(has_row(w, 1) && !has_row(w, 2));
    assert_non_null(world_question(w, 0, WIRE_PUT_TELEMETRY, &(struct put_telemetry){0}));
    telemetry_agent_on_status(&w->nodes[1].control->telemetry, &(struct telemetry_status){0});
    pass(w, 2 * TELEMETRY_STATE_INTERVAL);
    assert_false(has_row(w, 1));
    world_free(w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_failure_is_replicated_soon_and_counts_rarely),
        cmocka_unit_test(a_host_that_cannot_export_is_passed_over),
        cmocka_unit_test(no_row_outlives_its_host_or_the_settings),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
