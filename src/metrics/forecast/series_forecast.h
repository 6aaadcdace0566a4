#ifndef KITH_METRICS_SERIES_FORECAST_H
#define KITH_METRICS_SERIES_FORECAST_H
/*
 * Forecasts series of the history for the next minutes and for each of the next 48 hours, and reports how accurate such
 * forecasts have been.
 *
 * Nothing is kept between queries: the history is the state. Each query replays the last two days minute by minute
 * (minutes.h, about 5 ms per series). So a restart loses nothing, a gap or a clock step affects it only as much as it
 * affects the history, and there is no cost without queries.
 */
#include "metrics/forecast/hours.h"
#include "metrics/store/history.h"

#define SERIES_FORECAST_HORIZONS 3
#define SERIES_FORECAST_UNKNOWN  UINT32_MAX

extern const uint32_t series_forecast_ahead_s[SERIES_FORECAST_HORIZONS]; /* 1, 5 and 15 minutes */

struct series_forecast { /* in the units of the history */
    uint64_t minutes[SERIES_FORECAST_HORIZONS];
    uint64_t high[SERIES_FORECAST_HORIZONS]; /* p90 of each forecast */
    uint32_t minutes_n;                      /* 0 if there is no recent measurement */
    /* Hourly means from hours_from_s on; the first hour may be in progress. */
    uint64_t hours[HOURS_AHEAD];
    uint32_t hours_n; /* 0 if there is less than a day of history */
    uint64_t hours_from_s;
    /* Accuracy, in thousandths. SERIES_FORECAST_UNKNOWN if the history is too short or constant. */
    /* 1-minute error over the last day, relative to that of repeating the previous day. */
    uint32_t error;
    uint32_t covered; /* fraction of the last day's values at or below `high` */
    /* Error of the forecast for the last 48 hours, relative to the same baseline. */
    uint32_t hours_error;
};

/* Computes ret[i] for the series in columns[i] of the history, for each of the `n` columns. */
void series_forecast_read(const struct history *h, const uint32_t *columns, size_t n,
                          uint64_t now_s, struct series_forecast *ret);

#endif
