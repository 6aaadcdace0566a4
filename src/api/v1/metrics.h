#ifndef KITH_NATIVE_METRICS_H
#define KITH_NATIVE_METRICS_H
/*
 * GET /metrics: the counters of `kith host info` (docs/reference/metrics.md) and of workloads, and the resource usage
 * of this server and process, in the Prometheus text format 0.0.4. Each scrape requests the current values from the
 * peer.
 *
 * Names are derived by rule, so that they are stable: `gossip.probes_sent` is kith_gossip_probes_sent_total, gauges
 * have no _total, `lane.member.queued` is kith_lane_queued{lane="member"}, and `..._us` is converted to seconds.
 */
#include "api/http/exchange.h"

void metrics_show(struct exchange *x);
/* Serves Consul's agent/metrics: JSON (metrics_json.h), unless `format` is prometheus. */
void metrics_show_consul(struct exchange *x);

/* Appends name="value". */
void metrics_write_label(struct buf *out, const char *name, struct bytes value);

/* Writes only the counters, sorted by family. `mem` is scratch space. Exported for tests. */
void metrics_write_counters(struct buf *out, const struct counter *counters, uint32_t counters_n,
                            struct arena *mem);

#endif
