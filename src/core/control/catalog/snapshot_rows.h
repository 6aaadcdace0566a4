#ifndef KITH_CONTROL_SNAPSHOT_ROWS_H
#define KITH_CONTROL_SNAPSHOT_ROWS_H
/*
 * Snapshots of named volumes: what the registry says about them. storage/snapshot_home.h takes and restores them.
 *
 * A snapshot has all volumes of a copy set (copy_rows.h), and stays on the host that took it. That host's row lists
 * its snapshots. The home's row also says which version of each service may use the data, and no other one starts.
 */
#include "core/control/catalog/catalog.h"
#include "core/wire/gen/snapshot.h"

#define SNAPSHOTS_PINNED_MAX 32u /* of a set on one host: those that only an operator removes */
#define SNAPSHOTS_FAILED_MAX 4u  /* stay in the list */

/* In mem. False: there is none, and *ret is zeroed. */
bool snapshot_row_of(struct snapshot_row *ret, const struct state *state, const struct ulid *node,
                     const struct ulid *set, struct arena *mem);
/* NULL: the row has none. */
const struct volume_snapshot *snapshot_find(const struct snapshot_row *row, const struct ulid *id);
const struct data_version *snapshot_version_of(const struct snapshot_row *row,
                                               const struct ulid *service);
/* The one that is being taken. A row has at most one. */
const struct volume_snapshot *snapshot_creating(const struct snapshot_row *row);

/* A snapshot with the host and the set of its row. */
struct snapshot_place {
    struct ulid node, set;
    const struct volume_snapshot *snapshot;
};

/* The snapshots on all hosts that have this volume, the oldest first. In mem. Returns how many. */
uint32_t snapshots_of_volume(const struct snapshot_place **ret, const struct state *state,
                             const struct ulid *volume, struct arena *mem);

/* These return a text in mem, or NULL if nothing is in the way. */

/* Why the volume's home cannot read this snapshot. */
const char *snapshot_unavailable(const struct catalog *c, const struct volume *v,
                                 const struct snapshot_place *place, struct arena *mem);
/* Why the volume's home cannot take a snapshot on request now, or restore `source`, which may be NULL. */
const char *snapshot_obstacle(const struct catalog *c, const struct state *state,
                              const struct volume *v, const struct ulid *source, struct arena *mem);

/* The first volume of a specification that is in a copy set; NULL: none. */
const struct volume *snapshot_volume_of(const struct catalog *c, const struct service_spec *spec);

/* The snapshot that a rollback has named for the service's present version, or for one before it that starts the same
 * process, if that version was applied after `after_us`. Zero: none. */
struct ulid snapshot_of_rollback(const struct state *state, const struct service *s,
                                 kith_time after_us);

/* On the volume's home: why this version may not start on it yet, to follow "waits for the volume NAME". In mem. NULL:
 * it may. */
const char *snapshot_awaits(const struct state *state, const struct volume *v,
                            const struct service *s, struct arena *mem);

#endif
