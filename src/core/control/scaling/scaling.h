#ifndef KITH_CONTROL_SCALING_H
#define KITH_CONTROL_SCALING_H
/*
 * Autoscaling. Services with `scale:` get as many instances as their load needs (scale_policy.h), by the same command
 * as `kith scale`. Only the service's coordinator (placement/place.h) decides. If it keeps a history, the forecast for
 * the next minutes counts too: the daemon computes it from service/NAME/demand and returns it as service/NAME/expected.
 *
 * The resources of each instance also follow their usage, where `scale:` sets bounds for them (resizing.h).
 *
 * The record of the last minutes is local: a host that takes over does not scale down for SCALE_CALM. Only the idle
 * time is replicated (demand.h), so that an idle service stops even if hosts restart in the meantime.
 */
#include "core/control/scaling/demand.h"
#include "core/control/scaling/scale_policy.h"

#define SCALING_MAX 64u /* services, of those that a host decides for */

struct control;

struct scaled {
    struct ulid service;
    struct scale_past past;
    struct scale_load load; /* that it was decided by last */
    struct scale_decision decided;
    struct instance_size needs; /* the most that one of its instances does; 0: not known */
    kith_time sized_us;         /* when its instances were to be given more or less last */
    bool seen;
};

struct scaling { /* a zeroed one is valid and empty */
    struct demand demand;
    struct scaled *items; /* SCALING_MAX; NULL while there is none */
    uint32_t count;
};

void scaling_deinit(struct scaling *s);

/* Once a second. */
void scaling_look(struct control *c, struct turn *t);

/* What all that is known of services have to do, for the history: up to SCALING_MAX into `ret`; names in mem. */
uint32_t scaling_metrics(const struct scaling *s, const struct context *c, kith_time now_us,
                         struct metric_value *ret, struct arena *mem);

/* The last decision about a service and what it was made by. NULL: this host decides nothing about it. */
const struct scaled *scaling_of(const struct scaling *s, const struct ulid *service);

/* "an instance is given 0.50 processors and 256 MiB, and needs 0.20 and 130 MiB"; `s`: NULL if nothing is known. */
void scaling_print_size(struct buf *out, const struct scaled *s, const struct service_spec *spec);

/* "work for 2.3 instances, at most 3.1 expected: 5 wanted", with what stands in the way of it. */
void scaling_print(struct buf *out, const struct scaled *s, const struct scale_spec *spec);

#endif
