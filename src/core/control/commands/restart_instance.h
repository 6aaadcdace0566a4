#ifndef KITH_CONTROL_RESTART_INSTANCE_H
#define KITH_CONTROL_RESTART_INSTANCE_H
/*
 * `kith restart SERVICE/SLOT`: restarts one instance immediately on its host, and leaves the others unchanged. The
 * slot's placement identifies the process by its start time, so nothing is restarted twice.
 */
#include "core/control/commands/cmd_txn.h"

struct service;

/* Returns true if the caller should accept the command. Otherwise cmd->text has the reason. */
bool restart_instance_in_slot(struct cmd_txn *cmd, const struct service *s,
                              const struct change *request);

/* Appends a warning to cmd->text if the restart of a healthy instance has to wait for a migration, or costs the message
 * bus its majority. */
void restart_instance_warn(struct cmd_txn *cmd, const struct service *s);

#endif
