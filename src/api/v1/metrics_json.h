#ifndef KITH_NATIVE_METRICS_JSON_H
#define KITH_NATIVE_METRICS_JSON_H
/*
 * The same metrics in the JSON format of Consul's agent/metrics. They are converted from the Prometheus text, so both
 * formats have all metrics. Pure. Source: Consul's API documentation, 1.15.
 *
 * A gauge has its Value; a counter its Count, rounded down, and its Sum; a histogram is one of the Samples, with Count,
 * Sum and Mean. All count since the daemon's start, where Consul counts in intervals of ten seconds.
 */
#include "lib/base/buf.h"
#include "lib/base/time.h"

/* `text` as metrics.h writes it. */
void metrics_json(struct buf *out, struct bytes text, kith_time wall_us);

#endif
