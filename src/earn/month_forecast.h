#ifndef KITH_EARN_MONTH_FORECAST_H
#define KITH_EARN_MONTH_FORECAST_H
/*
 * What an account will have earned when the month ends: what it has, and for the rest the mean of its last 28 whole
 * days. The band is Student's prediction interval of 90 % for the sum of the days that are left, which takes days to be
 * independent: it knows nothing of a price that changes.
 *
 * A band takes three whole days. Before the first one the mean is of the time that there is, ten minutes at least.
 */
#include "earn/cashbook.h"

struct month_forecast {
    bool known, banded;
    money expected, low, high; /* not known: what it has; not banded: all three are the same */
};

struct month_forecast month_forecast(const struct cashbook *b, unsigned scale, int64_t now_s);

#endif
