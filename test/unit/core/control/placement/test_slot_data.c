#include "core/control/placement/slot_data.h"

#include "core/control/host/local_instance.h"
#include "core/control/requests/explain.h"
#include "world.h"

#include <string.h>

#include "test.h"

/* Creates three hosts and a single-instance database that has been healthy for a while. */
static struct world *with_db(enum data_kind data, kith_time wait_us, unsigned *ret_host)
{
    struct world *w = world_new(3);
    struct service_spec spec = world_spec("db", 1, NULL);

    spec.data = data;
    spec.data_wait_ms = (uint64_t)(wait_us / KITH_MS);
    world_apply(w, 0, &spec, 1);
    world_until(w, world_healthy(w, 0, "db") == 1, 5 * KITH_SEC);
    world_run(w, 5 * KITH_SEC);
    *ret_host = world_host_of(w, "db");
    return w;
}

static unsigned other_than(unsigned host)
{
    return (host + 1) % 3;
}

static void assert_problem(struct world *w, unsigned seen_by, const char *part)
{
    struct arena mem = {0};
    struct ranking tally = {.mem = &mem};
    struct bytes problem =
        explain_problem(&w->nodes[seen_by].control->scheduler, &w->nodes[seen_by].control->context,
                        world_service(w, seen_by, "db"), &tally);

    assert_non_null(strstr(arena_str(&mem, problem), part));
    arena_deinit(&mem);
}

static void test_stateful_slot_waits_for_its_host(void **state)
{
    (void)state;
    unsigned host;
    struct world *w = with_db(DATA_KIND_PERSISTENT, 0, &host);

    world_power_off(w, host);
    world_run(w, 30 * KITH_MIN);
    assert_int_equal(world_running(w, "db"), 0);
    assert_problem(w, other_than(host), "it waits for that host");
    world_restart(w, host);
    world_until(w, world_healthy(w, other_than(host), "db") == 1, 10 * KITH_SEC);
    assert_int_equal(world_host_of(w, "db"), host);
    world_free(w);
}

/* First the daemon exits while the instance keeps running. Then the host is lost. */
static void test_unresponsive_stateful_instance_is_not_healthy(void **state)
{
    (void)state;
    unsigned host;
    struct world *w = with_db(DATA_KIND_PERSISTENT, 0, &host);

    world_crash(w, host);
    world_dead(w, host, other_than(host));
    world_run(w, 8 * KITH_SEC);
    assert_int_equal(world_healthy(w, other_than(host), "db"), 1);
    world_darken(w, host);
    world_until(w, world_healthy(w, other_than(host), "db") == 0, 10 * KITH_SEC);
    assert_problem(w, other_than(host), "it waits for that host");
    world_free(w);
}

/* One that counts, since it uses ${data}, and may start with nothing. */
static struct world *with_cache(unsigned *ret_host)
{
    struct world *w = world_new(3);
    struct service_spec spec = world_spec("db", 1, NULL);
    struct bytes uses_data = bytes_str("${data}");

    spec.argv = &uses_data;
    spec.argv_n = 1;
    world_apply(w, 0, &spec, 1);
    world_until(w, world_healthy(w, 0, "db") == 1, 5 * KITH_SEC);
    world_run(w, 5 * KITH_SEC);
    *ret_host = world_host_of(w, "db");
    return w;
}

static void fail_over(struct world *w, unsigned host)
{
    world_power_off(w, host);
    world_until(w, world_running(w, "db") == 1 && world_healthy(w, other_than(host), "db") == 1,
                2 * KITH_SEC);
}

static struct data_list data_of(struct world *w, unsigned node, struct arena *mem)
{
    struct get_data request = {.service = bytes_str("db")};
    struct data_list answer;
    struct wire_error err;
    struct buf out = {0};

    get_data_encode(&out, &request);
    world_request(w, node, WIRE_GET_DATA, buf_bytes(&out));
    buf_deinit(&out);
    world_run(w, 100 * KITH_MS);
    assert_int_equal(w->reply_kind, WIRE_DATA_LIST);
    assert_int_equal(data_list_decode(&answer, arena_bytes(mem, buf_bytes(&w->reply)), mem, &err),
                     0);
    return answer;
}

/* The host returns with its old data, which is set aside and reported. */
static void test_old_data_of_a_returning_host_is_set_aside(void **state)
{
    (void)state;
    unsigned host;
    struct world *w = with_cache(&host);
    struct arena mem = {0};

    assert_int_equal(data_of(w, 0, &mem).data_n, 1);
    fail_over(w, host);
    world_restart(w, host);
    world_run(w, 20 * KITH_SEC);
    struct data_list is = data_of(w, other_than(host), &mem);

    assert_int_equal(is.data_n, 2);
    assert_true(is.data[0].current);
    assert_false(is.data[1].current);
    assert_true(is.data[1].superseded_ms > 0);
    assert_true(ulid_equal(&is.data[1].node, &w->nodes[host].id));
    assert_null(strstr(buf_cstr(&w->log), "WRONG"));

    struct change drop = {
        .kind = COMMAND_KIND_DROP_DATA, .service = bytes_str("db"), .lineage = is.data[1].lineage};
    struct buf out = {0};

    change_encode(&out, &drop);
    world_request(w, other_than(host), WIRE_CHANGE, buf_bytes(&out));
    world_run(w, 1 * KITH_SEC);
    assert_true(world_done(w));
    assert_int_equal(data_of(w, 0, &mem).data_n, 1);
    buf_reset(&out);
    drop.lineage = is.data[0].lineage;
    change_encode(&out, &drop);
    world_request(w, other_than(host), WIRE_CHANGE, buf_bytes(&out));
    world_run(w, 1 * KITH_SEC);
    assert_true(world_refused(w, "is using this data"));
    buf_deinit(&out);
    arena_deinit(&mem);
    world_free(w);
}

/* The slot moves back and forth, and starts empty each time. Each host keeps one previous directory. */
static void test_cache_never_starts_on_outdated_data(void **state)
{
    (void)state;
    unsigned host;
    struct world *w = with_cache(&host);
    struct arena mem = {0};

    for (unsigned round = 0; round < 12; round++) {
        host = world_host_of(w, "db");
        fail_over(w, host);
        world_restart(w, host);
        world_run(w, 20 * KITH_SEC);
    }
    assert_null(strstr(buf_cstr(&w->log), "WRONG"));
    assert_in_range(data_of(w, 0, &mem).data_n, 2, 6);
    arena_deinit(&mem);
    world_free(w);
}

static const struct instance *one_that_starts(struct world *w)
{
    const struct instance *i = service_first_instance(world_service(w, 0, "db"));

    return i && i->state == INSTANCE_STATE_STARTING ? i : NULL;
}

/* A host that was isolated knows an old placement, and an instance of a newer one whose host has not reported its
 * data yet. */
static void test_starting_instance_keeps_its_own_data(void **state)
{
    (void)state;
    struct world *w = world_new(1);
    struct service_spec spec = world_spec("db", 1, NULL);
    struct bytes uses_data = bytes_str("${data}");
    struct placement former = {0};

    spec.argv = &uses_data;
    spec.argv_n = 1;
    world_apply(w, 0, &spec, 1);
    world_until(w, one_that_starts(w), 5 * KITH_SEC);
    former.row.node = w->nodes[0].id;
    former.row.data_node = w->nodes[0].id;
    former.row.lineage.b[0] = former.row.instance.b[0] = 1;
    struct placement_row next = {.node = w->nodes[0].id,
                                 .instance = *instance_id(one_that_starts(w))};

    slot_data_fill_placement(&w->nodes[0].control->context.catalog, world_service(w, 0, "db"),
                             &former, &next);
    assert_false(ulid_equal(&next.lineage, &former.row.lineage));
    assert_true(ulid_equal(&next.data_node, &w->nodes[0].id));
    world_free(w);
}

static void test_cache_slot_fails_over_without_waiting(void **state)
{
    (void)state;
    unsigned host;
    struct world *w = with_db(DATA_KIND_CACHE, 0, &host);

    fail_over(w, host);
    world_free(w);
}

static void test_stateful_slot_waits_for_the_configured_time(void **state)
{
    (void)state;
    unsigned host;
    struct world *w = with_db(DATA_KIND_PERSISTENT, 5 * KITH_MIN, &host);

    world_power_off(w, host);
    world_run(w, 4 * KITH_MIN);
    assert_int_equal(world_running(w, "db"), 0);
    world_until(w, world_healthy(w, other_than(host), "db") == 1, 90 * KITH_SEC);
    world_free(w);
}

static void test_stateful_slot_waits_for_a_host_that_left(void **state)
{
    (void)state;
    unsigned host;
    struct world *w = with_db(DATA_KIND_PERSISTENT, 0, &host);

    world_leave(w, host);
    world_run(w, 10 * KITH_MIN);
    assert_int_equal(world_running(w, "db"), 0);
    assert_problem(w, other_than(host), "it waits for that host");
    world_free(w);
}

/* With several services, some have their coordinator on a host that stays. */
static void test_stateful_slots_start_at_once_after_each_reboot(void **state)
{
    (void)state;
    const char *names[] = {"db", "files", "mail", "queue", "search", "wiki"};
    struct world *w = world_new(3);

    for (size_t k = 0; k < sizeof(names) / sizeof(*names); k++) {
        struct service_spec spec = world_spec(names[k], 2, NULL);

        spec.data = DATA_KIND_PERSISTENT;
        world_apply(w, 0, &spec, 1);
    }
    for (int reboots = 0; reboots < 3; reboots++) {
        world_run(w, 2 * KITH_MIN);
        struct turn t = world_begin(&w->nodes[1]);

        control_leave(w->nodes[1].control, &t);
        world_finish(&w->nodes[1], &t);
        world_run(w, reboots < 2 ? 10 * KITH_SEC : 90 * KITH_SEC);
        world_shut_down(w, 1);
        world_restart(w, 1);
        world_run(w, 10 * KITH_SEC);
        for (size_t k = 0; k < sizeof(names) / sizeof(*names); k++)
            assert_int_equal(world_healthy(w, 0, names[k]), 2);
    }
    world_free(w);
}

static void test_a_slot_that_is_wanted_again_finds_its_data(void **state)
{
    (void)state;
    unsigned host;
    struct world *w = with_db(DATA_KIND_PERSISTENT, 0, &host);

    for (unsigned round = 0; round < 4; round++) {
        world_change(w, 0, COMMAND_KIND_SCALE, "db", 0, false);
        world_until(w, world_running(w, "db") == 0, 20 * KITH_SEC);
        world_run(w, 30 * KITH_MIN); /* nothing is known of its instance any more */
        world_change(w, 0, COMMAND_KIND_SCALE, "db", 1, false);
        world_until(w, world_healthy(w, 0, "db") == 1, 5 * KITH_SEC);
        assert_int_equal(world_host_of(w, "db"), host);
    }
    world_free(w);
}

/* No data was created on the host that refused. */
static void test_a_host_that_refused_has_no_data(void **state)
{
    (void)state;
    struct world *w = world_new(3);
    struct service_spec spec = world_spec("db", 1, NULL);

    spec.data = DATA_KIND_PERSISTENT;
    spec.ports = &(struct port_spec){.name = spec.ports[0].name, .port = 7000};
    w->taken_port = 7000;
    world_apply(w, 0, &spec, 1);
    world_run(w, 10 * KITH_SEC);
    assert_int_equal(world_running(w, "db"), 0);
    const struct placement *p = service_first_placement(world_service(w, 0, "db"));
    struct data_location is = slot_data_locate(&w->nodes[0].control->context.catalog, p);

    assert_true(ulid_is_zero(&is.node));
    w->taken_port = 0;
    world_until(w, world_healthy(w, 0, "db") == 1, 30 * KITH_SEC);
    world_free(w);
}

static enum data_kind restart_daemon(struct world *w, unsigned host)
{
    unsigned other = other_than(host);

    world_restart(w, host);
    world_pass(w, 30 * KITH_SEC);
    return target_spec(&w->nodes[other].control->context.catalog, world_service(w, other, "db"))
        ->data;
}

static void report_no_lineage(struct node *n)
{
    struct local_instance *i = local_instances_first(&n->control->local_instances);
    struct turn t = world_begin(n);

    i->data_lineage = (struct ulid){0};
    local_instance_publish(&n->control->context, &t, i);
    world_finish(n, &t);
    world_pass(n->world, KITH_SEC);
}

static void test_a_service_of_the_first_release_becomes_stateful(void **state)
{
    (void)state;
    for (int overrides = 0; overrides < 2; overrides++) {
        unsigned host;
        struct world *w = with_cache(&host);
        struct service_spec cache = world_spec("db", 1, NULL);
        struct bytes uses_data = bytes_str("${data}");
        size_t started = world_log_end(w);

        assert_int_equal(restart_daemon(w, host), DATA_KIND_CACHE);
        report_no_lineage(&w->nodes[host]);
        assert_int_equal(restart_daemon(w, host), DATA_KIND_PERSISTENT);
        if (overrides) {
            cache.argv = &uses_data;
            cache.argv_n = 1;
            world_apply(w, 0, &cache, 1);
            world_pass(w, 10 * KITH_SEC);
            assert_int_equal(restart_daemon(w, host), DATA_KIND_CACHE);
        }
        assert_int_equal(world_logged(w, "start db", started), 0);
        world_power_off(w, host);
        world_pass(w, 5 * KITH_MIN);
        assert_int_equal(world_running(w, "db"), overrides);
        world_free(w);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_stateful_slot_waits_for_its_host),
        cmocka_unit_test(test_unresponsive_stateful_instance_is_not_healthy),
        cmocka_unit_test(test_old_data_of_a_returning_host_is_set_aside),
        cmocka_unit_test(test_cache_never_starts_on_outdated_data),
        cmocka_unit_test(test_starting_instance_keeps_its_own_data),
        cmocka_unit_test(test_cache_slot_fails_over_without_waiting),
        cmocka_unit_test(test_stateful_slot_waits_for_the_configured_time),
        cmocka_unit_test(test_stateful_slot_waits_for_a_host_that_left),
        cmocka_unit_test(test_stateful_slots_start_at_once_after_each_reboot),
        cmocka_unit_test(test_a_slot_that_is_wanted_again_finds_its_data),
        cmocka_unit_test(test_a_host_that_refused_has_no_data),
        cmocka_unit_test(test_a_service_of_the_first_release_becomes_stateful),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
