#ifndef KITH_DAEMON_OTLP_METRICS_H
#define KITH_DAEMON_OTLP_METRICS_H
/*
 * Turns metric families into ExportMetricsServiceRequests. The names and labels are those of /metrics. Counters and
 * histograms are cumulative. The resource is the service `kith`, with the host's name as its instance. No I/O.
 */
#include "daemon/telemetry/otlp.h"
#include "formats/view/metric_families.h"

struct otlp_metrics { /* a cursor over the points that remain to be encoded */
    const struct metric_family *families;
    size_t families_n;
    size_t point; /* index of the next point in families[0] */
    kith_time wall_us;
};

/* Appends one request of about OTLP_REQUEST_BYTES at most. Returns its number of points; 0: none was left. */
uint64_t otlp_metrics_encode(struct buf *out, struct otlp_metrics *cursor,
                             const struct effect_telemetry *config);

#endif
