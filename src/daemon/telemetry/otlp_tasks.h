#ifndef KITH_DAEMON_OTLP_TASKS_H
#define KITH_DAEMON_OTLP_TASKS_H
/* The tasks (task.h) that export metrics and traces to an OTLP receiver. */
#include "daemon/telemetry/task.h"

/* ---- metrics ---- */

/*
 * Pushes the reports of EFFECT_PUSH_METRICS. A request is repeated until a newer report waits; then its points count as
 * dropped. Counters are cumulative, so the receiver has a gap, but no wrong total.
 */

void metrics_task_run(struct telemetry_task *task);

/* ---- traces ---- */

/*
 * Exports the spans of the mesh. A request is repeated until the receiver accepts or rejects it; meanwhile new spans
 * wait in the bounded queue of telemetry.h. A task that is to stop makes one short attempt with what it has left.
 */

#define TRACES_TASK_BATCH_US (1 * KITH_SEC) /* the longest that a span waits for others */

void traces_task_run(struct telemetry_task *task);

#endif
