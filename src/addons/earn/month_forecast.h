#ifndef KITH_EARN_MONTH_FORECAST_H
#define KITH_EARN_MONTH_FORECAST_H
/*
 * Forecasts an account's earnings at the end of the month: its earnings so far, plus the mean of its last 28 whole days
 * for the rest. The band is Student's 90 % prediction interval for the sum of the remaining days. It assumes that days
 * are independent, and does not model price changes.
 *
 * A band needs three whole days. Before the first whole day, the mean is over the available time, at least ten minutes.
 */
#include "addons/earn/cashbook.h"

struct month_forecast {
    bool known, banded;
    /* Unless `known`, the earnings so far. Unless `banded`, all three are equal. */
    money expected, low, high;
};

struct month_forecast month_forecast(const struct cashbook *b, unsigned scale, int64_t now_s);

#endif
