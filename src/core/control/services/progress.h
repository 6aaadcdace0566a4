#ifndef KITH_CONTROL_PROGRESS_H
#define KITH_CONTROL_PROGRESS_H
/*
 * Rollout status, like that of a Kubernetes Deployment: how far the instances of a service have converged on its
 * desired state. That state is the specification, the last restart command, and the current endpoints and addresses.
 * The status is derived from the replicated rows, so every host gets the same result.
 *
 * A slot is the position of one replica. It is healthy when a healthy instance serves it. Without a health check, the
 * instance must have been up for min_up_us().
 */
#include "core/control/catalog/service_status.h"

#define MIN_UP_DEFAULT (5 * KITH_SEC)

struct progress {
    uint32_t desired_count;
    uint32_t healthy_count;
    uint32_t updated_count; /* healthy slots that run the desired state */
    uint32_t lost_count;    /* slots without a live host */
    /* Each is the first such instance on a live host, in slot order, or NULL. */
    const struct instance *next_to_update; /* healthy but outdated */
    const struct instance *unhealthy;      /* placed but unhealthy */
    /* Unhealthy, on the current version, and not waiting for dependencies. */
    const struct instance *unhealthy_new;
};

void progress_compute(const struct catalog *c, const struct service *s, struct progress *ret);
/* Counts only the healthy slots. Cheaper than progress_compute(). */
uint32_t progress_count_healthy(const struct catalog *c, const struct service *s);
/* progress_rank() returns an instance's position among the healthy but outdated instances: 0 for `next_to_update`. */
#define PROGRESS_NO_RANK (UINT32_MAX / 2) /* the instance is not among them */
uint32_t progress_rank(const struct catalog *c, const struct service *s,
                       const struct ulid *instance);
/* Whether the service has several slots, and only `next_to_update` is healthy. */
static inline bool progress_is_last_healthy(const struct progress *p)
{
    return p->desired_count > 1 && p->healthy_count == 1 && p->next_to_update;
}

/* Whether the service has converged on its desired state, with no surplus instances. A migration must have
 * completed. */
bool progress_has_converged(const struct catalog *c, const struct service *s,
                            const struct progress *p);

kith_time min_up_us(const struct service_spec *spec);

#endif
