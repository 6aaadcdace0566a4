#include "core/gossip/common/clone_check.h"

#include "test.h"

static const struct ulid node = {"a node's own id"};
static const struct ulid first = {"boot 1"}, second = {"boot 2"}, third = {"boot 3"};

static void a_restart_is_no_clone(void **unused)
{
    (void)unused;
    struct clone_check *b = clone_check_new();
    assert_false(clone_check_on_row(b, &node, 1, &first));
    assert_false(clone_check_on_row(b, &node, 2, &first));
    assert_false(clone_check_on_row(b, &node, 3, &second));
    assert_false(clone_check_on_row(b, &node, 2, &first)); /* a stale row */
    assert_false(clone_check_on_row(b, &node, 4, &third));
    assert_false(clone_check_is_banned(b, &node, &first));
    assert_false(clone_check_is_banned(b, &node, &third));
    clone_check_free(b);
}

static void recurring_boot_id_reveals_a_clone_and_the_later_is_refused(void **unused)
{
    (void)unused;
    struct clone_check *b = clone_check_new();
    clone_check_on_row(b, &node, 1, &first);
    clone_check_on_row(b, &node, 2, &second);
    assert_true(clone_check_on_row(b, &node, 3, &first));
    assert_true(clone_check_is_banned(b, &node, &second));
    assert_false(clone_check_is_banned(b, &node, &first));
    assert_false(clone_check_on_row(b, &node, 4, &second)); /* known by now */
    assert_true(clone_check_is_banned(b, &node, &second));
    clone_check_free(b);
}

static void decision_is_independent_of_arrival_order(void **unused)
{
    (void)unused;
    struct clone_check *b = clone_check_new();
    clone_check_on_row(b, &node, 2, &second);
    clone_check_on_row(b, &node, 3, &first);
    assert_true(clone_check_on_row(b, &node, 4, &second));
    assert_true(clone_check_is_banned(b, &node, &second));
    assert_false(clone_check_is_banned(b, &node, &first));
    clone_check_free(b);
}

static void clones_are_tracked_per_node(void **unused)
{
    (void)unused;
    struct clone_check *b = clone_check_new();
    struct ulid other = {"another id"}, zero = {{0}};
    clone_check_on_row(b, &other, 1, &first);
    clone_check_on_row(b, &node, 1, &first);
    clone_check_on_row(b, &node, 2, &second);
    clone_check_on_row(b, &node, 3, &first);
    assert_false(clone_check_is_banned(b, &other, &second));
    assert_false(clone_check_is_banned(b, &other, &zero));
    clone_check_free(b);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_restart_is_no_clone),
        cmocka_unit_test(recurring_boot_id_reveals_a_clone_and_the_later_is_refused),
        cmocka_unit_test(decision_is_independent_of_arrival_order),
        cmocka_unit_test(clones_are_tracked_per_node),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
