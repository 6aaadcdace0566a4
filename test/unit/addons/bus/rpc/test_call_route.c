/* The subjects that a call tries, in their order. */
#include "addons/bus/rpc/call_route.h"

#include "test.h"

static struct known_function *declare(struct function_book *b, const char *name,
                                      const char *version)
{
    return function_book_add(
        b, bytes_str("shop"),
        &(struct function_spec){.name = bytes_str(name), .version = bytes_str(version)});
}

static void expect_routes(const struct function_book *b, const char *target, const char *expected)
{
    struct call_route route;
    struct buf text = {0};

    for (bool more = call_route_first(&route, b, bytes_str(target), &text); more;
         more = call_route_next(&route, b)) {
        buf_str(&text, text.len ? " " : "");
        call_route_print_prefix(&text, route.function, route.scope);
        buf_append(&text, route.target.name.data, route.target.name.len);
    }
    assert_string_equal(buf_cstr(&text), expected);
    buf_deinit(&text);
}

static void no_route_reaches_a_declared_version_outside_the_range(void **state)
{
    (void)state;
    struct function_book b = {0};

    declare(&b, "s.f", "1.9.0");
    expect_routes(&b, "s.f@^1", "_V.1_9_0.s.f _V.1.s.f s.f");
    declare(&b, "s.f", "2.0.0");
    declare(&b, "s.f", "1.10.0");
    expect_routes(&b, "s.f", "s.f");
    expect_routes(&b, "s.f@^1", "_V.1_10_0.s.f _V.1_9_0.s.f _V.1.s.f");
    expect_routes(&b, "s.f@~1.9", "_V.1_9_0.s.f");
    expect_routes(&b, "s.f@3", "no version meets the range; available: 1.9.0, 2.0.0, 1.10.0");
    expect_routes(&b, "s.f@new",
                  "invalid version range: write one such as 2, ^1.2.0 or '>=1.2 <3'");
    function_book_deinit(&b);
}

static void names_may_contain_an_at_sign(void **state)
{
    (void)state;
    struct function_book b = {0};

    declare(&b, "s.f", "1.0.0");
    declare(&b, "s.f@2", "2.0.0");
    expect_routes(&b, "s.f@2", "s.f@2");
    expect_routes(&b, "mail.ada@example", "mail.ada@example");
    expect_routes(&b, "s.g@>1 <3",
                  "no service declares it: `kith bus functions` lists the available functions");
    function_book_deinit(&b);
}

static void lowest_running_major_version_is_the_default(void **state)
{
    (void)state;
    struct function_book b = {0};
    struct known_function *second = declare(&b, "s.f", "2.0.0"),
                          *first = declare(&b, "s.f", "1.0.0");

    assert_ptr_equal(function_book_find(&b, bytes_str("s.f")), first);
    first->needs_range = true;
    assert_ptr_equal(function_book_find(&b, bytes_str("s.f")), second);
    function_book_deinit(&b);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(no_route_reaches_a_declared_version_outside_the_range),
        cmocka_unit_test(names_may_contain_an_at_sign),
        cmocka_unit_test(lowest_running_major_version_is_the_default),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
