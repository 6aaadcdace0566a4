#ifndef KITH_CONTROL_WHAT_IF_APPLY_H
#define KITH_CONTROL_WHAT_IF_APPLY_H
/*
 * Predicts where the instances of services would be placed if their specifications were applied now, by the real
 * placement rules (host_select.h, preempt.h). As in a real apply, a slot that has a host keeps it, unless another
 * service there rules it out (descheduler.h). Services are placed one at a time, in the given order or that of
 * affinity_rank(). Real coordinators would decide concurrently, and retry after a conflict.
 */
#include "core/control/placement/host_select.h"

enum what_if_placement {
    WHAT_IF_STAYS,    /* keeps its host; `why` names a violated rule, if any */
    WHAT_IF_STARTS,   /* starts on `host` */
    WHAT_IF_PREEMPTS, /* starts on `host` by preempting other instances */
    WHAT_IF_NOWHERE,  /* no host is eligible; `why` has the reason */
};

/* Called for each slot, numbered or per-host. `why` is valid only during the call. */
typedef void what_if_report_fn(void *arg, struct bytes service, const struct slot *slot,
                               enum what_if_placement place, const struct ulid *host,
                               struct bytes why);

/* The specifications must have been validated. */
void what_if_simulate_apply(struct scheduler *scheduler, struct context *c, const struct turn *t,
                            const struct service_spec *specs, uint32_t n, what_if_report_fn *report,
                            void *arg);

#endif
