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

static void doubtful_files_are_sent(void **state)
{
    (void)state;
    assert_false(excludes("*\n!src/**/*.c", "src/a.c"));
    assert_false(excludes("*\n!src/**/*.c", "src/a/b/c.c"));
    assert_false(excludes("[!a]", "b"));
    assert_false(excludes("../a", "a"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(patterns_start_at_the_root),
        cmocka_unit_test(the_last_match_wins),
        cmocka_unit_test(doubtful_files_are_sent),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
