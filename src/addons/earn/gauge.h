#ifndef KITH_EARN_GAUGE_H
#define KITH_EARN_GAUGE_H
/*
 * Measures a pool's hourly earnings with its current units, and records that for each number of units (a level). A
 * measurement counts only if nothing changed during it, all instances were healthy, new nodes were past their vetting
 * period, and every account that should run responded at its start and at its end.
 *
 * A level is a moving average of its measurements, which is reset when one deviates much more than usual. When the
 * current level drifts or jumps, as demand does, the other levels are assumed to follow: they give the shape of the
 * curve, and the current one gives its height.
 */
#include "addons/earn/allocation.h"
#include "addons/earn/cashbook.h"

/* A pool is the service that runs one protocol's nodes, and its units are instances or steps of its CPU limit.
 * `measures` is the number of samples in the average, and at_s the time of the last. */
struct level {
    int64_t units, measures, at_s;
    money hourly;
};

struct gauge_mark { /* An account's total at the start of the measurement. */
    int64_t account, at_s;
    money earned;
};

struct gauge { /* A zeroed struct has no data. */
    char service[NAME_SIZE];
    int64_t step_millis; /* A change of this or of `service` resets the gauge. */
    /* `seen` is 1 once `units`, the pool's current size, has been observed. */
    int64_t seen, units;
    int64_t changed_s;  /* Last change of `units`; 0 if none was observed. */
    int64_t from_s;     /* readings before this do not count */
    int64_t measured_s; /* Last measurement; 0 if there is none since the change. */
    money latest;       /* Hourly earnings in that measurement. */
    int64_t stray_ppm;  /* Typical deviation of a measurement from the mean. */
    struct gauge_mark marks[ACCOUNTS_MAX];
    struct level levels[CURVE_POINTS_MAX]; /* Sorted by units. */
    size_t marks_n, levels_n;
};

extern const struct stored_field gauge_fields[];

/* A snapshot of the inputs for a decision. */
struct earn_snapshot {
    const struct terms *terms;
    const struct cashbook *books; /* one for each account */
    struct earn_pool_status statuses[PROTOCOLS];
    int64_t now_s;
};

bool snapshot_account_is_idle(const struct earn_snapshot *s, size_t account);

/* A protocol without a service is measured as a pool of one unit. */
void gauge_update(struct gauge *g, enum protocol protocol, const struct earn_snapshot *s);
/* Gets the hourly earnings at the current level. Returns false if they were not measured since the last change. */
bool gauge_hourly(money *ret, const struct gauge *g);
/* Builds the earnings curve. Returns false if the levels cannot be converted at this rate. */
bool gauge_build_curve(struct curve *ret, const struct gauge *g, unsigned scale, money rate);

#endif
