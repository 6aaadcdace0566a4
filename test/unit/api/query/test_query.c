/* Endpoint selection and template expansion of prepared queries. */
#include "api/query/query.h"

#include "test.h"

#include <string.h>

static struct arena mem;

static struct prepared_query template_of(const char *name, const char *service, const char *regexp)
{
    return (struct prepared_query){.template = true,
                                   .name = bytes_str(name),
                                   .service = bytes_str(service),
                                   .regexp = bytes_str(regexp)};
}

static void expect_service(const struct prepared_query *q, const char *name, const char *service)
{
    struct prepared_query made = query_expand(q, bytes_str(name), &mem);

    assert_int_equal(made.service.len, strlen(service));
    assert_memory_equal(made.service.data, service, made.service.len);
}

static void template_interpolates_parts_of_the_name(void **state)
{
    (void)state;
    struct prepared_query q =
        template_of("geo-", "${name.prefix}|${name.suffix}|${name.full}|${match(2)}|${match(7)}",
                    "^geo-(.*?)-([^\\-]+?)$");

    expect_service(&q, "geo-db-eu", "geo-|db-eu|geo-db-eu|eu|");
    expect_service(&q, "geo-db", "geo-|db|geo-db||");
    q = template_of("", "a${b}${name.full$", "");
    expect_service(&q, "x", "a${b}${name.full$");
    q.template = false;
    q.service = bytes_str("${name.full}");
    expect_service(&q, "x", "${name.full}");
}

static void empty_tags_can_be_removed(void **state)
{
    (void)state;
    const struct bytes tags[] = {bytes_str("${match(1)}"), bytes_str("a")};
    struct prepared_query q = template_of("", "s", "^b(.*)$");

    q.tags = tags;
    q.tags_n = 2;
    assert_int_equal(query_expand(&q, bytes_str("x"), &mem).tags_n, 2);
    q.remove_empty = true;
    assert_int_equal(query_expand(&q, bytes_str("x"), &mem).tags_n, 1);
    assert_int_equal(query_expand(&q, bytes_str("bx"), &mem).tags_n, 2);
}

/* An unbounded match would take minutes. */
static void expensive_regex_does_not_match(void **state)
{
    (void)state;
    struct prepared_query q = template_of("", "s${match(1)}", "^(a+)+$");

    expect_service(&q, "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaab", "s");
    expect_service(&q, "aa", "saa");
    assert_null(query_validate(&q, &mem));
    q.regexp = bytes_str("(");
    assert_non_null(query_validate(&q, &mem));
    q = (struct prepared_query){.regexp = bytes_str("a")};
    assert_non_null(query_validate(&q, &mem));
}

static void endpoints_are_filtered_by_health_tags_and_meta(void **state)
{
    (void)state;
    const struct bytes has[] = {bytes_str("V1"), bytes_str("blue")};
    const struct bytes with[] = {bytes_str("v1"), bytes_str("!green")};
    const struct bytes without[] = {bytes_str("!blue")};
    const struct pair rack = {bytes_str("rack"), bytes_str("7")};
    const struct pair other = {bytes_str("rack"), bytes_str("8")};
    const struct lookup_member node = {.tags = &rack, .tags_n = 1};
    const struct lookup_service s = {.tags = has, .tags_n = 2, .meta = &rack, .meta_n = 1};
    struct lookup_endpoint e = {.health = ENDPOINT_HEALTH_WARNING};
    struct prepared_query q = {.tags = with, .tags_n = 2};

    assert_true(query_selects(&q, &s, &e, NULL));
    q.only_passing = true;
    assert_false(query_selects(&q, &s, &e, NULL));
    e.health = ENDPOINT_HEALTH_PASSING;
    assert_true(query_selects(&q, &s, &e, NULL));
    q.tags = without;
    q.tags_n = 1;
    assert_false(query_selects(&q, &s, &e, NULL));
    e.own_tags = true; /* none */
    assert_true(query_selects(&q, &s, &e, NULL));
    q.service_meta = &rack;
    q.service_meta_n = 1;
    assert_false(query_selects(&q, &s, &e, NULL));
    e.meta = &rack;
    e.meta_n = 1;
    assert_true(query_selects(&q, &s, &e, NULL));
    q.node_meta = &other;
    q.node_meta_n = 1;
    assert_false(query_selects(&q, &s, &e, &node));
    q.node_meta = &rack;
    assert_true(query_selects(&q, &s, &e, &node));
    assert_false(query_selects(&q, &s, &e, NULL));
    e.health = ENDPOINT_HEALTH_CRITICAL;
    assert_false(query_selects(&q, &s, &e, &node));
}

static int forget(void **state)
{
    (void)state;
    arena_deinit(&mem);
    return 0;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(template_interpolates_parts_of_the_name, forget),
        cmocka_unit_test_teardown(empty_tags_can_be_removed, forget),
        cmocka_unit_test_teardown(expensive_regex_does_not_match, forget),
        cmocka_unit_test_teardown(endpoints_are_filtered_by_health_tags_and_meta, forget),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
