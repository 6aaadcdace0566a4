/* test/systemd/test_situations.py runs the real ufw and firewalld. */
#include "client/diagnose/host_firewall.h"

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

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(ufw_gets_only_the_missing_rules),
        cmocka_unit_test(firewalld_is_opened_only_in_the_zones_of_interfaces),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
