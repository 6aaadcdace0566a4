#include "test.h"

#include "daemon/shell_host.h"
#include <string.h>
#include <sys/mman.h>
#include <sys/vfs.h>
#include <unistd.h>

static uint32_t type; /* the file system type reported for every directory */

/* Before libc's. */
int statfs(const char *path, struct statfs *ret)
{
    (void)path;
    *ret = (struct statfs){.f_type = type};
    return 0;
}

static void network_file_systems_are_distinguished_from_local_ones(void **state)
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

static int file_with(const char *text)
{
    int fd = memfd_create("proc", MFD_CLOEXEC);
    assert_int_equal(write(fd, text, strlen(text)), strlen(text));
    return fd;
}

static uint16_t run_queue(const char *stat, const char *loadavg, const char *schedstat)
{
    struct host_sampler s = {.cpus = 4,
                             .stat_fd = file_with(stat),
                             .loadavg_fd = file_with(loadavg),
                             .schedstat_fd = file_with(schedstat),
                             .waited_ns = 1000000000,
                             .slices = 1000};
    uint16_t tasks = shell_host_sample(&s).run_queue;
    shell_host_sampler_deinit(&s);
    return tasks;
}

static void the_run_queue_is_for_each_cpu_and_weighted_by_usage(void **unused)
{
    (void)unused;
    const char *busy = "cpu  60 0 40 0 0 0 0 0\n", *mostly_idle = "cpu  6 0 4 90 0 0 0 0\n";
    assert_int_equal(run_queue(busy, "0.20 0.18 0.12 400/1280 11206\n", ""), 100);
    assert_int_equal(run_queue(mostly_idle, "0.20 0.18 0.12 400/1280 11206\n", ""), 10);
    assert_int_equal(run_queue(busy, "9.00 9.00 9.00 99999999999999999999999/1 1\n", ""),
                     UINT16_MAX);
    assert_int_equal(run_queue(busy, "", ""), 0);
    assert_int_equal(run_queue(busy, "/", ""), 0);
}

static void tasks_that_do_not_delay_the_daemon_do_not_count(void **unused)
{
    (void)unused;
    const char *busy = "cpu  60 0 40 0 0 0 0 0\n", *loadavg = "0.20 0.18 0.12 400/1280 11206\n";
    /* Ten time slices since the last sample, after waits of 0.1, 1 and 100 ms. */
    assert_int_equal(run_queue(busy, loadavg, "5 1001000000 1010\n"), 0);
    assert_int_equal(run_queue(busy, loadavg, "5 1010000000 1010\n"), 4);
    assert_int_equal(run_queue(busy, loadavg, "5 2000000000 1010\n"), 100);
    assert_int_equal(run_queue(busy, loadavg, "0 0 0\n"), 100); /* the kernel does not count */
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(network_file_systems_are_distinguished_from_local_ones),
        cmocka_unit_test(the_run_queue_is_for_each_cpu_and_weighted_by_usage),
        cmocka_unit_test(tasks_that_do_not_delay_the_daemon_do_not_count),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
