#include "client/admin/host_config.h"

#include "test.h"

/* `after` is NULL for a refusal. */
static void check_update(const char *before, struct host_settings settings, const char *after)
{
    struct buf text = {0};

    buf_str(&text, before);
    assert_int_equal(host_config_update(&text, &settings), after != NULL);
    if (after)
        assert_string_equal(buf_cstr(&text), after);
    buf_deinit(&text);
}

static void a_new_host_serves_http_and_dns_on_loopback(void **state)
{
    (void)state;
    struct host_settings sent = {.bind = "fd00::1",
                                 .advertise = "2001:db8::1",
                                 .proxy = "http://p:1",
                                 .no_proxy = "*"},
                         received;
    struct buf text = {0};
    struct config config = {0};
    struct spec_errors errors = {0};
    struct arena mem = {0};

    host_settings_print(&text, &sent);
    assert_true(host_settings_parse(&received, buf_cstr(&text), &mem));
    buf_reset(&text);
    host_config_print(&text, &received, "h1", "kith");
    assert_int_equal(config_read(&config, buf_bytes(&text), &mem, &errors), 0);
    assert_string_equal(host_config_get_address(&config, &mem).bind, sent.bind);
    assert_string_equal(host_config_get_address(&config, &mem).advertise, sent.advertise);
    assert_true(bytes_equal_str(config.proxy, sent.proxy) && bytes_equal_str(config.no_proxy, "*"));
    assert_true(config.https_n == 1 && bytes_equal_str(config.https[0], "127.0.0.1:5486"));
    assert_true(config.dnses_n == 1 && bytes_equal_str(config.dnses[0], "127.0.0.1:5487"));
    check_update(buf_cstr(&text), sent, buf_cstr(&text));
    buf_deinit(&text);
    arena_deinit(&mem);
}

static void listeners_follow_only_to_a_private_address(void **state)
{
    (void)state;
    const char *old = "bind: 10.0.0.1\nhttp:\n- 10.0.0.1:80\n# local\n- 127.0.0.1:80\ndns-ttl: 5s";

    check_update(old, (struct host_settings){.bind = "fd00::2"},
                 "# local\ndns-ttl: 5s\nbind: \"fd00::2\"\n"
                 "http: [\"[fd00::2]:80\", \"127.0.0.1:80\"]\ndns: [\"[fd00::2]:5487\"]\n");
    check_update(old, (struct host_settings){.bind = "10.0.0.1", .advertise = "192.0.2.1"},
                 "bind: 10.0.0.1\n# local\ndns-ttl: 5s\nadvertise: \"192.0.2.1\"\n"
                 "http: [\"127.0.0.1:80\"]\ndns: [\"127.0.0.1:5487\"]\n");
}

static void seeds_are_added_and_a_proxy_is_removed(void **state)
{
    (void)state;
    check_update(
        "seed: [a, b]\nproxy: http://p:1\nno-proxy: x\n",
        (struct host_settings){.proxy = "", .seeds = (const char *[]){"b", "c"}, .seeds_n = 2},
        "seed: [\"a\", \"b\", \"c\"]\n");
}

static void what_cannot_be_written_safely_is_refused(void **state)
{
    (void)state;
    check_update("{bind: 10.0.0.1}\n", (struct host_settings){.bind = "10.0.0.2"}, NULL);
    check_update("\"bind\": 10.0.0.1\n", (struct host_settings){.bind = "10.0.0.2"}, NULL);
    assert_non_null(host_settings_check(&(struct host_settings){.proxy = "http://o'neil:x@p:1"}));
    assert_non_null(host_settings_check(&(struct host_settings){.no_proxy = "x"}));
    assert_non_null(host_settings_check(&(struct host_settings){.advertise = "example.com"}));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_new_host_serves_http_and_dns_on_loopback),
        cmocka_unit_test(listeners_follow_only_to_a_private_address),
        cmocka_unit_test(seeds_are_added_and_a_proxy_is_removed),
        cmocka_unit_test(what_cannot_be_written_safely_is_refused),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
