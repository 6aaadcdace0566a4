#ifndef KITH_SHELL_NUMA_H
#define KITH_SHELL_NUMA_H
/*
 * Keeps a process near its memory by binding it to the CPUs of one or a few NUMA nodes, read from
 * /sys/devices/system/node (the kernel's Documentation/ABI/stable/sysfs-devices-node). Its descendants inherit the
 * binding.
 */
#include <stdint.h>

#define NUMA_NODES_MAX 64
#define NUMA_CPUS_MAX  8192

struct numa_choice {
    uint64_t nodes; /* bitmask */
    uint64_t cpus[NUMA_CPUS_MAX / 64];
};

/* Chooses the `count` nodes with the most free memory, among those with a CPU in `allowed`. Returns false if there
 * are at most `count` such nodes, so that no binding is needed. `root` is a path prefix; "" for the real host. */
bool numa_choose(const char *root, uint32_t count, const uint64_t allowed[NUMA_CPUS_MAX / 64],
                 struct numa_choice *ret);

/* Binds this process to the CPUs of `count` nodes, and prefers their memory. Returns 0, or 1 with errno. */
int numa_pin_process(uint32_t count);

#endif
