#ifndef KITH_CONTROL_REVERT_H
#define KITH_CONTROL_REVERT_H
/*
 * `kith change undo COMMAND`: reverts the changes of a command, or of all commands of a batch. A command records each
 * change as a `struct alteration`: one aspect of a service or host, with its old and new value (undo_log.h). The undo
 * is a new command with the original as its cause, and can itself be undone.
 *
 * An undo is atomic, and touches only the values that the command changed. If one of these values has changed again
 * since, the undo is refused unless it is forced. Values that are already reverted are skipped. No user could force the
 * automatic undo of a failed batch, so that undo also skips values that have changed since.
 */
#include "core/control/commands/cmd_txn.h"

/* Undoes the command if possible, and sends the response. */
void revert_command(struct cmd_txn *cmd, const struct ulid *command, bool force);

/* Starts the response if there was nothing to revert. */
#define REVERT_NOTHING_TEXT "nothing to undo"
/* Starts the response if services were skipped because of later changes. A semicolon ends their list. */
#define REVERT_PARTIAL_TEXT "except for what was changed since:"

#endif
