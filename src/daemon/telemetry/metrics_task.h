#ifndef KITH_DAEMON_METRICS_TASK_H
#define KITH_DAEMON_METRICS_TASK_H
/*
 * Pushes the reports of EFFECT_PUSH_METRICS. A request is repeated until a newer report waits; then its points count as
 * dropped. Counters are cumulative, so the receiver has a gap, but no wrong total.
 */
#include "daemon/telemetry/task.h"

void metrics_task_run(struct telemetry_task *task);

#endif
