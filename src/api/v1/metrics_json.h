#ifndef KITH_NATIVE_METRICS_JSON_H
#define KITH_NATIVE_METRICS_JSON_H
/*
 * The same metrics as Consul's agent/metrics has them in JSON: made out of the text for Prometheus, so that none is in
 * one alone. Pure. Source: Consul's API documentation, 1.15.
 *
 * A gauge has its Value; a counter its Count, rounded down, and its Sum; a histogram is one of the Samples, with Count,
 * Sum and Mean. All count since the daemon's start, where Consul counts in intervals of ten seconds.
 */
#include "base/buf.h"
#include "base/time.h"

/* `text` as metrics.h writes it. */
void metrics_json(struct buf *out, struct bytes text, kith_time wall_us);

#endif
