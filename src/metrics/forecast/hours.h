#ifndef KITH_FORESIGHT_HOURS_H
#define KITH_FORESIGHT_HOURS_H
/*
 * What a figure will be in each of the next 48 hours, from its means of up to three weeks: a linear model of 13 earlier
 * hours that is fitted anew each time, and drawn towards "as yesterday, less what already differs". With less than two
 * weeks it looks at two days only; with less than one, it is as the day before.
 */
#include <stdbool.h>
#include <stddef.h>

#define HOURS_AHEAD 48
#define HOURS_MOST  504 /* that are looked at: the last ones */
#define HOURS_LEAST 24  /* with fewer nothing can be said */

/* Means of an hour, none missing. The first of ret_next is the hour after the last. False: too few are known. */
bool hours_forecast(const double *means, size_t n, double ret_next[HOURS_AHEAD]);

#endif
