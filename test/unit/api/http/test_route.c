#include "api/http/route.h"

#include "test.h"

static void one(struct exchange *x)
{
    (void)x;
}

static void two(struct exchange *x)
{
    (void)x;
}

static const struct route routes[] = {
    {METHOD_GET, ROUTE_READS, "/v1/kv/:/x/:", one, ROUTE_UNCHECKED},
    {METHOD_GET, ROUTE_READS, "/v1/kv/all", two, ROUTE_UNCHECKED},
    {METHOD_PUT | METHOD_DELETE, ROUTE_READS, "/v1/kv/:", one, ROUTE_UNCHECKED},
};

static const struct route_table first = {routes, 2},
                                second = {routes + 2, 1}, *const tables[] = {&first, &second, NULL};

static int find(struct route_match *m, const char *method, const char *path)
{
    struct arena mem = {0};
    struct target t;

    assert_int_equal(target_parse(&t, bytes_str(path), &mem), 0);
    int r = route_find(m, tables, route_parse_method(method), &t);

    assert_int_equal(m->route != NULL, r == 0);
    arena_deinit(&mem); /* only counts and pointers are checked after this */
    return r;
}

static void first_route_matching_path_and_method_wins(void **state)
{
    (void)state;
    struct route_match m;

    assert_int_equal(find(&m, "GET", "/v1/kv/a/x/b"), 0);
    assert_true(m.route->handle == one);
    assert_int_equal(m.args_n, 2);
    assert_int_equal(find(&m, "HEAD", "/v1/kv/all"), 0);
    assert_true(m.route->handle == two);
    assert_int_equal(m.args_n, 0);
    assert_int_equal(find(&m, "DELETE", "/v1/kv/all"), 0);
    assert_int_equal(m.args_n, 1);
}

static void unmatched_paths_are_unknown(void **state)
{
    (void)state;
    struct route_match m;

    assert_int_equal(find(&m, "GET", "/"), ROUTE_UNKNOWN);
    assert_int_equal(find(&m, "GET", "/v1/kv"), ROUTE_UNKNOWN);
    assert_int_equal(find(&m, "GET", "/v1/kv//x/b"), ROUTE_UNKNOWN); /* nothing is no name */
    assert_int_equal(find(&m, "GET", "/v1/kv/a/x/b/c"), ROUTE_UNKNOWN);
}

static void wrong_method_returns_the_allowed_methods(void **state)
{
    (void)state;
    struct route_match m;
    struct buf allow = {0};

    assert_int_equal(find(&m, "POST", "/v1/kv/all"), ROUTE_WRONG_METHOD);
    route_format_methods(&allow, m.methods);
    assert_string_equal(buf_cstr(&allow), "GET, HEAD, PUT, DELETE");
    assert_int_equal(find(&m, "BREW", "/v1/kv/all"), ROUTE_WRONG_METHOD);
    buf_deinit(&allow);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(first_route_matching_path_and_method_wins),
        cmocka_unit_test(unmatched_paths_are_unknown),
        cmocka_unit_test(wrong_method_returns_the_allowed_methods),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
