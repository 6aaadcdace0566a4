/* Reads cgroup limits from file trees like those of kernels and container runtimes. */
#include "test.h"

#include "../../daemon/rig.h"
#include "workload/runtime/cgroup.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#define MIB 1048576ull

/* Writes a file below `root`, and creates its parent directories. */
static void put(const char *root, const char *path, const char *text)
{
    char full[512];
    snprintf(full, sizeof full, "%s%s", root, path);
    for (char *slash = strchr(full + 1, '/'); slash != NULL; slash = strchr(slash + 1, '/')) {
        *slash = '\0';
        mkdir(full, 0755);
        *slash = '/';
    }
    FILE *file = fopen(full, "w");
    assert_non_null(file);
    fputs(text, file);
    fclose(file);
}

static void assert_allowed(char *root, uint64_t memory_bytes, uint64_t cpu_millis)
{
    struct cgroup_limits l = cgroup_limits(root);
    assert_int_equal(l.memory_bytes, memory_bytes);
    assert_int_equal(l.cpu_millis, cpu_millis);
    rig_remove(root);
    free(root);
}

#define V2_MOUNT "30 23 0:26 / /sys/fs/cgroup rw,nosuid - cgroup2 cgroup2 rw,nsdelegate\n"

static void a_host_without_limits_has_none(void **state)
{
    (void)state;
    assert_allowed(rig_temp_dir(), UINT64_MAX, UINT64_MAX); /* nor one that shows no groups */
    char *root = rig_temp_dir();
    put(root, "/proc/self/mountinfo", "22 1 254:0 / / rw,relatime - ext4 /dev/vda rw\n" V2_MOUNT);
    put(root, "/proc/self/cgroup", "0::/system.slice/kithd.service\n");
    put(root, "/sys/fs/cgroup/system.slice/kithd.service/memory.max", "max\n");
    put(root, "/sys/fs/cgroup/system.slice/kithd.service/cpu.max", "max 100000\n");
    assert_allowed(root, UINT64_MAX, UINT64_MAX);
}

static void a_container_of_version_2_shows_its_own_group_as_the_root(void **state)
{
    (void)state;
    char *root = rig_temp_dir();
    put(root, "/proc/self/mountinfo", V2_MOUNT);
    put(root, "/proc/self/cgroup", "0::/\n");
    put(root, "/sys/fs/cgroup/memory.max", "536870912\n");
    put(root, "/sys/fs/cgroup/cpu.max", "150000 100000\n");
    assert_allowed(root, 512 * MIB, 1500);
}

static void the_lowest_limit_on_the_way_up_counts(void **state)
{
    (void)state;
    char *root = rig_temp_dir();
    put(root, "/proc/self/mountinfo", V2_MOUNT);
    put(root, "/proc/self/cgroup", "0::/small.slice/kithd.service\n");
    put(root, "/sys/fs/cgroup/small.slice/kithd.service/memory.max", "1073741824\n");
    put(root, "/sys/fs/cgroup/small.slice/kithd.service/cpu.max", "50000 100000\n");
    put(root, "/sys/fs/cgroup/small.slice/memory.max", "268435456\n");
    put(root, "/sys/fs/cgroup/small.slice/cpu.max", "max 100000\n");
    assert_allowed(root, 256 * MIB, 500);
}

static void a_container_of_version_1_has_its_group_under_the_hosts_name(void **state)
{
    (void)state;
    char *root = rig_temp_dir();
    put(root, "/proc/self/mountinfo",
        "40 39 0:31 /docker/f00 /sys/fs/cgroup/cpu,cpuacct ro - cgroup cgroup rw,cpu,cpuacct\n"
        "41 39 0:32 /docker/f00 /sys/fs/cgroup/my\\040memory ro master:9 - cgroup cgroup rw,memory\n"
        "42 39 0:33 /docker/f00 /sys/fs/cgroup/cpuset ro - cgroup cgroup rw,cpuset\n");
    put(root, "/proc/self/cgroup",
        "9:memory:/docker/f00\n4:cpu,cpuacct:/docker/f00/inner\n3:cpuset:/docker/f00\n");
    put(root, "/sys/fs/cgroup/my memory/memory.limit_in_bytes", "134217728\n");
    put(root, "/sys/fs/cgroup/cpu,cpuacct/cpu.cfs_quota_us", "-1\n");
    put(root, "/sys/fs/cgroup/cpu,cpuacct/cpu.cfs_period_us", "100000\n");
    put(root, "/sys/fs/cgroup/cpu,cpuacct/inner/cpu.cfs_quota_us", "20000\n");
    put(root, "/sys/fs/cgroup/cpu,cpuacct/inner/cpu.cfs_period_us", "100000\n");
    assert_allowed(root, 128 * MIB, 200);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_host_without_limits_has_none),
        cmocka_unit_test(a_container_of_version_2_shows_its_own_group_as_the_root),
        cmocka_unit_test(the_lowest_limit_on_the_way_up_counts),
        cmocka_unit_test(a_container_of_version_1_has_its_group_under_the_hosts_name),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
