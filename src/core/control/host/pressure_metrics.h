#ifndef KITH_CONTROL_PRESSURE_METRICS_H
#define KITH_CONTROL_PRESSURE_METRICS_H
/* Gives the alert rules this host's shortages of memory and disk space, each with the names of the largest users. */
#include "core/control/alerts/alert_inputs.h"
#include "core/control/host/local_instance.h"

/* Call before the rules are evaluated. */
void pressure_metrics_update(struct alert_inputs *inputs, const struct local_instances *locals,
                             const struct context *c, kith_time now_us);

#endif
