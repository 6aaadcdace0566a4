#include "test.h"

#include "daemon/net/routes.h"

static struct bytes id_of(uint32_t *n)
{
    return bytes_of(n, sizeof *n);
}

static void a_connection_keeps_its_number(void **state)
{
    (void)state;
    struct routes *r = routes_new();
    uint32_t a = 1, b = 2, socket;
    uint64_t first = routes_get_or_add(r, 0, id_of(&a), 0);
    uint64_t second = routes_get_or_add(r, 0, id_of(&b), 0);
    uint64_t other_door = routes_get_or_add(r, 1, id_of(&a), 0);
    assert_true(first != 0 && first != second && other_door != first && other_door != second);
    assert_int_equal(routes_get_or_add(r, 0, id_of(&a), 5), first);
    struct bytes id;
    assert_true(routes_find(r, other_door, &socket, &id));
    assert_int_equal(socket, 1);
    assert_true(bytes_equal(id, id_of(&a)));
    assert_false(routes_find(r, 999, &socket, &id));
    routes_free(r);
}

static void idle_return_routes_are_forgotten(void **state)
{
    (void)state;
    struct routes *r = routes_new();
    uint32_t a = 1, b = 2, socket;
    struct bytes id;
    uint64_t first = routes_get_or_add(r, 0, id_of(&a), 0);
    uint64_t second = routes_get_or_add(r, 0, id_of(&b), 0);
    routes_get_or_add(r, 0, id_of(&a), ROUTES_IDLE_US);
    routes_expire(r, ROUTES_IDLE_US + 1);
    assert_true(routes_find(r, first, &socket, &id));
    assert_false(routes_find(r, second, &socket, &id));
    assert_int_equal(routes_count(r), 1);
    routes_free(r);
}

static void the_table_is_bounded_and_forgets_the_least_used(void **state)
{
    (void)state;
    struct routes *r = routes_new();
    uint32_t n = 0, socket;
    struct bytes id;
    uint64_t kept = routes_get_or_add(r, 0, id_of(&n), 0);
    uint64_t lost = 0;
    for (n = 1; n <= ROUTES_MAX; n++) {
        uint64_t number = routes_get_or_add(r, 0, id_of(&n), 0);
        lost = lost == 0 ? number : lost;
        uint32_t zero = 0;
        routes_get_or_add(r, 0, id_of(&zero), 0);
    }
    assert_int_equal(routes_count(r), ROUTES_MAX);
    assert_true(routes_find(r, kept, &socket, &id));
    assert_false(routes_find(r, lost, &socket, &id));
    routes_free(r);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_connection_keeps_its_number),
        cmocka_unit_test(idle_return_routes_are_forgotten),
        cmocka_unit_test(the_table_is_bounded_and_forgets_the_least_used),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
