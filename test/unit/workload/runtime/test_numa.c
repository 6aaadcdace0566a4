/* Selection of NUMA nodes for a process, from a mock of the kernel's files. */
#include "test.h"

#include "../../daemon/rig.h"
#include "workload/runtime/numa.h"
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#define CPUS(from, to) ((UINT64_MAX >> (63 - (to))) & (UINT64_MAX << (from)))

static void put(const char *root, unsigned node, const char *name, const char *text)
{
    char path[512];
    snprintf(path, sizeof path, "%s/sys/devices/system/node/node%u/%s", root, node, name);
    for (char *slash = strchr(path + 1, '/'); slash != NULL; slash = strchr(slash + 1, '/')) {
        *slash = '\0';
        mkdir(path, 0755);
        *slash = '/';
    }
    FILE *file = fopen(path, "w");
    assert_non_null(file);
    fputs(text, file);
    fclose(file);
}

/* Four nodes with interleaved CPU numbers, as on servers with two threads per core, and one memory-only node. */
static char *make_host(void)
{
    static const struct {
        const char *cpus, *memory;
    } nodes[] = {
        {"0-3,16-19\n", "Node 0 MemTotal:  65536 kB\nNode 0 MemFree:   1000 kB\n"},
        {"4-7,20-23\n", "Node 1 MemTotal:  65536 kB\nNode 1 MemFree:   9000 kB\n"},
        {"8-11,24-27\n", "Node 2 MemTotal:  65536 kB\nNode 2 MemFree:   5000 kB\n"},
        {"12-15,28-31\n", "Node 3 MemTotal:  65536 kB\nNode 3 MemFree:   2000 kB\n"},
        {"\n", "Node 4 MemTotal:  65536 kB\nNode 4 MemFree:  60000 kB\n"},
    };
    char *root = rig_temp_dir();
    for (unsigned i = 0; i < 5; i++) {
        put(root, i, "cpulist", nodes[i].cpus);
        put(root, i, "meminfo", nodes[i].memory);
    }
    return root;
}

static void nodes_with_most_free_memory_are_chosen(void **state)
{
    (void)state;
    char *root = make_host();
    uint64_t all[NUMA_CPUS_MAX / 64] = {UINT64_MAX};
    struct numa_choice c;
    assert_true(numa_choose(root, 1, all, &c));
    assert_int_equal(c.nodes, 1 << 1);
    assert_int_equal(c.cpus[0], CPUS(4, 7) | CPUS(20, 23));
    assert_true(numa_choose(root, 2, all, &c));
    assert_int_equal(c.nodes, 1 << 1 | 1 << 2);
    assert_int_equal(c.cpus[0], CPUS(4, 11) | CPUS(20, 27));
    assert_false(numa_choose(root, 4, all, &c)); /* the host has no further nodes with CPUs */
    rig_remove(root);
    free(root);
}

static void only_cpus_allowed_to_the_daemon_count(void **state)
{
    (void)state;
    char *root = make_host();
    uint64_t some[NUMA_CPUS_MAX / 64] = {CPUS(0, 1) | CPUS(12, 12)};
    struct numa_choice c;
    assert_true(numa_choose(root, 1, some, &c));
    assert_int_equal(c.nodes, 1 << 3);
    assert_int_equal(c.cpus[0], CPUS(12, 12));
    assert_false(numa_choose(root, 2, some, &c));
    rig_remove(root);
    free(root);
}

static void single_node_host_pins_nothing(void **state)
{
    (void)state;
    cpu_set_t before, after;
    struct numa_choice c;
    uint64_t all[NUMA_CPUS_MAX / 64] = {UINT64_MAX};
    char *root = rig_temp_dir(); /* a kernel without NUMA shows no nodes */
    assert_false(numa_choose(root, 1, all, &c));
    rig_remove(root);
    free(root);
    assert_int_equal(sched_getaffinity(0, sizeof before, &before), 0);
    assert_int_equal(numa_pin_process(NUMA_NODES_MAX), 0);
    assert_int_equal(sched_getaffinity(0, sizeof after, &after), 0);
    assert_true(CPU_EQUAL(&before, &after));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(nodes_with_most_free_memory_are_chosen),
        cmocka_unit_test(only_cpus_allowed_to_the_daemon_count),
        cmocka_unit_test(single_node_host_pins_nothing),
    };
    return cmocka_run_group_tests(tests, /* setup= */ NULL, /* teardown= */ NULL);
}
