#include "core/wire/route_lookup.h"

#include "test.h"

#define ROUTE(name, at, secret_name)                                                               \
    {                                                                                              \
        .names = &(struct ingress_name){.host = bytes_str(name)}, .names_n = 1,                    \
        .path = bytes_str(at), .basic_auth.secret = bytes_str(secret_name)                         \
    }

static void expect_exposed(const struct route_spec *current, uint32_t current_n,
                           const struct route_spec *next, uint32_t next_n, const char *expected)
{
    struct arena mem = {0};
    const char *found =
        route_lookup_exposed(&(struct mesh_spec){.routes = current, .routes_n = current_n},
                             &(struct mesh_spec){.routes = next, .routes_n = next_n}, &mem);

    assert_string_equal(found ? found : "nothing", expected);
    arena_deinit(&mem);
}

static void an_allowlist_and_a_password_do_not_replace_each_other(void **state)
{
    struct route_spec password = ROUTE("a.example", "", "staff"), list = ROUTE("a.example", "", "");
    struct bytes range = bytes_str("10.0.0.0/8");

    (void)state;
    list.allow_from = &range;
    list.allow_from_n = 1;
    expect_exposed(&password, 1, &list, 1, "a.example/");
    expect_exposed(&list, 1, &password, 1, "a.example/");
}

static void a_path_is_exposed_only_if_an_open_route_takes_it(void **state)
{
    const struct route_spec routes[] = {ROUTE("*.example", "", ""),
                                        ROUTE("a.example", "/admin", "staff"),
                                        ROUTE("a.example", "/admin/help", "")};
    const struct route_spec other_users = ROUTE("a.example", "", "guests"),
                            other_name = ROUTE("b.example", "", "");

    (void)state;
    expect_exposed(routes, 2, routes, 1, "a.example/admin");
    expect_exposed(routes, 2, routes, 3, "a.example/admin/help");
    expect_exposed(routes, 3, routes, 3, "nothing");
    expect_exposed(routes, 1, routes, 2, "nothing");
    expect_exposed(routes, 2, &other_users, 1, "nothing");
    expect_exposed(routes, 2, &other_name, 1, "nothing");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_allowlist_and_a_password_do_not_replace_each_other),
        cmocka_unit_test(a_path_is_exposed_only_if_an_open_route_takes_it),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
