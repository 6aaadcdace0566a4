#include "api/consul/policy.h"

#include "core/auth/access_text.h"

#include "test.h"

#include <string.h>

static struct arena mem;

/* Returns the policy's rules as text, or the error. */
static const char *read_text(const char *text)
{
    struct role_row role = {0};
    struct buf out = {0};
    const char *why = policy_read(&role, bytes_str(text), &mem);

    for (uint32_t i = 0; !why && i < role.rules_n; i++) {
        buf_str(&out, i ? ", " : "");
        access_print_rule(&out, &role.rules[i]);
    }
    const char *all = arena_str(&mem, buf_bytes(&out));

    buf_deinit(&out);
    return why ? why : all;
}

static int end(void **state)
{
    (void)state;
    arena_deinit(&mem);
    return 0;
}

static void all_policy_syntaxes_are_equivalent(void **state)
{
    static const char *const forms[] = {
        "key_prefix \"a/\" {\n policy = \"write\"\n}\nkey \"a/b\" { policy = \"deny\" }\nacl = \"read\"",
        "# one\nkey_prefix \"a/\" { /* two */ policy = \"write\", } // three\n\"key\" \"a\\u002fb\" {policy=\"deny\"} acl=\"read\"",
        "key_prefix = { \"a/\" = { policy = \"write\" } }\nkey = [{ \"a/b\" = [{ policy = \"deny\" }] }]\nacl = \"read\"",
        " {\"key_prefix\": {\"a/\": {\"policy\": \"write\"}}, \"key\": [{\"a/b\": [{\"policy\": \"deny\"}]}], \"acl\": \"read\"}",
    };

    (void)state;
    for (size_t i = 0; i < sizeof(forms) / sizeof(forms[0]); i++)
        assert_string_equal(read_text(forms[i]),
                            "write on key:a/*, deny on key:a/b, read on access");
}

static void each_resource_maps_to_its_permissions(void **state)
{
    (void)state;
    assert_string_equal(read_text(""), "");
    assert_string_equal(
        read_text("service_prefix \"\" { policy = \"read\" intentions = \"write\" }"),
        "see on service:*");
    assert_string_equal(read_text("key_prefix \"a\" { policy = \"list\" }"), "read on key:a*");
    assert_string_equal(
        read_text(
            "node \"h1\" { policy = \"write\" } acl = \"write\" keyring = \"write\" mesh = \"read\""),
        "write on node:h1, grant on access");
}

static void policy_errors_are_reported(void **state)
{
    static const char *const cases[][2] = {
        {"key \"a\" {\n policy = \"read\"", "line 2: a } is missing"},
        {"key \"a { policy = read }", "string is unterminated"},
        {"key \"a\" { policy = \"all\" }", "policy must be"},
        {"service \"a\" { policy = \"list\" }", "policy must be"},
        {"key \"a\" { }", "has no policy"},
        {"key \"a\" { polcy = \"read\" }", "polcy"},
        {"keys \"a\" { policy = \"read\" }", "no such resource"},
        {"acl_prefix = \"read\"", "no such resource"},
        {"key = \"read\"", "a block is expected"},
        {"/* never", "unterminated comment"},
        {"a = [[[[[[[[[[[[[[", "too deeply"},
        {"a b c d e f g h i j k l m n {}", "too deeply"},
        {"{\"acl\": \"deny\", \"acl\": \"write\"}", "duplicate"},
    };

    (void)state;
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        if (!strstr(read_text(cases[i][0]), cases[i][1]))
            fail_msg("%s: %s", cases[i][0], read_text(cases[i][0]));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(all_policy_syntaxes_are_equivalent),
        cmocka_unit_test(each_resource_maps_to_its_permissions),
        cmocka_unit_test(policy_errors_are_reported),
    };
    return cmocka_run_group_tests(tests, NULL, end);
}
