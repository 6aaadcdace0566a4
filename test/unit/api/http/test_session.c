#include "api/http/session.h"

#include "lib/base/ulid.h"
#include "test.h"

#include <string.h>

#define TOKEN bytes_str("a-long-enough-secret")
#define NOW   (1000 * KITH_SEC)

static bool holds(const char *value, struct bytes token, kith_time now_us)
{
    return session_is_valid(bytes_str(value), token, now_us);
}

static void session_is_valid_until_it_expires(void **state)
{
    (void)state;
    struct buf value = {0};

    session_write_cookie(&value, TOKEN, NOW + KITH_MIN);
    assert_true(holds(buf_cstr(&value), TOKEN, NOW));
    assert_true(holds(buf_cstr(&value), TOKEN, NOW + KITH_MIN - 1));
    assert_false(holds(buf_cstr(&value), TOKEN, NOW + KITH_MIN));
    buf_deinit(&value);
}

static void changing_the_token_invalidates_the_session(void **state)
{
    (void)state;
    struct buf value = {0};

    session_write_cookie(&value, TOKEN, NOW + KITH_MIN);
    assert_false(holds(buf_cstr(&value), bytes_str("another-long-secret"), NOW));
    assert_false(holds(buf_cstr(&value), (struct bytes){0}, NOW));
    buf_deinit(&value);
}

/* The signature also covers the session's expiry time. */
static void any_modified_character_invalidates_the_session(void **state)
{
    (void)state;
    struct buf value = {0};

    session_write_cookie(&value, TOKEN, NOW + KITH_MIN);
    for (size_t i = 0; i < value.len; i++) {
        uint8_t was = value.data[i];

        value.data[i] = was == '9' ? '8' : '9';
        assert_false(session_is_valid(buf_bytes(&value), TOKEN, NOW));
        value.data[i] = was;
    }
    assert_false(session_is_valid(bytes_of(value.data, value.len - 1), TOKEN, NOW));
    buf_deinit(&value);
}

static void malformed_sessions_are_rejected(void **state)
{
    (void)state;
    static const char *const others[] = {
        "", ".", "99999999999.", "x.y", "99999999999999999999999.00", "2000"};

    for (size_t i = 0; i < sizeof(others) / sizeof(others[0]); i++)
        assert_false(holds(others[i], TOKEN, NOW));
}

static void cookie_name_differs_per_peer(void **state)
{
    (void)state;
    char a[SESSION_NAME_SIZE], b[SESSION_NAME_SIZE];

    session_format_name(a, &(struct ulid){{1}});
    session_format_name(b, &(struct ulid){{2}});
    assert_string_not_equal(a, b);
    assert_int_equal(strlen(a), SESSION_NAME_SIZE - 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(session_is_valid_until_it_expires),
        cmocka_unit_test(changing_the_token_invalidates_the_session),
        cmocka_unit_test(any_modified_character_invalidates_the_session),
        cmocka_unit_test(malformed_sessions_are_rejected),
        cmocka_unit_test(cookie_name_differs_per_peer),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
