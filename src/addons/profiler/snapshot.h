#ifndef KITH_PROFILER_SNAPSHOT_H
#define KITH_PROFILER_SNAPSHOT_H
/*
 * A thread's registers and the top of its stack at one moment, which is all that unwinding needs. This is the only
 * module with code for specific CPU architectures, x86-64 and AArch64. On others a snapshot has only the pc.
 */
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#define SNAPSHOT_STACK 32768u /* bytes; callers deeper in the stack are lost */
#define SNAPSHOT_REGS  32u

struct snapshot {
    uint64_t pc, sp;
    uint64_t regs[SNAPSHOT_REGS]; /* indexed by DWARF register number */
    uint32_t known;               /* bitmask of the valid entries of regs */
    size_t stack_len;
    uint8_t stack[SNAPSHOT_STACK]; /* from sp upwards */
};

/* The mask for perf_event_attr.sample_regs_user, and the conversion of registers sampled with it. The caller fills
 * in the stack. */
uint64_t snapshot_perf_mask(void);
void snapshot_of_perf(struct snapshot *ret, const uint64_t *regs);

/* Captures a sleeping thread without disturbing it. The kernel exposes only its sp and pc. */
void snapshot_of_sleeper(struct snapshot *ret, pid_t pid, uint64_t sp, uint64_t pc);

/* Captures a running thread by stopping it briefly with ptrace(2). Returns false if ptrace is not permitted, or the
 * thread has exited. */
bool snapshot_by_ptrace(struct snapshot *ret, pid_t tid);

#endif
