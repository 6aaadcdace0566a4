#ifndef KITH_SHELL_RECORDER_H
#define KITH_SHELL_RECORDER_H
/*
 * The actor for this host's metrics history. It adds the measurements every RECORDER_STEP_S of the wall clock, and
 * answers queries.
 *
 * Takes jobs (actor_message.h): EFFECT_METRICS, EFFECT_READ_HISTORY. Sends reports: EVENT_MEASURE at the end of a step,
 * to which EFFECT_METRICS is the response, and EVENT_HISTORY_READ. The actor's own measurements are sent with the next
 * EVENT_MEASURE, for alerts.
 */
#include "daemon/metrics/history_file.h"
#include "lib/base/ulid.h"
#include <czmq.h>

#define RECORDER_STEP_S 10

struct recorder_config { /* must outlive the actor */
    struct history_file *file;
    const char *data; /* directory whose file system is measured */
    struct ulid node;
    const char *name;
    /* returns the lookups served since startup, over all threads */
    uint64_t (*count_lookups)(void *arg);
    void *arg;
    /* Returns the wall-clock expiry; 0 without a certificate. */
    int64_t (*cert_expiry_s)(void);
};

zactor_t *recorder_new(const struct recorder_config *config);

#endif
