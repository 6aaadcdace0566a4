#include "api/v1/metrics.h"

#include "api/v1/metrics_data.h"
#include "api/v1/metrics_json.h"
#include "core/wire/frame.h"
#include "lib/base/ascii.h"
#include "lib/base/metric_text.h"
#include "lib/os/clock.h"

#include <dirent.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

#define METRICS_TYPE "text/plain; version=0.0.4; charset=utf-8"
#define LANE         "lane."

/* ---- counters of `kith host info` ---- */

/* Values that can decrease: maxima, and those that docs/reference/metrics.md marks as *now*. */
static const char *const gauges[] = {
    "https.certificates",
    "https.failing",
    "https.first_expiry_seconds",
    "gossip.convergence_p50_us",
    "gossip.convergence_p99_us",
    "gossip.doubt",
    "gossip.lag_us",
    "gossip.neighbours",
    "gossip.probe_late_us",
    "gossip.subscriptions",
    "gossip.tombstones",
    "instances_here",
    "keys.voters",
    "keys.voters_there",
    "logs_under_way",
    "audit.waiting_bytes",
    "backups.failed",
    "backups.overdue",
    "backups.services",
    "needs_held_out",
    "outbox_effects",
    "registrations_here",
    "services",
    "store.file_bytes",
    "store.free_pages",
    "store.log_bytes",
    "store.map_bytes",
    "store_unstored",
    "telemetry.sinks",
    "topic.subscriptions",
    "volumes.degraded",
    "volumes.replicated",
    "volumes.unavailable",
};
/* Release 0.2 exported these gauges as counters, and queries may use those names. */
static const char *const also_counters[] = {"keys.voters", "keys.voters_there"};
static const char *const lane_gauges[] = {"connections", "queued", "queued_bytes"};

struct metric {
    struct bytes family, lane; /* `lane` is the traffic class, or empty */
    struct bytes name;         /* the name in `kith host info` */
    bool gauge, micros;
    int64_t value;
    uint32_t position; /* original position, for a stable sort */
};

static bool is_among(struct bytes name, const char *const *list, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        if (bytes_equal_str(name, list[i]))
            return true;
    }
    return false;
}

/* Splits "lane.member.queued" into "member" and "queued". */
static bool split_lane(struct bytes name, struct bytes *ret_lane, struct bytes *ret_counter)
{
    struct bytes prefix = bytes_str(LANE);

    if (!bytes_starts(name, prefix))
        return false;
    struct bytes rest = bytes_of(name.data + prefix.len, name.len - prefix.len);
    const uint8_t *dot = memchr(rest.data, '.', rest.len);

    if (!dot)
        return false;
    *ret_lane = bytes_of(rest.data, (size_t)(dot - rest.data));
    *ret_counter = bytes_of(dot + 1, rest.len - ret_lane->len - 1);
    return true;
}

/* Replaces characters that are invalid in a Prometheus name with "_". */
static void add_name(struct buf *out, struct bytes name)
{
    for (size_t i = 0; i < name.len; i++) {
        uint8_t c = name.data[i];
        bool fits = ascii_is_alnum(c);

        buf_byte(out, fits ? c : '_');
    }
}

static struct metric metric_of(const struct counter *c, uint32_t number, struct arena *mem)
{
    struct metric m = {.name = c->name, .value = c->value, .position = number};
    struct buf family = {0};
    struct bytes base = c->name;

    if (split_lane(c->name, &m.lane, &base))
        m.gauge = is_among(base, lane_gauges, sizeof(lane_gauges) / sizeof(lane_gauges[0]));
    else
        m.gauge = is_among(base, gauges, sizeof(gauges) / sizeof(gauges[0]));
    m.micros = base.len > 3 && memcmp(base.data + base.len - 3, "_us", 3) == 0;
    if (m.micros)
        base.len -= 3;
    buf_str(&family, m.lane.len ? "kith_lane_" : "kith_");
    add_name(&family, base);
    buf_str(&family, m.micros ? "_seconds" : "");
    buf_str(&family, m.gauge ? "" : "_total");
    m.family = arena_bytes(mem, buf_bytes(&family));
    buf_deinit(&family);
    return m;
}

static int compare_metrics(const void *a, const void *b)
{
    const struct metric *x = a, *y = b;
    int order = bytes_compare(x->family, y->family);

    if (order != 0)
        return order;
    return x->position < y->position ? -1 : x->position > y->position;
}

static void write_head(struct buf *out, const struct metric *m)
{
    buf_printf(out, "# HELP " BYTES_FMT " ", BYTES_ARG(m->family));
    if (m->lane.len)
        buf_str(out, "By lane, see docs/reference/metrics.md.\n");
    else
        buf_printf(out, BYTES_FMT " of kith host info, see docs/reference/metrics.md.\n",
                   BYTES_ARG(m->name));
    buf_printf(out, "# TYPE " BYTES_FMT " %s\n", BYTES_ARG(m->family),
               m->gauge ? "gauge" : "counter");
}

static void write_seconds(struct buf *out, int64_t us)
{
    buf_printf(out, "%s%" PRId64 ".%06" PRId64 "\n", us < 0 ? "-" : "",
               (us < 0 ? -us : us) / 1000000, (us < 0 ? -us : us) % 1000000);
}

void metrics_write_counters(struct buf *out, const struct counter *counters, uint32_t counters_n,
                            struct arena *mem)
{
    struct metric *list = arena_array(mem, 2 * (size_t)counters_n, sizeof(*list));
    uint32_t n = 0;

    for (uint32_t i = 0; i < counters_n; i++) {
        struct metric m = list[n++] = metric_of(&counters[i], i, mem);

        if (!is_among(m.name, also_counters, sizeof(also_counters) / sizeof(also_counters[0])))
            continue;
        m.gauge = false;
        m.family = bytes_str(arena_printf(mem, BYTES_FMT "_total", BYTES_ARG(m.family)));
        list[n++] = m;
    }
    if (n)
        qsort(list, n, sizeof(*list), compare_metrics);
    for (uint32_t i = 0; i < n; i++) {
        const struct metric *m = &list[i];

        if (i == 0 || !bytes_equal(m->family, list[i - 1].family))
            write_head(out, m);
        buf_append(out, m->family.data, m->family.len);
        if (m->lane.len)
            buf_printf(out, "{lane=\"" BYTES_FMT "\"}", BYTES_ARG(m->lane));
        buf_byte(out, ' ');
        if (m->micros)
            write_seconds(out, m->value);
        else
            buf_printf(out, "%" PRId64 "\n", m->value);
    }
}

/* ---- this server ---- */

static void write_server(struct buf *out, const struct hub *hub)
{
    buf_str(out, "# HELP kith_http_requests_total Completed requests, by status class.\n"
                 "# TYPE kith_http_requests_total counter\n");
    for (unsigned i = 1; i < HUB_STATUS_CLASSES; i++)
        buf_printf(out, "kith_http_requests_total{class=\"%uxx\"} %" PRIu64 "\n", i,
                   hub->requests[i]);
    metric_text_write(out, "kith_http_connections", "gauge", "Open connections.", hub->connections);
    metric_text_write(out, "kith_http_waiting", "gauge", "Blocking queries that are waiting.",
                      hub->parked);
    metric_text_write(out, "kith_http_waits_total", "counter", "Blocking queries that had to wait.",
                      hub->blocked);
    metric_text_write(out, "kith_http_wakes_total", "counter",
                      "Blocking queries that a change completed.", hub->woken);
    metric_text_write(out, "kith_http_waits_refused_total", "counter",
                      "Blocking queries rejected because too many were waiting.", hub->refused);
    metric_text_write(out, "kith_http_connections_closed_total", "counter",
                      "Connections closed because of the connection limit or the idle timeout.",
                      hub->evicted);
    times_write(out, "kith_http_request_duration_seconds",
                "Time from a request's first line to its response, excluding the wait of "
                "blocking queries.",
                &hub->times);
}

/* ---- the cluster, this peer and its process ---- */

static void write_members(struct buf *out, const struct directory *d)
{
    uint32_t counts[MEMBER_STATE_LEFT + 1] = {0}, restarting = 0;

    for (const struct dir_member *m = directory_first_member(d); m; m = directory_next_member(m)) {
        if (m->info.restarting)
            restarting++;
        else if (m->info.state <= MEMBER_STATE_LEFT)
            counts[m->info.state]++;
    }
    buf_str(out, "# HELP kith_members Members of the cluster as this host sees them.\n"
                 "# TYPE kith_members gauge\n");
    for (unsigned i = MEMBER_STATE_ALIVE; i <= MEMBER_STATE_LEFT; i++) {
        if (i != MEMBER_STATE_SUSPECT)
            buf_printf(out, "kith_members{state=\"%s\"} %u\n",
                       member_state_name((enum member_state)i), counts[i]);
    }
    buf_printf(out, "kith_members{state=\"restarting\"} %u\n", restarting);
}

static void write_endpoints(struct buf *out, const struct directory *d)
{
    buf_str(out, "# HELP kith_endpoints Endpoints of all services, on live hosts.\n"
                 "# TYPE kith_endpoints gauge\n");
    for (unsigned i = 0; i < FINGERPRINT_HEALTHS; i++)
        buf_printf(out, "kith_endpoints{health=\"%s\"} %" PRIu64 "\n",
                   endpoint_health_name((enum endpoint_health)i), d->health_counts[i]);
}

void metrics_write_label(struct buf *out, const char *name, struct bytes value)
{
    buf_printf(out, "%s=\"", name);
    for (size_t i = 0; i < value.len; i++) {
        if (value.data[i] == '\n') {
            buf_str(out, "\\n");
            continue;
        }
        if (value.data[i] == '"' || value.data[i] == '\\')
            buf_byte(out, '\\');
        buf_byte(out, value.data[i]);
    }
    buf_byte(out, '"');
}

static void write_peer(struct buf *out, const struct info *info)
{
    buf_str(out, "# HELP kith_info Information about this host.\n"
                 "# TYPE kith_info gauge\n"
                 "kith_info{");
    metrics_write_label(out, "name", info->name);
    metrics_write_label(out, ",node", bytes_str(ulid_text(&info->id).s));
    metrics_write_label(out, ",version", info->version);
    buf_str(out, "} 1\n");
    metric_text_write(out, "kith_rows", "gauge", "Rows of the replicated cluster state.",
                      info->rows);
    buf_str(out, "# HELP kith_uptime_seconds Time since the daemon started.\n"
                 "# TYPE kith_uptime_seconds gauge\n"
                 "kith_uptime_seconds ");
    write_seconds(out, (int64_t)info->uptime_ms * 1000);
}

static bool read_memory(uint64_t *ret_virtual, uint64_t *ret_resident)
{
    uint64_t page = (uint64_t)sysconf(_SC_PAGESIZE);
    unsigned long all, resident;
    FILE *f = fopen("/proc/self/statm", "re");

    if (!f)
        return false;
    bool read = fscanf(f, "%lu %lu", &all, &resident) == 2;

    fclose(f);
    if (read) {
        *ret_virtual = all * page;
        *ret_resident = resident * page;
    }
    return read;
}

static uint64_t count_open_fds(void)
{
    uint64_t n = 0;
    DIR *dir = opendir("/proc/self/fd");

    if (!dir)
        return 0;
    while (readdir(dir))
        n++;
    closedir(dir);
    return n > 3 ? n - 3 : 0; /* exclude ".", ".." and the descriptor of `dir` */
}

static int64_t timeval_to_us(struct timeval t)
{
    return (int64_t)t.tv_sec * KITH_SEC + t.tv_usec;
}

static void write_process(struct buf *out)
{
    uint64_t all, resident;
    struct rlimit limit;
    struct rusage used;

    if (read_memory(&all, &resident)) {
        metric_text_write(out, "process_virtual_memory_bytes", "gauge", "Address space.", all);
        metric_text_write(out, "process_resident_memory_bytes", "gauge", "Resident memory.",
                          resident);
    }
    metric_text_write(out, "process_open_fds", "gauge", "Open file descriptors.", count_open_fds());
    if (getrlimit(RLIMIT_NOFILE, &limit) == 0)
        metric_text_write(out, "process_max_fds", "gauge",
                          "Maximum number of open file descriptors.", limit.rlim_cur);
    if (getrusage(RUSAGE_SELF, &used) != 0)
        return;
    buf_str(out, "# HELP process_cpu_seconds_total User and system time.\n"
                 "# TYPE process_cpu_seconds_total counter\nprocess_cpu_seconds_total ");
    write_seconds(out, timeval_to_us(used.ru_utime) + timeval_to_us(used.ru_stime));
}

/* ---- the response ---- */

struct scrape { /* the peer's responses so far, in x->mem */
    struct info info;
    struct metrics_report report;
    bool host_only;
    bool as_json;
};

static void write_all(struct exchange *x, const struct scrape *s)
{
    response_text(x, METRICS_TYPE, "");
    struct buf *out = &x->response.body;

    write_peer(out, &s->info);
    write_members(out, &x->hub->directory);
    write_endpoints(out, &x->hub->directory);
    metrics_write_counters(out, s->info.counters, s->info.counters_n, &x->mem);
    metrics_data_write(out, &s->report);
    write_server(out, x->hub);
    if (x->hub->more_metrics)
        x->hub->more_metrics(x->hub->more_arg, out);
    write_process(out);
    if (!s->as_json)
        return;
    struct bytes text = arena_bytes(&x->mem, buf_bytes(out));

    metrics_write_json(response_json(x), text, clock_wall_us());
}

static bool decode_response(struct exchange *x, enum wire_kind kind, struct bytes payload,
                            enum wire_kind expected, void *ret)
{
    struct wire_error err;

    if (kind == expected &&
        wire_decode(ret, frame_kind(kind)->type, arena_bytes(&x->mem, payload), &x->mem, &err) == 0)
        return true;
    response_error(x, 500, "internal", "cannot parse the daemon's response");
    return false;
}

static void on_report(struct exchange *x, enum wire_kind kind, struct bytes payload)
{
    struct scrape *s = x->work;

    if (decode_response(x, kind, payload, WIRE_METRICS_REPORT, &s->report))
        write_all(x, s);
}

static void on_info(struct exchange *x, enum wire_kind kind, struct bytes payload)
{
    struct scrape *s = x->work;
    struct buf request = {0};

    if (!decode_response(x, kind, payload, WIRE_INFO, &s->info))
        return;
    get_metrics_report_encode(&request, &(struct get_metrics_report){.host_only = s->host_only});
    exchange_call(x, WIRE_GET_METRICS_REPORT, request, on_report);
}

static void start_scrape(struct exchange *x, bool as_json)
{
    struct scrape *s = arena_alloc(&x->mem, sizeof(*s));
    struct bytes scope = target_get(&x->target, "scope");
    struct buf request = {0};

    s->as_json = as_json;
    s->host_only = bytes_equal_str(scope, "host");
    if (scope.len && !s->host_only) {
        response_error(x, 400, "bad_request", "scope: expected host, or omit it for all metrics");
        return;
    }
    x->work = s;
    get_info_encode(&request, &(struct get_info){0});
    exchange_call(x, WIRE_GET_INFO, request, on_info);
}

void metrics_show(struct exchange *x)
{
    start_scrape(x, /* as_json= */ false);
}

void metrics_show_consul(struct exchange *x)
{
    struct bytes format = target_get(&x->target, "format");

    if (format.len && !bytes_equal_str(format, "prometheus"))
        response_error(x, 400, "bad_request", "format: expected prometheus, or omit it for JSON");
    else
        start_scrape(x, /* as_json= */ !format.len);
}
