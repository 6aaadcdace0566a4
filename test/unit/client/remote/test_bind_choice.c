#include "test.h"

#include "client/remote/bind_choice.h"

#include <string.h>

/* Two cloud servers: public addresses, a bridge that both have, a VPN and a private network. */
static const char *const first[] = {"192.0.2.1/24", "172.20.0.1/16", "10.0.0.1/24", "fd00::1/64"};
static const char *const second[] = {"2001:db8::2/64", "198.51.100.2/24", "172.20.0.1/16",
                                     "100.64.0.2/32",  "fd00::2/64",      "10.0.0.2/24"};
static const struct bind_host server = {
    .addresses = second, .addresses_n = 6, .ssh_address = "2001:db8::2", .dialled = "198.51.100.2"};
static const struct bind_host behind_nat = {
    .addresses = second + 5, .addresses_n = 1, .ssh_address = "10.0.0.2", .dialled = "203.0.113.2"};

static void check(struct bind_host host, const char *ranges, const char *expected)
{
    struct bind_host hosts[] = {{.addresses = first, .addresses_n = 4}, host};
    struct bind_candidate found[BIND_CHOICE_MAX];
    struct arena mem = {0};
    struct buf text = {0};
    uint32_t n = bind_choice_rank(found, &hosts[1], hosts, 2, ranges, &mem);

    for (uint32_t i = 0; i < n; i++) {
        buf_printf(&text, "%s%s", i ? " " : "", found[i].bind);
        if (strcmp(found[i].bind, found[i].advertise) != 0)
            buf_printf(&text, ">%s", found[i].advertise);
    }
    assert_string_equal(buf_cstr(&text), expected);
    buf_deinit(&text);
    arena_deinit(&mem);
}

static void private_comes_before_public_and_ipv4_before_ipv6(void **state)
{
    (void)state;
    check(server, NULL, "10.0.0.2 100.64.0.2 fd00::2 198.51.100.2 2001:db8::2 172.20.0.1");
    check(behind_nat, NULL, "10.0.0.2 10.0.0.2>203.0.113.2");
}

static void ranges_of_the_user(void **state)
{
    (void)state;
    check(server, "fd00::/8", "fd00::2");
    check(server, "192.0.2.1,198.51.100.2", "198.51.100.2");
    check(server, "10.0.0.0/31", "");
    check(behind_nat, "10.0.0.0/8", "10.0.0.2");
    check(behind_nat, "203.0.113.2", "10.0.0.2>203.0.113.2");
    assert_true(bind_choice_ranges_ok("10.0.0.0/8,::1"));
    assert_false(bind_choice_ranges_ok("10.0.0.0/33"));
    assert_false(bind_choice_ranges_ok("10.0.0.1,"));
    assert_false(bind_choice_ranges_ok("eth0"));
}

static void an_advertised_address_is_bound_if_the_host_has_it(void **state)
{
    (void)state;
    struct bind_host host = server;

    host.advertise = "198.51.100.2";
    check(host, NULL, "198.51.100.2");
    host.advertise = "203.0.113.9";
    check(host, "10.0.0.0/8", "10.0.0.2>203.0.113.9");
}

static void a_member_moves_only_for_a_reason(void **state)
{
    (void)state;
    struct bind_host host = server;

    host.current = (struct bind_candidate){"198.51.100.2", "198.51.100.2"};
    check(host, NULL, "198.51.100.2");
    check(host, "10.0.0.0/8", "10.0.0.2");
    host = behind_nat;
    host.current = (struct bind_candidate){"10.0.0.2", "203.0.113.7"};
    check(host, NULL, "10.0.0.2>203.0.113.7 10.0.0.2>203.0.113.2");
}

static void a_lost_private_address_is_not_replaced_by_a_public_one(void **state)
{
    (void)state;
    struct bind_host host = server;

    host.addresses_n = 2;
    host.current = (struct bind_candidate){"100.64.0.2", "100.64.0.2"};
    host.lost_address = true;
    check(host, NULL, "");
    check(host, "0.0.0.0/0", "198.51.100.2");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(private_comes_before_public_and_ipv4_before_ipv6),
        cmocka_unit_test(ranges_of_the_user),
        cmocka_unit_test(an_advertised_address_is_bound_if_the_host_has_it),
        cmocka_unit_test(a_member_moves_only_for_a_reason),
        cmocka_unit_test(a_lost_private_address_is_not_replaced_by_a_public_one),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
