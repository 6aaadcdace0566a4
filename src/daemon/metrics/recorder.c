#include "daemon/metrics/recorder.h"
#include "core/control/services/bus_series.h"
#include "daemon/actor_message.h"
#include "daemon/metrics/anomaly_watch.h"
#include "daemon/metrics/bus_sample.h"
#include "daemon/metrics/demand_watch.h"
#include "daemon/metrics/firewall_watch.h"
#include "daemon/metrics/history_answer.h"
#include "daemon/metrics/host_metrics.h"
#include "daemon/metrics/memory_watch.h"
#include "daemon/metrics/needs.h"
#include "daemon/metrics/trend.h"
#include "daemon/metrics/usage.h"
#include "lib/base/mem.h"
#include "lib/os/clock.h"
#include "lib/os/log.h"
#include "metrics/store/packed_value.h"

#define SERIES_PER_PROCESS 2 /* CPU and memory */
/* The file's pages are released only every few steps, because faulting them in again is expensive. */
#define RELEASE_EVERY_STEPS 6

struct recorder {
    const struct recorder_config *config;
    zsock_t *pipe;
    struct host_metrics host;
    struct usage *usage;
    uint64_t lookups;       /* the total at the previous step */
    kith_time last_step_us; /* monotonic time of the previous step */
    kith_time next_step_us; /* wall-clock end of the current step */
    uint64_t step_end_s;    /* last second of the step that awaits EFFECT_METRICS, or 0 */
    bool limit_logged;      /* the warning about too many series */
    unsigned steps;         /* since the file's pages were released */
    struct history_point *points;
    size_t points_n;
    struct metric_usage *usages; /* like `points`, valid only while a step is recorded */
    uint32_t usages_n;
    struct memory_outlook *outlooks; /* the same */
    uint32_t outlooks_n;
    struct report *next_report; /* the next EVENT_MEASURE, with the latest values; may be NULL */
    struct disk_trend disk;
    struct memory_watch memory;
    struct anomaly_watch anomalies;
    struct demand_watch demand;
    struct needs_watch needs;
    struct firewall_watch firewall;
};

/* ---- writing ---- */

/* The generated types call a metric a "figure". */
static void add_point(struct recorder *r, struct bytes series, enum metric_unit unit,
                      uint64_t value, bool adds_up)
{
    r->points[r->points_n++] = (struct history_point){
        .series = series, .unit = (uint8_t)unit, .value = value, .adds_up = adds_up};
}

static void add_lookups(struct recorder *r, kith_time elapsed_us)
{
    uint64_t all = r->config->count_lookups(r->config->arg);
    uint64_t delta = all - r->lookups;
    r->lookups = all;
    add_point(r, bytes_str("kith/lookups"), METRIC_UNIT_PER_SECOND,
              elapsed_us > 0 ? delta * 1000 * 1000000 / (uint64_t)elapsed_us : METRIC_NONE,
              /* adds_up= */ false);
}

static void add_usage(struct recorder *r, const struct effect_metrics *e, kith_time elapsed_us,
                      struct arena *mem)
{
    struct usage_sum *sums = arena_array(mem, e->processes_n, sizeof *sums);
    usage_sample(r->usage, e->processes, e->processes_n, sums);
    r->usages = arena_array(mem, e->processes_n, sizeof *r->usages);
    r->usages_n = 0;
    for (uint32_t i = 0; i < e->processes_n; i++) {
        const struct bytes prefix = e->processes[i].series_prefix;
        bool known = sums[i].cpu_known && elapsed_us > 0;
        if (known)
            r->usages[r->usages_n++] = (struct metric_usage){.instance = e->processes[i].instance,
                                                             .cpu_us = sums[i].cpu_us,
                                                             .memory_bytes = sums[i].memory_bytes};
        add_point(r, bytes_str(arena_printf(mem, BYTES_FMT "/cpu", BYTES_ARG(prefix))),
                  METRIC_UNIT_PERCENT,
                  known ? sums[i].cpu_us * 100000 / (uint64_t)elapsed_us : METRIC_NONE,
                  /* adds_up= */ false);
        add_point(r, bytes_str(arena_printf(mem, BYTES_FMT "/memory", BYTES_ARG(prefix))),
                  METRIC_UNIT_BYTES, sums[i].memory_bytes > 0 ? sums[i].memory_bytes : METRIC_NONE,
                  /* adds_up= */ false);
    }
}

static void add_held_memory(struct recorder *r, const struct effect_metrics *e, struct arena *mem)
{
    r->outlooks = arena_array(mem, e->processes_n, sizeof *r->outlooks);
    r->outlooks_n =
        memory_watch_update(&r->memory, e, r->usage, history_file_content(r->config->file),
                            r->step_end_s, r->outlooks, mem);
    for (uint32_t i = 0; i < r->outlooks_n; i++)
        add_point(r, r->outlooks[i].held_series, METRIC_UNIT_BYTES, r->outlooks[i].held_bytes,
                  /* adds_up= */ false);
}

/* A host runs at most one message bus server. */
static void add_bus(struct recorder *r, const struct effect_metrics *e, struct arena *mem)
{
    size_t n = 0;
    for (uint32_t i = 0; i < e->processes_n && n == 0; i++)
        n = bus_sample_read(r->points + r->points_n, r->config->data, e->processes[i].series_prefix,
                            (int64_t)r->step_end_s * 1000, mem);
    r->points_n += n;
}

static void add_duration(struct event_measure *m, struct metric_value *metrics, struct bytes series,
                         uint64_t value)
{
    metrics[m->metrics_n++] =
        (struct metric_value){.series = series, .value = value, .unit = METRIC_UNIT_MS};
}

/* Builds the next EVENT_MEASURE, for alerts: the points collected so far, the time until the disk or an instance's
 * memory is full and the certificate expires, closed ports, anomalies, forecasts and resource needs. e->anomaly_series
 * and e->recommend_series are patterns of the series to watch for anomalies and to estimate needs for. */
static void prepare_measure_event(struct recorder *r, const struct effect_metrics *e,
                                  size_t first_usage)
{
    struct report *next = report_new(EVENT_MEASURE);
    struct event_measure *m = &next->event.measure;
    struct metric_value *metrics =
        arena_array(&next->mem,
                    r->points_n + 3 + e->inbound_ports_n + r->outlooks_n + DEMAND_WATCH_MAX +
                        (e->anomaly_series_n > 0 ? ANOMALY_WATCH_MAX : 0) +
                        (e->recommend_series_n > 0 ? NEEDS_MAX : 0),
                    sizeof *metrics);
    uint64_t full_in =
        trend_disk_time_to_full(&r->disk, history_file_content(r->config->file), r->step_end_s);
    int64_t ends_s = r->config->cert_expiry_s();
    int64_t left_us = (ends_s - (int64_t)r->step_end_s) * KITH_SEC;
    for (; m->metrics_n < r->points_n; m->metrics_n++) {
        const struct history_point *p = &r->points[m->metrics_n];
        metrics[m->metrics_n] = (struct metric_value){.series = arena_bytes(&next->mem, p->series),
                                                      .value = p->value,
                                                      .unit = (enum metric_unit)p->unit};
    }
    for (uint32_t i = 0; i < e->processes_n; i++)
        metrics[first_usage + SERIES_PER_PROCESS * (size_t)i].starting = e->processes[i].starting;
    if (full_in != METRIC_NONE)
        add_duration(m, metrics, bytes_str("host/disk_full_in"), full_in);
    for (uint32_t i = 0; i < r->outlooks_n; i++)
        add_duration(m, metrics, arena_bytes(&next->mem, r->outlooks[i].full_in_series),
                     r->outlooks[i].full_in_us);
    if (ends_s > 0)
        add_duration(m, metrics, bytes_str("kith/certificate_left"),
                     left_us > 0 ? (uint64_t)left_us : 0);
    m->metrics_n += firewall_watch_update(&r->firewall, e->inbound_ports, e->inbound_ports_n,
                                          metrics + m->metrics_n, &next->mem);
    m->metrics_n += anomaly_watch_update(&r->anomalies, history_file_content(r->config->file),
                                         e->anomaly_series, e->anomaly_series_n, r->step_end_s,
                                         metrics + m->metrics_n, &next->mem);
    m->metrics_n += demand_watch_update(&r->demand, history_file_content(r->config->file),
                                        r->step_end_s, metrics + m->metrics_n, &next->mem);
    m->metrics_n += needs_watch_update(&r->needs, history_file_content(r->config->file),
                                       e->recommend_series, e->recommend_series_n, r->step_end_s,
                                       metrics + m->metrics_n, &next->mem);
    m->metrics = metrics;
    struct metric_usage *usages = arena_array(&next->mem, r->usages_n, sizeof *usages);
    for (; m->usages_n < r->usages_n; m->usages_n++)
        usages[m->usages_n] = r->usages[m->usages_n];
    m->usages = usages;
    report_free(r->next_report);
    r->next_report = next;
}

static void record_step(struct recorder *r, const struct effect_metrics *e)
{
    kith_time now_us = clock_now_us(),
              elapsed_us = r->last_step_us > 0 ? now_us - r->last_step_us : 0;
    struct arena mem = {0};
    r->points = arena_array(
        &mem,
        HOST_METRICS_MAX + 1 + BUS_SERIES_MAX +
            (SERIES_PER_PROCESS + 1 /* held memory */) * (size_t)e->processes_n + e->metrics_n,
        sizeof *r->points);
    r->points_n = host_metrics_sample(&r->host, now_us, r->points);
    add_lookups(r, elapsed_us);
    size_t first_usage = r->points_n;
    add_usage(r, e, elapsed_us, &mem);
    add_held_memory(r, e, &mem);
    add_bus(r, e, &mem);
    prepare_measure_event(r, e, first_usage);
    for (uint32_t i = 0; i < e->metrics_n; i++)
        add_point(r, e->metrics[i].series, e->metrics[i].unit, e->metrics[i].value,
                  e->metrics[i].is_delta);
    size_t refused =
        history_add(history_file_content(r->config->file), r->step_end_s, r->points, r->points_n);
    if (++r->steps == RELEASE_EVERY_STEPS) {
        history_file_release_pages(r->config->file);
        r->steps = 0;
    }
    if (refused > 0 && !r->limit_logged)
        log_line(LOG_WARN_, "the history is limited to %u series: %zu are not recorded",
                 (unsigned)history_shape.columns, refused);
    r->limit_logged = r->limit_logged || refused > 0;
    r->last_step_us = now_us;
    r->step_end_s = 0;
    arena_deinit(&mem);
}

/* ---- reading ---- */

static const char *run_query(const struct recorder *r, struct bytes payload, struct buf *ret,
                             struct arena *mem)
{
    struct history_values values;
    struct get_history query;
    struct wire_error err;
    if (get_history_decode(&query, payload, mem, &err) != 0)
        return "the query is invalid";
    const char *why = history_answer_query(history_file_content(r->config->file), &query,
                                           clock_wall_us() / KITH_MS, &values, mem);
    if (why != NULL)
        return why;
    values.node = r->config->node;
    values.node_name = bytes_str(r->config->name);
    history_values_encode(ret, &values);
    history_file_release_pages(r->config->file);
    return NULL;
}

static void handle_query(const struct recorder *r, const struct effect_read_history *e)
{
    struct report *report = report_new(EVENT_HISTORY_READ);
    struct event_history_read *ret = &report->event.history_read;
    struct arena mem = {0};
    struct buf out = {0};
    const char *why = run_query(r, e->query, &out, &mem);
    ret->request = e->request;
    ret->why = why != NULL ? bytes_str(why) : (struct bytes){0};
    ret->response = arena_bytes(&report->mem, buf_bytes(&out));
    actor_msg_send(r->pipe, report);
    buf_deinit(&out);
    arena_deinit(&mem);
}

/* ---- the thread ---- */

static void handle_job(struct recorder *r, struct job *j)
{
    const struct effect *e = &j->effects.items[0];
    if (e->kind == EFFECT_METRICS && r->step_end_s > 0)
        record_step(r, &e->metrics);
    else if (e->kind == EFFECT_READ_HISTORY)
        handle_query(r, &e->read_history);
    job_free(j);
}

/* Derived from the current time, so that it also works after the clock was set back. */
static void schedule_next_step(struct recorder *r, kith_time wall_us)
{
    const kith_time step_us = RECORDER_STEP_S * KITH_SEC;
    r->next_step_us = (wall_us / step_us + 1) * step_us;
}

static void request_metrics_if_due(struct recorder *r)
{
    const kith_time step_us = RECORDER_STEP_S * KITH_SEC;
    kith_time wall_us = clock_wall_us();
    if (wall_us < r->next_step_us && wall_us >= r->next_step_us - step_us)
        return;
    bool pending = r->step_end_s > 0; /* no response for a whole step, which leaves a gap */
    r->step_end_s = (uint64_t)(wall_us / step_us) * RECORDER_STEP_S - 1;
    schedule_next_step(r, wall_us);
    if (pending)
        return;
    actor_msg_send(r->pipe, r->next_report != NULL ? r->next_report : report_new(EVENT_MEASURE));
    r->next_report = NULL;
}

static int wait_ms(const struct recorder *r)
{
    kith_time left_us = r->next_step_us - clock_wall_us();
    return left_us > 0 && left_us < RECORDER_STEP_S * KITH_SEC ? (int)(left_us / KITH_MS) + 1 : 1;
}

static void run_actor(zsock_t *pipe, void *arg)
{
    const struct recorder_config *config = arg;
    struct recorder r = {.config = config, .pipe = pipe, .host = {.data = config->data}};
    struct history_point first[HOST_METRICS_MAX];
    bool end = false;
    r.usage = usage_new();
    r.last_step_us = clock_now_us();
    host_metrics_sample(&r.host, r.last_step_us, first); /* the baseline for rates */
    schedule_next_step(&r, clock_wall_us());
    zsock_signal(pipe, 0);
    while (!end) {
        zmq_pollitem_t item = {.socket = zsock_resolve(pipe), .events = ZMQ_POLLIN};
        zmq_poll(&item, 1, wait_ms(&r));
        for (struct job *j; (j = actor_msg_receive(pipe, &end)) != NULL;)
            handle_job(&r, j);
        request_metrics_if_due(&r);
    }
    shell_host_sampler_deinit(&r.host.sampler);
    usage_free(r.usage);
    anomaly_watch_deinit(&r.anomalies);
    firewall_watch_deinit(&r.firewall);
    memory_watch_deinit(&r.memory);
    needs_watch_deinit(&r.needs);
    demand_watch_deinit(&r.demand);
    report_free(r.next_report);
    actor_msg_send_exit(pipe);
}

zactor_t *recorder_new(const struct recorder_config *config)
{
    return zactor_new(run_actor, (void *)(uintptr_t)config);
}
