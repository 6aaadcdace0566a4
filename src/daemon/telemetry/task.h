#ifndef KITH_DAEMON_TELEMETRY_TASK_H
#define KITH_DAEMON_TELEMETRY_TASK_H
/*
 * What the thread of one sink sees of the exporter (telemetry.h).
 *
 * A task's settings never change. When the cluster's do, the task is asked to stop, and a new one starts after it has
 * returned. So a sink never has two threads. kithd waits for its tasks when it exits: a task must not block without
 * watching `stop_fd`.
 */
#include "core/wire/gen/telemetry.h"
#include "lib/base/buf.h"
#include "lib/base/time.h"

struct telemetry_task {
    enum telemetry_sink sink;
    const struct effect_telemetry
        *config;      /* the settings, the opened secrets and this host's names */
    const char *data; /* the daemon's data directory */
    int stop_fd;      /* becomes readable, and stays so, when the task is to return */
};

/* Waits so long (0: only looks; KITH_NEVER: without end). False: the task is to stop. */
bool telemetry_sleep(struct telemetry_task *task, kith_time us);

/* The receiver has accepted so many items: the sink is not failing. */
void telemetry_sent(struct telemetry_task *task, uint64_t items);
/* An attempt has failed: the sink is failing until the next telemetry_sent(). */
void telemetry_failed(struct telemetry_task *task, const char *why);
/* So many items will never be sent. `why` becomes the last error; NULL: that stays. */
void telemetry_dropped(struct telemetry_task *task, uint64_t items, const char *why);

/* For metrics and traces, which other threads supply. Waits for at most `us`, or less if enough input has gathered,
 * and moves all of it into *ret. Returns the number of spans or reports. */
uint64_t telemetry_take_input(struct telemetry_task *task, struct buf *ret, kith_time us);
/* Whether input waits. */
bool telemetry_has_input(struct telemetry_task *task);

#endif
