#include "core/auth/access_text.h"
#include "core/auth/rolebook.h"

#include "test.h"

static struct access_object object(const char *text)
{
    struct access_object ret;

    assert_null(access_read_object(&ret, bytes_str(text)));
    return ret;
}

/* One role that may run `granted`, and is denied `denied`. The stack shop has the service shop-db. */
static bool may_run(const char *granted, const char *denied, const char *what)
{
    static struct authority_subject who;
    struct access_rule rules[] = {
        {ACCESS_PERMISSION_RUN, object(granted)},
        {ACCESS_PERMISSION_DENY, object(denied ? denied : "key:unrelated")}};
    struct role_row role = {.name = bytes_str("team"), .rules = rules, .rules_n = 2};
    struct buf role_value = {0}, owner = {0};
    struct rolebook book = {0};

    role_row_encode(&role_value, &role);
    stack_row_encode(&owner, &(struct stack_row){.name = bytes_str("shop")});
    rolebook_apply_row(&book, TABLE_ID_ROLE, role.name, buf_bytes(&role_value));
    rolebook_apply_row(&book, TABLE_ID_STACK, bytes_str("sshop-db"), buf_bytes(&owner));
    assert_true(rolebook_make_subject(&book, role.name, &role.name, 1, &who));
    bool allowed = authority_allows(&who, ACCESS_PERMISSION_RUN, object(what), /* why= */ NULL);

    rolebook_deinit(&book);
    buf_deinit(&role_value);
    buf_deinit(&owner);
    return allowed;
}

static void which_rules_reach_a_stack(void **state)
{
    static const struct {
        const char *granted, *denied, *what;
        bool allowed;
    } cases[] = {
        {"stack:shop", NULL, "service:shop-db", true},
        {"stack:sh*", NULL, "service:shop-db", true},
        {"service:*", NULL, "service:shop-db", true},
        {"service:*", NULL, "stack:shop", true},
        {"*", NULL, "stack:shop", true},
        {"stack:shop", NULL, "service:shop-plain", false},
        {"stack:shop", NULL, "stack:shop-staging", false},
        {"service:shop-*", NULL, "service:shop-plain", true},
        {"service:shop-*", NULL, "service:shop-db", false},
        {"service:shop-db", NULL, "service:shop-db", false},
        {"service:shop*", NULL, "stack:shop", false},
        {"stack:shop", "service:shop-d*", "service:shop-db", false},
        {"stack:shop", "service:*", "service:shop-db", true},
        {"*", "stack:shop", "service:shop-db", false},
        {"service:*", "stack:shop", "service:*", false},
        {"stack:*", NULL, "service:*", false},
    };

    (void)state;
    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        if (may_run(cases[i].granted, cases[i].denied, cases[i].what) != cases[i].allowed)
            fail_msg("case %zu: %s, for %s", i, cases[i].granted, cases[i].what);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(which_rules_reach_a_stack)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
