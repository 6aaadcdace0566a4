#include "api/http/session.h"

#include "lib/base/ulid.h"
#include "test.h"

#include <string.h>

#define TOKEN bytes_str("a-long-enough-secret")
#define NOW   (1000 * KITH_SEC)

static bool holds(const char *value, struct bytes token, kith_time now_us)
{
    return session_holds(bytes_str(value), token, now_us);
}

static void a_session_is_good_until_its_time_is_over(void **state)
{
    (void)state;
    struct buf value = {0};

    session_value(&value, TOKEN, NOW + KITH_MIN);
    assert_true(holds(buf_cstr(&value), TOKEN, NOW));
    assert_true(holds(buf_cstr(&value), TOKEN, NOW + KITH_MIN - 1));
    assert_false(holds(buf_cstr(&value), TOKEN, NOW + KITH_MIN));
    buf_deinit(&value);
}

static void another_token_ends_it(void **state)
{
    (void)state;
    struct buf value = {0};

    session_value(&value, TOKEN, NOW + KITH_MIN);
    assert_false(holds(buf_cstr(&value), bytes_str("another-long-secret"), NOW));
    assert_false(holds(buf_cstr(&value), (struct bytes){0}, NOW));
    buf_deinit(&value);
}

/* Whoever changes a letter of it has none: the time that it says is part of what is signed. */
static void no_letter_can_be_changed(void **state)
{
    (void)state;
    struct buf value = {0};

    session_value(&value, TOKEN, NOW + KITH_MIN);
    for (size_t i = 0; i < value.len; i++) {
        uint8_t was = value.data[i];

        value.data[i] = was == '9' ? '8' : '9';
        assert_false(session_holds(buf_bytes(&value), TOKEN, NOW));
        value.data[i] = was;
    }
    assert_false(session_holds(bytes_of(value.data, value.len - 1), TOKEN, NOW));
    buf_deinit(&value);
}

static void what_is_none_is_refused(void **state)
{
    (void)state;
    static const char *const others[] = {
        "", ".", "99999999999.", "x.y", "99999999999999999999999.00", "2000"};

    for (size_t i = 0; i < sizeof(others) / sizeof(others[0]); i++)
        assert_false(holds(others[i], TOKEN, NOW));
}

static void each_peer_has_a_name_for_its_own(void **state)
{
    (void)state;
    char a[SESSION_NAME_SIZE], b[SESSION_NAME_SIZE];

    session_name(a, &(struct ulid){{1}});
    session_name(b, &(struct ulid){{2}});
    assert_string_not_equal(a, b);
    assert_int_equal(strlen(a), SESSION_NAME_SIZE - 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_session_is_good_until_its_time_is_over),
        cmocka_unit_test(another_token_ends_it),
        cmocka_unit_test(no_letter_can_be_changed),
        cmocka_unit_test(what_is_none_is_refused),
        cmocka_unit_test(each_peer_has_a_name_for_its_own),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
