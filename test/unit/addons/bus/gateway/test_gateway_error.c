/* Errors as workers send them, and as callers get them. */
#include "addons/bus/gateway/gateway_error.h"

#include "test.h"

static void a_word_is_more_exact_than_a_code(void **state)
{
    (void)state;
    for (enum gateway_error e = GATEWAY_OK + 1; e <= GATEWAY_DEADLINE; e++)
        assert_int_equal(
            gateway_error_read(bytes_str(gateway_error_word(e)), gateway_error_status(e)), e);
    assert_int_equal(gateway_error_read(bytes_str(""), 400), GATEWAY_INVALID_INPUT);
    assert_int_equal(gateway_error_read(bytes_str(""), 500), GATEWAY_HANDLER_FAILED);
    assert_int_equal(gateway_error_read(bytes_str("ok"), 200), GATEWAY_HANDLER_FAILED);
}

static void any_message_gives_valid_json(void **state)
{
    (void)state;
    struct buf out = {0};

    gateway_error_print(&out, GATEWAY_DEADLINE, "\"\xff");
    assert_string_equal(buf_cstr(&out),
                        "{\"error\": \"\\\"\xef\xbf\xbd\", \"code\": \"deadline\"}\n");
    buf_deinit(&out);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_word_is_more_exact_than_a_code),
        cmocka_unit_test(any_message_gives_valid_json),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
