#ifndef KITH_SPEC_ALERT_WHEN_H
#define KITH_SPEC_ALERT_WHEN_H
/*
 * The condition of an alert rule: METRIC > VALUE, or < VALUE, and `for DURATION` if it has to last.
 *
 *     errors > 5 % for 5m
 *     host/disk_full_in < 3d
 *     instance/web/0/memory > 2GiB for 10m
 *     odd latency_p95 for 10m               anomalous compared with the last four weeks
 *
 * A metric is a series of docs/guides/operate/monitoring.md or of the cluster's state, in which * matches one part. A
 * last part alone matches all series that end with it: `errors` is instance/x/y/errors for every x and y. The value has
 * the metric's unit.
 */
#include "core/wire/gen/alert.h"
#include "lib/base/arena.h"

/* Sets series, below, value, unit, for_ms and when. Returns NULL, or an error message that is static or allocated in
 * `mem`. */
const char *alert_when_read(struct bytes text, struct alert_rule *ret, struct arena *mem);

#endif
