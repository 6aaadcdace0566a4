#include "core/control/healing/healing.h"

#include "core/control/alerts/alert_rows.h"
#include "core/control/alerts/heal_rows.h"
#include "core/state/cordon_rows.h"
#include "world.h"

#include "test.h"
#include <stdio.h>
#include <string.h>

static void live(struct world *w, unsigned seconds)
{
    for (; seconds; seconds--) {
        for (unsigned k = 0; k < w->nodes_n; k++) {
            if (!w->nodes[k].up)
                continue;
            struct turn t = world_begin(&w->nodes[k]);

            control_on_sample(w->nodes[k].control, &t);
            world_finish(&w->nodes[k], &t);
        }
        world_pass(w, KITH_SEC);
    }
}

/* Sends the request of `kith cluster heal on` or `off`. */
static void switch_it(struct world *w, bool on)
{
    struct put_heal_flows request = {.toggle_only = true, .flows = {.enabled = on}};
    struct buf payload = {0};

    put_heal_flows_encode(&payload, &request);
    world_request(w, 0, WIRE_PUT_HEAL_FLOWS, buf_bytes(&payload));
    world_until(w, w->reply_kind == WIRE_DONE, KITH_SEC);
    buf_deinit(&payload);
}

static struct world *begin(unsigned hosts, const char *service, uint32_t count)
{
    struct world *w = world_new(hosts);
    struct service_spec spec = world_spec(service, count, NULL);

    world_apply(w, 0, &spec, 1);
    world_until(w, world_healthy(w, 0, service) == count, 10 * KITH_SEC);
    switch_it(w, true);
    live(w, 20);
    return w;
}

static uint64_t commands(const struct world *w)
{
    uint64_t n = 0;

    for (unsigned k = 0; k < w->nodes_n; k++)
        n += w->nodes[k].up ? w->nodes[k].control->context.counters.commands_accepted : 0;
    return n;
}

/* What is known of SERVICE/SLOT or a host; in mem. */
static const struct heal_row *about(struct world *w, const char *subject, struct arena *mem)
{
    uint32_t n;
    struct heal *rows = heal_rows_load(w->nodes[0].state, mem, &n);
    struct heal *one = heal_rows_find(rows, n, heal_id(bytes_str(subject)));

    return one ? &one->row : NULL;
}

/* The first of a service that runs there. */
static struct process *one_of(struct world *w, unsigned node, const char *service)
{
    struct process *p = w->nodes[node].processes;

    while (p && (!p->running || strcmp(p->service, service) != 0))
        p = p->next;
    assert_non_null(p);
    return p;
}

static void only_the_hung_instance_is_restarted(void **state)
{
    (void)state;
    struct world *w = begin(3, "web", 3);
    unsigned sick = world_host_of(w, "web");
    struct arena mem = {0};
    size_t end = world_log_end(w);
    char slot = one_of(w, sick, "web")->slot[0], line[40];

    world_sick(w, sick, "web", true);
    live(w, 60);
    assert_int_equal(world_healthy(w, 0, "web"), 3);
    for (char k = '0'; k < '3'; k++) {
        snprintf(line, sizeof(line), "start web %c", k);
        assert_true((world_logged(w, line, end) != 0) == (k == slot));
    }
    snprintf(line, sizeof(line), "web/%c", slot);
    const struct heal_row *row = about(w, line, &mem);

    assert_non_null(row);
    assert_true(row->state == HEAL_STATE_REMEDIATED && row->attempts_n == 1);
    arena_deinit(&mem);
    world_free(w);
}

static void instance_that_keeps_hanging_on_a_host_is_moved(void **state)
{
    (void)state;
    struct world *w = begin(3, "web", 1);
    unsigned bad = world_host_of(w, "web");

    w->nodes[bad].ails = "web";
    live(w, 150);
    assert_int_equal(world_healthy(w, 0, "web"), 1);
    assert_true(world_host_of(w, "web") != bad);
    world_free(w);
}

static void instance_that_keeps_crashing_on_a_host_is_moved(void **state)
{
    (void)state;
    struct world *w = begin(3, "web", 2);
    unsigned bad = world_host_of(w, "web");

    w->nodes[bad].breaks = "web";
    shell_exit(&w->nodes[bad], one_of(w, bad, "web"), 7);
    live(w, 60);
    assert_int_equal(world_healthy(w, 0, "web"), 2);
    assert_int_equal(world_running_on(w, bad, "web"), 0);
    world_free(w);
}

/* The instance's directory is corrupt. It is only a cache, so the instance starts without it and nothing is lost. */
static void a_broken_cache_is_put_aside(void **state)
{
    (void)state;
    static const struct bytes argv[] = {{(const uint8_t *)"run", 3},
                                        {(const uint8_t *)"${data}", 7}};
    struct world *w = world_new(3);
    struct service_spec spec = world_spec("web", 1, NULL);
    struct arena mem = {0};

    spec.argv = argv;
    spec.data = DATA_KIND_CACHE;
    spec.restart.max = 0;
    world_apply(w, 0, &spec, 1);
    world_until(w, world_healthy(w, 0, "web") == 1, 10 * KITH_SEC);
    switch_it(w, true);
    unsigned host = world_host_of(w, "web");

    live(w, 20);
    for (unsigned i = 0; i < 3; i++) {
        shell_exit(&w->nodes[host], one_of(w, host, "web"), 7);
        live(w, 5);
    }
    const struct heal_row *row = about(w, "web/0", &mem);

    assert_true(row && row->attempts_n == 1 &&
                row->attempts[0].action == HEAL_ACTION_RESTART_EMPTY);
    assert_false(row->attempts[0].refused);
    live(w, 30);
    assert_true(world_healthy(w, 0, "web") == 1 && world_host_of(w, "web") == host);
    uint32_t aside = 0;

    for (const struct row *r = state_first(w->nodes[0].state, TABLE_ID_DATA, (struct bytes){0}); r;
         r = state_next(w->nodes[0].state, r, (struct bytes){0})) {
        struct data_row says;
        struct wire_error err;

        assert_int_equal(data_row_decode(&says, r->value, &mem, &err), 0);
        aside += says.retained;
    }
    assert_int_equal(aside, 1);
    assert_int_equal(world_logged(w, "WRONG", 0), 0);
    arena_deinit(&mem);
    world_free(w);
}

/* Its host cannot reach the dependency, but another host can. */
static void instance_that_cannot_reach_its_dependency_is_moved(void **state)
{
    (void)state;
    struct world *w = world_new(3);
    struct service_spec specs[] = {world_spec("redis", 1, NULL), world_spec("api", 2, "redis")};
    struct arena mem = {0};
    unsigned host = 0;

    world_apply(w, 0, specs, 2);
    world_until(w, world_healthy(w, 0, "api") == 2, 20 * KITH_SEC);
    switch_it(w, true);
    unsigned redis = world_host_of(w, "redis");

    while (host == redis || !world_running_on(w, host, "api"))
        host++;
    char subject[] = {'a', 'p', 'i', '/', one_of(w, host, "api")->slot[0], 0};

    w->nodes[host].mute_to = w->nodes[redis].host;
    w->nodes[host].ails = "api";
    live(w, 60);
    const struct heal_row *row = about(w, subject, &mem);

    assert_true(row && bytes_equal_str(row->flow, "unreachable"));
    assert_non_null(memmem(row->text.data, row->text.len, "does not reach redis", 20));
    assert_int_equal(world_healthy(w, 0, "api"), 2);
    assert_int_equal(world_running_on(w, host, "api"), 0);
    arena_deinit(&mem);
    world_free(w);
}

/* The disk is full. The built-in cleanup runs first, and then the host's hook, which is not configured. */
static void host_alerts_trigger_host_remediation(void **state)
{
    (void)state;
    struct world *w = begin(3, "web", 1);
    const struct metric_value full = {
        .series = bytes_str("host/disk"), .value = 97000, .unit = METRIC_UNIT_PERCENT};
    struct arena mem = {0};
    size_t end = world_log_end(w);

    for (unsigned i = 0; i < 32; i++) {
        struct turn t = world_begin(&w->nodes[1]);

        control_on_measurements(w->nodes[1].control, &t,
                                &(struct event_measure){.metrics = &full, .metrics_n = 1});
        world_finish(&w->nodes[1], &t);
        live(w, 10);
    }
    size_t cleaned = world_logged(w, "remediate clean disk-full b@b", end);

    assert_true(cleaned && world_logged(w, "remediate hook disk-full b@b", cleaned));
    assert_true(quarantines_has(&w->nodes[0].control->context.quarantines, &w->nodes[1].id,
                                w->now_us / KITH_MS));
    arena_deinit(&mem);
    world_free(w);
}

/* Otherwise a remediation whose workflow was disabled would never end. */
static void disabling_a_workflow_ends_its_remediations(void **state)
{
    (void)state;
    struct world *w = begin(3, "web", 1);
    const struct heal_flow off = {.name = bytes_str("hung"), .disabled = true};
    struct put_heal_flows request = {.flows = {.enabled = true, .flows = &off, .flows_n = 1}};
    struct buf payload = {0};
    struct arena mem = {0};

    for (unsigned k = 0; k < 3; k++)
        w->nodes[k].ails = "web";
    live(w, 60);
    assert_int_equal(about(w, "web/0", &mem)->resolved_ms, 0);
    put_heal_flows_encode(&payload, &request);
    world_request(w, 0, WIRE_PUT_HEAL_FLOWS, buf_bytes(&payload));
    world_until(w, w->reply_kind == WIRE_DONE, KITH_SEC);
    live(w, 5);
    assert_true(about(w, "web/0", &mem)->resolved_ms > 0);
    buf_deinit(&payload);
    arena_deinit(&mem);
    world_free(w);
}

/* The service needs more instances than fit, so the hook is run to request another host. */
static void lack_of_capacity_requests_a_new_host(void **state)
{
    (void)state;
    struct world *w = world_new(2);
    struct service_spec spec = world_spec("web", 1, NULL);

    for (unsigned k = 0; k < 2; k++) {
        w->nodes[k].capacity.cpu_millis = 4000;
        world_restart(w, k);
    }
    spec.resources.cpu_millis = 3000;
    spec.scale = (struct scale_spec){.min = 1, .max = 5};
    world_apply(w, 0, &spec, 1);
    world_until(w, world_healthy(w, 0, "web") == 1, 10 * KITH_SEC);
    switch_it(w, true);
    size_t end = world_log_end(w);

    world_change(w, 0, COMMAND_KIND_SCALE, "web", 3, false);
    live(w, 100);
    assert_int_equal(world_healthy(w, 0, "web"), 2);
    assert_false(world_logged(w, "remediate hook", end));
    live(w, 60);
    assert_true(world_logged(w, "remediate hook no-room web", end));
    world_free(w);
}

/* The program itself is broken. The attempts are reported, and other services are not disturbed. */
static void failed_remediation_is_reported(void **state)
{
    (void)state;
    struct world *w = begin(3, "web", 1);
    struct service_spec other = world_spec("api", 3, NULL);
    struct arena mem = {0};

    world_apply(w, 0, &other, 1);
    world_until(w, world_healthy(w, 0, "api") == 3, 10 * KITH_SEC);
    size_t end = world_log_end(w);

    world_trait(w, "web", TRAIT_CRASHES);
    unsigned host = world_host_of(w, "web");

    shell_exit(&w->nodes[host], one_of(w, host, "web"), 7);
    live(w, 600);
    const struct heal_row *row = about(w, "web/0", &mem);

    assert_true(row && row->state == HEAL_STATE_FAILED && row->attempts_n >= 2);
    live(w, 10);
    uint32_t alerts_n, told = 0;
    const struct alert *alerts = alert_rows_load(w->nodes[0].state, &mem, &alerts_n);

    for (uint32_t i = 0; i < alerts_n; i++)
        told += bytes_equal_str(alerts[i].row.rule, "not-mended") &&
                bytes_equal_str(alerts[i].row.subject, "web");
    assert_int_equal(told, 1);
    assert_int_equal(world_logged(w, "end api", end), 0);
    assert_int_equal(world_healthy(w, 0, "api"), 3);
    arena_deinit(&mem);
    world_free(w);
}

static void nothing_happens_while_remediation_is_off(void **state)
{
    (void)state;
    struct world *w = begin(3, "web", 1);
    unsigned bad = world_host_of(w, "web");

    switch_it(w, false);
    uint64_t before = commands(w);

    w->nodes[bad].ails = "web";
    live(w, 200);
    assert_true(commands(w) == before && world_host_of(w, "web") == bad);
    assert_null(w->nodes[bad].control->remediation.monitors.items);
    world_free(w);
}

static void remediation_continues_after_coordinator_loss(void **state)
{
    (void)state;
    struct world *w = begin(4, "web", 1);
    unsigned bad = world_host_of(w, "web"), lost = 0;
    struct ulid first;

    assert_true(coordinator_find(&w->nodes[0].control->context.catalog,
                                 &world_service(w, 0, "web")->id, &first));
    while (!ulid_equal(&w->nodes[lost].id, &first))
        lost++;
    w->nodes[bad].ails = "web";
    live(w, 40); /* it was restarted */
    if (lost != bad)
        world_kill(w, lost);
    live(w, 150);
    unsigned lives = lost == 0;

    assert_int_equal(world_healthy(w, lives, "web"), 1);
    assert_true(world_host_of(w, "web") != bad);
    world_free(w);
}

/* Three instances recovered by leaving the host, so later ones are placed elsewhere. */
static void a_bad_host_gets_no_new_work(void **state)
{
    (void)state;
    struct world *w = begin(3, "web", 9);
    unsigned bad = world_host_of(w, "web");
    struct service_spec later = world_spec("later", 4, NULL);
    struct arena mem = {0};

    w->nodes[bad].ails = "web";
    live(w, 400);
    assert_int_equal(world_healthy(w, 0, "web"), 9);
    const struct heal_row *row = about(w, w->nodes[bad].name, &mem);

    assert_true(row && row->state == HEAL_STATE_REMEDIATED);
    world_apply(w, 0, &later, 1);
    world_until(w, world_healthy(w, 0, "later") == 4, 10 * KITH_SEC);
    assert_int_equal(world_running_on(w, bad, "later"), 0);
    struct quarantines *resting = &w->nodes[1].control->context.quarantines;
    struct change request = {.kind = COMMAND_KIND_UNDRAIN, .node = bytes_str(w->nodes[bad].name)};
    struct buf payload = {0};

    assert_true(quarantines_has(resting, &w->nodes[bad].id, w->now_us / KITH_MS));
    assert_true(
        cordon_quarantined_until(w->nodes[0].state, &w->nodes[bad].id, w->now_us / KITH_MS) >
        w->now_us / KITH_MS);          /* as `kith members` says it */
    change_encode(&payload, &request); /* an operator has repaired the host */
    world_request(w, 0, WIRE_CHANGE, buf_bytes(&payload));
    world_until(w, world_done(w), KITH_SEC);
    live(w, 2);
    assert_false(quarantines_has(resting, &w->nodes[bad].id, w->now_us / KITH_MS));
    assert_int_equal(
        cordon_quarantined_until(w->nodes[0].state, &w->nodes[bad].id, w->now_us / KITH_MS), 0);
    buf_deinit(&payload);
    arena_deinit(&mem);
    world_free(w);
}

static void one_slot_can_be_restarted_by_hand(void **state)
{
    (void)state;
    struct world *w = begin(2, "web", 2);
    struct change request = {
        .kind = COMMAND_KIND_RESTART, .service = bytes_str("web"), .slot = bytes_str("1")};
    struct buf payload = {0};
    size_t end = world_log_end(w);

    change_encode(&payload, &request);
    world_request(w, 0, WIRE_CHANGE, buf_bytes(&payload));
    world_until(w, world_done(w), KITH_SEC);
    world_run(w, 30 * KITH_SEC);
    size_t again = world_logged(w, "start web 1", end);

    assert_true(again && !world_logged(w, "start web 1", again) && !world_logged(w, "web 0", end));
    assert_int_equal(world_healthy(w, 0, "web"), 2);
    request.slot = bytes_str("7");
    buf_reset(&payload);
    change_encode(&payload, &request);
    world_request(w, 0, WIRE_CHANGE, buf_bytes(&payload));
    assert_true(world_refused(w, "no such slot"));
    buf_deinit(&payload);
    world_free(w);
}

static void dependency_probes_are_not_taken_for_gateway_probes(void **state)
{
    (void)state;
    struct world *w = world_new(1);
    struct service_spec specs[] = {world_spec("redis", 1, NULL), world_spec("api", 1, "redis")};
    struct control *c = w->nodes[0].control;

    world_apply(w, 0, specs, 2);
    world_until(w, world_healthy(w, 0, "api") == 1, 20 * KITH_SEC);
    w->nodes[0].ails = "api";
    world_until(w, world_healthy(w, 0, "api") == 0, 60 * KITH_SEC);
    for (int i = 0; i < 64; i++) {
        struct reachability r = {0};
        struct turn t = world_begin(&w->nodes[0]);

        reachability_tick(&r, &c->local_instances, &c->context, &t);
        world_finish(&w->nodes[0], &t);
        struct event_checked result = {.number = r.items[0].check_number};

        assert_int_not_equal(result.number, 0);
        assert_false(bridges_on_check_result(&c->bridges, &result));
    }
    world_free(w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_the_hung_instance_is_restarted),
        cmocka_unit_test(instance_that_keeps_hanging_on_a_host_is_moved),
        cmocka_unit_test(instance_that_keeps_crashing_on_a_host_is_moved),
        cmocka_unit_test(a_broken_cache_is_put_aside),
        cmocka_unit_test(instance_that_cannot_reach_its_dependency_is_moved),
        cmocka_unit_test(host_alerts_trigger_host_remediation),
        cmocka_unit_test(lack_of_capacity_requests_a_new_host),
        cmocka_unit_test(disabling_a_workflow_ends_its_remediations),
        cmocka_unit_test(failed_remediation_is_reported),
        cmocka_unit_test(nothing_happens_while_remediation_is_off),
        cmocka_unit_test(remediation_continues_after_coordinator_loss),
        cmocka_unit_test(a_bad_host_gets_no_new_work),
        cmocka_unit_test(one_slot_can_be_restarted_by_hand),
        cmocka_unit_test(dependency_probes_are_not_taken_for_gateway_probes),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
