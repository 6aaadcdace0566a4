#ifndef KITH_DAEMON_OTLP_H
#define KITH_DAEMON_OTLP_H
/*
 * The parts of an OTLP request that logs, metrics and traces share. Source: opentelemetry-proto 1.x. No I/O.
 *
 * A request is a sequence of groups, each with one resource and one scope:
 *
 *     struct otlp_group g = otlp_group_begin(out);
 *     otlp_string(out, OTLP_RESOURCE_ATTRIBUTES, "service.name", name);
 *     otlp_host_attributes(out, config);
 *     otlp_begin_items(out, &g, config);
 *     ...                                  each LogRecord, Metric or Span, as field OTLP_ITEM
 *     otlp_group_end(out, &g);
 */
#include "core/wire/gen/telemetry.h"
#include "daemon/telemetry/protobuf.h"
#include "lib/base/time.h"

#define OTLP_RESOURCE_ATTRIBUTES 1
#define OTLP_ITEM                2
/* size at which a request is closed; receivers commonly accept 4 MiB */
#define OTLP_REQUEST_BYTES (1u << 20)

/* The protobuf_begin() offsets of two open, nested messages. */
struct otlp_group {
    size_t outer, inner;
};

struct otlp_group otlp_group_begin(struct buf *out);
/* Ends the resource, and begins the scope "kith" with the daemon's version. */
void otlp_begin_items(struct buf *out, struct otlp_group *g, const struct effect_telemetry *config);
void otlp_group_end(struct buf *out, const struct otlp_group *g);

/* One KeyValue, as the field `field` of the message that is open. */
void otlp_string(struct buf *out, uint32_t field, const char *key, struct bytes value);
void otlp_int(struct buf *out, uint32_t field, const char *key, int64_t value);

/* Attributes of a resource: host.name, kith.node.id, kith.cluster.name and kith.cluster.id. */
void otlp_host_attributes(struct buf *out, const struct effect_telemetry *config);

/* A timestamp, in nanoseconds. */
void otlp_time(struct buf *out, uint32_t field, kith_time wall_us);

#endif
