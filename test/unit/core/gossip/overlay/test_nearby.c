#include "core/gossip/overlay/nearby.h"
#include "test.h"

static struct ulid id(unsigned n)
{
    struct ulid u = {{0}};
    u.b[15] = (uint8_t)n;
    return u;
}

static void nearest_measured_peer_is_best(void **unused)
{
    (void)unused;
    struct nearby n = {0};
    struct ulid one = id(1), two = id(2), three = id(3);
    assert_null(nearby_find_nearest(&n, NULL, 0, 0));
    nearby_update(&n, &one, 5000);
    nearby_update(&n, &two, 9000);
    nearby_update(&n, &two, 3000);
    nearby_update(&n, &two, 7000); /* one slow sample does not raise the distance */
    nearby_update(&n, &three, 0);
    assert_true(ulid_equal(&nearby_find_nearest(&n, NULL, 0, 0)->id, &two));
    assert_int_equal(nearby_find_nearest(&n, NULL, 0, 0)->rtt_us, 3000);
    assert_true(ulid_equal(&nearby_find_nearest(&n, &two, 1, 0)->id, &one));
    nearby_defer(&n, &two, 100);
    assert_true(ulid_equal(&nearby_find_nearest(&n, NULL, 0, 99)->id, &one));
    assert_true(ulid_equal(&nearby_find_nearest(&n, NULL, 0, 100)->id, &two));
    nearby_forget(&n, &two);
    assert_true(ulid_equal(&nearby_find_nearest(&n, NULL, 0, 100)->id, &one));
}

static void farthest_peer_is_evicted(void **unused)
{
    (void)unused;
    struct nearby n = {0};
    for (unsigned i = 1; i <= NEARBY_MAX; i++) {
        struct ulid u = id(i);
        nearby_update(&n, &u, 1000 * (kith_time)i);
    }
    struct ulid far = id(100), near = id(101), heard_of = id(102), all[NEARBY_MAX];
    nearby_update(&n, &far, 1000 * (NEARBY_MAX + 1));
    for (unsigned i = 0; i < NEARBY_MAX; i++)
        all[i] = id(i + 1);
    assert_null(nearby_find_nearest(&n, all, NEARBY_MAX, 0));
    nearby_update(&n, &near, 10);
    assert_true(ulid_equal(&nearby_find_nearest(&n, NULL, 0, 0)->id, &near));
    nearby_update(&n, &heard_of, 0); /* may be nearer still */
    assert_true(ulid_equal(&nearby_pick_unmeasured(&n, NULL, 0)->id, &heard_of));
}

static void unresponsive_peer_is_forgotten(void **unused)
{
    (void)unused;
    struct nearby n = {0};
    struct ulid silent = id(1);
    nearby_update(&n, &silent, 0);
    for (int i = 0; i < NEARBY_PINGS_MAX; i++)
        assert_non_null(nearby_pick_unmeasured(&n, NULL, 0));
    assert_null(nearby_pick_unmeasured(&n, NULL, 0));
    assert_null(nearby_pick_unmeasured(&n, NULL, 0));
    nearby_update(&n, &silent, 0);
    assert_non_null(nearby_pick_unmeasured(&n, NULL, 0));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(nearest_measured_peer_is_best),
        cmocka_unit_test(farthest_peer_is_evicted),
        cmocka_unit_test(unresponsive_peer_is_forgotten),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
