#include "core/gossip/overlay/neighbours_internal.h"
#include "test.h"
#include "view.h"

static int link_all(struct view *v)
{
    for (unsigned i = 0; i < NEIGHBOURS_MAX; i++)
        view_link(v, 2 + i, KITH_MS);
    return NEIGHBOURS_MAX;
}

/* The peer accepted more neighbours than its target because their requests were urgent. */
static void surplus_links_outside_the_tree_are_closed(void **unused)
{
    (void)unused;
    struct view v;
    view_init(&v, 1);
    link_all(&v);
    v.links.eager_mask = 0xffu & ~(1u << 2 | 1u << 5);
    neighbours_trim(&v.links, &v.turn);
    assert_int_equal(neighbours_count(&v.links), NEIGHBOURS_WANTED + 1);
    assert_false(neighbours_is_used(&v.links, 2));
    assert_false(neighbours_is_used(&v.links, 5));
    view_deinit(&v);
}

static void surplus_links_are_closed_even_if_all_are_in_use(void **unused)
{
    (void)unused;
    struct view v;
    view_init(&v, 1);
    link_all(&v);
    v.links.eager_mask = 0xff;
    neighbours_trim(&v.links, &v.turn);
    assert_int_equal(neighbours_count(&v.links), NEIGHBOURS_WANTED + 1);
    view_deinit(&v);
}

static void near_link_in_use_becomes_a_random_link(void **unused)
{
    (void)unused;
    struct view v;
    view_init(&v, 1);
    link_all(&v);
    for (int i = 0; i < NEIGHBOURS_NEAR + 2; i++)
        v.links.slots[i].near = true;
    neighbours_add_rtt_sample(&v.links.slots[3], 90 * KITH_MS);
    v.links.slots[3].rtts_us[0] = 90 * KITH_MS; /* the farthest */
    v.links.eager_mask = 1u << 3;
    neighbours_trim(&v.links, &v.turn);
    assert_true(neighbours_is_used(&v.links, 3));
    assert_false(v.links.slots[3].near);
    assert_int_equal(neighbours_count_near(&v.links), NEIGHBOURS_NEAR);
    assert_int_equal(neighbours_count(&v.links), NEIGHBOURS_WANTED + 1);
    view_deinit(&v);
}

#define CANDIDATE 9

/* How often it asks a candidate that is 1 ms away, if all its links have this round trip. */
static size_t asks_of_a_candidate(kith_time rtt_us, kith_time after_us, size_t *ret_near)
{
    struct view v;
    struct ulid candidate = view_id(CANDIDATE);
    view_init(&v, 1);
    neighbours_start(&v.links, &v.turn);
    for (unsigned i = 0; i < NEIGHBOURS_WANTED; i++)
        view_link(&v, 2 + i, rtt_us);
    nearby_update(&v.links.nearby, &candidate, KITH_MS);
    v.turn.now_us += after_us;
    neighbours_on_time(&v.links, &v.turn);
    size_t asks = view_sent(&v, CANDIDATE, WIRE_LINK_OPEN_REQUEST);
    *ret_near = neighbours_count_near(&v.links);
    view_deinit(&v);
    return asks;
}

static void a_candidate_is_asked_only_if_it_is_nearer_than_the_measured_links(void **unused)
{
    (void)unused;
    size_t near;
    assert_int_equal(asks_of_a_candidate(50 * KITH_MS, NEIGHBOURS_NEAR_FIRST, &near), 1);
    assert_int_equal(asks_of_a_candidate(50 * KITH_MS, NEIGHBOURS_NEAR_FIRST - 1, &near), 0);
    assert_int_equal(asks_of_a_candidate(2 * KITH_MS, NEIGHBOURS_NEAR_FIRST, &near), 0);
    assert_int_equal(near, NEIGHBOURS_NEAR);
}

static size_t pings_of_a_round(struct view *v)
{
    view_forget(v);
    v->turn.now_us += NEIGHBOURS_PING;
    neighbours_on_time(&v->links, &v->turn);
    return view_sent(v, 2, WIRE_LINK_PING);
}

/* The requests for links in 15 s, of which none gets a response. */
static size_t unanswered_asks(kith_time allowance_us)
{
    struct view v;
    size_t asks = 0;
    view_init(&v, 1);
    v.core.extra_timeout_us = allowance_us;
    neighbours_start(&v.links, &v.turn);
    for (int second = 0; second < 15; second++) {
        neighbours_on_time(&v.links, &v.turn);
        v.turn.now_us += KITH_SEC;
    }
    for (unsigned member = 2; member <= VIEW_MEMBERS; member++)
        asks += view_sent(&v, member, WIRE_LINK_OPEN_REQUEST);
    view_deinit(&v);
    return asks;
}

static void an_overloaded_host_waits_for_slow_links_instead_of_opening_more(void **unused)
{
    (void)unused;
    assert_true(unanswered_asks(/* allowance_us= */ 0) > (size_t)2 * NEIGHBOURS_WANTED);
    assert_in_range(unanswered_asks(12 * KITH_SEC), 1, NEIGHBOURS_WANTED);

    struct view v;
    view_init(&v, 1);
    v.core.extra_timeout_us = 2 * NEIGHBOURS_PING;
    int slot = view_link(&v, 2, KITH_MS);
    for (int round = 0; round < 5; round++)
        assert_int_equal(pings_of_a_round(&v), 1);
    assert_int_equal(pings_of_a_round(&v), 0);
    assert_false(neighbours_is_used(&v.links, slot));
    view_deinit(&v);
}

static void an_equal_digest_saves_one_ping_but_does_not_delay_the_end_of_a_link(void **unused)
{
    (void)unused;
    struct view v;
    struct ulid id = view_id(2);
    view_init(&v, 1);
    v.core.sync = sync_new(v.members);
    int slot = view_link(&v, 2, KITH_MS);
    assert_int_equal(pings_of_a_round(&v), 1);
    view_pong(&v, 2, state_digest(v.state));
    assert_int_equal(pings_of_a_round(&v), 1); /* too few round trips */
    view_pong(&v, 2, state_digest(v.state) + 1);
    assert_int_equal(pings_of_a_round(&v), 1);
    view_pong(&v, 2, state_digest(v.state));
    neighbours_mark_seen(&v.links, &id, v.turn.now_us);
    assert_int_equal(pings_of_a_round(&v), 0);
    assert_int_equal(pings_of_a_round(&v), 1);
    assert_int_equal(pings_of_a_round(&v), 1);
    assert_true(neighbours_is_used(&v.links, slot));
    assert_int_equal(pings_of_a_round(&v), 0);
    assert_false(neighbours_is_used(&v.links, slot));
    sync_free(v.core.sync);
    view_deinit(&v);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(surplus_links_outside_the_tree_are_closed),
        cmocka_unit_test(surplus_links_are_closed_even_if_all_are_in_use),
        cmocka_unit_test(near_link_in_use_becomes_a_random_link),
        cmocka_unit_test(a_candidate_is_asked_only_if_it_is_nearer_than_the_measured_links),
        cmocka_unit_test(an_overloaded_host_waits_for_slow_links_instead_of_opening_more),
        cmocka_unit_test(an_equal_digest_saves_one_ping_but_does_not_delay_the_end_of_a_link),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
