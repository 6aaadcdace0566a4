#ifndef KITH_DAEMON_TELEMETRY_TASK_H
#define KITH_DAEMON_TELEMETRY_TASK_H
/*
 * The interface between the exporter (telemetry.h) and a task, the thread of one sink.
 *
 * A task's settings never change. When the cluster's settings change, the task is asked to stop, and a new one starts
 * after it has returned. So a sink never has two threads. kithd waits for its tasks when it exits: a task must not
 * block without watching `stop_fd`.
 */
#include "core/wire/gen/telemetry.h"
#include "lib/base/buf.h"
#include "lib/base/time.h"

struct telemetry_task {
    enum telemetry_sink sink;
    /* The settings, the decrypted secrets and this host's names. */
    const struct effect_telemetry *config;
    const char *data; /* the daemon's data directory */
    int stop_fd;      /* becomes permanently readable when the task must stop */
};

/* Sleeps for `us` (0: only polls; KITH_NEVER: indefinitely). Returns false as soon as the task must stop. */
bool telemetry_sleep(struct telemetry_task *task, kith_time us);

/* Counts items that the receiver has accepted, and marks the sink as healthy. */
void telemetry_on_sent(struct telemetry_task *task, uint64_t items);
/* Records a failed attempt. The sink counts as failing until the next telemetry_on_sent(). */
void telemetry_on_failure(struct telemetry_task *task, const char *why);
/* Counts items that will never be sent. `why`, unless NULL, becomes the last error. */
void telemetry_on_dropped(struct telemetry_task *task, uint64_t items, const char *why);

/* For metrics and traces, which other threads supply. Waits for at most `us`, or less if enough input has gathered,
 * and moves all of it into *ret. Returns the number of spans or reports. */
uint64_t telemetry_take_input(struct telemetry_task *task, struct buf *ret, kith_time us);
/* True if input is queued. */
bool telemetry_has_input(struct telemetry_task *task);

#endif
