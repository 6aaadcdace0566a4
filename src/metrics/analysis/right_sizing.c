#include "metrics/analysis/right_sizing.h"

#include "formats/spec/service_write.h"
#include "formats/view/chart.h"
#include "formats/view/view_yaml.h"

#include <math.h>
#include <stdlib.h>

#define DAY_MS              (24 * INT64_C(3600000))
#define DISK_DAYS           28
#define MIB                 (UINT64_C(1) << 20)
#define CPU_STEP_MILLIS     10u
#define VALUE_PER_CPU_MILLI 100u /* the history has thousandths of a percent */
#define TOLERANCE_PERCENT   10u
#define PATTERN_NEW         "new"

/* ---- advice ---- */

void right_sizing_init(struct right_sizing *advice, const struct service_info *service)
{
    *advice = (struct right_sizing){.service = service,
                                    .cpu_millis = METRIC_NONE,
                                    .memory_bytes = METRIC_NONE,
                                    .pattern = bytes_str(PATTERN_NEW)};
}

struct get_history right_sizing_query(const struct right_sizing *advice, struct arena *mem)
{
    static const char *const metrics[] = {"cpu", "memory"};
    struct bytes *series = arena_array(mem, 2, sizeof(*series));

    for (unsigned i = 0; i < 2; i++)
        series[i] = bytes_str(arena_printf(mem, "instance/" BYTES_FMT "/*/%s",
                                           BYTES_ARG(advice->service->name), metrics[i]));
    return (struct get_history){.series = series, .series_n = 2, .recommend = true};
}

static void raise_amount(uint64_t *amount, uint64_t estimate, uint64_t step)
{
    uint64_t rounded = estimate ? (estimate + step - 1) / step * step : step;

    if (*amount == METRIC_NONE || rounded > *amount)
        *amount = rounded;
}

/* In each series, `recommendation` is the host's estimate plus 1, or 0 if it has
 * none. */
void right_sizing_add_host(struct right_sizing *advice, const struct history_values *response)
{
    for (uint32_t i = 0; i < response->series_n; i++) {
        const struct history_values_series *s = &response->series[i];
        bool is_cpu = s->unit == METRIC_UNIT_PERCENT;

        if (is_cpu && !bytes_equal_str(s->pattern, PATTERN_NEW))
            advice->pattern = s->pattern;
        if (s->recommendation && is_cpu)
            raise_amount(&advice->cpu_millis, (s->recommendation - 1) / VALUE_PER_CPU_MILLI,
                         CPU_STEP_MILLIS);
        else if (s->recommendation)
            raise_amount(&advice->memory_bytes, s->recommendation - 1, MIB);
    }
}

static bool amount_differs(uint64_t requested, uint64_t advised)
{
    uint64_t difference = requested > advised ? requested - advised : advised - requested;

    return advised != METRIC_NONE &&
           (!requested || difference * 100 > requested * TOLERANCE_PERCENT);
}

bool right_sizing_differs(const struct right_sizing *advice)
{
    const struct resources *requested = &advice->service->spec->resources;

    return amount_differs(requested->cpu_millis, advice->cpu_millis) ||
           amount_differs(requested->memory_bytes, advice->memory_bytes);
}

void right_sizing_add_to_total(struct right_sizing_total *total, const struct right_sizing *advice)
{
    const struct resources *requested = &advice->service->spec->resources;
    int64_t count = advice->service->count;

    if (amount_differs(requested->cpu_millis, advice->cpu_millis))
        total->cpu_millis += count * ((int64_t)requested->cpu_millis - (int64_t)advice->cpu_millis);
    if (amount_differs(requested->memory_bytes, advice->memory_bytes))
        total->memory_mib += count *
                             ((int64_t)requested->memory_bytes - (int64_t)advice->memory_bytes) /
                             (int64_t)MIB;
}

/* ---- output ---- */

static void print_cpu(struct buf *out, uint64_t millis)
{
    if (!millis || millis == METRIC_NONE)
        buf_str(out, millis ? "not known" : "none");
    else
        buf_printf(out, "%llu.%02llu", (unsigned long long)(millis / 1000),
                   (unsigned long long)(millis % 1000 / 10));
}

static void print_memory(struct buf *out, uint64_t bytes)
{
    if (!bytes || bytes == METRIC_NONE)
        buf_str(out, bytes ? "not known" : "none");
    else
        chart_print_value(out, METRIC_UNIT_BYTES, bytes);
}

void right_sizing_print_titles(struct buf *out)
{
    buf_printf(out, "%-24s  %-9s  %10s  %10s  %10s  %10s\n", "SERVICE", "COURSE", "CPU", "ADVISED",
               "MEMORY", "ADVISED");
}

void right_sizing_print_row(struct buf *out, const struct right_sizing *advice)
{
    const struct resources *requested = &advice->service->spec->resources;
    struct buf cells[4] = {{0}};

    print_cpu(&cells[0], requested->cpu_millis);
    print_cpu(&cells[1], advice->cpu_millis);
    print_memory(&cells[2], requested->memory_bytes);
    print_memory(&cells[3], advice->memory_bytes);
    buf_printf(out, "%-24.*s  %-9.*s", (int)advice->service->name.len,
               (const char *)advice->service->name.data, (int)advice->pattern.len,
               (const char *)advice->pattern.data);
    for (unsigned i = 0; i < 4; i++) {
        buf_printf(out, "  %10s", buf_cstr(&cells[i]));
        buf_deinit(&cells[i]);
    }
    buf_str(out, right_sizing_differs(advice) ? "  change it\n" : "  fits\n");
}

static json_t *json_of_amount(uint64_t value)
{
    return value == METRIC_NONE ? json_null() : json_integer((json_int_t)value);
}

json_t *right_sizing_json(const struct right_sizing *advice)
{
    const struct resources *requested = &advice->service->spec->resources;

    return json_pack(
        "{s:o, s:o, s:o, s:o, s:o, s:o}", "service", view_json_text(advice->service->name),
        "course", view_json_text(advice->pattern), "cpu_millis",
        json_of_amount(requested->cpu_millis), "cpu_millis_advised",
        json_of_amount(advice->cpu_millis), "memory_bytes", json_of_amount(requested->memory_bytes),
        "memory_bytes_advised", json_of_amount(advice->memory_bytes));
}

void right_sizing_print_file(struct buf *out, const struct right_sizing *advice)
{
    struct service_spec spec = *advice->service->spec;

    if (!right_sizing_differs(advice))
        return;
    spec.resources.cpu_millis =
        advice->cpu_millis == METRIC_NONE ? spec.resources.cpu_millis : advice->cpu_millis;
    spec.resources.memory_bytes =
        advice->memory_bytes == METRIC_NONE ? spec.resources.memory_bytes : advice->memory_bytes;
    buf_str(out, out->len ? "---\n" : "");
    service_write(out, &spec);
}

void right_sizing_print_total(struct buf *out, const struct right_sizing_total *total)
{
    if (total->cpu_millis)
        buf_printf(out, "%s %.2f CPUs", total->cpu_millis > 0 ? "frees" : "takes",
                   fabs((double)total->cpu_millis / 1000));
    if (total->memory_mib)
        buf_printf(out, "%s%s %lld MiB", total->cpu_millis ? ", " : "",
                   total->memory_mib > 0 ? "frees" : "takes", llabs((long long)total->memory_mib));
    if (total->cpu_millis || total->memory_mib)
        buf_str(
            out,
            " of schedulable capacity: `kith metrics advise --apply` applies this without a restart\n");
}

/* ---- disks ---- */

struct get_history right_sizing_disk_query(int64_t now_ms, struct arena *mem)
{
    struct bytes *series = arena_alloc(mem, sizeof(*series));

    *series = bytes_str("host/disk_free");
    return (struct get_history){
        .series = series, .series_n = 1, .from_ms = now_ms - DISK_DAYS * DAY_MS, .step_ms = DAY_MS};
}

bool right_sizing_forecast_disk(struct capacity_full *ret, const struct history_values *response,
                                struct arena *mem)
{
    if (!response->series_n)
        return false;
    const struct history_values_series *s = &response->series[0];
    uint64_t *free_bytes = arena_array(mem, s->values_n + 1, sizeof(*free_bytes));

    for (uint32_t i = 0; i < s->values_n; i++)
        free_bytes[i] = s->values[i] ? s->values[i] - 1 : METRIC_NONE;
    return capacity_forecast_full(free_bytes, s->values_n, ret);
}

void right_sizing_print_disk(struct buf *out, struct bytes host, const struct capacity_full *full)
{
    if (full->soonest >= CAPACITY_DAYS_MAX)
        return;
    buf_printf(out, "the disk of " BYTES_FMT " will be full in ", BYTES_ARG(host));
    if (full->likely < CAPACITY_DAYS_MAX)
        buf_printf(out, "%u days, ", full->likely);
    if (full->latest < CAPACITY_DAYS_MAX)
        buf_printf(out, "80 %% likely between %u and %u\n", full->soonest, full->latest);
    else
        buf_printf(out, "at the earliest in %u days\n", full->soonest);
}

json_t *right_sizing_disk_json(struct bytes host, const struct capacity_full *full)
{
    return json_pack("{s:o, s:i, s:i, s:i}", "host", view_json_text(host), "disk_full_days",
                     full->likely, "soonest_days", full->soonest, "latest_days", full->latest);
}
