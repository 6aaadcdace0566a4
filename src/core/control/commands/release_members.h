#ifndef KITH_CONTROL_RELEASE_MEMBERS_H
#define KITH_CONTROL_RELEASE_MEMBERS_H
/*
 * Gives a stack the set of services that it should have, after a release has failed or has lost against a concurrent
 * one. What a user has added or removed with another command stays that way. `cmd` is as in release_revert.h.
 */
#include "core/control/commands/cmd_txn.h"
#include "core/control/stacks/release_rows.h"

/* Stops the services that are not in the release of release_read_target(), and creates the missing ones again. */
void release_members_reconcile(struct cmd_txn *cmd, const struct release_row *newest);

#endif
