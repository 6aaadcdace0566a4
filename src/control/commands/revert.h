#ifndef KITH_CONTROL_REVERT_H
#define KITH_CONTROL_REVERT_H
/*
 * `kith undo COMMAND`: what a command changed (altered.h) is changed back, by a new command that has it as its cause
 * and can be undone in turn. Of a batch, all that its commands changed.
 *
 * It is all or nothing, and touches only what the command touched. Where that has been changed again since, it is
 * refused unless it is forced; where it is back already, it is left alone. Nobody could force the undo by which a
 * batch that failed ends: that one leaves alone what has been changed since, too.
 */
#include "control/commands/draft.h"

/* Accepts or rejects. */
void revert(struct draft *r, const struct ulid *command, bool force);

/* How the answer begins when there was nothing to change back. */
#define REVERT_NOTHING "nothing to undo"
/* How it begins when something was left as others had changed it. A semicolon ends the list. */
#define REVERT_BUT "but for what was changed since:"

#endif
