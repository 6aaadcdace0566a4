#ifndef KITH_CONTROL_CHOICE_H
#define KITH_CONTROL_CHOICE_H
/*
 * Selects the host for a slot (replica position) that needs an instance, like the filter and score steps of
 * kube-scheduler. It picks the best-ranked host (rank.h) that no rule excludes. The same rules make placement decisions
 * (scheduler.h), explain why a host does not have a slot, and predict the effect of losing hosts (what_if.h).
 */
#include "core/control/placement/rank.h"
#include "core/control/placement/vacancy.h"

struct context;

/* CHOICE_FITS, or the reason why a host is excluded. */
enum choice {
    CHOICE_FITS,
    CHOICE_OTHERS_SLOT, /* a per-host slot that belongs to another host */
    CHOICE_LEAVING,     /* this host is leaving, but counts itself as alive until it exits */
    CHOICE_DRAINED,
    CHOICE_DATA,         /* the slot is bound to the host that has its data */
    CHOICE_TAGS,         /* lacks a required tag */
    CHOICE_AFFINITY,     /* violates an affinity rule; see tally_host.conflict */
    CHOICE_NO_CAPACITY,  /* too few free resources */
    CHOICE_ONE_PER_HOST, /* allows one instance per host, and already has one */
    CHOICE_ALREADY_RUNNING,
    CHOICE_STALLED, /* the disk is stalled, and a start must be persisted first */
    CHOICE_AVOIDED, /* recently refused the slot or failed to run it */
};

/* Whether a host can run only one instance of the service, because of place.apart or a fixed host port. */
bool choice_is_one_per_host(const struct service_spec *spec);
/* Evaluates one host. `data_host` is the host that the slot's data binds it to, or NULL. */
enum choice choice_evaluate(struct place *place, const struct context *c, const struct turn *t,
                            const struct vacancy *v, const struct tally_host *h,
                            const struct ulid *holder);
/* Returns the best eligible host, or NULL. *ret_fitting counts the eligible hosts that were examined. */
const struct tally_host *choice_find_best(struct place *place, const struct context *c,
                                          const struct turn *t, const struct vacancy *v,
                                          const struct tally *tally, uint32_t *ret_fitting);
/* Whether the slot's current instance keeps running until its replacement is healthy. */
bool choice_is_start_first(const struct catalog *c, const struct vacancy *v);

#endif
