#include "daemon/telemetry/otlp_metrics.h"
#include <string.h>

/* Field numbers and enum values of OTLP's metrics.proto. */
enum { FAMILY_NAME = 1, FAMILY_HELP = 2, FAMILY_UNIT = 3 };
enum { FAMILY_GAUGE = 5, FAMILY_SUM = 7, FAMILY_HISTOGRAM = 9 };
enum { DATA_POINTS = 1, DATA_TEMPORALITY = 2, DATA_MONOTONIC = 3 };
enum { CUMULATIVE = 2 };
enum { POINT_START = 2, POINT_TIME = 3 };
enum { NUMBER_DOUBLE = 4, NUMBER_INT = 6, NUMBER_ATTRIBUTES = 7 };
enum { BUCKETS_COUNT = 4, BUCKETS_SUM = 5, BUCKETS_COUNTS = 6, BUCKETS_BOUNDS = 7 };
enum { BUCKETS_ATTRIBUTES = 9 };

static void write_buckets(struct buf *out, const struct metric_point *p)
{
    static const uint32_t bounds_us[LATENCY_BUCKETS - 1] = {LATENCY_BOUNDS_US};
    uint64_t count = 0;
    size_t list = protobuf_begin(out, BUCKETS_COUNTS);
    for (size_t i = 0; i < LATENCY_BUCKETS; i++) {
        protobuf_packed_fixed64(out, p->buckets[i]);
        count += p->buckets[i];
    }
    protobuf_end(out, list);
    list = protobuf_begin(out, BUCKETS_BOUNDS);
    for (size_t i = 0; i < LATENCY_BUCKETS - 1; i++)
        protobuf_packed_double(out, bounds_us[i] / 1e6);
    protobuf_end(out, list);
    protobuf_fixed64(out, BUCKETS_COUNT, count);
}

static void write_point(struct buf *out, const struct metric_family *f,
                        const struct metric_point *p, kith_time wall_us)
{
    bool histogram = f->type == METRIC_HISTOGRAM;
    size_t point = protobuf_begin(out, DATA_POINTS);
    for (const struct metric_label *l = p->labels; l < p->labels + METRIC_LABELS_MAX; l++)
        if (l->value.len > 0)
            otlp_string(out, histogram ? BUCKETS_ATTRIBUTES : NUMBER_ATTRIBUTES, l->name, l->value);
    if (f->type != METRIC_GAUGE)
        otlp_time(out, POINT_START, kith_time_min(p->since_ms * KITH_MS, wall_us));
    otlp_time(out, POINT_TIME, wall_us);
    if (histogram)
        write_buckets(out, p);
    if (f->scale == METRIC_WHOLE)
        protobuf_fixed64(out, NUMBER_INT, p->value);
    else
        protobuf_double(out, histogram ? BUCKETS_SUM : NUMBER_DOUBLE,
                        (double)p->value / (double)f->scale);
    protobuf_end(out, point);
}

static const char *unit_of(const struct metric_family *f)
{
    return strstr(f->name, "_seconds") != NULL ? "s"
           : strstr(f->name, "_bytes") != NULL ? "By"
                                               : "";
}

/* Writes points of the first family until `out` has `end` bytes. Returns the number of points written. */
static uint64_t write_family(struct buf *out, struct otlp_metrics *cursor, size_t end)
{
    static const uint32_t fields[] = {[METRIC_GAUGE] = FAMILY_GAUGE,
                                      [METRIC_COUNTER] = FAMILY_SUM,
                                      [METRIC_HISTOGRAM] = FAMILY_HISTOGRAM};
    const struct metric_family *f = cursor->families;
    size_t family = protobuf_begin(out, OTLP_ITEM), first = cursor->point;
    protobuf_string(out, FAMILY_NAME, bytes_str(f->name));
    protobuf_string(out, FAMILY_HELP, bytes_str(f->help));
    protobuf_string(out, FAMILY_UNIT, bytes_str(unit_of(f)));
    size_t data = protobuf_begin(out, fields[f->type]);
    do
        write_point(out, f, &f->points[cursor->point++], cursor->wall_us);
    while (cursor->point < f->points_n && out->len < end);
    if (f->type != METRIC_GAUGE)
        protobuf_varint(out, DATA_TEMPORALITY, CUMULATIVE);
    if (f->type == METRIC_COUNTER)
        protobuf_varint(out, DATA_MONOTONIC, 1);
    protobuf_end(out, data);
    protobuf_end(out, family);
    return cursor->point - first;
}

uint64_t otlp_metrics_encode(struct buf *out, struct otlp_metrics *cursor,
                             const struct effect_telemetry *config)
{
    size_t end = out->len + OTLP_REQUEST_BYTES;
    uint64_t points = 0;
    struct otlp_group g = otlp_group_begin(out);
    otlp_string(out, OTLP_RESOURCE_ATTRIBUTES, "service.name", bytes_str("kith"));
    otlp_string(out, OTLP_RESOURCE_ATTRIBUTES, "service.instance.id", config->host);
    otlp_string(out, OTLP_RESOURCE_ATTRIBUTES, "service.version", config->version);
    otlp_host_attributes(out, config);
    otlp_begin_items(out, &g, config);
    while (cursor->families_n > 0 && out->len < end) {
        if (cursor->point < cursor->families->points_n) {
            points += write_family(out, cursor, end);
            continue;
        }
        cursor->families++;
        cursor->families_n--;
        cursor->point = 0;
    }
    otlp_group_end(out, &g);
    return points;
}
