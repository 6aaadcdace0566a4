#include "lib/base/url.h"

#include "test.h"

static void credentials_and_queries_are_dropped(void **state)
{
    (void)state;
    static const char *const cases[][2] = {
        {"", ""},
        {"/health?key=1", "/health"},
        {"https://example.org/a.tgz", "https://example.org/a.tgz"},
        {"https://u:p@example.org:8443/a?sig=1#f", "https://example.org:8443/a"},
        {"https://u:p@x?y#z@example.org/a", "https://example.org/a"},
        {"https://token@[::1]", "https://[::1]"},
        {"https://example.org/@scope/a.tgz?to=a@b", "https://example.org/@scope/a.tgz"},
        {"file:///srv/a", "file:///srv/a"},
    };
    struct arena mem = {0};

    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++)
        assert_string_equal(arena_str(&mem, url_redact(bytes_str(cases[i][0]), &mem)), cases[i][1]);
    arena_deinit(&mem);
}

static void prints(const char *host, uint32_t port, const char *text)
{
    struct buf b = {0};

    hostport_print(&b, bytes_str(host), port);
    assert_string_equal(buf_cstr(&b), text);
    buf_deinit(&b);
}

static void test_only_ipv6_with_a_port_needs_brackets(void **state)
{
    (void)state;
    prints("10.0.0.1", 80, "10.0.0.1:80");
    prints("db.example.com", 5432, "db.example.com:5432");
    prints("fd00::1", 80, "[fd00::1]:80");
    prints("fd00::1", 0, "fd00::1");
    prints("", 80, ":80");
}

static void a_url_needs_one_host_and_a_possible_port(void **state)
{
    (void)state;
    static const char *const good[] = {
        "http://a",         "http://a:9093/x:y",      "https://u:p,w@a?b:c",
        "http://[fd00::1]", "http://[fd00::1]:65535", "http://a:/"};
    static const char *const bad[] = {"",
                                      "http:",
                                      "http://",
                                      "http:///x",
                                      "http://u:p@",
                                      "http://:80",
                                      "http://a:0",
                                      "http://a:65536",
                                      "http://a:9o93",
                                      "http://a,http://b",
                                      "http://a:1,http://b:1"};

    for (size_t i = 0; i < sizeof(good) / sizeof(*good); i++)
        assert_true(url_has_host(bytes_str(good[i])));
    for (size_t i = 0; i < sizeof(bad) / sizeof(*bad); i++)
        assert_false(url_has_host(bytes_str(bad[i])));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(credentials_and_queries_are_dropped),
        cmocka_unit_test(test_only_ipv6_with_a_port_needs_brackets),
        cmocka_unit_test(a_url_needs_one_host_and_a_possible_port),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
