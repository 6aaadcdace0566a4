#ifndef KITH_CONTROL_LOST_TOKENS_H
#define KITH_CONTROL_LOST_TOKENS_H
/*
 * A lost (unreachable) host cannot revoke the tokens of its instances (host/app_token.h). So every other host suspends
 * the tokens of its instances that were replaced or removed. Nothing is written: the lost host may only be partitioned,
 * and when it returns, its own rows show what runs there.
 */
#include "core/state/turn.h"

struct control;

/* Suspends and restores the tokens. Call once a second. */
void lost_tokens_update(struct control *c, const struct turn *t);

#endif
