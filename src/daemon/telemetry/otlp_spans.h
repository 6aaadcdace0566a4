#ifndef KITH_DAEMON_OTLP_SPANS_H
#define KITH_DAEMON_OTLP_SPANS_H
/*
 * Turns HAProxy's log lines of sampled requests into an ExportTraceServiceRequest, by OpenTelemetry's semantic
 * conventions for HTTP spans. A request from outside is a SERVER span of the service kith-ingress, and one from another
 * service is a CLIENT span of kith-mesh. No I/O.
 */
#include "daemon/telemetry/otlp.h"

#define OTLP_SPANS_MAX 1024u /* in one request */

struct otlp_spans_count {
    uint64_t spans, malformed;
};

/* Takes lines from the start of *lines, and appends one request. */
struct otlp_spans_count otlp_spans_encode(struct buf *out, struct bytes *lines,
                                          const struct effect_telemetry *config);

#endif
