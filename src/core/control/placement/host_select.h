#ifndef KITH_CONTROL_HOST_SELECT_H
#define KITH_CONTROL_HOST_SELECT_H
/*
 * Selects the host for a slot (replica position) that needs an instance, like the filter and score steps of
 * kube-scheduler. It picks the best-ranked host (ranking.h) that no rule excludes. The same rules make placement
 * decisions (scheduler.h), explain why a host does not have a slot, and predict the effect of losing hosts (what_if.h).
 */
#include "core/control/placement/ranking.h"
#include "core/control/placement/slot_eval.h"

struct context;

/* HOST_ELIGIBLE, or the reason why a host is excluded. */
enum host_eligibility {
    HOST_ELIGIBLE,
    EXCLUDED_OTHERS_SLOT, /* a per-host slot that belongs to another host */
    EXCLUDED_LEAVING,     /* the host is leaving, but counts as alive until it exits */
    EXCLUDED_DRAINED,
    EXCLUDED_DATA_ELSEWHERE, /* the slot is bound to the host that has its data */
    EXCLUDED_TAGS,           /* lacks a required tag */
    EXCLUDED_AFFINITY,       /* violates an affinity rule; see ranked_host.conflict */
    EXCLUDED_NO_CAPACITY,    /* too few free resources */
    EXCLUDED_ONE_PER_HOST,   /* allows one instance per host, and already has one */
    EXCLUDED_ALREADY_RUNNING,
    EXCLUDED_STALLED, /* the disk is stalled, and a start must be persisted first */
    EXCLUDED_BACKOFF, /* recently refused the slot or failed to run it */
};

/* Whether a host can run only one instance of the service, because of place.apart or a fixed host port. */
bool spec_is_one_per_host(const struct service_spec *spec);
/* Evaluates one host. `data_host` is the host that the slot's data binds it to, or NULL. */
enum host_eligibility host_select_evaluate(struct scheduler *scheduler, const struct context *c,
                                           const struct turn *t, const struct slot_eval *v,
                                           const struct ranked_host *h,
                                           const struct ulid *data_host);
/* Returns the best eligible host, or NULL. *ret_fitting counts the eligible hosts that were examined. */
const struct ranked_host *host_select_best(struct scheduler *scheduler, const struct context *c,
                                           const struct turn *t, const struct slot_eval *v,
                                           const struct ranking *ranking, uint32_t *ret_fitting);
/* Whether the slot's current instance keeps running until its replacement is healthy. */
bool slot_is_start_first(const struct catalog *c, const struct slot_eval *v);

#endif
