#ifndef KITH_CONTROL_COPY_STATUS_H
#define KITH_CONTROL_COPY_STATUS_H
/* Evaluates how well a volume's standby copies protect it (copy_rows.h). Failover and all status output use this
 * module. The home is the host with the live data, a standby keeps a copy, and a set is the volumes that are copied
 * together. */
#include "core/control/catalog/copy_rows.h"
#include "core/state/turn.h"

/* Returns why the live host `node` cannot write to the volume, in `mem`, or NULL. */
const char *copy_status_find_disk_fault(const struct catalog *c, const struct volume *v,
                                        const struct ulid *node, struct arena *mem);
/* Returns a standby (standbys.h) whose copy shows that the home's data went back in time, or NULL. */
const struct ulid *copy_status_find_ahead(const struct catalog *c, const struct volume *v);
/* Returns why a live home cannot serve the volume, for either of these reasons or because its directory is
 * missing, or NULL. */
const char *copy_status_find_home_fault(const struct catalog *c, const struct volume *v,
                                        struct arena *mem);
/* Whether the home is down, or has such a fault. */
bool copy_status_has_home_failed(const struct catalog *c, const struct volume *v);
/* For a home that has failed: whether it may soon serve again, because its kernel responds, or because its disk only
 * hangs or is full. That is not worth a wait if a failover loses nothing, unless `failover_wait` is set. */
bool copy_status_may_home_return(const struct catalog *c, const struct turn *t,
                                 const struct volume *v);
/* How long a standby then waits for it (storage/copy_failover.h). */
kith_time copy_status_failover_wait_us(const struct volume *v);
/* All writes from the snapshot until now, on an unknown host. */
struct lost_writes copy_status_loss_since(const struct turn *t, const struct copy_snapshot *copy);
/* The writes that a promotion of this standby would lose. */
struct lost_writes copy_status_find_loss(const struct catalog *c, const struct turn *t,
                                         const struct volume *v, const struct ulid *standby);
/* Whether the home's probe finds nothing of the set. Its inventory may report that only a minute later. */
bool copy_status_home_lacks_set(const struct catalog *c, const struct volume *v);
/* Returns whether `node` is a live standby with a working disk and a copy of the whole set. */
bool copy_status_can_serve(const struct catalog *c, const struct turn *t, const struct volume *v,
                           const struct ulid *node);
/* Finds the synchronous standby, or else the one with the newest copy, among those that can serve. Returns false if
 * there is none. */
bool copy_status_find_best(const struct catalog *c, const struct turn *t, const struct volume *v,
                           struct ulid *ret);
/* Returns why no standby would take over automatically if the home were down now, in `mem`. Returns NULL if *ret
 * would take over. */
const char *copy_status_why_no_failover(const struct catalog *c, const struct turn *t,
                                        const struct volume *v, struct ulid *ret,
                                        struct arena *mem);
/* The same for a home that shuts down, which needs no synchronous standby, because it sends its last changes. */
const char *copy_status_why_no_handover(const struct catalog *c, const struct turn *t,
                                        const struct volume *v, struct ulid *ret,
                                        struct arena *mem);
/* Whether the first copy of the set is on its way, or the admission of a synchronous standby. False if a host that it
 * needs is down or reports an error. A copy after a failover does not count. */
bool copy_status_awaits_first(const struct catalog *c, const struct turn *t, const struct volume *v,
                              struct arena *mem);

/* Fills in the copy-related fields of `info`, in `mem`. `wanted` is the number of copies that the group's services
 * request. */
void copy_status_describe(struct volume_info *info, const struct catalog *c, const struct turn *t,
                          const struct volume *v, uint32_t wanted, struct arena *mem);
/* The same without `retained_on`, which takes a walk over the rows of all volumes. */
void copy_status_assess(struct volume_info *info, const struct catalog *c, const struct turn *t,
                        const struct volume *v, uint32_t wanted, struct arena *mem);

#endif
