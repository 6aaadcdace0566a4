#ifndef KITH_CONTROL_WHAT_IF_APPLY_H
#define KITH_CONTROL_WHAT_IF_APPLY_H
/*
 * Where the instances of services would go if their specifications were applied now, by the rules that would decide
 * then (choice.h, displace.h). Slots that have a host keep it, as when it is done, unless a neighbour rules it out
 * (regroup.h). One service after the other, in the order given or that of affinity_rank(): coordinators would decide at
 * the same time, and try again where that goes wrong.
 */
#include "control/placement/choice.h"

enum what_if_place {
    WHAT_IF_STAYS,     /* where it is; against a rule, if `why` says so */
    WHAT_IF_STARTS,    /* on `host` */
    WHAT_IF_DISPLACES, /* likewise, in place of others with a lower priority */
    WHAT_IF_NOWHERE,   /* for want of a host; `why` says which */
};

/* Called for each slot, which is a number or a host. */
typedef void what_if_say(void *arg, struct bytes service, const struct slot *slot,
                         enum what_if_place place, const struct ulid *host, struct bytes why);

/* They are fit to be applied. */
void what_if_applied(struct place *place, struct context *c, const struct turn *t,
                     const struct service_spec *specs, uint32_t n, what_if_say *say, void *arg);

#endif
