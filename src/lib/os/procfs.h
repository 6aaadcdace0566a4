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

/* "6c2f0f9e-...", NUL-terminated; empty when the kernel tells none. */
void procfs_boot_id(char out[PROCFS_BOOT_ID_LEN + 1]);

/* Clock ticks from boot to the process's start; 0: there is no such process, or only a zombie. */
uint64_t procfs_start_time(pid_t pid);
uint64_t procfs_start_time_any(pid_t pid); /* zombies too */

/*
 * A process as it is watched: by a pidfd, or, where the system has none (kernels before 5.3,
 * valgrind), by looking at its start time now and then. Without a pidfd, between the look and the
 * signal the number could change hands; with one it cannot.
 */
struct process {
    pid_t pid;
    uint64_t start_time;
    int pidfd; /* close-on-exec; -1: none */
};

#define PROCFS_LOOK_US (50 * KITH_MS) /* how often to look at one without a pidfd */

/* False: it has ended, or the number belongs to another by now. start_time 0: a child of the caller,
 * whose number nobody else can have before it is waited for. */
bool process_open(struct process *ret, pid_t pid, uint64_t start_time);
void process_close(struct process *p);

bool process_ended(const struct process *p);                         /* a zombie has ended */
void process_signal(const struct process *p, int number, int value); /* as sigqueue(3) */
void process_reap(const struct process *p); /* if it is a child of the caller and has ended */

/*
 * Sends a signal to all that descend from the calling process, but for those in one process group (0:
 * but for none). Returns how many heard it. One look: what is started meanwhile may miss it.
 */
int procfs_signal_descendants(int number, pid_t but_group);

struct procfs_process {
    pid_t pid;
    uint64_t start_time;
};

/* The descendants of a process, in order of pid. Returns how many; the caller frees *ret with mem_free(). */
size_t procfs_descendants(pid_t root, struct procfs_process **ret);

enum procfs_motion {
    PROCFS_STOPPED,   /* each thread is stopped, or has ended */
    PROCFS_IN_KERNEL, /* but for some that are in an uninterruptible sleep */
    PROCFS_MOVING,
};

enum procfs_motion procfs_motion_of(pid_t pid);

enum procfs_disposition {
    PROCFS_UNHANDLED, /* the signal is ignored, or has its default action */
    PROCFS_HELD,      /* it is blocked or pending, or that is not known */
    PROCFS_CAUGHT,    /* the process has a handler, and does not block it */
};

enum procfs_disposition procfs_disposition_of(pid_t pid, int signal);

/*
 * Sends SIGKILL to all processes that belong to an instance: those in kith-run's session (0: not
 * known), and those in whose environment stands `marker` (NAME=VALUE). Never to the caller itself.
 * Returns how many there were.
 */
int procfs_kill_instance(pid_t session, const char *marker);

#endif
