#include "test.h"

#include "runtime/root_env.h"

#include <string.h>

static void a_service_sets_nothing_for_root(void **state)
{
    const struct pair service[] = {{bytes_str("LD_PRELOAD"), bytes_str("evil")},
                                   {bytes_str("PATH"), bytes_str("evil")},
                                   {bytes_str("KITH_CHECK_MOUNTS"), bytes_str("evil")},
                                   {bytes_str("KITH_ENV_PATH"), bytes_str("evil=1")}};
    struct arena mem = {0};
    char **env = root_env_make((char *[]){"KITH_CHECK=1 2", NULL}, service, 4, &mem);
    char **back = root_env_of_service(env, &mem);

    (void)state;
    for (char **v = env; *v; v++)
        assert_true(!strstr(*v, "evil") || strncmp(*v, "KITH_ENV_", 9) == 0);
    assert_string_equal(back[0], "LD_PRELOAD=evil");
    assert_string_equal(back[1], "PATH=evil");
    assert_string_equal(back[2], "KITH_CHECK_MOUNTS=evil");
    assert_string_equal(back[3], "KITH_ENV_PATH=evil=1");
    assert_null(back[4]);
    arena_deinit(&mem);
}

static void an_earlier_daemon_passes_plain_variables(void **state)
{
    char *env[] = {"PATH=/bin", "KITH_ENV_A=1", NULL};

    (void)state;
    assert_ptr_equal(root_env_of_service(env, /* mem= */ NULL), env);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_service_sets_nothing_for_root),
        cmocka_unit_test(an_earlier_daemon_passes_plain_variables),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
