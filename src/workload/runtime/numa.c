#include "workload/runtime/numa.h"
#include <dirent.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

#define SYSFS_PATH_SIZE 512
#define NODES           "/sys/devices/system/node"
#define PREFERRED_MANY  5 /* of set_mempolicy(2), since Linux 5.15 */

struct node {
    unsigned number;
    unsigned long long free_kib;
    uint64_t cpus[NUMA_CPUS_MAX / 64]; /* only the allowed CPUs */
    bool usable;
};

static FILE *open_file(const char *root, unsigned node, const char *name)
{
    char path[SYSFS_PATH_SIZE];
    snprintf(path, sizeof path, "%s" NODES "/node%u/%s", root, node, name);
    return fopen(path, "re");
}

/* "0-3,8-11\n" */
static void read_cpus(struct node *n, const char *root, const uint64_t *allowed)
{
    FILE *f = open_file(root, n->number, "cpulist");
    unsigned from, to;
    while (f != NULL && fscanf(f, "%u", &from) == 1) {
        to = from;
        int sign = fgetc(f);
        if (sign == '-' && fscanf(f, "%u", &to) == 1)
            sign = fgetc(f);
        for (unsigned cpu = from; cpu <= to && cpu < NUMA_CPUS_MAX; cpu++)
            n->cpus[cpu / 64] |= allowed[cpu / 64] & UINT64_C(1) << cpu % 64;
        if (sign != ',')
            break;
    }
    if (f != NULL)
        fclose(f);
    for (size_t i = 0; i < NUMA_CPUS_MAX / 64; i++)
        n->usable = n->usable || n->cpus[i] != 0;
}

static void read_free(struct node *n, const char *root)
{
    FILE *f = open_file(root, n->number, "meminfo");
    char line[256];
    while (f != NULL && fgets(line, sizeof line, f) != NULL)
        if (sscanf(line, "Node %*u MemFree: %llu", &n->free_kib) == 1)
            break;
    if (f != NULL)
        fclose(f);
}

/* By free memory, most first. */
static int compare_nodes(const void *a, const void *b)
{
    const struct node *x = a, *y = b;
    if (x->free_kib != y->free_kib)
        return x->free_kib > y->free_kib ? -1 : 1;
    return x->number < y->number ? -1 : 1;
}

/* Reads the nodes that have an allowed CPU, and returns their count. */
static size_t read_nodes(const char *root, const uint64_t *allowed, struct node ret[NUMA_NODES_MAX])
{
    char path[SYSFS_PATH_SIZE];
    size_t n = 0;
    snprintf(path, sizeof path, "%s" NODES, root);
    DIR *dir = opendir(path);
    for (struct dirent *e; dir != NULL && n < NUMA_NODES_MAX && (e = readdir(dir)) != NULL;) {
        unsigned number;
        char rest;
        if (sscanf(e->d_name, "node%u%c", &number, &rest) != 1 || number >= NUMA_NODES_MAX)
            continue;
        ret[n] = (struct node){.number = number};
        read_cpus(&ret[n], root, allowed);
        read_free(&ret[n], root);
        n += ret[n].usable;
    }
    if (dir != NULL)
        closedir(dir);
    return n;
}

bool numa_choose(const char *root, uint32_t count, const uint64_t allowed[NUMA_CPUS_MAX / 64],
                 struct numa_choice *ret)
{
    struct node *nodes = calloc(NUMA_NODES_MAX, sizeof *nodes);
    size_t n = nodes != NULL ? read_nodes(root, allowed, nodes) : 0;
    bool needed = n > count;
    *ret = (struct numa_choice){0};
    if (needed)
        qsort(nodes, n, sizeof *nodes, compare_nodes);
    for (size_t i = 0; needed && i < count; i++) {
        ret->nodes |= UINT64_C(1) << nodes[i].number;
        for (size_t k = 0; k < NUMA_CPUS_MAX / 64; k++)
            ret->cpus[k] |= nodes[i].cpus[k];
    }
    free(nodes);
    return needed;
}

int numa_pin_process(uint32_t count)
{
    uint64_t allowed[NUMA_CPUS_MAX / 64] = {0};
    struct numa_choice chosen;
    if (sched_getaffinity(0, sizeof allowed, (cpu_set_t *)(void *)allowed) != 0)
        return 1;
    if (!numa_choose("", count, allowed, &chosen))
        return 0;
    /* Only a preference, since remote memory is better than none. Older kernels reject this policy, and allocate
     * locally by default. */
    syscall(SYS_set_mempolicy, PREFERRED_MANY, &chosen.nodes, (unsigned long)NUMA_NODES_MAX + 1);
    return sched_setaffinity(0, sizeof chosen.cpus, (const cpu_set_t *)(const void *)chosen.cpus) !=
           0;
}
