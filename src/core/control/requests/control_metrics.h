#ifndef KITH_CONTROL_CONTROL_METRICS_H
#define KITH_CONTROL_CONTROL_METRICS_H
/*
 * Collects the metrics of instances and services for this host's history, its local time series store
 * (docs/guides/operate/monitoring.md), and handles the requests that read the history. The daemon owns the store: after
 * each sampling interval it requests these metrics by EVENT_MEASURE, and adds its own measurements.
 */
#include "core/control/host/local_instance.h"
#include "core/control/requests/app_metrics.h"
#include "core/control/requests/host_query.h"
#include "core/control/requests/mesh_report.h"

/* Limits the services in the history, since each uses at least two of the file's 500 series. Services that run on
 * this host have priority. */
#define CONTROL_METRICS_SERVICES_MAX 100u

struct control_metrics {        /* valid when zeroed */
    bool enabled;               /* this host keeps a history */
    uint64_t commands_reported; /* the command count at the previous sample */
    struct app_metrics apps;
};

struct alerts;
struct autoscaler;

/* Emits EFFECT_METRICS. The host-local metrics also feed the alert rules and autoscaling. */
void control_metrics_measure(struct control_metrics *cm, struct mesh_report *mesh,
                             struct context *c, const struct local_instances *locals,
                             struct alerts *alerts, struct autoscaler *scaling, struct turn *t);

/* Handles an authorized get_history. `forwarded` is set if it arrived inside a `forward` message. */
void control_metrics_get(const struct control_metrics *cm, struct host_queries *r,
                         struct context *c, struct turn *t, const struct incoming *in,
                         bool forwarded);
/* Responds to the get_history request that waited for this read. */
void control_metrics_on_read(struct host_queries *r, struct turn *t,
                             const struct event_history_read *e);

#endif
