#ifndef KITH_CONTROL_EVICTION_SETTING_H
#define KITH_CONTROL_EVICTION_SETTING_H
/* The cluster's switch for the eviction of containers that fill a disk. */
#include "core/control/common/context.h"

bool eviction_setting_is_on(const struct state *state);

void eviction_setting_handle_get(struct turn *t, const struct incoming *in);
void eviction_setting_handle_put(struct context *c, struct turn *t, const struct incoming *in);

#endif
