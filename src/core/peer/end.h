#ifndef KITH_PEER_END_H
#define KITH_PEER_END_H
/*
 * The stages of a peer's shutdown. There are three triggers: stop (services keep running, to be adopted by the next
 * daemon), leave (local instances stop first, and other hosts take over), and a halt of the whole cluster (requested by
 * a row).
 *
 * The peer waits for its instances to stop, announces its departure (the "goodbye"), lingers for TERMINATION_LINGER so
 * that the announcement is delivered, and exits. A peer that stops temporarily announces that without waiting for its
 * instances.
 */
#include "lib/base/time.h"

#include <stdbool.h>

/* Time for the last frames to be sent before the sockets close. */
#define PEER_END_LINGER (300 * KITH_MS)
/* A leave waits this long for instances to stop. Any that remain are left running. */
#define PEER_END_TIMEOUT (120 * KITH_SEC)
/* A longer grace period extends the wait, until this long after the instance is due to be killed. */
#define PEER_END_AFTER_KILL (15 * KITH_SEC)

enum end_stage { END_NONE, END_LEAVING, END_GOODBYE, END_EXIT, END_OVER };

struct end { /* valid when zeroed: running */
    enum end_stage stage;
    bool leave;        /* announce a permanent departure */
    kith_time back_us; /* if not 0, announce a return within this time */
    kith_time at_us;   /* deadline of this stage */
};

void end_stop(struct end *e); /* exits immediately; services keep running */
/* Stops after announcing a return within back_us. If a shutdown is already in progress, exits immediately. */
void end_pause(struct end *e, kith_time now_us, kith_time back_us);
void end_leave(struct end *e, kith_time now_us); /* leave or halt; ignored during a shutdown */
bool end_awaits_instances(const struct end *e);
/* Extends the wait for an instance whose grace period lasts until kill_us. Call it only while
 * termination_awaits_instances(). */
void end_extend(struct end *e, kith_time kill_us);

/* Advances the stage if its condition is met. `idle`: all instances have stopped. Returns the caller's next action:
 * TERMINATION_GOODBYE or TERMINATION_EXIT (each at most once), or TERMINATION_NONE. */
enum end_stage end_next(struct end *e, kith_time now_us, bool idle);
kith_time end_deadline(const struct end *e);

#endif
