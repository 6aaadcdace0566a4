#include "lib/os/disk_usage.h"

#include "../../daemon/store/temp_dir.h"
#include "test.h"

#include <errno.h>
#include <unistd.h>

static void the_reserve_is_not_usable(void **state)
{
    (void)state;
    struct disk_space disk = disk_measure(".");

    assert_in_range(disk.reserve, 1, DISK_RESERVE_MAX);
    assert_false(disk_has_space(disk, disk.free));
    disk = (struct disk_space){.free = 8, .reserve = 5, .usable = 3};
    assert_true(disk_has_space(disk, 3));
    assert_false(disk_has_space(disk, 4));
    assert_false(disk_has_space((struct disk_space){.free = 4, .reserve = 5}, 0));
    assert_int_equal(disk_measure("").error, ENOENT);
}

static void links_and_holes_take_no_space(void **state)
{
    (void)state;
    enum { LENGTH = 64 << 20 };
    struct temp_dir dir;

    temp_dir_create(&dir);
    temp_dir_write(&dir, "file", "x");
    assert_int_equal(truncate(temp_dir_path(&dir, "file"), LENGTH), 0);
    assert_int_equal(link(temp_dir_path(&dir, "file"), temp_dir_path(&dir, "hard")), 0);
    assert_int_equal(symlink("file", temp_dir_path(&dir, "soft")), 0);
    assert_int_equal(disk_measure_tree(dir.path).apparent, LENGTH);
    assert_in_range(disk_measure_tree(dir.path).allocated, 0, LENGTH / 8);
    temp_dir_remove(&dir);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_reserve_is_not_usable),
        cmocka_unit_test(links_and_holes_take_no_space),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
