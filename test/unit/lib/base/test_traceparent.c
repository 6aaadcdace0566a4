#include "lib/base/traceparent.h"

#include "test.h"

#define ID "4bf92f3577b34da6a3ce929d0e0e4736"

static bool has_id(const char *value)
{
    struct ulid id = traceparent_id(bytes_str(value));

    assert_true(ulid_is_zero(&id) || (id.b[0] == 0x4b && id.b[15] == 0x36));
    return !ulid_is_zero(&id);
}

static void only_a_valid_header_has_an_id(void **state)
{
    (void)state;
    assert_true(has_id("00-" ID "-00f067aa0ba902b7-01"));
    assert_true(has_id("cc-" ID "-00f067aa0ba902b7-00-what-comes-later"));
    assert_false(has_id("00-" ID "-00f067aa0ba902b7-01-more"));
    assert_false(has_id("cc-" ID "-00f067aa0ba902b7-01x"));
    assert_false(has_id("ff-" ID "-00f067aa0ba902b7-01"));
    assert_false(has_id("00-" ID "-0000000000000000-01"));
    assert_false(has_id("00-" ID "-00F067AA0BA902B7-01"));
    assert_false(has_id("00-" ID "_00f067aa0ba902b7-01"));
    assert_false(has_id("00-" ID));
    assert_false(has_id(""));
}

static void propagated_header_is_valid(void **state)
{
    struct ulid id = traceparent_id(bytes_str("00-" ID "-00f067aa0ba902b7-01"));

    (void)state;
    assert_string_equal(traceparent_read(bytes_str("cc-" ID "-00f067aa0ba902b7-00-\r\nX: y")).s,
                        "00-" ID "-00f067aa0ba902b7-00");
    assert_string_equal(traceparent_read(bytes_str("00-" ID)).s, "");
    assert_string_equal(traceparent_id_text(&id).s, ID);
    assert_string_equal(traceparent_of(&id).s, "00-" ID "-a3ce929d0e0e4736-01");
    assert_string_equal(traceparent_of(&(struct ulid){{0xab}}).s,
                        "00-ab000000000000000000000000000000-ab00000000000000-01");
    assert_string_equal(traceparent_of(&(struct ulid){{0}}).s, "");
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(only_a_valid_header_has_an_id),
                                       cmocka_unit_test(propagated_header_is_valid)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
