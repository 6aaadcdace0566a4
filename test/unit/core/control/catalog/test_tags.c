#include "core/control/catalog/tags.h"

#include "test.h"

static void tags_of_a_host(void **state)
{
    (void)state;
    struct pair tags[] = {{bytes_str("zone"), bytes_str("eu")},
                          {bytes_str("disk"), bytes_str("ssd")}};
    struct pair other[] = {{bytes_str("zone"), bytes_str("eu")},
                           {bytes_str("disk"), bytes_str("hdd")}};
    struct member_row row = {.tags = tags, .tags_n = 2};
    struct member host = {.row = &row}, bare = {0};
    struct service_spec spec = {.require = tags, .require_n = 2, .prefer = other, .prefer_n = 2};

    assert_true(tags_are_specified(&spec));
    assert_true(tags_allow_service(&host, &spec));
    assert_false(tags_allow_service(&bare, &spec));
    assert_int_equal(tags_count_preferred(&host, &spec), 1);
    assert_int_equal(tags_count_preferred(&bare, &spec), 0);
    assert_true(bytes_equal_str(tags_value(&host, bytes_str("zone")), "eu"));
    spec.require = other;
    assert_false(tags_allow_service(&host, &spec));
    assert_false(tags_are_specified(&(struct service_spec){0}));
}

static int64_t cost(const char *text)
{
    struct pair tag = {bytes_str("cost"), bytes_str(text)};
    struct member_row row = {.tags = &tag, .tags_n = 1};

    return tags_cost(&(struct member){.row = &row});
}

static void host_cost_is_read_from_its_tags(void **state)
{
    (void)state;
    assert_int_equal(cost("0"), 0);
    assert_int_equal(cost("3"), 3000000);
    assert_int_equal(cost("0.12"), 120000);
    assert_int_equal(cost(".5"), 500000);
    assert_int_equal(cost("1.23456789"), 1234567);
    assert_true(cost("") == INT64_MAX && cost(".") == INT64_MAX && cost("1,5") == INT64_MAX);
    assert_true(cost("-1") == INT64_MAX && cost("1.2.3") == INT64_MAX);
    assert_true(cost("99999999999999999999999") == INT64_MAX);
    assert_true(tags_cost(&(struct member){0}) == INT64_MAX);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(host_cost_is_read_from_its_tags),
        cmocka_unit_test(tags_of_a_host),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
