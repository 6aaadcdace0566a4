#ifndef KITH_CONTROL_VOLUME_CLONE_H
#define KITH_CONTROL_VOLUME_CLONE_H
/*
 * A new volume that starts as a copy of another one, from a snapshot (catalog/snapshot_rows.h) and on that one's host.
 *
 * It is `creating` until the copy is complete, so no service sees a part of it. A clone that stays in the pool shares
 * its blocks with the source, and forms a copy set with the stack's other clones from the same snapshot.
 */
#include "core/control/storage/volume_work.h"

/* Fills in the home, the origin and the set of a volume that is to be created. Returns why it cannot be, or NULL. */
const char *volume_clone_plan(struct volume_work *w, const struct change_volume *change,
                              struct volume *next);

/* On its home, while it is `creating`. */
void volume_clone_create(struct volume_work *w, const struct volume *v);

#endif
