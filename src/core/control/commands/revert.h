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

/* Undoes the command if possible, and sends the response. */
void revert_command(struct draft *cmd, const struct ulid *command, bool force);

/* Starts the response if there was nothing to revert. */
#define REVERT_NOTHING "nothing to undo"
/* Starts the response if services were skipped because of later changes. A semicolon ends their list. */
#define REVERT_EXCEPT "except for what was changed since:"

#endif
