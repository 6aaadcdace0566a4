#include "daemon/metrics/trend.h"
#include "metrics/store/window.h"

static bool find_column(const struct history *h, struct bytes series, uint32_t *ret_column)
{
    struct history_series s;
    for (uint32_t at = 0; history_next(h, &at, &s);) {
        if (!bytes_equal(s.name, series))
            continue;
        *ret_column = s.column;
        return true;
    }
    return false;
}

struct line {
    uint32_t values_n; /* without gaps */
    double slope;      /* per step; 0 with fewer than two values */
    double last;       /* the last value */
};

static struct line fit_line(const uint64_t *values, uint32_t steps)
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
    return (struct line){(uint32_t)n, n < 2 ? 0 : (n * xy - x * y) / (n * xx - x * x), last};
}

static uint64_t seconds_to_use_up(double bytes, double bytes_per_s)
{
    double left_s = bytes_per_s > 0 ? bytes / bytes_per_s : (double)TREND_MAX_S;
    return left_s < (double)TREND_MAX_S ? (uint64_t)left_s : TREND_MAX_S;
}

/* ---- the disk ---- */

#define DISK_EVERY_S    300u
#define DISK_SPAN_S     (24u * 3600)
#define DISK_STEP_S     1200u
#define DISK_VALUES_MIN 6u
#define DISK_VALUES_MAX (DISK_SPAN_S / DISK_STEP_S + 2)

uint64_t trend_disk_time_to_full(struct disk_trend *t, const struct history *h, uint64_t now_s)
{
    uint64_t values[DISK_VALUES_MAX];
    uint32_t column;
    if (t->computed_s != 0 && now_s >= t->computed_s && now_s - t->computed_s < DISK_EVERY_S)
        return t->time_to_full_us;
    *t = (struct disk_trend){.computed_s = now_s, .time_to_full_us = METRIC_NONE};
    if (now_s <= DISK_SPAN_S || !find_column(h, bytes_str("host/disk_free"), &column))
        return METRIC_NONE;
    struct window w =
        window_fit(h, now_s - DISK_SPAN_S, now_s, DISK_STEP_S, DISK_VALUES_MAX, now_s);
    window_read(h, &w, &column, 1, values);
    struct line line = fit_line(values, w.steps);
    if (line.values_n >= DISK_VALUES_MIN)
        t->time_to_full_us = seconds_to_use_up(line.last, -line.slope / w.step_s) * 1000000;
    return t->time_to_full_us;
}

/* ---- memory ---- */

#define MEMORY_SHORTEST_S 120u
#define MEMORY_VALUES_MAX 256u
#define MEMORY_PARTS      4u  /* of a window; each has one trough */
#define MEMORY_REFITS     32u /* how often a window is read within its own length */
#define MEMORY_LOOKBACK   8u  /* how many lengths before a window are searched for a peak */
#define MEMORY_NEAR       0.9 /* the share of the limit at which a leak is announced */
#define MEMORY_RISE_MIN   0.4 /* from each trough to the next, relative to the average */
#define MEMORY_RATE_KEPT  0.6 /* the last rise, relative to the first */

struct range {
    uint64_t low, high; /* METRIC_NONE and 0 without values */
};

static struct range find_range(const uint64_t *values, uint32_t n)
{
    struct range r = {METRIC_NONE, 0};
    for (uint32_t i = 0; i < n; i++) {
        if (values[i] == METRIC_NONE)
            continue;
        r.low = values[i] < r.low ? values[i] : r.low;
        r.high = values[i] > r.high ? values[i] : r.high;
    }
    return r;
}

/* Returns the rise from one trough to the next, or 0 if it is not steady. */
static double find_steady_rise(const uint64_t troughs[MEMORY_PARTS])
{
    struct line line = fit_line(troughs, MEMORY_PARTS);
    double first = (double)troughs[1] - (double)troughs[0], rise = 0;
    if (line.values_n < MEMORY_PARTS || line.slope <= 0)
        return 0;
    for (uint32_t k = 1; k < MEMORY_PARTS; k++) {
        rise = (double)troughs[k] - (double)troughs[k - 1];
        if (rise < MEMORY_RISE_MIN * line.slope)
            return 0;
    }
    return rise >= MEMORY_RATE_KEPT * first ? line.slope : 0;
}

static struct memory_window fit_window(const struct history *h, const struct memory_reading *m,
                                       uint64_t span_s, uint64_t now_s)
{
    struct memory_window ret = {.computed_s = now_s};
    uint64_t values[MEMORY_VALUES_MAX], troughs[MEMORY_PARTS];
    uint32_t column;
    if (!find_column(h, m->series, &column))
        return ret;
    struct window w = window_fit(h, now_s - span_s, now_s, 0, MEMORY_VALUES_MAX, now_s);
    uint32_t part = w.steps / MEMORY_PARTS;
    window_read(h, &w, &column, 1, values);
    for (uint32_t k = 0; k < MEMORY_PARTS; k++) {
        struct range r = find_range(values + (w.steps - (MEMORY_PARTS - k) * part), part);
        troughs[k] = r.low;
        ret.recent_peak_bytes = r.high;
    }
    double rise = find_steady_rise(troughs);
    if (rise <= 0)
        return ret;
    ret.bytes_per_s = rise / ((double)part * w.step_s);
    uint64_t back_s = (MEMORY_LOOKBACK + 1) * span_s;
    w = window_fit(h, now_s - (back_s < m->age_s ? back_s : m->age_s), now_s - span_s, 0,
                   MEMORY_VALUES_MAX, now_s);
    window_read(h, &w, &column, 1, values);
    if (w.steps > 1) /* the first step may include the previous process */
        ret.earlier_peak_bytes = find_range(values + 1, w.steps - 1).high;
    return ret;
}

uint64_t trend_memory_time_to_full(struct memory_trend *t, const struct history *h,
                                   const struct memory_reading *m, uint64_t now_s)
{
    uint64_t soonest_s = TREND_MAX_S, peak = m->used_bytes, span_s = MEMORY_SHORTEST_S;
    for (struct memory_window *w = t->windows;
         w < t->windows + MEMORY_TREND_WINDOWS && span_s < m->age_s && m->age_s < now_s;
         w++, span_s *= 2) {
        if (now_s < w->computed_s || now_s - w->computed_s >= span_s / MEMORY_REFITS)
            *w = fit_window(h, m, span_s, now_s);
        /* The steps of a long window are averages, so it also needs the peaks of the shorter ones. */
        peak = w->recent_peak_bytes > peak ? w->recent_peak_bytes : peak;
        uint64_t left_s = seconds_to_use_up(
            peak < m->limit_bytes ? (double)(m->limit_bytes - peak) : 0, w->bytes_per_s);
        /* A known leak may be further from the limit, so that its alert does not flap. */
        bool is_near = t->leaking || (double)peak >= MEMORY_NEAR * (double)m->limit_bytes;
        if (is_near && peak > w->earlier_peak_bytes && left_s < span_s && left_s < soonest_s)
            soonest_s = left_s;
    }
    t->leaking = soonest_s < TREND_MAX_S;
    return soonest_s * 1000000;
}
