#ifndef KITH_CONTROL_BRIDGE_REQUESTS_H
#define KITH_CONTROL_BRIDGE_REQUESTS_H
/* Handles client requests about bridges (connections to other clusters). The requests are already authorized. */
#include "core/control/federation/bridges.h"

/* Handles invite_bridge: writes an invitation row, and responds with the data for its token. */
void bridge_invite(struct bridges *b, struct context *c, struct turn *t, const struct incoming *in);
void bridge_join(struct bridges *b, struct context *c, struct turn *t, const struct incoming *in);
void bridge_finish(struct context *c, struct turn *t, const struct incoming *in);
/* export_bridge */
void bridge_export(struct context *c, struct turn *t, const struct incoming *in);

#endif
