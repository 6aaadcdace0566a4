#include "core/wire/telemetry_rules.h"

#include <string.h>

#include "test.h"

/* `problem`: a part of the reason, or NULL if the settings are valid. */
static void check(struct telemetry_settings s, const char *problem)
{
    struct buf why = {0};

    assert_int_equal(telemetry_rules_check(&s, &why), !problem);
    assert_true(!problem || strstr(buf_cstr(&why), problem));
    buf_deinit(&why);
}

static void an_endpoint_is_a_plain_url(void **state)
{
    (void)state;
    static const char *const good[] = {"http://collector", "https://a.example:4318/otlp/",
                                       "http://[::1]:1"};
    static const char *const bad[] = {
        "collector:4318", "file:///etc/passwd",   "http://",      "http://a:0",
        "http://a:65536", "http://a:99999999999", "http://u:p@a", "http://a/?key=1",
        "http://a/b c",   "http://a/\r\n",        "http://[::1"};

    for (size_t i = 0; i < sizeof(good) / sizeof(*good); i++)
        check((struct telemetry_settings){.endpoint = bytes_str(good[i])}, NULL);
    for (size_t i = 0; i < sizeof(bad) / sizeof(*bad); i++) {
        check((struct telemetry_settings){.endpoint = bytes_str(bad[i])}, "URL");
        check((struct telemetry_settings){.traces_endpoint = bytes_str(bad[i])}, "URL");
    }
}

static void a_signal_may_have_its_own_url(void **state)
{
    (void)state;
    struct telemetry_settings s = {.endpoint = bytes_str("http://a/base/"),
                                   .traces_endpoint = bytes_str("http://b/t")};
    struct buf urls = {0};

    assert_true(telemetry_rules_print_url(&urls, &s, TELEMETRY_SINK_OTLP_LOGS));
    assert_true(telemetry_rules_print_url(&urls, &s, TELEMETRY_SINK_OTLP_TRACES));
    assert_false(telemetry_rules_print_url(&urls, &s, TELEMETRY_SINK_SYSLOG));
    assert_string_equal(buf_cstr(&urls), "http://a/base/v1/logs"
                                         "http://b/t");
    buf_deinit(&urls);
}

static void a_sink_needs_a_destination(void **state)
{
    (void)state;
    const struct bytes logs[] = {bytes_str("journald"), bytes_str("otlp"), bytes_str("kafka")};

    check((struct telemetry_settings){.logs = logs, .logs_n = 1}, NULL);
    check((struct telemetry_settings){.logs = logs, .logs_n = 2}, "logs need");
    check((struct telemetry_settings){.logs = logs, .logs_n = 3}, "kafka");
    check((struct telemetry_settings){.metrics_interval_ms = 999}, "between 1s and 1h");
    check((struct telemetry_settings){.traces = true, .logs_endpoint = bytes_str("http://a")},
          "traces need");
    assert_int_equal(telemetry_rules_sinks(&(struct telemetry_settings){.logs = logs, .logs_n = 3}),
                     TELEMETRY_SINK_BIT(TELEMETRY_SINK_JOURNALD) |
                         TELEMETRY_SINK_BIT(TELEMETRY_SINK_OTLP_LOGS));
}

static void check_header(const char *name, const char *value, const char *problem)
{
    const struct pair plain = {bytes_str(name), bytes_str(value)},
                      secret = {bytes_str("Authorization"), bytes_str("otlp")};

    check(
        (struct telemetry_settings){
            .headers = &plain, .headers_n = 1, .secret_headers = &secret, .secret_headers_n = 1},
        problem);
}

static void a_header_is_one_line_and_not_a_credential(void **state)
{
    (void)state;
    check_header("X-Scope-OrgID", " shop\n", NULL);
    check_header("X-Scope-OrgID", "a\r\nHost: b", "one line");
    check_header("X-Scope-OrgID", " ", "one line");
    check_header("a: b", "c", "not the name");
    check_header("Content-Length", "1", "set by Kith");
    check_header("X-API-Key", "abc", "credential");
}

static void syslog_addresses(void **state)
{
    (void)state;
    static const char *const bad[] = {"/dev/log",     "unix://log",   "tcp://a",
                                      "udp://a:514/", "tls://a:6514", "tcp://:1"};
    struct syslog_address a;

    assert_true(telemetry_rules_parse_syslog(&a, bytes_str("")));
    assert_true(a.transport == SYSLOG_UNIX && bytes_equal_str(a.host, "/dev/log"));
    assert_true(telemetry_rules_parse_syslog(&a, bytes_str("unix:///run/a.sock")));
    assert_true(a.transport == SYSLOG_UNIX && bytes_equal_str(a.host, "/run/a.sock"));
    assert_true(telemetry_rules_parse_syslog(&a, bytes_str("udp://[fd00::1]:514")));
    assert_true(a.transport == SYSLOG_UDP && bytes_equal_str(a.host, "fd00::1") && a.port == 514);
    for (size_t i = 0; i < sizeof(bad) / sizeof(*bad); i++)
        assert_false(telemetry_rules_parse_syslog(&a, bytes_str(bad[i])));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_endpoint_is_a_plain_url),
        cmocka_unit_test(a_signal_may_have_its_own_url),
        cmocka_unit_test(a_sink_needs_a_destination),
        cmocka_unit_test(a_header_is_one_line_and_not_a_credential),
        cmocka_unit_test(syslog_addresses),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
