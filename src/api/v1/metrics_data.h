#ifndef KITH_NATIVE_METRICS_DATA_H
#define KITH_NATIVE_METRICS_DATA_H
/* The metrics of workloads (formats/view/metric_families.h) in the Prometheus text format. */
#include "core/wire/gen/metrics.h"

void metrics_data_write(struct buf *out, const struct metrics_report *report);

#endif
