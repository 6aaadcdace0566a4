#include "api/v1/native_routes.h"

#include "test.h"

#include <string.h>

/* A page that is merely opened, or a program that follows links, changes nothing. */
static void get_routes_change_nothing(void **state)
{
    (void)state;
    for (size_t i = 0; i < native_routes.n; i++) {
        if (strcmp(native_routes.routes[i].path, "/api/v1/login") == 0)
            continue; /* who logs in has no token yet */
        if (strncmp(native_routes.routes[i].path, "/api/v1/", 8) == 0)
            assert_int_equal(native_routes.routes[i].effect != ROUTE_CHANGES,
                             native_routes.routes[i].methods == METHOD_GET);
    }
}

/* Only its owner can use the daemon's socket, but every local user can reach a loopback port. */
static void program_output_and_configuration_need_the_token(void **state)
{
    (void)state;
    static const char *const paths[] = {"/api/v1/instances/:/logs", "/api/v1/services/:"};
    unsigned n = 0;
    for (size_t i = 0; i < native_routes.n; i++) {
        for (size_t k = 0; k < sizeof(paths) / sizeof(paths[0]); k++) {
            if (strcmp(native_routes.routes[i].path, paths[k]) != 0 ||
                native_routes.routes[i].methods != METHOD_GET)
                continue;
            assert_int_equal(native_routes.routes[i].effect, ROUTE_SECRETS);
            n++;
        }
    }
    assert_int_equal(n, sizeof(paths) / sizeof(paths[0]));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(get_routes_change_nothing),
        cmocka_unit_test(program_output_and_configuration_need_the_token),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
