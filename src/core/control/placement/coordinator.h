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

/* Who decides for a service: false: nobody is alive. */
bool place_coordinator(const struct catalog *c, const struct ulid *service, struct ulid *ret);
/* Who would if these hosts were lost. */
bool place_next_coordinator(const struct catalog *c, const struct ulid *service,
                            const struct ulid *lost, uint32_t lost_n, struct ulid *ret);
/* The same among those who have a vote (catalog/voters.h). */
bool place_voter(const struct catalog *c, const struct ulid *service, struct ulid *ret);
/* Whether it is this peer. Most find one that is before them after a few: not all members are looked at. */
bool place_coordinates(const struct catalog *c, const struct ulid *service);

#endif
