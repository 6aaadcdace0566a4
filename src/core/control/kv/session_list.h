#ifndef KITH_CONTROL_SESSION_LIST_H
#define KITH_CONTROL_SESSION_LIST_H
/* Handles get_sessions: lists the live sessions and the keys that they have locked. */
#include "core/state/turn.h"

struct context;
struct key_store;

void session_list_reply(struct key_store *store, struct context *c, struct turn *t,
                        const struct incoming *in);

#endif
