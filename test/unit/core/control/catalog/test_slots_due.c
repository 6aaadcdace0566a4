#include "core/control/catalog/slots_due.h"

#include "test.h"

static uint32_t take_all(struct slots_due *d, bool waiting_too, uint32_t *ret_first)
{
    uint32_t n = 0, k = 0;

    while (slots_due_pop(d, k, waiting_too, &k)) {
        if (n++ == 0)
            *ret_first = k;
        k++;
    }
    return n;
}

static void all_slots_are_due_at_first(void **state)
{
    (void)state;
    for (uint32_t n = 0; n < 200; n += 7) {
        struct slots_due *d = slots_due_new();
        uint32_t first = 0;

        slots_due_resize(d, n);
        assert_int_equal(take_all(d, /* waiting_too= */ true, &first), n);
        assert_int_equal(first, 0);
        assert_false(slots_due_has_waiting(d));
        slots_due_free(d);
    }
}

static void only_what_changed_is_due_again(void **state)
{
    (void)state;
    struct slots_due *d = slots_due_new();
    struct slot changed = slot_ordinal(130), beyond = slot_ordinal(1000);
    uint32_t first = 0;

    slots_due_resize(d, 1000);
    (void)take_all(d, /* waiting_too= */ true, &first);
    d->out_of_range = false;
    slots_due_on_instance(d, &changed);
    slots_due_on_instance(d, &beyond); /* an instance of a slot beyond the count */
    slots_due_mark_waiting(d, 64);
    assert_int_equal(take_all(d, /* waiting_too= */ false, &first), 1);
    assert_int_equal(first, 130);
    assert_false(d->out_of_range);
    slots_due_on_placement(d, &beyond);
    assert_true(d->out_of_range);
    assert_true(slots_due_has_waiting(d));
    assert_int_equal(take_all(d, /* waiting_too= */ true, &first), 1);
    assert_int_equal(first, 64);
    slots_due_free(d);
}

static void count_change_makes_all_slots_due(void **state)
{
    (void)state;
    struct slots_due *d = slots_due_new();
    uint32_t first = 0;

    slots_due_resize(d, 10);
    (void)take_all(d, /* waiting_too= */ true, &first);
    slots_due_resize(d, 10);
    assert_int_equal(take_all(d, /* waiting_too= */ true, &first), 0);
    slots_due_resize(d, 12);
    assert_int_equal(take_all(d, /* waiting_too= */ true, &first), 12);
    slots_due_mark_all(d, /* immediately= */ true);
    slots_due_resize(d, 12);
    assert_int_equal(take_all(d, /* waiting_too= */ true, &first), 12);
    slots_due_mark_all(NULL, /* immediately= */ true); /* of a service that others place */
    slots_due_free(d);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(all_slots_are_due_at_first),
        cmocka_unit_test(only_what_changed_is_due_again),
        cmocka_unit_test(count_change_makes_all_slots_due),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
