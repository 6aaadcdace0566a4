#ifndef KITH_CONTROL_SLOT_DATA_H
#define KITH_CONTROL_SLOT_DATA_H
/*
 * Tracks the persistent data of a slot (one replica position of a service): its identity, the host that holds it, and
 * whether it binds the slot to that host.
 *
 * Data is identified by its lineage, a ULID whose timestamp is the creation time. A slot starts a new lineage whenever
 * it does not start from the directory on the last host that accepted it. The placement names the lineage that the
 * instance should have, and the instance's host reports the actual lineage. A directory of another lineage is retained
 * but not used, so older state never replaces newer state.
 *
 * With `data: state` the slot waits for the host that has the data, even if that host left or was forgotten, until the
 * service's timeout expires or a user abandons the data. A cache does not bind its slot.
 *
 * With `partition: owner` a slot likewise stays with a lost host, regardless of data, until that host returns, leaves
 * or is forgotten.
 *
 * Otherwise a slot is bound to the host of its named volumes, if it has any (catalog/volumes.h). While its data
 * directory is itself a volume (storage/directory_volumes.h), that volume determines where the data is.
 *
 * While a new version waits for its dependencies, the data of the version that still runs decides (start_order.h).
 *
 * Lineages are tracked for services with `data: state` or ${data}. A slot of another service gets one when it modifies
 * a shipped file (host/file_watch.h). That slot is then pinned: it waits and moves as with `data: state`.
 */
#include "core/control/catalog/lost_hosts.h"
#include "core/control/catalog/service_data.h"
#include "core/control/catalog/service_status.h"

#define SLOT_DATA_HANDOVER_EPOCHS 10000u /* epochs that a placement skips when its data has moved */
/* Key prefix in table cluster, followed by a lineage. The row records that a user dropped that data. */
#define SLOT_DATA_DROP_PREFIX "drop/"

struct data_location {
    struct ulid node;    /* the host that has the data; zero if there is no data yet */
    struct ulid lineage; /* zero if unknown, as for data that predates lineages */
};

/* Whether the service's slots have a data directory whose lineage is tracked. */
bool slot_data_is_tracked(const struct service_spec *spec);

/* Whether a modified shipped file would pin a slot of the service, which may be NULL. */
bool slot_data_may_pin(const struct catalog *c, const struct service_spec *spec);
/* Whether one has pinned this slot. `p` may be NULL. */
bool slot_data_is_pinned(const struct catalog *c, const struct placement *p);
/* Whether the slot's directory moves with it: `spec` is tracked, or the slot is pinned. */
bool slot_data_follows_slot(const struct catalog *c, const struct service_spec *spec,
                            const struct placement *p);
/* The same for the version that would start now. */
bool slot_data_has_directory(const struct catalog *c, const struct service *s,
                             const struct placement *p);
/* Whether the slot waits for the host of its directory: it has `data: state`, or is pinned. */
bool slot_data_is_persistent(const struct catalog *c, const struct service *s,
                             const struct placement *p);

/* Locates the data of the placement's slot. Returns zeros if `p` is NULL. */
struct data_location slot_data_locate(const struct catalog *c, const struct placement *p);
/* Like slot_data_locate(), but uses only the placement and its instance, and ignores volumes. */
struct data_location slot_data_locate_placed(const struct catalog *c, const struct placement *p);
/* Locates the directories of the first `count` slots from the hosts' reports alone. The newest lineage wins, on the
 * host that got it last. A slot without a directory has zeros. */
const struct data_location *slot_data_find_newest(const struct catalog *c,
                                                  const struct service_spec *spec, uint32_t count,
                                                  struct arena *mem);
/* A version without a data directory moves without it, and its placements forget it. Returns true if the desired
 * version needs that directory again, as after a rollback, and the placement does not lead to it. `p` may be NULL. */
bool slot_data_find_left_behind(const struct catalog *c, const struct placement *p,
                                struct data_location *ret);
/* Returns the volume that serves as the slot's data directory, or NULL. */
const struct volume *slot_data_find_volume(const struct catalog *c, const struct placement *p);

bool slot_data_is_dropped(const struct state *state, const struct ulid *data);

/* Finds a placement by the name of its slot's directory. Returns NULL if there is none. */
const struct placement *slot_data_find_placement(const struct service *s, struct bytes slot);

/* Returns the name of a directory that `node` keeps for a removed service of a stack, in `mem`, or nothing. Data move
 * only with their service, so a drain cannot finish. */
struct bytes slot_data_find_stranded(const struct catalog *c, const struct ulid *node,
                                     struct arena *mem);

/* Whether `lineage` on `node` is the current data of the slot that `row` names. */
bool slot_data_is_current(const struct catalog *c, const struct data_row *row,
                          const struct ulid *node, const struct ulid *lineage);

/* Whether those data are also persistent, no volume, and in use by a running instance. */
bool slot_data_is_live(const struct catalog *c, const struct data_row *row, const struct ulid *node,
                       const struct ulid *lineage);

/* Returns a volume that binds all slots of the service to its home, or NULL. */
const struct volume *slot_data_find_pinning_volume(const struct catalog *c,
                                                   const struct service *s);

/* Stores the host that the slot is bound to in *ret, or returns false if it is unbound. Lowers *at_us to when the
 * binding times out. */
bool slot_data_find_bound_host(const struct catalog *c, const struct lost_hosts *lost_hosts,
                               const struct turn *t, const struct service *s,
                               const struct placement *previous, struct ulid *ret,
                               kith_time *at_us);

/* Fills in the data fields of a slot's next placement. row->node and row->instance must be set. */
void slot_data_fill_placement(const struct catalog *c, const struct service *s,
                              const struct placement *previous, struct placement_row *row);

/* Whether the instance's data has since moved to another host. If so, a row that shows the instance as running is
 * stale. */
bool slot_data_has_moved(const struct placement *p, const struct instance *i);

#endif
