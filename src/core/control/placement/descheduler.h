#ifndef KITH_CONTROL_DESCHEDULER_H
#define KITH_CONTROL_DESCHEDULER_H
/*
 * Like the Kubernetes descheduler, moves running instances that violate an affinity rule (place.with or place.not_with,
 * see colocation.h), because the other service moved or the rule is new. One host does this for the whole cluster, so
 * that two services with anti-affinity do not both leave. Moves work like `kith instance move`, one slot (replica) of a
 * service at a time, and only if another host can run the slot: nothing is stopped for a rule.
 *
 * If a service runs nowhere because every host has a conflicting service, the descheduler frees the host with the
 * fewest conflicting instances by moving them away.
 */
#include "core/control/placement/slot_eval.h"

struct context;

#define DESCHEDULER_INTERVAL (1 * KITH_SEC) /* minimum time between checks */

struct descheduler {     /* valid when zeroed */
    uint64_t generation; /* the catalog's change counter at the last check */
    bool has_violation;  /* the last check found a violated rule, or a service that runs nowhere */
    kith_time next_check_us;
};

/* Whether the service may be moved automatically. Jobs and per-host, stateful and `partition: owner` services are
 * left to the operator. */
bool descheduler_can_move(const struct service_spec *spec);
/* Checks the rules if a check is due, and starts moves. Returns the next deadline. */
kith_time descheduler_reconcile(struct scheduler *scheduler, struct descheduler *d,
                                struct context *c, struct turn *t);

#endif
