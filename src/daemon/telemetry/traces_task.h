#ifndef KITH_DAEMON_TRACES_TASK_H
#define KITH_DAEMON_TRACES_TASK_H
/*
 * Exports the spans of the mesh. A request is repeated until the receiver accepts or rejects it; meanwhile new spans
 * wait in the bounded queue of telemetry.h. A task that is to stop makes one short attempt with what it has left.
 */
#include "daemon/telemetry/task.h"

#define TRACES_TASK_BATCH_US (1 * KITH_SEC) /* the longest that a span waits for others */

void traces_task_run(struct telemetry_task *task);

#endif
