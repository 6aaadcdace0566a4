#ifndef KITH_EARN_ALLOCATION_H
#define KITH_EARN_ALLOCATION_H
/*
 * Computes how many units each pool should have. Units are indivisible and differ in size, and a change has a cost, so
 * the optimum is found exactly by dynamic programming over the points of capacity. Among equally good allocations it
 * chooses the one that moves least, and then the one that gives most to the first pools. So nothing changes unless
 * there is a gain.
 *
 * Preconditions: each pool has least <= now <= most <= UNITS_MOST and size >= 1. The current total is within the
 * capacity, and the capacity is at most POINTS_MOST.
 */
#include "addons/earn/terms.h"

/*
 * A pool's hourly earnings as a function of its number of units: the least concave function through 0 that is above all
 * measurements. So no unit earns more than the one before it. Beyond the last measurement it continues with the last
 * slope.
 */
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

struct pool {
    struct curve curve;
    int64_t now, least, most, size;
    /* What a change costs, as worth an hour: its cost once, spread over the horizon. */
    int64_t late_ppm; /* of what more units earn: it does not come at once */
    worth forfeit;    /* for each unit less */
    worth restart;    /* for any change */
};

struct allocation {
    int64_t units[PROTOCOLS];
    worth gain, cost; /* an hour, beside what is now; the net gain is their difference */
    int64_t moved;    /* points that are taken, or that are given, whichever are more */
};

/* These units, with what they would bring. */
struct allocation allocation_of(const struct pool pools[PROTOCOLS], const int64_t units[PROTOCOLS]);
struct allocation allocation_best(const struct pool pools[PROTOCOLS], int64_t capacity);
/* The best move from one pool to another, also where that loses. Nothing is moved where their limits allow none. */
struct allocation allocation_between(const struct pool pools[PROTOCOLS], size_t from, size_t to);
/* For comparison: a tenth of the pool that earns least for a point goes to the one that earns most, unless that
 * loses. */
struct allocation allocation_greedy(const struct pool pools[PROTOCOLS]);

#endif
