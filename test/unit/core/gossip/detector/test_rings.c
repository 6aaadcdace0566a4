#include "core/gossip/detector/rings.h"

#include "test.h"

#include <string.h>

static struct ulid id_of(unsigned n)
{
    struct ulid id = {{0}};
    id.b[0] = 1;
    id.b[14] = (uint8_t)(n >> 8);
    id.b[15] = (uint8_t)n;
    return id;
}

/* The rings borrow the ids. */
static bool put_in(struct rings *r, unsigned n)
{
    static struct ulid ids[1000];
    assert_in_range(n, 0, sizeof(ids) / sizeof(ids[0]) - 1);
    ids[n] = id_of(n);
    return rings_set_member(r, &ids[n], true);
}

static struct rings *rings_of(unsigned n)
{
    struct rings *r = rings_new();
    for (unsigned i = 0; i < n; i++)
        assert_true(put_in(r, i));
    return r;
}

static bool among(const struct ulid *ids, size_t n, const struct ulid *id)
{
    for (size_t i = 0; i < n; i++) {
        if (ulid_equal(&ids[i], id))
            return true;
    }
    return false;
}

static void every_member_has_the_maximum_of_distinct_observers(void **unused)
{
    (void)unused;
    static const unsigned sizes[] = {1, 2, 3, 4, 5, 10, 39, 40, 50, 79, 80, 300};
    for (size_t s = 0; s < sizeof(sizes) / sizeof(sizes[0]); s++) {
        unsigned n = sizes[s];
        struct rings *r = rings_of(n);
        for (unsigned i = 0; i < n; i++) {
            struct ulid id = id_of(i), observers[RINGS_OBSERVERS];
            size_t found = rings_list_observers(r, &id, observers);
            assert_int_equal(found,
                             n - 1 < rings_observer_count(n) ? n - 1 : rings_observer_count(n));
            for (size_t k = 0; k < found; k++) {
                assert_false(ulid_equal(&observers[k], &id));
                assert_false(among(observers, k, &observers[k]));
            }
        }
        rings_free(r);
    }
}

static void observer_count_is_small_and_grows_by_at_most_one_per_member(void **unused)
{
    (void)unused;
    assert_int_equal(rings_observer_count(1), RINGS_OBSERVERS_MIN);
    assert_int_equal(rings_observer_count(30), RINGS_OBSERVERS_MIN);
    assert_int_equal(rings_observer_count(60), 7);
    assert_int_equal(rings_observer_count(5000), RINGS_OBSERVERS);
    for (size_t n = 1; n < 200; n++) {
        assert_true(rings_observer_count(n + 1) >= rings_observer_count(n));
        assert_true(rings_observer_count(n + 1) <= rings_observer_count(n) + 1);
    }
}

static void subjects_of(unsigned n)
{
    struct rings *r = rings_of(n);
    size_t total = 0;
    for (unsigned i = 0; i < n; i++) {
        struct ulid id = id_of(i), subjects[RINGS_SUBJECTS];
        size_t found = rings_list_subjects(r, &id, subjects);
        total += found;
        for (unsigned k = 0; k < n; k++) {
            struct ulid other = id_of(k), observers[RINGS_OBSERVERS];
            size_t m = rings_list_observers(r, &other, observers);
            assert_int_equal(among(observers, m, &id), among(subjects, found, &other));
        }
    }
    assert_int_equal(total, n * rings_observer_count(n));
    rings_free(r);
}

static void subjects_are_the_inverse_of_observers(void **unused)
{
    (void)unused;
    subjects_of(20);
    subjects_of(50);
    subjects_of(120);
}

static void the_order_of_arrival_does_not_matter(void **unused)
{
    (void)unused;
    struct rings *a = rings_of(40), *b = rings_new();
    for (unsigned i = 60; i-- > 0;)
        put_in(b, i);
    for (unsigned i = 40; i < 60; i++) {
        struct ulid id = id_of(i);
        assert_true(rings_set_member(b, &id, false));
        assert_false(rings_set_member(b, &id, false));
    }
    for (unsigned i = 0; i < 60; i++) {
        struct ulid id = id_of(i), in_a[RINGS_OBSERVERS], in_b[RINGS_OBSERVERS];
        size_t n = rings_list_observers(a, &id, in_a);
        assert_int_equal(n, rings_observer_count(40));
        assert_int_equal(rings_list_observers(b, &id, in_b), n);
        assert_memory_equal(in_a, in_b, n * sizeof(*in_a));
    }
    rings_free(a);
    rings_free(b);
}

static void a_member_that_goes_is_replaced_and_the_other_observers_stay(void **unused)
{
    (void)unused;
    struct rings *r = rings_of(100);
    struct ulid id = id_of(7), before[RINGS_OBSERVERS], after[RINGS_OBSERVERS];
    rings_list_observers(r, &id, before);
    assert_true(rings_set_member(r, &before[3], false));
    assert_int_equal(rings_list_observers(r, &id, after), RINGS_OBSERVERS);
    size_t stayed = 0;
    for (size_t i = 0; i < RINGS_OBSERVERS; i++)
        stayed += among(after, RINGS_OBSERVERS, &before[i]);
    assert_int_equal(stayed, RINGS_OBSERVERS - 1);
    rings_free(r);
}

static void most_observers_share_the_arc_of_their_subject(void **unused)
{
    (void)unused;
    static const unsigned sizes[] = {3, 2 * RINGS_ARC - 1, 2 * RINGS_ARC, 1000};
    for (size_t s = 0; s < sizeof(sizes) / sizeof(sizes[0]); s++) {
        struct rings *r = rings_of(sizes[s]);
        struct ulid first = id_of(0), observers[RINGS_OBSERVERS];
        size_t pairs = 0, shared = 0, with_first = 0;
        for (unsigned i = 0; i < sizes[s]; i++) {
            struct ulid id = id_of(i);
            size_t n = rings_list_observers(r, &id, observers);
            pairs += n;
            while (n > 0)
                shared += rings_arc_start(r, &observers[--n]) == rings_arc_start(r, &id);
            with_first += rings_arc_start(r, &id) == rings_arc_start(r, &first);
        }
        assert_in_range(shared, sizes[s] < 2 * RINGS_ARC ? pairs : pairs * 3 / 4, pairs);
        assert_in_range(with_first, 1, 3 * RINGS_ARC);
        rings_free(r);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_member_has_the_maximum_of_distinct_observers),
        cmocka_unit_test(observer_count_is_small_and_grows_by_at_most_one_per_member),
        cmocka_unit_test(subjects_are_the_inverse_of_observers),
        cmocka_unit_test(the_order_of_arrival_does_not_matter),
        cmocka_unit_test(a_member_that_goes_is_replaced_and_the_other_observers_stay),
        cmocka_unit_test(most_observers_share_the_arc_of_their_subject),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
