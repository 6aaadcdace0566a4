#include "core/control/requests/control_metrics.h"

#include "world.h"

#include "test.h"
#include <stdio.h>

static struct world *with_redis(unsigned nodes)
{
    struct world *w = world_new(nodes);
    struct service_spec spec = world_spec("redis", 1, NULL);

    world_apply(w, 0, &spec, 1);
    world_until(w, world_healthy(w, 0, "redis") == 1 && world_healthy(w, 1, "redis") == 1,
                5 * KITH_SEC);
    return w;
}

static void ask(struct world *w, unsigned node, const char *series, const char *of)
{
    struct bytes one = bytes_str(series);
    struct get_history request = {.series = &one, .series_n = 1, .node = bytes_str(of)};
    struct buf payload = {0};

    get_history_encode(&payload, &request);
    world_request(w, node, WIRE_GET_HISTORY, buf_bytes(&payload));
    buf_deinit(&payload);
}

/* Asserts that the response has the history of host `name`. */
static void answers(struct world *w, const char *name)
{
    struct history_values values;
    struct arena mem = {0};
    struct wire_error err;

    world_until(w, w->reply_kind, KITH_SEC);
    assert_int_equal(w->reply_kind, WIRE_HISTORY_VALUES);
    assert_int_equal(history_values_decode(&values, buf_bytes(&w->reply), &mem, &err), 0);
    assert_true(bytes_equal_str(values.node_name, name));
    arena_deinit(&mem);
}

static void test_any_peer_answers_for_any_host(void **state)
{
    (void)state;
    struct world *w = with_redis(2);
    const char *there = w->nodes[world_host_of(w, "redis")].name;

    for (unsigned k = 0; k < 2; k++) {
        ask(w, k, "host/cpu", "");
        answers(w, w->nodes[k].name);
        ask(w, k, "host/cpu", w->nodes[1].name);
        answers(w, w->nodes[1].name);
        ask(w, k, "instance/redis/0/cpu", "");
        answers(w, there);
        ask(w, k, "instance/redis/7/cpu", ""); /* there is none: its own list */
        answers(w, w->nodes[k].name);
    }
    world_free(w);
}

static void test_disabled_history_is_distinguished_from_an_unknown_host(void **state)
{
    (void)state;
    struct world *w = with_redis(3);

    ask(w, 0, "host/cpu", "nobody");
    assert_true(world_refused(w, "there is no host"));
    for (unsigned k = 0; k < 3; k++) {
        ask(w, k, "host/cpu", w->nodes[2].name);
        world_until(w, w->reply_kind, KITH_SEC);
        assert_true(world_refused(w, "--history off"));
    }
    world_free(w);
}

static void measure(struct world *w, unsigned node)
{
    struct turn t = world_begin(&w->nodes[node]);

    control_on_measurements(w->nodes[node].control, &t, &(struct event_measure){0});
    world_finish(&w->nodes[node], &t);
}

static void test_instance_metrics_are_local_and_service_metrics_global(void **state)
{
    (void)state;
    struct world *w = with_redis(2);
    unsigned host = world_host_of(w, "redis");
    const char *there = w->nodes[host].name;
    size_t before = world_log_end(w);
    char line[80];

    measure(w, 0);
    measure(w, 1);
    for (unsigned k = 0; k < 2; k++) {
        snprintf(line, sizeof(line), "figure service/redis/healthy 1000@%s", w->nodes[k].name);
        assert_true(world_logged(w, line, before));
    }
    snprintf(line, sizeof(line), "process instance/redis/0@%s", there);
    assert_true(world_logged(w, line, before));
    snprintf(line, sizeof(line), "process instance/redis/0@%s", w->nodes[1 - host].name);
    assert_false(world_logged(w, line, before));
    snprintf(line, sizeof(line), "figure instance/redis/0/restarts 0@%s", there);
    assert_true(world_logged(w, line, before));

    shell_exit(&w->nodes[host], w->nodes[host].processes, 1);
    world_run(w, 3 * KITH_SEC);
    before = world_log_end(w);
    measure(w, host);
    snprintf(line, sizeof(line), "figure instance/redis/0/restarts 1000@%s", there);
    assert_true(world_logged(w, line, before));
    before = world_log_end(w);
    measure(w, host); /* it was told */
    assert_false(world_logged(w, line, before));
    world_free(w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_any_peer_answers_for_any_host),
        cmocka_unit_test(test_disabled_history_is_distinguished_from_an_unknown_host),
        cmocka_unit_test(test_instance_metrics_are_local_and_service_metrics_global),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
