/* ./program in a service file is relative to that file. */
#include "formats/spec/relative_paths.h"

#include "test.h"

#include <limits.h>
#include <stdlib.h>
#include <string.h>

static void program_paths_are_relative_to_the_service_file(void **state)
{
    struct arena mem = {0};
    char root[PATH_MAX];
    const struct bytes near[] = {bytes_str("./bin/x"), bytes_str("./not-a-program")};
    const struct bytes up[] = {bytes_str("../y")};
    const struct bytes far[] = {bytes_str("/usr/bin/sleep")};
    struct service_spec specs[] = {{.argv = near, .argv_n = 2, .check = {.argv = up, .argv_n = 1}},
                                   {.argv = far, .argv_n = 1}};
    struct service_file file = {.specs = specs, .count = 2};
    (void)state;

    assert_non_null(realpath(KITH_SOURCE_ROOT "/deploy/examples", root));
    relative_paths_resolve(&file, KITH_SOURCE_ROOT "/deploy/examples/shop.yaml", &mem);
    assert_true(bytes_equal_str(file.specs[0].argv[0], arena_printf(&mem, "%s/bin/x", root)));
    assert_true(bytes_equal_str(file.specs[0].argv[1], "./not-a-program"));
    assert_true(bytes_equal_str(file.specs[0].check.argv[0], arena_printf(&mem, "%s/../y", root)));
    assert_true(bytes_equal_str(file.specs[1].argv[0], "/usr/bin/sleep"));
    assert_true(bytes_equal_str(specs[0].argv[0], "./bin/x"));
    arena_deinit(&mem);
}

static void missing_directory_changes_nothing(void **state)
{
    struct arena mem = {0};
    const struct bytes argv[] = {bytes_str("./x")};
    struct service_spec specs[] = {{.argv = argv, .argv_n = 1}};
    struct service_file file = {.specs = specs, .count = 1};
    (void)state;
    relative_paths_resolve(&file, "/no/such/folder/x.yaml", &mem);
    assert_true(bytes_equal_str(file.specs[0].argv[0], "./x"));
    arena_deinit(&mem);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(program_paths_are_relative_to_the_service_file),
        cmocka_unit_test(missing_directory_changes_nothing),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
