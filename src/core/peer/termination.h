#ifndef KITH_PEER_TERMINATION_H
#define KITH_PEER_TERMINATION_H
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

/* Time for the last frames to be sent before the sockets close. */
#define TERMINATION_LINGER (300 * KITH_MS)
/* The goodbye is sent only once it is on disk, which may take this long. */
#define TERMINATION_STORE_TIMEOUT (5 * KITH_SEC)
/* A leave waits this long for instances to stop. Any that remain are left running. */
#define TERMINATION_TIMEOUT (120 * KITH_SEC)
/* A longer grace period extends the wait, until this long after the instance is due to be killed. */
#define TERMINATION_AFTER_KILL (15 * KITH_SEC)

enum termination_stage {
    TERMINATION_NONE,
    TERMINATION_LEAVING,
    TERMINATION_GOODBYE,
    TERMINATION_EXIT,
    TERMINATION_DONE
};

struct termination { /* valid when zeroed: running */
    enum termination_stage stage;
    bool leave;            /* announce a permanent departure */
    kith_time downtime_us; /* if not 0, announce a return within this time */
    kith_time deadline_us; /* deadline of this stage */
    uint64_t store_token;  /* if not 0, the batch with the goodbye, which is not on disk yet */
};

void termination_stop(struct termination *term); /* exits immediately; services keep running */
/* Announces a return within downtime_us once the peer is idle, or at latest_us, and stops. If a shutdown is already
 * in progress, exits immediately. */
void termination_pause(struct termination *term, kith_time latest_us, kith_time downtime_us);
/* leave or halt; ignored during a shutdown */
void termination_leave(struct termination *term, kith_time now_us);
bool termination_awaits_instances(const struct termination *term);
/* Extends the wait for an instance whose grace period lasts until kill_us. Call it only while
 * termination_awaits_instances(). */
void termination_extend(struct termination *term, kith_time kill_us);

/* Advances the stage if its condition is met. `idle`: all instances have stopped. Returns the caller's next action:
 * TERMINATION_GOODBYE or TERMINATION_EXIT (each at most once), or TERMINATION_NONE. */
enum termination_stage termination_advance(struct termination *term, kith_time now_us, bool idle);
/* Call after the goodbye: the lingering begins once that batch is on disk. */
void termination_await_store(struct termination *term, uint64_t token, kith_time now_us);
void termination_on_stored(struct termination *term, uint64_t token, kith_time now_us);
kith_time termination_deadline(const struct termination *term);

#endif
