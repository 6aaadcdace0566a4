#ifndef KITH_CONTROL_DISPATCH_H
#define KITH_CONTROL_DISPATCH_H
/* Dispatches each frame from another cluster to the module that handles it. */
#include "core/state/turn.h"

struct bridges;
struct context;
struct endpoint_set;
struct key_store;

void dispatch_bridge_frame(struct bridges *b, const struct endpoint_set *ep,
                           struct key_store *store, struct context *c, struct turn *t,
                           const struct event_frame *e);

#endif
