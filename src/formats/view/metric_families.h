#ifndef KITH_VIEW_METRIC_FAMILIES_H
#define KITH_VIEW_METRIC_FAMILIES_H
/*
 * The names, labels and types of the metrics of workloads (docs/reference/metrics.md). /metrics and the OTLP exporter
 * both render these families, so they cannot differ. The names follow Prometheus' conventions.
 *
 * The value of a label is a name that an operator has chosen, a slot (an instance's stable position in its service), or
 * one of a few fixed words. It is never an id of an instance, and never comes from a request.
 */
#include "core/wire/gen/metrics.h"
#include "lib/base/latency_buckets.h"

#define METRIC_LABELS_MAX 3

enum metric_type { METRIC_GAUGE, METRIC_COUNTER, METRIC_HISTOGRAM };
enum metric_scale { METRIC_WHOLE = 1, METRIC_MILLI = 1000, METRIC_MICRO = 1000000 };

struct metric_label {
    const char *name;
    struct bytes value; /* empty: the point does not have the label */
};

struct metric_point {
    struct metric_label labels[METRIC_LABELS_MAX];
    uint64_t value;          /* divide by the family's scale; for a histogram, its sum */
    const uint64_t *buckets; /* for a histogram: LATENCY_BUCKETS counts, not cumulative */
    int64_t since_ms;        /* when a counter or histogram was 0 */
};

struct metric_family {
    const char *name, *help;
    enum metric_type type;
    enum metric_scale scale;
    const struct metric_point *points;
    size_t points_n;
};

/* Lists all families, including those without points, and returns their number. They are allocated in `mem`, and
 * borrow from the report. */
size_t metric_families_list(const struct metric_family **ret, const struct metrics_report *report,
                            struct arena *mem);

#endif
