#include "core/control/requests/metrics_report.h"

#include "core/control/catalog/backup_rows.h"
#include "core/control/storage/backup_list.h"
#include "core/wire/event.h"
#include "world.h"

#include "test.h"

static const struct metrics_report *ask_report(struct world *w, unsigned node, bool host_only)
{
    return world_question(w, node, WIRE_GET_METRICS_REPORT,
                          &(struct get_metrics_report){host_only});
}

static struct world *with_service(unsigned nodes, struct service_spec spec)
{
    struct world *w = world_new(nodes);

    world_apply(w, 0, &spec, 1);
    world_until(w, world_healthy(w, 0, "db") == 2 && world_healthy(w, nodes - 1, "db") == 2,
                KITH_MIN);
    return w;
}

static void each_instance_is_reported_by_its_host(void **state)
{
    (void)state;
    struct world *w = with_service(2, world_spec("db", 2, NULL));
    const struct metrics_report *a = ask_report(w, 0, false), *b = ask_report(w, 1, true);

    assert_int_equal(a->services_n, 1);
    assert_true(a->services[0].desired == 2 && a->services[0].running == 2 &&
                a->services[0].healthy == 2);
    assert_int_equal(b->services_n, 0);
    assert_true(a->instances_n == 1 && b->instances_n == 1);
    assert_true(a->instances[0].healthy && !a->instances[0].measured);
    assert_false(bytes_equal(a->instances[0].slot, b->instances[0].slot));
    world_free(w);
}

static void cpu_time_adds_up_and_memory_does_not(void **state)
{
    (void)state;
    struct world *w = with_service(2, world_spec("db", 2, NULL));
    struct control *c = w->nodes[0].control;
    const struct metric_usage usage = {local_instances_first(&c->local_instances)->id, .cpu_us = 30,
                                       .memory_bytes = 4096};

    for (int step = 0; step < 2; step++)
        metrics_report_add_usage(c, &(struct event_measure){.usages = &usage, .usages_n = 1});
    const struct instance_metrics *i = ask_report(w, 0, true)->instances;

    assert_true(i->measured && i->cpu_us == 60 && i->memory_bytes == 4096);
    world_free(w);
}

static void a_rollout_repeats_no_slot(void **state)
{
    (void)state;
    struct world *w = with_service(1, world_spec("db", 2, NULL));

    world_change(w, 0, COMMAND_KIND_RESTART, "db", 0, false);
    assert_true(world_done(w));
    for (int step = 0; step < 300; step++) {
        const struct metrics_report *r = ask_report(w, 0, true);

        assert_in_range(r->instances_n, 1, 2);
        assert_true(r->instances_n == 1 ||
                    !bytes_equal(r->instances[0].slot, r->instances[1].slot));
        world_pass(w, 20 * KITH_MS);
    }
    world_free(w);
}

/* The metrics of the backups, after one of the slot. */
static struct backup_metrics after_backup(struct world *w, uint32_t number, int64_t age_ms)
{
    struct node *n = &w->nodes[0];
    const struct service *s = world_service(w, 0, "db");
    const struct slot slot = slot_ordinal(number);
    struct backup_key key = backup_key(BACKUP_KEY_STATUS, &s->id, &slot);
    struct turn t = world_begin(n);
    struct buf value = {0};

    backup_status_row_encode(&value, &(struct backup_status_row){
                                         .node = n->id, .saved_ms = t.wall_us / KITH_MS - age_ms});
    assert_int_equal(
        state_put(t.state, TABLE_ID_BACKUP, bytes_of(key.b, key.len), buf_bytes(&value), 0, 0), 0);
    struct backup_metrics ret = backup_list_metrics(&n->control->context, &t, s);

    world_finish(n, &t);
    buf_deinit(&value);
    return ret;
}

static void the_age_of_a_backup_is_that_of_the_oldest_replica(void **state)
{
    (void)state;
    struct service_spec spec = world_spec("db", 2, NULL);

    spec.data = DATA_KIND_PERSISTENT;
    struct world *w = with_service(1, spec);

    assert_false(after_backup(w, 0, 7000).complete);
    struct backup_metrics both = after_backup(w, 1, 2000);

    assert_true(both.complete);
    assert_int_equal(both.age_ms, 7000);
    world_free(w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_instance_is_reported_by_its_host),
        cmocka_unit_test(cpu_time_adds_up_and_memory_does_not),
        cmocka_unit_test(a_rollout_repeats_no_slot),
        cmocka_unit_test(the_age_of_a_backup_is_that_of_the_oldest_replica),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
