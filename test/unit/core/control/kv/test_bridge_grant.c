/* Several clusters redeem one invitation concurrently, each at a different host. */
#include "core/control/kv/bridge_grant.h"

#include "world.h"

#include "test.h"

static const struct key32 invite = {{7}};

static struct bridge_row bridge_of(struct world *w, unsigned node)
{
    struct bridge_row says = {0};
    struct wire_error err;
    const struct row *row = state_get(w->nodes[node].state, TABLE_ID_BRIDGE, bytes_str("us"));

    if (row)
        assert_int_equal(bridge_row_decode(&says, row->value, &w->says, &err), 0);
    return says;
}

static void write_invitation(struct world *w)
{
    struct turn t = world_begin(&w->nodes[0]);
    struct buf value = {0};

    bridge_row_encode(&value, &(struct bridge_row){.invite = invite});
    assert_int_equal(state_put(w->nodes[0].state, TABLE_ID_BRIDGE, bytes_str("us"),
                               buf_bytes(&value), /* major= */ 0, /* expires_ms= */ 0),
                     0);
    buf_deinit(&value);
    world_finish(&w->nodes[0], &t);
    world_pass(w, 100 * KITH_MS);
}

static bool ask(struct world *w, unsigned node, uint8_t cluster)
{
    struct control *c = w->nodes[node].control;
    struct turn t = world_begin(&w->nodes[node]);
    struct bridge_row want = {.cluster = {.b = {cluster}}, .invite = invite};
    bool asked = bridge_grant_propose(&c->kv, &c->context, &t, bytes_str("us"), &want);

    world_finish(&w->nodes[node], &t);
    return asked;
}

static void invitation_admits_only_one_cluster(void **state)
{
    (void)state;
    for (unsigned first = 0; first < 3; first++) {
        struct world *w = world_new(3);

        write_invitation(w);
        for (unsigned i = 0; i < 3; i++)
            assert_true(ask(w, (first + i) % 3, (uint8_t)(1 + i)));
        world_until(w,
                    bridge_of(w, 0).cluster.b[0] && bridge_of(w, 1).cluster.b[0] &&
                        bridge_of(w, 2).cluster.b[0],
                    2 * KITH_SEC);
        uint8_t who = bridge_of(w, 0).cluster.b[0];

        for (unsigned i = 0; i < 3; i++)
            assert_true(ask(w, i, (uint8_t)(1 + i)));
        world_pass(w, 5 * KITH_SEC);
        for (unsigned i = 0; i < 3; i++)
            assert_int_equal(bridge_of(w, i).cluster.b[0], who);
        world_free(w);
    }
}

static void no_cluster_joins_without_a_majority(void **state)
{
    struct world *w = world_new(3);

    (void)state;
    write_invitation(w);
    world_isolate(w, 2);
    world_pass(w, 1 * KITH_SEC);
    assert_false(ask(w, 2, 1));
    assert_true(ask(w, 0, 2));
    world_until(w, bridge_of(w, 1).cluster.b[0] == 2, 2 * KITH_SEC);
    world_free(w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(invitation_admits_only_one_cluster),
        cmocka_unit_test(no_cluster_joins_without_a_majority),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
