#include "addons/profiler/snapshot.h"

#include "addons/profiler/task_files.h"

#include <elf.h>
#include <string.h>
#include <sys/ptrace.h>
#include <sys/uio.h>
#include <sys/user.h>
#include <sys/wait.h>

#if defined(__x86_64__)
#define PERF_MASK UINT64_C(0xff01ff) /* ax bx cx dx si di bp sp ip, r8 to r15 */
#define PERF_PC   8
#define DWARF_SP  7
#define DWARF_N   16u
/* Maps a DWARF register number to its index in a perf sample. */
static const uint8_t perf_places[DWARF_N] = {0, 3, 2, 1, 4, 5, 6, 7, 9, 10, 11, 12, 13, 14, 15, 16};
#define PERF_PLACE(i) perf_places[i]

static void to_perf(const struct user_regs_struct *r, uint64_t *ret)
{
    const uint64_t all[] = {r->rax, r->rbx, r->rcx, r->rdx, r->rsi, r->rdi, r->rbp, r->rsp, r->rip,
                            r->r8,  r->r9,  r->r10, r->r11, r->r12, r->r13, r->r14, r->r15};

    memcpy(ret, all, sizeof(all));
}
#elif defined(__aarch64__)
#define PERF_MASK     UINT64_C(0x1ffffffff) /* x0 to x30, sp, pc */
#define PERF_PC       32
#define DWARF_SP      31
#define DWARF_N       32u
#define PERF_PLACE(i) (i)

static void to_perf(const struct user_regs_struct *r, uint64_t *ret)
{
    memcpy(ret, r->regs, sizeof(r->regs));
    ret[DWARF_SP] = r->sp;
    ret[PERF_PC] = r->pc;
}
#endif

#ifdef PERF_MASK
uint64_t snapshot_perf_mask(void)
{
    return PERF_MASK;
}

void snapshot_of_perf(struct snapshot *ret, const uint64_t *regs)
{
    for (unsigned i = 0; i < DWARF_N; i++)
        ret->regs[i] = regs[PERF_PLACE(i)];
    ret->known = UINT32_MAX >> (32 - DWARF_N);
    ret->pc = regs[PERF_PC];
    ret->sp = ret->regs[DWARF_SP];
}

void snapshot_of_sleeper(struct snapshot *ret, pid_t pid, uint64_t sp, uint64_t pc)
{
    ret->pc = pc;
    ret->sp = ret->regs[DWARF_SP] = sp;
    ret->known = UINT32_C(1) << DWARF_SP;
    ret->stack_len = task_peek(pid, sp, ret->stack, sizeof(ret->stack));
}

bool snapshot_by_ptrace(struct snapshot *ret, pid_t tid)
{
    struct user_regs_struct regs;
    struct iovec to = {&regs, sizeof(regs)};
    uint64_t as_perf[SNAPSHOT_REGS + 1];
    int status = 0;

    if (ptrace(PTRACE_SEIZE, tid, 0L, 0L) != 0)
        return false;
    ptrace(PTRACE_INTERRUPT, tid, 0L, 0L);
    if (waitpid(tid, &status, __WALL) != tid || !WIFSTOPPED(status))
        return false;
    bool got =
        ptrace(PTRACE_GETREGSET, tid, (long)NT_PRSTATUS, &to) == 0 && to.iov_len == sizeof(regs);

    if (got) {
        to_perf(&regs, as_perf);
        snapshot_of_perf(ret, as_perf);
        ret->stack_len = task_peek(tid, ret->sp, ret->stack, sizeof(ret->stack));
    }
    /* If the thread stopped for a signal instead, deliver that signal. */
    ptrace(PTRACE_DETACH, tid, 0L, status >> 16 ? 0L : (long)WSTOPSIG(status));
    return got;
}
#else
uint64_t snapshot_perf_mask(void)
{
    return 0;
}

void snapshot_of_perf(struct snapshot *ret, const uint64_t *regs)
{
    (void)ret, (void)regs;
}

void snapshot_of_sleeper(struct snapshot *ret, pid_t pid, uint64_t sp, uint64_t pc)
{
    (void)pid;
    *ret = (struct snapshot){.pc = pc, .sp = sp};
}

bool snapshot_by_ptrace(struct snapshot *ret, pid_t tid)
{
    (void)ret, (void)tid;
    return false;
}
#endif
