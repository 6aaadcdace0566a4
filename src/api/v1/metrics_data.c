#include "api/v1/metrics_data.h"

#include "api/v1/metrics.h"
#include "formats/view/metric_families.h"

#include <inttypes.h>

/* `bound`: the label le, or NULL. */
static void begin_sample(struct buf *out, const struct metric_family *f, const char *suffix,
                         const struct metric_point *p, const char *bound)
{
    uint8_t separator = '{';

    buf_str(out, f->name);
    buf_str(out, suffix);
    for (const struct metric_label *l = p->labels; l < p->labels + METRIC_LABELS_MAX; l++) {
        if (!l->value.len)
            continue;
        buf_byte(out, separator);
        metrics_write_label(out, l->name, l->value);
        separator = ',';
    }
    if (bound) {
        buf_byte(out, separator);
        metrics_write_label(out, "le", bytes_str(bound));
    }
    buf_str(out, separator == ',' || bound ? "} " : " ");
}

static void end_sample(struct buf *out, uint64_t value, enum metric_scale scale)
{
    if (scale == METRIC_WHOLE)
        buf_printf(out, "%" PRIu64 "\n", value);
    else
        buf_printf(out, "%" PRIu64 ".%0*" PRIu64 "\n", value / scale, scale == METRIC_MILLI ? 3 : 6,
                   value % scale);
}

static void write_histogram(struct buf *out, const struct metric_family *f,
                            const struct metric_point *p, const char *const *bounds)
{
    uint64_t count = 0;

    for (size_t i = 0; i < LATENCY_BUCKETS; i++) {
        count += p->buckets[i];
        begin_sample(out, f, "_bucket", p, bounds[i]);
        end_sample(out, count, METRIC_WHOLE);
    }
    begin_sample(out, f, "_sum", p, /* bound= */ NULL);
    end_sample(out, p->value, f->scale);
    begin_sample(out, f, "_count", p, /* bound= */ NULL);
    end_sample(out, count, METRIC_WHOLE);
}

static void write_family(struct buf *out, const struct metric_family *f, const char *const *bounds)
{
    static const char *const types[] = {
        [METRIC_GAUGE] = "gauge", [METRIC_COUNTER] = "counter", [METRIC_HISTOGRAM] = "histogram"};

    buf_printf(out, "# HELP %s %s\n# TYPE %s %s\n", f->name, f->help, f->name, types[f->type]);
    for (size_t i = 0; i < f->points_n; i++) {
        if (f->type == METRIC_HISTOGRAM) {
            write_histogram(out, f, &f->points[i], bounds);
            continue;
        }
        begin_sample(out, f, "", &f->points[i], /* bound= */ NULL);
        end_sample(out, f->points[i].value, f->scale);
    }
}

void metrics_data_write(struct buf *out, const struct metrics_report *report)
{
    static const uint32_t bounds_us[LATENCY_BUCKETS - 1] = {LATENCY_BOUNDS_US};
    const char *bounds[LATENCY_BUCKETS] = {[LATENCY_BUCKETS - 1] = "+Inf"};
    const struct metric_family *families;
    struct arena mem = {0};
    size_t n = metric_families_list(&families, report, &mem);

    for (size_t i = 0; i < LATENCY_BUCKETS - 1; i++)
        bounds[i] = arena_printf(&mem, "%g", bounds_us[i] / 1e6);
    for (size_t i = 0; i < n; i++)
        write_family(out, &families[i], bounds);
    arena_deinit(&mem);
}
