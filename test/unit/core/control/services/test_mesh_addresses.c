#include "core/control/services/mesh_addresses.h"

#include "test.h"

#include <stdio.h>

static void each_name_gets_a_unique_number(void **state)
{
    (void)state;
    static uint8_t taken[MESH_NUMBERS + 1];
    struct mesh_addresses *m = mesh_addresses_new();
    char name[16];

    for (unsigned i = 0; i < MESH_NUMBERS; i++) {
        snprintf(name, sizeof(name), "s%u", i);
        uint16_t number = mesh_ensure_number(m, bytes_str(name));

        assert_in_range(number, 1, MESH_NUMBERS);
        assert_int_equal(taken[number]++, 0);
    }
    assert_int_equal(mesh_ensure_number(m, bytes_str("one-more")), 0);
    assert_int_equal(taken[mesh_ensure_number(m, bytes_str("s7"))], 1); /* the same again */
    mesh_addresses_free(m);
}

static void a_number_outlives_the_daemon(void **state)
{
    (void)state;
    const uint8_t value[] = {0x12, 0x34}, bad[] = {0};
    const struct local_row rows[] = {
        {bytes_str("mesh/web"), bytes_of(value, sizeof(value))},
        {bytes_str("mesh/api"), bytes_of(bad, sizeof(bad))},
        {bytes_str("node/incarnation"), bytes_of(value, sizeof(value))},
    };
    struct mesh_addresses *m = mesh_addresses_new();
    struct buf text = {0};

    mesh_addresses_load(m, &(struct event_start){.local_rows = rows, .local_rows_n = 3});
    assert_int_equal(mesh_ensure_number(m, bytes_str("web")), 0x1234);
    mesh_address_print(&text, 0x1234);
    assert_string_equal(buf_cstr(&text), "127.77.18.52:5480");
    assert_true(bytes_equal_str(mesh_addresses_next(m, (struct bytes){0}), "web"));
    assert_int_equal(mesh_addresses_next(m, bytes_str("web")).len, 0);
    buf_deinit(&text);
    mesh_addresses_free(m);
}

static void callers_keep_their_addresses(void **state)
{
    (void)state;
    struct bytes allow[] = {bytes_str("web"), bytes_str("admin")};
    struct service_spec api = {.name = bytes_str("api"), .mesh = {.allow = allow, .allow_n = 2}};
    struct service_spec other = {.name = bytes_str("api-2"),
                                 .mesh = {.allow = allow, .allow_n = 1}};
    struct mesh_addresses *m = mesh_addresses_new();
    struct arena mem = {0};
    uint32_t n;
    const struct pair *first = mesh_list_callers(m, &api, &n, &mem);

    assert_int_equal(n, 2);
    (void)mesh_list_callers(m, &other, &n, &mem);
    api.mesh.allow_n = 1; /* admin may no more */
    const struct pair *second = mesh_list_callers(m, &api, &n, &mem);

    assert_int_equal(n, 2);
    assert_true(bytes_equal(second[0].value, first[0].value));
    assert_true(bytes_equal(second[1].value, first[1].value));
    assert_int_equal(second[1].key.len, 0);
    api.mesh.allow_n = 0; /* everybody may */
    (void)mesh_list_callers(m, &api, &n, &mem);
    assert_int_equal(n, 2);
    arena_deinit(&mem);
    mesh_addresses_free(m);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_name_gets_a_unique_number),
        cmocka_unit_test(a_number_outlives_the_daemon),
        cmocka_unit_test(callers_keep_their_addresses),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
