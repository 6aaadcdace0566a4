#ifndef KITH_CONTROL_BRIDGE_SHOW_H
#define KITH_CONTROL_BRIDGE_SHOW_H
/* Handles get_bridges: reports the connection status, exports and imports of each bridge (a peering with a remote
 * cluster, bridges.h). */
#include "core/state/turn.h"

struct context;
struct endpoint_set;

void handle_get_bridges(const struct endpoint_set *ep, const struct context *c, struct turn *t,
                        const struct incoming *in);

#endif
