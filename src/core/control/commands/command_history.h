#ifndef KITH_CONTROL_COMMAND_HISTORY_H
#define KITH_CONTROL_COMMAND_HISTORY_H
/*
 * Reads recorded commands, as `kith change ls` shows them. A command's history consists of the state changes (accepted,
 * done, failed...) that any host recorded for it, ordered by time. The command's state is the most advanced state in
 * its history.
 */
#include "core/control/common/context.h"

/* command_read() decodes a command's row, and command_read_info() adds its history. Both allocate in mem, and return
 * false if this host does not know the command. */
bool command_read(const struct state *state, const struct ulid *id, struct command_row *ret,
                  struct arena *mem);
bool command_read_info(const struct context *c, const struct state *state, const struct ulid *id,
                       struct command_info *ret, struct arena *mem);
/* `kith down` is two commands, because it cleans up once the services have stopped. In the second, this argument has
 * the id of the first. */
#define COMMAND_ARG_COMPLETES "completes"
/* Returns the value of an argument; empty if the command has none of that name. */
struct bytes command_find_arg(const struct command_row *command, const char *name);
/* Returns the id of the stack's newest command if that removed its services, and otherwise zero. */
struct ulid command_find_stack_removal(const struct state *state, struct bytes stack);
/* Returns the reason that was recorded with the command's current state. */
struct bytes command_state_reason(const struct command_info *info);

/* Handles a get_commands request. */
void handle_get_commands(struct context *c, struct turn *t, const struct incoming *in);

#endif
