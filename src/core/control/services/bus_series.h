#ifndef KITH_CONTROL_BUS_SERIES_H
#define KITH_CONTROL_BUS_SERIES_H
/*
 * The metrics of the message bus in the history: queue/NAME/METRIC and stream/NAME/METRIC
 * (docs/guides/operate/monitoring.md).
 *
 * Each server's host records them from its own replicas. So they continue under any leader, and survive the loss of a
 * host. They are the same on each host, and are never added up. One of these hosts reports for all.
 *
 * A process next to the server (addons/bus/server/bus_meter.h) writes them to its directory, where the history reads
 * them (daemon/metrics/bus_sample.h). The file is a message history_values with one step; from_ms is the time of the
 * measurement. A name without a slash is a metric of the server itself.
 */
#include "lib/base/bytes.h"
#include "lib/base/ulid.h"

#define BUS_SERIES_FILE "figures"
/* Max queues and streams with series, in total. The history holds 500 series. */
#define BUS_SERIES_STREAMS 40u
#define BUS_SERIES_MAX     (6 * BUS_SERIES_STREAMS + 4) /* including the server's own */

#define BUS_METER_KEY "meter.nk" /* the servers' key for querying JetStream */

struct catalog;

bool bus_series_matches(struct bytes series); /* also accepts a pattern */

/* For the series queue/STACK:NAME/jobs of a queue that no service declares, returns STACK:NAME. Otherwise it is
 * empty. */
struct bytes bus_series_undeclared_queue(const struct catalog *c, struct bytes series);

/* The host that evaluates alerts and serves queries for these series: the host of the first healthy server. NULL if
 * there is none. */
const struct ulid *bus_series_host(const struct catalog *c);

#endif
