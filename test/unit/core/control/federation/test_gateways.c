/* Gateway selection: all members choose the same gateways, and during an upgrade only hosts that support bridges. */
#include "core/control/federation/gateways.h"

#include "world.h"

#include "test.h"

#define NODES 5u

/* The number of the one with that rank, as `seen_by` sees it; NODES: none, or several. */
static unsigned ranked(struct world *w, unsigned seen_by, uint32_t rank)
{
    unsigned found = NODES, count = 0;

    for (unsigned i = 0; i < NODES; i++) {
        if (gateways_rank(w->nodes[seen_by].members, bytes_str("eu"), &w->nodes[i].id) == rank) {
            found = i;
            count++;
        }
    }
    return count == 1 ? found : NODES;
}

static void restart_as(struct world *w, unsigned node, uint32_t older)
{
    w->nodes[node].older = older;
    world_crash(w, node);
    world_restart(w, node);
    world_pass(w, KITH_SEC);
}

static bool is_agreed(struct world *w, unsigned first, unsigned second)
{
    unsigned i = 0;

    while (i < NODES && ranked(w, i, 0) == first && ranked(w, i, 1) == second)
        i++;
    return i == NODES;
}

/* Hosts are upgraded one at a time. In the end the same two hosts are gateways as at the start. */
static void only_upgraded_hosts_are_gateways(void **state)
{
    struct world *w = world_new(NODES);

    (void)state;
    unsigned first = ranked(w, 0, 0), second = ranked(w, 0, 1);

    assert_true(is_agreed(w, first, second));
    for (unsigned i = 0; i < NODES; i++)
        restart_as(w, i, FEATURE_LEVEL - FEATURE_RELAYS + 1);
    assert_true(is_agreed(w, first, second));
    for (unsigned i = 0, upgraded = 0; i < NODES; i++) {
        if (i == first || i == second)
            continue;
        restart_as(w, i, 0);
        upgraded++;
        if (upgraded == 1)
            assert_true(is_agreed(w, i, first));
        else
            assert_true(ranked(w, 0, 0) != first && ranked(w, 0, 1) != first);
    }
    restart_as(w, first, 0);
    restart_as(w, second, 0);
    assert_true(is_agreed(w, first, second));
    world_free(w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_upgraded_hosts_are_gateways),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
