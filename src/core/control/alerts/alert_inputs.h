#ifndef KITH_CONTROL_ALERT_INPUTS_H
#define KITH_CONTROL_ALERT_INPUTS_H
/*
 * Collects the metrics that alert rules are evaluated against: this host's own measurements, and metrics derived from
 * the state of members and services.
 *
 * Each cluster-wide series is evaluated by one host. A service's series belong to its coordinator, the host that is
 * elected by the service's id to schedule it (placement/scheduler.h). Queues and streams belong to the host of one
 * message bus server (services/bus_series.h). Members and everything else belong to the coordinator elected for the
 * all-zero id.
 */
#include "core/control/common/context.h"
#include "core/wire/wire_metric.h"

#define ALERT_INPUTS_MAX_AGE (25 * KITH_SEC) /* older metrics are ignored */

enum { SHORTAGE_MEMORY, SHORTAGE_DISK, SHORTAGE_EVICTION, SHORTAGE_VOLUME, SHORTAGE_KINDS };

struct alert_inputs { /* zero-initialize before use */
    struct arena mem;
    struct metric_value *samples;
    uint32_t samples_n, capacity;
    kith_time sampled_us; /* time of the measurement; 0 if there was none */
    bool mesh_down;       /* this host has services in the mesh, but the mesh does not work */
    bool disk_failed, data_hidden; /* storage/disk_watch.h */
    bool network_down;             /* private networks do not work on this host */
    bool ipv6_down;          /* its containers or published ports lack IPv6 because of a fault */
    uint32_t port_conflicts; /* number of published ports that other programs occupy on this host */
    bool ingress_cert_bad;   /* the ingress certificates cannot be used */
    struct buf shortages[SHORTAGE_KINDS]; /* the causes (host/pressure_metrics.h); empty: none */
    uint64_t volume_permille;             /* of its limit, for SHORTAGE_VOLUME */
};

void alert_inputs_deinit(struct alert_inputs *f);
/* alert_inputs_replace() replaces the previous measurement, and alert_inputs_add() extends it. Both copy the
 * metrics. */
void alert_inputs_replace(struct alert_inputs *f, const struct metric_value *metrics, uint32_t n,
                          kith_time now_us);
void alert_inputs_add(struct alert_inputs *f, const struct metric_value *metrics, uint32_t n);

/* Returns all metrics that this host currently evaluates, in `mem`. */
const struct metric_value *alert_inputs_collect(const struct alert_inputs *f,
                                                const struct context *c, const struct turn *t,
                                                struct arena *mem, uint32_t *ret_n);

/* Whether the cluster has voters, and this host sees no majority of them. */
bool alert_inputs_in_minority(const struct catalog *c);

/* Returns whether this host is responsible for the series and can evaluate it now. `node` is the owner of a per-host
 * series (evaluator.h). */
bool alert_inputs_can_evaluate(const struct alert_inputs *f, const struct context *c,
                               const struct turn *t, struct bytes series, const struct ulid *node);

#endif
