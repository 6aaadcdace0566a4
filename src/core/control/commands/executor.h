#ifndef KITH_CONTROL_EXECUTOR_H
#define KITH_CONTROL_EXECUTOR_H
/*
 * Selects the executor, the one host that runs batches (groups of commands), and schedules its work. The executor is
 * the first live voter by rendezvous hashing, which is also the Paxos proposer of the KV store. When that host is lost,
 * the next voter takes over without a message, since all state is replicated (decision.h). There is one executor for
 * all batches, so only one of several commands that expect the same version takes effect.
 *
 * The executor advances one batch at a time (batch_advance.h), and only with a majority. A host that has just started
 * or reconnected first waits to receive the other hosts' state.
 */
#include "core/state/state.h"
#include "core/state/turn.h"

#define EXECUTOR_INTERVAL   (200 * KITH_MS)  /* How often waiting and running steps are checked. */
#define EXECUTOR_JOIN_PAUSE (1500 * KITH_MS) /* Pause after a member joins. */

struct control;

struct executor { /* A zeroed struct is valid. */
    bool idle;    /* no batch is open, and the last decision has no records */
    kith_time next_check_us;
    struct ulid last_batch; /* The batch of the last proposal, for round robin. */
};

/* Handles a changed row of table batch or decision. */
void executor_on_row(struct control *c, struct turn *t, const struct row *row);
/* Proposes the next decision if one is due. Returns the time of the next call. */
kith_time executor_reconcile(struct control *c, struct turn *t);

#endif
