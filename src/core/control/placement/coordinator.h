#ifndef KITH_CONTROL_COORDINATOR_H
#define KITH_CONTROL_COORDINATOR_H
/*
 * The coordinator of a service, which places its instances: the first live host by rendezvous hashing (rank.h). When it
 * is lost, the next one takes over without any message.
 *
 * A host that knows it is considered dead decides nothing while others are alive, and follows their decisions. Hosts
 * may disagree for a while about who is alive, and so about the coordinator.
 */
#include "core/control/catalog/catalog.h"

/* Finds the service's coordinator. Returns false if no host is eligible. */
bool place_coordinator(const struct catalog *c, const struct ulid *service, struct ulid *ret);
/* Finds the host that would be coordinator if the `lost` hosts failed. */
bool place_next_coordinator(const struct catalog *c, const struct ulid *service,
                            const struct ulid *lost, uint32_t lost_n, struct ulid *ret);
/* Like place_coordinator(), but considers only voters (catalog/voters.h). */
bool place_voter(const struct catalog *c, const struct ulid *service, struct ulid *ret);
/* Whether this host is the coordinator. Faster than place_coordinator(), because it stops at the first member that
 * outranks this host. */
bool place_coordinates(const struct catalog *c, const struct ulid *service);

#endif
