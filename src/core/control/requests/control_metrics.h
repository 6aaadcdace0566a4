#ifndef KITH_CONTROL_CONTROL_METRICS_H
#define KITH_CONTROL_CONTROL_METRICS_H
/*
 * The metrics that control supplies to this host's history (docs/guides/operate/monitoring.md), and the requests that
 * read the history. The daemon owns the history: at the end of each of its intervals it requests the metrics by
 * EVENT_MEASURE, and adds those that only it can measure.
 */
#include "core/control/host/local.h"
#include "core/control/requests/app_metrics.h"
#include "core/control/requests/mesh_report.h"
#include "core/control/requests/reads.h"

/* Services that run here come first, then others up to so many: each takes two series of the file's 500. */
#define CONTROL_METRICS_SERVICES_MAX 100u

struct control_metrics {    /* a zeroed one is valid */
    bool kept;              /* this host keeps a history */
    uint64_t commands_told; /* to it */
    struct app_metrics apps;
};

struct alerts;
struct scaling;

/* What is of this host alone is judged by alert rules, too. */
void control_metrics_measure(struct control_metrics *f, struct mesh_told *mesh, struct context *c,
                             const struct locals *locals, struct alerts *alerts,
                             struct scaling *scaling, struct turn *t);

/* get_history of somebody who may. `forwarded`: as a part of forward. */
void control_metrics_get(const struct control_metrics *f, struct reads *r, struct context *c,
                         struct turn *t, const struct incoming *in, bool forwarded);
void control_metrics_read(struct reads *r, struct turn *t, const struct event_history_read *e);

#endif
