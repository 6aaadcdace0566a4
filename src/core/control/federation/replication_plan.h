#ifndef KITH_CONTROL_REPLICATION_PLAN_H
#define KITH_CONTROL_REPLICATION_PLAN_H
/*
 * Decides which streams and queues of the message bus are replicated to or from each remote cluster (replication.h),
 * according to exports, realms (failover groups), roles and data residency rules. When a cluster sends to a remote
 * queue, its own rules apply too, and may name the queue as QUEUE or QUEUE@CLUSTER.
 */
#include "core/control/federation/replication.h"
#include "core/wire/gen/parcel.h"

enum replication_verdict {
    REPLICATION_ALLOW,
    REPLICATION_DEFER, /* The clusters currently disagree about a realm; take no action. */
    REPLICATION_DENY,  /* Not exported, or withheld by a rule. */
};

/* Decides whether batches of the stream or queue `name` may cross, in either direction. `lane` is the kind of
 * replication. `home` means that this cluster owns the stream or queue. */
enum replication_verdict replication_plan_evaluate(const struct context *c, const struct turn *t,
                                                   const struct bridge *bridge,
                                                   enum replication_lane lane, struct bytes name,
                                                   bool home);

/* Whether any stream or queue is exported, or belongs to a realm. */
bool replication_plan_has_work(const struct turn *t);

/* Handles get_replication_plan: responds to the replication service with the list of what to replicate. */
void handle_get_replication_plan(struct replication *repl, const struct context *c, struct turn *t,
                                 const struct incoming *in);

#endif
