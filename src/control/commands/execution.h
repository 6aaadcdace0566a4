#ifndef KITH_CONTROL_EXECUTION_H
#define KITH_CONTROL_EXECUTION_H
/*
 * What is next for one batch. A step is
 *
 *   proposed   until all that it depends on is done. Then it is carried out, and is
 *   running    until it is in effect (watch.h): done
 *   rejected   if it is refused, finds another version than it expects, or is left out because another one failed
 *   expired    if its deadline passes before it begins
 *   failed     if its version goes back, or its deadline passes while it runs
 *
 * All steps that can begin at one moment take effect together, as far as they fit into one decision. The batch is done
 * when all of its steps are, and has failed otherwise; with `on_failure: undo` its last decision undoes the others.
 */
#include "state/turn.h"
#include "wire/gen/batch.h"

struct control;

/* Proposes the decision that follows on `last`. False: there is nothing to decide about this batch now. */
bool execution_propose(struct control *c, struct turn *t, const struct decision_row *last,
                       const struct ulid *batch);

#endif
