#ifndef KITH_SHELL_NUMA_H
#define KITH_SHELL_NUMA_H
/*
 * Keeps a process near its memory by binding it to the CPUs of one or a few NUMA nodes, read from
 * /sys/devices/system/node (the kernel's Documentation/ABI/stable/sysfs-devices-node). Its descendants inherit the
 * binding.
 */
#include <stdbool.h>
#include <stdint.h>

#define NUMA_NODES_MAX 64
#define NUMA_CPUS_MAX  8192

struct numa_choice {
    uint64_t nodes; /* bits */
    uint64_t cpus[NUMA_CPUS_MAX / 64];
};

/* Those `most` nodes that have most memory free, of those with a processor among `allowed`. False: it has no more than
 * that many, so that there is nothing to choose. `root` stands before the path: "" for this host's. */
bool numa_choose(const char *root, uint32_t most, const uint64_t allowed[NUMA_CPUS_MAX / 64],
                 struct numa_choice *ret);

/* Keeps this process to the processors of `most` nodes; its memory is of there as long as there is some. 0, or 1 with
 * errno. */
int numa_hold(uint32_t most);

#endif
