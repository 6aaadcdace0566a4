#include "core/gossip/overlay/near_search.h"
#include "test.h"
#include "view.h"

#define ONE 1

static const struct ulid *look(struct view *v, struct nearby *n, kith_time far_us)
{
    return near_search_next_candidate(n, &v->core, &v->turn, &v->core.self, 1, far_us);
}

/* Places the members on a line in order of number, 100 ms apart. */
static void init_on_a_line(struct view *v)
{
    view_init(v, ONE);
    view_place(v, ONE, 10000);
    for (unsigned i = 2; i <= VIEW_MEMBERS; i++)
        view_place(v, i, 100000 * (int64_t)i);
}

static void nearest_peer_by_coordinate_is_pinged(void **unused)
{
    (void)unused;
    struct view v;
    struct nearby n = {0};
    init_on_a_line(&v);
    const struct ulid *id = look(&v, &n, KITH_MIN);
    assert_non_null(id);
    assert_int_equal(id->b[15], 2);
    view_deinit(&v);
}

static void distant_peer_by_coordinate_is_not_pinged(void **unused)
{
    (void)unused;
    struct view v;
    struct nearby n = {0};
    init_on_a_line(&v);
    struct ulid heard_of = view_id(5);
    nearby_update(&n, &heard_of, 0);
    assert_null(look(&v, &n, 50 * KITH_MS));
    assert_null(nearby_pick_unmeasured(&n, NULL, 0));
    view_deinit(&v);
}

static void suggested_peers_are_measured_without_coordinates(void **unused)
{
    (void)unused;
    struct view v;
    struct nearby n = {0};
    struct ulid heard_of = view_id(5), dead = view_id(6);
    view_init(&v, ONE);
    assert_null(look(&v, &n, KITH_MIN));
    view_dies(&v, 6);
    nearby_update(&n, &dead, 0);
    nearby_update(&n, &heard_of, 0);
    const struct ulid *id = look(&v, &n, KITH_MIN);
    assert_non_null(id);
    assert_true(ulid_equal(id, &heard_of));
    view_deinit(&v);
}

static void rtt_from_the_detector_saves_a_ping(void **unused)
{
    (void)unused;
    struct view v;
    struct nearby n = {0};
    struct ulid measured = view_id(3);
    view_init(&v, ONE);
    gossip_ctx_record_rtt(&v.core, &measured, 7 * KITH_MS);
    assert_null(look(&v, &n, KITH_MIN));
    assert_true(nearby_is_measured(&n, &measured));
    assert_int_equal(nearby_find_nearest(&n, NULL, 0, 0)->rtt_us, 7 * KITH_MS);
    view_deinit(&v);
}

static void nearer_means_by_20_percent_and_2_ms(void **unused)
{
    (void)unused;
    assert_true(near_search_is_nearer(7900, 10000));
    assert_false(near_search_is_nearer(8100, 10000));
    assert_false(near_search_is_nearer(600, 2500));
    assert_false(near_search_is_nearer(0, 10000));
}

static void no_ping_if_no_peer_can_be_nearer(void **unused)
{
    (void)unused;
    struct view v;
    struct nearby n = {0};
    struct ulid heard_of = view_id(5);
    view_init(&v, ONE);
    nearby_update(&n, &heard_of, 0);
    assert_null(look(&v, &n, 2 * KITH_MS));
    assert_non_null(look(&v, &n, 3 * KITH_MS));
    view_deinit(&v);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(nearest_peer_by_coordinate_is_pinged),
        cmocka_unit_test(distant_peer_by_coordinate_is_not_pinged),
        cmocka_unit_test(suggested_peers_are_measured_without_coordinates),
        cmocka_unit_test(rtt_from_the_detector_saves_a_ping),
        cmocka_unit_test(nearer_means_by_20_percent_and_2_ms),
        cmocka_unit_test(no_ping_if_no_peer_can_be_nearer),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
