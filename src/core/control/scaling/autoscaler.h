#ifndef KITH_CONTROL_AUTOSCALER_H
#define KITH_CONTROL_AUTOSCALER_H
/*
 * Autoscaling. Services with `scale:` get as many instances as their load needs (scale_policy.h), by the same command
 * as `kith scale`. Only the service's coordinator (placement/scheduler.h) decides. If it keeps a history, the forecast
 * for the next minutes counts too: the daemon computes it from service/NAME/demand and returns it as
 * service/NAME/expected.
 *
 * The resources of each instance also follow their usage, where `scale:` sets bounds for them (vertical_scale.h).
 *
 * The record of the last minutes is local: a host that takes over does not scale down for SCALE_DOWN_WINDOW. Only the
 * idle time is replicated (demand.h), so that an idle service stops even if hosts restart in the meantime.
 */
#include "core/control/scaling/demand.h"
#include "core/control/scaling/scale_policy.h"

#define AUTOSCALER_SERVICES_MAX 64u /* autoscaled services per coordinator */

struct alert_inputs;
struct control;

struct scaled_service {
    struct ulid service;
    struct scale_history history;
    struct scale_load load; /* the input of the last decision */
    struct scale_decision decision;
    struct instance_size needs; /* the largest needs of any instance; 0 if unknown */
    kith_time resized_us;       /* the last resize attempt */
    /* Visited by the current autoscaler_evaluate(), which drops all other entries. */
    bool visited;
};

struct autoscaler { /* valid when zeroed */
    struct demand demand;
    struct scaled_service *items; /* AUTOSCALER_SERVICES_MAX entries, allocated on first use */
    uint32_t count;
};

void autoscaler_deinit(struct autoscaler *s);

/* Makes the scaling decisions. Call once a second. `c` is only used to submit commands. */
void autoscaler_evaluate(struct autoscaler *scaling, struct control *c, const struct context *ctx,
                         const struct alert_inputs *inputs, struct turn *t);

/* Writes service/NAME/demand to `ret` for up to AUTOSCALER_SERVICES_MAX services with known load. Allocates names in
 * `mem`. Returns the count. */
uint32_t autoscaler_collect_metrics(const struct autoscaler *s, const struct context *c,
                                    kith_time now_us, struct metric_value *ret, struct arena *mem);

/* Returns the last decision about a service with its inputs, or NULL if this host has made none. */
const struct scaled_service *autoscaler_find(const struct autoscaler *s,
                                             const struct ulid *service);

/* Prints, for example, "each instance reserves 0.50 CPUs, and needs 0.20 CPUs based on the last 7 days". `s` may be
 * NULL. */
void autoscaler_print_size(struct buf *out, const struct scaled_service *s,
                           const struct service_spec *spec);

/* Prints, for example, "load for 2.3 instances now: 4 wanted", followed by any limit that applies. */
void autoscaler_print(struct buf *out, const struct scaled_service *s,
                      const struct scale_spec *spec);

#endif
