#ifndef KITH_CONTROL_EVICTION_SETTING_H
#define KITH_CONTROL_EVICTION_SETTING_H
/* The cluster's switch for the eviction of containers that exhaust a disk or the memory. */
#include "core/control/common/context.h"

bool eviction_setting_is_on(const struct state *state);
/* Turns it on in a cluster that this host has just created. Call about once a second. */
void eviction_setting_apply_default(struct context *c, struct turn *t);

void eviction_setting_handle_get(struct turn *t, const struct incoming *in);
void eviction_setting_handle_put(struct context *c, struct turn *t, const struct incoming *in);

#endif
