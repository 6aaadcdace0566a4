/* The permission of every route of the daemon. Any change shows as a diff of route_permissions.txt. */
#include "api/http/route.h"
#include "core/auth/access_text.h"
#include "golden.h"
#include "stand.h"

#define ROUTES_MAX 1024

static const char *const effects[] = {[ROUTE_READS] = "reads",
                                      [ROUTE_SECRETS] = "secrets",
                                      [ROUTE_CHANGES] = "changes",
                                      [ROUTE_OPEN] = "open"};

static int compare_routes(const void *a, const void *b)
{
    const struct route *x = *(const struct route *const *)a, *y = *(const struct route *const *)b;
    int order = strcmp(x->path, y->path);

    return order ? order : (int)x->methods - (int)y->methods;
}

/* Looks up a path of the route's pattern. No earlier route may hide it. */
static struct route_match match_sample(const struct route *route, struct arena *mem)
{
    unsigned first_method = route->methods & -route->methods, args = 0;
    struct route_match match;
    struct buf path = {0};
    struct target target;

    for (const char *c = route->path; *c; c++) {
        if (*c == ':' || *c == '*')
            buf_printf(&path, "ARG%u", ++args);
        else
            buf_byte(&path, (uint8_t)*c);
    }
    assert_int_equal(target_parse(&target, arena_bytes(mem, buf_bytes(&path)), mem), 0);
    assert_int_equal(route_find(&match, stand_routes, first_method, &target), 0);
    assert_string_equal(match.route->path, route->path);
    buf_deinit(&path);
    return match;
}

static void print_route(struct buf *out, const struct route *route)
{
    struct arena mem = {0};
    struct route_match match = match_sample(route, &mem);
    struct access_rule need;

    buf_printf(out, "%s ", route->path);
    route_format_methods(out, route->methods);
    buf_printf(out, "; %s; ", effects[route->effect]);
    if (route_get_permission(&need, &match, bytes_str("HOST")))
        access_print_rule(out, &need);
    else
        buf_str(out, "none");
    buf_byte(out, '\n');
    arena_deinit(&mem);
}

static void route_permissions_match_the_golden_file(void **state)
{
    const struct route *routes[ROUTES_MAX];
    struct buf out = {0};
    size_t n = 0;

    (void)state;
    for (const struct route_table *const *table = stand_routes; *table; table++) {
        assert_true(n + (*table)->n <= ROUTES_MAX);
        for (size_t i = 0; i < (*table)->n; i++)
            routes[n++] = &(*table)->routes[i];
    }
    qsort(routes, n, sizeof(const struct route *), compare_routes);
    buf_str(&out, "# path and methods; effect; permission that is checked before the handler\n");
    for (size_t i = 0; i < n; i++)
        print_route(&out, routes[i]);
    assert_golden("test/unit/api/http/route_permissions.txt", &out);
    buf_deinit(&out);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(route_permissions_match_the_golden_file),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
