#include "test.h"
#include "view.h"

#define FIVE 5

static void while_no_root_is_known_all_links_are_eager(void **unused)
{
    (void)unused;
    struct view v;
    view_init(&v, FIVE);
    view_link(&v, 6, KITH_MS);
    view_link(&v, 7, KITH_MS);
    assert_int_equal(broadcast_tree_eager_mask(&v.tree), 3);
    view_deinit(&v);
}

static void parent_is_on_the_shortest_path_to_the_root(void **unused)
{
    (void)unused;
    struct view v;
    view_init(&v, FIVE);
    int near = view_link(&v, 6, 10 * KITH_MS), far = view_link(&v, 7, 100 * KITH_MS);
    view_beacon(&v, 7, 1, 1, 1000, 1);
    assert_int_equal(broadcast_tree_eager_mask(&v.tree), 1u << far);
    assert_int_equal(view_sent(&v, 0, WIRE_BEACON), 1);
    /* A shorter path in the same round, advertised after a delay. */
    view_beacon(&v, 6, 1, 1, 2000, 1);
    assert_int_equal(broadcast_tree_eager_mask(&v.tree), 1u << near);
    view_wait(&v, 60 * KITH_MS);
    assert_int_equal(view_sent(&v, 0, WIRE_BEACON), 2);
    view_deinit(&v);
}

static void path_cost_includes_a_penalty_per_hop(void **unused)
{
    (void)unused;
    struct view v;
    view_init(&v, FIVE);
    int one = view_link(&v, 6, 12 * KITH_MS);
    view_link(&v, 7, KITH_MS);
    view_beacon(&v, 7, 1, 1, 2 * BROADCAST_TREE_HOP_COST, 8); /* nearer, by two hops more */
    view_beacon(&v, 6, 1, 1, 0, 0);
    assert_int_equal(broadcast_tree_eager_mask(&v.tree), 1u << one);
    view_deinit(&v);
}

static void neighbour_that_chose_this_peer_is_a_child(void **unused)
{
    (void)unused;
    struct view v;
    view_init(&v, FIVE);
    int up = view_link(&v, 6, KITH_MS), down = view_link(&v, 7, KITH_MS);
    int beside = view_link(&v, 8, KITH_MS);
    view_beacon(&v, 6, 1, 1, 1000, 1);
    view_beacon(&v, 7, 1, 1, 3000, FIVE);
    view_beacon(&v, 8, 1, 1, 3000, 9);
    assert_int_equal(broadcast_tree_eager_mask(&v.tree), 1u << up | 1u << down);
    view_beacon(&v, 8, 1, 1, 3000, FIVE);
    view_beacon(&v, 7, 1, 1, 3000, 8);
    assert_int_equal(broadcast_tree_eager_mask(&v.tree), 1u << up | 1u << beside);
    view_deinit(&v);
}

/* Within a round, a peer never picks a parent that is farther from the root than itself, because that could be a
 * descendant. */
static void parents_form_no_cycle(void **unused)
{
    (void)unused;
    struct view v;
    view_init(&v, FIVE);
    int up = view_link(&v, 6, KITH_MS);
    view_link(&v, 7, KITH_MS);
    view_beacon(&v, 6, 1, 1, 1000, 1);
    view_beacon(&v, 7, 1, 1, 30000, 8);
    view_unlink(&v, up);
    assert_int_equal(v.tree.distance_us, BROADCAST_TREE_NO_PATH);
    view_beacon(&v, 7, 1, 2, 30000, 8); /* a new round came another way than through this peer */
    assert_int_equal(v.tree.parent, 1);
    assert_in_range(v.tree.distance_us, 30000, 50000);
    view_deinit(&v);
}

/* The distance advertised before the path got longer still applies, because a neighbour may rely on it. */
static void shortest_distance_is_remembered_within_a_round(void **unused)
{
    (void)unused;
    struct view v;
    view_init(&v, FIVE);
    int up = view_link(&v, 6, KITH_MS), second = view_link(&v, 7, 100 * KITH_MS);
    view_link(&v, 8, KITH_MS);
    view_beacon(&v, 6, 1, 1, 1000, 1); /* this peer is 11.5 ms away */
    view_beacon(&v, 7, 1, 1, 11000, 1);
    view_beacon(&v, 8, 1, 1, 30000, 9);
    view_unlink(&v, up);
    assert_int_equal(v.tree.parent, second);
    assert_in_range(v.tree.distance_us, 60000, 80000);
    view_unlink(&v, second); /* member 8 may be below this peer */
    assert_int_equal(v.tree.distance_us, BROADCAST_TREE_NO_PATH);
    view_deinit(&v);
}

static void peer_without_a_path_advertises_that_and_reattaches(void **unused)
{
    (void)unused;
    struct view v;
    view_init(&v, FIVE);
    int up = view_link(&v, 6, KITH_MS), below = view_link(&v, 7, KITH_MS);
    int beside = view_link(&v, 8, KITH_MS);
    view_beacon(&v, 6, 1, 1, 1000, 1);
    view_beacon(&v, 7, 1, 1, 20000, FIVE);
    view_beacon(&v, 8, 1, 1, 30000, 9);
    view_forget(&v);
    view_unlink(&v, up);
    assert_int_equal(view_sent(&v, 0, WIRE_BEACON), 1);
    assert_int_equal(broadcast_tree_eager_mask(&v.tree), 1u << below | 1u << beside);
    assert_int_equal(v.core.counts.tree_cuts, 1);
    view_beacon(&v, 8, 1, 1, BROADCAST_TREE_NO_PATH, 0); /* it was below, and has none either */
    assert_int_equal(broadcast_tree_eager_mask(&v.tree), 1u << below);
    view_beacon(&v, 7, 1, 1, 20000, 9); /* which found another way, but is none in this round */
    assert_int_equal(v.tree.distance_us, BROADCAST_TREE_NO_PATH);
    view_beacon(&v, 7, 1, 2, 20000, 9);
    assert_int_equal(v.tree.parent, below);
    view_deinit(&v);
}

static void parent_without_a_path_is_dropped(void **unused)
{
    (void)unused;
    struct view v;
    view_init(&v, FIVE);
    view_link(&v, 6, KITH_MS);
    int other = view_link(&v, 7, 100 * KITH_MS);
    view_beacon(&v, 6, 1, 1, 9000, 1);
    view_beacon(&v, 7, 1, 1, 1000, 1);
    view_forget(&v);
    view_beacon(&v, 6, 1, 1, BROADCAST_TREE_NO_PATH, 0);
    assert_int_equal(v.tree.parent, other);
    assert_int_equal(view_sent(&v, 0, WIRE_BEACON), 1);
    assert_int_equal(v.core.counts.tree_cuts, 0);
    view_deinit(&v);
}

static void a_delayed_beacon_moves_nothing(void **unused)
{
    (void)unused;
    struct view v;
    view_init(&v, FIVE);
    int near = view_link(&v, 6, 10 * KITH_MS), far = view_link(&v, 7, 100 * KITH_MS);
    view_beacon(&v, 6, 1, 1, 1000, 1);
    view_beacon(&v, 7, 1, 2, 1000, 1);
    view_wait(&v, 100 * KITH_MS);
    assert_int_equal(v.tree.parent, near);
    view_beacon(&v, 6, 1, 2, 1000, 1);
    assert_int_equal(v.tree.parent, near);
    view_beacon(&v, 7, 1, 3, 1000, 1); /* but a parent that stays silent is dropped */
    view_wait(&v, 2500 * KITH_MS);
    assert_int_equal(v.tree.parent, far);
    assert_int_equal(v.core.counts.tree_parents, 2);
    view_deinit(&v);
}

/* The round that awaits the parent's beacon came from a neighbour that has since become a descendant. */
static void round_that_no_neighbour_offers_is_abandoned(void **unused)
{
    (void)unused;
    struct view v;
    view_init(&v, FIVE);
    int up = view_link(&v, 6, 10 * KITH_MS);
    view_link(&v, 7, 10 * KITH_MS);
    view_beacon(&v, 6, 1, 1, 1000, 1);
    view_beacon(&v, 7, 1, 2, 30000, 8);
    view_beacon(&v, 7, 1, 2, 30000, FIVE);
    view_wait(&v, 2500 * KITH_MS);
    assert_int_equal(v.tree.parent, up);
    assert_true(broadcast_tree_deadline(&v.tree) > v.turn.now_us);
    view_deinit(&v);
}

static void lowest_live_id_is_the_root(void **unused)
{
    (void)unused;
    struct view v;
    view_init(&v, 2);
    view_link(&v, 6, KITH_MS);
    view_beacon(&v, 6, 3, 1, 1000, 3);
    assert_int_equal(v.tree.root.b[15], 3);
    view_beacon(&v, 6, 1, 1, 1000, 1);
    assert_int_equal(v.tree.root.b[15], 1);
    view_beacon(&v, 6, 3, 2, 1000, 3); /* of a higher one nothing is taken while the lower lives */
    assert_int_equal(v.tree.root.b[15], 1);
    view_forget(&v);
    view_wait(&v, 10 * KITH_SEC);
    assert_int_equal(view_sent(&v, 0, WIRE_BEACON), 0);
    view_dies(&v, 1); /* now this peer is the lowest */
    view_wait(&v, 10 * KITH_SEC);
    assert_int_equal(view_sent(&v, 0, WIRE_BEACON), 2);
    assert_int_equal(v.tree.root.b[15], 2);
    view_deinit(&v);
}

#define ROUND(n) ((UINT64_C(1) << 32) + (n))

static void successor_takes_over_with_the_next_term(void **unused)
{
    (void)unused;
    struct view v;
    view_init(&v, FIVE);
    int up = view_link(&v, 6, KITH_MS);
    view_beacon(&v, 6, 1, 1, 1000, 1);
    struct beacon b = {
        .root = view_id(1), .round = ROUND(2), .next_root = view_id(FIVE), .term = 3};
    view_forget(&v);
    view_tell(&v, 6, &b);
    assert_int_equal(v.tree.root.b[15], FIVE);
    assert_int_equal(v.tree.term, 4);
    assert_int_equal(view_sent(&v, 0, WIRE_BEACON), 1);
    b.round = ROUND(3); /* the former root has not heard of it yet */
    b.next_root = view_id(0);
    view_tell(&v, 6, &b);
    assert_int_equal(v.tree.root.b[15], FIVE);
    view_wait(&v, 2 * BROADCAST_TREE_ROUND + KITH_SEC);
    assert_int_equal(view_sent(&v, 0, WIRE_BEACON), 3);
    /* Another was named, too, before this one was heard of: the lower id counts. */
    b = (struct beacon){.root = view_id(2), .round = ROUND(1), .term = 4};
    view_tell(&v, 6, &b);
    assert_int_equal(v.tree.root.b[15], 2);
    assert_int_equal(v.tree.parent, up);
    view_deinit(&v);
}

static void a_higher_term_counts_more_than_a_lower_id(void **unused)
{
    (void)unused;
    struct view v;
    view_init(&v, FIVE);
    view_link(&v, 6, KITH_MS);
    struct beacon b = {.root = view_id(7), .round = ROUND(1), .term = 1, .next_root = view_id(8)};
    view_tell(&v, 6, &b);
    assert_true(ulid_equal(&v.tree.heir, &b.next_root)); /* passed on to those below */
    view_beacon(&v, 6, 1, 9, 1000, 1);
    assert_int_equal(v.tree.root.b[15], 7);
    b = (struct beacon){.root = view_id(8), .round = ROUND(1), .term = 2};
    view_tell(&v, 6, &b);
    assert_int_equal(v.tree.root.b[15], 8);
    view_deinit(&v);
}

/* The peer was once a successor, with a term above another root's, and has restarted since. Three roots that each
 * outrank the next would alternate as fast as beacons travel. */
static void previous_incarnation_of_a_root_is_obsolete(void **unused)
{
    (void)unused;
    struct view v;
    view_init(&v, FIVE);
    view_link(&v, 6, KITH_MS);
    view_link(&v, 7, KITH_MS);
    struct beacon former = {.root = view_id(8), .round = ROUND(9), .term = 3};
    struct beacon other = {.root = view_id(9), .round = ROUND(1), .term = 2};
    struct beacon present = {.root = view_id(8), .round = 2 * ROUND(0) + 1, .term = 1};
    view_tell(&v, 7, &former);
    view_tell(&v, 7, &present);
    assert_int_equal(v.tree.term, 1);
    view_tell(&v, 6, &other);
    assert_true(ulid_equal(&v.tree.root, &other.root));
    view_forget(&v);
    for (int i = 0; i < 3; i++) {
        view_tell(&v, 6, &former);
        view_tell(&v, 7, &present);
        view_tell(&v, 6, &other);
    }
    assert_true(ulid_equal(&v.tree.root, &other.root));
    assert_int_equal(view_sent(&v, 0, WIRE_BEACON), 0);
    view_deinit(&v);
}

/* Members 2 to 9 told where they are, 100 ms after each other on a line. */
static void on_a_line(struct view *v, int64_t first_us)
{
    for (unsigned i = 2; i <= VIEW_MEMBERS; i++) {
        struct ulid id = view_id(i);
        struct probe p = {
            .coord = {.x = first_us + 100000 * (int64_t)i, .height = 100, .error = 100}};
        struct probe_ack ack;
        coordinates_on_probe(v->core.coordinates, &v->turn, &id, &p, &ack);
    }
}

static void peripheral_root_appoints_a_central_successor(void **unused)
{
    (void)unused;
    struct view v;
    view_init(&v, 1);
    view_link(&v, 6, KITH_MS);
    on_a_line(&v, 2000000);
    view_wait(&v, 2 * BROADCAST_TREE_ROUND);
    assert_true(ulid_is_zero(&v.tree.heir)); /* where it is itself is not known yet */
    view_place(&v, 1, 1000);
    view_wait(&v, BROADCAST_TREE_ROUND);
    assert_in_range(v.tree.heir.b[15], 5, 6);
    assert_int_equal(v.core.counts.tree_heirs, 1);
    view_dies(&v, 5);
    view_dies(&v, 6); /* the next in the middle, then */
    view_wait(&v, BROADCAST_TREE_ROUND);
    assert_int_equal(v.tree.heir.b[15] == 4 || v.tree.heir.b[15] == 7, 1);
    view_deinit(&v);
}

static void a_root_in_the_middle_stays(void **unused)
{
    (void)unused;
    struct view v;
    view_init(&v, 1);
    view_link(&v, 6, KITH_MS);
    on_a_line(&v, -550000);
    view_place(&v, 1, 1000);
    view_wait(&v, 6 * BROADCAST_TREE_ROUND);
    assert_true(ulid_equal(&v.tree.root, &v.core.self));
    assert_int_equal(v.core.counts.tree_heirs, 0);
    view_deinit(&v);
}

static void invalid_beacons_are_ignored(void **unused)
{
    (void)unused;
    struct view v;
    view_init(&v, FIVE);
    view_link(&v, 6, KITH_MS);
    view_beacon(&v, 6, 99, 1, 1000, 0);                   /* of nobody */
    view_beacon(&v, 6, 1, UINT64_C(5000) << 32, 1000, 0); /* a round of a far incarnation */
    view_beacon(&v, 6, 1, 1, UINT64_C(1) << 60, 0);       /* from beyond the moon */
    view_beacon(&v, 9, 1, 1, 1000, 0);                    /* of no neighbour */
    assert_true(ulid_is_zero(&v.tree.root));
    view_deinit(&v);
}

static size_t count_direct_beacons(const struct view *v)
{
    size_t count = 0;
    for (unsigned member = 1; member <= VIEW_MEMBERS; member++)
        count += member == 6 ? 0 : view_sent(v, member, WIRE_BEACON);
    return count;
}

/* The root and the member with the lowest id are alive, but no link leads to them. */
static void peer_that_stays_without_a_root_looks_beyond_its_neighbours(void **unused)
{
    (void)unused;
    struct view v;
    view_init(&v, FIVE);
    view_link(&v, 6, KITH_MS);
    view_beacon(&v, 6, 1, 1, 1000, 1);
    for (int round = 0; round < 40; round++) {
        view_wait(&v, BROADCAST_TREE_ROUND);
        if (round == 4)
            assert_int_equal(count_direct_beacons(&v), 0);
    }
    assert_in_range(count_direct_beacons(&v), 1, 20);
    view_deinit(&v);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(while_no_root_is_known_all_links_are_eager),
        cmocka_unit_test(parent_is_on_the_shortest_path_to_the_root),
        cmocka_unit_test(path_cost_includes_a_penalty_per_hop),
        cmocka_unit_test(neighbour_that_chose_this_peer_is_a_child),
        cmocka_unit_test(parents_form_no_cycle),
        cmocka_unit_test(shortest_distance_is_remembered_within_a_round),
        cmocka_unit_test(peer_without_a_path_advertises_that_and_reattaches),
        cmocka_unit_test(parent_without_a_path_is_dropped),
        cmocka_unit_test(a_delayed_beacon_moves_nothing),
        cmocka_unit_test(round_that_no_neighbour_offers_is_abandoned),
        cmocka_unit_test(lowest_live_id_is_the_root),
        cmocka_unit_test(successor_takes_over_with_the_next_term),
        cmocka_unit_test(a_higher_term_counts_more_than_a_lower_id),
        cmocka_unit_test(previous_incarnation_of_a_root_is_obsolete),
        cmocka_unit_test(peripheral_root_appoints_a_central_successor),
        cmocka_unit_test(a_root_in_the_middle_stays),
        cmocka_unit_test(invalid_beacons_are_ignored),
        cmocka_unit_test(peer_that_stays_without_a_root_looks_beyond_its_neighbours),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
