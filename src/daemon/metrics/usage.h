#ifndef KITH_SHELL_USAGE_H
#define KITH_SHELL_USAGE_H
/*
 * What instances use of processors and memory, with all that they started: everything below their kith-run, which
 * inherits what loses its parent. Looks through /proc; what was seen before and belongs to no instance is not read
 * again.
 */
#include "wire/effect.h"

struct usage;

struct usage_sum {
    uint64_t cpu_us;       /* since the last look */
    uint64_t memory_bytes; /* resident; what several processes share counts for each */
    bool cpu_known;        /* false: it was not looked at before */
};

struct usage *usage_new(void);
void usage_free(struct usage *u);

/* Fills `ret` for each process; zero for one that has none now. */
void usage_look(struct usage *u, const struct figure_process *processes, size_t n,
                struct usage_sum *ret);

#endif
