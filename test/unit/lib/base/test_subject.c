#include "lib/base/subject.h"

#include "test.h"

static void test_subject_syntax(void **state)
{
    static const char *const good[] = {"a", "orders.new", "orders.*.paid", "orders.>",
                                       ">", "*",          "a-b.c_d",       "\xc3\xa9t\xc3\xa9.1"};
    static const char *const bad[] = {"",     ".",       "a.",        ".a",       "a..b",  "a b",
                                      "a\n",  "a.\"b\"", "$JS.API.>", "_INBOX.x", "a.>.b", "a>",
                                      "a.b*", "a.*b",    "a\\b",      "a.\x7f"};

    (void)state;
    for (size_t i = 0; i < sizeof(good) / sizeof(*good); i++)
        assert_true(subject_is_valid(bytes_str(good[i])));
    for (size_t i = 0; i < sizeof(bad) / sizeof(*bad); i++)
        assert_false(subject_is_valid(bytes_str(bad[i])));
    assert_true(subject_is_stream(bytes_str("ORDERS")));
    assert_false(subject_is_stream(bytes_str("orders.new")));
    assert_false(subject_is_stream(bytes_str("*")));
}

static void test_topics_have_subjects(void **state)
{
    static const char *const good[][2] = {
        {"deploy", "deploy"}, {"deploy/eu.#", "deploy.eu.>"}, {"a.*/c", "a.*.c"}};
    static const char *const bad[] = {"#", "*.a", "a.#.b", "a b", "a.#@eu", "a.x#", "a..b", ""};
    struct buf out = {0};

    (void)state;
    for (size_t i = 0; i < sizeof(good) / sizeof(*good); i++) {
        assert_true(subject_from_pattern(&out, bytes_str(good[i][0])));
        assert_string_equal(buf_cstr(&out), good[i][1]);
    }
    for (size_t i = 0; i < sizeof(bad) / sizeof(*bad); i++)
        assert_false(subject_from_pattern(&out, bytes_str(bad[i])));
    buf_deinit(&out);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_subject_syntax),
        cmocka_unit_test(test_topics_have_subjects),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
