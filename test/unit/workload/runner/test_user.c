/* kith-run, which has no NSS, is told who a user is. */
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
    assert_int_equal(user_ask(name, &who), 0);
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

static void it_is_as_the_system_has_it(void **state)
{
    (void)state;
    assert_same("root");
    assert_same("nobody");
}

static void who_is_not_there_is_nobody(void **state)
{
    (void)state;
    struct child_user who = {0};
    assert_int_equal(user_ask("no-such-user", &who), 1);
    assert_int_equal(user_ask("--help", &who), 1); /* no option either */
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(it_is_as_the_system_has_it),
        cmocka_unit_test(who_is_not_there_is_nobody),
    };
    return cmocka_run_group_tests(tests, /* setup= */ NULL, /* teardown= */ NULL);
}
