#ifndef KITH_SHELL_USAGE_H
#define KITH_SHELL_USAGE_H
/*
 * The CPU and memory usage of instances, including all descendants of their kith-run, which adopts orphaned processes.
 * It scans /proc, and skips processes that it already knows to belong to no instance.
 */
#include "core/wire/effect.h"

struct usage;

struct usage_sum {
    uint64_t cpu_us;       /* since the last look */
    uint64_t memory_bytes; /* resident; what several processes share counts for each */
    bool cpu_known;        /* false: it was not looked at before */
};

struct usage *usage_new(void);
void usage_free(struct usage *u);

/* Fills `ret` for each process; zero for one that has none now. */
void usage_look(struct usage *u, const struct metric_process *processes, size_t n,
                struct usage_sum *ret);

#endif
