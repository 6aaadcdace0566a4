#ifndef KITH_CONTROL_REPLICATION_H
#define KITH_CONTROL_REPLICATION_H
/*
 * Replicates streams and queues of the message bus across bridges. In each cluster the service BUS_BRIDGE reads and
 * stores the messages (addons/bus/replicator/replicator.h). The daemons carry its batches (parcels) over the bridge's
 * existing connections:
 *
 *   service -> daemon of its host -> gateway -> gateway of the other cluster -> daemon -> service
 *
 * The daemons neither store nor retry: a parcel that cannot be forwarded is dropped, and the service sends it again.
 * Each of these hosts checks whether the parcel may cross (replication_plan.h). A gateway itself rejects a request for
 * something that is not exported, so copies are withdrawn even while the message bus of their source is down.
 */
#include "core/control/federation/bridge_links.h"

/* Parcels go to a service for so long after it asked for its plan; and one is wanted so long after an offer. */
#define REPLICATION_LEASE (10 * KITH_SEC)

struct bridges;
struct context;

struct replication {    /* a zeroed one is valid */
    uint64_t route;     /* to the service, if it runs on this host */
    kith_time until_us; /* of that */
    kith_time
        offered_until_us; /* another cluster has something for this one, and no service took it */
};

/* Message carry_parcel, of the service. */
void replication_carry(struct bridges *b, const struct context *c, struct turn *t,
                       const struct incoming *in);
/* Message pass_parcel, of another member. */
void replication_passed(struct bridges *b, const struct context *c, struct turn *t,
                        struct bytes payload);
/* Message bridge_parcel, of the other side. */
void replication_heard(struct bridges *b, const struct context *c, struct turn *t,
                       const struct bridge_link *from, struct bytes payload);

/* Something is to cross, there is no service for it, and this member is the one to apply it. */
bool replication_lack_service(const struct replication *p, const struct context *c,
                              const struct turn *t);

#endif
