#ifndef KITH_SHELL_NEEDS_H
#define KITH_SHELL_NEEDS_H
/*
 * Estimates the resources that instances need from their usage in the last 7 days (metrics/forecast/capacity.h). It
 * reads the series instance/SERVICE/SLOT/cpu and .../memory. The CPU of periods in which the service was starting
 * on this host does not count.
 *
 * For services with vertical autoscaling (`scale: {cpu: ..., memory: ...}`) it runs once an hour, and reports
 * instance/SERVICE/SLOT/needs_cpu and needs_memory.
 */
#include "core/wire/wire_metric.h"
#include "lib/base/arena.h"
#include "metrics/forecast/capacity.h"
#include "metrics/store/history.h"

#define NEEDS_MAX 256u /* series in the hourly estimate */

/* Returns the estimate in the series' unit. Returns METRIC_NONE for any other kind of series, or with less than a
 * day of data. */
uint64_t needs_estimate(const struct history *h, const struct history_series *source,
                        uint64_t now_s);
/* Classifies the series' usage pattern over the last three weeks. */
enum capacity_kind needs_usage_pattern(const struct history *h, const struct history_series *source,
                                       uint64_t now_s);

struct needs_watch { /* valid and empty when zeroed */
    struct arena mem;
    struct metric_value *items;
    uint32_t count, patterns_n;
    uint64_t hour; /* of the cached estimates, in hours since 1970 */
};

void needs_watch_deinit(struct needs_watch *w);

/* Outputs one metric for each series that matches a pattern and has enough data. `ret` must hold NEEDS_MAX entries;
 * names are allocated in `mem`. Returns the number of metrics. */
uint32_t needs_watch_update(struct needs_watch *w, const struct history *h,
                            const struct bytes *patterns, uint32_t patterns_n, uint64_t now_s,
                            struct metric_value *ret, struct arena *mem);

#endif
