#include "daemon/telemetry/otlp.h"

/* Field numbers. They are the same in ResourceLogs, ResourceMetrics and ResourceSpans, and in their scopes. */
enum { REQUEST_GROUPS = 1 };
enum { GROUP_RESOURCE = 1, GROUP_SCOPES = 2 };
enum { SCOPES_SCOPE = 1 };
enum { SCOPE_NAME = 1, SCOPE_VERSION = 2 };
enum { PAIR_KEY = 1, PAIR_VALUE = 2 };
enum { VALUE_STRING = 1, VALUE_INT = 3 };

struct otlp_group otlp_group_begin(struct buf *out)
{
    struct otlp_group g = {.outer = protobuf_begin(out, REQUEST_GROUPS)};
    g.inner = protobuf_begin(out, GROUP_RESOURCE);
    return g;
}

void otlp_begin_items(struct buf *out, struct otlp_group *g, const struct effect_telemetry *config)
{
    protobuf_end(out, g->inner);
    g->inner = protobuf_begin(out, GROUP_SCOPES);
    size_t scope = protobuf_begin(out, SCOPES_SCOPE);
    protobuf_string(out, SCOPE_NAME, bytes_str("kith"));
    protobuf_string(out, SCOPE_VERSION, config->version);
    protobuf_end(out, scope);
}

void otlp_group_end(struct buf *out, const struct otlp_group *g)
{
    protobuf_end(out, g->inner);
    protobuf_end(out, g->outer);
}

static struct otlp_group begin_attribute(struct buf *out, uint32_t field, const char *key)
{
    struct otlp_group pair = {.outer = protobuf_begin(out, field)};
    protobuf_bytes(out, PAIR_KEY, bytes_str(key));
    pair.inner = protobuf_begin(out, PAIR_VALUE);
    return pair;
}

void otlp_string(struct buf *out, uint32_t field, const char *key, struct bytes value)
{
    struct otlp_group pair = begin_attribute(out, field, key);
    protobuf_string(out, VALUE_STRING, value);
    otlp_group_end(out, &pair);
}

void otlp_int(struct buf *out, uint32_t field, const char *key, int64_t value)
{
    struct otlp_group pair = begin_attribute(out, field, key);
    protobuf_varint(out, VALUE_INT, (uint64_t)value);
    otlp_group_end(out, &pair);
}

void otlp_host_attributes(struct buf *out, const struct effect_telemetry *config)
{
    const uint32_t field = OTLP_RESOURCE_ATTRIBUTES;
    otlp_string(out, field, "host.name", config->host);
    otlp_string(out, field, "kith.node.id", bytes_str(ulid_text(&config->node).s));
    otlp_string(out, field, "kith.cluster.name", config->cluster_name);
    otlp_string(out, field, "kith.cluster.id", bytes_str(ulid_text(&config->cluster).s));
}

void otlp_time(struct buf *out, uint32_t field, kith_time wall_us)
{
    protobuf_fixed64(out, field, wall_us > 0 ? (uint64_t)wall_us * 1000 : 0);
}
