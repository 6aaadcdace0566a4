#ifndef KITH_CONTROL_REALM_DATA_H
#define KITH_CONTROL_REALM_DATA_H
/* A gateway's view of a realm's volumes in both clusters: it exchanges manifests and reports (catalog/replicas.h),
 * and tells a takeover when it may take its next step (realms.h). */
#include "core/control/catalog/realm_rows.h"
#include "core/control/federation/bridge_rows.h"

/* Adds this cluster's manifest or report to the message, in `mem`. */
void realm_data_attach(struct bridge_realm *msg, const struct context *c, const struct turn *t,
                       const struct realm *realm, const struct bridge *to, struct arena *mem);
/* Stores those of the other cluster. */
void realm_data_receive(struct context *c, struct turn *t, const struct realm *realm,
                        const struct bridge_realm *msg, struct arena *mem);

/* In the active cluster: whether the standby has received every set since the handover was requested. With `final`,
 * whether it has the snapshots from after the writers stopped. */
bool realm_data_has_arrived(const struct context *c, const struct turn *t,
                            const struct realm *realm, bool final);
/* In the standby cluster: when the last replica was found sound for the requested takeover, or 0 while one has not
 * been. If none has to be verified, the time of the request. */
int64_t realm_data_verified_ms(const struct context *c, const struct realm *realm);
/* After a takeover: clears `awaits_volumes` in the row once the replicas have become volumes. */
void realm_data_finish_takeover(const struct context *c, struct realm *realm);

/* Fills in the fields about data, in `mem`. */
void realm_data_describe(struct realm_info *info, const struct context *c, const struct turn *t,
                         const struct realm *realm, struct arena *mem);

#endif
