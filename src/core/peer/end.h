#ifndef KITH_PEER_END_H
#define KITH_PEER_END_H
/*
 * How a peer shuts down. There are three triggers: stop (services keep running, to be adopted), leave (local instances
 * stop first, and other hosts take over), and a halt of the whole cluster (requested by a row).
 *
 * leaving -> local instances have stopped -> goodbye sent -> PEER_END_LINGER for its delivery -> exit. A peer that
 * stops temporarily announces that, and waits for nothing else.
 */
#include "lib/base/time.h"

#include <stdbool.h>

/* How long the last frames have to get out before sockets close. */
#define PEER_END_LINGER (300 * KITH_MS)
/* A leave waits this long for services to stop; then it goes on, and what still runs is left
 * running. */
#define PEER_END_TIMEOUT (120 * KITH_SEC)
/* It waits longer for an instance with a longer grace period: this long after the instance is due to be killed. */
#define PEER_END_AFTER_KILL (15 * KITH_SEC)

enum end_stage { END_NONE, END_LEAVING, END_GOODBYE, END_EXIT, END_OVER };

struct end { /* a zeroed one is valid: running */
    enum end_stage stage;
    bool leave;        /* says goodbye and is not expected back */
    kith_time back_us; /* says goodbye and is expected back within so long; 0: it is not */
    kith_time at_us;   /* deadline of this stage */
};

void end_stop(struct end *e); /* services stay, exit at once */
/* The same, and others hear of it first. Told once more, or told to leave before, it ends at once. */
void end_pause(struct end *e, kith_time now_us, kith_time back_us);
void end_leave(struct end *e, kith_time now_us); /* leave or halt; a second one changes nothing */
bool end_awaits_instances(const struct end *e);
/* While end_awaits_instances(): an instance is within its grace period until kill_us. */
void end_extend(struct end *e, kith_time kill_us);

/* Moves on when the stage's condition is met. The caller acts on what it returns: END_GOODBYE: say
 * goodbye now; END_EXIT: end now; END_NONE: nothing to do. Each is returned once. */
enum end_stage end_next(struct end *e, kith_time now_us, bool idle);
kith_time end_deadline(const struct end *e);

#endif
