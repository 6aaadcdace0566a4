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

#define NEEDS_MAX 256u /* series that are looked at by the hour */

/* METRIC_NONE: it is no such series, or less than a day is known. Else in its own unit. */
uint64_t needs_read(const struct history *h, const struct history_series *of, uint64_t now_s);
/* What its course was like in the last three weeks. */
enum capacity_kind needs_course(const struct history *h, const struct history_series *of,
                                uint64_t now_s);

struct needs_watch { /* a zeroed one watches nothing */
    struct arena mem;
    struct metric_value *items;
    uint32_t count, patterns_n;
    uint64_t hour; /* in which they were looked at */
};

void needs_watch_deinit(struct needs_watch *w);

/* A figure for each series that fits one of the patterns and of which enough is known, into `ret`, which has room for
 * NEEDS_MAX; names are in mem. Returns how many. */
uint32_t needs_watch_look(struct needs_watch *w, const struct history *h,
                          const struct bytes *patterns, uint32_t patterns_n, uint64_t now_s,
                          struct metric_value *ret, struct arena *mem);

#endif
