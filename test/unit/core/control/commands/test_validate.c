#include "core/control/commands/validate.h"

#include "world.h"

#include "test.h"

/* Applying this is refused with that text, and leaves nothing behind. */
static void refused(struct world *w, const struct service_spec *specs, uint32_t n, const char *part)
{
    size_t rows;
    struct bytes all = {0};

    world_apply(w, 0, specs, n);
    assert_true(world_refused(w, part));
    rows = 0;
    for (const struct row *row = state_first(w->nodes[0].state, TABLE_ID_SPEC, all); row;
         row = state_next(w->nodes[0].state, row, all))
        rows++;
    assert_int_equal(rows, 2); /* a and b */
}

static struct world *a_and_b(void)
{
    struct world *w = world_new(1);
    struct service_spec specs[] = {world_spec("a", 0, NULL), world_spec("b", 0, "a")};

    world_apply(w, 0, specs, 2);
    assert_true(world_done(w));
    return w;
}

/* An older release would start the program with the text unexpanded. */
static void test_new_features_need_support_from_all_hosts(void **state)
{
    (void)state;
    struct world *w = a_and_b();
    struct service_spec spec = world_spec("c", 1, NULL), alone = spec;
    struct pair env = {.key = bytes_str("PW"), .value = bytes_str("a${$}{b}")};

    spec.env = &env;
    spec.env_n = 1;
    w->nodes[0].older = FEATURE_LEVEL - FEATURE_DOLLAR + 1;
    world_crash(w, 0);
    world_restart(w, 0);
    world_run(w, KITH_SEC);
    refused(w, &spec, 1, "do not support ${$}");
    alone.partition = PARTITION_QUORUM;
    refused(w, &alone, 1, "would run it on each side of a network partition");
    w->nodes[0].older = 0;
    world_crash(w, 0);
    world_restart(w, 0);
    world_run(w, KITH_SEC);
    world_apply(w, 0, &spec, 1);
    assert_true(world_done(w));
    world_free(w);
}

static void test_cycles_are_rejected_with_their_path(void **state)
{
    (void)state;
    struct world *w = a_and_b();
    struct service_spec closes = world_spec("a", 1, "b");
    struct service_spec pair[] = {world_spec("x", 1, "y"), world_spec("y", 1, "x")};
    struct service_spec self = world_spec("z", 1, "z");

    refused(w, &closes, 1, "a needs b needs a");
    refused(w, pair, 2, "cycle");
    refused(w, &self, 1, "needs itself");
    world_free(w);
}

static void test_reversing_an_edge_is_not_a_cycle(void **state)
{
    (void)state;
    struct world *w = a_and_b();
    struct service_spec specs[] = {world_spec("a", 0, "b"), world_spec("b", 0, NULL)};

    world_apply(w, 0, specs, 2);
    assert_true(world_done(w));
    world_free(w);
}

static void test_invalid_specs_are_rejected(void **state)
{
    (void)state;
    struct world *w = a_and_b();
    struct service_spec good = world_spec("good", 1, NULL), s;
    struct service_spec twice[] = {good, good};
    struct port_spec same[] = {{.name = bytes_str("p")}, {.name = bytes_str("p")}};
    struct bytes unknown[] = {bytes_str("run"), bytes_str("${port.q}")};
    struct bytes open[] = {bytes_str("run"), bytes_str("${addr")};
    struct bytes stranger[] = {bytes_str("run"), bytes_str("${endpoint.a}")};
    struct bytes nothing[] = {bytes_str("")};

    refused(w, twice, 2, "defined twice");
    s = good, s.name = bytes_str("Upper");
    refused(w, &s, 1, "lower case");
    s = good, s.name = bytes_str("-x");
    refused(w, &s, 1, "lower case");
    s = good, s.argv = nothing, s.argv_n = 1;
    refused(w, &s, 1, "nothing to run");
    s = good, s.count = VALIDATE_COUNT_MAX + 1;
    refused(w, &s, 1, "exceeds the limit");
    s = good, s.stop.signal = 99;
    refused(w, &s, 1, "no signal");
    s = good, s.count = 0, s.on_exit = ON_EXIT_NEVER, s.job.kind = JOB_KIND_MANUAL;
    s.partition = PARTITION_OWNER;
    refused(w, &s, 1, "a job has no owner");
    s = good, s.ports = same, s.ports_n = 2;
    refused(w, &s, 1, "port p is declared twice");
    s = good, s.check.port = bytes_str("q");
    refused(w, &s, 1, "its check uses port q");
    s = good, s.check = (struct check_spec){.kind = CHECK_KIND_EXEC};
    refused(w, &s, 1, "has no command");
    s = good, s.argv = unknown;
    refused(w, &s, 1, "unknown variable ${port.q}");
    s = good, s.argv = open;
    refused(w, &s, 1, "unknown variable ${addr");
    s = good, s.argv = stranger;
    refused(w, &s, 1, "unknown variable ${endpoint.a}");
    s = good, s.check.kind = CHECK_KIND_EXEC, s.check.argv = unknown, s.check.argv_n = 2;
    refused(w, &s, 1, "unknown variable");
    world_free(w);
}

/* Otherwise calls to that address would fail without any warning. */
static void test_mesh_references_need_a_service_in_the_mesh(void **state)
{
    (void)state;
    struct world *w = a_and_b();
    struct bytes argv[] = {bytes_str("run"), bytes_str("${mesh.a}")}, a = bytes_str("a");
    struct mesh_split share = {.tag = bytes_str("a"), .ppm = 100000};
    struct service_spec user = world_spec("user", 0, NULL), http = user, pair[2];

    user.argv = argv, user.argv_n = 2, user.wants = &a, user.wants_n = 1;
    refused(w, &user, 1, "${mesh.a} leads nowhere: a has no `mesh:`");
    http.mesh.kind = MESH_KIND_HTTP;
    http.mesh.fallback = a;
    refused(w, &http, 1, "its fallback a has no `mesh: http`");
    http.mesh.fallback = bytes_str("nowhere");
    refused(w, &http, 1, "its fallback nowhere is neither in this request nor in the cluster");
    http.mesh.fallback = (struct bytes){0};
    http.mesh.traffic = &share, http.mesh.traffic_n = 1;
    refused(w, &http, 1, "the service a has no `mesh: http`");
    share.tag = bytes_str("v2"); /* no service is called so: it is a tag */
    pair[0] = http, pair[1] = world_spec("a", 0, NULL);
    pair[1].mesh.kind = MESH_KIND_HTTP;
    pair[0].mesh.fallback = a;
    world_apply(w, 0, pair, 2);
    assert_true(world_done(w));
    world_apply(w, 0, &user, 1);
    assert_false(world_refused(w, "a"));
    world_free(w);
}

static void test_an_unchanged_service_stays_as_it_is(void **state)
{
    (void)state;
    struct world *w = a_and_b();
    struct service_spec a = world_spec("a", 0, NULL);
    struct ulid spec = world_service(w, 0, "a")->row.spec;

    world_apply(w, 0, &a, 1);
    assert_true(world_done(w));
    assert_true(ulid_equal(&world_service(w, 0, "a")->row.spec, &spec));
    /* a count that was scaled meanwhile is set back to what the file says */
    world_change(w, 0, COMMAND_KIND_SCALE, "a", 2, false);
    world_until(w, world_healthy(w, 0, "a") == 2, 5 * KITH_SEC);
    world_apply(w, 0, &a, 1);
    world_until(w, world_running(w, "a") == 0, 5 * KITH_SEC);
    world_free(w);
}

/* A client need not send a file, so the peer repeats the checks of values that reach a configuration. */
static void test_values_that_would_break_a_configuration(void **state)
{
    (void)state;
    struct world *w = a_and_b();
    struct service_spec spec = world_spec("c", 1, NULL);
    struct bytes odd = bytes_str("a\"]} b");
    const struct {
        struct mesh_spec mesh;
        const char *why;
    } cases[] = {
        {{.kind = MESH_KIND_HTTP, .fallback_response.status = 99}, "fallback.status"},
        {{.kind = MESH_KIND_HTTP, .fallback_response = {.status = 299, .stale_ms = 1000}},
         "fallback.stale"},
        {{.kind = MESH_KIND_HTTP,
          .fallback_response = {.status = 503, .type = bytes_str("a\r\nb: c")}},
         "fallback.type"},
        {{.kind = MESH_KIND_HTTP, .response_timeout_ms = UINT32_MAX}, "answer_timeout"},
        {{.kind = MESH_KIND_HTTP, .allow = &odd, .allow_n = 1}, "allow must"},
        {{.kind = MESH_KIND_HTTP, .cookie = odd}, "header or cookie name must"},
        {{.kind = MESH_KIND_HTTP, .host = odd}, "ingress needs"},
        {{.kind = MESH_KIND_TCP, .header = bytes_str("a")}, "need mesh: http"},
    };

    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        spec.mesh = cases[i].mesh;
        refused(w, &spec, 1, cases[i].why);
    }
    spec.mesh = (struct mesh_spec){0};
    spec.bus = (struct bus_spec){.enabled = true, .subscribe = &odd, .subscribe_n = 1};
    refused(w, &spec, 1, "a subject must be");
    spec.bus = (struct bus_spec){.enabled = true, .streams = &odd, .streams_n = 1};
    refused(w, &spec, 1, "messages.streams");
    world_free(w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_values_that_would_break_a_configuration),
        cmocka_unit_test(test_new_features_need_support_from_all_hosts),
        cmocka_unit_test(test_cycles_are_rejected_with_their_path),
        cmocka_unit_test(test_reversing_an_edge_is_not_a_cycle),
        cmocka_unit_test(test_invalid_specs_are_rejected),
        cmocka_unit_test(test_mesh_references_need_a_service_in_the_mesh),
        cmocka_unit_test(test_an_unchanged_service_stays_as_it_is),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
