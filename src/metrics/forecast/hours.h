#ifndef KITH_FORECAST_HOURS_H
#define KITH_FORECAST_HOURS_H
/*
 * Forecasts a metric for each of the next 48 hours, from its means over up to three weeks. A linear model of 13 earlier
 * hours is fitted on each call, and regularized towards yesterday's values, adjusted by the difference so far. With
 * less than two weeks of data it uses only two days. With less than one week the forecast repeats the previous day.
 */
#include <stddef.h>

#define HOURS_AHEAD     48
#define HOURS_INPUT_MAX 504 /* only this many recent hours are used */
#define HOURS_INPUT_MIN 24  /* fewer hours give no forecast */

/* `means` are hourly, without gaps. ret_next[0] is the hour after the last one. Returns false if there are too few. */
bool hours_forecast(const double *means, size_t n, double ret_next[HOURS_AHEAD]);

#endif
