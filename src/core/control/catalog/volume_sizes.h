#ifndef KITH_CONTROL_VOLUME_SIZES_H
#define KITH_CONTROL_VOLUME_SIZES_H
/* What the home of a volume has last measured. */
#include "core/control/catalog/catalog.h"

/* Returns zeros if it has not been measured. */
struct stored_row volume_sizes_read(const struct state *state, const struct volume *v);
/* Returns the volume in the copy set of `v` that has filled the disk of its home, or NULL. */
const struct volume *volume_sizes_find_filler(const struct catalog *c, const struct volume *v);

#endif
