#ifndef KITH_CONTROL_LEGACY_STATE_H
#define KITH_CONTROL_LEGACY_STATE_H
/*
 * Gives `data: state` to the services of release 0.1.0 that use ${data}, as their files would get today. That release
 * had no such key, and its specifications have the same bytes as later ones with `data: cache`. Its instances differ:
 * they run without a lineage (placement/slot_data.h).
 *
 * The change is a new version, which restarts nothing. A service that a later release has updated is left alone.
 */
#include "core/control/common/context.h"

/* Appends the ids of such services on this host to `pending`. Call before the stored instances are adopted. */
void legacy_state_find(struct buf *pending, const struct context *c, const struct state *state);
/* Converts them once this host has the current cluster state, and no host has release 0.1.0. */
void legacy_state_convert(struct buf *pending, struct context *c, struct turn *t);

#endif
