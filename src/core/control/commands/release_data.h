#ifndef KITH_CONTROL_RELEASE_DATA_H
#define KITH_CONTROL_RELEASE_DATA_H
/* `kith release rollback --with-data`: which snapshot has a volume as a release left it. */
#include "core/control/stacks/release_rows.h"

struct release_data {
    const struct release_row
        *changed_by; /* NULL: no later release has migrated the data or updated a user of them */
    struct ulid snapshot; /* from before that release; zero if it is gone */
};

/* `target` is an item of `all`, and `v` is pooled. A failed release counts only if it is the newest: after the others,
 * the target went on writing. */
struct release_data release_data_find(const struct catalog *c, const struct state *state,
                                      const struct releases *all, const struct release_row *target,
                                      const struct volume *v);

#endif
