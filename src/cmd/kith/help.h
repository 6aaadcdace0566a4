#ifndef KITH_CMD_KITH_HELP_H
#define KITH_CMD_KITH_HELP_H
/* Help texts, generated from the tables of commands and flags, and the lookup of a command by name. */
#include "cmd/kith/kith.h"

void help_print_overview(struct buf *out);
/* Prints `kith help GROUP` or `kith help all`. Returns false for other arguments. */
bool help_print_topic(struct buf *out, const struct args *args);
/* Lists the subcommands of the arguments, as for `kith bus rule -h`. Returns false if it has none. */
bool help_print_subcommands(struct buf *out, const struct args *args);

void help_print_command(struct buf *out, const struct verb *verb);
/* The parts of help_print_command() before and after the subcommands. */
void help_print_command_body(struct buf *out, const struct verb *verb);
void help_print_global_flags(struct buf *out);

/* Returns the command that the first arguments name, and the number of words in its name. Returns NULL with an error
 * in *why, including any suggestion. */
const struct verb *help_find_command(const struct args *args, int *ret_words, struct buf *why,
                                     struct arena *mem);

/* Returns 0, or KITH_USAGE with the error in *why: an unsupported flag, or a wrong number of arguments. */
int help_check_usage(const struct verb *verb, const struct args *args, int name_words,
                     struct buf *why, struct arena *mem);

#endif
