#ifndef KITH_CONTROL_WHAT_IF_APPLY_H
#define KITH_CONTROL_WHAT_IF_APPLY_H
/*
 * Predicts where the instances of services would be placed if their specifications were applied now, by the real
 * placement rules (choice.h, preempt.h). As in a real apply, a slot that has a host keeps it, unless another service
 * there rules it out (regroup.h). Services are placed one at a time, in the given order or that of affinity_rank().
 * Real coordinators would decide concurrently, and retry after a conflict.
 */
#include "core/control/placement/choice.h"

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
