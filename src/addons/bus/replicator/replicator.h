#ifndef KITH_BUS_REPLICATOR_H
#define KITH_BUS_REPLICATOR_H
/*
 * The state machine of the service kith-bridge. It replicates messages between this cluster's bus and those of other
 * clusters, in batches that the daemons carry and may drop, duplicate or reorder
 * (core/control/federation/replication.h). It does not use NATS leaf nodes: with 2.9, a queue that is fed over one
 * loses messages when it is full, and a live link keeps revoked permissions.
 *
 * In the wire types, `home` is the cluster that owns the stream.
 *
 * The machine decides what is sent, stored, acknowledged, removed and retried. Its events are a plan, a batch and the
 * deadline. It reaches the clock, the daemon and the bus only through struct replicator_io, and waits for each result,
 * so the same events and results produce the same calls. daemon/ is the driver for NATS.
 *
 * A lane is one stream or queue, one bridge and one direction. The protocol is stop-and-wait: the sender sends the next
 * batch when the receipt arrives. Without a receipt, it queries the receiver's position until it gets a response. Only
 * the receiver stores that position, on disk, so either side may crash at any moment:
 *
 *   stream    NAME -> NAME@HOME, a copy. Each message carries its position in the original, and is stored only if the
 *             copy still ends where it was last seen to end. So all messages arrive once, and in order
 *   queue     NAME@HOME -> NAME. Messages stay in the source until they are in the target. A checkpoint lists which
 *             arrived; ids cover the moment between storing them and writing the checkpoint
 *   standby   NAME -> NAME@HOME_standby, a copy from which the messages that workers have completed are removed
 *   handover  NAME, closed -> NAME in the cluster that has taken over. If the source is silent, the copy replaces it,
 *             under the same checkpoint, so what the source sends later is not delivered again
 */
#include "addons/bus/replicator/replicator_io.h"

/* A bridge is the link to another cluster. The plan is the daemon's list of the lanes that should exist. A realm is
 * a set of services, keys and queues that is active in one cluster and on standby in another. */
struct replicator;

/* `io` is copied. Batches are numbered from `last_number` + 1. It must be at least the last number of any earlier
 * run, whose receipts may still arrive. */
struct replicator *replicator_new(const struct replicator_io *io, uint64_t last_number);
void replicator_free(struct replicator *r);

/* Does all work that is due. Returns the deadline for the next call. Also call it after each plan or batch. */
kith_time replicator_run(struct replicator *r);

/* Handle the daemon's messages, which are copied before the first call of `io`. A batch that is invalid, or belongs
 * to no lane, is ignored. */
void replicator_on_plan(struct replicator *r, const struct replication_plan *plan);
void replicator_on_batch(struct replicator *r, const struct local_bridge_batch *carried);

/* True once for every 20 s with nothing to replicate or to clean up: the service should remove itself. */
bool replicator_poll_idle(struct replicator *r);
/* Whether more than ten requests for a plan in a row had no response. The daemon has probably restarted. */
bool replicator_is_orphaned(const struct replicator *r);

#endif
