#ifndef KITH_CONTROL_BATCH_ADVANCE_H
#define KITH_CONTROL_BATCH_ADVANCE_H
/*
 * Decides the next actions of one batch. A step is
 *
 *   proposed   until all of its dependencies are done. Then it is executed, and is
 *   running    until it is in effect (cmd_tracker.h): done
 *   rejected   if it is refused, finds an unexpected version, or is skipped because another step failed
 *   expired    if its deadline passes before it starts
 *   failed     if its version is rolled back, or its deadline passes while it runs
 *
 * All steps that can start at the same moment take effect together, as far as they fit into one decision. The batch is
 * done when all of its steps are, and has failed otherwise; with `on_failure: undo` its last decision undoes the
 * others. A cancellation rejects the proposed steps, and fails the running ones.
 */
#include "core/state/turn.h"
#include "core/wire/gen/batch.h"

struct control;

/* Advances the batch, a group of commands called steps, and proposes the resulting writes as the decision after
 * `last` (decision.h). Returns false if there is nothing to decide about this batch now. */
bool batch_advance_propose(struct control *c, struct turn *t, const struct decision_row *last,
                           const struct ulid *batch);

#endif
