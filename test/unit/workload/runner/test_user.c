/* User lookup for kith-run, which cannot use NSS itself. */
#include "test.h"

#include "workload/runner/tool.h"
#include <grp.h>
#include <pwd.h>

static void assert_same(const char *name)
{
    struct child_user who = {0};
    const struct passwd *p = getpwnam(name);
    gid_t groups[CHILD_GROUPS_MAX];
    int n = CHILD_GROUPS_MAX;
    assert_non_null(p);
    uid_t uid = p->pw_uid;
    gid_t gid = p->pw_gid;
    assert_int_equal(tool_lookup_user(name, &who), 0);
    assert_int_equal(who.uid, uid);
    assert_int_equal(who.gid, gid);
    assert_true(getgrouplist(name, gid, groups, &n) >= 0);
    assert_int_equal(who.groups_n, n);
    for (int i = 0; i < n; i++) {
        bool found = false;
        for (int k = 0; k < n; k++)
            found = found || who.groups[k] == groups[i];
        assert_true(found);
    }
}

static void lookup_matches_the_system_user_database(void **state)
{
    (void)state;
    assert_same("root");
    assert_same("nobody");
}

static void unknown_user_is_not_found(void **state)
{
    (void)state;
    struct child_user who = {0};
    assert_int_equal(tool_lookup_user("no-such-user", &who), 1);
    assert_int_equal(tool_lookup_user("--help", &who), 1); /* no option either */
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(lookup_matches_the_system_user_database),
        cmocka_unit_test(unknown_user_is_not_found),
    };
    return cmocka_run_group_tests(tests, /* setup= */ NULL, /* teardown= */ NULL);
}
