#ifndef KITH_CONTROL_REPLICAS_H
#define KITH_CONTROL_REPLICAS_H
/*
 * The cluster state about the copies of a realm's volumes in its standby cluster (realm_rows.h).
 *
 * Only the active cluster has the volumes in its table. It sends a manifest, with the newest snapshot of each copy set
 * (copy_rows.h). In the standby cluster, one host for each set fetches these snapshots. Its copy is a replica, which
 * its copy row describes. The standby cluster responds with a report of what it has.
 *
 * When the clusters change roles, replicas become volumes and volumes become replicas (storage/replica_roles.h). Sets
 * and volumes keep their ids, so the passes continue incrementally in the other direction.
 */
#include "core/control/catalog/copy_rows.h"
#include "core/control/catalog/realm_rows.h"

#define FEATURE_REPLICAS 5

#define REPLICA_INTERVAL_MS     10000u
#define REPLICA_INTERVAL_MIN_MS 1000u
#define REPLICA_INTERVAL_MAX_MS (24u * 60 * 60 * 1000)
#define REPLICA_PARENTS_MAX     3u

#define REPLICAS_ONE_DIRECTORY_TEXT                                                                \
    "its data directory is copied to a standby cluster, which supports one instance: give it a "   \
    "named volume or `data: cache` first, and scale once `kith volumes` does not list the directory"

/* The key of the realm's realm_data_row, in `mem`. */
struct bytes replicas_data_key(struct bytes realm, struct arena *mem);
/* Decodes that row into `mem`. Returns zeros if there is none. */
struct realm_data_row replicas_read_data(const struct state *state, struct bytes realm,
                                         struct arena *mem);
/* Whether a manifest, report or replica with this epoch is from after the last change of roles. */
static inline bool replicas_is_current(const struct realm_row *r, uint64_t epoch)
{
    return epoch && epoch >= r->role_epoch;
}

/* In the standby cluster: identifies the requested takeover that the replicas are verified for. Zero if there is none,
 * or it is forced. */
struct ulid replicas_takeover_id(const struct realm_row *r);

/* Returns NULL if the manifest does not list the set. */
const struct replica_source *replicas_find_source(const struct replica_manifest *manifest,
                                                  const struct ulid *set);
/* Returns zeros if the report does not list the set. */
struct replica_progress replicas_find_progress(const struct replica_report *report,
                                               const struct ulid *set);

/* A replica without a realm is being deleted. */
static inline bool replicas_is_held(const struct copy_row *row)
{
    return row->replica && row->replica->realm.len;
}

struct replica_copy {
    struct ulid node, set;
    struct copy_row row; /* row.replica is not NULL */
};

/* Iterates over the replicas on all hosts. Start with a zeroed *row. *ret is allocated in `mem`. */
bool replicas_next(const struct state *state, struct row *row, struct replica_copy *ret,
                   struct arena *mem);
/* Finds the replica of a set with the newest snapshot, or else one that has none yet. A live host wins a tie. */
bool replicas_find_newest(const struct catalog *c, const struct ulid *set, bool live_only,
                          struct replica_copy *ret, struct arena *mem);
/* Finds the newest replica of the volume with this name. Returns that volume, or NULL. */
const struct replica_volume *replicas_find_volume(const struct catalog *c, struct bytes name,
                                                  struct replica_copy *ret, struct arena *mem);
/* Whether the active cluster has lost the set, and has replaced its volumes. No takeover waits for such a set. Its
 * replica stays, because it may be all that is left. */
bool replicas_is_retired(const struct catalog *c, const struct replica_source *source,
                         struct arena *mem);
/* Whether a removed realm's replica has yet to become a volume of the stack or the service. Either may be empty. */
bool replicas_is_detaching(const struct catalog *c, struct bytes stack, struct bytes service,
                           bool live_only);
/* Whether a takeover turns the replica into volumes: it has data, belongs to the realm, and its names are free. */
bool replicas_may_promote(const struct catalog *c, const struct replica_copy *copy,
                          const struct replica_manifest *manifest);
/* Whether a takeover may bring the set into the table of volumes. */
bool replicas_may_return(const struct catalog *c, const struct ulid *set, struct arena *mem);

/* Like volumes_get(), but also finds the volume of a replica. That has only its id, name and owner, in `mem`. */
const struct volume *replicas_get_volume(const struct catalog *c, const struct ulid *id,
                                         struct arena *mem);
/* Describes the volumes of a set, in `mem`. Returns their number. */
uint32_t replicas_list_volumes(const struct replica_volume **ret, const struct volumes *all,
                               const struct volume *first, struct arena *mem);
/* Whether the volume is from before the last change of roles, so that it has to become a replica. */
bool replicas_is_superseded(const struct state *state, const struct volume *v);
/* Lists the snapshots of v's set that the next pass to the standby cluster may be relative to. */
uint32_t replicas_list_parents(struct ulid ret[REPLICA_PARENTS_MAX], const struct state *state,
                               const struct volume *v);

/* Like spec_pools_directory(), but also true if the service's realm copies its data directory. */
bool replicas_pools_directory(const struct catalog *c, const struct service *s);
/* Whether that would be so if a realm copied its data. */
bool replicas_can_pool_directory(const struct service *s, const struct service_spec *spec);
/* Finds the realm that copies the data of the service, which may be NULL. */
bool replicas_find_realm(const struct catalog *c, const struct service *s, struct realm *ret,
                         struct arena *mem);
/* Finds the realm that all services of the group are in, if it is active here and copies data. */
bool replicas_find_group_realm(const struct catalog *c, const struct volume_group *group,
                               struct realm *ret, struct arena *mem);
/* Whether the service's data belong to the other cluster, or are not yet in this host's table of volumes. */
bool replicas_awaits_data(const struct catalog *c, const struct service *s);

/* For a service on standby here: finds the active cluster, which has its images and files. */
bool replicas_find_partner(const struct catalog *c, const struct service *s, struct ulid *ret);
/* Finds the other cluster of a realm. Returns false if the bridge was removed. */
bool replicas_find_realm_partner(const struct catalog *c, const struct realm *realm,
                                 struct ulid *ret);

#endif
