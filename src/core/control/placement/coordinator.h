#ifndef KITH_CONTROL_COORDINATOR_H
#define KITH_CONTROL_COORDINATOR_H
/*
 * The coordinator of a service, which places its instances: the first live host by rendezvous hashing (ranking.h). When
 * it is lost, the next one takes over without any message.
 *
 * A host that knows it is considered dead decides nothing while others are alive, and follows their decisions. Hosts
 * may disagree for a while about who is alive, and so about the coordinator.
 */
#include "core/control/catalog/catalog.h"

/* Finds the service's coordinator. Returns false if no host is eligible. */
bool coordinator_find(const struct catalog *c, const struct ulid *service, struct ulid *ret);
/* Finds the host that would be coordinator if the `lost` hosts failed. */
bool coordinator_find_next(const struct catalog *c, const struct ulid *service,
                           const struct ulid *lost, uint32_t lost_n, struct ulid *ret);
/* Like coordinator_find(), but considers only voters (catalog/voters.h). */
bool coordinator_find_voter(const struct catalog *c, const struct ulid *service, struct ulid *ret);
/* Whether this host is the coordinator. Faster than coordinator_find(), because it stops at the first member that
 * outranks this host. */
bool coordinator_is_self(const struct catalog *c, const struct ulid *service);

#endif
