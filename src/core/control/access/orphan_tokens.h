#ifndef KITH_CONTROL_ORPHAN_TOKENS_H
#define KITH_CONTROL_ORPHAN_TOKENS_H
/*
 * Suspends orphaned instance tokens. A host issues API tokens to its instances (host/app_token.h), and cannot revoke
 * them while it is unreachable. So every other host stops accepting the token of such an instance once the instance has
 * been replaced or removed.
 *
 * The suspension is only in memory: the unreachable host may just be partitioned, and when it returns, its own rows
 * show what runs there.
 */
#include "core/state/turn.h"

struct control;

/* Suspends and restores the tokens. Call once a second. */
void orphan_tokens_update(struct control *c, const struct turn *t);

#endif
