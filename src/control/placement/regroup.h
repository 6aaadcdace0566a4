#ifndef KITH_CONTROL_REGROUP_H
#define KITH_CONTROL_REGROUP_H
/*
 * Moves what runs against place.with or place.not_with (colocation.h): the service that it is to be with went to
 * another host, or the rule is new. One member does that for the whole cluster, so that two who shun each other do not
 * both leave. It is a move as `kith move` makes, one slot of a service at a time, and only where another host takes it:
 * nothing is stopped for a rule.
 *
 * It also makes way for a service that runs nowhere because each host has one that it must not meet: those of the host
 * with the fewest move together on the others.
 */
#include "control/placement/vacancy.h"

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
