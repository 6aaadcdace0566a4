/* `kith top`. */
#include "base/mem.h"
#include "cmd/kith/ask.h"
#include "cmd/kith/terminal.h"
#include "view/chart.h"
#include "view/safe.h"
#include "view/view_yaml.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#define HOSTS_MAX  64 /* whose instances are asked for: those with most to do */
#define RECENT_MS  30000
#define REFRESH_US (2 * KITH_SEC)
#define HEAD_LINES 5 /* titles and what is between the tables */
#define LATE_MAX   2 /* answers that did not come: nobody else is asked then */

/* What an instance uses, and what its application says of itself (docs/guides/operate/monitoring.md). */
static const struct metric_value {
    const char *name, *title, *member;
    enum figure_unit unit;
    int width;
    bool told; /* by applications: shown when one says so */
} figures[] = {
    {"cpu", "CPU", "cpu", FIGURE_UNIT_PERCENT, 8, false},
    {"memory", "MEMORY", "memory_bytes", FIGURE_UNIT_BYTES, 9, false},
    {"requests", "REQUESTS", "requests", FIGURE_UNIT_PER_SECOND, 9, true},
    {"errors", "ERRORS", "errors", FIGURE_UNIT_PERCENT, 8, true},
    {"latency_p95", "P95", "latency_p95_ms", FIGURE_UNIT_MS, 8, true},
};
#define FIGURES (sizeof(figures) / sizeof(figures[0]))
#define CPU     0 /* what comes first by these two */
#define MEMORY  1

struct use { /* of an instance */
    struct bytes name, host;
    uint64_t is[FIGURES]; /* one more than it is; 0: not known */
};

struct picture {
    struct member_info *hosts; /* that live, the busiest first */
    uint32_t hosts_n;
    struct use *uses;
    uint32_t uses_n, silent, late;
};

/* ---- asking ---- */

static uint32_t busy(const struct member_info *m)
{
    return m->load ? (uint32_t)m->load->cpu_permille + 1 : 0;
}

static int by_load(const void *a, const void *b)
{
    const struct member_info *x = a, *y = b;

    return busy(x) != busy(y) ? (busy(x) < busy(y) ? 1 : -1) : bytes_compare(x->name, y->name);
}

static int by_use(const void *a, const void *b)
{
    const struct use *x = a, *y = b;

    for (size_t i = CPU; i <= MEMORY; i++) {
        if (x->is[i] != y->is[i])
            return x->is[i] < y->is[i] ? 1 : -1;
    }
    return bytes_compare(x->name, y->name);
}

static uint64_t latest(const struct history_values_series *s)
{
    for (uint32_t i = s->values_n; i-- > 0;) {
        if (s->values[i])
            return s->values[i];
    }
    return 0;
}

static struct use *use_of(struct picture *p, uint32_t from, struct bytes name, struct bytes host)
{
    for (uint32_t i = from; i < p->uses_n; i++) {
        if (bytes_equal(p->uses[i].name, name))
            return &p->uses[i];
    }
    p->uses = mem_grow(p->uses, p->uses_n + 1, sizeof(*p->uses));
    p->uses[p->uses_n] = (struct use){.name = name, .host = host};
    return &p->uses[p->uses_n++];
}

/* instance/web/0/cpu: cpu of web/0 */
static void take(struct picture *p, uint32_t from, struct bytes host,
                 const struct history_values_series *s)
{
    static const char begin[] = "instance/";
    size_t end = s->series.len;

    while (end > 0 && s->series.data[end - 1] != '/')
        end--;
    if (end <= sizeof(begin) || !latest(s))
        return;
    struct bytes name = bytes_of(s->series.data + strlen(begin), end - sizeof(begin));

    for (size_t i = 0; i < FIGURES; i++) {
        if (bytes_equal_str(bytes_of(s->series.data + end, s->series.len - end), figures[i].name))
            use_of(p, from, name, host)->is[i] = latest(s);
    }
}

static void ask_host(struct kith *k, struct picture *p, const struct member_info *host)
{
    struct bytes series[FIGURES];
    struct get_history request = {
        .series = series,
        .series_n = FIGURES,
        .node = bytes_str(arena_printf(&k->mem, "%s", ulid_text(&host->id).s)),
        .from_ms = ask_wall_ms() - RECENT_MS,
    };

    for (size_t i = 0; i < FIGURES; i++)
        series[i] = bytes_str(arena_printf(&k->mem, "instance/*/*/%s", figures[i].name));
    struct ask a = ask_once(k, WIRE_GET_HISTORY, &request, ask_timeout_ms(k, ASK_TIMEOUT_MS));
    const struct history_values *answer = a.answer;
    uint32_t from = p->uses_n;

    if (a.result != KITH_CLIENT_OK || a.kind != WIRE_HISTORY_VALUES) {
        p->silent++;
        p->late +=
            a.result != KITH_CLIENT_OK; /* also a daemon that knows no history says nothing */
        return;
    }
    for (uint32_t i = 0; i < answer->series_n; i++)
        take(p, from, host->name, &answer->series[i]);
}

static int look(struct kith *k, struct picture *p)
{
    int status;
    const struct member_list *all =
        ask(k, WIRE_GET_MEMBERS, &(struct get_members){0}, WIRE_MEMBER_LIST, &status);

    if (!all)
        return status;
    p->hosts = arena_array(&k->mem, all->members_n, sizeof(*p->hosts));
    for (uint32_t i = 0; i < all->members_n; i++) {
        if (all->members[i].state == MEMBER_STATE_ALIVE)
            p->hosts[p->hosts_n++] = all->members[i];
    }
    if (p->hosts_n)
        qsort(p->hosts, p->hosts_n, sizeof(*p->hosts), by_load);
    for (uint32_t i = 0; i < p->hosts_n && i < HOSTS_MAX && p->late < LATE_MAX; i++)
        ask_host(k, p, &p->hosts[i]);
    if (p->uses_n)
        qsort(p->uses, p->uses_n, sizeof(*p->uses), by_use);
    return KITH_DONE;
}

/* ---- showing ---- */

static void cell(struct buf *out, struct bytes text, int width)
{
    struct buf safe = {0};

    safe_line(&safe, text);
    buf_printf(out, "%-*s  ", width + (int)(safe.len - safe_width(buf_bytes(&safe))),
               buf_cstr(&safe));
    buf_deinit(&safe);
}

static void figure(struct buf *out, enum figure_unit unit, uint64_t value_and_one, int width)
{
    struct buf text = {0};

    if (value_and_one)
        chart_metric(&text, unit, value_and_one - 1);
    buf_printf(out, "%*s", width, text.len ? buf_cstr(&text) : "-");
    buf_deinit(&text);
}

static int widest(int width, struct bytes text)
{
    return (int)safe_width(text) > width ? (int)safe_width(text) : width;
}

static void hosts_table(struct buf *out, const struct picture *p, uint32_t max)
{
    int width = 8;

    for (uint32_t i = 0; i < p->hosts_n; i++)
        width = widest(width, p->hosts[i].name);
    buf_printf(out, "%-*s  %8s  %8s  %9s\n", width, "HOST", "CPU", "MEMORY", "INSTANCES");
    for (uint32_t i = 0; i < p->hosts_n && i < max; i++) {
        const struct member_info *m = &p->hosts[i];

        cell(out, m->name, width);
        figure(out, FIGURE_UNIT_PERCENT, m->load ? m->load->cpu_permille * 100u + 1 : 0, 8);
        buf_str(out, "  ");
        figure(out, FIGURE_UNIT_PERCENT, m->load ? m->load->memory_permille * 100u + 1 : 0, 8);
        buf_printf(out, "  %9u\n", m->instances);
    }
}

static void uses_table(struct buf *out, const struct picture *p, uint32_t max)
{
    int width = 8, host = 8;
    bool shown[FIGURES];

    for (size_t f = 0; f < FIGURES; f++)
        shown[f] = !figures[f].told;
    for (uint32_t i = 0; i < p->uses_n; i++) {
        width = widest(width, p->uses[i].name);
        host = widest(host, p->uses[i].host);
        for (size_t f = 0; f < FIGURES; f++)
            shown[f] |= p->uses[i].is[f] > 0;
    }
    buf_printf(out, "\n%-*s  %-*s", width, "INSTANCE", host, "HOST");
    for (size_t f = 0; f < FIGURES; f++) {
        if (shown[f])
            buf_printf(out, "  %*s", figures[f].width, figures[f].title);
    }
    buf_byte(out, '\n');
    for (uint32_t i = 0; i < p->uses_n && i < max; i++) {
        cell(out, p->uses[i].name, width);
        cell(out, p->uses[i].host, host);
        for (size_t f = 0; f < FIGURES; f++) {
            if (!shown[f])
                continue;
            buf_str(out, f == CPU ? "" : "  ");
            figure(out, figures[f].unit, p->uses[i].is[f], figures[f].width);
        }
        buf_byte(out, '\n');
    }
}

static json_t *number(uint64_t value_and_one, double per)
{
    return value_and_one ? json_real((double)(value_and_one - 1) / per) : json_null();
}

static json_t *text(struct bytes value)
{
    return value.len ? json_stringn((const char *)value.data, value.len) : json_string("");
}

/* In percent and bytes, as the history has them. */
static void structured(struct kith *k, const struct picture *p)
{
    json_t *hosts = json_array(), *instances = json_array();

    for (uint32_t i = 0; i < p->hosts_n; i++) {
        const struct member_info *m = &p->hosts[i];

        json_array_append_new(
            hosts, json_pack("{s:o, s:o, s:o, s:i}", "name", text(m->name), "cpu",
                             number(m->load ? m->load->cpu_permille + 1u : 0, 10), "memory",
                             number(m->load ? m->load->memory_permille + 1u : 0, 10), "instances",
                             (int)m->instances));
    }
    for (uint32_t i = 0; i < p->uses_n; i++) {
        const struct use *u = &p->uses[i];
        json_t *one = json_pack("{s:o, s:o}", "name", text(u->name), "host", text(u->host));

        for (size_t f = 0; f < FIGURES; f++)
            json_object_set_new(one, figures[f].member,
                                figures[f].unit != FIGURE_UNIT_BYTES ? number(u->is[f], 1000)
                                : u->is[f] ? json_integer((json_int_t)u->is[f] - 1)
                                           : json_null());
        json_array_append_new(instances, one);
    }
    json_t *all = json_pack("{s:o, s:o}", "hosts", hosts, "instances", instances);

    if (k->args.format == VIEW_YAML)
        view_yaml_write(&k->out, all, 0);
    else
        view_json_write(&k->out, all, JSON_INDENT(2) | JSON_REAL_PRECISION(9));
    buf_str(&k->out, k->args.format == VIEW_YAML ? "" : "\n");
    json_decref(all);
}

/* On a terminal as much as it has room for. */
static void tables(struct kith *k, const struct picture *p, bool live)
{
    uint32_t lines = live ? terminal_lines() - HEAD_LINES : UINT32_MAX;
    uint32_t hosts = live ? (p->hosts_n < lines / 3 ? p->hosts_n : lines / 3) : UINT32_MAX;

    if (args_has(&k->args, FLAG_LIMIT))
        hosts = lines = (uint32_t)k->args.number[FLAG_LIMIT];
    else if (live)
        lines -= hosts;
    hosts_table(&k->out, p, hosts);
    uses_table(&k->out, p, lines);
    if (p->silent)
        buf_printf(&k->out, "%u hosts keep no history, or did not respond\n", p->silent);
    if (p->hosts_n > HOSTS_MAX)
        buf_printf(&k->out, "instances of the %u busiest hosts of %u\n", HOSTS_MAX, p->hosts_n);
}

static int show(struct kith *k, bool live)
{
    struct picture p = {0};
    int status = look(k, &p);

    if (status == KITH_DONE) {
        if (live)
            buf_str(&k->out, "\033[H\033[J"); /* from the upper left corner on, all again */
        if (k->args.format == VIEW_TABLE || k->args.format == VIEW_WIDE)
            tables(k, &p, live);
        else
            structured(k, &p);
        status = kith_print(k);
    }
    mem_free(p.uses);
    arena_reset(&k->mem);
    return status;
}

int kith_top(struct kith *k)
{
    bool live = terminal_is_there() && k->args.format == VIEW_TABLE;
    int status = show(k, live);

    while (live && status == KITH_DONE) {
        for (kith_time until_us = ask_now() + REFRESH_US; ask_now() < until_us;)
            ask_pause();
        status = show(k, live);
    }
    return status;
}
