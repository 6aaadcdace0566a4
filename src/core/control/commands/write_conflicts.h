#ifndef KITH_CONTROL_WRITE_CONFLICTS_H
#define KITH_CONTROL_WRITE_CONFLICTS_H
/*
 * `kith change conflicts`, and `kith change undo` of a conflict. When two hosts write the same row concurrently, one
 * value wins the merge, and the losing value is kept as a conflict (state_conflicts()).
 *
 * Replica counts and service rows can be restored: an ordinary command writes the losing value again. Other conflicts
 * are only shown: specifications and commands are immutable, a name goes to the service with the lowest id, and
 * admissions, cluster settings and releases have their own commands.
 */
#include "core/control/commands/cmd_txn.h"

struct context;

/* Handles a get_conflicts request. */
void handle_get_conflicts(struct context *c, struct turn *t, const struct incoming *in);
/* Restores the losing value of a conflict if possible, and sends the response. */
void write_conflicts_restore(struct cmd_txn *cmd, uint64_t conflict);
/* Formats a conflict's id for users, in mem. */
struct bytes write_conflicts_format_id(struct arena *mem, uint64_t conflict);

#endif
