#include "core/control/scaling/autoscaler.h"

#include "core/control/scaling/service_load.h"
#include "core/wire/gen/queue_depth.h"
#include "world.h"

#include "test.h"
#include <stdio.h>
#include <string.h>

static struct service_spec web(uint32_t min, uint32_t max)
{
    struct service_spec spec = world_spec("web", min, NULL);

    spec.scale = (struct scale_spec){.min = min, .max = max};
    return spec;
}

/* Sets each instance's usage to `percent` of a CPU, and lets all hosts evaluate it. */
static void measure(struct world *w, unsigned percent)
{
    for (unsigned k = 0; k < w->nodes_n; k++) {
        struct metric_value figures[16];
        char names[16][40];
        uint32_t n = 0;

        if (!w->nodes[k].up)
            continue;
        for (const struct process *p = w->nodes[k].processes; p; p = p->next) {
            if (!p->running || strcmp(p->service, "web") != 0 || n == 16)
                continue;
            snprintf(names[n], sizeof(names[n]), "instance/web/%.8s/cpu", p->slot);
            figures[n] = (struct metric_value){.series = bytes_str(names[n]),
                                               .value = percent * 1000,
                                               .unit = METRIC_UNIT_PERCENT};
            n++;
        }
        struct turn t = world_begin(&w->nodes[k]);

        control_on_measurements(w->nodes[k].control, &t,
                                &(struct event_measure){.metrics = figures, .metrics_n = n});
        world_finish(&w->nodes[k], &t);
    }
    world_run(w, KITH_SEC);
    for (unsigned k = 0; k < w->nodes_n; k++) {
        if (!w->nodes[k].up)
            continue;
        struct turn t = world_begin(&w->nodes[k]);

        control_on_sample(w->nodes[k].control, &t);
        world_finish(&w->nodes[k], &t);
    }
    world_pass(w, 9 * KITH_SEC);
}

static uint64_t commands(const struct world *w)
{
    uint64_t n = 0;

    for (unsigned k = 0; k < w->nodes_n; k++)
        n += w->nodes[k].up ? w->nodes[k].control->context.counters.commands_accepted : 0;
    return n;
}

static struct world *begin(uint32_t min, uint32_t max)
{
    struct world *w = world_new(3);
    struct service_spec spec = web(min, max);

    world_apply(w, 0, &spec, 1);
    world_until(w, world_healthy(w, 0, "web") == min, 10 * KITH_SEC);
    return w;
}

static void busy_service_scales_up_with_one_command(void **state)
{
    (void)state;
    struct world *w = begin(2, 6);
    uint64_t before = commands(w);

    measure(w, 10);
    assert_int_equal(commands(w), before);
    measure(w, 100);
    assert_int_equal(commands(w), before + 1);
    world_until(w, world_healthy(w, 0, "web") == 3, 10 * KITH_SEC); /* 2, and .7 of head-room */
    for (unsigned i = 0; i < 5; i++)
        measure(w, 100);
    assert_int_equal(world_healthy(w, 1, "web"), 6); /* and no more */
    world_free(w);
}

static void service_scales_down_after_load_drops(void **state)
{
    (void)state;
    struct world *w = begin(1, 6);

    for (unsigned i = 0; i < 5; i++)
        measure(w, 100);
    assert_true(world_healthy(w, 0, "web") > 3);
    for (unsigned i = 0; i < 20; i++)
        measure(w, 1);
    assert_true(world_healthy(w, 0, "web") > 3);
    for (unsigned i = 0; i < 25; i++)
        measure(w, 1);
    assert_int_equal(world_healthy(w, 0, "web"), 1);
    world_free(w);
}

static void scaling_continues_after_coordinator_loss(void **state)
{
    (void)state;
    struct world *w = begin(2, 9);
    struct ulid first;
    unsigned lost = 0;

    measure(w, 100);
    assert_true(coordinator_find(&w->nodes[0].control->context.catalog,
                                 &world_service(w, 0, "web")->id, &first));
    while (!ulid_equal(&w->nodes[lost].id, &first))
        lost++;
    world_kill(w, lost);
    unsigned lives = lost == 0;

    world_until(w, world_healthy(w, lives, "web") == 3, 60 * KITH_SEC);
    for (unsigned i = 0; i < 4; i++)
        measure(w, 100);
    assert_true(world_healthy(w, lives, "web") > 4);
    world_free(w);
}

/* With a restart every four minutes, no daemon observes the whole idle timeout. */
static void idle_service_stops_despite_coordinator_restarts(void **state)
{
    (void)state;
    struct world *w = world_new(3);
    struct service_spec spec = web(0, 3);
    struct ulid decides;
    unsigned minutes = 0;

    spec.mesh.kind = MESH_KIND_HTTP;
    spec.scale.metric = SCALE_BY_REQUESTS;
    spec.count = 1;
    world_apply(w, 0, &spec, 1);
    world_until(w, world_healthy(w, 0, "web") == 1, 10 * KITH_SEC);
    while (world_running(w, "web") && minutes < 14) {
        for (unsigned i = 0; i < 6; i++)
            measure(w, 0);
        if (++minutes % 4)
            continue;
        assert_true(coordinator_find(&w->nodes[0].control->context.catalog,
                                     &world_service(w, 0, "web")->id, &decides));
        for (unsigned k = 0; k < 3; k++) {
            if (ulid_equal(&w->nodes[k].id, &decides))
                world_restart(w, k);
        }
    }
    assert_in_range(minutes, 10, 12);
    world_free(w);
}

/* The service has had no request for hours. */
static void first_request_scales_up_from_zero_immediately(void **state)
{
    (void)state;
    struct world *w = world_new(3);
    struct service_spec spec = web(0, 3);
    const struct mesh_info called = {.service = bytes_str("web"), .requests = 1};
    const struct mesh_status status = {.services = &called, .services_n = 1};
    struct buf said = {0};

    spec.mesh.kind = MESH_KIND_HTTP;
    spec.scale.metric = SCALE_BY_REQUESTS;
    world_apply(w, 0, &spec, 1);
    world_run(w, 10 * KITH_SEC);
    assert_int_equal(world_running(w, "web"), 0);
    w->now_us += 5 * KITH_HOUR;
    world_run(w, 10 * KITH_SEC);
    mesh_status_encode(&said, &status);
    struct turn t = world_begin(&w->nodes[1]);

    control_on_mesh_status(w->nodes[1].control, &t, buf_bytes(&said));
    world_finish(&w->nodes[1], &t);
    for (unsigned i = 0; i < 2; i++) {
        world_run(w, KITH_SEC);
        for (unsigned k = 0; k < 3; k++) {
            t = world_begin(&w->nodes[k]);
            control_on_sample(w->nodes[k].control, &t);
            world_finish(&w->nodes[k], &t);
        }
    }
    world_run(w, KITH_SEC);
    assert_int_equal(world_running(w, "web"), 1);
    buf_deinit(&said);
    world_free(w);
}

static void use_port(struct world *w, uint32_t connections, bool used, unsigned minutes)
{
    struct control *c = w->nodes[1].control;
    struct port_load load = {catalog_find(&c->context.catalog, bytes_str("web"))->id, connections,
                             used};
    struct turn t = world_begin(&w->nodes[1]);

    control_on_network_event(c, &t,
                             &(struct event){.kind = EVENT_PORT_LOADS, .port_loads = {&load, 1}});
    world_finish(&w->nodes[1], &t);
    for (unsigned k = 0; k < 6 * minutes; k++)
        measure(w, 0);
}

static uint32_t wanted_count(struct world *w)
{
    return world_service(w, 0, "web")->count.count;
}

static void published_ports_keep_a_service_awake(void **state)
{
    (void)state;
    struct world *w = world_new(3);
    struct service_spec spec = web(0, 3);

    spec.count = 1;
    spec.scale.metric = SCALE_BY_REQUESTS;
    spec.scale.concurrency = 2000;
    spec.mesh.kind = MESH_KIND_TCP;
    world_apply(w, 0, &spec, 1);
    world_until(w, world_healthy(w, 1, "web") == 1, 10 * KITH_SEC);
    use_port(w, 1, /* used= */ true, 30);
    assert_int_equal(wanted_count(w), 1);
    use_port(w, 0, /* used= */ false, 12);
    assert_int_equal(wanted_count(w), 0);
    use_port(w, 0, /* used= */ true, 1);
    assert_int_equal(wanted_count(w), 1);
    use_port(w, 6000, /* used= */ true, 1);
    assert_int_equal(wanted_count(w), 3);
    world_free(w);
}

/* Each host's gateway reports the queue for that long. With NULL, it cannot measure it. */
static void report_queue(struct world *w, const struct queue_depth *depth, unsigned seconds)
{
    struct buf payload = {0};

    report_queue_depths_encode(&payload,
                               &(struct report_queue_depths){.items = depth, .items_n = !!depth});
    for (unsigned i = 0; i < seconds; i += 10) {
        for (unsigned k = 0; k < w->nodes_n; k++)
            world_request(w, k, WIRE_REPORT_QUEUE_DEPTHS, buf_bytes(&payload));
        measure(w, 0);
    }
    buf_deinit(&payload);
}

static uint32_t wanted_workers(struct world *w)
{
    return world_service(w, 0, "shop-web")->count.count;
}

static void workers_follow_their_queue(void **state)
{
    (void)state;
    struct world *w = world_new(3);
    struct service_spec spec = web(0, 20);
    const struct handler_spec mail = {.kind = HANDLER_KIND_QUEUE,
                                      .name = bytes_str("mail"),
                                      .path = bytes_str("/mail"),
                                      .port = spec.ports[0].name,
                                      .concurrency = 4};
    struct queue_depth depth = {.queue = bytes_str("shop:mail")};

    spec.count = 1;
    spec.scale.metric = SCALE_BY_QUEUE;
    world_apply(w, 0, &spec, 1);
    assert_true(world_refused(w, "requires a queue"));
    spec.name = bytes_str("shop-web");
    spec.stack = (struct stack_member){.name = bytes_str("shop"), .service = bytes_str("web")};
    spec.handlers = &mail;
    spec.handlers_n = 1;
    world_apply(w, 0, &spec, 1);
    world_until(w, world_healthy(w, 1, "shop-web") == 1, 10 * KITH_SEC);
    report_queue(w, NULL, 900);
    assert_int_equal(wanted_workers(w), 1);
    report_queue(w, &depth, 900);
    assert_int_equal(wanted_workers(w), 0);
    depth.jobs = 4;
    report_queue(w, &depth, 10);
    assert_int_equal(wanted_workers(w), scale_count_for_load(1000, /* strict= */ false));
    depth.jobs = 40;
    report_queue(w, &depth, 20);
    assert_int_equal(wanted_workers(w), scale_count_for_load(10000, /* strict= */ false));
    report_queue(w, NULL, 900);
    assert_int_equal(wanted_workers(w), scale_count_for_load(10000, /* strict= */ false));
    depth = (struct queue_depth){.queue = depth.queue, .used = true};
    report_queue(w, &depth, 1200);
    assert_int_equal(wanted_workers(w), 1);
    world_free(w);
}

static void a_file_that_is_applied_again_leaves_the_count(void **state)
{
    (void)state;
    struct world *w = begin(1, 6);
    struct service_spec spec = web(1, 6);

    measure(w, 100);
    measure(w, 100);
    uint32_t has = world_healthy(w, 0, "web");

    assert_true(has > 1);
    world_apply(w, 1, &spec, 1);
    world_run(w, 10 * KITH_SEC);
    assert_int_equal(world_healthy(w, 0, "web"), has);
    spec.scale.max = 2;
    world_apply(w, 1, &spec, 1);
    world_until(w, world_healthy(w, 0, "web") == 2, 30 * KITH_SEC);
    world_free(w);
}

static void why_reports_the_inputs_of_the_decision(void **state)
{
    (void)state;
    struct world *w = begin(1, 6);
    struct get_why request = {.target = bytes_str("web")};
    struct buf payload = {0};

    measure(w, 150);
    get_why_encode(&payload, &request);
    world_request(w, 0, WIRE_GET_WHY, buf_bytes(&payload));
    world_until(w, w->reply_kind, KITH_SEC);
    assert_non_null(memmem(w->reply.data, w->reply.len, "1 to 6 instances, by cpu", 24));
    assert_non_null(memmem(w->reply.data, w->reply.len,
                           "from 1 to 3, load for 1.5 instances now: 3 wanted", 49));
    buf_deinit(&payload);
    world_free(w);
}

static const struct resources *size_of(struct world *w)
{
    return &target_spec(&w->nodes[0].control->context.catalog, world_service(w, 0, "web"))
                ->resources;
}

/* The hosts' histories say what web's instances need. */
static void measure_needs(struct world *w, uint64_t cpu_millis, uint64_t memory_bytes)
{
    const struct metric_value figures[] = {
        {.series = bytes_str("instance/web/0/cpu"), .value = 1000, .unit = METRIC_UNIT_PERCENT},
        {.series = bytes_str("instance/web/0/needs_cpu"),
         .value = cpu_millis * 100,
         .unit = METRIC_UNIT_PERCENT},
        {.series = bytes_str("instance/web/0/needs_memory"),
         .value = memory_bytes,
         .unit = METRIC_UNIT_BYTES}};

    for (unsigned k = 0; k < w->nodes_n; k++) {
        struct turn t = world_begin(&w->nodes[k]);

        control_on_measurements(w->nodes[k].control, &t,
                                &(struct event_measure){.metrics = figures, .metrics_n = 3});
        world_finish(&w->nodes[k], &t);
    }
    world_run(w, KITH_SEC);
    for (unsigned k = 0; k < w->nodes_n; k++) {
        struct turn t = world_begin(&w->nodes[k]);

        control_on_sample(w->nodes[k].control, &t);
        world_finish(&w->nodes[k], &t);
    }
    world_run(w, 9 * KITH_SEC);
}

/* Resizing happens a day after the apply, and restarts nothing. Applying the file again does not undo it. */
static void instances_are_resized_to_their_usage(void **state)
{
    (void)state;
    struct world *w = world_new(3);
    struct service_spec spec = web(2, 2);

    for (unsigned k = 0; k < 3; k++) {
        w->nodes[k].capacity.memory_bytes = UINT64_C(4) << 30;
        world_restart(w, k);
    }
    spec.resources = (struct resources){.cpu_millis = 1000, .memory_bytes = 512 << 20};
    spec.scale.cpu_min = 100;
    spec.scale.cpu_max = 800;
    spec.scale.memory_max = 1 << 30;
    world_apply(w, 0, &spec, 1);
    world_until(w, world_healthy(w, 0, "web") == 2, 10 * KITH_SEC);
    size_t end = world_log_end(w);

    measure_needs(w, 303, 90 << 20);
    measure_needs(w, 303, 90 << 20);
    assert_int_equal(size_of(w)->cpu_millis, 1000); /* for a day, as its file says */
    w->now_us += 25 * KITH_HOUR;
    measure_needs(w, 303, 90 << 20);
    measure_needs(w, 303, 90 << 20);
    assert_true(size_of(w)->cpu_millis == 310 && size_of(w)->memory_bytes == 90 << 20);
    world_apply(w, 0, &spec, 1);
    assert_true(size_of(w)->cpu_millis == 310 && size_of(w)->memory_bytes == 90 << 20);
    assert_false(world_logged(w, "start web", end));
    world_free(w);
}

static void invalid_scaling_settings_are_rejected(void **state)
{
    (void)state;
    struct world *w = world_new(1);
    struct service_spec spec = web(7, 6);

    world_apply(w, 0, &spec, 1);
    assert_true(world_refused(w, "scale.min 7 is greater than scale.max 6"));
    spec = web(1, 6);
    world_apply(w, 0, &spec, 1);
    assert_true(world_done(w));
    world_change(w, 0, COMMAND_KIND_SCALE, "web", 0, false);
    assert_true(world_refused(w, "allows 1 to 6 instances"));
    world_change(w, 0, COMMAND_KIND_SCALE, "web", 3, false);
    assert_true(world_done(w));
    spec = web(0, 6);
    world_apply(w, 0, &spec, 1);
    assert_true(world_refused(w, "scale.min 0 requires"));
    spec = web(1, 6);
    spec.scale.metric = SCALE_BY_LATENCY;
    world_apply(w, 0, &spec, 1);
    assert_true(world_refused(w, "requires an objective"));
    world_free(w);
}

static void hosts_that_share_instances_do_not_count_them_twice(void **state)
{
    (void)state;
    struct service_load_sum sum = {0};

    service_load_add(&sum, 1500, 2000);
    assert_int_equal(service_load_total(&sum), 1500);
    service_load_add(&sum, 1500, 2000);
    assert_int_equal(service_load_total(&sum), 2000);
    service_load_add(&sum, 700, 0); /* a host of an earlier release */
    assert_int_equal(service_load_total(&sum), 2700);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(busy_service_scales_up_with_one_command),
        cmocka_unit_test(service_scales_down_after_load_drops),
        cmocka_unit_test(scaling_continues_after_coordinator_loss),
        cmocka_unit_test(idle_service_stops_despite_coordinator_restarts),
        cmocka_unit_test(first_request_scales_up_from_zero_immediately),
        cmocka_unit_test(published_ports_keep_a_service_awake),
        cmocka_unit_test(workers_follow_their_queue),
        cmocka_unit_test(a_file_that_is_applied_again_leaves_the_count),
        cmocka_unit_test(why_reports_the_inputs_of_the_decision),
        cmocka_unit_test(instances_are_resized_to_their_usage),
        cmocka_unit_test(invalid_scaling_settings_are_rejected),
        cmocka_unit_test(hosts_that_share_instances_do_not_count_them_twice),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
