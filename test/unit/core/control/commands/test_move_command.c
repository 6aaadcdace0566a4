#include "core/control/services/bus.h"
#include "world.h"

#include <string.h>

#include "test.h"

/* `kith instance move` of a stateless slot: a new instance starts on the target, and the old one stops. */

#define HOSTS 4

static struct world *with_app(struct service_spec spec, unsigned *ret_host)
{
    struct world *w = world_new(HOSTS);

    world_apply(w, 0, &spec, 1);
    world_until(w, world_healthy(w, 0, "app") == 1, 5 * KITH_SEC);
    world_run(w, 10 * KITH_SEC);
    *ret_host = world_host_of(w, "app");
    return w;
}

static void ask(struct world *w, struct change change, unsigned host)
{
    struct buf out = {0};

    change.node = bytes_str(w->nodes[host].name);
    change_encode(&out, &change);
    world_request(w, 0, WIRE_CHANGE, buf_bytes(&out));
    world_pass(w, 20 * KITH_MS);
    assert_true(world_done(w));
    buf_deinit(&out);
}

static void move(struct world *w, unsigned to)
{
    ask(w, (struct change){.kind = COMMAND_KIND_MOVE, .service = bytes_str("app")}, to);
}

static bool is_at(struct world *w, unsigned host)
{
    return world_running(w, "app") == 1 && world_running_on(w, host, "app") == 1 &&
           world_healthy(w, 0, "app") == 1;
}

/* Also before the move before it is over, and to where it was a moment ago. */
static void goes_where_it_is_sent(struct service_spec spec, kith_time every_us)
{
    unsigned host;
    struct world *w = with_app(spec, &host);

    for (unsigned k = 1; k < 8; k++) {
        host = (host + (k % 3 ? 1 : HOSTS - 1)) % HOSTS;
        move(w, host);
        world_pass(w, every_us);
        assert_true(every_us < 9 * KITH_SEC ? world_running(w, "app") > 0 : is_at(w, host));
    }
    world_pass(w, 20 * KITH_SEC);
    assert_true(is_at(w, host));
    world_free(w);
}

static void test_slot_moves_to_the_target_host(void **state)
{
    (void)state;
    struct service_spec checked = world_spec("app", 1, NULL), bare = checked;

    bare.check.kind = CHECK_KIND_NONE;
    bare.ports_n = bare.env_n = 0;
    bare.argv_n = 1;
    for (kith_time every_us = 100 * KITH_MS; every_us < 20 * KITH_SEC; every_us *= 2) {
        goes_where_it_is_sent(checked, every_us);
        goes_where_it_is_sent(bare, every_us);
    }
}

/* After any sequence of moves, one instance runs, on the last target. */
static void test_random_moves_leave_one_instance(void **state)
{
    (void)state;
    struct service_spec spec = world_spec("app", 1, NULL);
    struct rng rng;

    spec.check.kind = CHECK_KIND_NONE;
    for (uint64_t seed = 1; seed <= 60; seed++) {
        unsigned host;
        struct world *w = with_app(spec, &host);

        rng_seed(&rng, seed);
        for (unsigned k = 2 + (unsigned)rng_below(&rng, 5); k > 0; k--) {
            host = (unsigned)rng_below(&rng, HOSTS);
            move(w, host);
            world_pass(w, (kith_time)rng_below(&rng, 8 * KITH_SEC));
        }
        world_pass(w, 30 * KITH_SEC);
        if (!is_at(w, host))
            world_complain(w, "one is left, where it was sent");
        assert_true(is_at(w, host));
        world_free(w);
    }
}

/* All hosts are drained just after a second instance has started. It stays, as the only instance. */
static void test_one_instance_remains_when_no_host_is_eligible(void **state)
{
    (void)state;
    unsigned host;
    struct world *w = with_app(world_spec("app", 1, NULL), &host);

    move(w, (host + 1) % HOSTS);
    world_until(w, world_running(w, "app") == 2, 5 * KITH_SEC);
    for (unsigned k = 0; k < HOSTS; k++)
        ask(w, (struct change){.kind = COMMAND_KIND_DRAIN}, k);
    world_pass(w, 60 * KITH_SEC);
    assert_int_equal(world_running(w, "app"), 1);
    world_free(w);
}

static void test_a_drain_lasts_until_the_run_of_a_job_is_over(void **state)
{
    (void)state;
    struct world *w = world_new(HOSTS);
    struct service_spec spec = world_spec("app", 0, NULL);
    struct ulid id = {.b = {1, 2, 3}};
    struct bytes why;

    spec.check = (struct check_spec){0};
    spec.on_exit = ON_EXIT_NEVER;
    spec.job.kind = JOB_KIND_ONCE;
    world_apply(w, 0, &spec, 1);
    world_until(w, world_running(w, "app") == 1, 5 * KITH_SEC);
    struct node *host = &w->nodes[world_host_of(w, "app")], *asked = &w->nodes[0];

    ask(w, (struct change){.id = id, .kind = COMMAND_KIND_DRAIN}, host->index);
    world_pass(w, 20 * KITH_SEC);
    assert_int_equal(cmd_tracker_outcome(&asked->control->context, asked->state, &id, &why),
                     COMMAND_STATE_RUNNING);
    shell_exit(host, host->processes, 0);
    world_pass(w, KITH_SEC);
    assert_int_equal(cmd_tracker_outcome(&asked->control->context, asked->state, &id, &why),
                     COMMAND_STATE_DONE);
    world_free(w);
}

static bool reply_has(const struct world *w, const char *text)
{
    return memmem(w->reply.data, w->reply.len, text, strlen(text)) != NULL;
}

static bool why_has(struct world *w, const char *service, const char *text)
{
    (void)world_question(w, 0, WIRE_GET_WHY, &(struct get_why){.target = bytes_str(service)});
    return reply_has(w, text);
}

/* Instances with data, each on a host of its own. */
static struct world *with_servers(unsigned hosts, const char *name, uint32_t count)
{
    struct world *w = world_new(hosts);
    struct service_spec spec = world_spec(name, count, NULL);

    spec.data = DATA_KIND_PERSISTENT;
    spec.distinct_hosts = true;
    world_apply(w, 0, &spec, 1);
    world_until(w, world_healthy(w, 0, name) == count, 10 * KITH_SEC);
    world_pass(w, 10 * KITH_SEC);
    return w;
}

static void drain(struct world *w, unsigned host)
{
    ask(w, (struct change){.id = {.b = {1, (uint8_t)host}}, .kind = COMMAND_KIND_DRAIN}, host);
}

static bool has_drained(struct world *w, unsigned host)
{
    struct bytes why;

    return cmd_tracker_outcome(&w->nodes[0].control->context, w->nodes[0].state,
                               &(struct ulid){.b = {1, (uint8_t)host}}, &why) == COMMAND_STATE_DONE;
}

static void test_a_drain_leaves_one_of_three_bus_servers(void **state)
{
    (void)state;
    struct world *w = with_servers(3, BUS_SERVICE, 3);

    drain(w, 1);
    assert_true(reply_has(w, "0 slots move") && reply_has(w, "a server of kith-nats stays"));
    world_until(w, has_drained(w, 1), 5 * KITH_SEC);
    assert_true(why_has(w, BUS_SERVICE, "can have only one; the drain does not wait"));
    drain(w, 2); /* The bus would not survive both. */
    assert_true(reply_has(w, "cannot finish until kith-nats can move"));
    world_pass(w, KITH_MIN);
    assert_false(has_drained(w, 2));
    assert_int_equal(world_healthy(w, 0, BUS_SERVICE), 3);
    world_free(w);
}

static void test_a_drain_waits_for_a_bus_server_that_the_majority_needs(void **state)
{
    (void)state;
    struct world *w = with_servers(3, BUS_SERVICE, 3);

    world_power_off(w, 2);
    world_pass(w, KITH_MIN);
    drain(w, 1);
    world_pass(w, KITH_MIN);
    assert_false(has_drained(w, 1));
    world_restart(w, 2);
    world_until(w, has_drained(w, 1), KITH_MIN);
    world_free(w);
}

static void test_a_drain_waits_for_a_bus_server_that_can_move(void **state)
{
    (void)state;
    for (uint32_t servers = 1; servers <= 3; servers += 2) {
        struct world *w = with_servers(4, BUS_SERVICE, servers);
        unsigned host = world_host_of(w, BUS_SERVICE);

        drain(w, host);
        assert_false(reply_has(w, "warning"));
        world_until(w, has_drained(w, host), KITH_MIN);
        assert_int_equal(world_running_on(w, host, BUS_SERVICE), 0);
        world_free(w);
    }
}

static void test_a_drain_says_what_has_nowhere_to_go(void **state)
{
    (void)state;
    struct world *w = with_servers(3, "app", 3);

    drain(w, 1);
    assert_true(reply_has(w, "cannot finish until app can move: each other host"));
    world_pass(w, KITH_MIN);
    assert_false(has_drained(w, 1));
    assert_true(why_has(w, "app", "its host is drained, but it stays: each other host"));
    world_free(w);
}

static void test_why_does_not_call_a_returned_daemon_down(void **state)
{
    (void)state;
    struct world *w = with_servers(3, "app", 3);

    world_crash(w, 1);
    world_dead(w, 1, 0);
    world_pass(w, KITH_MIN);
    world_restart(w, 1);
    world_pass(w, KITH_MIN);
    assert_true(why_has(w, "app", "daemon was down"));
    assert_false(reply_has(w, "is down"));
    world_free(w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_slot_moves_to_the_target_host),
        cmocka_unit_test(test_random_moves_leave_one_instance),
        cmocka_unit_test(test_one_instance_remains_when_no_host_is_eligible),
        cmocka_unit_test(test_a_drain_leaves_one_of_three_bus_servers),
        cmocka_unit_test(test_a_drain_waits_for_a_bus_server_that_the_majority_needs),
        cmocka_unit_test(test_a_drain_waits_for_a_bus_server_that_can_move),
        cmocka_unit_test(test_a_drain_says_what_has_nowhere_to_go),
        cmocka_unit_test(test_why_does_not_call_a_returned_daemon_down),
        cmocka_unit_test(test_a_drain_lasts_until_the_run_of_a_job_is_over),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
