#include "api/http/allowed_hosts.h"

#include "test.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

static const char *const names[] = {"kith.example.com", "h1"};
static const char *const domains[] = {"kith", "svc.example.org."};
static const struct allowed_hosts_config config = {
    .names = names, .names_n = 2, .domains = domains, .domains_n = 2};

static void expect(bool taken, const char *const *hosts)
{
    struct allowed_hosts *a = allowed_hosts_new(&config);

    for (; *hosts; hosts++) {
        if (allowed_hosts_has(a, *hosts) != taken)
            fail_msg("\"%s\" is%s taken", *hosts, taken ? " not" : "");
    }
    allowed_hosts_free(a);
}

static void addresses_and_own_names_are_allowed(void **state)
{
    (void)state;
    expect(true, (const char *const[]){"127.0.0.1", "10.0.0.1:5486", "[::1]", "[fd00::7]:80",
                                       "localhost", "LocalHost:5486", "app.localhost",
                                       "kith.example.com", "Kith.Example.COM:443",
                                       "kith.example.com.", "h1", "h1:5486", "web.service.kith",
                                       "kith:5486", "a.node.svc.example.org:5486", NULL});
}

static void system_hostnames_are_allowed(void **state)
{
    char name[65] = "", with_port[80];

    (void)state;
    assert_int_equal(gethostname(name, sizeof(name) - 1), 0);
    snprintf(with_port, sizeof(with_port), "%s:5486", name);
    expect(true, (const char *const[]){name, with_port, NULL});
}

/* DNS rebinding: the owner of a domain can point any name below it at this host. */
static void foreign_domain_names_are_rejected(void **state)
{
    (void)state;
    expect(false, (const char *const[]){
                      "evil.example", "evil.example:5486", "127.0.0.1.evil.example",
                      "localhost.evil.example", "notlocalhost", "h1.evil.example",
                      "kith.example.com.evil.example", "evil-kith", "svc.example.org.evil.example",
                      "example.com", "a.kith.example.com", "", ":5486", "[", "[]", ".", NULL});
}

static void overlong_name_is_rejected(void **state)
{
    char host[400];

    (void)state;
    memset(host, 'a', sizeof(host));
    memcpy(host + sizeof(host) - 6, ".kith", 6);
    expect(false, (const char *const[]){host, NULL});
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(addresses_and_own_names_are_allowed),
        cmocka_unit_test(system_hostnames_are_allowed),
        cmocka_unit_test(foreign_domain_names_are_rejected),
        cmocka_unit_test(overlong_name_is_rejected),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
