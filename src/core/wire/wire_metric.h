#ifndef KITH_WIRE_METRIC_H
#define KITH_WIRE_METRIC_H
/* The names of time series, and the special values of a `struct metric_value` (proto/machine/shared.toml). */
#include "core/wire/gen/machine_shared.h"

#define METRIC_UNKNOWN UINT64_MAX /* the series exists, but has no current value */

/* Prefixes the last component of a series that flags anomalies in another: host/odd_cpu for host/cpu. */
#define METRIC_ANOMALY "odd_"
/* The same kind of prefix for an instance's resource needs, estimated from its usage: instance/web/0/needs_cpu. */
#define METRIC_NEEDS "needs_"
/* The last component of service/NAME/starting, the number of instances starting on this host. The series has values
 * only while there are any. */
#define METRIC_STARTING "starting"

/* In the pattern, * matches one slash-separated component of the series name. */
bool metric_matches(struct bytes pattern, struct bytes series);

#endif
