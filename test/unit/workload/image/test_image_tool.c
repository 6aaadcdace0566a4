#include "test.h"
#include "workload/image/image_tool.h"

#include <string.h>

static void ignore_progress(void *arg, const char *line, uint64_t bytes)
{
    (void)arg;
    (void)line;
    (void)bytes;
}

static struct tool run_script(const char *script)
{
    struct tool t = {.argv = (const char *[]){"sh", "-c", script, NULL},
                     .on_progress = ignore_progress};

    assert_int_equal(tool_run(&t), TOOL_FAILED);
    t.argv = NULL;
    return t;
}

static void errors_omit_query_strings(void **state)
{
    struct tool t =
        run_script("printf 'why? \"http://a/b?s=%03000d\" http://c?d: EOF' 0 >&2; exit 1");

    (void)state;
    assert_string_equal(t.error_line, "why? \"http://a/b\" http://c: EOF");
}

static void a_long_error_keeps_its_cause(void **state)
{
    struct tool t = run_script("printf 'reading %03000d: EOF' 0 >&2; exit 1");

    (void)state;
    assert_non_null(strstr(t.error_line, "reading 0"));
    assert_non_null(strstr(t.error_line, "0: EOF"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(errors_omit_query_strings),
        cmocka_unit_test(a_long_error_keeps_its_cause),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
