#ifndef KITH_CONTROL_RELEASE_DATA_H
#define KITH_CONTROL_RELEASE_DATA_H
/* `kith release rollback --with-data`: which snapshot has a volume as a release left it. */
#include "core/control/catalog/snapshot_rows.h"
#include "core/control/stacks/release_rows.h"

struct release_data {
    /* NULL: no later release has migrated the data or updated a user of them. */
    const struct release_row *changed_by;
    const struct volume_snapshot *snapshot; /* from before that release; NULL if it is gone */
    const struct release_row
        *failed_migration; /* an earlier one, whose changes the snapshot has; or NULL */
};

/* `target` is an item of `all`, and `v` is pooled. Releases that were reverted to the target are skipped, because
 * it went on writing. The newest is not. Nor is one that has migrated, and so may have damaged the data, unless the
 * target's successor has migrated them successfully. */
struct release_data release_data_find(const struct catalog *c, const struct state *state,
                                      const struct releases *all, const struct release_row *target,
                                      const struct volume *v, struct arena *mem);

/* The number of the first release between `target` and `later` that is no longer in `all`, or 0. Nothing records
 * whether its migration has damaged the data. */
uint32_t release_data_find_pruned(const struct releases *all, const struct release_row *target,
                                  const struct release_row *later);

#endif
