#ifndef KITH_SHELL_ANOMALY_WATCH_H
#define KITH_SHELL_ANOMALY_WATCH_H
/*
 * Anomaly detection (metrics/forecast/anomaly.h) for the series of the history that alert rules name. Each takes about
 * 4 KiB.
 *
 * The model of a series is built from its last four weeks on first use, also after a restart. That takes about 5 ms, so
 * only ANOMALY_WATCH_NEW are built at a time. An alarm lasts for ANOMALY_WATCH_LASTS.
 */
#include "core/wire/wire_metric.h"
#include "lib/base/arena.h"
#include "metrics/store/history.h"

#define ANOMALY_WATCH_MAX   500u
#define ANOMALY_WATCH_NEW   8u
#define ANOMALY_WATCH_LASTS 1800u /* seconds: several alarms close together are one */

struct anomaly_watch {        /* a zeroed one watches nothing */
    struct odd_series *items; /* by name */
    uint32_t count;
};

void anomaly_watch_deinit(struct anomaly_watch *w);

/* Looks at what has come since the last time, and adds a figure for each series that fits one of the patterns: above 0
 * while it is odd, with the reason. `ret` has room for ANOMALY_WATCH_MAX; texts are in mem. Returns how many. */
uint32_t anomaly_watch_look(struct anomaly_watch *w, const struct history *h,
                            const struct bytes *patterns, uint32_t patterns_n, uint64_t now_s,
                            struct metric_value *ret, struct arena *mem);

#endif
