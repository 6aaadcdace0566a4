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

static void addresses_and_own_names_are_taken(void **state)
{
    (void)state;
    expect(true, (const char *const[]){"127.0.0.1", "10.0.0.1:5486", "[::1]", "[fd00::7]:80",
                                       "localhost", "LocalHost:5486", "app.localhost",
                                       "kith.example.com", "Kith.Example.COM:443",
                                       "kith.example.com.", "h1", "h1:5486", "web.service.kith",
                                       "kith:5486", "a.node.svc.example.org:5486", NULL});
}

static void the_names_that_the_system_has_for_this_host_are_taken(void **state)
{
    char name[65] = "", with_port[80];

    (void)state;
    assert_int_equal(gethostname(name, sizeof(name) - 1), 0);
    snprintf(with_port, sizeof(with_port), "%s:5486", name);
    expect(true, (const char *const[]){name, with_port, NULL});
}

/* Whoever has a domain can have any name below it lead to this host. */
static void names_that_a_site_can_have_are_not(void **state)
{
    (void)state;
    expect(false, (const char *const[]){
                      "evil.example", "evil.example:5486", "127.0.0.1.evil.example",
                      "localhost.evil.example", "notlocalhost", "h1.evil.example",
                      "kith.example.com.evil.example", "evil-kith", "svc.example.org.evil.example",
                      "example.com", "a.kith.example.com", "", ":5486", "[", "[]", ".", NULL});
}

static void what_is_too_long_for_a_name_is_none(void **state)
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
        cmocka_unit_test(addresses_and_own_names_are_taken),
        cmocka_unit_test(the_names_that_the_system_has_for_this_host_are_taken),
        cmocka_unit_test(names_that_a_site_can_have_are_not),
        cmocka_unit_test(what_is_too_long_for_a_name_is_none),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
