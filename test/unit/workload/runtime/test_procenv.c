#include "workload/runtime/procenv.h"

#include <string.h>

#include "test.h"

static void data_directory_is_substituted_everywhere(void **state)
{
    (void)state;
    struct arena mem = {0};
    struct procenv_directories directories = {.data = "/d"};
    struct bytes b = procenv_resolve(&mem, bytes_str("--dir=${data}/x:${data}${dat"), &directories);
    assert_true(bytes_equal_str(b, "--dir=/d/x:/d${dat"));
    /* Escaped text stays literal. */
    b = procenv_resolve(&mem, bytes_str("a${$}{b}c ${$}{data}"), &directories);
    assert_true(bytes_equal_str(b, "a${b}c ${data}"));
    b = procenv_resolve(&mem, bytes_str("${artifact}"), &directories);
    assert_true(bytes_equal_str(b, "${artifact}"));
    directories.artifact = "/${data}";
    b = procenv_resolve(&mem, bytes_str("${artifact}/x"), &directories);
    assert_true(bytes_equal_str(b, "/${data}/x"));
    arena_deinit(&mem);
}

static void path_traversal_in_names_is_rejected(void **state)
{
    (void)state;
    struct arena mem = {0};
    struct bytes ok = bytes_str("api"), slot = bytes_str("0");
    assert_string_equal(procenv_data_dir(&mem, "/d", ok, slot), "/d/data/api/0");
    assert_null(procenv_data_dir(&mem, "/d", bytes_str("../etc"), slot));
    assert_null(procenv_data_dir(&mem, "/d", ok, bytes_str("..")));
    assert_null(procenv_data_dir(&mem, "/d", ok, bytes_str("")));
    assert_null(procenv_data_dir(&mem, "/d", bytes_str("a/b"), slot));
    arena_deinit(&mem);
}

static void a_process_gets_its_own_values_and_the_marker(void **state)
{
    (void)state;
    struct arena mem = {0};
    struct bytes argv[] = {bytes_str("run"), bytes_str("${data}")};
    struct pair env[] = {{bytes_str("PATH"), bytes_str("/mine")},
                         {bytes_str("KITH_INSTANCE"), bytes_str("forged")}};
    struct run_intent in = {.instance = {{1}}, .data_dir = bytes_str("/d")};
    procenv_fill(&in, &mem, &(struct procenv_directories){.data = "/d"}, argv, 2, env, 2);
    assert_true(bytes_equal_str(in.argv[1], "/d"));
    int markers = 0, paths = 0;
    for (uint32_t i = 0; i < in.env_n; i++) {
        if (bytes_equal_str(in.env[i].key, "KITH_INSTANCE")) {
            markers++;
            assert_true(bytes_equal_str(in.env[i].value, ulid_text(&in.instance).s));
        }
        if (bytes_equal_str(in.env[i].key, "PATH")) {
            paths++;
            assert_true(bytes_equal_str(in.env[i].value, "/mine"));
        }
    }
    assert_int_equal(markers, 1);
    assert_int_equal(paths, 1);
    arena_deinit(&mem);
}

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
        cmocka_unit_test(data_directory_is_substituted_everywhere),
        cmocka_unit_test(path_traversal_in_names_is_rejected),
        cmocka_unit_test(a_process_gets_its_own_values_and_the_marker),
        cmocka_unit_test(a_service_sets_nothing_for_root),
        cmocka_unit_test(an_earlier_daemon_passes_plain_variables),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
