#ifndef KITH_SHELL_PROCFS_H
#define KITH_SHELL_PROCFS_H
/*
 * Reads process information from /proc, and kills processes by it. Process ids are reused, so a process is identified
 * by its id, its start time and the host's boot id.
 */
#include "lib/base/bytes.h"
#include "lib/base/time.h"
#include <sys/types.h>

#define PROCFS_BOOT_ID_LEN 36

/* Writes the NUL-terminated boot id, such as "6c2f0f9e-...", or an empty string if it is unavailable. */
void procfs_boot_id(char out[PROCFS_BOOT_ID_LEN + 1]);

/* Returns the process's start time in clock ticks since boot, or 0 if it does not exist or is a zombie. */
uint64_t procfs_start_time(pid_t pid);
uint64_t procfs_start_time_any(pid_t pid); /* includes zombies */

/*
 * A handle to a watched process. It uses a pidfd or, where there is none (kernels before 5.3, valgrind), polls the
 * start time. Without a pidfd, the pid can be reused between a check and a signal.
 */
struct process {
    pid_t pid;
    uint64_t start_time;
    int pidfd; /* close-on-exec; -1: none */
};

#define PROCFS_POLL_US (50 * KITH_MS) /* poll interval without a pidfd */

/* Returns false if the process has exited or its pid was reused. Pass start_time 0 for a child of the caller, whose
 * pid cannot be reused before it is reaped. */
bool process_open(struct process *ret, pid_t pid, uint64_t start_time);
void process_close(struct process *p);

bool process_has_exited(const struct process *p);                   /* true for a zombie */
void process_signal(const struct process *p, int signo, int value); /* as sigqueue(3) */
void process_reap(const struct process *p); /* if it is an exited child of the caller */

/*
 * Signals all descendants of the calling process, except those in the process group `except_group` (0: no exception).
 * Returns how many were signalled. Scans once, so it may miss processes that start meanwhile.
 */
int procfs_signal_descendants(int signo, pid_t except_group);

struct procfs_process {
    pid_t pid;
    uint64_t start_time;
};

/* The descendants of a process, in order of pid. Returns how many; the caller frees *ret with mem_free(). */
size_t procfs_descendants(pid_t root, struct procfs_process **ret);

enum procfs_run_state {
    PROCFS_STOPPED,   /* every thread is stopped or has exited */
    PROCFS_IN_KERNEL, /* the same, except for threads in uninterruptible sleep */
    PROCFS_RUNNING,
};

enum procfs_run_state procfs_run_state_of(pid_t pid);

enum procfs_disposition {
    PROCFS_UNHANDLED, /* the signal is ignored, or has its default action */
    PROCFS_BLOCKED,   /* the signal is blocked or pending, or its state is unknown */
    PROCFS_CAUGHT,    /* the process has a handler, and does not block it */
};

enum procfs_disposition procfs_disposition_of(pid_t pid, int signal);

/*
 * Sends SIGKILL to all processes of an instance, except the caller: those in kith-run's session (0 if unknown), and
 * those whose environment contains `marker` (NAME=VALUE). Returns the largest number killed in one scan.
 */
int procfs_kill_instance(pid_t session, const char *marker);

#endif
