#ifndef KITH_SHELL_ANOMALY_WATCH_H
#define KITH_SHELL_ANOMALY_WATCH_H
/*
 * Anomaly detection (metrics/forecast/anomaly.h) for the series of the history that alert rules name. Each takes about
 * 4 KiB.
 *
 * The model of a series is built from its last four weeks on first use, also after a restart. That takes about 5 ms, so
 * only ANOMALY_WATCH_BUILD_MAX are built at a time. An alarm lasts for ANOMALY_WATCH_ALARM_S.
 */
#include "core/wire/wire_metric.h"
#include "lib/base/arena.h"
#include "metrics/store/history.h"

#define ANOMALY_WATCH_MAX       500u
#define ANOMALY_WATCH_BUILD_MAX 8u
#define ANOMALY_WATCH_ALARM_S   1800u /* seconds; merges alarms that are close together */

struct anomaly_watch {            /* valid and empty when zeroed */
    struct anomaly_series *items; /* sorted by name */
    uint32_t count;
};

void anomaly_watch_deinit(struct anomaly_watch *w);

/* Processes the values since the last call, and outputs one metric for each series that matches a pattern. The
 * metric is above 0, with a reason, during an anomaly. `ret` must hold ANOMALY_WATCH_MAX entries; strings are
 * allocated in `mem`. Returns the number of metrics. */
uint32_t anomaly_watch_update(struct anomaly_watch *w, const struct history *h,
                              const struct bytes *patterns, uint32_t patterns_n, uint64_t now_s,
                              struct metric_value *ret, struct arena *mem);

#endif
