/* `kith metrics plot`, `kith metrics forecast` and `kith top`. */
#include "client/admin/history_query.h"
#include "cmd/kith/cli_request.h"
#include "cmd/kith/terminal.h"
#include "formats/view/chart.h"
#include "formats/view/view_forecast.h"
#include "formats/view/view_history.h"
#include "formats/view/view_yaml.h"
#include "metrics/analysis/top.h"

#define DEFAULT_SINCE_MS (60 * 60 * 1000)
#define TOP_REFRESH_US   (2 * KITH_SEC)
#define TOP_OTHER_LINES  5 /* headings and separators */
#define TOP_TIMEOUTS_MAX 2 /* after this many, no further host is queried */

/* ---- plot and forecast ---- */

static int find_history(struct kith *k, struct get_history query, struct history_values *ret)
{
    const char *subject = kith_word(k, 0), *metric = kith_word(k, 1);
    int status =
        history_query_find(ret, &k->conn, history_parse_selector(subject, metric, &k->mem), query);

    if (status != KITH_DONE || ret->series_n)
        return status;
    if (!metric)
        return kith_failed(
            "there is no series '%s': docs/guides/operate/monitoring.md lists them, and a new "
            "one appears after 10 seconds",
            subject);
    return kith_failed(
        "there is no metric '%s' for %s: docs/guides/operate/monitoring.md lists them, and a "
        "new one appears after 10 seconds",
        metric, subject);
}

int kith_plot(struct kith *k)
{
    int64_t now_ms = clock_wall_us() / KITH_MS;
    struct get_history query = {0};
    struct history_values all;

    if (k->args.format == VIEW_YAML)
        return kith_usage(k, "-o yaml: expected table, json or csv");
    query.forecast = k->args.format == VIEW_TABLE && terminal_is_tty();
    query.from_ms =
        now_ms - (args_has(&k->args, FLAG_SINCE) ? k->args.number[FLAG_SINCE] : DEFAULT_SINCE_MS);
    if (k->args.format == VIEW_TABLE && terminal_is_tty()) /* a step for each column */
        query.step_ms =
            (uint32_t)((now_ms - query.from_ms) / (terminal_columns() - CHART_LABEL_WIDTH - 1));
    int status = find_history(k, query, &all);

    if (status != KITH_DONE)
        return status;
    if (k->args.format == VIEW_JSON)
        view_history_write_json(&k->out, &all);
    else if (k->args.format == VIEW_CSV)
        view_history_write_csv(&k->out, &all);
    else if (terminal_is_tty())
        chart_draw(&k->out, &all, terminal_columns(), terminal_has_utf8());
    else
        chart_print_table(&k->out, &all);
    return kith_print(k);
}

int kith_forecast(struct kith *k)
{
    struct get_history query = {.forecast = true};
    struct history_values all;

    if (k->args.format == VIEW_YAML)
        return kith_usage(k, "-o yaml: expected table or json");
    int status = find_history(k, query, &all);

    if (status != KITH_DONE)
        return status;
    for (uint32_t i = 0; i < all.series_n; i++) {
        if (!all.series[i].forecast)
            return kith_failed(
                "the host that keeps " BYTES_FMT
                " has no forecast for it: its kithd is older, or there are too many series",
                BYTES_ARG(all.series[i].series));
    }
    if (k->args.format == VIEW_JSON)
        view_history_write_json(&k->out, &all);
    for (uint32_t i = 0; k->args.format != VIEW_JSON && i < all.series_n; i++)
        forecast_show(&k->out, &all.series[i], terminal_is_tty() ? terminal_columns() : 0,
                      terminal_has_utf8());
    return kith_print(k);
}

/* ---- top ---- */

static void query_instances(struct kith *k, struct top *t)
{
    uint32_t timeouts = 0; /* a daemon that does not support the request also times out */

    for (uint32_t i = 0; i < t->hosts_n && i < TOP_HOSTS_MAX && timeouts < TOP_TIMEOUTS_MAX; i++) {
        struct get_history query = top_query(clock_wall_us() / KITH_MS, &k->mem);
        struct ulid_text id = ulid_text(&t->hosts[i].id);

        query.node = bytes_str(id.s);
        struct conn_result reply =
            cli_request_once(k, WIRE_GET_HISTORY, &query, cli_timeout_ms(k, CONN_TIMEOUT_MS));

        timeouts += reply.result != KITH_CLIENT_OK;
        top_add_host(t, t->hosts[i].name,
                     !reply.result && reply.kind == WIRE_HISTORY_VALUES ? reply.response : NULL);
    }
}

static void print_top_object(struct kith *k, const struct top *t)
{
    json_t *all = top_json(t);

    if (k->args.format == VIEW_YAML)
        view_yaml_write(&k->out, all, 0);
    else
        view_json_write(&k->out, all, JSON_INDENT(2) | JSON_REAL_PRECISION(9));
    buf_str(&k->out, k->args.format == VIEW_YAML ? "" : "\n");
    json_decref(all);
}

/* A live display has as many rows as fit on the terminal. */
static void print_top_tables(struct kith *k, const struct top *t, bool live)
{
    uint32_t lines = live ? terminal_lines() - TOP_OTHER_LINES : UINT32_MAX;
    uint32_t hosts = live ? (t->hosts_n < lines / 3 ? t->hosts_n : lines / 3) : UINT32_MAX;

    if (args_has(&k->args, FLAG_LIMIT))
        hosts = lines = (uint32_t)k->args.number[FLAG_LIMIT];
    else if (live)
        lines -= hosts;
    top_print(&k->out, t, hosts, lines);
}

static int show_top(struct kith *k, bool live)
{
    struct top t;
    int status;
    const struct member_list *members =
        cli_request(k, WIRE_GET_MEMBERS, &(struct get_members){0}, WIRE_MEMBER_LIST, &status);

    if (!members)
        return status;
    top_init(&t, members);
    query_instances(k, &t);
    if (live)
        buf_str(&k->out, "\033[H\033[J"); /* clears the screen */
    if (k->args.format == VIEW_TABLE || k->args.format == VIEW_WIDE)
        print_top_tables(k, &t, live);
    else
        print_top_object(k, &t);
    top_deinit(&t);
    arena_reset(&k->mem);
    return kith_print(k);
}

int kith_top(struct kith *k)
{
    bool live = terminal_is_tty() && k->args.format == VIEW_TABLE;
    int status = show_top(k, live);

    while (live && status == KITH_DONE) {
        for (kith_time until_us = clock_now_us() + TOP_REFRESH_US; clock_now_us() < until_us;)
            connection_pause();
        status = show_top(k, live);
    }
    return status;
}
