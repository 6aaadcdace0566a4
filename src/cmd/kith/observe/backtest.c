/* `kith scale backtest`: what `scale:` would have done with the work of the last days. */
#include "base/mem.h"
#include "cmd/kith/ask.h"
#include "cmd/kith/deploy/files.h"
#include "cmd/kith/object.h"
#include "control/scaling/scale_policy.h"
#include "control/scaling/work.h"
#include "metrics/forecast/minutes.h"
#include "spec/units.h"
#include "view/view.h"

#include <stdlib.h>
#include <string.h>

#define MINUTE_MS  60000
#define SINCE_MS   (2 * 24 * 60 * INT64_C(60000)) /* minutes are kept so long */
#define SINCE_MOST (60 * 24 * 60 * INT64_C(60000))
#define LOOKS      6u /* at each minute */
#define AHEAD      2u /* minutes, as the daemon looks */
#define MAX_ELSE   100u

struct backtest {
    const struct service_spec *spec;
    struct scale_spec scale;
    uint32_t is; /* instances now */
    int64_t from_ms;
    uint32_t step_ms, steps;
    uint64_t *busy; /* thousandths of an instance, and 1; 0: nothing was measured */
    bool *slow;
};

/* ---- the work that there was ---- */

static bool ends(struct bytes series, const char *figure)
{
    size_t len = strlen(figure);

    return series.len > len && memcmp(series.data + series.len - len, figure, len) == 0;
}

static const struct history_values_series *beside(const struct history_values *h,
                                                  struct bytes requests, const char *figure)
{
    size_t begin = requests.len - strlen("requests");

    for (uint32_t i = 0; i < h->series_n; i++) {
        if (h->series[i].series.len == begin + strlen(figure) &&
            ends(h->series[i].series, figure) &&
            memcmp(h->series[i].series.data, requests.data, begin) == 0)
            return &h->series[i];
    }
    return NULL;
}

static void add(struct metric_value *figures, uint32_t *n, const struct history_values_series *s,
                uint32_t step)
{
    if (s && step < s->values_n && s->values[step])
        figures[(*n)++] = (struct metric_value){
            .series = s->series, .value = s->values[step] - 1, .unit = s->unit};
}

static uint64_t count_starting(const struct history_values *h, uint32_t step)
{
    for (uint32_t i = 0; i < h->series_n; i++) {
        const struct history_values_series *s = &h->series[i];

        if (ends(s->series, "/" METRIC_STARTING) && step < s->values_n && s->values[step])
            return (s->values[step] - 1 + 999) / 1000;
    }
    return 0;
}

/* The history has only the number of instances that were starting. The busiest ones are taken for them. */
static void mark_starting(struct metric_value *figures, uint32_t n, uint64_t starting)
{
    for (; starting; starting--) {
        struct metric_value *busiest = NULL;

        for (struct metric_value *f = figures; f < figures + n; f++) {
            if (ends(f->series, "/cpu") && !f->starting && (!busiest || f->value > busiest->value))
                busiest = f;
        }
        if (!busiest)
            return;
        busiest->starting = true;
    }
}

/* Of one host, in the order in which a daemon tells them. */
static void add_host(struct kith *k, struct backtest *b, const struct history_values *h)
{
    struct metric_value *figures = arena_array(&k->mem, h->series_n + 1, sizeof(*figures));

    if (h->step_ms != b->step_ms)
        return;
    for (uint32_t step = 0; step < h->steps; step++) {
        int64_t at = (h->from_ms - b->from_ms) / b->step_ms + step;
        uint32_t n = 0;
        uint64_t busy;
        bool slow;

        for (uint32_t i = 0; i < h->series_n; i++) {
            const struct history_values_series *s = &h->series[i];

            if (ends(s->series, "/cpu") || ends(s->series, "/requests"))
                add(figures, &n, s, step);
            if (!ends(s->series, "/requests"))
                continue;
            add(figures, &n, beside(h, s->series, "latency_p50"), step);
            add(figures, &n, beside(h, s->series, "latency_p95"), step);
        }
        mark_starting(figures, n, count_starting(h, step));
        if (at < 0 || at >= b->steps || !n || !work_seen(b->spec, figures, n, &busy, &slow))
            continue;
        b->busy[at] += busy + !b->busy[at];
        b->slow[at] = b->slow[at] || slow;
    }
}

static int gather(struct kith *k, struct backtest *b, int64_t since_ms)
{
    static const char *const figures[][2] = {
        {"instance", "*/cpu"},         {"instance", "*/requests"},  {"instance", "*/latency_p50"},
        {"instance", "*/latency_p95"}, {"service", "requests"},     {"service", "latency_p50"},
        {"service", "latency_p95"},    {"service", METRIC_STARTING}};
    enum { FIGURES = sizeof(figures) / sizeof(figures[0]) };
    struct bytes series[FIGURES];
    int status = KITH_DONE;
    int64_t now_ms = ask_wall_ms();
    const struct member_list *all =
        ask(k, WIRE_GET_MEMBERS, &(struct get_members){0}, WIRE_MEMBER_LIST, &status);

    for (size_t i = 0; i < FIGURES; i++)
        series[i] = bytes_str(arena_printf(&k->mem, "%s/" BYTES_FMT "/%s", figures[i][0],
                                           BYTES_ARG(b->spec->name), figures[i][1]));
    for (uint32_t i = 0; all && i < all->members_n; i++) {
        struct get_history question = {
            .series = series,
            .series_n = FIGURES,
            .node = bytes_str(arena_printf(&k->mem, "%s", ulid_text(&all->members[i].id).s)),
            .from_ms = now_ms - since_ms,
            .step_ms = b->step_ms ? b->step_ms : MINUTE_MS};
        struct ask a = {0};

        if (all->members[i].state == MEMBER_STATE_ALIVE)
            a = ask_once(k, WIRE_GET_HISTORY, &question, ask_timeout_ms(k, ASK_TIMEOUT_MS));
        const struct history_values *h =
            a.result == KITH_CLIENT_OK && a.kind == WIRE_HISTORY_VALUES ? a.answer : NULL;

        if (!h || !h->series_n || !h->steps)
            continue;
        if (!b->steps) {
            b->from_ms = h->from_ms;
            b->step_ms = h->step_ms;
            b->steps = h->steps;
            b->busy = arena_array(&k->mem, h->steps, sizeof(*b->busy));
            b->slow = arena_array(&k->mem, h->steps, sizeof(*b->slow));
        }
        add_host(k, b, h);
    }
    return status;
}

/* ---- what would have been ---- */

struct outcome {
    uint64_t instance_ms;
    uint32_t most, least, short_steps, changes, turns, known;
};

static void count(struct outcome *o, const struct backtest *b, uint32_t step, uint32_t instances)
{
    o->instance_ms += (uint64_t)instances * b->step_ms;
    o->short_steps += b->busy[step] - 1 > instances * UINT64_C(1000);
    o->most = instances > o->most ? instances : o->most;
    o->least = instances < o->least ? instances : o->least;
    o->known++;
}

static struct outcome replay(const struct backtest *b)
{
    struct outcome o = {.least = UINT32_MAX};
    struct minutes *minutes = mem_alloc(sizeof(*minutes));
    struct scale_past past = {0};
    uint32_t is = b->is;
    bool grew = false;

    minutes_init(minutes, b->step_ms / 1000, AHEAD);
    for (uint32_t step = 0; step < b->steps; step++) {
        int64_t at_ms = b->from_ms + (int64_t)step * b->step_ms;
        struct scale_load load = {.expected = (uint64_t)minutes->high};

        if (!b->busy[step])
            continue;
        load.now = b->busy[step] - 1;
        load.slow = b->slow[step];
        count(&o, b, step, is);
        for (uint32_t look = 0; look < LOOKS; look++) {
            uint32_t to = scale_decide(&past, &b->scale, &load, is,
                                       (at_ms + look * b->step_ms / LOOKS) * KITH_MS)
                              .count;

            o.changes += to != is;
            o.turns += to < is && grew;
            grew = to == is ? grew : to > is;
            is = to;
        }
        minutes_add(minutes, (uint64_t)at_ms / 1000, (double)load.now);
    }
    mem_free(minutes);
    return o;
}

static struct outcome as_it_is(const struct backtest *b)
{
    struct outcome o = {.least = UINT32_MAX};

    for (uint32_t step = 0; step < b->steps; step++) {
        if (b->busy[step])
            count(&o, b, step, b->is);
    }
    return o;
}

/* ---- showing ---- */

static json_t *object_of(const char *policy, const struct backtest *b, const struct outcome *o)
{
    return json_pack("{s:s, s:f, s:I, s:I, s:f, s:I, s:I}", "policy", policy, "instance_hours",
                     (double)o->instance_ms / 3600000, "least", (json_int_t)o->least, "most",
                     (json_int_t)o->most, "short_minutes",
                     (double)o->short_steps * b->step_ms / MINUTE_MS, "changes",
                     (json_int_t)o->changes, "turns", (json_int_t)o->turns);
}

static void line_of(struct buf *out, const char *policy, const struct backtest *b,
                    const struct outcome *o)
{
    buf_printf(out, "%-22s %14.1f %6u %5u %14.0f %8u %6u\n", policy,
               (double)o->instance_ms / 3600000, o->least, o->most,
               (double)o->short_steps * b->step_ms / MINUTE_MS, o->changes, o->turns);
}

static int show(struct kith *k, const struct backtest *b)
{
    /* In its first seconds there is no step yet, nor how long one is. */
    struct outcome scaled = b->steps ? replay(b) : (struct outcome){0}, is = as_it_is(b);

    if (!scaled.known)
        return kith_failed(
            "there is no load history of " BYTES_FMT
            " by %s in that period: see docs/guides/deploy/autoscaling.md for the metrics used",
            BYTES_ARG(b->spec->name), scale_by_name(b->scale.by));
    if (object_wanted(k)) {
        object_show(
            k, json_pack("[o, o]", object_of("scale", b, &scaled), object_of("count", b, &is)));
        return kith_print(k);
    }
    buf_printf(&k->out, BYTES_FMT ", from %u to %u by %s, over %.1f hours of history\n",
               BYTES_ARG(b->spec->name), b->scale.min, b->scale.max, scale_by_name(b->scale.by),
               (double)scaled.known * b->step_ms / 3600000);
    buf_printf(&k->out, "%-22s %14s %6s %5s %14s %8s %6s\n", "", "INSTANCE-HOURS", "LEAST", "MOST",
               "MINUTES SHORT", "CHANGES", "TURNS");
    line_of(&k->out, "scale", b, &scaled);
    line_of(&k->out, arena_printf(&k->mem, "always %u, as now", b->is), b, &is);
    return kith_print(k);
}

/* Of the service that runs, or of a file that is yet to be applied. */
static int find_spec(struct kith *k, struct backtest *b, struct arena *mem)
{
    const char *word = kith_word(k, 0);
    struct get_services request = {.service = bytes_str(word)};
    struct service_file file = {0};
    int status = KITH_DONE;

    if (strpbrk(word, "./")) {
        status = files_read(k, &file, mem, "");
        if (status == KITH_DONE && file.count != 1)
            return kith_failed("%s has %u services: give a file with exactly one", word,
                               (unsigned)file.count);
        if (status != KITH_DONE)
            return status;
        request.service = file.specs[0].name;
    }
    const struct services *all = ask(k, WIRE_GET_SERVICES, &request, WIRE_SERVICES, &status);

    if (!all || !all->services_n || !all->services[0].spec)
        return all || status == KITH_DONE ? kith_failed("there is no service %s", word) : status;
    b->spec = file.count ? &file.specs[0] : all->services[0].spec;
    b->is = all->services[0].count;
    b->scale = b->spec->scale;
    if (!b->scale.max)
        b->scale = (struct scale_spec){.min = 1, .max = MAX_ELSE};
    return KITH_DONE;
}

/* `kith scale backtest 3`, of a service of that name. */
static bool is_count(struct kith *k)
{
    uint64_t count;

    if (units_whole(bytes_str(kith_word(k, 0)), &count))
        return false;
    k->args.words[1] = k->args.words[0];
    k->args.words[0] = "backtest";
    k->args.words_n = 2;
    return true;
}

int kith_backtest(struct kith *k)
{
    int64_t since_ms =
        args_has(&k->args, FLAG_SINCE) ? (int64_t)k->args.number[FLAG_SINCE] : SINCE_MS;
    struct backtest b = {0};
    struct arena mem = {0};
    int status;

    if (is_count(k))
        return kith_scale(k);
    if (since_ms > SINCE_MOST)
        return kith_usage(k, "--since: the history covers at most 60d");
    status = find_spec(k, &b, &mem);
    if (b.spec)
        status = gather(k, &b, since_ms);
    if (b.spec && status == KITH_DONE)
        status = show(k, &b);
    arena_deinit(&mem);
    return status;
}
