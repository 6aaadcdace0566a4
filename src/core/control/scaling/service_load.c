#include "core/control/scaling/service_load.h"

#include "lib/base/arena.h"

#define MILLICORES_PER_CPU 1000u
#define WEIGHT_MAX         100000u /* prevents overflow with thousands of hosts */

struct load_scan {
    const struct service_spec *spec;
    struct bytes instance_prefix, service_prefix; /* prefixes of the series names */
    uint64_t load;
    uint64_t requests, p50_us; /* from the current group of series */
    bool misses_slo, measured;
};

static struct bytes strip_prefix(struct bytes series, struct bytes prefix)
{
    return bytes_starts(series, prefix)
               ? bytes_of(series.data + prefix.len, series.len - prefix.len)
               : (struct bytes){0};
}

/* Returns the text after the last slash. */
static struct bytes last_part(struct bytes series)
{
    size_t at = series.len;

    while (at > 0 && series.data[at - 1] != '/')
        at--;
    return bytes_of(series.data + at, series.len - at);
}

static void add_cpu_load(struct load_scan *s, uint64_t percent)
{
    uint64_t reserved =
        s->spec->resources.cpu_millis ? s->spec->resources.cpu_millis : MILLICORES_PER_CPU;

    s->load += percent / 100 * MILLICORES_PER_CPU / reserved;
    s->measured = true;
}

/* Applies Little's law. Expects requests, latency_p50 and latency_p95 in that order. The mean latency is estimated
 * as p50 + 0.13 * (p95 - p50), which fits both constant and exponentially distributed latencies. */
static void add_request_load(struct load_scan *s, struct bytes metric, uint64_t value)
{
    uint64_t concurrency = s->spec->scale.concurrency ? s->spec->scale.concurrency : 1;

    if (bytes_equal_str(metric, "requests")) {
        s->requests = value;
        s->p50_us = 0;
        s->measured = true;
        s->load += value > 0; /* any request makes the load nonzero */
    } else if (bytes_equal_str(metric, "latency_p50")) {
        s->p50_us = value;
    } else if (bytes_equal_str(metric, "latency_p95")) {
        uint64_t mean_us = s->p50_us + (value > s->p50_us ? (value - s->p50_us) * 13 / 100 : 0);

        if (s->requests && s->p50_us)
            s->load += s->requests * mean_us / 1000000 / concurrency;
        s->misses_slo =
            s->misses_slo || (s->spec->scale.metric == SCALE_BY_LATENCY && s->requests &&
                              value > s->spec->sla.latency_p95_ms * UINT64_C(1000));
    }
}

static void scan_metric(struct load_scan *s, const struct metric_value *m)
{
    bool meshed = s->spec->mesh.kind != MESH_KIND_NONE,
         by_cpu = s->spec->scale.metric == SCALE_BY_CPU;
    struct bytes rest =
        strip_prefix(m->series, meshed && !by_cpu ? s->service_prefix : s->instance_prefix);
    struct bytes metric = last_part(rest);

    /* A local instance without mesh traffic is a measurement too: of zero load. */
    s->measured = s->measured || (meshed && strip_prefix(m->series, s->instance_prefix).len);

    if (!rest.len || m->value == METRIC_UNKNOWN)
        return;
    if (!by_cpu)
        add_request_load(s, metric, m->value);
    else if (bytes_equal_str(metric, "cpu"))
        add_cpu_load(s, m->starting ? 0 : m->value);
}

bool service_load_measure(const struct service_spec *spec, const struct metric_value *metrics,
                          uint32_t n, uint64_t *ret_load, bool *ret_slow)
{
    struct arena mem = {0};
    struct load_scan scan = {
        .spec = spec,
        .instance_prefix =
            bytes_str(arena_printf(&mem, "instance/" BYTES_FMT "/", BYTES_ARG(spec->name))),
        .service_prefix =
            bytes_str(arena_printf(&mem, "service/" BYTES_FMT "/", BYTES_ARG(spec->name)))};

    for (uint32_t i = 0; i < n; i++)
        scan_metric(&scan, &metrics[i]);
    *ret_load = scan.load;
    *ret_slow = scan.misses_slo;
    arena_deinit(&mem);
    return scan.measured;
}

void service_load_add(struct service_load_sum *sum, uint64_t load, uint32_t ceiling)
{
    uint64_t weight = load < WEIGHT_MAX ? load : WEIGHT_MAX;

    if (!ceiling) {
        sum->unbounded += load;
        return;
    }
    sum->bounded += load;
    sum->weighted_ceilings += weight * ceiling;
    sum->weights += weight;
}

uint64_t service_load_total(const struct service_load_sum *sum)
{
    uint64_t ceiling = sum->weights ? sum->weighted_ceilings / sum->weights : 0;

    return sum->unbounded + (sum->bounded < ceiling ? sum->bounded : ceiling);
}

struct instance_size service_load_max_needs(const struct service_spec *spec,
                                            const struct metric_value *metrics, uint32_t n)
{
    struct arena mem = {0};
    struct bytes instances =
        bytes_str(arena_printf(&mem, "instance/" BYTES_FMT "/", BYTES_ARG(spec->name)));
    struct instance_size ret = {0};

    for (uint32_t i = 0; i < n; i++) {
        struct bytes metric = last_part(strip_prefix(metrics[i].series, instances));
        uint64_t value = metrics[i].value, cpu = value * MILLICORES_PER_CPU / 100000;

        if (value == METRIC_UNKNOWN)
            continue;
        if (bytes_equal_str(metric, METRIC_NEEDS "cpu") && cpu > ret.cpu_millis)
            ret.cpu_millis = cpu;
        else if (bytes_equal_str(metric, METRIC_NEEDS "memory") && value > ret.memory_bytes)
            ret.memory_bytes = value;
    }
    arena_deinit(&mem);
    return ret;
}
