#include "metrics/analysis/top.h"

#include "formats/view/chart.h"
#include "formats/view/term_escape.h"
#include "lib/base/mem.h"

#include <stdlib.h>
#include <string.h>

#define RECENT_MS 30000

/* An instance's resource usage, and the metrics that its application reports (docs/guides/operate/monitoring.md). */
static const struct top_metric {
    const char *name, *title, *json_name;
    enum metric_unit unit;
    int width;
    bool optional; /* the column is shown only if some application reports it */
} metrics[] = {
    {"cpu", "CPU", "cpu", METRIC_UNIT_PERCENT, 8, false},
    {"memory", "MEMORY", "memory_bytes", METRIC_UNIT_BYTES, 9, false},
    {"requests", "REQUESTS", "requests", METRIC_UNIT_PER_SECOND, 9, true},
    {"errors", "ERRORS", "errors", METRIC_UNIT_PERCENT, 8, true},
    {"latency_p95", "P95", "latency_p95_ms", METRIC_UNIT_MS, 8, true},
};
#define METRICS (sizeof(metrics) / sizeof(metrics[0]))
#define CPU     0 /* instances are sorted by these two */
#define MEMORY  1

struct top_instance {
    struct bytes name, host;
    uint64_t values[METRICS]; /* plus 1; 0: unknown */
};

static uint32_t host_load(const struct member_info *m)
{
    return m->load ? (uint32_t)m->load->cpu_permille + 1 : 0;
}

static int compare_hosts(const void *a, const void *b)
{
    const struct member_info *x = a, *y = b;

    return host_load(x) != host_load(y) ? (host_load(x) < host_load(y) ? 1 : -1)
                                        : bytes_compare(x->name, y->name);
}

static int compare_instances(const void *a, const void *b)
{
    const struct top_instance *x = a, *y = b;

    for (size_t i = CPU; i <= MEMORY; i++) {
        if (x->values[i] != y->values[i])
            return x->values[i] < y->values[i] ? 1 : -1;
    }
    return bytes_compare(x->name, y->name);
}

static uint64_t latest_value(const struct history_values_series *s)
{
    for (uint32_t i = s->values_n; i-- > 0;) {
        if (s->values[i])
            return s->values[i];
    }
    return 0;
}

static struct top_instance *find_or_add_instance(struct top *t, uint32_t from, struct bytes name,
                                                 struct bytes host)
{
    for (uint32_t i = from; i < t->instances_n; i++) {
        if (bytes_equal(t->instances[i].name, name))
            return &t->instances[i];
    }
    t->instances = mem_grow(t->instances, t->instances_n + 1, sizeof(*t->instances));
    t->instances[t->instances_n] = (struct top_instance){.name = name, .host = host};
    return &t->instances[t->instances_n++];
}

/* The series instance/web/0/cpu is the metric cpu of web/0. The instances of this host start at `from`. */
static void add_series(struct top *t, uint32_t from, struct bytes host,
                       const struct history_values_series *s)
{
    static const char prefix[] = "instance/";
    size_t end = s->series.len;

    while (end > 0 && s->series.data[end - 1] != '/')
        end--;
    if (end <= sizeof(prefix) || !latest_value(s))
        return;
    struct bytes name = bytes_of(s->series.data + strlen(prefix), end - sizeof(prefix));

    for (size_t i = 0; i < METRICS; i++) {
        if (bytes_equal_str(bytes_of(s->series.data + end, s->series.len - end), metrics[i].name))
            find_or_add_instance(t, from, name, host)->values[i] = latest_value(s);
    }
}

void top_init(struct top *t, const struct member_list *members)
{
    *t = (struct top){.hosts = mem_alloc((members->members_n + 1) * sizeof(*t->hosts))};
    for (uint32_t i = 0; i < members->members_n; i++) {
        if (members->members[i].state == MEMBER_STATE_ALIVE)
            t->hosts[t->hosts_n++] = members->members[i];
    }
    qsort(t->hosts, t->hosts_n, sizeof(*t->hosts), compare_hosts);
}

void top_deinit(struct top *t)
{
    mem_free(t->hosts);
    mem_free(t->instances);
}

struct get_history top_query(int64_t now_ms, struct arena *mem)
{
    struct bytes *series = arena_array(mem, METRICS, sizeof(*series));

    for (size_t i = 0; i < METRICS; i++)
        series[i] = bytes_str(arena_printf(mem, "instance/*/*/%s", metrics[i].name));
    return (struct get_history){
        .series = series, .series_n = METRICS, .from_ms = now_ms - RECENT_MS};
}

void top_add_host(struct top *t, struct bytes host, const struct history_values *response)
{
    uint32_t from = t->instances_n;

    t->silent_hosts += !response;
    for (uint32_t i = 0; response && i < response->series_n; i++)
        add_series(t, from, host, &response->series[i]);
    if (t->instances_n > from)
        qsort(t->instances, t->instances_n, sizeof(*t->instances), compare_instances);
}

/* ---- output ---- */

static void print_cell(struct buf *out, struct bytes text, int width)
{
    struct buf safe = {0};

    term_escape_line(&safe, text);
    buf_printf(out, "%-*s  ", width + (int)(safe.len - term_escape_width(buf_bytes(&safe))),
               buf_cstr(&safe));
    buf_deinit(&safe);
}

static void print_value(struct buf *out, enum metric_unit unit, uint64_t value_plus_one, int width)
{
    struct buf text = {0};

    if (value_plus_one)
        chart_print_value(&text, unit, value_plus_one - 1);
    buf_printf(out, "%*s", width, text.len ? buf_cstr(&text) : "-");
    buf_deinit(&text);
}

static int widen_column(int width, struct bytes text)
{
    return (int)term_escape_width(text) > width ? (int)term_escape_width(text) : width;
}

static void print_hosts(struct buf *out, const struct top *t, uint32_t max)
{
    int width = 8;

    for (uint32_t i = 0; i < t->hosts_n; i++)
        width = widen_column(width, t->hosts[i].name);
    buf_printf(out, "%-*s  %8s  %8s  %9s\n", width, "HOST", "CPU", "MEMORY", "INSTANCES");
    for (uint32_t i = 0; i < t->hosts_n && i < max; i++) {
        const struct member_info *m = &t->hosts[i];

        print_cell(out, m->name, width);
        print_value(out, METRIC_UNIT_PERCENT, m->load ? m->load->cpu_permille * 100u + 1 : 0, 8);
        buf_str(out, "  ");
        print_value(out, METRIC_UNIT_PERCENT, m->load ? m->load->memory_permille * 100u + 1 : 0, 8);
        buf_printf(out, "  %9u\n", m->instances);
    }
}

static void print_instances(struct buf *out, const struct top *t, uint32_t max)
{
    int width = 8, host_width = 8;
    bool visible[METRICS];

    for (size_t col = 0; col < METRICS; col++)
        visible[col] = !metrics[col].optional;
    for (uint32_t i = 0; i < t->instances_n; i++) {
        width = widen_column(width, t->instances[i].name);
        host_width = widen_column(host_width, t->instances[i].host);
        for (size_t col = 0; col < METRICS; col++)
            visible[col] |= t->instances[i].values[col] > 0;
    }
    buf_printf(out, "\n%-*s  %-*s", width, "INSTANCE", host_width, "HOST");
    for (size_t col = 0; col < METRICS; col++) {
        if (visible[col])
            buf_printf(out, "  %*s", metrics[col].width, metrics[col].title);
    }
    buf_byte(out, '\n');
    for (uint32_t i = 0; i < t->instances_n && i < max; i++) {
        print_cell(out, t->instances[i].name, width);
        print_cell(out, t->instances[i].host, host_width);
        for (size_t col = 0; col < METRICS; col++) {
            if (!visible[col])
                continue;
            buf_str(out, col == CPU ? "" : "  ");
            print_value(out, metrics[col].unit, t->instances[i].values[col], metrics[col].width);
        }
        buf_byte(out, '\n');
    }
}

void top_print(struct buf *out, const struct top *t, uint32_t host_rows, uint32_t instance_rows)
{
    print_hosts(out, t, host_rows);
    print_instances(out, t, instance_rows);
    if (t->silent_hosts)
        buf_printf(out, "%u hosts keep no history, or did not respond\n", t->silent_hosts);
    if (t->hosts_n > TOP_HOSTS_MAX)
        buf_printf(out, "instances of the %u busiest hosts of %u\n", TOP_HOSTS_MAX, t->hosts_n);
}

static json_t *json_of_value(uint64_t value_plus_one, double divisor)
{
    return value_plus_one ? json_real((double)(value_plus_one - 1) / divisor) : json_null();
}

static json_t *json_of_name(struct bytes value)
{
    return value.len ? json_stringn((const char *)value.data, value.len) : json_string("");
}

json_t *top_json(const struct top *t)
{
    json_t *hosts = json_array(), *instances = json_array();

    for (uint32_t i = 0; i < t->hosts_n; i++) {
        const struct member_info *m = &t->hosts[i];

        json_array_append_new(
            hosts, json_pack("{s:o, s:o, s:o, s:i}", "name", json_of_name(m->name), "cpu",
                             json_of_value(m->load ? m->load->cpu_permille + 1u : 0, 10), "memory",
                             json_of_value(m->load ? m->load->memory_permille + 1u : 0, 10),
                             "instances", (int)m->instances));
    }
    for (uint32_t i = 0; i < t->instances_n; i++) {
        const struct top_instance *instance = &t->instances[i];
        json_t *object = json_pack("{s:o, s:o}", "name", json_of_name(instance->name), "host",
                                   json_of_name(instance->host));

        for (size_t col = 0; col < METRICS; col++)
            json_object_set_new(
                object, metrics[col].json_name,
                metrics[col].unit != METRIC_UNIT_BYTES ? json_of_value(instance->values[col], 1000)
                : instance->values[col] ? json_integer((json_int_t)instance->values[col] - 1)
                                        : json_null());
        json_array_append_new(instances, object);
    }
    return json_pack("{s:o, s:o}", "hosts", hosts, "instances", instances);
}
