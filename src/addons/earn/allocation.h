#ifndef KITH_EARN_ALLOCATION_H
#define KITH_EARN_ALLOCATION_H
/*
 * Computes how many units each pool should have. A pool is the service that runs the nodes of one protocol, and its
 * units are instances or steps of its CPU limit. Each unit uses `size` points of a capacity that all pools share.
 *
 * Units are indivisible and differ in size, and a change has a cost, so the optimum is found exactly by dynamic
 * programming over the points. Ties go to the allocation that moves least, and then to the one that gives most to the
 * first pools. So nothing changes unless there is a gain.
 *
 * Preconditions: each pool has min <= current <= max <= UNITS_MAX and size >= 1. The current total is within the
 * capacity, and the capacity is at most CAPACITY_POINTS_MAX.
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

struct curve { /* A zeroed curve earns nothing. */
    struct curve_point points[CURVE_POINTS_MAX];
    size_t n;
};

/* Add points by increasing units, from 1. A point out of order is ignored. */
void curve_add(struct curve *c, int64_t units, worth hourly);
worth curve_at(const struct curve *c, int64_t units); /* up to UNITS_MAX */

struct pool {
    struct curve curve;
    int64_t current, min, max, size;
    /* The one-time costs of a change, as hourly amounts spread over the planning horizon. */
    int64_t startup_loss_ppm; /* Fraction of the gain that is lost while new units start up. */
    worth removal_cost;       /* For each removed unit. */
    worth restart_cost;       /* for any change */
};

struct allocation {
    int64_t units[PROTOCOLS];
    worth gain, cost; /* Per hour, relative to the current allocation. */
    int64_t moved;    /* The larger of the points removed and the points added. */
};

/* Evaluates the given units. */
struct allocation allocation_evaluate(const struct pool pools[PROTOCOLS],
                                      const int64_t units[PROTOCOLS]);
struct allocation allocation_best(const struct pool pools[PROTOCOLS], int64_t capacity);
/* Returns the best move from one pool to another, even if it loses money. Moves nothing if their limits forbid it. */
struct allocation allocation_between(const struct pool pools[PROTOCOLS], size_t from, size_t to);
/* A baseline for comparison: moves a tenth of the pool with the lowest earnings per point to that with the highest,
 * if that is a net gain. */
struct allocation allocation_greedy(const struct pool pools[PROTOCOLS]);

#endif
