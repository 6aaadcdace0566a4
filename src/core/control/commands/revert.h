#ifndef KITH_CONTROL_REVERT_H
#define KITH_CONTROL_REVERT_H
/*
 * `kith undo COMMAND`: reverts the changes of a command (altered.h), or of all commands of a batch. The undo is a new
 * command with the original as its cause, and can itself be undone.
 *
 * It is atomic, and touches only what the command touched. If any of that has changed again since, the undo is refused
 * unless it is forced. Anything that already has its old value is skipped. No user could force the undo that ends a
 * failed batch, so that undo also skips what has changed since.
 */
#include "core/control/commands/draft.h"

/* Accepts or rejects. */
void revert(struct draft *r, const struct ulid *command, bool force);

/* How the answer begins when there was nothing to change back. */
#define REVERT_NOTHING "nothing to undo"
/* How it begins when something was left as others had changed it. A semicolon ends the list. */
#define REVERT_BUT "except for what was changed since:"

#endif
