#ifndef KITH_CONTROL_COPY_ROWS_H
#define KITH_CONTROL_COPY_ROWS_H
/*
 * The cluster state about standby copies of named volumes.
 *
 * A volume's home is the host that has its live data, and its standbys are the hosts that keep copies. Volumes that are
 * used together (a group, see volumes.h) form a copy set: one subvolume in the home's storage pool, so that one
 * snapshot captures all of them at one instant. A failover starts a new generation of the set.
 *
 * The table of volumes names a set's home and standbys. Table copy records which snapshot each host has. The home
 * publishes each new snapshot there, and the standbys fetch it.
 */
#include "core/control/catalog/volumes.h"
#include "core/wire/gen/copy.h"

#define COPIES_VOLUMES_MAX 100u  /* per cluster; they need more space in the table of volumes */
#define COPIES_GRACE_MS    30000 /* a copy is behind after twice `every` plus this time */
#define COPY_VOTERS_MIN    3     /* minimum for automatic failover */

struct observed_lease;

struct copy_key {
    uint8_t b[2 * sizeof(struct ulid)];
};

struct copy_key copy_key(const struct ulid *node, const struct ulid *set);
/* Whether it is the key of a host's list of unchanged snapshots. */
bool copy_is_list_key(struct bytes key);
/* Decodes the row into `mem`. Returns zeros if there is none. */
struct copy_row copy_row_stored(const struct state *state, const struct ulid *node,
                                const struct ulid *set, struct arena *mem);
/* Like copy_row_stored(), but the snapshot has the last time at which it was found equal to the live data. The host
 * that took it lists those times in its row for the set zero (storage/copy_idle.h). */
struct copy_row copy_row_of(const struct state *state, const struct ulid *node,
                            const struct ulid *set, struct arena *mem);

/* Returns the first volume of a set, which represents the set, or NULL if there is none. */
const struct volume *copy_set_first(const struct volumes *all, const struct ulid *set);

static inline bool copy_set_has(const struct volume *first, const struct volume *v)
{
    return volume_is_pooled(v) && ulid_equal(&v->pool.set, &first->pool.set);
}

/* `ids` is as in struct unchanged_snapshots. */
bool copy_ids_contain(struct bytes ids, const struct ulid *id);
bool copy_is_standby(const struct volume *v, const struct ulid *node);
bool copy_has_volume(const struct copy_snapshot *snapshot, const struct ulid *volume);
/* Returns whether the snapshot contains every volume of the set. */
bool copy_is_complete(const struct volumes *all, const struct volume *first,
                      const struct copy_snapshot *snapshot);
/* Returns whether the snapshot belongs to the history of the current generation. A previous home may take snapshots
 * long after a failover. */
bool copy_is_in_history(const struct volume *v, const struct copy_snapshot *snapshot);
/* Returns whether `copy` may have writes that `next`, a snapshot of the current generation, does not descend from. */
bool copy_has_diverged(const struct volume *v, const struct copy_snapshot *copy,
                       const struct copy_snapshot *next);
/* Like copy_row_of(), but caps the time of a snapshot outside that history at the start of the current generation. */
struct copy_row copy_row_clamped(const struct state *state, const struct ulid *node,
                                 const struct volume *v, struct arena *mem);
/* Returns whether the snapshot predates the last restore or import. `home` is the row of the set's home. */
static inline bool copy_is_before_restore(const struct copy_row *home,
                                          const struct copy_snapshot *snapshot)
{
    return !ulid_is_zero(&home->restored) && ulid_compare(&snapshot->id, &home->restored) < 0;
}

/* A copy counts as damaged until its replacement has been verified (storage/copy_verify.h). */
static inline bool copy_is_damaged(const struct copy_row *row)
{
    return !ulid_is_zero(&row->check.damaged);
}

/* Returns whether the next transfer has to be a full one. */
static inline bool copy_needs_repair(const struct copy_row *row)
{
    return copy_is_damaged(row) && !ulid_equal(&row->check.damaged, &row->check.repaired);
}

/* Returns whether the row reports something that only a pass repairs or updates, even if the data are unchanged. */
bool copy_needs_pass(const struct copy_row *row);

/* Lists, in `mem`, the hosts that retain data of the volume from before a failover. Returns their number. */
uint32_t copy_retaining_hosts(const struct ulid **ret, const struct state *state,
                              const struct ulid *volume, struct arena *mem);
uint64_t copy_age_ms(const struct copy_snapshot *snapshot, int64_t now_ms);
bool copy_is_behind(const struct copies_spec *policy, uint64_t age_ms);

static inline bool copy_policy_needs_pool(const struct copies_spec *policy)
{
    return policy->count || policy->snapshots || policy->interval_ms;
}

/* Combines the policies of the group's services, taking the strictest value of each field. The
 * interval also covers the passes to a standby cluster (replicas.h), so it may be set without a count. */
struct copies_spec copy_policy_of(const struct catalog *c, const struct volume_group *group);

/* Returns the id that represents a host in the keys of table lease (storage/write_lease.h). */
struct ulid copy_lease_id(const struct ulid *node);
/* Returns a host's write lease, or NULL if it never had one. */
const struct observed_lease *copy_lease_of(const struct catalog *c, const struct ulid *node);
/* Returns the fencing token of the host's write lease, or 0 if it never had a lease. */
uint64_t copy_fence_of(const struct catalog *c, const struct ulid *node);

#endif
