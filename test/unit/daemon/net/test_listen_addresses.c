#include "daemon/net/listen_addresses.h"
#include "test.h"

static int parse(struct listen_addresses *ret, const char *bind, const char *advertise,
                 struct arena *mem)
{
    struct bytes binds = bytes_str(bind), advertises = bytes_str(advertise);
    struct listen_options options = {.binds = &binds,
                                     .binds_n = binds.len > 0,
                                     .advertises = &advertises,
                                     .advertises_n = advertises.len > 0,
                                     .port_base = 5480};
    struct buf why = {0};
    int result = listen_addresses_parse(ret, &options, mem, &why);

    assert_int_equal(why.len > 0, result != 0);
    buf_deinit(&why);
    return result;
}

static void the_default_is_loopback(void **state)
{
    struct listen_addresses addresses;
    struct arena mem = {0};

    (void)state;
    assert_int_equal(parse(&addresses, "", "", &mem), 0);
    assert_string_equal(addresses.bind, "127.0.0.1");
    assert_string_equal(addresses.advertise, "127.0.0.1");
    arena_deinit(&mem);
}

static void a_wildcard_needs_an_address_to_advertise(void **state)
{
    struct listen_addresses addresses;
    struct arena mem = {0};

    (void)state;
    assert_int_equal(parse(&addresses, "0.0.0.0", "", &mem), 1);
    assert_int_equal(parse(&addresses, "0.0.0.0", "192.0.2.7", &mem), 0);
    assert_string_equal(addresses.bind, "0.0.0.0");
    assert_string_equal(addresses.advertise, "192.0.2.7");
    assert_int_equal(parse(&addresses, "udp://192.0.2.7", "", &mem), 1);
    arena_deinit(&mem);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_default_is_loopback),
        cmocka_unit_test(a_wildcard_needs_an_address_to_advertise),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
