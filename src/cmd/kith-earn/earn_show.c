/* The read-only commands of `kith earn`. */
#include "cmd/kith-earn/earn_verbs.h"

#include "addons/earn/daemon/earn_settings.h"
#include "cmd/kith/cli_request.h"
#include "cmd/kith/object.h"
#include "formats/view/column.h"
#include "formats/view/term_escape.h"
#include "lib/base/mem.h"

#include <stdlib.h>
#include <string.h>

#define STALE_S        180
#define TABLE_DECIMALS 4 /* decimals in tables; -o wide has all */
#define MAX_DECIMALS   18
#define DEFAULT_DAYS   30

#define COLUMNS_OF(...) ((const char *const[]){__VA_ARGS__, NULL})

/* ---- tables ---- */

static bool parse_amount(const char *text, money *ret, unsigned scale)
{
    return text && strchr(text, '.') && money_read(ret, bytes_str(text), scale);
}

/* Prefixes an apostrophe to text that a spreadsheet would interpret as a formula. */
static void print_csv_text(struct buf *out, const char *text)
{
    if (!text || !*text)
        return;
    bool quoted = strpbrk(text, ",\"\r\n") != NULL;

    buf_printf(out, "%s%s", quoted ? "\"" : "", strchr("=+-@\t\r", *text) ? "'" : "");
    for (; *text; text++)
        buf_printf(out, *text == '"' ? "\"%c" : "%c", *text);
    buf_str(out, quoted ? "\"" : "");
}

static void print_csv_cell(struct buf *out, const json_t *value)
{
    const char *text = json_string_value(value);
    struct buf list = {0};
    money m;

    if (json_array_size(value))
        column_print_cell(&list, value);
    if (json_is_integer(value) || parse_amount(text, &m, 0))
        column_print_cell(out, value);
    else
        print_csv_text(out, list.len ? buf_cstr(&list) : text);
    buf_deinit(&list);
}

static void print_csv(struct buf *out, const json_t *rows, const char *const *columns)
{
    const json_t *row;
    size_t at;

    for (size_t i = 0; columns[i]; i++)
        buf_printf(out, "%s%c", columns[i], columns[i + 1] ? ',' : '\n');
    json_array_foreach(rows, at, row)
    {
        for (size_t i = 0; columns[i]; i++) {
            print_csv_cell(out, json_object_get(row, columns[i]));
            buf_byte(out, columns[i + 1] ? ',' : '\n');
        }
    }
}

static void round_amounts(json_t *row)
{
    const char *name;
    json_t *value;
    money m;

    json_object_foreach(row, name, value)
    {
        if (strcmp(name, "rate") != 0 && strcmp(name, "value") != 0 &&
            parse_amount(json_string_value(value), &m, TABLE_DECIMALS))
            json_object_set_new(row, name, money_json(m, TABLE_DECIMALS));
    }
}

int earn_show_rows(struct kith *k, json_t *rows, const char *const *columns)
{
    json_t *row;
    size_t at;

    if (k->args.format == VIEW_CSV) {
        print_csv(&k->out, rows, columns);
        json_decref(rows);
        return kith_print(k);
    }
    json_array_foreach(rows, at, row)
    {
        if (k->args.format == VIEW_TABLE)
            round_amounts(row);
    }
    return object_show_rows(k, rows, columns);
}

/* Prints an additional table, unless it is empty. */
static int show_extra_table(struct kith *k, json_t *rows, const char *const *columns)
{
    if (!json_array_size(rows))
        return kith_print(k);
    buf_byte(&k->out, '\n');
    return earn_show_rows(k, json_incref(rows), columns);
}

static void print_text(struct buf *out, const json_t *object, const char *name)
{
    term_escape_line(out, bytes_str(api_json_text(object, name)));
}

/* ---- the status ---- */

/* Fetches a document that the service has published, and warns if it is stale. Prints an error and returns NULL on
 * failure. */
static json_t *fetch_published(struct api *a, const char *name)
{
    json_t *value = key_get_json(a, name);

    if (!value && a->fetch.status == 404)
        kith_failed(
            "no accounts are monitored yet: run `kith earn add`, or see `kith service " EARN_SERVICE
            "`");
    else if (!value)
        kith_failed("%s", a->fetch.status == 200 ? "cannot read the status that kith-earn wrote"
                                                 : a->why);
    if (json_object_get(value, "at_s") &&
        clock_wall_us() / KITH_SEC - api_json_number(value, "at_s") > STALE_S)
        kith_progress("this is %lld minutes old: `kith service " EARN_SERVICE
                      "` and `kith logs " EARN_SERVICE "` may show why",
                      (long long)(clock_wall_us() / KITH_SEC - api_json_number(value, "at_s")) /
                          60);
    return value;
}

static void print_notes(struct buf *out, json_t *status)
{
    json_t *total = json_object_get(status, "total"),
           *missing = json_object_get(status, "missing_rates");
    size_t alerts = json_array_size(json_object_get(status, "alerts"));

    if (*api_json_text(total, "forecast_low")) {
        buf_str(out, "\nThe month will probably end between ");
        print_text(out, total, "forecast_low");
        buf_str(out, " and ");
        print_text(out, total, "forecast_high");
        buf_byte(out, ' ');
        print_text(out, status, "currency");
        buf_str(out, ".\n");
    }
    if (json_array_size(missing)) {
        buf_str(out, "\nThe total omits currencies without a rate: ");
        column_print_cell(out, missing);
        buf_str(out, ". `kith earn set rates=FILE` names a file or an address with rates.\n");
    }
    if (*api_json_text(status, "rates_trouble")) {
        buf_str(out, "The rates cannot be read from ");
        print_text(out, status, "rates_trouble");
        buf_str(out, ".\n");
    }
    if (alerts)
        buf_printf(out, "\n`kith earn alerts` has %zu open alert%s.\n", alerts,
                   alerts == 1 ? "" : "s");
}

int earn_show(struct kith *k, struct api *a)
{
    json_t *status = fetch_published(a, "status");

    if (!status)
        return KITH_FAILED;
    if (object_is_requested(k)) {
        object_show(k, status);
        return kith_print(k);
    }
    json_t *rows = json_copy(json_object_get(status, "protocols"));
    json_t *total = json_object_get(status, "total");

    json_object_set_new(total, "protocol", json_string("total"));
    json_object_set(total, "currency", json_object_get(status, "currency"));
    json_array_append(rows, total);
    int r = earn_show_rows(k, rows,
                           COLUMNS_OF("protocol", "hosts", "currency", "today", "month", "held",
                                      "owed", "hourly", "forecast"));

    if (r == KITH_DONE && k->args.format != VIEW_CSV) {
        r = show_extra_table(
            k, json_object_get(status, "accounts"),
            COLUMNS_OF("account", "protocol", "host", "today", "month", "state", "remark"));
        print_notes(&k->out, status);
    }
    json_decref(status);
    return r ? r : kith_print(k);
}

static void print_verdict(struct buf *out, const json_t *status, const json_t *plan)
{
    json_t *best = json_object_get(plan, "best");

    buf_printf(out, "\nThe pools have %lld of %lld points.\n",
               (long long)api_json_number(plan, "used"),
               (long long)api_json_number(plan, "capacity"));
    if (api_json_number(best, "points")) {
        buf_str(out, "The best allocation gains ");
        print_text(out, best, "net");
        buf_byte(out, ' ');
        print_text(out, status, "currency");
        buf_printf(out, " an hour after its costs, with a confidence of %lld %%.\n",
                   (long long)api_json_number(best, "confidence_percent"));
    }
    buf_str(out, "Nothing moves: ");
    print_text(out, plan, "why");
    buf_str(out, json_is_true(json_object_get(plan, "offered"))
                     ? ". `kith earn plan --apply` moves it.\n"
                     : ".\n");
}

int earn_show_plan(struct kith *k, struct api *a)
{
    json_t *status = fetch_published(a, "status"), *plan = json_object_get(status, "plan");
    json_t *pools = json_object_get(plan, "pools");
    int r = KITH_DONE;

    if (!status)
        return KITH_FAILED;
    if (object_is_requested(k)) {
        json_object_set(plan, "moves", json_object_get(status, "moves"));
        object_show(k, json_incref(plan));
    } else if (!json_array_size(pools)) {
        kith_progress(
            "no protocol has a service that could be scaled: `kith earn set PROTOCOL service=NAME`");
    } else {
        r = earn_show_rows(k, json_incref(pools),
                           COLUMNS_OF("protocol", "service", "size", "now", "best", "greedy",
                                      "least", "most", "hourly", "fixed"));
    }
    if (r == KITH_DONE && json_array_size(pools) && !object_is_requested(k) &&
        k->args.format != VIEW_CSV) {
        print_verdict(&k->out, status, plan);
        r = show_extra_table(
            k, json_object_get(plan, "opportunities"),
            COLUMNS_OF("from", "to", "points", "gain", "cost", "net", "confidence_percent"));
        r = r ? r
              : show_extra_table(k, json_object_get(status, "moves"),
                                 COLUMNS_OF("at", "state", "steps", "came_true", "failure"));
    }
    json_decref(status);
    return r ? r : kith_print(k);
}

int earn_show_alerts(struct kith *k, struct api *a)
{
    struct buf text = {0};

    if (key_get(a, "alerts", &text, NULL) == KEY_FAILED) {
        buf_deinit(&text);
        return kith_failed("%s", a->why);
    }
    struct notices *n = mem_alloc(sizeof(*n));
    json_t *rows = json_array();

    stored_read(n, sizeof(*n), notices_fields, buf_bytes(&text));
    for (size_t i = n->all_n; i-- > 0;) {
        if (!n->all[i].cleared_s || args_has(&k->args, FLAG_ALL))
            json_array_append_new(rows, notice_json(&n->all[i]));
    }
    buf_deinit(&text);
    mem_free(n);
    return earn_show_rows(k, rows, COLUMNS_OF("raised", "cleared", "kind", "about", "text"));
}

/* ---- reports ---- */

enum { YEAR_LEN = 4, MONTH_LEN = 7, DAY_LEN = 10 };

/* Returns the length of a valid YYYY, YYYY-MM or YYYY-MM-DD, or 0 for other text. */
static size_t period_length(const char *text)
{
    static const char shape[] = "0000-00-00";
    size_t len = strlen(text);

    if (len != YEAR_LEN && len != MONTH_LEN && len != DAY_LEN)
        return 0;
    for (size_t i = 0; i < len; i++) {
        if (shape[i] == '-' ? text[i] != '-' : text[i] < '0' || text[i] > '9')
            return 0;
    }
    long year = strtol(text, NULL, 10), month = len > YEAR_LEN ? strtol(text + 5, NULL, 10) : 1;
    long day = len > MONTH_LEN ? strtol(text + 8, NULL, 10) : 1,
         number = (year - 1970) * 12 + month - 1;

    return year >= 1970 && month >= 1 && month <= 12 && day >= 1 &&
                   day * DAY_S <= month_begin_s(number + 1) - month_begin_s(number)
               ? len
               : 0;
}

static void add_sums(json_t *rows)
{
    size_t n = json_array_size(rows);

    for (int i = 0; i < PROTOCOLS; i++) {
        money earned = 0, value = 0, m;
        bool has_rows = false, known = true;

        for (size_t at = 0; at < n; at++) {
            const json_t *row = json_array_get(rows, at);

            if (protocol_by_name(api_json_text(row, "protocol")) != i)
                continue;
            has_rows = true;
            earned += parse_amount(api_json_text(row, "earned"), &m, MAX_DECIMALS) ? m : 0;
            known = known && parse_amount(api_json_text(row, "worth"), &m, WORTH_SCALE);
            value += known ? m : 0;
        }
        if (has_rows)
            json_array_append_new(
                rows, json_pack("{s:s,s:s,s:o,s:s,s:o}", "period", "sum", "protocol",
                                adapters[i]->name, "earned", money_json(earned, MAX_DECIMALS),
                                "currency", adapters[i]->currency.code, "worth",
                                known ? money_json(value, WORTH_SCALE) : json_null()));
    }
}

static const char *format_days_ago(struct kith *k, int64_t days)
{
    struct buf text = {0};

    day_write(&text, clock_wall_us() / KITH_SEC / DAY_S - days);
    const char *ret = arena_str(&k->mem, buf_bytes(&text));

    buf_deinit(&text);
    return ret;
}

int earn_report(struct kith *k, struct api *a)
{
    const char *from = kith_word(k, 0) ? kith_word(k, 0) : format_days_ago(k, DEFAULT_DAYS - 1);
    const char *to = kith_word(k, 1)   ? kith_word(k, 1)
                     : kith_word(k, 0) ? from
                                       : format_days_ago(k, 0);
    size_t len = period_length(from), at;

    if (!len || period_length(to) != len || strcmp(from, to) > 0)
        return kith_usage(
            k,
            "name a day (2026-08-21), a month (2026-08) or a year, or two of one kind, the earlier first");
    json_t *report = fetch_published(a, "report"), *row;

    if (!report)
        return KITH_FAILED;
    json_t *rows = json_array();

    if (len == DAY_LEN && strcmp(from, format_days_ago(k, BOOK_DAYS - 1)) < 0)
        kith_progress(
            "daily values are kept only for the last %d days: name months for older periods",
            BOOK_DAYS);
    json_array_foreach(json_object_get(report, len == DAY_LEN ? "days" : "months"), at, row)
    {
        if (strncmp(api_json_text(row, "period"), from, len) >= 0 &&
            strncmp(api_json_text(row, "period"), to, len) <= 0)
            json_array_append(rows, row);
    }
    if (k->args.format != VIEW_CSV && !object_is_requested(k))
        add_sums(rows);
    json_decref(report);
    return earn_show_rows(k, rows, COLUMNS_OF("period", "protocol", "earned", "currency", "worth"));
}

/* ---- snapshots ---- */

/* Appends the snapshots in order of their numbers. This also removes duplicates that two hosts took concurrently. */
static bool add_snapshots(json_t *rows, struct api *a, const char *directory)
{
    json_t *pages = key_get_dir(a, directory), *all = json_array(), *text, *item;
    json_t *kept[BOOK_SNAPSHOTS] = {0};
    int64_t last = 0;
    const char *name;
    size_t at;

    json_object_foreach(pages, name, text)
    {
        json_t *page = json_loads(json_string_value(text), 0, NULL);

        json_array_extend(all, page);
        json_decref(page);
    }
    json_array_foreach(all, at, item) last =
        api_json_number(item, "number") > last ? api_json_number(item, "number") : last;
    json_array_foreach(all, at, item)
    {
        if (api_json_number(item, "number") > 0 &&
            last - api_json_number(item, "number") < BOOK_SNAPSHOTS)
            kept[last - api_json_number(item, "number")] = item;
    }
    for (at = BOOK_SNAPSHOTS; at-- > 0;)
        json_array_append(rows, kept[at]);
    json_decref(all);
    json_decref(pages);
    return pages != NULL;
}

int earn_export(struct kith *k, struct api *a)
{
    struct terms *t = arena_alloc(&k->mem, sizeof(*t));
    const char *name = kith_word(k, 0);
    bool found = !name, read = earn_load_settings(a, t, NULL, NULL);
    json_t *rows = json_array();

    for (size_t i = 0; read && i < t->accounts_n; i++) {
        if (name && strcmp(name, t->accounts[i].name) != 0)
            continue;
        found = true;
        read = add_snapshots(rows, a, arena_printf(&k->mem, "snapshots/%s", t->accounts[i].name));
    }
    if (!read || !found) {
        json_decref(rows);
        return read ? kith_failed("there is no account %s", name) : kith_failed("%s", a->why);
    }
    if (k->args.format != VIEW_CSV)
        return earn_show_rows(k, rows,
                              COLUMNS_OF("at", "account", "currency", "earned", "month", "held",
                                         "owed", "paid", "health"));
    return earn_show_rows(k, rows,
                          COLUMNS_OF("at", "account", "protocol", "node", "host", "currency",
                                     "quality", "earned", "month", "held", "owed", "paid",
                                     "disk_bytes", "egress_bytes", "uptime_s", "tasks", "peers",
                                     "health", "remark"));
}
