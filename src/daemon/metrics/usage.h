#ifndef KITH_SHELL_USAGE_H
#define KITH_SHELL_USAGE_H
/*
 * The CPU and memory usage of instances, including all descendants of their kith-run, which adopts orphaned processes.
 * It scans /proc, and skips processes that it already knows to belong to no instance.
 */
#include "core/wire/effect.h"

#include <sys/types.h>

struct usage;

struct usage_sum {
    uint64_t cpu_us;       /* since the previous sample */
    uint64_t memory_bytes; /* resident; shared pages count once per process */
    bool cpu_known;        /* false for the first sample, or without a process */
};

struct usage *usage_new(void);
void usage_free(struct usage *u);

/* Fills one entry of `ret` for each of `processes`. The entry is zero if the process is not running. */
void usage_sample(struct usage *u, const struct metric_process *processes, size_t n,
                  struct usage_sum *ret);

/* Iterates over the processes that the last sample has found for `processes[index]`, except its kith-run. Start with
 * *cursor 0. Returns 0 at the end. */
pid_t usage_next_process(const struct usage *u, uint32_t index, size_t *cursor);

/* Returns how long a process of the last sample has been running, or 0 if it was not found. */
uint64_t usage_age_s(const struct usage *u, pid_t pid);

#endif
