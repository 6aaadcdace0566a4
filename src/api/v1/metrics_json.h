#ifndef KITH_NATIVE_METRICS_JSON_H
#define KITH_NATIVE_METRICS_JSON_H
/*
 * Converts the Prometheus text of metrics.h to the JSON format of Consul's agent/metrics, so both formats have all
 * metrics. Pure. Source: Consul's API documentation, 1.15.
 *
 * A gauge has a Value. A counter has a Count, rounded down, and a Sum. A histogram is one of the Samples, with Count,
 * Sum and Mean. All accumulate since the daemon's start, whereas Consul uses intervals of ten seconds.
 */
#include "lib/base/buf.h"
#include "lib/base/time.h"

/* `text` must be output of metrics.c. It is not validated. */
void metrics_write_json(struct buf *out, struct bytes text, kith_time wall_us);

#endif
