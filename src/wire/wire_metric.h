#ifndef KITH_WIRE_METRIC_H
#define KITH_WIRE_METRIC_H
/*
 * The current value of one series of the history (docs/guides/operate/monitoring.md), as events and effects carry it.
 */
#include "wire/gen/history.h"

#define METRIC_UNKNOWN UINT64_MAX /* the series goes on, and has no value now */

struct metric_value {
    struct bytes series;
    uint64_t value; /* or METRIC_UNKNOWN */
    enum figure_unit unit;
    bool adds_up;     /* it counts what happened since the last time */
    bool starting;    /* it is the CPU usage of an instance that was starting */
    struct bytes why; /* in words, of a value that says little by itself */
};

/* The prefix of the last part of a series that says whether another has an anomaly:
 * host/odd_cpu of host/cpu. */
#define METRIC_ANOMALY "odd_"
/* And of one that says how much an instance needs by what it used: instance/web/0/needs_cpu. */
#define METRIC_NEEDS "needs_"
/* The last part of service/NAME/starting: its instances on this host that were starting. It has values only then. */
#define METRIC_STARTING "starting"

/* In a pattern * stands for one part of a series' name, between slashes. */
bool metric_matches(struct bytes pattern, struct bytes series);

extern const struct wire_struct metric_value_table; /* for traces, as effect.c has them */

#endif
