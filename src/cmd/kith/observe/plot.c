/* `kith plot` and `kith forecast`. */
#include "cmd/kith/ask.h"
#include "cmd/kith/terminal.h"
#include "control/catalog/bus.h"
#include "view/chart.h"
#include "view/view_forecast.h"
#include "view/view_history.h"

#include <stdlib.h>
#include <string.h>

#define HOSTS_MAX 64 /* that are asked for one picture */
#define OTHERS_MAX                                                                                 \
    16 /* in a cluster of so many hosts those are asked, too, where something ran before */
#define SINCE_ELSE_MS (60 * 60 * 1000)

struct plot {
    const char *what, *figure, *slot;
    struct get_history question; /* without series and node */
    const struct history_values *answers[HOSTS_MAX];
    uint32_t answers_n;
    int status;
};

/* ---- asking ---- */

static struct get_history question_of(const struct plot *p, const char *node,
                                      const struct bytes *series)
{
    struct get_history question = p->question;

    question.node = bytes_str(node);
    question.series = series;
    question.series_n = 1;
    return question;
}

/* An answer without series is none. */
static void take(struct plot *p, const struct history_values *answer)
{
    if (answer && answer->series_n && p->answers_n < HOSTS_MAX)
        p->answers[p->answers_n++] = answer;
}

static void ask_host(struct kith *k, struct plot *p, const char *node, const char *series)
{
    struct bytes one = bytes_str(series);
    struct get_history question = question_of(p, node, &one);

    take(p, ask(k, WIRE_GET_HISTORY, &question, WIRE_HISTORY_VALUES, &p->status));
}

static bool is_first_of_host(const struct instances *found, uint32_t index)
{
    for (uint32_t i = 0; i < index; i++) {
        if (ulid_equal(&found->instances[i].node, &found->instances[index].node))
            return false;
    }
    return found->instances[index].node_state == MEMBER_STATE_ALIVE;
}

static bool has_instance(const struct instances *found, const struct ulid *node)
{
    for (uint32_t i = 0; i < found->instances_n; i++) {
        if (ulid_equal(&found->instances[i].node, node))
            return true;
    }
    return false;
}

/* What moved has its figures of before at another host. */
static void ask_others(struct kith *k, struct plot *p, const struct instances *found,
                       const char *series)
{
    struct ask a =
        ask_once(k, WIRE_GET_MEMBERS, &(struct get_members){0}, ask_timeout_ms(k, ASK_TIMEOUT_MS));
    const struct member_list *all = a.answer;

    if (a.result != KITH_CLIENT_OK || a.kind != WIRE_MEMBER_LIST || all->members_n > OTHERS_MAX)
        return;
    for (uint32_t i = 0; i < all->members_n; i++) {
        const struct member_info *m = &all->members[i];
        struct bytes one = bytes_str(series);
        struct get_history question =
            question_of(p, arena_printf(&k->mem, "%s", ulid_text(&m->id).s), &one);

        if (m->state != MEMBER_STATE_ALIVE || has_instance(found, &m->id))
            continue;
        a = ask_once(k, WIRE_GET_HISTORY, &question, ask_timeout_ms(k, ASK_TIMEOUT_MS));
        take(p, a.result == KITH_CLIENT_OK && a.kind == WIRE_HISTORY_VALUES ? a.answer : NULL);
    }
}

/* The service's own figure; else that of its slots, at each host that has some or had. */
static void ask_service(struct kith *k, struct plot *p, const struct instances *found)
{
    if (!p->slot)
        ask_host(k, p, "", arena_printf(&k->mem, "service/%s/%s", p->what, p->figure));
    if (p->answers_n)
        return;
    const char *series =
        arena_printf(&k->mem, "instance/%s/%s/%s", p->what, p->slot ? p->slot : "*", p->figure);

    for (uint32_t i = 0; i < found->instances_n; i++) {
        if (is_first_of_host(found, i))
            ask_host(k, p, arena_printf(&k->mem, "%s", ulid_text(&found->instances[i].node).s),
                     series);
    }
    ask_others(k, p, found, series);
    if (p->answers_n) /* another one may keep no history */
        p->status = KITH_DONE;
}

/* NULL: there is no such service. */
static const struct instances *find_service(struct kith *k, const char *name)
{
    struct get_instances request = {.service = bytes_str(name)};
    struct ask a = ask_once(k, WIRE_GET_INSTANCES, &request, ask_timeout_ms(k, ASK_TIMEOUT_MS));

    return a.result == KITH_CLIENT_OK && a.kind == WIRE_INSTANCES ? a.answer : NULL;
}

/* Each server's host has the same figures, but for its gaps. Who may not see the servers gets those of one. */
static void ask_stream(struct kith *k, struct plot *p)
{
    const struct instances *found = find_service(k, BUS_SERVICE);
    const char *series = arena_printf(&k->mem, "%s/%s/%s", p->what, p->slot, p->figure);

    for (uint32_t i = 0; found && i < found->instances_n; i++) {
        if (is_first_of_host(found, i))
            ask_host(k, p, arena_printf(&k->mem, "%s", ulid_text(&found->instances[i].node).s),
                     series);
    }
    if (p->answers_n) /* another one may keep no history */
        p->status = KITH_DONE;
    else if (p->status == KITH_DONE)
        ask_host(k, p, "", series);
}

static void ask_all(struct kith *k, struct plot *p)
{
    const struct instances *found = find_service(k, p->what);
    bool stream = p->slot && (strcmp(p->what, "queue") == 0 || strcmp(p->what, "stream") == 0);

    if (found) /* a service may be called so, too */
        ask_service(k, p, found);
    if (stream && !p->answers_n) {
        p->status = KITH_DONE;
        ask_stream(k, p);
    }
    if (found || stream)
        return;
    ask_host(k, p, p->what, arena_printf(&k->mem, "host/%s", p->figure));
    if (!p->answers_n && p->status == KITH_DONE)
        ask_host(k, p, p->what, arena_printf(&k->mem, "kith/%s", p->figure));
}

/* ---- one picture of several answers ---- */

static const uint64_t *moved(struct kith *k, const struct history_values *all,
                             const struct history_values *one,
                             const struct history_values_series *s)
{
    uint64_t *values = arena_array(&k->mem, all->steps, sizeof(*values));
    int64_t by = (one->from_ms - all->from_ms) / (int64_t)all->step_ms;

    for (int64_t i = 0; i < (int64_t)s->values_n; i++) {
        if (i + by >= 0 && i + by < (int64_t)all->steps)
            values[i + by] = s->values[i];
    }
    return values;
}

/* Hosts whose clocks differ may answer in steps of another length: those are left out, and it is said. */
static struct history_values merge(struct kith *k, const struct plot *p)
{
    struct history_values all = *p->answers[0];
    struct history_values_series *series;
    uint32_t n = 0;

    if (p->answers_n == 1)
        return all;
    for (uint32_t i = 0; i < p->answers_n; i++)
        n += p->answers[i]->series_n;
    series = arena_array(&k->mem, n, sizeof(*series));
    all.node = (struct ulid){{0}};
    all.node_name = (struct bytes){0};
    all.series = series;
    all.series_n = 0;
    for (uint32_t i = 0; i < p->answers_n; i++) {
        const struct history_values *one = p->answers[i];

        if (one->step_ms != all.step_ms) {
            kith_tell("kith: omitted " BYTES_FMT ": its clock differs", BYTES_ARG(one->node_name));
            continue;
        }
        for (uint32_t s = 0; s < one->series_n; s++) {
            series[all.series_n] = one->series[s];
            series[all.series_n].values = moved(k, &all, one, &one->series[s]);
            series[all.series_n++].values_n = all.steps;
        }
    }
    return all;
}

/* An instance that moved has its figures where it ran: together they are one series. Sorted by name. */
static uint32_t join(struct history_values_series *series, uint32_t n)
{
    uint32_t kept = 0;

    for (uint32_t i = 0; i < n; i++) {
        if (!kept || !bytes_equal(series[kept - 1].series, series[i].series)) {
            series[kept++] = series[i];
            continue;
        }
        uint64_t *values = (uint64_t *)(uintptr_t)series[kept - 1].values; /* of moved() */

        if (!series[kept - 1].forecast || !series[kept - 1].forecast->minutes_n)
            series[kept - 1].forecast = series[i].forecast; /* where it runs now */

        for (uint32_t k = 0; k < series[kept - 1].values_n; k++)
            values[k] = values[k] ? values[k] : series[i].values[k];
    }
    return kept;
}

static int by_name(const void *a, const void *b)
{
    const struct history_values_series *x = a, *y = b;

    return bytes_compare(x->series, y->series);
}

static struct history_values together(struct kith *k, const struct plot *p)
{
    struct history_values all = merge(k, p);

    if (p->answers_n > 1 && all.series_n) {
        struct history_values_series *series = (void *)(uintptr_t)all.series;

        qsort(series, all.series_n, sizeof(*series), by_name);
        all.series_n = join(series, all.series_n);
    }
    return all;
}

static int show(struct kith *k, const struct plot *p)
{
    struct history_values all = together(k, p);

    if (k->args.format == VIEW_JSON)
        view_history_json(&k->out, &all);
    else if (k->args.format == VIEW_CSV)
        view_history_csv(&k->out, &all);
    else if (terminal_is_there())
        chart_draw(&k->out, &all, terminal_columns(), terminal_has_blocks());
    else
        chart_table(&k->out, &all);
    return kith_print(k);
}

/* SERVICE[/SLOT]|HOST FIGURE, or the name of a series. */
static struct plot asked_for(struct kith *k)
{
    struct plot p = {.what = kith_word(k, 0), .figure = kith_word(k, 1)};
    const char *slash = p.figure ? strchr(p.what, '/') : NULL;

    if (slash) {
        p.slot = slash + 1;
        p.what = arena_printf(&k->mem, "%.*s", (int)(slash - p.what), p.what);
    }
    return p;
}

static int no_figures(struct kith *k, const struct plot *p)
{
    if (!p->figure)
        return kith_failed(
            "there is no series '%s': docs/guides/operate/monitoring.md lists them, and a new "
            "one appears after 10 seconds",
            p->what);
    return kith_failed(
        "there is no metric '%s' for %s: docs/guides/operate/monitoring.md lists them, and a "
        "new one appears after 10 seconds",
        p->figure, kith_word(k, 0));
}

int kith_plot(struct kith *k)
{
    int64_t now_ms = ask_wall_ms();
    struct plot p = asked_for(k);

    if (k->args.format == VIEW_YAML)
        return kith_usage(k, "-o yaml: expected table, json or csv");
    p.question.forecast = k->args.format == VIEW_TABLE && terminal_is_there();
    p.question.from_ms =
        now_ms - (args_has(&k->args, FLAG_SINCE) ? k->args.number[FLAG_SINCE] : SINCE_ELSE_MS);
    if (k->args.format == VIEW_TABLE && terminal_is_there()) /* a step for each column */
        p.question.step_ms =
            (uint32_t)((now_ms - p.question.from_ms) / (terminal_columns() - CHART_LABEL - 1));
    ask_all(k, &p);
    if (p.status != KITH_DONE)
        return p.status;
    return p.answers_n ? show(k, &p) : no_figures(k, &p);
}

int kith_forecast(struct kith *k)
{
    struct plot p = asked_for(k);

    if (k->args.format == VIEW_YAML)
        return kith_usage(k, "-o yaml: expected table or json");
    p.question.forecast = true;
    if (p.figure)
        ask_all(k, &p);
    else
        ask_host(k, &p, "", p.what);
    if (p.status != KITH_DONE)
        return p.status;
    if (!p.answers_n)
        return no_figures(k, &p);
    struct history_values all = together(k, &p);

    for (uint32_t i = 0; i < all.series_n; i++) {
        if (!all.series[i].forecast)
            return kith_failed(
                "the host that keeps " BYTES_FMT
                " has no forecast for it: its kithd is older, or there are too many series",
                BYTES_ARG(all.series[i].series));
    }
    if (k->args.format == VIEW_JSON)
        view_history_json(&k->out, &all);
    for (uint32_t i = 0; k->args.format != VIEW_JSON && i < all.series_n; i++)
        forecast_show(&k->out, &all.series[i], terminal_is_there() ? terminal_columns() : 0,
                      terminal_has_blocks());
    return kith_print(k);
}
