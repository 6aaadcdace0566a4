#ifndef KITH_EARN_CURVE_H
#define KITH_EARN_CURVE_H
/*
 * What a pool earns an hour by its number of units: the least concave function through 0 that lies above all that was
 * measured, so no unit earns more than the one before it. Beyond the last measure it goes on with the last slope.
 */
#include "earn/terms.h"

#define CURVE_POINTS_MAX 32

struct curve_point {
    int64_t units;
    worth hourly;
};

struct curve { /* a zeroed one earns nothing */
    struct curve_point points[CURVE_POINTS_MAX];
    size_t n;
};

/* By rising units, from 1; one that does not rise is passed over. */
void curve_add(struct curve *c, int64_t units, worth hourly);
worth curve_at(const struct curve *c, int64_t units); /* up to UNITS_MOST */

#endif
