#ifndef KITH_CONTROL_REGROUP_H
#define KITH_CONTROL_REGROUP_H
/*
 * Moves instances that violate place.with or place.not_with (colocation.h), because the other service moved or the rule
 * is new. One host does this for the whole cluster, so that two services with anti-affinity do not both leave. It moves
 * as `kith move` does, one slot of a service at a time, and only if another host can run it: nothing is stopped for a
 * rule.
 *
 * It also frees a host for a service that runs nowhere because every host has a conflicting service: the conflicting
 * instances of the host with the fewest move to the other hosts.
 */
#include "core/control/placement/vacancy.h"

struct context;

#define REGROUP_INTERVAL (1 * KITH_SEC) /* minimum time between checks */

struct regroup {         /* valid when zeroed */
    uint64_t generation; /* the catalog's change counter at the last check */
    bool violated;       /* the last check found a violated rule, or a service that runs nowhere */
    kith_time next_check_us;
};

/* Whether the service may be moved automatically. Jobs and per-host, stateful and `partition: owner` services are
 * left to the operator. */
bool regroup_can_move(const struct service_spec *spec);
/* Checks the rules if a check is due, and starts moves. Returns the next deadline. */
kith_time regroup_reconcile(struct place *place, struct regroup *r, struct context *c,
                            struct turn *t);

#endif
