#include "core/control/services/edge_history.h"

#include "world.h"

#include "test.h"

static void apply(struct world *w, unsigned node, const char *name, const char *edges)
{
    struct service_spec spec = world_edges(w, name, 1, edges);

    world_apply(w, node, &spec, 1);
    assert_true(world_done(w));
    world_pass(w, 3 * KITH_SEC);
}

static const struct graph_versions *versions(struct world *w, unsigned node)
{
    return world_question(w, node, WIRE_GET_GRAPH_VERSIONS, &(struct get_graph_versions){0});
}

/* "api db none>needs;" for each edge, at the last host; NULL: refused. */
static const char *diff(struct world *w, const char *from, const char *to)
{
    const struct graph_diff *d =
        world_question(w, w->nodes_n - 1, WIRE_GET_GRAPH_DIFF,
                       &(struct get_graph_diff){bytes_str(from), bytes_str(to)});
    const char *text = d ? "" : NULL;

    for (uint32_t k = 0; d && k < d->changes_n; k++)
        text =
            arena_printf(&w->kept, "%s" BYTES_FMT " " BYTES_FMT " %s>%s;", text,
                         BYTES_ARG(d->changes[k].from), BYTES_ARG(d->changes[k].to),
                         edge_kind_name(d->changes[k].before), edge_kind_name(d->changes[k].after));
    return text;
}

static void test_edge_changes_create_versions_that_can_be_diffed(void **state)
{
    struct world *w = world_new(2);

    (void)state;
    apply(w, 0, "db", "");
    assert_int_equal(versions(w, 0)->versions_n, 0);
    assert_string_equal(diff(w, "", ""), "");
    apply(w, 0, "api", "db cache?");
    apply(w, 1, "api", "db:stop cache?");
    apply(w, 0, "api", "db queue?");
    const struct graph_versions *all = versions(w, 1);

    assert_int_equal(all->versions_n, 3);
    assert_true(all->versions[0].number == 3 && all->versions[0].edges == 2 &&
                all->versions[0].added == 1 && all->versions[0].removed == 1 &&
                all->versions[0].changed == 1);
    assert_string_equal(diff(w, "", ""),
                        "api cache wants>none;api db needs_stop>needs;api queue none>wants;");
    assert_string_equal(diff(w, "1", ""), "api cache wants>none;api queue none>wants;");
    assert_string_equal(diff(w, "2", "0"), "api cache wants>none;api db needs_stop>none;");
    assert_string_equal(diff(w, "", ulid_text(&all->versions[1].command).s),
                        "api db needs>needs_stop;");
    assert_null(diff(w, "4", ""));
    assert_null(diff(w, "-1", ""));
    assert_null(diff(w, "1", "99999999999999999999999"));
    assert_true(world_refused(w, "give a number from 0 to 3"));
    world_free(w);
}

static void test_a_removed_service_keeps_its_past_for_a_while(void **state)
{
    struct world *w = world_new(2);

    (void)state;
    apply(w, 0, "db", "");
    apply(w, 0, "api", "db");
    world_change(w, 0, COMMAND_KIND_RM, "db", 0, /* cascade= */ true);
    world_until(w, !world_service(w, 1, "api") && !world_service(w, 1, "db"), KITH_MIN);
    world_pass(w, KITH_SEC);
    assert_int_equal(versions(w, 1)->versions_n, 2);
    assert_string_equal(diff(w, "0", "1"), "api db none>needs;");
    assert_string_equal(diff(w, "", ""), "api db needs>none;");
    const struct row *kept = state_first(w->nodes[0].state, TABLE_ID_PAST_EDGES, (struct bytes){0});

    assert_true(kept->expires_ms > 0);
    assert_null(state_next(w->nodes[0].state, kept, (struct bytes){0})); /* db had no edges */
    world_free(w);
}

static void test_automatic_rollback_creates_a_version(void **state)
{
    struct world *w = world_new(2);
    struct service_spec bad = world_mode("api", 1, "sick");

    (void)state;
    apply(w, 0, "api", "db?");
    bad.rollback_ms = 5000;
    world_apply(w, 0, &bad, 1);
    world_pass(w, KITH_MIN);
    assert_int_equal(versions(w, 0)->versions_n, 3);
    assert_true(ulid_is_zero(&versions(w, 0)->versions[0].command));
    assert_string_equal(diff(w, "", ""), "api db none>wants;");
    world_free(w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_edge_changes_create_versions_that_can_be_diffed),
        cmocka_unit_test(test_a_removed_service_keeps_its_past_for_a_while),
        cmocka_unit_test(test_automatic_rollback_creates_a_version),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
