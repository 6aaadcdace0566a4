#include "core/gossip/common/newcomers.h"

#include "core/state/state.h"
#include "test.h"

/* A peer that has admitted some hosts. */
struct house {
    struct newcomers guests;
    struct effects out;
    struct post post;
    struct turn turn;
};

static void house_init(struct house *h)
{
    *h = (struct house){.post = {.cluster = {{7}}, .self = {{1}}, .boot = {{1}}}};
    struct state_config config = {
        .cluster = h->post.cluster, .self = h->post.self, .incarnation = 1};
    h->turn = (struct turn){.now_us = KITH_HOUR,
                            .wall_us = KITH_HOUR,
                            .out = &h->out,
                            .post = &h->post,
                            .state = state_new(&config)};
    state_begin_step(h->turn.state, h->turn.wall_us, 0);
}

static void house_deinit(struct house *h)
{
    state_free(h->turn.state);
    effects_deinit(&h->out);
}

static void newcomer_receives_updates_until_it_expires(void **unused)
{
    (void)unused;
    struct house h;
    house_init(&h);
    assert_false(newcomers_has_any(&h.guests, KITH_HOUR));
    newcomers_add(&h.guests, KITH_HOUR, /* route= */ 5, /* token= */ 0);
    newcomers_add(&h.guests, KITH_HOUR + KITH_SEC, /* route= */ 6, /* token= */ 3);
    assert_true(newcomers_has_any(&h.guests, KITH_HOUR + KITH_SEC));
    newcomers_send(&h.guests, &h.turn, bytes_str("news"), (struct bytes){0});

    assert_int_equal(h.out.count, 2);
    assert_int_equal(h.out.items[0].kind, EFFECT_REPLY);
    assert_int_equal(h.out.items[0].reply.route, 5);
    assert_int_equal(h.out.items[0].wait, 0);
    assert_int_equal(h.out.items[1].reply.route, 6);
    assert_int_equal(h.out.items[1].wait, 3); /* not before its welcome */
    assert_int_equal(h.out.wait, 0);

    assert_true(newcomers_has_any(&h.guests, KITH_HOUR + NEWCOMERS_TTL));
    assert_int_equal(h.guests.n, 1);
    assert_false(newcomers_has_any(&h.guests, KITH_HOUR + KITH_SEC + NEWCOMERS_TTL));
    house_deinit(&h);
}

static void rows_reach_newcomers_and_the_seed_only_when_durable(void **unused)
{
    (void)unused;
    struct house h;
    house_init(&h);
    state_put_local(h.turn.state, bytes_str("name"), bytes_str("value"));
    uint64_t token = state_unstored_token(h.turn.state);
    assert_true(token > 0);
    newcomers_add(&h.guests, KITH_HOUR, /* route= */ 5, /* token= */ 0);
    newcomers_send(&h.guests, &h.turn, bytes_str("news"), bytes_str("tcp://10.0.0.1:5484"));
    assert_int_equal(h.out.count, 2);
    assert_int_equal(h.out.items[0].kind, EFFECT_SEND);
    assert_int_equal(h.out.items[0].send.lane, WIRE_LANE_MEMBER);
    assert_int_equal(h.out.items[0].wait, token);
    assert_int_equal(h.out.items[1].kind, EFFECT_REPLY);
    assert_int_equal(h.out.items[1].wait, token);
    house_deinit(&h);
}

static void oldest_newcomer_is_evicted_and_duplicates_are_merged(void **unused)
{
    (void)unused;
    struct newcomers g = {0};
    newcomers_add(&g, KITH_HOUR, /* route= */ 1, 0);
    newcomers_add(&g, KITH_HOUR, /* route= */ 1, 0);
    assert_int_equal(g.n, 1);
    for (uint64_t route = 2; route <= NEWCOMERS_MAX + 1; route++)
        newcomers_add(&g, KITH_HOUR, route, 0);
    assert_int_equal(g.n, NEWCOMERS_MAX);
    assert_int_equal(g.list[0].route, 2);
    assert_int_equal(g.list[NEWCOMERS_MAX - 1].route, NEWCOMERS_MAX + 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(newcomer_receives_updates_until_it_expires),
        cmocka_unit_test(rows_reach_newcomers_and_the_seed_only_when_durable),
        cmocka_unit_test(oldest_newcomer_is_evicted_and_duplicates_are_merged),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
