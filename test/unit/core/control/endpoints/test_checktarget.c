#include "core/control/endpoints/checktarget.h"

#include "test.h"

static struct checktarget target;
static const char *why;

static bool reads(enum check_plan_kind kind, const char *text)
{
    why = NULL;
    return checktarget_parse(&target, &(struct check_plan){.kind = kind, .target = bytes_str(text)},
                             &why) == 0;
}

static bool is_http(const char *url, const char *host, uint16_t port)
{
    return reads(CHECK_PLAN_KIND_HTTP, url) && bytes_equal_str(target.host, host) &&
           target.port == port;
}

static void target_host_is_parsed(void **state)
{
    (void)state;
    assert_true(is_http("http://127.0.0.1:8080/health?x=http://other/", "127.0.0.1", 8080));
    assert_true(is_http("HTTPS://db-1.example.com", "db-1.example.com", 0));
    assert_true(is_http("http://[fd00::7]:1/", "fd00::7", 1));
    assert_true(is_http("http://a?@b/", "a", 0));
    assert_true(reads(CHECK_PLAN_KIND_TCP, "localhost:6379") && target.port == 6379);
    assert_true(reads(CHECK_PLAN_KIND_GRPC, "[::1]:50051/db") &&
                bytes_equal_str(target.host, "::1"));
}

/* URLs from which two parsers could extract different hosts. */
static void ambiguous_urls_are_rejected(void **state)
{
    static const char *const bad[] = {
        "",
        "http://",
        "http:///x",
        "ftp://a/",
        "file:///etc/passwd",
        "http://a@b/",
        "http://a:b@c/",
        "http://a\\@b/",
        "http://a b/",
        "http://a\t/",
        "http://2130706433/",
        "http://[::1/",
        "http://[::1%25lo]/",
        "http://a:0/",
        "http://a:65536/",
        "http://a:/",
        "http://a:80x/",
        "http://\xc3\xa4/",
    };

    (void)state;
    for (unsigned i = 0; i < sizeof(bad) / sizeof(bad[0]); i++) {
        assert_false(reads(CHECK_PLAN_KIND_HTTP, bad[i]));
        assert_non_null(why);
    }
    assert_false(reads(CHECK_PLAN_KIND_TCP, "127.0.0.1"));
    assert_false(reads(CHECK_PLAN_KIND_TCP, "127.0.0.1:1/x"));
    assert_false(reads(CHECK_PLAN_KIND_NONE, "127.0.0.1:1"));
}

static void loopback_and_link_local_are_known(void **state)
{
    (void)state;
    assert_true(checktarget_is_loopback(bytes_str("LocalHost")));
    assert_true(checktarget_is_loopback(bytes_str("127.9.8.7")));
    assert_true(checktarget_is_loopback(bytes_str("::1")));
    assert_false(checktarget_is_loopback(bytes_str("127.evil.example")));
    assert_false(checktarget_is_loopback(bytes_str("localhost.example")));
    assert_false(checktarget_is_loopback((struct bytes){0}));
    assert_true(checktarget_is_link_local(bytes_str("169.254.1.1")));
    assert_true(checktarget_is_link_local(bytes_str("FE80::1")));
    assert_true(checktarget_is_link_local(bytes_str("::ffff:169.254.1.1")));
    assert_false(checktarget_is_loopback(bytes_str("127.999.0.1")));
    assert_false(checktarget_is_link_local(bytes_str("10.0.0.1")));
}

int main(void)
{
    static const struct CMUnitTest tests[] = {
        cmocka_unit_test(target_host_is_parsed),
        cmocka_unit_test(ambiguous_urls_are_rejected),
        cmocka_unit_test(loopback_and_link_local_are_known),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
