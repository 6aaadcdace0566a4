#include "core/gossip/common/clone_check.h"

#include "test.h"

static const struct ulid node = {"a node's own id"};
static const struct ulid first = {"boot 1"}, second = {"boot 2"}, third = {"boot 3"};

static void a_restart_is_no_clone(void **unused)
{
    (void)unused;
    struct clone_check *b = clone_check_new();
    assert_false(clone_check_row(b, &node, 1, &first));
    assert_false(clone_check_row(b, &node, 2, &first));
    assert_false(clone_check_row(b, &node, 3, &second));
    assert_false(clone_check_row(b, &node, 2, &first)); /* old news */
    assert_false(clone_check_row(b, &node, 4, &third));
    assert_false(clone_check_banned(b, &node, &first));
    assert_false(clone_check_banned(b, &node, &third));
    clone_check_free(b);
}

static void a_boot_that_comes_back_proves_two_and_the_later_is_refused(void **unused)
{
    (void)unused;
    struct clone_check *b = clone_check_new();
    clone_check_row(b, &node, 1, &first);
    clone_check_row(b, &node, 2, &second);
    assert_true(clone_check_row(b, &node, 3, &first));
    assert_true(clone_check_banned(b, &node, &second));
    assert_false(clone_check_banned(b, &node, &first));
    assert_false(clone_check_row(b, &node, 4, &second)); /* known by now */
    assert_true(clone_check_banned(b, &node, &second));
    clone_check_free(b);
}

static void all_decide_alike_whatever_they_saw_first(void **unused)
{
    (void)unused;
    struct clone_check *b = clone_check_new();
    clone_check_row(b, &node, 2, &second);
    clone_check_row(b, &node, 3, &first);
    assert_true(clone_check_row(b, &node, 4, &second));
    assert_true(clone_check_banned(b, &node, &second));
    assert_false(clone_check_banned(b, &node, &first));
    clone_check_free(b);
}

static void a_clone_of_one_says_nothing_about_another(void **unused)
{
    (void)unused;
    struct clone_check *b = clone_check_new();
    struct ulid other = {"another id"}, zero = {{0}};
    clone_check_row(b, &other, 1, &first);
    clone_check_row(b, &node, 1, &first);
    clone_check_row(b, &node, 2, &second);
    clone_check_row(b, &node, 3, &first);
    assert_false(clone_check_banned(b, &other, &second));
    assert_false(clone_check_banned(b, &other, &zero));
    clone_check_free(b);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_restart_is_no_clone),
        cmocka_unit_test(a_boot_that_comes_back_proves_two_and_the_later_is_refused),
        cmocka_unit_test(all_decide_alike_whatever_they_saw_first),
        cmocka_unit_test(a_clone_of_one_says_nothing_about_another),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
