#ifndef KITH_CONTROL_STACK_DRILL_H
#define KITH_CONTROL_STACK_DRILL_H
/*
 * The drill of a whole stack. It is a rehearsal (rehearsal.h) of the deployed services, whose data come from their
 * backups instead of from clones. So it shows what a recovery would: data without a backup start empty.
 *
 * A service that cannot be isolated is left out, unless it has a backup. Scheduled drills (stacks/drill_schedule.h)
 * run one at a time.
 */
#include "core/control/operations/operation.h"

/* Plans the draft and starts it. Returns false if that has failed the draft. A `timeout_ms` of 0 is the default. */
bool stack_drill_start(struct operation *op, struct bytes stack, uint32_t timeout_ms);
/* Starts at most one drill. Call it only if no other operation is open. */
void stack_drill_start_due(struct control *c, struct turn *t);

/* Returns true after cancelling it, because a service whose backup it tests has been removed or has no backup now. */
bool stack_drill_cancel_if_obsolete(struct operation *op);

/* For the rehearsal's procedure. The first comes before the copies start. The second returns true once they have their
 * data, and the third stores the result. A failure with a lost host says nothing about the backups, and is stored only
 * if it happens twice in a row. */
bool stack_drill_hold(struct operation *op);
bool stack_drill_restore(struct operation *op);
void stack_drill_finish(struct operation *op, bool has_lost_host);

#endif
