#ifndef KITH_DAEMON_OTLP_TASKS_H
#define KITH_DAEMON_OTLP_TASKS_H
/* The tasks (task.h) that export metrics and traces to an OTLP receiver. */
#include "daemon/telemetry/task.h"

/* ---- metrics ---- */

/*
 * Pushes the reports of EFFECT_PUSH_METRICS. A request is retried until a newer report is queued; then its points count
 * as dropped. Counters are cumulative, so the receiver has a gap, but no wrong total.
 */

void metrics_task_run(struct telemetry_task *task);

/* ---- traces ---- */

/*
 * Exports the spans of the mesh. A request is retried until the receiver accepts or rejects it; meanwhile new spans
 * wait in the bounded queue of telemetry.h. A stopping task makes one short attempt to send its remaining spans.
 */

#define TRACES_TASK_BATCH_US (1 * KITH_SEC) /* the longest that a span waits for its batch */

void traces_task_run(struct telemetry_task *task);

#endif
