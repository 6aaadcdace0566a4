#ifndef KITH_CONTROL_MOVE_COMMAND_H
#define KITH_CONTROL_MOVE_COMMAND_H
/*
 * `kith instance move`, which moves one slot (replica) of a service to another host, and `kith host drain` and `kith
 * host undrain`. These commands only record the request: a move in the slot's placement row, and a drain as a row of
 * table cluster (relocation.h). The service's coordinator and the two hosts carry it out
 * (core/control/host/slot_handover.h).
 */
#include "core/control/commands/cmd_txn.h"
#include "core/control/placement/rebalancer.h"
#include "core/wire/gen/client.h"

struct context;

/* These execute or refuse the command, and send the response. `on` is false for an undrain. */
void move_command_execute(struct cmd_txn *cmd, const struct change *request);
void move_command_drain(struct cmd_txn *cmd, const struct change *request, bool on);

/* Whether all moves of the service's slots are complete, in this host's view. */
bool move_command_is_done(const struct context *c, const struct ulid *service);

#endif
