#include "daemon/telemetry/otlp_response.h"

#include <string.h>

#include "test.h"

static struct otlp_outcome read_response(long status, const char *type, const char *body,
                                         int64_t retry_after_s)
{
    const struct bytes secret = bytes_str("Bearer s3cr3t");

    return otlp_response_read(&(struct http_response){.status = status,
                                                      .why = "refused",
                                                      .content_type = type,
                                                      .body = bytes_str(body),
                                                      .retry_after_s = retry_after_s},
                              &(struct effect_telemetry){.secrets = &secret, .secrets_n = 1});
}

static void only_the_specified_statuses_are_retried(void **state)
{
    (void)state;
    for (long status = 200; status < 600; status++) {
        bool temporary = status == 429 || status == 502 || status == 503 || status == 504;

        assert_int_equal(read_response(status, "", "", 0).verdict, status < 300 ? OTLP_ACCEPTED
                                                                   : temporary  ? OTLP_RETRY
                                                                                : OTLP_REJECTED);
    }
    assert_int_equal(read_response(0, "", "", 0).verdict, OTLP_RETRY);
    assert_int_equal(read_response(429, "", "", 7).retry_us, 7 * KITH_SEC);
    assert_int_equal(read_response(429, "", "", INT64_MAX).retry_us, OTLP_RETRY_AFTER_MAX);
}

static void a_partial_success_has_its_count(void **state)
{
    (void)state;
    struct otlp_outcome o =
        read_response(200, "application/x-protobuf", "\x0a\x07\x08\x02\x12\x03old", 0);

    assert_int_equal(o.verdict, OTLP_ACCEPTED);
    assert_int_equal(o.rejected, 2);
    assert_string_equal(o.message, "the receiver rejected a part of a request: old");
}

static void a_web_page_is_not_a_success(void **state)
{
    (void)state;
    assert_int_equal(read_response(200, "text/html; charset=utf-8", "<html>", 0).verdict,
                     OTLP_REJECTED);
}

static void a_message_is_one_bounded_line_without_secrets(void **state)
{
    (void)state;
    char body[OTLP_RESPONSE_KEPT_MAX] = {0};
    struct otlp_outcome o = read_response(400, "text/plain", "a\nb\x1b[0m\r\n", 0);

    assert_string_equal(o.message, "the receiver responds with status 400: a b [0m");
    o = read_response(401, "application/json", "{\"bad\": \"s3cr3t\"}", 0);
    assert_null(strstr(o.message, "s3cr3t"));
    memset(body, 0xff, sizeof body - 1);
    o = read_response(500, "text/plain", body, 0);
    assert_in_range(strlen(o.message), 100, EXPORT_STATUS_ERROR_MAX);
    assert_null(strchr(o.message, 0xff));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_the_specified_statuses_are_retried),
        cmocka_unit_test(a_partial_success_has_its_count),
        cmocka_unit_test(a_web_page_is_not_a_success),
        cmocka_unit_test(a_message_is_one_bounded_line_without_secrets),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
