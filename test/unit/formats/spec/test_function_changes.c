/* Which changes of functions and queues need a new major version. */
#include "formats/spec/function_changes.h"

#include "test.h"

#include <string.h>

static struct function_spec spec(const char *input, const char *output)
{
    return (struct function_spec){.name = bytes_str("s.f"),
                                  .version = bytes_str("1.0.0"),
                                  .input = bytes_str(input),
                                  .output = bytes_str(output)};
}

static void expect_change(const char *input, const char *output, const char *next_input,
                          const char *next_output, const char *says)
{
    struct function_spec old = spec(input, output), next = spec(next_input, next_output);
    struct buf why = {0};

    assert_int_equal(function_is_compatible(&old, &next, &why), !says);
    assert_string_equal(buf_cstr(&why), says ? says : "");
    buf_deinit(&why);
}

/* Input may grow, output may shrink. */
static void new_version_must_be_compatible_with_old_callers(void **state)
{
    (void)state;
    expect_change("{\"const\": true}", "", "{\"type\": \"boolean\"}", "{\"type\": \"null\"}", NULL);
    expect_change("{\"type\": \"boolean\"}", "", "{\"const\": true}", "",
                  "for example false: false does not fit \"const\": true");
    expect_change("", "{\"type\": \"boolean\"}", "", "{\"const\": true}", NULL);
    expect_change(
        "", "{\"const\": true}", "", "{\"type\": \"boolean\"}",
        "a result that existing callers do not expect: for example false: false does not fit \"const\": true");
}

static void expect_handler_change(enum handler_kind kind, const char *version,
                                  const char *next_version, const char *says)
{
    struct handler_spec from = {.kind = kind,
                                .name = bytes_str("mail"),
                                .version = bytes_str(version)},
                        to = from;
    struct service_spec old = {.stack.name = bytes_str("shop"), .handlers = &from, .handlers_n = 1},
                        next = old;
    struct buf why = {0};

    to.version = bytes_str(next_version);
    to.input = bytes_str("{\"type\": \"string\"}");
    next.handlers = &to;
    assert_int_equal(function_changes_check(&old, &next, &why), !says);
    assert_non_null(strstr(buf_cstr(&why), says ? says : ""));
    buf_deinit(&why);
}

static void a_narrower_input_needs_a_major_version(void **state)
{
    (void)state;
    expect_handler_change(HANDLER_KIND_FUNCTION, "2.0.0", "2.0.1",
                          "shop:mail 2.0.1 would reject callers of the running version 2.0.0");
    expect_handler_change(HANDLER_KIND_FUNCTION, "2.0.0", "3.0.0", NULL);
    expect_handler_change(HANDLER_KIND_QUEUE, "", "",
                          "shop:mail would reject jobs of the running version: ");
    expect_handler_change(HANDLER_KIND_QUEUE, "", "1.1.0", "use version 2.0.0");
    expect_handler_change(HANDLER_KIND_QUEUE, "", "2.0.0", NULL);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(new_version_must_be_compatible_with_old_callers),
        cmocka_unit_test(a_narrower_input_needs_a_major_version),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
