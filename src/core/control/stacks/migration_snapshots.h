#ifndef KITH_CONTROL_MIGRATION_SNAPSHOTS_H
#define KITH_CONTROL_MIGRATION_SNAPSHOTS_H
/*
 * A migration changes the data of a database whose own version stays the same, so that no update snapshot is taken.
 * Where snapshots are enabled, the data therefore get one in each release, before its first migration starts. A
 * migration's data are its own volumes and those of the services in its depends_on. A first deploy gets none.
 *
 * storage/snapshot_home.h takes the snapshot. It has the reason `update`, no service, and the release as next_version.
 */
#include "core/control/catalog/snapshot_rows.h"
#include "core/control/stacks/release_rows.h"

/* Whether the migration's data include the copy set of `v`. */
bool migration_snapshots_cover(const struct catalog *c, const struct service_spec *migration,
                               const struct volume *v);

/* For the home of `v`: the release whose migration waits for a snapshot of it, or zero. */
struct ulid migration_snapshots_find_due(const struct catalog *c, const struct state *state,
                                         const struct volume *v);

/* The snapshot in `row` from before the first migration since the stack's live release, or NULL. It must outlast the
 * retries of a failed deploy, whose snapshots have what that migration has damaged. */
const struct volume_snapshot *migration_snapshots_find_last_good(const struct state *state,
                                                                 struct bytes stack,
                                                                 const struct snapshot_row *row,
                                                                 struct arena *mem);

struct awaited_snapshot {
    const struct volume *volume; /* NULL: the migration may start */
    struct bytes error;          /* in `mem`; empty unless the snapshot has failed */
};

struct awaited_snapshot migration_snapshots_find_awaited(const struct catalog *c,
                                                         const struct state *state,
                                                         const struct service *migration,
                                                         struct arena *mem);

#endif
