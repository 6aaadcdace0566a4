#include "daemon/transfer/manifest.h"

#include "lib/os/file.h"
#include "rig.h"

#include <stdlib.h>
#include <sys/stat.h>

#include "test.h"

#define RECORDS(text) bytes_of(text, sizeof(text))

static void test_only_changed_files_are_outdated(void **state)
{
    (void)state;
    static const char *const names[] = {"the same", "written", "replaced", "recent", "new"};
    const size_t names_n = sizeof(names) / sizeof(*names);
    char *root = rig_temp_dir();
    struct arena mem = {0};

    for (size_t k = 0; k < names_n; k++)
        assert_int_equal(
            file_write(arena_printf(&mem, "%s/%s", root, names[k]), bytes_str("x"), 0600), 0);
    assert_true(manifest_outdate_files(
        root, RECORDS("81:5 the same\082:5 written\083:5 replaced\0- recent"),
        RECORDS(
            "- recent\081:5 the same\082:6 written\093:5 replaced\084:1 new\085:1 not/copied")));
    for (size_t k = 0; k < names_n; k++) {
        struct stat st;

        assert_int_equal(stat(arena_printf(&mem, "%s/%s", root, names[k]), &st), 0);
        assert_int_equal(st.st_mtim.tv_sec<1000000000, k> 0);
    }
    assert_false(manifest_outdate_files(root, (struct bytes){0}, bytes_str("1:5 truncated")));
    assert_false(manifest_outdate_files(root, (struct bytes){0}, RECORDS("malformed")));
    assert_false(manifest_outdate_files(root, (struct bytes){0}, RECORDS("- ../outside")));
    rig_remove(root);
    free(root);
    arena_deinit(&mem);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_only_changed_files_are_outdated)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
