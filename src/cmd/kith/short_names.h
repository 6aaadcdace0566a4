#ifndef KITH_CMD_KITH_SHORT_NAMES_H
#define KITH_CMD_KITH_SHORT_NAMES_H
/*
 * `db` for `shop-db` in the subcommands that take services and -p. A short name counts with -p STACK, in a directory
 * with the stack's Compose file, or wherever exactly one stack has it. A service with that full name wins, except
 * with -p. In a stack's directory, a command that changes something refuses a name that could mean both.
 */
#include "cmd/kith/kith.h"

/* Before the subcommand runs: replaces the short names of the chosen stack among its words. The new words lie in mem.
 * It asks no host unless a stack is chosen. Returns an exit status. */
int short_names_resolve(struct kith *k, struct arena *mem);

/* After a host has answered that a service does not exist: if the words are unambiguous short names, this process
 * starts again with the full ones. Otherwise it returns, possibly after a hint. */
void short_names_retry(struct kith *k);

#endif
