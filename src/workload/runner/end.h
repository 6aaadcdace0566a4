#ifndef KITH_CMD_KITH_RUN_END_H
#define KITH_CMD_KITH_RUN_END_H
/*
 * Stops all processes of one instance. kith-run adopts the orphans of its process, so all of them descend from kith-run
 * and can be found.
 *
 * On a stop request, from kithd or by hand:
 *
 * - TERM, INT and QUIT go to the first process and its group, as with systemd's KillMode=control-group. So they also
 *   reach a server behind `sh -c` or another wrapper that forwards no signals. Any other signal goes only to the first
 *   process, as with KillMode=mixed, because it would kill processes that do not handle it.
 * - A process that left the group (setsid) did so to avoid these signals: its parent stops it, in the order that it
 *   needs. It is signalled when the first process has exited, or after half of the grace period.
 * - Processes that the first process leaves behind get the rest of the grace period.
 * - The kernel drops a signal to a container's process 1 that has no handler, as right after its start. Such a process
 *   gets the signal again when it has installed one.
 *
 * If the first process exits without a request, the remaining processes get TERM and have END_LEFT_US to exit. Then all
 * are killed, repeatedly and at growing intervals, until none is left.
 *
 * While the first process runs, only kithd ends the grace period (SIGKILL). Afterwards this module does too, so that no
 * process stays forever when kithd is gone.
 */
#include "core/wire/gen/service.h"
#include "lib/base/time.h"
#include <sys/types.h>

#define END_LEFT_US    (1 * KITH_SEC)
#define END_GRACE_US   (10 * KITH_SEC) /* where nobody has said how long */
#define END_SPARE_US   (1 * KITH_SEC)  /* kithd, which says why it kills, is to be first */
#define END_AGAIN_US   (10 * KITH_MS)  /* to the second kill, then twice as long each time, */
#define END_SELDOM_US  (5 * KITH_SEC)  /* up to this */
#define END_HANDLER_US (100 * KITH_MS) /* between checks for that handler */

enum end_by {
    END_BY_KITHD,
    END_BY_HAND,
    END_BY_SYSTEM, /* systemd, which tells every process itself: nothing is passed on */
};

/* Of a signal that is not of kithd. */
enum end_by end_sender(uint32_t pid);

struct end { /* a zeroed one with `first` is valid */
    pid_t first;
    struct stop_policy stop; /* of the instance; zero: not known */
    bool boxed;              /* it is process 1 of a container, and the only one to get signals */
    bool first_ended, killing;
    int signal;         /* that it was last asked to end with; 0: never */
    bool dropped;       /* by the kernel: the first process had no handler for it */
    bool rest_told;     /* so was what has left the first one's group */
    kith_time until_us; /* the grace of that */
    kith_time rest_us;  /* when the rest is told at the latest; 0: not planned */
    kith_time kill_us;  /* 0: not planned */
    kith_time again_us; /* from the last kill to the next */
};

/* Delivers a signal. SIGKILL means everything, at once. */
void end_signal(struct end *e, int signal, enum end_by by);

/* The first process has ended, and something is left. */
void end_first(struct end *e);

/* Does what is due. Returns when it wants the time again, or KITH_NEVER. */
kith_time end_time(struct end *e);

#endif
