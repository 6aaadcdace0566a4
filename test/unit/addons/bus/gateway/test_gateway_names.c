/* What a name means to a caller, and who may use it. */
#include "addons/bus/gateway/gateway_names.h"

#include "plans.h"
#include "test.h"

static const struct test_service services[] = {
    {.stack = "shop", .service = "api", .name = "price"},
    {.stack = "shop", .service = "api", .name = "open", .export_to = "*"},
    {.stack = "shop", .service = "api", .name = "bill", .export_to = "billing"},
    {.stack = "shop", .service = "api", .name = "text.own"},
    {.stack = "shop", .service = "mail", .name = "mail", .is_queue = true},
    {.stack = "shop", .service = "api", .name = "closing"},
    {.stack = "shop", .service = "api", .name = "closing", .export_to = "*", .is_outgoing = true},
    {.stack = "shop", .service = "api", .name = "opening", .export_to = "*"},
    {.stack = "shop", .service = "api", .name = "opening", .is_outgoing = true},
    {.stack = "shop", .service = "one", .name = "mixed", .export_to = "*"},
    {.stack = "shop", .service = "two", .name = "mixed"},
    {.stack = "staging", .service = "api", .name = "open", .export_to = "*"},
    {.service = "cat", .name = "text.cat"},
};

/* `expected` is the target, or the word of the error. */
static void expect(struct gateway_instance caller, enum handler_kind kind, const char *text,
                   const char *expected)
{
    struct directory *d =
        make_directory(services, sizeof(services) / sizeof(*services), NULL, 0, NULL);
    struct resolved_name name;
    struct arena mem = {0};
    struct buf why = {0};
    enum gateway_error error =
        gateway_names_resolve(&name, d, &caller, kind, bytes_str(text), &mem, &why);

    assert_string_equal(error ? gateway_error_word(error) : arena_str(&mem, name.target), expected);
    assert_int_equal(why.len > 0, error != GATEWAY_OK);
    buf_deinit(&why);
    arena_deinit(&mem);
    directory_unref(d);
}

static struct gateway_instance member_of(const char *stack)
{
    return (struct gateway_instance){.service = bytes_str("web"), .stack = bytes_str(stack)};
}

static void expect_call(const char *stack, const char *text, const char *expected)
{
    expect(member_of(stack), HANDLER_KIND_FUNCTION, text, expected);
}

static void a_bare_name_belongs_to_the_stack_of_the_caller(void **state)
{
    (void)state;
    expect_call("shop", "price", "shop:price");
    expect_call("shop", "price@>=1 <3", "shop:price@>=1 <3");
    expect_call("shop", "shop:price", "shop:price");
    expect_call("staging", "open", "staging:open");
    expect_call("billing", "open", "not_found");
    expect_call("", "open", "not_found");
    expect_call("shop", "mail", "not_found");
    expect(member_of("shop"), HANDLER_KIND_QUEUE, "mail", "shop:mail");
    expect(member_of("shop"), HANDLER_KIND_QUEUE, "mail@1", "not_found");
    expect_call("shop", "", "bad_request");
    expect_call("shop", "price@1\r\nKith-Caller: x", "bad_request");
}

static void other_stacks_need_an_export(void **state)
{
    (void)state;
    struct gateway_instance isolated = member_of("billing");

    expect_call("billing", "shop:price", "forbidden");
    expect_call("billing", "shop:missing", "not_found");
    expect_call("billing", "shop:bill@1", "shop:bill@1");
    expect_call("other", "shop:bill", "forbidden");
    expect_call("", "shop:open", "shop:open");
    expect_call("staging", "shop:open", "forbidden");
    expect_call("other", "shop:closing", "forbidden");
    expect_call("other", "shop:opening", "shop:opening");
    expect_call("other", "shop:mixed", "forbidden");
    isolated.isolated = true;
    expect(isolated, HANDLER_KIND_FUNCTION, "shop:open", "forbidden");
    expect(isolated, HANDLER_KIND_FUNCTION, "shop:bill", "shop:bill");
}

static void cluster_wide_names_need_permission_to_publish(void **state)
{
    (void)state;
    struct bytes everything = bytes_str(">");
    struct gateway_instance caller = member_of("shop");

    expect_call("shop", "text.cat", "forbidden");
    caller.publish = &everything;
    caller.publish_n = 1;
    expect(caller, HANDLER_KIND_FUNCTION, "text.cat@1", "text.cat@1");
    expect(caller, HANDLER_KIND_FUNCTION, "text.own", "shop:text.own");
    expect(caller, HANDLER_KIND_FUNCTION, "$JS.API.STREAM.LIST", "not_found");
    expect(caller, HANDLER_KIND_FUNCTION, "_V.1.staging:open", "not_found");
    expect(caller, HANDLER_KIND_FUNCTION, "text.*", "not_found");
    expect(caller, HANDLER_KIND_FUNCTION, "text.a b", "not_found");
    caller.isolated = true;
    expect(caller, HANDLER_KIND_FUNCTION, "text.cat", "forbidden");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_bare_name_belongs_to_the_stack_of_the_caller),
        cmocka_unit_test(other_stacks_need_an_export),
        cmocka_unit_test(cluster_wide_names_need_permission_to_publish),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
