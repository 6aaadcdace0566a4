#include "core/control/requests/request.h"

#include "core/control/requests/find_instance.h"
#include "world.h"

#include <stdio.h>
#include <string.h>

#include "test.h"

static struct world *shop(void)
{
    struct world *w = world_new(2);
    struct service_spec specs[] = {world_spec("redis", 1, NULL), world_spec("api", 2, "redis")};
    static const struct bytes tags[] = {{(const uint8_t *)"v1", 2}};
    static const struct bytes wants[] = {{(const uint8_t *)"cache", 5}};

    specs[1].tags = tags;
    specs[1].tags_n = 1;
    specs[1].wants = wants;
    specs[1].wants_n = 1;
    world_apply(w, 0, specs, 2);
    world_until(w, world_healthy(w, 0, "api") == 2 && world_healthy(w, 1, "api") == 2,
                5 * KITH_SEC);
    return w;
}

#define ask(w, node, kind, type, ...)                                                              \
    do {                                                                                           \
        struct type request_ = __VA_ARGS__;                                                        \
        struct buf payload_ = {0};                                                                 \
        type##_encode(&payload_, &request_);                                                       \
        world_request(w, node, kind, buf_bytes(&payload_));                                        \
        buf_deinit(&payload_);                                                                     \
    } while (0)

#define read_answer(w, type, ret, mem)                                                             \
    do {                                                                                           \
        struct wire_error err_;                                                                    \
        assert_int_equal(type##_decode(ret, buf_bytes(&(w)->reply), mem, &err_), 0);               \
    } while (0)

static void test_instance_is_found_by_its_slot(void **state)
{
    (void)state;
    struct world *w = shop();
    const struct context *c = &w->nodes[0].control->context;
    const struct instance *i = find_instance(c, bytes_str("api/1"));

    assert_non_null(i);
    struct slot slot = instance_slot(i);
    assert_int_equal(slot_compare(&slot, &(struct slot[]){slot_ordinal(1)}[0]), 0);
    assert_null(find_instance(c, bytes_str("api/2")));
    assert_null(find_instance(c, bytes_str("api/")));
    assert_null(find_instance(c, bytes_str("/1")));
    world_free(w);
}

static void test_a_single_replica_is_found_during_its_update(void **state)
{
    (void)state;
    struct world *w = world_new(2);
    const struct context *c = &w->nodes[0].control->context;
    struct service_spec good = world_mode("web", 1, "good"), sick = world_mode("web", 1, "sick");

    world_apply(w, 0, &good, 1);
    world_pass(w, 10 * KITH_SEC);
    world_apply(w, 0, &sick, 1);
    world_pass(w, 2 * KITH_SEC);
    assert_int_equal(world_running(w, "web"), 2);
    assert_non_null(find_instance(c, bytes_str("web")));
    assert_ptr_equal(find_instance(c, bytes_str("web")), find_instance(c, bytes_str("web/0")));
    world_free(w);
}

/* The instance that an `exec` of `what` reaches, if it is on this host. */
static struct ulid exec_target(struct world *w, unsigned node, const char *what)
{
    const struct host_queries *reads = &w->nodes[node].control->pending_reads;
    struct bytes argv[] = {bytes_str("true")};
    uint32_t before = reads->count;

    ask(w, node, WIRE_EXEC, exec,
        {.instance = bytes_str(what), .session = {{1}}, .argv = argv, .argv_n = 1});
    assert_int_equal(reads->count, before + 1);
    return reads->pending[before].instance;
}

static void test_exec_reaches_the_previous_instance_until_the_new_one_has_a_process(void **state)
{
    (void)state;
    struct world *w = world_new(1);
    const struct context *c = &w->nodes[0].control->context;
    struct service_spec first = world_mode("web", 1, "a"), second = world_mode("web", 1, "b");
    struct bytes slot = bytes_str("web/0");

    world_apply(w, 0, &first, 1);
    world_pass(w, 10 * KITH_SEC);
    struct ulid previous = *instance_id(find_instance(c, slot));

    world_apply(w, 0, &second, 1);
    world_until(w, !ulid_equal(instance_id(find_instance(c, slot)), &previous), KITH_SEC);
    struct ulid next = *instance_id(find_instance(c, slot));

    assert_int_equal(world_says(w, find_instance(c, slot))->pid, 0);
    assert_memory_equal(exec_target(w, 0, "web/0").b, previous.b, sizeof previous.b);
    assert_memory_equal(exec_target(w, 0, "web").b, previous.b, sizeof previous.b);
    assert_memory_equal(exec_target(w, 0, ulid_text(&next).s).b, next.b, sizeof next.b);
    world_until(w, world_says(w, find_instance(c, slot))->pid != 0, KITH_SEC);
    assert_memory_equal(exec_target(w, 0, "web/0").b, next.b, sizeof next.b);
    world_free(w);
}

static void test_every_host_finds_a_process_throughout_a_move(void **state)
{
    (void)state;
    struct world *w = world_new(3);
    struct service_spec web = world_spec("web", 1, NULL);
    static const char *const names[] = {"web", "web/0"};

    world_apply(w, 0, &web, 1);
    world_pass(w, 10 * KITH_SEC);
    unsigned from = world_host_of(w, "web"), to = (from + 1) % 3;

    ask(w, 0, WIRE_CHANGE, change,
        {.kind = COMMAND_KIND_MOVE,
         .id.b = {1},
         .service = web.name,
         .node = bytes_str(w->nodes[to].name)});
    for (kith_time until_us = w->now_us + KITH_MIN; w->now_us < until_us; world_step(w)) {
        for (unsigned k = 0; k < 3 * 2; k++) {
            const struct context *c = &w->nodes[k / 2].control->context;
            const struct instance *i = find_instance_for_exec(c, bytes_str(names[k % 2]));

            assert_non_null(i);
            assert_int_not_equal(world_says(w, i)->pid, 0);
        }
    }
    assert_int_equal(world_running_on(w, to, "web"), 1);
    assert_int_equal(world_running_on(w, from, "web"), 0);
    world_free(w);
}

static void test_a_session_stays_on_its_host_when_its_name_becomes_ambiguous(void **state)
{
    (void)state;
    struct world *w = shop();
    struct exec next = {.instance = bytes_str("api"), .session = {{1}}};

    assert_null(world_question(w, 0, WIRE_EXEC, &next));
    assert_true(world_refused(w, "api has 2 instances"));
    next.node = w->nodes[1].id;
    ask(w, 0, WIRE_EXEC, exec, next);
    world_until(w, w->nodes[1].control->pending_reads.count == 1, KITH_SEC);
    world_pass(w, HOST_QUERY_TIMEOUT + KITH_SEC); /* this world runs no programs */
    assert_true(world_refused(w, "its host, b, did not respond in time"));
    world_free(w);
}

/* Such a request has no instance, so the profiler would attach to the daemon without the permission for that. */
static void test_a_request_that_names_a_host_starts_nothing(void **state)
{
    (void)state;
    struct world *w = shop();
    struct bytes argv[] = {bytes_str("true")};
    struct exec first[] = {
        {.argv = argv, .argv_n = 1}, {.profile_ms = 100}, {.connect = 22}, {.attach = true}};

    for (size_t k = 0; k < sizeof first / sizeof *first; k++) {
        first[k].instance = bytes_str("redis");
        first[k].session.b[0] = 1;
        first[k].node = w->nodes[0].id;
        assert_null(world_question(w, 0, WIRE_EXEC, &first[k]));
        assert_true(world_refused(w, "only later requests"));
    }
    assert_int_equal(w->nodes[0].control->pending_reads.count, 0);
    world_free(w);
}

/* It needs no permission. */
static void test_a_request_for_the_dashboard_starts_nothing_else(void **state)
{
    (void)state;
    struct world *w = shop();
    struct bytes argv[] = {bytes_str("true")}, own = bytes_str("kithd");
    struct exec all[] = {{.instance = own, .daemon = true, .argv = argv, .argv_n = 1},
                         {.instance = own, .daemon = true, .profile_ms = 100},
                         {.instance = own, .daemon = true, .connect = 22},
                         {.instance = own, .daemon = true, .attach = true},
                         {.instance = own, .daemon = true, .node = w->nodes[1].id},
                         {.instance = bytes_str("kithd/b"), .daemon = true},
                         {.instance = bytes_str("redis")}};

    for (size_t k = 0; k < sizeof all / sizeof *all; k++) {
        all[k].dashboard = true;
        all[k].session.b[0] = 1;
        assert_null(world_question(w, 0, WIRE_EXEC, &all[k]));
        assert_true(
            world_refused(w, ulid_is_zero(&all[k].node) ? "it runs no program" : "another host"));
    }
    assert_int_equal(w->nodes[0].control->pending_reads.count, 0);
    world_free(w);
}

static void expect_failure(struct world *w, const char *what, const char *expected)
{
    const struct context *c = &w->nodes[0].control->context;
    struct arena mem = {0};

    assert_null(find_instance(c, bytes_str(what)));
    assert_string_equal(find_instance_error_text(c, bytes_str(what), &mem), expected);
    arena_deinit(&mem);
}

static void test_an_unreachable_host_is_named_as_the_reason(void **state)
{
    (void)state;
    struct world *w = world_new(3);
    struct service_spec db = world_spec("db", 1, NULL);

    db.data = DATA_KIND_PERSISTENT;
    world_apply(w, 0, &db, 1);
    world_pass(w, 10 * KITH_SEC);
    unsigned host = world_host_of(w, "db");
    struct exec request = {.instance = db.name, .session = {{1}}, .connect = 80};

    world_crash(w, host);
    world_dead(w, host, (host + 1) % 3);
    world_pass(w, KITH_SEC);
    assert_null(world_question(w, (host + 1) % 3, WIRE_EXEC, &request));
    assert_true(world_refused(
        w, arena_printf(&w->kept, "its host, %s, is unreachable", w->nodes[host].name)));
    world_free(w);
}

static void test_unknown_name_error_lists_the_alternatives(void **state)
{
    (void)state;
    struct world *w = shop();

    expect_failure(w, "api", "api has 2 instances: specify one, such as api/0");
    expect_failure(w, "api/7", "api has no slot 7 on any host");
    expect_failure(w, "apis/0", "there is no service apis");
    expect_failure(w, "apis",
                   "there is no service apis, and no unique instance id with that prefix");
    world_change(w, 0, COMMAND_KIND_STOP, "redis", 0, true);
    world_run(w, KITH_SEC);
    expect_failure(w, "redis",
                   "no instance of redis is running: `kith why redis` shows the reason");
    world_free(w);
}

static void test_services_and_instances(void **state)
{
    (void)state;
    struct world *w = shop();
    struct arena mem = {0};
    struct services services;
    struct instances instances;

    ask(w, 1, WIRE_GET_SERVICES, get_services, {0});
    read_answer(w, services, &services, &mem);
    assert_int_equal(services.services_n, 2); /* by name */
    assert_true(bytes_equal_str(services.services[0].name, "api"));
    assert_int_equal(services.services[0].healthy, 2);
    assert_int_equal(services.services[0].problem.len, 0);
    assert_null(services.services[0].spec);
    assert_int_equal(services.services[0].coordinator_name.len, 1);
    ask(w, 1, WIRE_GET_SERVICES, get_services, {.service = bytes_str("redis")});
    read_answer(w, services, &services, &mem);
    assert_non_null(services.services[0].spec);
    assert_int_equal(services.services[0].registered, 0);
    ask(w, 1, WIRE_REGISTER_ENDPOINT, register_endpoint, {.service = bytes_str("mail")});
    ask(w, 1, WIRE_GET_SERVICES, get_services, {.service = bytes_str("mail")});
    read_answer(w, services, &services, &mem);
    assert_int_equal(services.services_n, 1);
    assert_true(bytes_equal_str(services.services[0].name, "mail"));
    assert_true(ulid_is_zero(&services.services[0].id));
    assert_int_equal(services.services[0].registered, 1);
    ask(w, 1, WIRE_GET_SERVICES, get_services, {.service = bytes_str("none")});
    assert_true(world_refused(w, "no service none"));

    ask(w, 1, WIRE_GET_INSTANCES, get_instances, {0});
    read_answer(w, instances, &instances, &mem);
    assert_int_equal(instances.instances_n, 3);
    ask(w, 1, WIRE_GET_INSTANCES, get_instances, {.service = bytes_str("api")});
    read_answer(w, instances, &instances, &mem);
    assert_int_equal(instances.instances_n, 2);
    assert_true(bytes_equal_str(instances.instances[0].slot, "0"));
    assert_true(instances.instances[0].healthy && instances.instances[0].pid);
    assert_int_equal(instances.instances[0].node_state, MEMBER_STATE_ALIVE);
    ask(w, 1, WIRE_GET_INSTANCES, get_instances, {.service = bytes_str("none")});
    assert_true(world_refused(w, "no service none"));

    /* those of a dead host only when asked for */
    unsigned gone = world_host_of(w, "redis");

    world_crash(w, gone);
    world_dead(w, gone, 1 - gone);
    ask(w, 1 - gone, WIRE_GET_INSTANCES, get_instances, {0});
    read_answer(w, instances, &instances, &mem);
    uint32_t few = instances.instances_n;

    ask(w, 1 - gone, WIRE_GET_INSTANCES, get_instances, {.all = true});
    read_answer(w, instances, &instances, &mem);
    assert_true(instances.instances_n > few);
    arena_deinit(&mem);
    world_free(w);
}

static void test_endpoints_are_the_healthy_ones(void **state)
{
    (void)state;
    struct world *w = shop();
    struct arena mem = {0};
    struct endpoints endpoints;

    ask(w, 0, WIRE_GET_ENDPOINTS, get_endpoints, {.service = bytes_str("api")});
    read_answer(w, endpoints, &endpoints, &mem);
    assert_int_equal(endpoints.endpoints_n, 2);
    assert_int_equal(endpoints.endpoints[0].tags_n, 1);
    assert_true(bytes_equal_str(endpoints.endpoints[0].port_name, "p"));
    assert_in_range(endpoints.endpoints[0].port, 20000, 20009);
    world_trait(w, "api", TRAIT_SICK);
    world_run(w, 10 * KITH_SEC);
    ask(w, 0, WIRE_GET_ENDPOINTS, get_endpoints, {.service = bytes_str("api")});
    read_answer(w, endpoints, &endpoints, &mem);
    assert_int_equal(endpoints.endpoints_n, 0);
    ask(w, 0, WIRE_GET_ENDPOINTS, get_endpoints, {.service = bytes_str("none")});
    assert_true(world_refused(w, "no service none"));
    arena_deinit(&mem);
    world_free(w);
}

static void test_the_graph_has_layers_and_marks(void **state)
{
    (void)state;
    struct world *w = shop();
    struct arena mem = {0};
    struct service_graph graph;

    ask(w, 0, WIRE_GET_GRAPH, get_graph, {0});
    read_answer(w, service_graph, &graph, &mem);
    assert_int_equal(graph.nodes_n, 2);
    assert_int_equal(graph.nodes[0].layer, 1);
    assert_int_equal(graph.nodes[1].layer, 0);
    assert_int_equal(graph.edges_n, 2);
    assert_true(!graph.edges[0].optional && !graph.edges[0].missing && !graph.edges[0].cyclic);
    assert_true(graph.edges[1].optional && graph.edges[1].missing);
    arena_deinit(&mem);
    world_free(w);
}

static bool tells(struct world *w, unsigned node, const char *what, const char *part)
{
    struct arena mem = {0};
    struct why why;
    bool found = false;

    ask(w, node, WIRE_GET_WHY, get_why, {.target = bytes_str(what)});
    if (w->reply_kind == WIRE_WHY) {
        read_answer(w, why, &why, &mem);
        for (uint32_t k = 0; k < why.lines_n && !found; k++)
            found = strstr(arena_str(&mem, why.lines[k]), part) != NULL;
    }
    arena_deinit(&mem);
    return found;
}

static void test_why_lists_reasons(void **state)
{
    (void)state;
    struct world *w = shop();
    struct instance *i = service_first_instance(world_service(w, 0, "redis"));
    struct ulid_text id = ulid_text(instance_id(i));
    struct service_spec big = world_spec("big", 1, NULL);

    assert_true(tells(w, 0, "api", "needs redis: 1 of 1 healthy"));
    assert_true(tells(w, 0, "api", "because: the slot is new"));
    assert_true(tells(w, 1, id.s, "of redis on"));
    for (char *ch = id.s; *ch; ch++)
        *ch = (char)(*ch >= 'A' ? *ch - 'A' + 'a' : *ch);
    assert_true(tells(w, 1, id.s, "caused by command")); /* in either case */
    assert_false(tells(w, 1, "0", "of"));                /* several begin so */
    assert_true(world_refused(w, "no unique instance id"));
    world_change(w, 0, COMMAND_KIND_STOP, "redis", 0, true);
    world_run(w, KITH_SEC);
    world_change(w, 0, COMMAND_KIND_START, "api", 0, true);
    world_run(w, KITH_SEC);
    assert_true(tells(w, 0, "api", "waits for redis"));
    i = service_first_instance(world_service(w, 0, "api"));
    id = ulid_text(instance_id(i));
    assert_true(tells(w, 0, id.s, "it waits for redis"));
    big.resources.memory_bytes = 5000;
    world_apply(w, 0, &big, 1);
    assert_true(tells(w, 0, "big", "needs 5000 B of memory"));
    world_change(w, 0, COMMAND_KIND_SCALE, "api", 0, false);
    world_run(w, 20 * KITH_MS);
    assert_true(tells(w, 0, id.s, "is withdrawn"));
    world_free(w);
}

static void test_why_is_short_after_many_slots(void **state)
{
    (void)state;
    struct world *w = shop();

    world_change(w, 0, COMMAND_KIND_SCALE, "api", 9, false);
    world_run(w, KITH_SEC);
    world_change(w, 0, COMMAND_KIND_SCALE, "api", 1, false);
    world_run(w, KITH_SEC);
    assert_true(tells(w, 0, "api", "slot 1 is withdrawn"));
    assert_false(tells(w, 0, "api", "slot 2 is withdrawn"));
    assert_true(tells(w, 0, "api", "7 more slots are withdrawn"));
    world_free(w);
}

static void test_why_a_job_has_no_next_time(void **state)
{
    (void)state;
    struct world *w = world_new(1);
    struct service_spec spec = world_spec("backup", 0, NULL);

    spec.check = (struct check_spec){0};
    spec.on_exit = ON_EXIT_NEVER;
    spec.job = (struct job_spec){
        .kind = JOB_KIND_CRON, .cron = bytes_str("0 3 * * *"), .zone = bytes_str("Berlin")};
    world_apply(w, 0, &spec, 1);
    world_run(w, KITH_SEC);
    assert_true(tells(w, 0, "backup", "this host has no time zone Berlin"));
    spec.job.zone = bytes_str("Europe/Berlin");
    world_apply(w, 0, &spec, 1);
    world_run(w, KITH_SEC);
    assert_true(tells(w, 0, "backup", "its next run is at"));
    world_free(w);
}

static void test_events_agree_on_all_hosts(void **state)
{
    (void)state;
    struct world *w = shop();
    struct arena mem = {0};
    struct events events;

    for (unsigned k = 0; k < 2; k++) {
        unsigned placed = 0, running = 0, created = 0;

        ask(w, k, WIRE_GET_EVENTS, get_events, {0});
        read_answer(w, events, &events, &mem);
        for (uint32_t j = 0; j < events.events_n; j++) {
            placed += bytes_equal_str(events.events[j].type, "placed");
            running += bytes_equal_str(events.events[j].type, "instance-running");
            created += bytes_equal_str(events.events[j].type, "service-created");
        }
        assert_int_equal(placed, 3);
        assert_int_equal(running, 3);
        assert_int_equal(created, 2);
    }
    ask(w, 0, WIRE_GET_EVENTS, get_events, {.limit = 5});
    arena_deinit(&mem);
    world_free(w);
}

static void test_one_command_can_be_asked_for(void **state)
{
    (void)state;
    struct world *w = shop();
    struct arena mem = {0};
    struct commands commands;
    struct ulid id;

    for (unsigned k = 0; k < 5; k++) {
        world_run(w, 10 * KITH_MS);
        world_change(w, 0, COMMAND_KIND_SCALE, "api", k, false);
    }
    ask(w, 0, WIRE_GET_COMMANDS, get_commands, {.limit = 3});
    read_answer(w, commands, &commands, &mem);
    assert_int_equal(commands.commands_n, 3);
    assert_true(commands.commands[0].at_ms >= commands.commands[2].at_ms); /* newest first */
    assert_true(bytes_equal_str(commands.commands[0].author, "tester"));
    assert_int_equal(commands.commands[0].args_n, 2);
    id = commands.commands[1].id;
    ask(w, 0, WIRE_GET_COMMANDS, get_commands, {.id = id});
    read_answer(w, commands, &commands, &mem);
    assert_int_equal(commands.commands_n, 1);
    assert_int_equal(commands.commands[0].history[0].state, COMMAND_STATE_PROPOSED);
    id.b[15] ^= 1;
    ask(w, 0, WIRE_GET_COMMANDS, get_commands, {.id = id});
    assert_true(world_refused(w, "no command"));
    arena_deinit(&mem);
    world_free(w);
}

static void test_malformed_request_gets_a_response(void **state)
{
    (void)state;
    static const enum wire_kind kinds[] = {
        WIRE_GET_SERVICES, WIRE_GET_INSTANCES, WIRE_GET_ENDPOINTS, WIRE_GET_COMMANDS,
        WIRE_GET_WHY,      WIRE_GET_EVENTS,    WIRE_GET_LOGS,      WIRE_FORWARD};
    struct world *w = world_new(1);

    for (size_t k = 0; k < sizeof(kinds) / sizeof(kinds[0]); k++) {
        world_request(w, 0, kinds[k], bytes_str("\xc1 garbage"));
        assert_int_equal(w->reply_kind, WIRE_FAILED);
    }
    world_request_as(w, 0, PRINCIPAL_KIND_UNAUTHENTICATED, WIRE_GET_GRAPH, bytes_str("\x80"));
    assert_true(world_refused(w, "may not"));
    world_free(w);
}

static int64_t counted(const struct info *info, const char *name)
{
    for (uint32_t i = 0; i < info->counters_n; i++) {
        if (bytes_equal_str(info->counters[i].name, name))
            return info->counters[i].value;
    }
    fail_msg("no counter %s", name);
    return -1;
}

static void test_counters_report_object_counts(void **state)
{
    (void)state;
    struct world *w = shop();
    struct arena mem = {0};
    struct info info = {0};
    struct turn t = world_begin(&w->nodes[0]);

    control_add_counters(w->nodes[0].control, &t, &info, &mem);
    world_finish(&w->nodes[0], &t);
    assert_int_equal(counted(&info, "services"), 2);
    assert_int_equal(counted(&info, "commands.accepted"), 1);
    assert_int_equal(counted(&info, "commands.rejected"), 0);
    assert_int_equal(counted(&info, "checks.failed"), 0);
    arena_deinit(&mem);
    world_free(w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_instance_is_found_by_its_slot),
        cmocka_unit_test(test_a_single_replica_is_found_during_its_update),
        cmocka_unit_test(test_exec_reaches_the_previous_instance_until_the_new_one_has_a_process),
        cmocka_unit_test(test_every_host_finds_a_process_throughout_a_move),
        cmocka_unit_test(test_a_session_stays_on_its_host_when_its_name_becomes_ambiguous),
        cmocka_unit_test(test_a_request_that_names_a_host_starts_nothing),
        cmocka_unit_test(test_a_request_for_the_dashboard_starts_nothing_else),
        cmocka_unit_test(test_an_unreachable_host_is_named_as_the_reason),
        cmocka_unit_test(test_unknown_name_error_lists_the_alternatives),
        cmocka_unit_test(test_services_and_instances),
        cmocka_unit_test(test_endpoints_are_the_healthy_ones),
        cmocka_unit_test(test_the_graph_has_layers_and_marks),
        cmocka_unit_test(test_why_lists_reasons),
        cmocka_unit_test(test_why_is_short_after_many_slots),
        cmocka_unit_test(test_why_a_job_has_no_next_time),
        cmocka_unit_test(test_events_agree_on_all_hosts),
        cmocka_unit_test(test_one_command_can_be_asked_for),
        cmocka_unit_test(test_malformed_request_gets_a_response),
        cmocka_unit_test(test_counters_report_object_counts),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
