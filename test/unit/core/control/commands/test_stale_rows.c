/* Garbage collection of stale rows, and the effects of `rm --force` and `--purge`. */
#include "core/control/commands/stale_rows.h"

#include "command_helpers.h"
#include "core/control/stacks/stack_contents.h"

static struct table_info table(struct world *w, const char *name)
{
    ask(w, 0, WIRE_GET_REGISTRY, &(struct get_registry){0});
    const struct registry *all = answer_of(w, WIRE_REGISTRY);

    for (uint32_t k = 0; k < all->tables_n; k++) {
        if (bytes_equal_str(all->tables[k].table, name))
            return all->tables[k];
    }
    return (struct table_info){0};
}

/* How many rows this would remove. */
static uint64_t stale(struct world *w, const char *remedy)
{
    ask(w, 0, WIRE_GET_REGISTRY, &(struct get_registry){.stale = true});
    const struct stale_list *all = answer_of(w, WIRE_STALE_LIST);
    uint64_t rows = 0;

    for (uint32_t k = 0; k < all->stale_n; k++)
        rows += has(all->stale[k].remedy, remedy) ? all->stale[k].rows : 0;
    return rows;
}

/* Commands expire meanwhile. */
static void days_pass(struct world *w, unsigned days)
{
    w->now_us += days * 24 * KITH_HOUR;
    for (unsigned k = 0; k < w->nodes_n; k++) {
        struct turn t = world_begin(&w->nodes[k]);

        state_on_timer(w->nodes[k].state);
        world_finish(&w->nodes[k], &t);
    }
}

static struct world *with_data(unsigned *ret_host)
{
    struct world *w = world_new(3);
    struct service_spec db = world_spec("db", 1, NULL);

    db.data = DATA_KIND_PERSISTENT;
    (void)apply(w, db);
    world_until(w, world_healthy(w, 0, "db") == 1 && table(w, "data").rows == 1, 10 * KITH_SEC);
    *ret_host = world_host_of(w, "db");
    return w;
}

static void only_unreferenced_rows_are_collected(void **state)
{
    (void)state;
    static const char *const modes[] = {"1", "2", "3", "4", "5", "6", "7", "8"};
    unsigned host;
    struct world *w = with_data(&host);
    struct turn t = world_begin(&w->nodes[0]);
    struct buf count = {0};

    count_row_encode(&count, &(struct count_row){.count = 2}); /* of a service that never came */
    assert_int_equal(
        state_put(t.state, TABLE_ID_COUNT, bytes_str("0123456789abcdef"), buf_bytes(&count), 0, 0),
        0);
    world_finish(&w->nodes[0], &t);
    buf_deinit(&count);
    for (size_t k = 0; k < 8; k++)
        (void)apply(w, world_mode("web", 0, modes[k]));
    (void)apply(w, world_spec("user", 0, "web"));
    (void)change(w, CHANGE(RENAME, "web", .name = bytes_str("www")));
    (void)change(w, CHANGE(RENAME, "www", .name = bytes_str("shop")));
    assert_int_equal(stale(w, ""), 0);
    days_pass(w, 1);
    assert_int_equal(stale(w, "collect"), 1); /* the count; commands refer to all else */
    days_pass(w, 30);
    assert_int_equal(table(w, "spec").stale, 8 - STACK_CONTENTS_GOOD_VERSIONS);
    assert_int_equal(table(w, "name").stale, 1); /* www; user needs web */
    (void)change(w, CHANGE(COLLECT, "", .cascade = false));
    assert_int_equal(stale(w, ""), 0);
    assert_true(table(w, "service").rows == 3 && table(w, "count").rows == 3 &&
                table(w, "data").rows == 1);
    assert_int_equal(table(w, "spec").rows, STACK_CONTENTS_GOOD_VERSIONS + 2);
    assert_true(world_service(w, 2, "web") && !world_service(w, 2, "www"));
    (void)change(w, CHANGE(ROLLBACK, "shop", .cascade = false));
    assert_int_equal(world_running(w, "db"), 1);
    world_isolate(w, 0);
    assert_refused(w, CHANGE(COLLECT, "", .cascade = false), "a majority of the voters");
    assert_true(stale(w, "kith host rm b") >= 1);
    world_free(w);
}

static void apply_versions(struct world *w, unsigned count)
{
    static unsigned serial;
    char mode[16];

    while (count--) {
        (void)snprintf(mode, sizeof(mode), "%u", serial++);
        (void)apply(w, world_mode("web", 0, mode));
    }
}

static void versions_stop_accumulating_without_a_collection(void **state)
{
    (void)state;
    const unsigned each_month = STACK_CONTENTS_KEPT_VERSIONS + 20;
    struct world *w = world_new(3);

    apply_versions(w, each_month);
    days_pass(w, 29);
    apply_versions(w, 1);
    assert_int_equal(table(w, "spec").rows, each_month + 1); /* all can be undone */
    days_pass(w, 2);
    apply_versions(w, 1);
    assert_int_equal(table(w, "spec").rows, STACK_CONTENTS_KEPT_VERSIONS);
    for (unsigned month = 0; month < 3; month++) {
        days_pass(w, 31);
        apply_versions(w, each_month);
        /* Undoing the month's first command needs the version before it. */
        assert_int_equal(table(w, "spec").rows, each_month + 1);
        assert_true(table(w, "version").rows <= each_month + 1);
    }
    (void)change(w, CHANGE(ROLLBACK, "web", .cascade = false));
    days_pass(w, 31);
    world_isolate(w, 0);
    apply_versions(w, 1);
    assert_int_equal(table(w, "spec").rows, each_month + 3); /* the majority may use any of them */
    world_free(w);
}

static void forced_removal_needs_no_other_host(void **state)
{
    (void)state;
    struct world *w = world_new(3);

    (void)apply(w, world_spec("db", 3, NULL));
    (void)apply(w, world_spec("api", 3, "db"));
    world_until(w, world_healthy(w, 0, "api") == 3, 10 * KITH_SEC);
    world_crash(w, 1); /* and nobody has found them dead */
    world_crash(w, 2);
    assert_refused(w, CHANGE(RM, "db", .cascade = false), "needed by api");
    ask(w, 0, WIRE_CHANGE, CHANGE(RM, "db", .force = true));
    (void)accepted(w, "it is still needed by api");
    assert_null(world_service(w, 0, "db"));
    (void)change(w, CHANGE(RM, "api", .cascade = false));
    (void)change(w, CHANGE(RM, "api", .force = true));
    world_restart(w, 1);
    world_restart(w, 2);
    world_until(w, world_running(w, NULL) == 0 && world_agree(w), 20 * KITH_SEC);
    assert_true(table(w, "service").rows + table(w, "name").rows + table(w, "placement").rows == 0);
    world_free(w);
}

static void force_takes_the_id_of_a_service_that_was_created_twice(void **state)
{
    (void)state;
    struct world *w = world_new(2);
    struct service_spec web = world_spec("web", 1, NULL);

    world_cut(w, 0, 1);
    (void)apply(w, web);
    world_apply(w, 1, &web, 1);
    struct ulid_text second = ulid_text(&world_service(w, 1, "web")->id);

    world_heal(w, 0, 1);
    world_pass(w, KITH_SEC);
    assert_int_equal(stale(w, second.s), 1);
    (void)change(w, CHANGE(RM, second.s, .force = true));
    assert_int_equal(table(w, "service").rows, 1);
    assert_non_null(world_service(w, 0, "web"));
    world_free(w);
}

static void recreated_service_waits_for_its_force_removed_predecessor(void **state)
{
    (void)state;
    struct world *w = world_new(1);
    struct service_spec db = world_spec("db", 1, NULL);

    db.data = DATA_KIND_PERSISTENT;
    world_trait(w, "db", TRAIT_DEAF);
    (void)apply(w, db);
    world_until(w, world_healthy(w, 0, "db") == 1, 10 * KITH_SEC);
    (void)change(w, CHANGE(RM, "db", .force = true));
    for ((void)apply(w, db); world_healthy(w, 0, "db") == 0; world_step(w))
        assert_true(world_running(w, "db") <= 1);
    world_free(w);
}

static void purge_removes_data_when_their_instance_has_ended(void **state)
{
    (void)state;
    for (unsigned way = 0; way < 4; way++) {
        unsigned host;
        struct world *w = with_data(&host);
        unsigned asked = (host + 1) % 3;

        if (way == 2)
            world_crash(w, host);
        ask(w, asked, WIRE_CHANGE, CHANGE(RM, "db", .purge = way < 3, .force = way == 1));
        (void)accepted(w, way < 3 ? "with 1 data directory" : "removes db");
        if (way == 2)
            world_restart(w, host);
        for (; world_running(w, "db"); world_step(w))
            assert_int_equal(sim_data_dirs_count(w->data_dirs, host), 1);
        world_pass(w, 5 * KITH_SEC);
        if (way == 3) { /* later */
            assert_int_equal(stale(w, "kith service rm --purge db"), 1);
            (void)change(w, CHANGE(RM, "db", .purge = true));
        }
        assert_int_equal(sim_data_dirs_count(w->data_dirs, host), 0);
        assert_int_equal(table(w, "data").rows, 0);
        assert_refused(w, CHANGE(RM, "db", .purge = true, .force = true), "there is no service db");
        world_free(w);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_unreferenced_rows_are_collected),
        cmocka_unit_test(versions_stop_accumulating_without_a_collection),
        cmocka_unit_test(forced_removal_needs_no_other_host),
        cmocka_unit_test(force_takes_the_id_of_a_service_that_was_created_twice),
        cmocka_unit_test(recreated_service_waits_for_its_force_removed_predecessor),
        cmocka_unit_test(purge_removes_data_when_their_instance_has_ended),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
