#ifndef KITH_CONTROL_VOLUME_CLONE_H
#define KITH_CONTROL_VOLUME_CLONE_H
/*
 * Clones a volume from a snapshot (catalog/snapshot_rows.h), on the source volume's host.
 *
 * The clone is `creating` until the copy is complete, so no service sees partial data. A clone that stays in the pool
 * shares its blocks with the source, and forms a copy set with the stack's other clones from the same snapshot.
 */
#include "core/control/storage/volume_ctx.h"

/* Fills in the home, origin and copy set of the new volume `next`. Returns an error message, or NULL on success. */
const char *volume_clone_plan(struct volume_ctx *w, const struct change_volume *change,
                              struct volume *next);

/* Call on the volume's home while the volume is `creating`. */
void volume_clone_create(struct volume_ctx *w, const struct volume *v);

#endif
