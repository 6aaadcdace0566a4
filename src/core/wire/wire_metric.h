#ifndef KITH_WIRE_METRIC_H
#define KITH_WIRE_METRIC_H
/* The names of time series, and the special values of a `struct metric_value` (proto/machine/shared.toml). */
#include "core/wire/gen/machine_shared.h"

#define METRIC_UNKNOWN UINT64_MAX /* the series goes on, and has no value now */

/* The prefix of the last part of a series that says whether another has an anomaly:
 * host/odd_cpu of host/cpu. */
#define METRIC_ANOMALY "odd_"
/* And of one that says how much an instance needs by what it used: instance/web/0/needs_cpu. */
#define METRIC_NEEDS "needs_"
/* The last part of service/NAME/starting: its instances on this host that were starting. It has values only then. */
#define METRIC_STARTING "starting"

/* In a pattern * stands for one part of a series' name, between slashes. */
bool metric_matches(struct bytes pattern, struct bytes series);

#endif
