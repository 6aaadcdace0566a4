#include "daemon/metrics/anomaly_watch.h"

#include "core/control/alerts/alert_text.h"
#include "lib/base/mem.h"
#include "metrics/forecast/anomaly.h"
#include "metrics/store/window.h"

#include <string.h>

#define DAY_S           86400u
#define FINE_SPAN_S     (8 * DAY_S - 2 * ANOMALY_STEP_S) /* retention of 5-minute means */
#define COARSE_STEP_S   1200u                            /* step of older values */
#define TRAINING_SPAN_S (28 * DAY_S)
#define STEPS_MAX       4096u
#define SCORE_SCALE     1000

struct anomaly_series {
    struct bytes name; /* owned */
    struct anomaly *model;
    uint64_t until_s; /* values up to this time were processed */
    uint64_t alarm_s; /* the last alarm; 0: none */
    uint64_t score;
    struct bytes why; /* owned */
};

static void free_series(struct anomaly_series *s)
{
    mem_free((void *)(uintptr_t)s->name.data);
    mem_free((void *)(uintptr_t)s->why.data);
    mem_free(s->model);
}

void anomaly_watch_deinit(struct anomaly_watch *w)
{
    for (uint32_t i = 0; i < w->count; i++)
        free_series(&w->items[i]);
    mem_free(w->items);
    *w = (struct anomaly_watch){0};
}

/* ---- explaining an alarm ---- */

static struct bytes last_part(struct bytes series)
{
    size_t at = series.len;

    while (at > 0 && series.data[at - 1] != '/')
        at--;
    return bytes_of(series.data + at, series.len - at);
}

static uint64_t round_to_u64(double value)
{
    return value < 1e18 ? (uint64_t)(value + .5) : (uint64_t)1e18;
}

static void explain_alarm(struct anomaly_series *s, enum metric_unit unit, double value)
{
    const struct anomaly *model = s->model;
    struct buf text = {0};

    buf_printf(&text, BYTES_FMT " is ", BYTES_ARG(last_part(s->name)));
    alert_text_print_value(&text, round_to_u64(value), unit);
    if (model->sustained) {
        buf_printf(&text,
                   ", and for an hour it was further %s the expected value than at any time in "
                   "four weeks; expected ",
                   value > model->expected ? "above" : "below");
        alert_text_print_value(&text, round_to_u64(model->expected), unit);
    } else {
        buf_str(&text, ", and the closest value in four weeks was ");
        alert_text_print_value(&text, round_to_u64(model->nearest_value), unit);
    }
    mem_free((void *)(uintptr_t)s->why.data);
    s->why = bytes_of(mem_copy(text.data, text.len), text.len);
    buf_deinit(&text);
}

/* ---- feeding the model ---- */

static void feed_model(struct anomaly_series *s, const struct history *h,
                       const struct history_series *source, uint64_t to_s, uint32_t step_s,
                       uint64_t now_s)
{
    struct window w = window_fit(h, s->until_s, to_s, step_s, STEPS_MAX, now_s);
    uint64_t *values = mem_alloc(w.steps * sizeof(*values));

    window_read(h, &w, &source->column, 1, values);
    for (uint32_t i = 0; i < w.steps; i++) {
        uint64_t at_s = w.from_s + (uint64_t)i * w.step_s;

        if (values[i] == METRIC_NONE || at_s < s->until_s || at_s + w.step_s > to_s)
            continue;
        if (step_s != ANOMALY_STEP_S) {
            anomaly_preload(s->model, at_s, (double)values[i]);
        } else if (anomaly_add(s->model, at_s, (double)values[i])) {
            s->alarm_s = at_s + step_s;
            s->score = (uint64_t)(s->model->score * SCORE_SCALE);
            explain_alarm(s, (enum metric_unit)source->unit, (double)values[i]);
        }
    }
    s->until_s = to_s;
    mem_free(values);
}

static void catch_up(struct anomaly_series *s, const struct history *h,
                     const struct history_series *source, uint64_t now_s)
{
    uint64_t to_s = now_s / ANOMALY_STEP_S * ANOMALY_STEP_S;

    if (s->until_s > now_s || s->until_s + FINE_SPAN_S < to_s) { /* a new series, or a clock step */
        anomaly_init(s->model, ANOMALY_STEP_S);
        s->until_s =
            (to_s > TRAINING_SPAN_S ? to_s - TRAINING_SPAN_S : 0) / COARSE_STEP_S * COARSE_STEP_S;
        feed_model(s, h, source,
                   (to_s > FINE_SPAN_S ? to_s - FINE_SPAN_S : 0) / COARSE_STEP_S * COARSE_STEP_S +
                       COARSE_STEP_S,
                   COARSE_STEP_S, now_s);
    }
    if (s->until_s < to_s)
        feed_model(s, h, source, to_s, ANOMALY_STEP_S, now_s);
}

/* ---- selecting series ---- */

static bool is_wanted(const struct bytes *patterns, uint32_t n, struct bytes series)
{
    for (uint32_t i = 0; i < n; i++) {
        if (metric_matches(patterns[i], series))
            return true;
    }
    return false;
}

static struct metric_value make_metric(const struct anomaly_series *s, uint64_t now_s,
                                       struct arena *mem)
{
    struct bytes last = last_part(s->name);
    bool anomalous =
        s->alarm_s && now_s >= s->alarm_s && now_s - s->alarm_s < ANOMALY_WATCH_ALARM_S;

    return (struct metric_value){
        .series = bytes_str(arena_printf(mem, "%.*s" METRIC_ANOMALY BYTES_FMT,
                                         (int)(s->name.len - last.len), (const char *)s->name.data,
                                         BYTES_ARG(last))),
        .value = anomalous ? s->score : 0,
        .why = anomalous ? arena_bytes(mem, s->why) : (struct bytes){0},
        .unit = METRIC_UNIT_COUNT};
}

/* A merge join: the history and w->items are both sorted by name. */
uint32_t anomaly_watch_update(struct anomaly_watch *w, const struct history *h,
                              const struct bytes *patterns, uint32_t patterns_n, uint64_t now_s,
                              struct metric_value *ret, struct arena *mem)
{
    struct anomaly_watch next = {0};
    struct history_series source;
    uint32_t old_index = 0, added = 0;

    if (patterns_n)
        next.items = mem_alloc(ANOMALY_WATCH_MAX * sizeof(*next.items));
    for (uint32_t at = 0;
         patterns_n && next.count < ANOMALY_WATCH_MAX && history_next(h, &at, &source);) {
        if (!is_wanted(patterns, patterns_n, source.name))
            continue;
        while (old_index < w->count && bytes_compare(w->items[old_index].name, source.name) < 0)
            free_series(&w->items[old_index++]);
        struct anomaly_series *s = &next.items[next.count];

        if (old_index < w->count && bytes_equal(w->items[old_index].name, source.name)) {
            *s = w->items[old_index++];
        } else if (added++ < ANOMALY_WATCH_BUILD_MAX) {
            s->name = bytes_of(mem_copy(source.name.data, source.name.len), source.name.len);
            s->model = mem_alloc(sizeof(*s->model));
        } else {
            continue;
        }
        catch_up(s, h, &source, now_s);
        ret[next.count++] = make_metric(s, now_s, mem);
    }
    while (old_index < w->count)
        free_series(&w->items[old_index++]);
    mem_free(w->items);
    *w = next;
    return next.count;
}
