#ifndef KITH_CONTROL_SNAPSHOT_ROWS_H
#define KITH_CONTROL_SNAPSHOT_ROWS_H
/*
 * The cluster state about snapshots of named volumes. storage/snapshot_home.h takes and restores them.
 *
 * A snapshot contains all volumes of a copy set (volumes that are captured together, see copy_rows.h), and follows the
 * set to its next home, the host with the live data (storage/snapshot_fetch.h). A host's row lists the snapshots that
 * it has. That of the home also records which version of each service may use the data; no other version starts.
 */
#include "core/control/catalog/catalog.h"
#include "core/wire/gen/snapshot.h"

#define SNAPSHOTS_PINNED_MAX 32u /* snapshots that only an operator removes, per set and host */
#define SNAPSHOTS_FAILED_MAX 4u  /* failed snapshots that stay listed */

/* Decodes the row into `mem`. Returns false, and zeroes *ret, if there is none. */
bool snapshot_row_of(struct snapshot_row *ret, const struct state *state, const struct ulid *node,
                     const struct ulid *set, struct arena *mem);
/* These return NULL if the row has no such entry. */
const struct volume_snapshot *snapshot_find(const struct snapshot_row *row, const struct ulid *id);
const struct data_version *snapshot_version_of(const struct snapshot_row *row,
                                               const struct ulid *service);
/* Returns the snapshot that is being taken, or NULL. A row has at most one. */
const struct volume_snapshot *snapshot_find_creating(const struct snapshot_row *row);

/* See stacks/migration_snapshots.h. */
static inline bool snapshot_precedes_migration(const struct volume_snapshot *s)
{
    return s->reason == SNAPSHOT_REASON_UPDATE && ulid_is_zero(&s->service);
}

/* A snapshot with the host and the set of its row. */
struct snapshot_location {
    struct ulid node, set;
    const struct volume_snapshot *snapshot;
};

/* Lists, in `mem`, the snapshots of this volume on all hosts, oldest first. Returns their number. One that is on
 * its way to the next home is listed once, where it can be used. */
uint32_t snapshots_of_volume(const struct snapshot_location **ret, const struct state *state,
                             const struct ulid *volume, struct arena *mem);

/* The next two functions return a message in `mem`, or NULL if there is no obstacle. */

/* Why the volume's home cannot read this snapshot. */
const char *snapshot_why_unavailable(const struct catalog *c, const struct volume *v,
                                     const struct snapshot_location *loc, struct arena *mem);
/* Why the volume's home cannot take a snapshot on request now, or restore `source`, which may be NULL. */
const char *snapshot_why_blocked(const struct catalog *c, const struct state *state,
                                 const struct volume *v, const struct ulid *source,
                                 struct arena *mem);

/* Returns the specification's first volume that is in a copy set, or NULL. */
const struct volume *snapshot_volume_of(const struct catalog *c, const struct service_spec *spec);

/* Returns the snapshot that a rollback named for the service's current version, or for an earlier one that starts
 * the same process, if that version was applied after `after_us`. Returns zero if there is none. */
struct ulid snapshot_of_rollback(const struct state *state, const struct service *s,
                                 kith_time after_us);

/* For the volume's home: returns why this version may not start on the volume yet, or NULL if it may. The text is in
 * `mem`, and continues "waits for the volume NAME". */
const char *snapshot_wait_reason(const struct state *state, const struct volume *v,
                                 const struct service *s, struct arena *mem);

#endif
