#include "metrics/analysis/history_series.h"

#include <stdlib.h>
#include <string.h>

bool history_series_has_suffix(struct bytes name, const char *suffix)
{
    size_t len = strlen(suffix);

    return name.len > len && memcmp(name.data + name.len - len, suffix, len) == 0;
}

/* Returns a copy of a series of `response`, shifted to the time axis of `axis`. */
static struct history_values_series align_series(const struct history_values *axis,
                                                 const struct history_values *response,
                                                 struct history_values_series series,
                                                 struct arena *mem)
{
    uint64_t *values = arena_array(mem, axis->steps, sizeof(*values));
    int64_t shift = (response->from_ms - axis->from_ms) / (int64_t)axis->step_ms;

    for (int64_t i = 0; i < (int64_t)series.values_n; i++) {
        if (i + shift >= 0 && i + shift < (int64_t)axis->steps)
            values[i + shift] = series.values[i];
    }
    series.values = values;
    series.values_n = axis->steps;
    return series;
}

static int compare_series(const void *a, const void *b)
{
    const struct history_values_series *x = a, *y = b;

    return bytes_compare(x->series, y->series);
}

/* The series must be sorted and aligned. Returns how many remain. */
static uint32_t merge_equal_names(struct history_values_series *series, uint32_t n)
{
    uint32_t kept = 0;

    for (uint32_t i = 0; i < n; i++) {
        if (!kept || !bytes_equal(series[kept - 1].series, series[i].series)) {
            series[kept++] = series[i];
            continue;
        }
        struct history_values_series *merged = &series[kept - 1];
        /* align_series() has copied them */
        uint64_t *values = (uint64_t *)(uintptr_t)merged->values;

        /* Only the host on which the instance runs now has a forecast. */
        if (!merged->forecast || !merged->forecast->minutes_n)
            merged->forecast = series[i].forecast;
        for (uint32_t step = 0; step < merged->values_n; step++)
            values[step] = values[step] ? values[step] : series[i].values[step];
    }
    return kept;
}

struct history_values history_series_merge(const struct history_values *const *responses,
                                           uint32_t n, struct arena *mem)
{
    const struct history_values *axis = responses[0];
    uint32_t capacity = 0, count = 0;

    if (n == 1)
        return *axis;
    for (uint32_t i = 0; i < n; i++)
        capacity += responses[i]->series_n;
    struct history_values_series *series = arena_array(mem, capacity, sizeof(*series));

    for (uint32_t i = 0; i < n; i++) {
        if (responses[i]->step_ms != axis->step_ms)
            continue;
        for (uint32_t s = 0; s < responses[i]->series_n; s++)
            series[count++] = align_series(axis, responses[i], responses[i]->series[s], mem);
    }
    if (count)
        qsort(series, count, sizeof(*series), compare_series);
    return (struct history_values){.from_ms = axis->from_ms,
                                   .step_ms = axis->step_ms,
                                   .steps = axis->steps,
                                   .series = series,
                                   .series_n = merge_equal_names(series, count)};
}
