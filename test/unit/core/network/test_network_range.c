#include "core/network/network_range.h"

#include "test.h"

static void a_range_is_an_aligned_unicast_prefix(void **state)
{
    static const char *const wrong[] = {"",
                                        "10.72.0.0",
                                        "10.72.0.0/13",
                                        "10.72.0.0/23",
                                        "10.73.0.0/14",
                                        "010.72.0.0/14",
                                        "10.72.0/14",
                                        "127.0.0.0/14",
                                        "224.0.0.0/14",
                                        "10.72.0.0/14x",
                                        "fd00::/14"};
    struct network_range range;

    (void)state;
    assert_true(range_parse(&range, bytes_str("10.72.0.0/14")) &&
                range_equal(range, RANGE_DEFAULT));
    for (size_t k = 0; k < sizeof(wrong) / sizeof(*wrong); k++)
        assert_false(range_parse(&range, bytes_str(wrong[k])));
}

static void blocks_and_service_addresses_fill_the_range(void **state)
{
    (void)state;
    assert_int_equal(range_block_count(RANGE_DEFAULT), 768);
    assert_string_equal(ipv4_text(range_resolver(RANGE_DEFAULT)).s, "10.75.0.53");
    for (uint8_t bits = RANGE_BITS_MIN; bits <= RANGE_BITS_MAX; bits++) {
        struct network_range r = {RANGE_DEFAULT.base, bits};

        assert_int_equal(r.base + 256 * range_block_count(r), range_service_address(r, 0));
        assert_true(range_has(r, range_service_address(r, range_service_count(r) - 1)));
        assert_false(range_has(r, range_service_address(r, range_service_count(r))));
        assert_true(range_is_container(r, r.base + BLOCK_FIRST));
        assert_false(range_is_container(r, block_gateway(r.base)));
        assert_false(range_is_container(r, range_service_address(r, BLOCK_FIRST)));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_range_is_an_aligned_unicast_prefix),
        cmocka_unit_test(blocks_and_service_addresses_fill_the_range),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
