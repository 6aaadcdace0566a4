#ifndef KITH_CONTROL_LOST_TOKENS_H
#define KITH_CONTROL_LOST_TOKENS_H
/*
 * A host that is lost cannot end the tokens of its instances (host/app_token.h). So each peer refuses those by itself
 * whose slot has been given to another instance, or to none. Nothing is written: the host may only be cut off, and when
 * it is back its own rows say again what runs there.
 */
#include "state/turn.h"

struct control;

/* Once a second. */
void lost_tokens_look(struct control *c, const struct turn *t);

#endif
