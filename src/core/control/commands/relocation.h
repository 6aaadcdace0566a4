#ifndef KITH_CONTROL_RELOCATION_H
#define KITH_CONTROL_RELOCATION_H
/*
 * The commands about the location of slots and their data: move, drain, undrain (move_command.h), rebalance and
 * drop_data. Some write a `struct relocation_row` to table cluster, under keys that earlier versions replicate without
 * understanding them:
 *
 *   drain/NODE     move everything off this host that can run elsewhere
 *   rebalance/     a user requested rebalancing (placement/rebalancer.h)
 *   drop/LINEAGE   the host removes that directory, if it is up within DROP_DATA_TTL
 */
#include "core/control/commands/cmd_txn.h"
#include "core/wire/gen/client.h"

/* A relocation_row holds the id and time of the command. A lineage is the id of one history of a slot's data, and
 * identifies its directory. */
struct control;

#define DROP_DATA_TTL (30 * 24 * KITH_HOUR)
#define REBALANCE_TTL (1 * KITH_HOUR)

/* Executes or refuses the command, and sends the response. Returns false if it is none of these commands. */
bool relocation_execute(struct cmd_txn *cmd, const struct change *request);

/* Drops a service's data on all hosts. Returns the number of directories. */
uint32_t relocation_drop_all_data(struct cmd_txn *cmd, struct bytes service);

/* Writes or deletes a host's drain row. */
void relocation_set_drain(struct cmd_txn *cmd, const struct ulid *node, bool on);

/* Handles a changed row of table cluster. */
void relocation_on_row(struct control *c, struct turn *t, const struct row *row);

#endif
