#ifndef KITH_RUNNER_STOPPER_H
#define KITH_RUNNER_STOPPER_H
/*
 * Stops all processes of one instance. kith-run adopts the orphans of its process, so all of them descend from kith-run
 * and can be found.
 *
 * On a stop request, from kithd or a user:
 *
 * - TERM, INT and QUIT go to the first process and its group, as with systemd's
 *   KillMode=control-group. So they also reach a server behind `sh -c` or another wrapper that
 *   forwards no signals. Any other signal goes only to the first process, as with KillMode=mixed,
 *   because it would kill processes that do not handle it.
 * - A process that left the group (setsid) did so to avoid these signals: its parent stops it, in
 *   the order that it needs. It is signalled when the first process has exited, or after half of
 *   the grace period.
 * - Processes that the first process leaves behind get the rest of the grace period.
 * - The kernel drops a signal to a container's process 1 that has no handler, as right after its
 *   start. Such a process gets the signal again when it has installed one.
 *
 * If the first process exits without a request, the remaining processes get TERM and have STOPPER_ORPHAN_US to exit.
 * Then all are killed, repeatedly with backoff, until none is left.
 *
 * While the first process runs, only kithd ends the grace period (SIGKILL). Afterwards this module does too, so that no
 * process stays forever when kithd is gone.
 */
#include "core/wire/gen/service.h"
#include "lib/base/time.h"
#include <sys/types.h>

#define STOPPER_ORPHAN_US    (1 * KITH_SEC)
#define STOPPER_GRACE_US     (10 * KITH_SEC) /* default grace period */
#define STOPPER_MARGIN_US    (1 * KITH_SEC) /* lets kithd kill first, since it records the reason */
#define STOPPER_RETRY_US     (10 * KITH_MS) /* delay before the second kill; doubles each time */
#define STOPPER_RETRY_MAX_US (5 * KITH_SEC)
#define STOPPER_HANDLER_US   (100 * KITH_MS) /* interval of checks for process 1's signal handler */

enum signal_source {
    SIGNAL_BY_KITHD,
    SIGNAL_BY_USER,
    SIGNAL_BY_SYSTEMD, /* systemd signals every process itself, so nothing is forwarded */
};

/* Classifies the sender of a signal that did not come from kithd. */
enum signal_source stopper_source_of(uint32_t pid);

struct stopper { /* set `first` and zero the rest */
    pid_t first;
    struct stop_policy stop; /* zero if unknown */
    bool in_container;       /* `first` is a container's process 1, and only it gets stop signals */
    bool first_exited, killing;
    int signal;                 /* the last stop signal; 0: none yet */
    bool dropped;               /* the kernel dropped it, because `first` had no handler */
    bool others_signalled;      /* processes outside the group of `first` got it too */
    kith_time grace_end_us;     /* end of the grace period */
    kith_time signal_others_us; /* deadline for signalling those other processes; 0: none */
    kith_time kill_us;          /* next SIGKILL; 0: none */
    kith_time retry_us;         /* current delay between kills */
};

/* Delivers a signal by the rules above. SIGKILL kills all processes immediately. */
void stopper_signal(struct stopper *s, int signal, enum signal_source by);

/* Call when the first process has exited and others remain. */
void stopper_on_first_exit(struct stopper *s);

/* Sends the signals that are due. Returns the next deadline, or KITH_NEVER. */
kith_time stopper_tick(struct stopper *s);

#endif
