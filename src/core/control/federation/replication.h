#ifndef KITH_CONTROL_REPLICATION_H
#define KITH_CONTROL_REPLICATION_H
/*
 * Replicates streams and queues of the message bus across bridges. In each cluster the service BUS_BRIDGE reads and
 * stores the messages (addons/bus/replicator/replicator.h). The daemons carry its batches over the bridge's existing
 * connections:
 *
 *   service -> daemon of its host -> gateway -> gateway of the other cluster -> daemon -> service
 *
 * The daemons neither store nor retry: a batch that cannot be forwarded is dropped, and the service sends it again.
 * Each of these hosts checks whether the batch may cross (replication_plan.h). A gateway itself rejects a request for
 * something that is not exported, so copies are withdrawn even while the message bus of their source is down.
 *
 * In a batch, `home` is the cluster that owns the stream or
 * queue.
 */
#include "core/control/federation/bridge_links.h"

/* Batches are delivered to the service for this long after it requested its plan (the list of what to replicate).
 * After an undeliverable batch from a stream's owner, the service counts as needed for equally long. */
#define REPLICATION_LEASE (10 * KITH_SEC)

struct bridges;
struct context;

struct replication {           /* A zeroed struct is valid. */
    uint64_t service_route;    /* to the service, if it runs on this host */
    kith_time route_expiry_us; /* Expiry of `service_route`. */
    /* Set when another cluster offers data and no service receives it. */
    kith_time offered_until_us;
};

/* Handles local_bridge_batch, from the service. */
void replication_send_batch(struct bridges *b, const struct context *c, struct turn *t,
                            const struct incoming *in);
/* Handles relay_bridge_batch, from another member. */
void replication_on_relayed(struct bridges *b, const struct context *c, struct turn *t,
                            struct bytes payload);
/* Handles bridge_batch, from the other side. */
void replication_on_batch(struct bridges *b, const struct context *c, struct turn *t,
                          const struct bridge_link *from, struct bytes payload);

/* Whether this member should apply the service BUS_BRIDGE, because it is missing and there is data to replicate. */
bool replication_needs_service(const struct replication *repl, const struct context *c,
                               const struct turn *t);

#endif
