#ifndef KITH_CMD_KITH_SHORT_NAMES_H
#define KITH_CMD_KITH_SHORT_NAMES_H
/*
 * Expands short service names, such as `db` to `shop-db`, in the commands that take services and -p. A short name works
 * with -p STACK, in a directory with the stack's Compose file, or wherever exactly one stack has it. A service with
 * that full name takes precedence, except with -p. In a stack's directory, a mutating command refuses a name that could
 * mean both. `kith logs` and `kith exec` also take Docker's container names, if nothing else has that name.
 */
#include "cmd/kith/kith.h"

/* Call before the command runs. Expands the selected stack's short names in the arguments, and also the names of
 * directory volumes. The new strings are allocated in `mem`. Service names need no request unless a stack is
 * selected or the command is `exec`. Returns an exit status. */
int short_names_resolve(struct kith *k, struct arena *mem);

/* Call after a "not found" response. If the arguments are unambiguous short names, the process re-executes itself
 * with the full names. Otherwise this returns, possibly after printing a hint. */
void short_names_retry(struct kith *k);

#endif
