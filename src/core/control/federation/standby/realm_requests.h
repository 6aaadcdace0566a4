#ifndef KITH_CONTROL_REALM_REQUESTS_H
#define KITH_CONTROL_REALM_REQUESTS_H
/* Handles client requests about realms (realms.h): put_realm, drop_realm, take_realm and get_realms. */
#include "core/state/turn.h"

struct context;

void realm_put(struct context *c, struct turn *t, const struct incoming *in);
void realm_drop(struct context *c, struct turn *t, const struct incoming *in);
void realm_take_over(struct context *c, struct turn *t, const struct incoming *in);
void realm_reply_list(struct turn *t, const struct incoming *in);

#endif
