/* Snapshots of what is declared, and the identity of callers. */
#include "addons/bus/gateway/gateway_directory.h"

#include "core/auth/bearer.h"
#include "plans.h"
#include "test.h"

static void expect_needs_range(struct test_service first, struct test_service second, bool of_first,
                               bool of_second)
{
    struct directory *d = make_directory((struct test_service[]){first, second}, 2, NULL, 0, NULL);

    assert_int_equal(d->functions.all[0]->needs_range, of_first);
    assert_int_equal(d->functions.all[1]->needs_range, of_second);
    directory_unref(d);
}

static void the_lowest_running_major_version_gets_calls_without_a_range(void **state)
{
    (void)state;
    struct test_service old = {.stack = "shop", .service = "old", .name = "f", .version = "1.0.0"},
                        next = {.stack = "shop", .service = "new", .name = "f", .version = "2.0.0"};

    expect_needs_range(next, old, true, false);
    old.is_stopped = true;
    expect_needs_range(next, old, false, true);
    old = (struct test_service){
        .stack = "shop", .service = "new", .name = "f", .version = "1.0.0", .is_outgoing = true};
    expect_needs_range(next, old, false, false);
}

static void snapshots_share_versions_and_outlive_each_other(void **state)
{
    (void)state;
    const struct test_service services[] = {
        {.stack = "shop", .service = "api", .name = "f"},
        {.stack = "shop", .service = "mail", .name = "q", .is_queue = true}};
    struct directory *first = make_directory(services, 2, NULL, 0, NULL),
                     *second = make_directory(services, 1, NULL, 0, first);

    assert_int_equal(first->entries_n, 2);
    assert_int_equal(first->functions.count, 1);
    assert_ptr_equal(first->entries[0].handler, second->entries[0].handler);
    directory_unref(first);
    assert_non_null(function_book_find(&second->functions, bytes_str("shop:f")));
    assert_int_equal(second->versions_n, 1);
    directory_unref(second);
    assert_null(directory_new(bytes_str("\xc1"), NULL, NULL, 0));
    assert_null(declared_version_new(bytes_str("\xc1")));
}

static void a_token_is_never_replaced_by_an_address(void **state)
{
    (void)state;
    struct gateway_instance instances[] = {{.source = 7}, {.source = 0}, {.source = 0}};

    keys_init();
    assert_int_equal(
        bearer_hash_text(&instances[2].token_hash, bytes_str("secret"), &(struct ulid){{0}}),
        BEARER_GOOD);
    struct directory *d = make_directory(NULL, 0, instances, 3, NULL);

    assert_ptr_equal(directory_find_caller(d, 7, bytes_str("")), &d->plan.instances[0]);
    assert_ptr_equal(directory_find_caller(d, 7, bytes_str("secret")), &d->plan.instances[2]);
    assert_null(directory_find_caller(d, 7, bytes_str("wrong")));
    assert_null(directory_find_caller(d, 7, bytes_str(BEARER_PREFIX "damaged")));
    assert_null(directory_find_caller(d, 8, bytes_str("")));
    assert_null(directory_find_caller(d, 0, bytes_str("")));
    directory_unref(d);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_lowest_running_major_version_gets_calls_without_a_range),
        cmocka_unit_test(snapshots_share_versions_and_outlive_each_other),
        cmocka_unit_test(a_token_is_never_replaced_by_an_address),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
