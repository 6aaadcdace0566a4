#ifndef KITH_CONTROL_COMMAND_HISTORY_H
#define KITH_CONTROL_COMMAND_HISTORY_H
/*
 * Commands as users see them: each with the entries that all hosts wrote about it, ordered by time. A command's state
 * is that of its most advanced entry.
 */
#include "core/control/common/context.h"

/* A command's row, or that with its history; in mem. False: it is not known here. */
bool command_read(const struct state *state, const struct ulid *id, struct command_row *ret,
                  struct arena *mem);
bool command_look(const struct context *c, const struct state *state, const struct ulid *id,
                  struct command_info *ret, struct arena *mem);
/* What was said with the state that it is in. */
struct bytes command_last_word(const struct command_info *info);

void answer_commands(struct context *c, struct turn *t, const struct incoming *in);

#endif
