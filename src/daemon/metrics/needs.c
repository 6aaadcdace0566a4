#include "daemon/metrics/needs.h"

#include "lib/base/buf.h"
#include "lib/base/mem.h"
#include "metrics/store/packed_value.h"
#include "metrics/store/window.h"

#include <string.h>

#define HOUR_S      3600u
#define WEEK_S      (7 * 24 * HOUR_S)
#define FINE_STEP_S 300u
#define STEPS_MAX   4096u

static struct bytes last_component(struct bytes series)
{
    size_t at = series.len;

    while (at > 0 && series.data[at - 1] != '/')
        at--;
    return bytes_of(series.data + at, series.len - at);
}

/* Returns the completed steps of the last `span_s` seconds. The caller frees the array. */
static uint64_t *read_values(const struct history *h, const struct history_series *source,
                             uint64_t span_s, uint32_t step_s, uint64_t now_s, uint32_t *ret_n)
{
    uint64_t to_s = now_s / step_s * step_s;
    struct window w =
        window_fit(h, to_s > span_s ? to_s - span_s : 0, to_s, step_s, STEPS_MAX, now_s);
    uint64_t *ret = mem_alloc((w.steps + 1) * sizeof(*ret));

    window_read(h, &w, &source->column, 1, ret);
    *ret_n = w.steps;
    return ret;
}

/* Finds service/SERVICE/starting for the series instance/SERVICE/SLOT/cpu. Returns false if the history does not
 * have it. */
static bool find_starting(const struct history *h, struct bytes cpu, struct history_series *ret)
{
    const uint8_t *name = cpu.data + strlen("instance/");
    const uint8_t *end = memchr(name, '/', cpu.len - strlen("instance/"));
    struct buf wanted = {0};
    bool found = false;

    buf_printf(&wanted, "service/%.*s/" METRIC_STARTING, end ? (int)(end - name) : 0, name);
    for (uint32_t at = 0; !found && history_next(h, &at, ret);)
        found = bytes_equal(ret->name, buf_bytes(&wanted));
    buf_deinit(&wanted);
    return found;
}

/* Ignores the CPU usage during startup. Unlike a lack of memory, a lack of CPU only slows a start down. */
static void omit_starts(const struct history *h, const struct history_series *source,
                        uint64_t now_s, uint64_t *used)
{
    struct history_series series;
    uint32_t n;

    if (!find_starting(h, source->name, &series))
        return;
    uint64_t *starting = read_values(h, &series, WEEK_S, FINE_STEP_S, now_s, &n);

    for (uint32_t i = 0; i < n; i++)
        used[i] = starting[i] == METRIC_NONE ? used[i] : METRIC_NONE;
    mem_free(starting);
}

uint64_t needs_estimate(const struct history *h, const struct history_series *source,
                        uint64_t now_s)
{
    bool cpu = bytes_equal_str(last_component(source->name), "cpu");
    uint32_t n;

    if (!bytes_starts(source->name, bytes_str("instance/")) ||
        (!cpu && !bytes_equal_str(last_component(source->name), "memory")))
        return METRIC_NONE;
    uint64_t *used = read_values(h, source, WEEK_S, FINE_STEP_S, now_s, &n);

    if (cpu)
        omit_starts(h, source, now_s, used);
    uint64_t ret = cpu ? capacity_estimate_cpu(used, n) : capacity_estimate_memory(used, n);

    mem_free(used);
    return ret;
}

enum capacity_kind needs_usage_pattern(const struct history *h, const struct history_series *source,
                                       uint64_t now_s)
{
    uint32_t n;
    uint64_t *hours = read_values(h, source, 3 * WEEK_S, HOUR_S, now_s, &n);
    enum capacity_kind ret = capacity_kind(hours, n);

    mem_free(hours);
    return ret;
}

/* ---- hourly estimates ---- */

void needs_watch_deinit(struct needs_watch *w)
{
    arena_deinit(&w->mem);
    *w = (struct needs_watch){0};
}

static bool is_wanted(const struct bytes *patterns, uint32_t n, struct bytes series)
{
    uint32_t i = 0;

    while (i < n && !metric_matches(patterns[i], series))
        i++;
    return i < n;
}

static void compute_estimates(struct needs_watch *w, const struct history *h,
                              const struct bytes *patterns, uint64_t now_s)
{
    struct history_series source;

    w->items = arena_array(&w->mem, NEEDS_MAX, sizeof(*w->items));
    for (uint32_t at = 0; w->count < NEEDS_MAX && history_next(h, &at, &source);) {
        uint64_t value = is_wanted(patterns, w->patterns_n, source.name)
                             ? needs_estimate(h, &source, now_s)
                             : METRIC_NONE;
        struct bytes metric = last_component(source.name);

        if (value == METRIC_NONE)
            continue;
        w->items[w->count++] = (struct metric_value){
            .series = bytes_str(arena_printf(&w->mem, "%.*s" METRIC_NEEDS BYTES_FMT,
                                             (int)(source.name.len - metric.len),
                                             (const char *)source.name.data, BYTES_ARG(metric))),
            .value = value,
            .unit = (enum metric_unit)source.unit};
    }
}

uint32_t needs_watch_update(struct needs_watch *w, const struct history *h,
                            const struct bytes *patterns, uint32_t patterns_n, uint64_t now_s,
                            struct metric_value *ret, struct arena *mem)
{
    if (!patterns_n && !w->patterns_n)
        return 0;
    if (w->hour != now_s / HOUR_S || w->patterns_n != patterns_n) {
        needs_watch_deinit(w);
        w->hour = now_s / HOUR_S;
        w->patterns_n = patterns_n;
        if (patterns_n)
            compute_estimates(w, h, patterns, now_s);
    }
    for (uint32_t i = 0; i < w->count; i++) {
        ret[i] = w->items[i];
        ret[i].series = arena_bytes(mem, ret[i].series);
    }
    return w->count;
}
