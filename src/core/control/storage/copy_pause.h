#ifndef KITH_CONTROL_COPY_PAUSE_H
#define KITH_CONTROL_COPY_PAUSE_H
/*
 * Pauses the writers of a copy set for a snapshot in a plain pool (workload/storage/pool_mirror.h).
 *
 * A task in the pool may answer that it needs a pause. It then stays TASK_RUNNING for its owner. Once no writer is
 * starting or stopping, its order is repeated with the instances to pause. Until the second answer it holds the host's
 * data lock, so nothing starts on the set, and the health checks of its instances are suspended.
 */
#include "core/control/storage/volume_work.h"

#define COPY_PAUSE_MAX_MS          10000 /* then the instances are continued, and the task fails */
#define COPY_PAUSE_INTERVAL        20 /* the next regular snapshot waits so many times the last pause */
#define COPY_PAUSE_INTERVAL_MOVING 4

/* Emits the effect for the task, and keeps it for a repetition. */
void copy_pause_run(struct volume_work *w, struct task *task, const struct effect_data_backup *e);
/* Before tasks_answered(). True: the answer asks for a pause, and is not the task's end. */
bool copy_pause_answered(struct tasks *tasks, const struct turn *t,
                         const struct event_data_moved *e);
/* After the owners of the tasks have asked for them, and before tasks_sweep(). */
void copy_pause_settle(struct volume_work *w, struct locals *locals);

#endif
