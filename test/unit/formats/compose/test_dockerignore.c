#include "formats/compose/dockerignore.h"
#include "test.h"

static bool excludes(const char *text, const char *path)
{
    struct arena mem = {0};
    bool excluded = dockerignore_excludes(dockerignore_parse(bytes_str(text), &mem), path);

    arena_deinit(&mem);
    return excluded;
}

static void patterns_start_at_the_root(void **state)
{
    (void)state;
    assert_true(excludes(" ./build/ \r\n", "build/a/b"));
    assert_true(excludes("/*/temp?", "a/temp1"));
    assert_true(excludes("**/*.o", "x.o"));
    assert_true(excludes("**/*.o", "a/b/x.o"));
    assert_false(excludes("build", "src/build"));
    assert_false(excludes("build", "builder"));
    assert_false(excludes("*.o", "a/x.o"));
    assert_false(excludes("#a\n.\n/\n", "#a"));
}

static void the_last_match_wins(void **state)
{
    (void)state;
    assert_false(excludes("*\n! src", "src/a"));
    assert_true(excludes("*\n!src", "doc/a"));
    assert_true(excludes("*\n!src\nsrc/a", "src/a"));
}

static void two_stars_match_any_directories(void **state)
{
    (void)state;
    assert_false(excludes("*\n!src/**/*.c", "src/a.c"));
    assert_false(excludes("*\n!src/**/*.c", "src/a/b/c.c"));
    assert_true(excludes("*\n!src/**/*.c", "src/a/b.h"));
    assert_true(excludes("**/a/**/b/c", "x/a/b/b/c/d"));
    assert_false(excludes("**/a/**/a", "x/a"));
    assert_true(excludes("**.md", "a/b.md"));
    assert_true(excludes("a/**", "a/b/c"));
    assert_false(excludes("a/**", "a"));
}

static void patterns_are_those_of_go(void **state)
{
    (void)state;
    assert_false(excludes("[!a]", "b"));
    assert_true(excludes("[^a]", "b"));
    assert_true(excludes("\\[a]", "[a]"));
    assert_false(excludes("../a", "a"));
    assert_true(excludes("b/../a", "a"));
    assert_true(excludes("\xef\xbb\xbf.env", ".env"));
}

static void exceptions_reach_into_directories(void **state)
{
    struct arena mem = {0};
    const struct dockerignore *plain = dockerignore_parse(bytes_str("**\n!a\n!b/*.c\n!c/**"), &mem);

    (void)state;
    assert_false(dockerignore_has_wildcard_exception(plain));
    assert_true(dockerignore_may_include_below(plain, "b"));
    assert_false(dockerignore_may_include_below(plain, "d"));
    assert_true(dockerignore_has_wildcard_exception(dockerignore_parse(bytes_str("!**/a"), &mem)));
    assert_true(dockerignore_has_wildcard_exception(dockerignore_parse(bytes_str("!b*/a"), &mem)));
    arena_deinit(&mem);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(patterns_start_at_the_root),
        cmocka_unit_test(the_last_match_wins),
        cmocka_unit_test(two_stars_match_any_directories),
        cmocka_unit_test(patterns_are_those_of_go),
        cmocka_unit_test(exceptions_reach_into_directories),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
