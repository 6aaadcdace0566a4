#include "lib/base/sorted_list.h"

#include "lib/base/rng.h"
#include "test.h"

#include <stdlib.h>

#define COUNT 5000u

static uint64_t items[COUNT];

static int compare(const void *element, const void *key)
{
    const uint64_t *a = element, *b = key;

    return (*a > *b) - (*a < *b);
}

static uint64_t number(const void *element)
{
    const uint64_t *a = element;

    return *a * UINT64_C(0x9e3779b97f4a7c15);
}

static uint64_t order(const void *element)
{
    return *(const uint64_t *)element;
}

static const struct sorted_list_ops by_comparison = {.compare = compare, .checksum = number};
static const struct sorted_list_ops by_order = {.checksum = number, .order = order};
static struct sorted_list_ops rule; /* each test runs with both */

static void put(struct sorted_list *s, uint64_t *item)
{
    sorted_list_insert(s, &rule, sorted_list_seek(s, &rule, item), item);
}

static uint64_t sum_of(const struct sorted_list *s, uint64_t from, uint64_t to, size_t *ret_count)
{
    return sorted_list_checksum(s, &rule, sorted_list_seek(s, &rule, &from),
                                sorted_list_seek(s, &rule, &to), ret_count);
}

/* A plain array that does the same, to compare with. */
struct plain {
    bool in[COUNT];
};

static void check(const struct sorted_list *s, const struct plain *p)
{
    struct sorted_list_pos at = {0};
    uint64_t sum = 0;
    size_t n = 0, count;

    for (uint32_t i = 0; i < COUNT; i++) {
        if (!p->in[i])
            continue;
        assert_ptr_equal(sorted_list_at(s, at), &items[i]);
        at = sorted_list_next(s, at);
        sum ^= number(&items[i]);
        n++;
    }
    assert_null(sorted_list_at(s, at));
    assert_int_equal(s->count, n);
    assert_true(sum_of(s, 0, UINT64_MAX, &count) == sum);
    assert_int_equal(count, n);
}

static void list_matches_a_plain_array(void **unused)
{
    (void)unused;
    struct sorted_list s = {0};
    struct plain p = {0};
    struct rng rng;

    rng_seed(&rng, 7);
    for (uint32_t i = 0; i < COUNT; i++)
        items[i] = 2 * (uint64_t)i;
    for (uint32_t step = 0; step < 60000; step++) {
        /* Grows, is churned, shrinks to nearly nothing. */
        bool put_it = rng_below(&rng, 10) < (step < 20000 ? 8u : step < 40000 ? 5u : 1u);
        uint32_t i = (uint32_t)rng_below(&rng, COUNT);

        if (put_it && !p.in[i])
            put(&s, &items[i]);
        else if (!put_it && p.in[i])
            sorted_list_remove(&s, &rule, sorted_list_seek(&s, &rule, &items[i]));
        else
            continue;
        p.in[i] = put_it;
        if (step % 1000 == 0)
            check(&s, &p);
    }
    check(&s, &p);
    sorted_list_deinit(&s);
}

static void sums_any_range(void **unused)
{
    (void)unused;
    struct sorted_list s = {0};
    struct rng rng;

    rng_seed(&rng, 8);
    for (uint32_t i = 0; i < COUNT; i++) {
        items[i] = 2 * (uint64_t)i;
        put(&s, &items[i]);
    }
    for (int k = 0; k < 500; k++) {
        uint64_t from = rng_below(&rng, 2 * COUNT), to = from + rng_below(&rng, 2 * COUNT - from);
        uint64_t sum = 0;
        size_t n = 0, count;

        for (uint32_t i = 0; i < COUNT; i++) {
            if (items[i] >= from && items[i] < to) {
                sum ^= number(&items[i]);
                n++;
            }
        }
        assert_true(sum_of(&s, from, to, &count) == sum);
        assert_int_equal(count, n);
    }
    sorted_list_deinit(&s);
}

static void ordered_inserts_fill_their_chunks(void **unused)
{
    (void)unused;
    struct sorted_list s = {0};

    for (uint32_t i = 0; i < COUNT; i++) {
        items[i] = i;
        put(&s, &items[i]);
    }
    assert_true(s.n <= COUNT / SORTED_LIST_MAX + 1);
    sorted_list_deinit(&s);
}

static void removals_leave_few_chunks(void **unused)
{
    (void)unused;
    struct sorted_list s = {0};

    for (uint32_t i = 0; i < COUNT; i++) {
        items[i] = i;
        put(&s, &items[i]);
    }
    for (uint32_t i = 0; i < COUNT; i++) {
        if (i % 50 != 0)
            sorted_list_remove(&s, &rule, sorted_list_seek(&s, &rule, &items[i]));
    }
    assert_int_equal(s.count, COUNT / 50);
    assert_true(s.n <= 8); /* a hundred, of which sixteen or more are in each but the first */
    sorted_list_deinit(&s);
}

static void item_is_replaced_in_place(void **unused)
{
    (void)unused;
    struct sorted_list s = {0};
    uint64_t other = 40;
    size_t count;

    for (uint32_t i = 0; i < 100; i++) {
        items[i] = i;
        put(&s, &items[i]);
    }
    sorted_list_replace(&s, &rule, sorted_list_seek(&s, &rule, &other), &other);
    assert_ptr_equal(sorted_list_at(&s, sorted_list_seek(&s, &rule, &other)), &other);
    (void)sum_of(&s, 0, 100, &count);
    assert_int_equal(count, 100);
    sorted_list_deinit(&s);
}

/* Of a hundred numbers, each many times: what the number leaves open is decided by comparing. */
struct tied {
    uint64_t order, value;
};

static int compare_tied(const void *element, const void *key)
{
    const struct tied *a = element, *b = key;

    return (a->value > b->value) - (a->value < b->value);
}

static void ties_are_ordered_by_the_comparator(void **unused)
{
    (void)unused;
    static const struct sorted_list_ops by_both = {.compare = compare_tied, .order = order};
    static struct tied all[COUNT];
    struct sorted_list s = {0};
    struct rng rng;

    rng_seed(&rng, 3);
    for (uint32_t i = 0; i < COUNT; i++) {
        all[i] = (struct tied){.order = rng_below(&rng, 100), .value = i * UINT64_C(2654435761)};
        sorted_list_insert(&s, &by_both, sorted_list_seek(&s, &by_both, &all[i]), &all[i]);
    }
    struct sorted_list_pos at = {0};

    for (const struct tied *x, *last = NULL; (x = sorted_list_at(&s, at)) != NULL; last = x) {
        assert_true(!last || last->order < x->order ||
                    (last->order == x->order && last->value < x->value));
        at = sorted_list_next(&s, at);
    }
    for (uint32_t i = 0; i < COUNT; i++) {
        at = sorted_list_seek(&s, &by_both, &all[i]);
        assert_ptr_equal(sorted_list_at(&s, at), &all[i]);
        sorted_list_remove(&s, &by_both, at);
    }
    assert_int_equal(s.count, 0);
    sorted_list_deinit(&s);
}

static int set_comparison(void **unused)
{
    (void)unused;
    rule = by_comparison;
    return 0;
}

static int set_order(void **unused)
{
    (void)unused;
    rule = by_order;
    return 0;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(list_matches_a_plain_array, set_comparison),
        cmocka_unit_test_setup(list_matches_a_plain_array, set_order),
        cmocka_unit_test_setup(sums_any_range, set_comparison),
        cmocka_unit_test_setup(sums_any_range, set_order),
        cmocka_unit_test_setup(ordered_inserts_fill_their_chunks, set_comparison),
        cmocka_unit_test_setup(ordered_inserts_fill_their_chunks, set_order),
        cmocka_unit_test_setup(removals_leave_few_chunks, set_comparison),
        cmocka_unit_test_setup(removals_leave_few_chunks, set_order),
        cmocka_unit_test_setup(item_is_replaced_in_place, set_comparison),
        cmocka_unit_test_setup(item_is_replaced_in_place, set_order),
        cmocka_unit_test(ties_are_ordered_by_the_comparator),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
