#ifndef KITH_CONTROL_ALERT_FACTS_H
#define KITH_CONTROL_ALERT_FACTS_H
/*
 * The inputs of alert rules: this host's metrics from its history, and the state of members and services. One host
 * evaluates that state for the cluster: a service's coordinator, or for members and everything else the coordinator of
 * the zero id (placement/place.h). The host of one bus server evaluates queues and streams (catalog/bus_series.h).
 */
#include "core/control/common/context.h"
#include "core/wire/wire_metric.h"

#define FACTS_FRESH (25 * KITH_SEC) /* figures that are older say nothing */

struct facts { /* a zeroed one is valid and empty */
    struct arena mem;
    struct metric_value *measured;
    uint32_t measured_n, room;
    kith_time at_us;      /* when they were; 0: never */
    bool mesh_out;        /* this host has services in the mesh, and nobody is reached by it */
    bool network_out;     /* private networks do not work on this host */
    uint32_t ports_taken; /* published ports that other programs have here */
    bool ingress_bad;     /* its certificates for the outside cannot be used */
};

void facts_deinit(struct facts *f);
/* In place of those of the step before; then more of the same step. */
void facts_begin(struct facts *f, const struct metric_value *figures, uint32_t n, kith_time now_us);
void facts_add(struct facts *f, const struct metric_value *figures, uint32_t n);

/* All that this host judges now, in mem. */
const struct metric_value *facts_now(const struct facts *f, const struct context *c,
                                     const struct turn *t, struct arena *mem, uint32_t *ret_n);

/* Whether the cluster has voters, and this host sees no majority of them. */
bool facts_is_minority(const struct catalog *c);

/* Whether this host judges such a series, of this node when it is its own (evaluator.h), and can do it now. */
bool facts_judges(const struct facts *f, const struct context *c, const struct turn *t,
                  struct bytes series, const struct ulid *node);

#endif
