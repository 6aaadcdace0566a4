/*
 * Builds a dependency graph edge by edge, for test/bench/bench_graph.py.
 *
 *   bench-graph FILE NODES  one edge per line: A<TAB>B, both below NODES; A depends on B
 *
 * Then it adds the reverse of some edges to create cycles. Prints the seconds for all edges, the maximum and median
 * milliseconds for an edge that created a cycle, and the memory in MiB.
 */
#include "lib/base/mem.h"
#include "lib/graph/graph.h"

#include <stdio.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

#define CYCLES 1000u

struct pair_of_nodes {
    uint32_t from, to;
};

/* CPU time, because other processes may be using the machine. */
static double now_ms(void)
{
    struct timespec t;

    clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &t);
    return (double)t.tv_sec * 1e3 + (double)t.tv_nsec / 1e6;
}

static double memory_mib(void)
{
    FILE *f = fopen("/proc/self/statm", "r");
    long pages = 0;

    if (!f || fscanf(f, "%*d %ld", &pages) != 1)
        pages = 0;
    if (f)
        fclose(f);
    return (double)pages * (double)sysconf(_SC_PAGESIZE) / (1 << 20);
}

static struct ulid node(uint32_t number)
{
    struct ulid id = {0};

    /* Spread, as the random half of a real one is. */
    for (unsigned i = 0; i < sizeof(id.b); i++)
        id.b[i] = (uint8_t)((number * UINT64_C(0x9e3779b97f4a7c15)) >> (4 * i % 56));
    id.b[0] = (uint8_t)(number >> 24);
    id.b[1] = (uint8_t)(number >> 16);
    id.b[14] = (uint8_t)(number >> 8);
    id.b[15] = (uint8_t)number;
    return id;
}

static size_t read_all(const char *path, struct pair_of_nodes **ret)
{
    FILE *f = fopen(path, "r");
    size_t n = 0, cap = 0;
    struct pair_of_nodes one;

    if (!f)
        return 0;
    while (fscanf(f, "%u\t%u", &one.from, &one.to) == 2) {
        if (n == cap)
            *ret = mem_grow(*ret, cap = 2 * cap + 1024, sizeof(**ret));
        (*ret)[n++] = one;
    }
    fclose(f);
    return n;
}

static int set(struct graph *g, uint32_t from, uint32_t to, uint64_t rank)
{
    struct ulid a = node(from), b = node(to);

    return graph_set_edge(g, &a, &b, (struct graph_rank){.major = rank, .id = a});
}

static int compare(const void *a, const void *b)
{
    double x = *(const double *)a, y = *(const double *)b;

    return (x > y) - (x < y);
}

int main(int argc, char **argv)
{
    struct pair_of_nodes *edges = NULL;
    size_t n = argc == 3 ? read_all(argv[1], &edges) : 0;
    uint32_t nodes = argc == 3 ? (uint32_t)strtoul(argv[2], NULL, 10) : 0;
    double took[CYCLES];

    if (!n || !nodes) {
        fputs("usage: bench-graph FILE NODES\n", stderr);
        return 2;
    }
    double before = memory_mib();
    struct graph *g = graph_new();

    for (uint32_t i = 0; i < nodes; i++) {
        struct ulid id = node(i);

        graph_add_node(g, &id);
    }
    double began = now_ms();

    for (size_t i = 0; i < n; i++)
        set(g, edges[i].from, edges[i].to, i + 1);
    double all = now_ms() - began;
    double used = memory_mib() - before;

    if (graph_held_count(g)) {
        fputs("the file has a cycle\n", stderr);
        return 1;
    }
    for (size_t i = 0; i < CYCLES; i++) {
        const struct pair_of_nodes *e = &edges[i * (n / CYCLES)];

        began = now_ms();
        if (set(g, e->to, e->from, n + i + 1) != GRAPH_HELD)
            return 1;
        took[i] = now_ms() - began;
    }
    qsort(took, CYCLES, sizeof(*took), compare);
    printf("%.3f %.3f %.3f %.1f\n", all / 1000, took[CYCLES - 1], took[CYCLES / 2], used);
    graph_free(g);
    mem_free(edges);
    return 0;
}
