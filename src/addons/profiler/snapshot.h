#ifndef KITH_PROFILER_SNAPSHOT_H
#define KITH_PROFILER_SNAPSHOT_H
/*
 * A thread's registers and the top of its stack at one moment, which is all that unwinding needs. This is the only
 * module with code for specific CPU architectures, x86-64 and AArch64. On others a snapshot has only the pc.
 */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#define SNAPSHOT_STACK 32768u /* bytes; callers beyond are not seen */
#define SNAPSHOT_REGS  32u

struct snapshot {
    uint64_t pc, sp;
    uint64_t regs[SNAPSHOT_REGS]; /* by their numbers in DWARF */
    uint32_t known;               /* a bit for each */
    size_t stack_len;
    uint8_t stack[SNAPSHOT_STACK]; /* from sp upwards */
};

/* For perf_event_attr.sample_regs_user, and what a sample has of them. The stack is the caller's to fill in. */
uint64_t snapshot_perf_mask(void);
void snapshot_of_perf(struct snapshot *ret, const uint64_t *regs);

/* Of a thread that sleeps in the kernel, which tells no more than these two. It is not disturbed. */
void snapshot_of_sleeper(struct snapshot *ret, pid_t pid, uint64_t sp, uint64_t pc);

/* Of one that runs, which is stopped by ptrace(2) meanwhile. False: that is not allowed, or it has ended. */
bool snapshot_by_stop(struct snapshot *ret, pid_t tid);

#endif
