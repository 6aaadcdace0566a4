#ifndef KITH_CONTROL_SESSION_LIST_H
#define KITH_CONTROL_SESSION_LIST_H
/* Which sessions there are, and which keys they have locked: message get_sessions. */
#include "core/state/turn.h"

struct context;
struct key_store;

void session_list_answer(struct key_store *store, struct context *c, struct turn *t,
                         const struct incoming *in);

#endif
