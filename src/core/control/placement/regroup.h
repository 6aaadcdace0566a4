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

#define REGROUP_LOOK (1 * KITH_SEC) /* at most so often */

struct regroup {    /* a zeroed one is valid */
    uint64_t given; /* of the catalog, when it was last looked at */
    bool broken;    /* some rule was, then, or a service ran nowhere */
    kith_time look_us;
};

/* Not what has data that count or an owner, and no run of a job: a person decides about those. */
bool regroup_moves(const struct service_spec *spec);
/* Returns when to come again. */
kith_time regroup_settle(struct place *place, struct regroup *r, struct context *c, struct turn *t);

#endif
