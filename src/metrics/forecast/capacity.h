#ifndef KITH_FORECAST_CAPACITY_H
#define KITH_FORECAST_CAPACITY_H
/*
 * Estimates resource needs from past usage. The input is values from the history, with METRIC_NONE for gaps.
 *
 *   CPU      the p95 of the 5-minute values, plus 15 %. On the next day, demand exceeds that about 3 % of the time
 *   memory   the maximum plus 15 %, since a process cannot wait for memory
 *   disk     the day on which it will be full, from the mean and the variation of the daily growth
 */
#include <stddef.h>
#include <stdint.h>

#define CAPACITY_VALUES_MIN 288u /* one day of 5-minute values; fewer give no estimate */
#define CAPACITY_DAYS_MIN   7u   /* days of disk growth that an estimate needs */
#define CAPACITY_DAYS_MAX   3660u

/* These return METRIC_NONE if there is too little history. */
uint64_t capacity_estimate_cpu(const uint64_t *used, size_t n);
uint64_t capacity_estimate_memory(const uint64_t *used, size_t n);

struct capacity_full { /* days after the last value; CAPACITY_DAYS_MAX means later or never */
    uint32_t soonest, likely, latest; /* `soonest` and `latest` bound the 80 % interval */
};
/* `free_bytes` has one value per day. Returns false if there is too little history. */
bool capacity_forecast_full(const uint64_t *free_bytes, size_t days, struct capacity_full *ret);

enum capacity_kind {
    CAPACITY_UNKNOWN, /* less than two weeks of history */
    CAPACITY_STEADY,
    CAPACITY_DAILY,
    CAPACITY_WEEKLY,
    CAPACITY_GROWING,
    CAPACITY_BURSTY,
    CAPACITY_IRREGULAR,
};
/* Classifies the usage pattern from hourly means. */
enum capacity_kind capacity_kind(const uint64_t *hours, size_t n);
const char *capacity_kind_name(enum capacity_kind kind);

#endif
