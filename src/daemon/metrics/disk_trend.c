#include "daemon/metrics/disk_trend.h"
#include "metrics/store/window.h"

#define VALUES_MAX (DISK_TREND_SPAN_S / DISK_TREND_STEP_S + 2)

static bool find_disk_free_column(const struct history *h, uint32_t *ret_column)
{
    struct history_series s;
    for (uint32_t at = 0; history_next(h, &at, &s);) {
        if (!bytes_equal_str(s.name, "host/disk_free"))
            continue;
        *ret_column = s.column;
        return true;
    }
    return false;
}

/* Returns the seconds until free space reaches 0, extrapolating the fitted slope from the last value. */
static uint64_t estimate_seconds_left(const uint64_t *values, uint32_t steps, double step_s)
{
    double n = 0, x = 0, y = 0, xx = 0, xy = 0, last = 0;
    for (uint32_t i = 0; i < steps; i++) {
        if (values[i] == METRIC_NONE)
            continue;
        last = (double)values[i];
        n += 1;
        x += i;
        y += last;
        xx += (double)i * i;
        xy += i * last;
    }
    if (n < DISK_TREND_MIN_VALUES)
        return METRIC_NONE;
    double slope = (n * xy - x * y) / (n * xx - x * x) / step_s; /* bytes per second */
    double left_s = slope < 0 ? last / -slope : (double)DISK_TREND_MAX_S;
    return left_s < (double)DISK_TREND_MAX_S ? (uint64_t)left_s : DISK_TREND_MAX_S;
}

uint64_t disk_trend_time_to_full(struct disk_trend *t, const struct history *h, uint64_t now_s)
{
    uint64_t values[VALUES_MAX], left_s = METRIC_NONE;
    uint32_t column;
    if (t->computed_s != 0 && now_s >= t->computed_s && now_s - t->computed_s < DISK_TREND_EVERY_S)
        return t->time_to_full_us;
    if (now_s > DISK_TREND_SPAN_S && find_disk_free_column(h, &column)) {
        struct window w =
            window_fit(h, now_s - DISK_TREND_SPAN_S, now_s, DISK_TREND_STEP_S, VALUES_MAX, now_s);
        window_read(h, &w, &column, 1, values);
        left_s = estimate_seconds_left(values, w.steps, w.step_s);
    }
    t->computed_s = now_s;
    t->time_to_full_us = left_s == METRIC_NONE ? METRIC_NONE : left_s * 1000000;
    return t->time_to_full_us;
}
