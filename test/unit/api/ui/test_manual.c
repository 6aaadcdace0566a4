#include "api/ui/manual.h"

#include "../http/stand.h"
#include "test.h"

#include <string.h>

/* Any directory will do, and this one has files above it. */
#define DIRECTORY KITH_SOURCE_ROOT "/docs"

static struct stand s;

static int begin(void **state)
{
    (void)state;
    stand_init(&s);
    return 0;
}

static int end(void **state)
{
    (void)state;
    stand_deinit(&s);
    return 0;
}

static unsigned serve(const char *directory, struct bytes path)
{
    assert_int_equal(stand_get(&s, "/ui/manual"), 302);
    manual_serve(&s.x, directory, path);
    return s.x.response.status;
}

static void files_are_served_with_their_type(void **state)
{
    (void)state;
    assert_int_equal(serve(DIRECTORY, bytes_str("images/dashboard.png")), 200);
    assert_string_equal(s.x.response.type, "image/png");
    assert_true(bytes_starts(buf_bytes(&s.x.response.body), bytes_str("\x89PNG")));
    assert_int_equal(serve(DIRECTORY, bytes_str("openapi.yaml")), 200);
    assert_string_equal(s.x.response.type, "text/plain; charset=utf-8");
}

static void nothing_outside_the_directory_is_served(void **state)
{
    (void)state;
    static const char *const paths[] = {"../LICENSE",
                                        "images/../../LICENSE",
                                        "..%2fLICENSE",
                                        "images",
                                        "openapi.yaml/",
                                        "/etc/passwd",
                                        ""};
    char long_name[5000];

    for (size_t i = 0; i < sizeof(paths) / sizeof(paths[0]); i++) {
        assert_int_equal(serve(DIRECTORY, bytes_str(paths[i])), 404);
        assert_non_null(strstr(stand_body(&s), "no such page"));
    }
    assert_int_equal(serve(DIRECTORY, bytes_of("openapi.yaml\0.html", 18)), 404);
    memset(long_name, 'a', sizeof(long_name));
    assert_int_equal(serve(DIRECTORY, bytes_of(long_name, sizeof(long_name))), 404);
}

static void a_missing_manual_is_named(void **state)
{
    (void)state;
    assert_int_equal(serve(DIRECTORY "/missing", bytes_str("index.html")), 404);
    assert_non_null(strstr(stand_body(&s), "the manual is not installed"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(files_are_served_with_their_type, begin, end),
        cmocka_unit_test_setup_teardown(nothing_outside_the_directory_is_served, begin, end),
        cmocka_unit_test_setup_teardown(a_missing_manual_is_named, begin, end),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
