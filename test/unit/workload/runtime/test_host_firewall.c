/* test/systemd/test_situations.py runs the real ufw and firewalld. */
#include "workload/runtime/host_firewall.h"

#include "test.h"

static void ufw_gets_only_the_missing_rules(void **state)
{
    (void)state;
    struct host_firewall f = {0};

    host_firewall_read_ufw(&f, &(struct config){0}, "Status: inactive\n");
    assert_null(f.name);
    host_firewall_read_ufw(&f, &(struct config){0},
                           "Status: active\n"
                           "Default: deny (incoming), allow (outgoing), deny (routed)\n\n"
                           "80,443/tcp (Nginx Full)  ALLOW IN    Anywhere      # web\n"
                           "5485                     DENY IN     Anywhere   \n"
                           "5481:5487/tcp            ALLOW IN    Anywhere   \n"
                           "5488/tcp                 ALLOW IN    192.0.2.7  \n"
                           "5488/tcp on eth1         ALLOW IN    Anywhere   \n"
                           "Anywhere on kithw+       ALLOW IN    Anywhere   \n\n"
                           "Anywhere                 ALLOW FWD   Anywhere on kith+  \n");
    assert_string_equal(buf_cstr(&f.commands),
                        "ufw allow 5485/tcp\nufw allow 5488/tcp\nufw allow 5482/udp\n"
                        "ufw route allow out on kith+\n");
    host_firewall_deinit(&f);
}

static void firewalld_is_opened_only_in_the_zones_of_interfaces(void **state)
{
    (void)state;
    struct host_firewall f = {0};

    host_firewall_read_zones(
        &f, &(struct config){.port_base = 7000, .network_port = 7009},
        "docker (active)\n  target: ACCEPT\n  interfaces: docker0\n  services: \n  ports: \n\n"
        "drop (active)\n  target: DROP\n  interfaces: \n  sources: 192.0.2.7\n  services: \n  ports: \n\n"
        "internal (active)\n  target: default\n  interfaces: eth1\n  services: \n  ports: 1-9999/tcp\n\n"
        "public\n  target: default\n  interfaces: \n  services: https\n  ports: 7009/udp 5000-7001/tcp\n",
        "public", /* permanent= */ false);
    assert_string_equal(buf_cstr(&f.commands),
                        "firewall-cmd --zone=internal --add-port=7009/udp\n"
                        "firewall-cmd --zone=public --add-port=80/tcp --add-port=7004/tcp\n"
                        "firewall-cmd --zone=trusted --add-interface=kith+\n");
    assert_true(f.blocks_containers);
    host_firewall_deinit(&f);
}

static void ufw_closes_a_port_that_no_rule_may_allow(void **state)
{
    (void)state;
    static const struct {
        const char *rules;
        bool closes;
    } cases[] = {
        {"22/tcp (OpenSSH)  ALLOW IN  Anywhere", true},
        {"80/udp  ALLOW IN  Anywhere", true},
        {"80  ALLOW OUT  Anywhere", true},
        {"80/tcp (v6)  ALLOW IN  Anywhere (v6)", true},
        {"80.0.0.1 22/tcp  ALLOW IN  Anywhere", true},
        {"Anywhere on kithw+  ALLOW IN  Anywhere", true},
        {"80  DENY IN  Anywhere\n80/tcp  ALLOW IN  Anywhere", true},
        {"80  DENY IN  192.0.2.7\n80/tcp  LIMIT IN  Anywhere", false},
        {"Anywhere  REJECT IN  192.0.2.7\n80,443/tcp (Nginx Full)  ALLOW IN  Anywhere  # web",
         false},
        {"192.0.2.1 1:100/tcp on eth1  ALLOW IN  192.0.2.0/24", false},
        {"Anywhere  ALLOW IN  192.0.2.0/24", false},
        {"Anywhere on wg0  ALLOW IN  Anywhere", false},
        {"2001:db8::1 80  ALLOW IN  2001:db8::/32", false},
    };
    struct arena mem = {0};

    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        const char *status =
            arena_printf(&mem, "Status: active\nDefault: deny (incoming)\n\n%s\n", cases[i].rules);

        if (host_firewall_ufw_closes(status, 80) != cases[i].closes)
            fail_msg("%s", cases[i].rules);
    }
    assert_false(host_firewall_ufw_closes("Status: inactive\n", 80));
    assert_false(host_firewall_ufw_closes("Status: active\nDefault: allow (incoming)\n", 80));
    arena_deinit(&mem);
}

#define PUBLIC_ZONE "public (active)\n  target: default\n  services: dhcpv6-client http ssh\n\n"

static void firewalld_closes_a_port_that_no_zone_in_use_may_allow(void **state)
{
    (void)state;
    static const char *const closed[] = {
        PUBLIC_ZONE "trusted\n  target: ACCEPT\n  interfaces: \n  sources: \n",
        PUBLIC_ZONE "trusted (active)\n  target: ACCEPT\n  interfaces: kith+\n",
        PUBLIC_ZONE "docker (active)\n  target: ACCEPT\n  interfaces: br-1 docker0\n"};
    static const char *const open[] = {
        PUBLIC_ZONE "trusted (active)\n  target: ACCEPT\n  sources: 192.0.2.0/24\n",
        PUBLIC_ZONE "work (active)\n  interfaces: eth1\n  services: cluster\n",
        PUBLIC_ZONE
        "work (active)\n  interfaces: eth1\n  rich rules: \n\trule source ipset=\"hosts\" accept\n"};

    assert_false(host_firewall_zones_close(PUBLIC_ZONE, "public", 80));
    for (size_t i = 0; i < sizeof(closed) / sizeof(*closed); i++)
        assert_true(host_firewall_zones_close(closed[i], "public", 5484));
    for (size_t i = 0; i < sizeof(open) / sizeof(*open); i++)
        assert_false(host_firewall_zones_close(open[i], "public", 5484));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(ufw_gets_only_the_missing_rules),
        cmocka_unit_test(firewalld_is_opened_only_in_the_zones_of_interfaces),
        cmocka_unit_test(ufw_closes_a_port_that_no_rule_may_allow),
        cmocka_unit_test(firewalld_closes_a_port_that_no_zone_in_use_may_allow),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
