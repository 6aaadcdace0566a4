#ifndef KITH_CONTROL_COPY_ROWS_H
#define KITH_CONTROL_COPY_ROWS_H
/*
 * Standby copies of named volumes: what the registry says about them.
 *
 * The volumes of a group that asks for copies are one subvolume in their home's pool, so that one snapshot has
 * all of them at one instant. That is a copy set. The table of volumes says which hosts are its home and its standbys.
 * Table copy says which snapshot each host has. The home publishes a new one there, and the standbys fetch it.
 */
#include "core/control/catalog/volumes.h"
#include "core/wire/gen/copy.h"

#define COPIES_VOLUMES_MAX 100u  /* in a cluster: they take more room in the table of volumes */
#define COPIES_LATE_MS     30000 /* beyond twice `every`, after which a copy is behind */
#define COPY_VOTERS        3     /* automatic failover needs so many */

struct lease_known;

struct copy_key {
    uint8_t b[2 * sizeof(struct ulid)];
};

struct copy_key copy_key(const struct ulid *node, const struct ulid *set);
/* A zeroed one if there is none. In mem. */
struct copy_row copy_row_of(const struct state *state, const struct ulid *node,
                            const struct ulid *set, struct arena *mem);

/* The first volume of a set stands for it. NULL: it has none. */
const struct volume *copy_set_first(const struct volumes *all, const struct ulid *set);

static inline bool copy_set_has(const struct volume *first, const struct volume *v)
{
    return volume_is_pooled(v) && ulid_equal(&v->pool.set, &first->pool.set);
}

bool copy_is_standby(const struct volume *v, const struct ulid *node);
bool copy_has_volume(const struct copy_snapshot *snapshot, const struct ulid *volume);
/* Whether it has every volume of the set. */
bool copy_is_complete(const struct volumes *all, const struct volume *first,
                      const struct copy_snapshot *snapshot);
/* Whether the current generation descends from it. A former home may take snapshots long after a failover. */
bool copy_is_in_history(const struct volume *v, const struct copy_snapshot *snapshot);
/* As copy_row_of(), but a snapshot outside of that history is no younger than the current generation. */
struct copy_row copy_row_for(const struct state *state, const struct ulid *node,
                             const struct volume *v, struct arena *mem);
/* `home`: the row of the set's home. */
static inline bool copy_is_before_restore(const struct copy_row *home,
                                          const struct copy_snapshot *snapshot)
{
    return !ulid_is_zero(&home->restored) && ulid_compare(&snapshot->id, &home->restored) < 0;
}

/* The hosts that keep data of the volume from before a failover, in mem. Returns how many. */
uint32_t copy_aside_hosts(const struct ulid **ret, const struct state *state,
                          const struct ulid *volume, struct arena *mem);
uint64_t copy_age_ms(const struct copy_snapshot *snapshot, int64_t now_ms);
bool copy_is_behind(const struct copies_spec *policy, uint64_t age_ms);

static inline bool copy_policy_needs_pool(const struct copies_spec *policy)
{
    return policy->count || policy->snapshots;
}

/* The strictest of what the services ask for. */
struct copies_spec copy_policy_of(const struct catalog *c, const struct volume_group *group);

/* Stands for a host in the keys of table lease (storage/write_lease.h). */
struct ulid copy_lease_id(const struct ulid *node);
/* Of a host's write lease; NULL: it has never had one. */
const struct lease_known *copy_lease_of(const struct catalog *c, const struct ulid *node);
uint64_t copy_fence_of(const struct catalog *c, const struct ulid *node);

#endif
