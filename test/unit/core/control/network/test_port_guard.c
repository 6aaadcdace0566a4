/* Whom `kith cluster firewall` admits, and what it reports about hosts of an older release. */
#include "core/control/network/port_guard.h"

#include "test.h"
#include "world.h"

static unsigned plans, admitted; /* of the first host; `admitted` is from its last plan */

static bool record_plan(struct node *n, const struct effect *e)
{
    if (e->kind == EFFECT_PORT_FILTER && n->index == 0) {
        plans++;
        admitted = 0;
        for (uint32_t i = 0; i < e->port_filter.members_n; i++)
            admitted += bytes_equal_str(e->port_filter.members[i], n->world->nodes[2].host);
    }
    return e->kind == EFFECT_PORT_FILTER || e->kind == EFFECT_KNOCK;
}

static struct world *start_world(void)
{
    struct world *w = world_new(3);

    plans = 0;
    w->on_effect = record_plan;
    world_pass(w, KITH_SEC);
    return w;
}

static bool turn_on(struct world *w)
{
    bool done = world_question(w, 0, WIRE_PUT_FIREWALL,
                               &(struct put_firewall){.action = FIREWALL_ACTION_ON});

    if (done)
        world_pass(w, KITH_SEC);
    return done;
}

static void set_release(struct world *w, uint32_t level)
{
    world_crash(w, 2);
    w->nodes[2].older = FEATURE_LEVEL - level;
    world_restart(w, 2);
    world_pass(w, KITH_SEC);
}

static void older_host_prevents_it_or_is_admitted_and_named(void **state)
{
    (void)state;
    struct world *w = start_world();

    set_release(w, FEATURE_FIREWALL - 1);
    assert_true(!turn_on(w) && world_refused(w, "upgrade them first"));
    assert_int_equal(plans, 0);
    set_release(w, FEATURE_LEVEL);
    assert_true(turn_on(w));
    set_release(w, FEATURE_FIREWALL - 1);
    assert_int_equal(admitted, 1);
    struct bytes problem = port_guard_read_problem(
        w->nodes[0].state, members_get(w->nodes[0].members, &w->nodes[2].id), &w->kept);

    assert_true(bytes_starts(problem, bytes_str("its version has no firewall")));
    world_free(w);
}

static void host_is_admitted_until_it_is_forgotten(void **state)
{
    (void)state;
    struct world *w = start_world();

    assert_true(turn_on(w));
    world_kill(w, 2);
    world_pass(w, 2 * KITH_MIN);
    assert_int_equal(admitted, 1);
    assert_int_equal(plans, 1);
    world_forget(w, 2, 0);
    world_pass(w, KITH_SEC);
    assert_int_equal(admitted, 0);
    world_free(w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(older_host_prevents_it_or_is_admitted_and_named),
        cmocka_unit_test(host_is_admitted_until_it_is_forgotten),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
