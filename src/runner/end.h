#ifndef KITH_CMD_KITH_RUN_END_H
#define KITH_CMD_KITH_RUN_END_H
/*
 * How all that belongs to one instance ends. kith-run adopts what its process starts and leaves behind,
 * so everything descends from kith-run and can be found.
 *
 * Asked to end, by kithd or by hand:
 *   - TERM, INT and QUIT go to the first process and its group: so a server behind `sh -c` or another
 *     wrapper that hands nothing on hears them too, as with systemd's KillMode=control-group. Any other
 *     signal goes to the first process alone, as with KillMode=mixed: what does not know it would die.
 *   - What has left that group (setsid) did so in order not to hear: whoever started it ends it, in the
 *     order it needs. It is told when the first process has ended, or half of the grace is over.
 *   - What the first process leaves behind keeps the rest of the grace.
 *   - The kernel drops a signal to a container's process 1 that has no handler, as right after its start. Such a
 *     process gets the signal again when it has installed one.
 * Ended without being asked: what is left is told TERM, and has END_LEFT_US.
 * Then everything is killed, again and again while any is left, ever more rarely.
 *
 * While the first process runs, only kithd ends the grace (SIGKILL). Afterwards this does too, so that
 * nothing stays for ever when kithd is gone.
 */
#include "base/time.h"
#include "wire/gen/service.h"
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
