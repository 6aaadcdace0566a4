/* `kith change undo COMMAND`. */
#include "core/control/commands/revert.h"

#include "command_helpers.h"
#include "lib/base/rng.h"

#define UNDO(id) CHANGE(UNDO, "", .command = (id))

/* All that an undo is to bring back, in words. */
static void describe(struct world *w, struct buf *out)
{
    const struct context *c = &w->nodes[1].control->context;
    const struct content *n;

    NAMES_FOREACH(n, &c->catalog)
    {
        const struct service *s = catalog_find_current(&c->catalog, content_key(n));

        if (s && s->row.desired != DESIRED_REMOVED)
            buf_printf(out, BYTES_FMT " %u %u %s " BYTES_FMT "\n", BYTES_ARG(s->row.name),
                       s->count.count, s->spec_count.count, desired_name(s->row.desired),
                       BYTES_ARG(target_spec(&c->catalog, s)->env[0].value));
    }
    buf_printf(out, "drained %d\n", drains_has(&c->drains, &w->nodes[1].id));
}

static void change_something(struct world *w, struct rng *rng)
{
    static const char *const names[] = {"a", "b", "c"}, *const modes[] = {"x", "y", "z"};
    static const enum command_kind kinds[] = {
        COMMAND_KIND_SCALE,  COMMAND_KIND_STOP,  COMMAND_KIND_START,  COMMAND_KIND_ROLLBACK,
        COMMAND_KIND_RENAME, COMMAND_KIND_DRAIN, COMMAND_KIND_UNDRAIN};
    uint64_t which = rng_below(rng, 10);
    struct service_spec spec =
        world_mode(names[rng_below(rng, 3)], (uint32_t)rng_below(rng, 3), modes[rng_below(rng, 3)]);
    const struct service *s = catalog_find(&w->nodes[0].control->context.catalog, spec.name);
    char name[16];

    snprintf(name, sizeof(name), "n%u", (unsigned)w->correlation);
    if (s)
        spec.name = s->row.name;

    if (which < 7)
        ask(w, 0, WIRE_CHANGE,
            &(struct change){.kind = kinds[which],
                             .service = spec.name,
                             .count = spec.count,
                             .name = bytes_str(name),
                             .node = bytes_str("b")});
    else
        world_apply(w, 0, &spec, 1);
}

static void undo_in_reverse_order_restores_each_state(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 12; seed++) {
        struct world *w = world_new(2);
        struct buf before[21] = {{0}};
        struct ulid ids[20];
        struct rng rng;
        unsigned n = 0;

        rng_seed(&rng, seed);
        for (describe(w, &before[0]); n < 20; buf_reset(&before[n]), describe(w, &before[n])) {
            change_something(w, &rng);
            ids[n] = world_done(w) ? accepted(w, "") : ids[0];
            world_pass(w, 100 * KITH_MS);
            describe(w, &before[n + 1]);
            if (bytes_equal(buf_bytes(&before[n]), buf_bytes(&before[n + 1])))
                buf_reset(&before[n + 1]);
            else
                n++;
        }
        while (n-- > 0) {
            buf_reset(&before[n + 1]);
            (void)change(w, UNDO(ids[n]));
            describe(w, &before[n + 1]);
            assert_string_equal(buf_cstr(&before[n + 1]), buf_cstr(&before[n]));
            buf_deinit(&before[n + 1]);
        }
        buf_deinit(&before[0]);
        world_free(w);
    }
}

static void later_changes_are_kept_unless_forced(void **state)
{
    (void)state;
    struct world *w = world_new(2);

    (void)apply(w, world_mode("web", 1, "one"));
    struct ulid scale = change(w, CHANGE(SCALE, "web", .count = 2));
    struct ulid version = apply(w, world_mode("web", 2, "two"));

    (void)change(w, CHANGE(SCALE, "web", .count = 3));
    assert_refused(w, UNDO(scale), "web has changed since");
    (void)change(w, UNDO(version)); /* the count was not its business */
    assert_int_equal(count_of(w, 1, "web"), 3);
    struct ulid undo = change(w, CHANGE(UNDO, "", .command = scale, .force = true));

    assert_int_equal(count_of(w, 1, "web"), 1);
    assert_true(ulid_equal(&command(w, 1, undo)->cause, &scale));
    assert_refused(w, UNDO(scale), "already reverted");
    (void)change(w, UNDO(undo));
    world_until(w, world_with(w, "web", "one") == 3, 30 * KITH_SEC);
    world_free(w);
}

static void removal_can_be_undone_at_any_moment(void **state)
{
    (void)state;
    for (kith_time after_us = 0; after_us < 5 * KITH_SEC; after_us = 4 * after_us + LATENCY) {
        struct world *w = world_new(2);

        (void)apply(w, world_spec("db", 1, NULL));
        (void)apply(w, world_spec("api", 1, "db"));
        (void)change(w, CHANGE(SCALE, "api", .count = 2));
        world_until(w, world_healthy(w, 0, "api") == 2, 10 * KITH_SEC);
        ask(w, 0, WIRE_CHANGE, CHANGE(RM, "db", .cascade = true));
        struct ulid rm = accepted(w, "removes api, removes db");

        world_pass(w, after_us);
        (void)change(w, UNDO(rm));
        world_pass(w, 20 * KITH_SEC);
        assert_int_equal(world_healthy(w, 1, "api"), 2);
        assert_int_equal(world_running(w, "db"), 1);
        world_free(w);
    }
}

static void rejected_undo_reports_the_reason(void **state)
{
    (void)state;
    struct world *w = world_new(2);
    struct service_spec db = world_spec("db", 1, NULL);

    db.data = DATA_KIND_PERSISTENT;
    struct ulid created = apply(w, db);

    (void)apply(w, world_spec("api", 1, "db"));
    assert_refused(w, UNDO(created), "db is needed by api");
    struct ulid restart = change(w, CHANGE(RESTART, "api", .cascade = false));

    assert_refused(w, UNDO(restart), "this restart changed no count");
    struct ulid rm = change(w, CHANGE(RM, "db", .cascade = true));

    assert_refused(w, UNDO(rm), "a service with data");
    assert_refused(w, UNDO((struct ulid){{7}}), "there is no command");
    world_free(w);
}

static void neither_undo_nor_rollback_closes_a_cycle(void **state)
{
    (void)state;
    struct world *w = world_new(1);

    (void)apply(w, world_edges(w, "b", 0, ""));
    (void)apply(w, world_edges(w, "a", 0, "b"));
    struct ulid freed = apply(w, world_edges(w, "a", 0, ""));

    (void)apply(w, world_edges(w, "b", 0, "a"));
    assert_refused(w, UNDO(freed), "form a cycle");
    assert_refused(w, CHANGE(ROLLBACK, "a"), "form a cycle");
    (void)change(w, CHANGE(UNDO, "", .command = freed, .force = true));
    struct service_spec held = world_edges(w, "a", 0, "b");

    world_apply(w, 0, &held, 1);
    (void)accepted(w, "unchanged a; warning: the dependency of a on b is ignored");
    world_free(w);
}

static void the_undo_of_a_rename_takes_the_name_back(void **state)
{
    (void)state;
    for (int adopted = 0; adopted < 2; adopted++) {
        struct world *w = world_new(1);
        const struct catalog *c = &w->nodes[0].control->context.catalog;

        (void)apply(w, world_edges(w, "legacy", 0, ""));
        (void)apply(w, world_edges(w, "ghost", 0, "later"));
        struct ulid id = change(w, CHANGE(RENAME, "legacy", .name = bytes_str("later")));

        if (adopted)
            (void)apply(w, world_edges(w, "user", 0, "later"));
        (void)change(w, UNDO(id));
        assert_non_null(catalog_find_current(c, bytes_str("legacy")));
        assert_int_equal(catalog_find(c, bytes_str("later")) != NULL, adopted);
        world_free(w);
    }
}

static void restored_service_finds_a_renamed_one_removed_with_it(void **state)
{
    (void)state;
    struct world *w = world_new(1);

    (void)apply(w, world_edges(w, "db", 1, ""));
    (void)apply(w, world_edges(w, "api", 1, "db"));
    (void)change(w, CHANGE(RENAME, "db", .name = bytes_str("store")));
    struct ulid id = change(w, CHANGE(RM, "store", .cascade = true));

    world_until(w, !world_service(w, 0, "store") && !world_service(w, 0, "api"), KITH_MIN);
    (void)change(w, UNDO(id));
    world_until(w, world_healthy(w, 0, "api") == 1, KITH_MIN);
    world_free(w);
}

static void a_service_that_was_created_twice_is_removed_whole(void **state)
{
    (void)state;
    struct world *w = world_new(2);
    struct service_spec specs[] = {world_mode("twin", 1, "x"), world_mode("twin", 1, "y")};

    world_cut(w, 0, 1);
    for (unsigned k = 0; k < 2; k++)
        world_apply(w, k, &specs[k], 1);
    world_pass(w, 5 * KITH_SEC);
    world_heal(w, 0, 1);
    world_pass(w, 20 * KITH_SEC);
    (void)change(w, CHANGE(RM, "twin"));
    world_pass(w, KITH_MIN);
    assert_null(world_service(w, 1, "twin"));
    assert_int_equal(world_running(w, "twin"), 0);
    world_free(w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(undo_in_reverse_order_restores_each_state),
        cmocka_unit_test(later_changes_are_kept_unless_forced),
        cmocka_unit_test(removal_can_be_undone_at_any_moment),
        cmocka_unit_test(neither_undo_nor_rollback_closes_a_cycle),
        cmocka_unit_test(the_undo_of_a_rename_takes_the_name_back),
        cmocka_unit_test(restored_service_finds_a_renamed_one_removed_with_it),
        cmocka_unit_test(a_service_that_was_created_twice_is_removed_whole),
        cmocka_unit_test(rejected_undo_reports_the_reason),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
