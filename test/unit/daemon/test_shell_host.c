#include "test.h"

#include "daemon/shell_host.h"
#include <string.h>
#include <sys/vfs.h>

static uint32_t type; /* of the file system that every folder is on */

/* Before libc's. */
int statfs(const char *path, struct statfs *ret)
{
    (void)path;
    *ret = (struct statfs){.f_type = type};
    return 0;
}

static void folders_of_other_hosts_are_told_from_own_ones(void **state)
{
    (void)state;
    static const uint32_t own[] = {0xef53 /* ext4 */, 0x58465342 /* XFS */, 0x01021994 /* tmpfs */,
                                   0x9123683e /* btrfs */, 0x794c7630 /* overlay */};
    for (size_t i = 0; i < sizeof own / sizeof *own; i++) {
        type = own[i];
        assert_null(shell_host_remote_filesystem("/data"));
    }
    type = 0x6969;
    assert_string_equal(shell_host_remote_filesystem("/data"), "NFS");
    type = 0xff534d42; /* as a negative number on some systems */
    assert_string_equal(shell_host_remote_filesystem("/data"), "CIFS");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(folders_of_other_hosts_are_told_from_own_ones),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
