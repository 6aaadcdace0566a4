#include "daemon/metrics/demand_watch.h"

#include "lib/base/mem.h"
#include "metrics/forecast/minutes.h"
#include "metrics/store/packed_value.h"
#include "metrics/store/window.h"

#define MINUTE_S    60u
#define RETENTION_S (2 * 86400u - 2 * MINUTE_S) /* retention of per-minute values */
/* The number of recent forecasts whose target time has not passed yet. */
#define FORECASTS_MAX (DEMAND_WATCH_AHEAD + 1)
#define STEPS_MAX     4096u

struct demand_series {
    struct bytes name; /* owned */
    struct minutes *model;
    uint64_t fed_until_s;
    double forecasts[FORECASTS_MAX];
    uint32_t forecasts_n;
    bool active;
};

static void free_series(struct demand_series *s)
{
    mem_free((void *)(uintptr_t)s->name.data);
    mem_free(s->model);
}

void demand_watch_deinit(struct demand_watch *w)
{
    for (uint32_t i = 0; i < w->count; i++)
        free_series(&w->items[i]);
    mem_free(w->items);
    *w = (struct demand_watch){0};
}

static struct demand_series *find_or_add_series(struct demand_watch *w, struct bytes name)
{
    uint32_t i = 0;
    while (i < w->count && !bytes_equal(w->items[i].name, name))
        i++;
    if (i == DEMAND_WATCH_MAX)
        return NULL;
    if (i == w->count) {
        w->items = mem_grow(w->items, ++w->count, sizeof *w->items);
        w->items[i] =
            (struct demand_series){.name = bytes_of(mem_copy(name.data, name.len), name.len),
                                   .model = mem_alloc(sizeof(struct minutes))};
        minutes_init(w->items[i].model, MINUTE_S, DEMAND_WATCH_AHEAD);
    }
    return &w->items[i];
}

/* Feeds the completed minutes to the model. */
static void catch_up(struct demand_series *s, const struct history *h, uint32_t column,
                     uint64_t now_s)
{
    uint64_t to_s = now_s / MINUTE_S * MINUTE_S;
    if (s->fed_until_s == 0 || s->fed_until_s > to_s || s->fed_until_s + RETENTION_S < to_s)
        s->fed_until_s = to_s > RETENTION_S ? to_s - RETENTION_S : 0;
    if (s->fed_until_s == to_s)
        return;
    struct window w = window_fit(h, s->fed_until_s, to_s, MINUTE_S, STEPS_MAX, now_s);
    uint64_t *values = mem_alloc(w.steps * sizeof *values);
    window_read(h, &w, &column, 1, values);
    for (uint32_t i = 0; i < w.steps; i++) {
        if (values[i] == METRIC_NONE)
            continue;
        minutes_add(s->model, w.from_s + (uint64_t)i * w.step_s, (double)values[i]);
        s->forecasts[s->forecasts_n++ % FORECASTS_MAX] = s->model->p90;
    }
    s->fed_until_s = to_s;
    mem_free(values);
}

static struct metric_value make_metric(const struct demand_series *s, struct arena *mem)
{
    const struct bytes end = bytes_str("demand");
    double peak = 0;
    for (uint32_t i = 0; i < FORECASTS_MAX && i < s->forecasts_n; i++)
        peak = s->forecasts[i] > peak ? s->forecasts[i] : peak;
    return (struct metric_value){
        .series = bytes_str(arena_printf(mem, "%.*sexpected", (int)(s->name.len - end.len),
                                         (const char *)s->name.data)),
        .value = peak < 1e15 ? (uint64_t)peak : (uint64_t)1e15,
        .unit = METRIC_UNIT_COUNT};
}

static void drop_inactive(struct demand_watch *w)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; i < w->count; i++) {
        if (w->items[i].active)
            w->items[kept++] = w->items[i];
        else
            free_series(&w->items[i]);
    }
    w->count = kept;
    for (uint32_t i = 0; i < kept; i++)
        w->items[i].active = false;
}

uint32_t demand_watch_update(struct demand_watch *w, const struct history *h, uint64_t now_s,
                             struct metric_value *ret, struct arena *mem)
{
    const struct bytes wanted = bytes_str("service/*/demand");
    struct history_series source;
    uint32_t n = 0;
    for (uint32_t at = 0; history_next(h, &at, &source);) {
        struct demand_series *s =
            metric_matches(wanted, source.name) ? find_or_add_series(w, source.name) : NULL;
        if (s == NULL)
            continue;
        catch_up(s, h, source.column, now_s);
        s->active = s->model->step + 5 > now_s / MINUTE_S;
        if (s->active && s->model->values_n >= DEMAND_WATCH_WARMUP)
            ret[n++] = make_metric(s, mem);
    }
    drop_inactive(w);
    return n;
}
